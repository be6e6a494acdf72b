// The client's link to one node: many calls at once, and a clear word on each that fails.
#include "net/channel.h"

#include <gtest/gtest.h>
#include <sys/epoll.h>
#include <sys/syscall.h>

#include <array>
#include <cerrno>
#include <memory>
#include <thread>
#include <vector>

#include "net/connection_group.h"
#include "net/notification.h"
#include "tests/unit/net/loopback.h"

namespace {
thread_local int empty_receives = 0;
thread_local int polls = 0;
thread_local int futexes = 0;
}  // namespace

// NOLINTBEGIN: the linker's names (--wrap).
extern "C" ssize_t __real_recv(int socket, void* to, std::size_t size, int flags);
extern "C" ssize_t __wrap_recv(int socket, void* to, std::size_t size, int flags) {
  const ssize_t received = __real_recv(socket, to, size, flags);
  if (received < 0 && errno == EAGAIN) ++empty_receives;
  return received;
}
extern "C" int __real_epoll_wait(int epoll, epoll_event* events, int most, int timeout_ms);
extern "C" int __wrap_epoll_wait(int epoll, epoll_event* events, int most, int timeout_ms) {
  ++polls;
  return __real_epoll_wait(epoll, events, most, timeout_ms);
}
extern "C" long __real_syscall(long number, ...);
extern "C" long __wrap_syscall(long number, long a, long b, long c, long d, long e, long f) {
  if (number == SYS_futex) ++futexes;
  return __real_syscall(number, a, b, c, d, e, f);
}
// NOLINTEND

namespace ringfort::net {
namespace {

using wire::FrameType;
using Answer = Result<proto::Response>;

class ChannelTest : public testing::Test {
 protected:
  ChannelTest()
      : acceptor_(context_, Tcp::endpoint(asio::ip::address_v4::loopback(), 0)),
        port_(acceptor_.local_endpoint().port()) {}

  ~ChannelTest() override {
    for (const auto& channel : channels_) {
      RunOn(&loop_, [&] { channel->Close({Code::kCancelled, "the test is over"}); });
    }
    group_.Shutdown({Code::kCancelled, "the test is over"});
  }

  /// The test's own thread answers the hello, and may be late.
  static Channel::Options Patient() {
    Channel::Options options;
    options.connect_timeout = kPatience;
    return options;
  }
  Channel* Make(Channel::Options options = Patient(), std::uint16_t port = 0,
                const std::string& host = "127.0.0.1") {
    channels_.push_back(std::make_shared<Channel>(
        &loop_, &group_, Address{host, port == 0 ? port_ : port}, std::move(options)));
    return channels_.back().get();
  }

  std::uint64_t Call(Channel* channel, std::uint32_t shard, std::size_t padding = 0) {
    return RunOn(&loop_, [&] {
      proto::Request request;
      request.set_shard(shard);
      request.mutable_scan()->set_shard_key(std::string(padding, 'k'));
      bool inside = true;
      const std::uint64_t call = channel->Call(request, [this, &inside](Answer answer) {
        answers_.Put(std::move(answer));
        static_cast<void>(inside);
      });
      EXPECT_TRUE(inside);
      return call;
    });
  }

  /// The server's side, past the handshake.
  std::unique_ptr<RawSocket> Accept() {
    auto socket = std::make_unique<RawSocket>(&acceptor_);
    FrameType type{};
    std::uint64_t id = 0;
    proto::Hello hello;
    EXPECT_TRUE(socket->ReadFrame(&type, &id, &hello));
    EXPECT_EQ(type, FrameType::kHello);
    EXPECT_EQ(hello.role(), proto::Hello::CLIENT);
    socket->WriteFrame(FrameType::kHelloReply, 0, MakeHelloReply(NodeOne(), proto::Hello::CLIENT));
    return socket;
  }

  static std::pair<std::uint64_t, std::uint32_t> ReadRequest(RawSocket* socket) {
    FrameType type{};
    std::uint64_t id = 0;
    proto::Request request;
    EXPECT_TRUE(socket->ReadFrame(&type, &id, &request));
    EXPECT_EQ(type, FrameType::kRequest);
    return {id, request.shard()};
  }

  static void Respond(RawSocket* socket, std::uint64_t id, std::uint64_t version) {
    proto::Response response;
    response.mutable_written()->set_version(version);
    socket->WriteFrame(FrameType::kResponse, id, response);
  }

  Status NextError() {
    const std::optional<Answer> answer = answers_.Next();
    return answer ? answer->status() : Status();
  }

  EventLoop loop_;
  ConnectionGroup group_;
  asio::io_context context_;
  Tcp::acceptor acceptor_;
  std::uint16_t port_;
  std::vector<std::shared_ptr<Channel>> channels_;
  Mailbox<Answer> answers_;
};

// Decision 0051.
TEST_F(ChannelTest, NoReceiveFindsNothing) {
  Channel* channel = Make();
  Call(channel, 0);
  const auto server = Accept();
  for (int i = 0; i < 20; ++i) {
    Respond(server.get(), ReadRequest(server.get()).first, 1);
    ASSERT_TRUE(answers_.Next().value().ok());
    Call(channel, 0);
  }
  EXPECT_EQ(RunOn(&loop_, [] { return empty_receives; }), 0);
}

// Decision 0074: one poll finds the call, and one its answer.
TEST_F(ChannelTest, ACallOfAnotherThreadTakesTwoPolls) {
  constexpr int kCalls = 100;
  Channel* channel = Make();
  Call(channel, 0);
  const auto server = Accept();
  const int before = RunOn(&loop_, [] { return polls; });
  for (int i = 0; i < kCalls; ++i) {
    Respond(server.get(), ReadRequest(server.get()).first, 1);
    ASSERT_TRUE(answers_.Next().value().ok());
    std::this_thread::sleep_for(std::chrono::milliseconds(1));  // Until the loop sleeps.
    loop_.Defer([this, channel] {
      channel->Call(proto::Request(), [this](Answer answer) { answers_.Put(std::move(answer)); });
    });
  }
  EXPECT_LT(RunOn(&loop_, [] { return polls; }) - before, kCalls * 5 / 2);
}

TEST_F(ChannelTest, AnswersOfOneReadShareTheirWakeUps) {
  Channel* channel = Make();
  const auto callers = std::make_shared<std::array<Notification, 32>>();
  for (Notification& caller : *callers) {
    ASSERT_FALSE(caller.WaitFor(std::chrono::milliseconds(1)));  // Now it counts as a sleeper.
    RunOn(&loop_, [&] {
      channel->Call(proto::Request(), [callers, &caller](const Answer&) { caller.Notify(); });
    });
  }
  const auto server = Accept();
  std::vector<std::uint64_t> ids;
  while (ids.size() < callers->size()) ids.push_back(ReadRequest(server.get()).first);
  const int before = RunOn(&loop_, [&] {
    for (const std::uint64_t id : ids) Respond(server.get(), id, 1);
    return futexes;
  });
  callers->back().Wait();
  const int wakes = RunOn(&loop_, [] { return futexes; }) - before;
  EXPECT_GE(wakes, 1);
  EXPECT_LE(wakes, 8);
}

// Decision 0039. The first one waits for the handshake.
TEST_F(ChannelTest, APointRequestGetsAPointResult) {
  Channel* channel = Make();
  std::unique_ptr<RawSocket> server;
  const auto answers = std::make_shared<Mailbox<wire::Answer>>();
  for (const std::uint32_t number : {1U, 2U}) {
    RunOn(&loop_, [&] {
      const wire::PointRequest put{1, ShardId(number), 1, "k", "", wire::PointPut()};
      channel->Call(put, [answers](wire::Answer answer) { answers->Put(std::move(answer)); });
    });
    if (server == nullptr) server = Accept();
    const auto [id, shard] = ReadRequest(server.get());
    EXPECT_EQ(shard, number);
    Respond(server.get(), id, number);
    EXPECT_EQ(answers->Next().value().point.value().version, LogIndex(number));
  }
}

// The kernel tells of both in one event, and the first receive shows only the answer.
TEST_F(ChannelTest, AnEndThatCameWithTheLastAnswerIsSeen) {
  Channel* channel = Make();
  Call(channel, 0);
  Call(channel, 1);
  auto server = Accept();
  const std::uint64_t first = ReadRequest(server.get()).first;
  RunOn(&loop_, [&] {
    Respond(server.get(), first, 1);
    server.reset();
  });
  EXPECT_TRUE(answers_.Next().value().ok());
  EXPECT_EQ(NextError().code(), Code::kUnavailable);
}

// Its address has become another's, or its name leads there.
TEST_F(ChannelTest, AnotherNodeThanTheExpectedOneGetsNoRequest) {
  Channel* channel = Make();
  RunOn(&loop_, [&] { channel->Expect(NodeId(2)); });
  Call(channel, 0);
  const auto server = Accept();  // Node 1.
  const Status refused = NextError();
  EXPECT_EQ(refused.code(), Code::kWrongCluster);
  EXPECT_EQ(refused.effect(), Effect::kNotApplied);
  EXPECT_NE(refused.message().find("dialed node 2 and reached node 1"), std::string::npos);
}

TEST_F(ChannelTest, AConnectionToAnotherNodeIsGivenUpOnceOneIsExpected) {
  Channel* channel = Make();
  Call(channel, 0);
  const auto server = Accept();
  const auto request = ReadRequest(server.get());
  RunOn(&loop_, [&] { channel->Expect(NodeId(1)); });
  Respond(server.get(), request.first, 7);
  EXPECT_EQ((*answers_.Next())->written().version(), 7U);
  Call(channel, 1);
  RunOn(&loop_, [&] { channel->Expect(NodeId(2)); });
  EXPECT_EQ(NextError().code(), Code::kUnavailable);
}

TEST_F(ChannelTest, AnswersFindTheirCallsInAnyOrder) {
  Channel* channel = Make();
  for (std::uint32_t i = 0; i < 50; ++i) Call(channel, i);
  const auto server = Accept();
  std::vector<std::pair<std::uint64_t, std::uint32_t>> requests;
  for (int i = 0; i < 50; ++i) requests.push_back(ReadRequest(server.get()));
  for (std::size_t i = 50; i-- > 0;) {
    EXPECT_EQ(requests[i].second, i);
    Respond(server.get(), requests[i].first, requests[i].second);
  }
  for (std::uint64_t i = 50; i-- > 0;) {
    EXPECT_EQ((*answers_.Next())->written().version(), i);
  }
  RunOn(&loop_, [&] {
    ASSERT_TRUE(channel->remote().has_value());
    EXPECT_EQ(channel->remote()->node, NodeOne().self);
    EXPECT_EQ(channel->remote()->cluster_id, NodeOne().cluster_id);
    EXPECT_EQ(channel->in_flight(), 0U);
  });
}

TEST_F(ChannelTest, AHostNameIsResolved) {
  Channel* channel = Make(Patient(), 0, "localhost");
  Call(channel, 1);
  const auto server = Accept();
  const auto [id, shard] = ReadRequest(server.get());
  Respond(server.get(), id, 9);
  EXPECT_EQ((*answers_.Next())->written().version(), 9U);
}

TEST_F(ChannelTest, ARefusedDialIsRememberedForAWhile) {
  acceptor_.close();
  Channel* channel = Make();
  Call(channel, 1);
  const Status first = NextError();
  EXPECT_EQ(first.code(), Code::kUnavailable);
  EXPECT_EQ(first.effect(), Effect::kNotApplied);
  EXPECT_NE(first.message().find("127.0.0.1:" + std::to_string(port_) + " refused"),
            std::string::npos)
      << first.message();
  Call(channel, 2);
  EXPECT_EQ(NextError().message(), first.message());
}

// [session.client-reopens] stands on this: "unknown" unless it certainly did not leave.
TEST_F(ChannelTest, ABreakLeavesWhatWasSentUnknown) {
  Channel* channel = Make();
  Call(channel, 1);
  Call(channel, 2);
  auto server = Accept();
  const auto [id, shard] = ReadRequest(server.get());
  ReadRequest(server.get());
  Respond(server.get(), id, 5);
  EXPECT_TRUE(answers_.Next()->ok());
  server->Reset();
  const Status error = NextError();
  EXPECT_EQ(error.code(), Code::kUnavailable);
  EXPECT_EQ(error.effect(), Effect::kUnknown);
  // It dials again at the next use.
  Call(channel, 3);
  server = Accept();
  Respond(server.get(), ReadRequest(server.get()).first, 6);
  EXPECT_TRUE(answers_.Next()->ok());
}

TEST_F(ChannelTest, WhatNeverLeftIsNotApplied) {
  Channel* channel = Make();
  Call(channel, 1);
  RawSocket server(&acceptor_);
  FrameType type{};
  std::uint64_t id = 0;
  proto::Hello hello;
  ASSERT_TRUE(server.ReadFrame(&type, &id, &hello));
  server.Close();
  EXPECT_EQ(NextError().effect(), Effect::kNotApplied);
}

TEST_F(ChannelTest, BehindAServerThatDoesNotReadOnlyWhatTheSocketTookIsUnknown) {
  Channel* channel = Make();
  Call(channel, 0);
  const auto server = Accept();
  Respond(server.get(), ReadRequest(server.get()).first, 1);
  EXPECT_TRUE(answers_.Next()->ok());
  // Far more than the kernel buffers; one more waits behind the write that is under way.
  for (std::uint32_t i = 0; i < 4; ++i) Call(channel, i, 8'000'000);
  RunOn(&loop_, [] {});
  Call(channel, 4);
  RunOn(&loop_, [&] { channel->Close({Code::kCancelled, "enough"}); });
  for (std::uint32_t i = 0; i < 5; ++i) {
    const Status error = NextError();
    EXPECT_EQ(error.code(), Code::kCancelled);
    EXPECT_EQ(error.effect(), i == 0   ? Effect::kUnknown
                              : i == 4 ? Effect::kNotApplied
                                       : error.effect());
  }
}

// The run: the client says goodbye to a node that has sent rubbish, and before that all that waits.
TEST_F(ChannelTest, WhatLeavesBeforeAGoodbyeIsUnknown) {
  Channel* channel = Make();
  RunOn(&loop_, [&] {
    channel->Call(proto::Request(), [&](const Answer& /*first*/) {
      channel->Call(proto::Request(), [this](Answer second) { answers_.Put(std::move(second)); });
    });
  });
  const auto server = Accept();
  const std::uint64_t id = ReadRequest(server.get()).first;
  std::string bytes;
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(wire::AppendFrame(&bytes, FrameType::kResponse, id, proto::Response()));
  }
  bytes.back() ^= 1;
  server->Write(bytes);
  EXPECT_EQ(NextError().effect(), Effect::kUnknown);
  ReadRequest(server.get());
}

TEST_F(ChannelTest, ACallThatFailsWithOthersCannotBeCancelledByThem) {
  Channel* channel = Make();
  std::uint64_t calls[2] = {};
  RunOn(&loop_, [&] {
    for (const int i : {0, 1}) {
      calls[i] = channel->Call(proto::Request(), [&, i](Answer answer) {
        EXPECT_FALSE(channel->Cancel(calls[1 - i]));
        answers_.Put(std::move(answer));
      });
    }
  });
  Accept();  // And closed.
  EXPECT_FALSE(NextError().ok());
  EXPECT_FALSE(NextError().ok());
}

// The run: the certificate was renewed since. On a single node, the calls under way failed.
TEST_F(ChannelTest, AnOldCertificateThatIsNotTakenAnyMoreIsNoRefusal) {
  Call(Make(), 1);
  const auto server = Accept();
  ReadRequest(server.get());
  proto::Goodbye goodbye;
  goodbye.mutable_error()->set_code(static_cast<std::uint32_t>(Code::kUnauthenticated));
  server->WriteFrame(FrameType::kGoodbye, 0, goodbye);
  EXPECT_EQ(NextError().code(), Code::kUnavailable);
}

TEST_F(ChannelTest, AGoodbyeIsPassedOn) {
  Channel* channel = Make();
  Call(channel, 1);
  const auto server = Accept();
  ReadRequest(server.get());
  proto::Goodbye goodbye;
  goodbye.mutable_error()->set_code(static_cast<std::uint32_t>(Code::kOverloaded));
  goodbye.mutable_error()->set_message("too many clients");
  goodbye.mutable_error()->set_retry_after_ms(60'000);
  server->WriteFrame(FrameType::kGoodbye, 0, goodbye);
  const Status error = NextError();
  EXPECT_EQ(error.code(), Code::kOverloaded);
  EXPECT_EQ(error.effect(), Effect::kUnknown);
  EXPECT_NE(error.message().find("too many clients"), std::string::npos);
  // The hint is kept to.
  Call(channel, 2);
  const Status again = NextError();
  EXPECT_EQ(again.code(), Code::kOverloaded);
  EXPECT_EQ(again.effect(), Effect::kNotApplied);
  EXPECT_GT(again.retry_after(), std::chrono::seconds(30));
}

TEST_F(ChannelTest, AnotherClusterIsNoticedHereToo) {
  Channel::Options options;
  options.cluster_id = ClusterId{9, 9};
  Channel* channel = Make(options);
  Call(channel, 1);
  const auto server = Accept();
  const Status error = NextError();
  EXPECT_EQ(error.code(), Code::kWrongCluster);
  EXPECT_EQ(error.effect(), Effect::kNotApplied);
}

TEST_F(ChannelTest, AServerThatSpeaksSomethingElseIsNamed) {
  Channel* channel = Make();
  Call(channel, 1);
  RawSocket server(&acceptor_);
  server.Write("HTTP/1.1 400 Bad Request\r\n\r\n");
  EXPECT_NE(NextError().message().find("no Ringfort frame"), std::string::npos);
}

TEST_F(ChannelTest, ASilentServerCostsOneTimeout) {
  Channel::Options options;
  options.connect_timeout = std::chrono::milliseconds(30);
  Channel* channel = Make(options);
  Call(channel, 1);
  RawSocket server(&acceptor_);
  const Status error = NextError();
  EXPECT_EQ(error.code(), Code::kUnavailable);
  // By these words tools/survey tells a process that hangs from one that has ended.
  EXPECT_NE(error.message().find(" accepts connections but does not answer a hello"),
            std::string::npos);
}

TEST_F(ChannelTest, ACancelledCallIsForgotten) {
  Channel* channel = Make();
  const std::uint64_t cancelled = Call(channel, 1);
  Call(channel, 2);
  const auto server = Accept();
  const auto first = ReadRequest(server.get());
  const auto second = ReadRequest(server.get());
  RunOn(&loop_, [&] { channel->Cancel(cancelled); });
  Respond(server.get(), first.first, 1);
  Respond(server.get(), second.first, 2);
  EXPECT_EQ((*answers_.Next())->written().version(), 2U);
  EXPECT_TRUE(answers_.empty());
}

TEST_F(ChannelTest, CallsAreBounded) {
  Channel::Options options;
  options.in_flight_max = 2;
  Channel* channel = Make(options);
  EXPECT_NE(Call(channel, 1), 0U);
  EXPECT_NE(Call(channel, 2), 0U);
  EXPECT_EQ(Call(channel, 3), 0U);
  EXPECT_EQ(NextError().code(), Code::kOverloaded);
}

TEST_F(ChannelTest, ARequestOverTheFrameLimitIsRefusedHere) {
  Channel* channel = Make();
  EXPECT_EQ(Call(channel, 1, limits::kFrameMax), 0U);
  EXPECT_EQ(NextError().code(), Code::kTooLarge);
}

TEST_F(ChannelTest, ClosingFailsAllAndALaterCallToo) {
  Channel* channel = Make();
  Call(channel, 1);
  const auto server = Accept();
  ReadRequest(server.get());
  RunOn(&loop_, [&] { channel->Close({Code::kCancelled, "enough"}); });
  const Status error = NextError();
  EXPECT_EQ(error.code(), Code::kCancelled);
  EXPECT_EQ(error.effect(), Effect::kUnknown);
  Call(channel, 2);
  EXPECT_EQ(NextError().effect(), Effect::kNotApplied);
}

}  // namespace
}  // namespace ringfort::net
