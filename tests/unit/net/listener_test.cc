// The port of a node: hellos, requests in any order, and malformed input of many kinds.
#include <gtest/gtest.h>

#include <array>
#include <future>
#include <map>
#include <memory>
#include <thread>
#include <vector>

#include "base/random.h"
#include "net/crowd.h"
#include "net/server.h"
#include "tests/unit/base/heap_bytes.h"
#include "tests/unit/net/loopback.h"
#include "wire/id_codec.h"
#include "wire/point_request.h"
#include "wire/status_codec.h"

namespace ringfort::net {
namespace {

using wire::FrameType;

class HeldRequests final : public RequestHandler {
 public:
  void OnRequests(std::span<IncomingRequest> batch) override {
    if (work) work();
    for (IncomingRequest& request : batch) held.Put(std::move(request));
  }
  /// For each batch; may be empty.
  std::function<void()> work;
  Mailbox<IncomingRequest> held;
};

class OpenGate final : public PeerGate {
 public:
  explicit OpenGate(EventLoop* loop) : loop_(loop) {}
  Result<Admission> Admit(const PeerHello& hello,
                          const std::shared_ptr<Connection>& /*connection*/) override {
    EXPECT_TRUE(loop_->on_thread());
    if (hello.peer.boot == BootNumber(1)) return Status(kOldCopy, "old copy");
    return hello.peer.node.value() * Admission{10};
  }
  [[nodiscard]] EventLoop* control_loop() const override { return loop_; }
  void OnPeerMessage(const PeerHello& from, Admission admission,
                     std::string_view message) override {
    EXPECT_TRUE(loop_->on_thread());
    EXPECT_EQ(admission, from.peer.node.value() * Admission{10});
    has_heard = true;
    messages.Put(std::to_string(from.peer.node.value()) + ":" + std::string(message));
  }
  void OnPeerClosed(const PeerHello& from, Admission /*admission*/) override {
    EXPECT_TRUE(loop_->on_thread());
    closed.Put(from.peer.node.value());
  }
  std::atomic<bool> has_heard = false;
  Mailbox<std::string> messages;
  Mailbox<std::uint32_t> closed;

 private:
  EventLoop* const loop_;
};

class ListenerTest : public testing::Test {
 protected:
  void TearDown() override {
    listener_.reset();
    // What they were handed before is for the gate, which must still be there.
    first_.Stop();
    second_.Stop();
  }
  void Open(const ListenerOptions& options = {}) { OpenOn({&first_, &second_}, options); }
  void OpenOn(std::vector<EventLoop*> loops, const ListenerOptions& options = {}) {
    ListenerHooks hooks;
    hooks.identity = [this] {
      LocalIdentity local = NodeOne();
      if (!in_a_cluster_) local.cluster_id = {};
      return local;
    };
    hooks.requests = &requests_;
    hooks.peers = &gate_;
    hooks.on_event = [this](const std::string& line) { events_.Put(line); };
    auto listener = Listener::Open("127.0.0.1:0", std::move(loops), std::move(hooks), options);
    ASSERT_TRUE(listener.ok()) << listener.status().ToString();
    listener_ = *std::move(listener);
  }

  /// A client past its handshake.
  std::unique_ptr<RawSocket> Client(const char* from = "127.0.0.1", ClusterId cluster = {}) {
    auto socket = std::make_unique<RawSocket>(listener_->port(), from);
    socket->WriteFrame(FrameType::kHello, 0, MakeClientHello("local", cluster));
    FrameType type{};
    std::uint64_t id = 0;
    proto::HelloReply reply;
    EXPECT_TRUE(socket->ReadFrame(&type, &id, &reply));
    EXPECT_EQ(type, FrameType::kHelloReply);
    EXPECT_EQ(reply.node(), 1U);
    return socket;
  }

  static proto::Hello HelloOfNode(std::uint32_t node, std::uint64_t boot = 2) {
    return MakePeerHello(
        {"local", {}, {NodeId(node), Incarnation{node, 1}, BootNumber(boot)}, false}, NodeId(1),
        env::Lane::kBulk, env::DialNumber(1));
  }

  /// Node 2 past its handshake.
  std::unique_ptr<RawSocket> Peer() {
    auto socket = std::make_unique<RawSocket>(listener_->port());
    socket->WriteFrame(FrameType::kHello, 0, HelloOfNode(2));
    FrameType type{};
    std::uint64_t id = 0;
    proto::HelloReply reply;
    EXPECT_TRUE(socket->ReadFrame(&type, &id, &reply));
    return socket;
  }

  static void Say(RawSocket* peer, std::string_view message) {
    std::string frame;
    wire::AppendFrame(&frame, FrameType::kPeer, 0, message);
    peer->Write(frame);
  }

  static proto::Request RequestOfShard(std::uint32_t shard) {
    proto::Request request;
    request.set_shard(shard);
    request.mutable_get_map();
    return request;
  }

  /// In one write, with the ids from 1 on.
  static void Ask(RawSocket* client, std::uint32_t count, std::uint32_t shard = 0) {
    std::string frames;
    for (std::uint32_t id = 1; id <= count; ++id) {
      ASSERT_TRUE(wire::AppendFrame(&frames, FrameType::kRequest, id, RequestOfShard(shard)));
    }
    client->Write(frames);
  }

  /// The next answer, which must be to the request `id`.
  static proto::Response AnswerTo(std::uint64_t id, RawSocket* client) {
    FrameType type{};
    std::uint64_t answered = 0;
    proto::Response response;
    EXPECT_TRUE(client->ReadFrame(&type, &answered, &response));
    EXPECT_EQ(type, FrameType::kResponse);
    EXPECT_EQ(answered, id);
    return response;
  }

  [[nodiscard]] bool Reaches(const std::atomic<std::uint64_t>& counter, std::uint64_t value) const {
    return Eventually([&] { return counter.load() == value; });
  }

  EventLoop first_;
  EventLoop second_;
  std::atomic<bool> in_a_cluster_ = true;
  HeldRequests requests_;
  OpenGate gate_{&first_};
  Mailbox<std::string> events_;
  std::unique_ptr<Listener> listener_;
};

TEST_F(ListenerTest, AClientWithManyConnectionsGetsOneShareOfALoop) {
  Open();
  std::vector<std::unique_ptr<RawSocket>> greedy;
  for (int i = 0; i < 8; ++i) {
    greedy.push_back(Client("127.0.0.2"));
    Client();  // Every second one is the other loop's.
  }
  const auto modest = Client();
  Ask(modest.get(), 1);
  const auto earlier = requests_.held.Next();
  // Or TCP would hold the next ones back.
  earlier->responder->Send(earlier->request_id, proto::Response());
  AnswerTo(1, modest.get());
  RunOn(&first_, [&] {  // All of it waits when the loop looks next.
    for (const auto& connection : greedy) Ask(connection.get(), 500);
    Ask(modest.get(), 100, /*shard=*/7);
  });
  int last_of_modest = 0;
  for (int i = 0; i < 4100; ++i) {
    const auto request = requests_.held.Next();
    ASSERT_TRUE(request) << i;
    if (request->request.shard() == 7) last_of_modest = i;
  }
  EXPECT_LT(last_of_modest, 300);
}

TEST_F(ListenerTest, OverItsLimitAClientWaitsALittleAndIsThenRefused) {
  Open({.places = {}, .rate_limits = {.requests_per_second = 100}});
  const auto client = Client();
  Ask(client.get(), 1000);
  FrameType type{};
  std::uint64_t id = 0;
  proto::Response response;
  ASSERT_TRUE(client->ReadFrame(&type, &id, &response));
  EXPECT_GE(id, 120U) << "a second's worth at once, and a quarter's one by one";
  EXPECT_LT(id, 300U);
  EXPECT_EQ(wire::DecodeStatus(response.error()).code(), Code::kOverloaded);
  EXPECT_GT(wire::DecodeStatus(response.error()).retry_after().count(), 0);
  Ask(client.get(), 1000);  // The listener ends while they wait.
}

// [node.deadline], the run: a client is over its limit. Its requests wait until it has given them
// up, and then get all their time anew.
TEST_F(ListenerTest, TheWaitForAClientsTurnCountsAgainstTheDeadline) {
  Open({.places = {}, .rate_limits = {.requests_per_second = 20}});
  const auto client = Client();
  proto::Request get;
  get.mutable_get()->add_keys()->set_shard_key("key");
  ASSERT_TRUE(wire::DecodePointRequest(get.SerializeAsString()));
  std::string frames;
  std::uint64_t id = 0;
  const auto add = [&](proto::Request request, std::uint32_t timeout_ms) {
    request.set_timeout_ms(timeout_ms);
    ASSERT_TRUE(wire::AppendFrame(&frames, FrameType::kRequest, ++id, request));
  };
  // A second's worth passes at once, the next ones wait for 50 ms each.
  constexpr std::uint64_t kAtOnce = 21;
  while (id < kAtOnce) add(RequestOfShard(0), 0);
  add(get, 10);
  add(RequestOfShard(0), 10);
  add(get, 60'000);
  client->Write(frames);
  for (const std::uint64_t late : {kAtOnce + 1, kAtOnce + 2}) {
    const Status status = wire::DecodeStatus(AnswerTo(late, client.get()).error());
    EXPECT_EQ(status.code(), Code::kDeadlineExceeded);
    EXPECT_EQ(status.effect(), Effect::kNotApplied);
  }
  for (std::uint64_t i = 0; i < kAtOnce; ++i) {
    EXPECT_EQ(requests_.held.Next().value().request.timeout_ms(), 0U);
  }
  const std::uint32_t left_ms = requests_.held.Next().value().request.timeout_ms();
  EXPECT_LT(left_ms, 59'950U);
  EXPECT_GT(left_ms, 30'000U);
  EXPECT_EQ(listener_->counters().requests_overloaded, 2U);
}

TEST_F(ListenerTest, AnswersCountAgainstTheLimitOfBytes) {
  Open({.places = {}, .rate_limits = {.bytes_per_second = 1000}});
  const auto client = Client();
  Ask(client.get(), 1);
  const auto request = requests_.held.Next();
  proto::Response large;
  large.mutable_scan_page()->add_entries()->set_value(std::string(100'000, 'v'));
  request->responder->Send(request->request_id, large);
  EXPECT_FALSE(AnswerTo(1, client.get()).has_error());
  Ask(client.get(), 1);
  EXPECT_EQ(wire::DecodeStatus(AnswerTo(1, client.get()).error()).code(), Code::kOverloaded);
}

TEST_F(ListenerTest, PointPutsAndOtherWritesKeepTheirOrder) {
  Open();
  const auto client = Client();
  std::string frames;
  for (std::uint32_t id = 1; id <= 5; ++id) {
    proto::Request put =
        wire::RequestOf({0, {}, 0, "key", "", wire::PointPut{{}, Sequence(id), {}, "v"}});
    put.mutable_write()->set_return_previous(id % 3 == 1);  // Then it is no point request.
    ASSERT_TRUE(wire::AppendFrame(&frames, FrameType::kRequest, id, put));
  }
  client->Write(frames);
  for (std::uint32_t id = 1; id <= 5; ++id) {
    EXPECT_EQ(requests_.held.Next()->request.write().sequence(), id);
  }
}

TEST_F(ListenerTest, PointGetsAreBoundedAndChargedAsOtherRequestsAre) {
  ListenerOptions options{.places = {}, .rate_limits = {.bytes_per_second = 1000}};
  options.in_flight_max = 1;
  Open(options);
  const auto client = Client();
  const proto::Request get = wire::RequestOf({.shard = {}, .shard_key = "a", .sort_key = "b"});
  const auto overloaded = [&](std::uint64_t id) {
    client->WriteFrame(FrameType::kRequest, id, get);
    return wire::DecodeStatus(AnswerTo(id, client.get()).error()).code() == Code::kOverloaded;
  };
  client->WriteFrame(FrameType::kRequest, 1, get);
  const auto request = requests_.held.Next();
  EXPECT_EQ(request->request.SerializeAsString(), get.SerializeAsString());
  EXPECT_TRUE(overloaded(2)) << "one is in flight";
  const std::string value(100'000, 'v');
  request->responder->Send(request->request_id, wire::GotEntry{LogIndex(7), value});
  EXPECT_EQ(AnswerTo(1, client.get()).got().entries(0).value(), value);
  EXPECT_TRUE(overloaded(3)) << "its answer has used the allowance up";
}

TEST_F(ListenerTest, AnswersComeBackInTheOrderInWhichTheyAreGiven) {
  Open();
  const auto client = Client();
  std::string frames;
  for (std::uint32_t i = 0; i < 100; ++i) {
    ASSERT_TRUE(wire::AppendFrame(&frames, FrameType::kRequest, 1000 + i, RequestOfShard(i)));
  }
  client->Write(frames);
  std::vector<IncomingRequest> held;
  for (std::uint32_t i = 0; i < 100; ++i) {
    held.push_back(*requests_.held.Next());
    EXPECT_EQ(held.back().request.shard(), i);
  }
  for (auto one = held.rbegin(); one != held.rend(); ++one) {
    proto::Response response;
    response.mutable_written()->set_version(one->request.shard());
    one->responder->Send(one->request_id, response);
    one->responder->Send(one->request_id, response);  // A second answer is none.
  }
  for (std::uint32_t i = 100; i-- > 0;) {
    FrameType type{};
    std::uint64_t id = 0;
    proto::Response response;
    ASSERT_TRUE(client->ReadFrame(&type, &id, &response));
    EXPECT_EQ(type, FrameType::kResponse);
    EXPECT_EQ(id, 1000 + i);
    EXPECT_EQ(response.written().version(), i);
  }
  EXPECT_EQ(listener_->counters().requests, 100U);
  EXPECT_GT(listener_->counters().traffic.bytes_in, frames.size());
}

TEST_F(ListenerTest, AHelloMayBeFollowedByRequestsAtOnceAndByLargeOnes) {
  Open();
  RawSocket socket(listener_->port());
  proto::Request large = RequestOfShard(1);
  large.mutable_scan()->set_shard_key(std::string(3'000'000, 'k'));
  std::string bytes;
  ASSERT_TRUE(wire::AppendFrame(&bytes, FrameType::kHello, 0, MakeClientHello("", {})));
  ASSERT_TRUE(wire::AppendFrame(&bytes, FrameType::kRequest, 1, large));
  ASSERT_TRUE(wire::AppendFrame(&bytes, FrameType::kRequest, 2, RequestOfShard(2)));
  socket.Write(bytes);
  EXPECT_EQ(requests_.held.Next()->request.scan().shard_key().size(), 3'000'000U);
  EXPECT_EQ(requests_.held.Next()->request.shard(), 2U);
}

TEST_F(ListenerTest, AnotherClusterIsToldSo) {
  Open();
  RawSocket socket(listener_->port());
  socket.WriteFrame(FrameType::kHello, 0, MakeClientHello("other", {}));
  EXPECT_EQ(socket.ReadGoodbye(), Code::kWrongCluster);
  EXPECT_EQ(listener_->counters().closed_wrong_cluster, 1U);
  EXPECT_NE(events_.Next()->find("cluster 'other'"), std::string::npos);
}

// The run: all directories are wiped. A client of before dials a node that waits for the others,
// and then reads from the new cluster as if it were his.
TEST_F(ListenerTest, WhoCameBeforeTheClusterIsCheckedOnceThereIsOne) {
  in_a_cluster_ = false;
  Open();
  const auto stranger = Client("127.0.0.1", ClusterId{2, 2});
  const auto own = Client("127.0.0.1", NodeOne().cluster_id);
  stranger->WriteFrame(FrameType::kRequest, 1, RequestOfShard(1));
  EXPECT_EQ(requests_.held.Next()->request.shard(), 1U) << "he may ask what the node waits for";

  in_a_cluster_ = true;
  stranger->WriteFrame(FrameType::kRequest, 2, RequestOfShard(2));
  EXPECT_EQ(stranger->ReadGoodbye(), Code::kWrongCluster);
  EXPECT_EQ(listener_->counters().closed_wrong_cluster, 1U);
  own->WriteFrame(FrameType::kRequest, 1, RequestOfShard(3));
  EXPECT_EQ(requests_.held.Next()->request.shard(), 3U);
}

TEST_F(ListenerTest, RubbishIsAnsweredCountedAndSurvived) {
  Open();
  std::string cut;
  wire::AppendFrame(&cut, FrameType::kHello, 0, "not a hello");
  std::string early;
  wire::AppendFrame(&early, FrameType::kRequest, 0, "");
  std::string flipped;
  ASSERT_TRUE(wire::AppendFrame(&flipped, FrameType::kHello, 0, MakeClientHello("local", {})));
  flipped.back() = static_cast<char>(flipped.back() ^ 1);
  const std::vector<std::pair<std::string, Code>> malformed = {
      {"GET / HTTP/1.1\r\nHost: x\r\n\r\n", Code::kInvalidArgument},
      {std::string(1'000'000, 'x'), Code::kInvalidArgument},
      {cut, Code::kInvalidArgument},
      {early, Code::kInvalidArgument},
      {flipped, Code::kCorruption},
      {std::string("RGFT\x02"), Code::kUnsupported},
  };
  std::uint64_t count = 0;
  for (const auto& [bytes, code] : malformed) {
    RawSocket socket(listener_->port());
    socket.Write(bytes);
    EXPECT_EQ(socket.ReadGoodbye(), code) << bytes.substr(0, 20);
    EXPECT_TRUE(Reaches(listener_->counters().closed_malformed, ++count));
  }
  const std::uint64_t seed = 3;
  Random random(seed);
  for (int i = 0; i < 50; ++i) {
    RawSocket socket(listener_->port());
    std::string bytes(1 + random.Below(5000), '\0');
    for (char& c : bytes) c = static_cast<char>(random.Next());
    socket.Write(bytes);
    EXPECT_EQ(socket.ReadGoodbye(), Code::kInvalidArgument) << "seed " << seed;
  }
  Client();
}

TEST_F(ListenerTest, OversizedFramesAreRefusedFromTheirHeaders) {
  Open();
  std::string header;
  wire::AppendFrame(&header, FrameType::kHello, 0,
                    std::string(limits::kFrameBeforeHandshakeMax, 'x'));
  header.resize(wire::kFrameHeaderBytes);
  RawSocket stranger(listener_->port());
  stranger.Write(header);
  EXPECT_EQ(stranger.ReadGoodbye(), Code::kTooLarge);

  const auto client = Client();
  std::string huge("RGFT\x01\x04\0\0\xff\xff\xff\xff\0\0\0\0", 16);
  client->Write(huge);
  EXPECT_EQ(client->ReadGoodbye(), Code::kTooLarge);
  EXPECT_TRUE(Reaches(listener_->counters().closed_oversized, 2));
}

TEST_F(ListenerTest, ARequestThatCannotBeReadCostsOnlyItself) {
  Open();
  const auto client = Client();
  std::string bytes;
  wire::AppendFrame(&bytes, FrameType::kRequest, 5, "\xff\xff\xff");
  client->Write(bytes);
  EXPECT_EQ(AnswerTo(5, client.get()).error().code(),
            static_cast<std::uint32_t>(Code::kInvalidArgument));
  client->WriteFrame(FrameType::kRequest, 6, RequestOfShard(1));
  EXPECT_TRUE(requests_.held.Next().has_value());
}

TEST_F(ListenerTest, ASilentStrangerIsClosed) {
  ListenerOptions options;
  options.handshake_timeout = std::chrono::milliseconds(500);  // The client below has no more.
  Open(options);
  RawSocket silent(listener_->port());
  EXPECT_EQ(silent.ReadGoodbye(), Code::kOk) << "closed without a word";
  EXPECT_TRUE(Reaches(listener_->counters().handshake_timeouts, 1));
  // One that is past its handshake may be silent for as long as it likes.
  const auto client = Client();
  RawSocket another(listener_->port());
  EXPECT_EQ(another.ReadGoodbye(), Code::kOk);
  client->WriteFrame(FrameType::kRequest, 6, RequestOfShard(1));
  EXPECT_TRUE(requests_.held.Next().has_value());
}

TEST_F(ListenerTest, OneClientTooManyIsToldSo) {
  ListenerOptions options;
  options.places.clients = 2;
  options.places.operators = 1;
  options.places.idle_min = std::chrono::hours(1);
  Open(options);
  const auto first = Client();
  const auto second = Client();
  // One more may still look at the node, and do nothing else.
  const auto third = Client();
  proto::Request get;
  get.mutable_get();
  third->WriteFrame(FrameType::kRequest, 5, get);
  FrameType type{};
  std::uint64_t id = 0;
  proto::Response response;
  ASSERT_TRUE(third->ReadFrame(&type, &id, &response));
  EXPECT_EQ(response.error().code(), static_cast<std::uint32_t>(Code::kOverloaded));
  third->WriteFrame(FrameType::kRequest, 6, RequestOfShard(1));
  EXPECT_TRUE(requests_.held.Next().has_value());
  {
    RawSocket fourth(listener_->port());
    fourth.WriteFrame(FrameType::kHello, 0, MakeClientHello("local", {}));
    EXPECT_EQ(fourth.ReadGoodbye(), Code::kOverloaded);
  }
  second->Close();
  ASSERT_TRUE(Reaches(listener_->counters().client_connections, 2));
  const auto fifth = Client();
  fifth->WriteFrame(FrameType::kRequest, 7, get);
  EXPECT_TRUE(requests_.held.Next()->request.has_get());
}

TEST_F(ListenerTest, AnIdleClientGivesItsPlaceToAnother) {
  ListenerOptions options;
  options.places.clients = 2;
  options.places.operators = 0;
  options.places.idle_min = Duration(0);
  Open(options);
  const auto busy = Client();
  busy->WriteFrame(FrameType::kRequest, 1, RequestOfShard(1));
  const IncomingRequest held = *requests_.held.Next();
  const auto idle = Client();
  const auto another = Client();
  EXPECT_EQ(idle->ReadGoodbye(), Code::kCancelled);
  EXPECT_TRUE(busy->IsOpen());
  EXPECT_TRUE(another->IsOpen());
}

TEST_F(ListenerTest, WhoCameToAFullNodeIsServedWhenAPlaceIsFree) {
  ListenerOptions options;
  options.places.clients = 1;
  options.places.idle_min = std::chrono::hours(1);
  Open(options);
  auto first = Client();
  const auto late = Client();
  first.reset();
  ASSERT_TRUE(Reaches(listener_->counters().open_connections, 1));
  proto::Request get;
  get.mutable_get();
  late->WriteFrame(FrameType::kRequest, 1, get);
  EXPECT_TRUE(requests_.held.Next().has_value());
}

TEST_F(ListenerTest, WhoHasTheMostConnectionsGivesOneToAnother) {
  ListenerOptions options;
  options.places.clients = 3;
  options.places.operators = 0;
  options.places.idle_min = std::chrono::hours(1);
  Open(options);
  const std::array clients{Client(), Client(), Client()};
  RawSocket other(listener_->port(), "127.0.0.2");
  other.WriteFrame(FrameType::kHello, 0, MakeClientHello("local", {}));
  FrameType type{};
  std::uint64_t id = 0;
  proto::HelloReply reply;
  EXPECT_TRUE(other.ReadFrame(&type, &id, &reply));
  EXPECT_EQ(clients[0]->ReadGoodbye(), Code::kCancelled);
  RawSocket more(listener_->port(), "127.0.0.2");
  more.WriteFrame(FrameType::kHello, 0, MakeClientHello("local", {}));
  EXPECT_EQ(more.ReadGoodbye(), Code::kOverloaded) << "each has half";
  EXPECT_TRUE(clients[1]->IsOpen());
}

// Ten thousand of them had locked the other nodes out.
TEST_F(ListenerTest, SilentConnectionsKeepNobodyOut) {
  ListenerOptions options;
  options.places.unidentified = 4;
  Open(options);
  std::vector<std::unique_ptr<RawSocket>> silent;
  for (int i = 0; i < 40; ++i) {
    silent.push_back(std::make_unique<RawSocket>(listener_->port()));
  }
  // Or those that still wait to be accepted would push out a client that is slow with its hello.
  EXPECT_TRUE(Reaches(listener_->counters().accepted, 40));
  for (EventLoop* loop : {&first_, &second_}) RunOn(loop, [] {});
  EXPECT_TRUE(Reaches(listener_->counters().open_connections, 4));
  Client();
  EXPECT_FALSE(silent.front()->IsOpen());
}

// A node that dials while it shakes hands is a stranger, too.
TEST_F(ListenerTest, AFloodFromOneAddressPushesOutOnlyItsOwn) {
  ListenerOptions options;
  options.places.unidentified = 4;
  Open(options);
  RawSocket slow(listener_->port(), "127.0.0.2");
  ASSERT_TRUE(Reaches(listener_->counters().open_connections, 1));
  std::vector<std::unique_ptr<RawSocket>> flood;
  for (int i = 0; i < 40; ++i) flood.push_back(std::make_unique<RawSocket>(listener_->port()));
  EXPECT_TRUE(Reaches(listener_->counters().accepted, 41));
  EXPECT_TRUE(Reaches(listener_->counters().open_connections, 4));
  slow.WriteFrame(FrameType::kHello, 0, MakeClientHello("local", {}));
  FrameType type{};
  std::uint64_t id = 0;
  proto::HelloReply reply;
  EXPECT_TRUE(slow.ReadFrame(&type, &id, &reply));
}

TEST_F(ListenerTest, WithTooManyConnectionsTheNextOneWaits) {
  ListenerOptions options;
  options.connections_max = 2;
  Open(options);
  const auto first = Client();
  const auto second = Client();
  RawSocket third(listener_->port());  // The kernel takes it.
  third.WriteFrame(FrameType::kHello, 0, MakeClientHello("local", {}));
  EXPECT_NE(events_.Next()->find("2 connections are open, as many as may be"), std::string::npos);
  EXPECT_EQ(listener_->counters().accepted, 2U);
  first->Close();
  FrameType type{};
  std::uint64_t id = 0;
  proto::HelloReply reply;
  EXPECT_TRUE(third.ReadFrame(&type, &id, &reply));
}

// Each had half a second to read why it is closed, and meanwhile no peer was taken.
TEST_F(ListenerTest, StrangersThatAreBeingClosedLeaveRoomForPeers) {
  ListenerOptions options;
  options.connections_max = 8;
  options.strangers_linger_up_to = 2;
  Open(options);
  std::vector<std::unique_ptr<RawSocket>> strangers;
  for (int i = 0; i < 40; ++i) {
    strangers.push_back(std::make_unique<RawSocket>(listener_->port()));
    strangers.back()->Write(std::string(64, '?'));
    EXPECT_NE(strangers.back()->ReadGoodbye(), Code::kOk);
  }
  while (!events_.empty()) {
    EXPECT_EQ(events_.Next()->find("as many as may be"), std::string::npos);
  }
}

TEST_F(ListenerTest, RequestsInFlightAreBoundedInNumberAndBytes) {
  ListenerOptions options;
  options.in_flight_max = 2;
  options.in_flight_bytes_max = 1000;
  Open(options);
  const auto client = Client();
  for (std::uint32_t i = 0; i < 3; ++i) {
    client->WriteFrame(FrameType::kRequest, i, RequestOfShard(i));
  }
  FrameType type{};
  std::uint64_t id = 0;
  proto::Response response;
  ASSERT_TRUE(client->ReadFrame(&type, &id, &response));
  EXPECT_EQ(id, 2U);
  EXPECT_EQ(response.error().code(), static_cast<std::uint32_t>(Code::kOverloaded));
  EXPECT_GT(response.error().retry_after_ms(), 0U);
  // An answer makes room again.
  for (int i = 0; i < 2; ++i) {
    const IncomingRequest held = *requests_.held.Next();
    held.responder->Send(held.request_id, proto::Response());
    ASSERT_TRUE(client->ReadFrame(&type, &id, &response));
    EXPECT_FALSE(response.has_error());
  }
  proto::Request large = RequestOfShard(7);
  large.mutable_scan()->set_shard_key(std::string(1000, 'k'));
  client->WriteFrame(FrameType::kRequest, 7, large);
  client->WriteFrame(FrameType::kRequest, 8, RequestOfShard(8));
  ASSERT_TRUE(client->ReadFrame(&type, &id, &response));
  EXPECT_EQ(id, 8U);
  EXPECT_EQ(response.error().code(), static_cast<std::uint32_t>(Code::kOverloaded));
}

// The run: a key has 5 bytes on the wire, and about 90 as an object. One connection held 1 GB.
TEST_F(ListenerTest, ARequestCountsForWhatItTakesAsObjects) {
  Open();
  proto::Request get;
  proto::Request write;
  for (std::size_t i = 0; i < limits::kGetKeysMax; ++i) {
    get.mutable_get()->add_keys()->set_shard_key("k");
    proto::Operation* put = write.mutable_write()->add_operations();
    put->mutable_key()->set_shard_key("k");
    put->set_value("v");
  }
  const auto client = Client();
  std::vector<IncomingRequest> held;
  for (const proto::Request& request : {get, write}) {
    const std::size_t heap_before = HeapBytes();
    const std::uint64_t counted_before = listener_->client_bytes();
    for (std::uint64_t id = 1; id <= 20; ++id) {
      client->WriteFrame(FrameType::kRequest, id, request);
      held.push_back(*requests_.held.Next());
    }
    EXPECT_GT(heap_before + (listener_->client_bytes() - counted_before) + 100'000, HeapBytes());
  }
}

// The run: reads are held up. A client fills the budget with them, leaves, and comes again.
TEST_F(ListenerTest, RequestsOfAClientThatHasLeftCountUntilTheyAreGone) {
  Open();
  constexpr std::size_t kBytes = 1'000'000;
  proto::Request large;
  large.mutable_scan()->set_shard_key(std::string(kBytes, 'k'));
  const auto client = Client();
  client->WriteFrame(FrameType::kRequest, 1, large);
  client->WriteFrame(FrameType::kRequest, 2, large);
  const IncomingRequest answered = *requests_.held.Next();
  std::optional<IncomingRequest> dropped = requests_.held.Next();
  client->Close();
  ASSERT_TRUE(Reaches(listener_->counters().client_connections, 0));
  EXPECT_GT(listener_->client_bytes(), 3 * kBytes / 2);
  answered.responder->Send(answered.request_id, proto::Response());
  EXPECT_TRUE(Eventually([&] { return listener_->client_bytes() < 3 * kBytes / 2; }));
  // It may outlive the listener.
  listener_.reset();
  dropped.reset();
}

TEST_F(ListenerTest, AnIdleConnectionKeepsLittleOfItsLargestBurst) {
  constexpr std::uint32_t kBurst = 16'000;
  Open();
  const auto client = Client();
  const std::size_t before = HeapBytes();
  Ask(client.get(), kBurst);
  {
    std::vector<IncomingRequest> held;
    while (held.size() < kBurst) held.push_back(*requests_.held.Next());
    for (const IncomingRequest& one : held) one.responder->Send(one.request_id, proto::Response());
  }
  for (std::uint32_t id = 1; id <= kBurst; ++id) AnswerTo(id, client.get());
  EXPECT_TRUE(Eventually([&] { return HeapBytes() < before + 300'000; })) << HeapBytes() - before;
}

TEST_F(ListenerTest, ARequestThatStaysCountsForTheTableOfItsBurst) {
  constexpr std::uint32_t kBurst = 16'000;
  Open();
  const auto client = Client();
  Ask(client.get(), kBurst);
  std::vector<IncomingRequest> held;
  while (held.size() < kBurst) held.push_back(*requests_.held.Next());
  const auto answer = [&](std::uint32_t id) {
    held[id - 1].responder->Send(held[id - 1].request_id, proto::Response());
    AnswerTo(id, client.get());
  };
  for (std::uint32_t id = 1; id < kBurst; ++id) answer(id);
  EXPECT_GT(listener_->client_bytes(), kBurst * 30U);
  answer(kBurst);
  EXPECT_TRUE(Eventually([&] { return listener_->client_bytes() == 0; }));
}

// [node.bounded]: what one connection may keep, ten thousand may not.
TEST_F(ListenerTest, ConnectionsOfACrowdKeepNothingOfTheirBursts) {
  constexpr std::uint32_t kBurst = 250;
  constexpr std::size_t kMore = 100;
  Open();
  std::vector<std::unique_ptr<RawSocket>> clients;
  while (clients.size() < kFewClients) clients.push_back(Client());
  const std::size_t before = HeapBytes();
  proto::Response response;
  response.mutable_got()->add_entries()->set_value(std::string(200, 'v'));
  while (clients.size() < kFewClients + kMore) {
    RawSocket* const client = clients.emplace_back(Client()).get();
    Ask(client, kBurst);
    std::vector<IncomingRequest> held;
    while (held.size() < kBurst) held.push_back(*requests_.held.Next());
    RunOn(&first_, [&] {  // So that they leave together.
      for (const IncomingRequest& one : held) one.responder->Send(one.request_id, response);
    });
    for (std::uint32_t id = 1; id <= kBurst; ++id) AnswerTo(id, client);
  }
  EXPECT_TRUE(Eventually([&] { return HeapBytes() < before + kMore * 20'000; }))
      << (HeapBytes() - before) / kMore;
}

TEST_F(ListenerTest, AFrameThatComesInPiecesIsKeptInACrowd) {
  Open();
  std::vector<std::unique_ptr<RawSocket>> clients;
  while (clients.size() <= kFewClients) clients.push_back(Client());
  std::string frames;
  ASSERT_TRUE(wire::AppendFrame(&frames, FrameType::kRequest, 1, RequestOfShard(1)));
  const std::size_t cut = frames.size() + 3;
  ASSERT_TRUE(wire::AppendFrame(&frames, FrameType::kRequest, 2, RequestOfShard(2)));
  clients[0]->Write(frames.substr(0, cut));
  EXPECT_EQ(requests_.held.Next()->request.shard(), 1U);
  for (EventLoop* loop : {&first_, &second_}) RunOn(loop, [] {});  // It waits for the rest.
  clients[0]->Write(frames.substr(cut));
  EXPECT_EQ(requests_.held.Next()->request.shard(), 2U);
}

TEST_F(ListenerTest, AClientThatDoesNotReadIsClosed) {
  ListenerOptions options;
  options.outbox_bytes_max = 100'000;
  options.stuck_max = std::chrono::milliseconds(400);
  Open(options);
  const auto client = Client();
  proto::Response response;
  // More than the kernel's buffers take, in one answer: of several, all but one might be refused.
  response.mutable_got()->add_entries()->set_value(std::string(15'000'000, 'v'));
  client->WriteFrame(FrameType::kRequest, 1, RequestOfShard(1));
  const IncomingRequest held = *requests_.held.Next();
  held.responder->Send(held.request_id, response);
  EXPECT_TRUE(Reaches(listener_->counters().closed_slow_reader, 1));
}

// The kernel takes more only once a third of its buffer is free, and that has megabytes.
TEST_F(ListenerTest, AClientThatReadsSlowlyIsNotClosed) {
  ListenerOptions options;
  options.stuck_max = std::chrono::seconds(1);
  Open(options);
  const auto client = Client();
  proto::Response response;
  response.mutable_got()->add_entries()->set_value(std::string(15'000'000, 'v'));
  client->WriteFrame(FrameType::kRequest, 1, RequestOfShard(1));
  const IncomingRequest held = *requests_.held.Next();
  held.responder->Send(held.request_id, response);
  // 600 KB a second, also where this thread is late.
  const auto begin = std::chrono::steady_clock::now();
  for (int read = 0; read < 375; ++read) {
    std::this_thread::sleep_until(begin + read * std::chrono::microseconds(6667));
    ASSERT_FALSE(client->ReadBytes().empty());
  }
  EXPECT_EQ(listener_->counters().closed_slow_reader, 0U);
}

TEST_F(ListenerTest, AClientThatReadsGetsWhatThereIsRoomForAndIsNeverClosed) {
  ListenerOptions options;
  options.outbox_bytes_max = 2'000'000;
  Open(options);
  const auto client = Client();
  proto::Response large;
  large.mutable_got()->add_entries()->set_value(std::string(4'000'000, 'v'));
  proto::Response written;
  written.mutable_written()->set_version(7);
  constexpr std::uint64_t kRequests = 30;
  for (std::uint64_t id = 0; id < kRequests; ++id) {
    client->WriteFrame(FrameType::kRequest, id, RequestOfShard(1));
    const IncomingRequest held = *requests_.held.Next();
    held.responder->Send(held.request_id, id % 2 == 0 ? large : written);
  }
  std::uint64_t values = 0;
  std::uint64_t writes = 0;
  std::uint64_t refused = 0;
  for (std::uint64_t i = 0; i < kRequests; ++i) {
    FrameType type{};
    std::uint64_t id = 0;
    proto::Response response;
    ASSERT_TRUE(client->ReadFrame(&type, &id, &response));
    values += response.has_got() ? 1 : 0;
    writes += response.has_written() ? 1 : 0;
    if (!response.has_error()) continue;
    ++refused;
    EXPECT_EQ(response.error().code(), static_cast<std::uint32_t>(Code::kOverloaded));
    EXPECT_GT(response.error().retry_after_ms(), 0U);
    EXPECT_EQ(response.error().effect(), static_cast<std::uint32_t>(Effect::kNotApplied));
  }
  EXPECT_GE(values, 1U);
  EXPECT_GE(refused, 1U);
  EXPECT_EQ(writes, kRequests / 2) << "what a write led to is told in any case";
  EXPECT_EQ(listener_->counters().closed_slow_reader, 0U);
}

// The run: a write was applied, its answer finds no room, and the client hears "not applied".
TEST_F(ListenerTest, WithoutRoomForItsAnswerNoWriteIsCalledNotApplied) {
  ListenerOptions options;
  options.outbox_bytes_max = 100'000;
  Open(options);
  const auto client = Client();
  proto::Response answers[3];
  answers[0].mutable_got()->add_entries()->set_value(std::string(15'000'000, 'v'));
  answers[1].mutable_written()->set_version(7);
  answers[1].mutable_written()->add_previous()->set_value(std::string(2000, 'v'));
  for (int i = 0; i < 2000; ++i) answers[2].mutable_written()->add_counters(i);
  for (std::uint64_t id = 0; id < 3; ++id) {
    client->WriteFrame(FrameType::kRequest, id, RequestOfShard(1));
    const IncomingRequest held = *requests_.held.Next();
    held.responder->Send(held.request_id, answers[id]);
  }
  ASSERT_TRUE(Reaches(listener_->counters().requests_overloaded, 1));
  EXPECT_TRUE(AnswerTo(0, client.get()).has_got());
  const proto::Response without_previous = AnswerTo(1, client.get());
  EXPECT_EQ(without_previous.written().version(), 7U);
  EXPECT_EQ(without_previous.written().previous_size(), 0);
  EXPECT_EQ(wire::DecodeStatus(AnswerTo(2, client.get()).error()).effect(), Effect::kUnknown);
}

TEST_F(ListenerTest, AFrameThatIsNotFinishedIsGivenUp) {
  ListenerOptions options;
  options.stuck_max = std::chrono::milliseconds(400);
  Open(options);
  const auto client = Client();
  std::string frame;
  wire::AppendFrame(&frame, FrameType::kRequest, 1, std::string(1'000'000, 'x'));
  client->Write(frame.substr(0, 900'000));
  EXPECT_TRUE(Reaches(listener_->counters().closed_half_frame, 1));
  EXPECT_TRUE(Reaches(listener_->counters().open_connections, 0));
  listener_->Stop(Status(Code::kCancelled, "the test ends"));
  EXPECT_EQ(listener_->client_bytes(), 0U);
}

TEST_F(ListenerTest, EachFrameThatIsPassedOverHasItsOwnTime) {
  ListenerOptions options;
  options.client_bytes_max = 64 << 10;
  options.stuck_max = std::chrono::milliseconds(800);
  Open(options);
  const auto client = Client();
  std::string frame;
  wire::AppendFrame(&frame, FrameType::kRequest, 1, std::string(200'000, 'x'));
  // No write ends where a frame does.
  client->Write(frame.substr(0, frame.size() - 1));
  const std::string end_and_next = frame.back() + frame.substr(0, frame.size() - 1);
  for (int i = 0; i < 60; ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
    client->Write(end_and_next);
  }
  EXPECT_EQ(listener_->counters().closed_half_frame, 0U);
  EXPECT_TRUE(AnswerTo(1, client.get()).has_error());
}

TEST_F(ListenerTest, AClientHasSoManyScansUnderWay) {
  ListenerOptions options;
  options.rate_limits.scans = 1;
  Open(options);
  const auto client = Client();
  proto::Request scan = RequestOfShard(1);
  scan.mutable_scan();
  client->WriteFrame(FrameType::kRequest, 1, scan);
  const IncomingRequest held = *requests_.held.Next();
  client->WriteFrame(FrameType::kRequest, 2, scan);
  EXPECT_EQ(AnswerTo(2, client.get()).error().code(),
            static_cast<std::uint32_t>(Code::kOverloaded));
  held.responder->Send(held.request_id, proto::Response());
  EXPECT_FALSE(AnswerTo(1, client.get()).has_error());
  client->WriteFrame(FrameType::kRequest, 3, scan);
  EXPECT_EQ(requests_.held.Next()->request.shard(), 1U);
  // What another connection left behind counts no more.
  const auto other = Client();
  other->WriteFrame(FrameType::kRequest, 4, scan);
  EXPECT_TRUE(AnswerTo(4, other.get()).has_error());
  client->Write("no frame");
  ASSERT_TRUE(Reaches(listener_->counters().client_connections, 1));
  other->WriteFrame(FrameType::kRequest, 5, scan);
  EXPECT_TRUE(requests_.held.Next().has_value());
}

TEST_F(ListenerTest, WhatAClientSendsOverItsLimitIsNotEvenRead) {
  ListenerOptions options;
  options.rate_limits.requests_per_second = 100;
  Open(options);
  const auto client = Client();
  std::string frames;
  while (frames.size() < (std::size_t{1} << 20)) {
    ASSERT_TRUE(wire::AppendFrame(&frames, FrameType::kRequest, 1, RequestOfShard(1)));
  }
  const MonotonicTime begin = first_.Now();
  std::thread flood([&] { client->Write(frames); });
  // The first hundred are taken; of the others, each look at the connection refuses one buffer
  // full.
  ASSERT_TRUE(Eventually([this] { return listener_->counters().requests_limited.load() > 0; }));
  std::this_thread::sleep_for(std::chrono::milliseconds(300));
  const std::uint64_t read = listener_->counters().traffic.bytes_in.load();
  const auto looks = 2 + (first_.Now() - begin) / std::chrono::milliseconds(25);
  constexpr std::uint64_t kBufferBytes = std::uint64_t{64} << 10;
  EXPECT_LE(read, static_cast<std::uint64_t>(looks) * kBufferBytes);
  EXPECT_TRUE(Eventually([&] { return listener_->counters().traffic.bytes_in.load() > read; }));
  std::thread reader([&] {
    FrameType type{};
    std::uint64_t id = 0;
    proto::Response response;
    while (client->ReadFrame(&type, &id, &response)) {
    }
  });
  listener_.reset();
  flood.join();
  reader.join();
}

TEST_F(ListenerTest, AllClientsTogetherAreBoundedAndSmallRequestsStillServed) {
  ListenerOptions options;
  options.client_bytes_max = std::uint64_t{4} << 20;
  options.stuck_max = std::chrono::milliseconds(600);
  Open(options);
  std::string frame;
  wire::AppendFrame(&frame, FrameType::kRequest, 1, std::string(1'000'000, 'x'));
  std::vector<std::unique_ptr<RawSocket>> flood;
  for (int i = 0; i < 8; ++i) {
    flood.push_back(Client());
    flood.back()->Write(frame.substr(0, 900'000));
  }
  const auto client = Client();
  client->WriteFrame(FrameType::kRequest, 3, RequestOfShard(1));
  const IncomingRequest held = *requests_.held.Next();
  held.responder->Send(held.request_id, proto::Response());
  FrameType type{};
  std::uint64_t id = 0;
  proto::Response response;
  ASSERT_TRUE(client->ReadFrame(&type, &id, &response));
  EXPECT_FALSE(response.has_error());
  EXPECT_GT(listener_->client_bytes(), 0U);
  EXPECT_LE(listener_->client_bytes(), options.client_bytes_max);
  EXPECT_TRUE(Reaches(listener_->counters().open_connections, 1)) << "the flood is given up";
}

// Frames that each hold a part of the memory once waited for each other's, for ever.
TEST_F(ListenerTest, AFrameWithoutRoomIsPassedOverAndRefused) {
  ListenerOptions options;
  options.client_bytes_max = std::uint64_t{4} << 20;
  Open(options);
  std::string frame;
  wire::AppendFrame(&frame, FrameType::kRequest, 7, std::string(1'000'000, 'x'));
  std::vector<std::unique_ptr<RawSocket>> clients;
  for (int i = 0; i < 21; ++i) {
    clients.push_back(Client());
    clients.back()->Write(frame.substr(0, 200'000));
  }
  ASSERT_TRUE(Eventually([this] { return listener_->client_bytes() >= 63 * 64 * 1024U; }));
  for (const auto& client : clients) client->Write(frame.substr(200'000));
  int overloaded = 0;
  for (const auto& client : clients) {
    FrameType type{};
    std::uint64_t id = 0;
    proto::Response response;
    ASSERT_TRUE(client->ReadFrame(&type, &id, &response));
    EXPECT_EQ(id, 7U);
    if (response.error().code() == static_cast<std::uint32_t>(Code::kOverloaded)) ++overloaded;
  }
  EXPECT_GT(overloaded, 0);
  // The stream is sound behind what was passed over.
  clients.front()->WriteFrame(FrameType::kRequest, 8, RequestOfShard(1));
  const IncomingRequest held = *requests_.held.Next();
  held.responder->Send(held.request_id, proto::Response());
  FrameType type{};
  std::uint64_t id = 0;
  proto::Response response;
  ASSERT_TRUE(clients.front()->ReadFrame(&type, &id, &response));
  EXPECT_EQ(id, 8U);
  clients.clear();
  EXPECT_TRUE(Reaches(listener_->counters().open_connections, 0));
  EXPECT_EQ(listener_->client_bytes(), 0U);
}

TEST_F(ListenerTest, AnAnswerOverTheFrameLimitIsAnError) {
  Open();
  const auto client = Client();
  client->WriteFrame(FrameType::kRequest, 3, RequestOfShard(1));
  const IncomingRequest held = *requests_.held.Next();
  proto::Response response;
  response.mutable_got()->add_entries()->set_value(std::string(limits::kFrameMax, 'v'));
  held.responder->Send(held.request_id, response);
  FrameType type{};
  std::uint64_t id = 0;
  ASSERT_TRUE(client->ReadFrame(&type, &id, &response));
  EXPECT_EQ(id, 3U);
  EXPECT_EQ(response.error().code(), static_cast<std::uint32_t>(Code::kTooLarge));
}

TEST_F(ListenerTest, PeersMessagesReachTheControlLoopInOrderFromAnyLoop) {
  Open();
  std::vector<std::unique_ptr<RawSocket>> sockets;
  for (std::uint32_t node : {2U, 3U}) {  // One on each loop.
    auto& socket = sockets.emplace_back(std::make_unique<RawSocket>(listener_->port()));
    std::string bytes;
    ASSERT_TRUE(wire::AppendFrame(&bytes, FrameType::kHello, 0, HelloOfNode(node)));
    for (int i = 0; i < 1000; ++i) {
      wire::AppendFrame(&bytes, FrameType::kPeer, 0, std::string_view(std::to_string(i)));
    }
    socket->Write(bytes);
  }
  std::map<char, int> next;
  for (int i = 0; i < 2000; ++i) {
    const std::string message = *gate_.messages.Next();
    EXPECT_EQ(message.substr(2), std::to_string(next[message.front()]++));
  }
  sockets.front()->Close();
  EXPECT_EQ(gate_.closed.Next(), 2U);
  RawSocket old(listener_->port());
  old.WriteFrame(FrameType::kHello, 0, HelloOfNode(4, /*boot=*/1));
  EXPECT_EQ(old.ReadGoodbye(), kOldCopy);
  EXPECT_EQ(listener_->counters().closed_old_boot, 1U);
}

// [liveness.inbox]. The run: a loop hangs, and no shard of the other loops hears that peer.
TEST_F(ListenerTest, APeerIsHeardWhileTheLoopThatAcceptedItHangs) {
  Open();
  const auto on_the_first_loop = Client();
  const auto peer = Peer();
  RunOn(&second_, [&] {
    Say(peer.get(), "heard");
    EXPECT_EQ(gate_.messages.Next(), "2:heard");
  });
  EXPECT_EQ(listener_->counters().open_connections, 2U);
}

// [node.peers-first]. The run: a heartbeat comes when each of many clients has just asked.
TEST_F(ListenerTest, APeerDoesNotWaitForACrowd) {
  std::atomic<std::size_t> before_the_peer = 0;
  requests_.work = [&] {
    if (!gate_.has_heard) ++before_the_peer;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  };
  OpenOn({&first_});
  const auto peer = Peer();
  std::vector<std::unique_ptr<RawSocket>> clients;
  while (clients.size() < 3 * kFewClients) clients.push_back(Client());
  RunOn(&first_, [&] {
    for (const auto& client : clients) Ask(client.get(), 1);
    Say(peer.get(), "heard");
  });
  for (std::size_t i = 0; i < clients.size(); ++i) EXPECT_TRUE(requests_.held.Next());
  EXPECT_LT(before_the_peer, kFewClients);
}

// Else the connection would arrive at a listener that is gone.
TEST_F(ListenerTest, AStopWaitsForAPeerOnItsWayToTheControlLoop) {
  OpenOn({&second_});
  RawSocket peer(listener_->port());
  const auto client = Client();
  std::future<void> stop;
  RunOn(&first_, [&] {
    peer.WriteFrame(FrameType::kHello, 0, HelloOfNode(2));
    ASSERT_TRUE(Reaches(listener_->counters().open_connections, 1));
    stop = std::async(std::launch::async, [this] { listener_->Stop({Code::kCancelled, "stop"}); });
    EXPECT_EQ(client->ReadGoodbye(), Code::kCancelled);
    client->Close();
    EXPECT_EQ(stop.wait_for(std::chrono::milliseconds(200)), std::future_status::timeout);
  });
  ASSERT_TRUE(stop.valid());
  stop.get();
  EXPECT_EQ(peer.ReadBytes(), "") << "it was welcomed";
  EXPECT_EQ(listener_->counters().open_connections, 0U);
}

TEST_F(ListenerTest, AnswersOfAnotherLoopLeaveAtTheEndOfItsTurnAndHoldUpNoOthers) {
  Open();
  const auto client = Client();
  Ask(client.get(), 3);
  std::vector<IncomingRequest> held;
  while (held.size() < 3) held.push_back(*requests_.held.Next());
  const auto answer = [&held](std::size_t id) {
    held[id - 1].responder->Send(held[id - 1].request_id, proto::Response());
  };
  RunOn(&first_, [] {});  // Until it has written what it had.
  RunOn(&second_, [&] {
    const std::uint64_t written = listener_->counters().traffic.bytes_out;
    answer(1);
    for (int turn = 0; turn < 5; ++turn) RunOn(&first_, [] {});
    EXPECT_EQ(listener_->counters().traffic.bytes_out, written);
    RunOn(&first_, [&] { answer(2); });
    for (const std::uint64_t id : {1U, 2U}) AnswerTo(id, client.get());
    RunOn(&first_, [] {});
    answer(3);
  });
  AnswerTo(3, client.get());
}

TEST_F(ListenerTest, StoppingSaysGoodbyeAndLateAnswersGoNowhere) {
  Open();
  const auto client = Client();
  client->WriteFrame(FrameType::kRequest, 1, RequestOfShard(1));
  const IncomingRequest held = *requests_.held.Next();
  std::thread reader([&] {
    EXPECT_EQ(client->ReadGoodbye(), Code::kCancelled);
    client->Close();
  });
  const std::uint16_t port = listener_->port();
  listener_->Stop({Code::kCancelled, "stopping"});
  reader.join();
  EXPECT_EQ(listener_->counters().open_connections, 0U);
  EXPECT_EQ(listener_->counters().client_connections, 0U);
  listener_.reset();
  held.responder->Send(held.request_id, proto::Response());
  EXPECT_THROW(RawSocket socket(port), boost::system::system_error);
}

TEST_F(ListenerTest, APortInUseIsOneClearError) {
  Open();
  const std::string address = "127.0.0.1:" + std::to_string(listener_->port());
  const auto second = Listener::Open(address, {&first_}, {});
  ASSERT_FALSE(second.ok());
  EXPECT_EQ(second.status().code(), Code::kIoError);
  EXPECT_NE(second.status().message().find("another process has the port"), std::string::npos);
  EXPECT_EQ(Listener::Open("nonsense", {&first_}, {}).status().code(), Code::kInvalidArgument);
}

}  // namespace
}  // namespace ringfort::net
