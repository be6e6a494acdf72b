// The public client over real sockets and threads.
#include "ringfort/client.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <future>
#include <optional>
#include <thread>
#include <vector>

#include "ringfort/admin.h"
#include "tests/unit/sdk/one_node.h"

namespace ringfort {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only
using testing::HasSubstr;

class ClientTest : public testing::Test {
 protected:
  ClientTest() {
    Result<Client> client = Client::Connect({.seeds = {node_.address()}});
    EXPECT_TRUE(client.ok()) << client.status().ToString();
    if (client.ok()) client_.emplace(*std::move(client));
  }

  OneNode node_;
  std::optional<Client> client_;
};

// The run: a thread holds a lock and waits in Get. The next answer of the same read has a callback
// that needs the lock, and the thread is to be woken only after that (decision 0074).
TEST_F(ClientTest, WhoHasAnAnswerIsWokenBeforeACallbackRuns) {
  bool was_woken = false;
  // Again where the thread began its call too late.
  for (auto head_start = 20ms; head_start < 2s && !was_woken; head_start *= 4) {
    std::promise<void> is_held;
    std::promise<void> go_on;
    client_->AsyncGet("a", {}, [&](const auto&) {
      is_held.set_value();
      go_on.get_future().wait();
    });
    is_held.get_future().wait();
    const auto blocking = std::async(std::launch::async, [&] { return client_->Get("a"); });
    std::this_thread::sleep_for(head_start);
    client_->AsyncGet("a", {}, [&](const auto&) {
      was_woken = blocking.wait_for(1s) == std::future_status::ready;
    });
    go_on.set_value();
    ASSERT_EQ(client_->Get("a").status().code(), Code::kNotFound);
  }
  EXPECT_TRUE(was_woken);
}

// Each limit lets another of the client's descriptors be the first that it cannot have.
TEST(Connect, SaysSoWhereDescriptorsRunOut) {
#ifdef __SANITIZE_ADDRESS__
  GTEST_SKIP() << "UBSan looks at memory through a pipe: without one, it takes every vptr for bad";
#endif
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
  const int lowest_free = ::dup(STDERR_FILENO);
  ::close(lowest_free);
  for (int free = 0; free < 4; ++free) {
    const rlimit few{static_cast<rlim_t>(lowest_free + free), before.rlim_max};
    ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &few), 0);
    const Status status = Client::Connect({.seeds = {"127.0.0.1:1"}, .timeout = 1s}).status();
    ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &before), 0);
    EXPECT_THAT(status.message(), HasSubstr("Too many open files")) << free << " were free";
  }
}

// The run: a service blocks SIGTERM after it has connected, to read it from a signalfd. The kernel
// gave it to the client's thread, and so ended the service.
TEST_F(ClientTest, ItsThreadTakesNoSignalOfTheProcess) {
  const auto blocks = [](int signal) {
    sigset_t blocked;
    ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
    return ::sigismember(&blocked, signal) == 1;
  };
  std::promise<bool> as_it_should;
  client_->AsyncPut("k", "v", {}, [&](const Result<Version>& /*put*/) {
    as_it_should.set_value(blocks(SIGTERM) && !blocks(SIGSEGV));
  });
  EXPECT_TRUE(as_it_should.get_future().get());
  EXPECT_FALSE(blocks(SIGTERM)) << "the caller's thread is as it was";
}

TEST_F(ClientTest, TheWholeDataApi) {
  const Result<Version> put = client_->Put({"k", "s"}, "v");
  ASSERT_TRUE(put.ok()) << put.status().ToString();
  const Result<Found> found = client_->Get({"k", "s"});
  ASSERT_TRUE(found.ok());
  EXPECT_EQ(found.value().value, "v");
  EXPECT_EQ(found.value().version, put.value());
  const auto many = client_->MultiGet({{"k", "s"}, "absent"});
  EXPECT_TRUE(many[0].ok());
  EXPECT_EQ(many[1].status().code(), Code::kNotFound);
  const Result<ScanPage> page = client_->Scan("k");
  ASSERT_TRUE(page.ok());
  EXPECT_EQ(page.value().entries.size(), 1u);
  std::string resume;
  std::size_t entries = 0;
  while (true) {
    const Result<ScanAllPage> all = client_->ScanAll(resume);
    ASSERT_TRUE(all.ok());
    entries += all.value().entries.size();
    if (!all.value().more) break;
    resume = all.value().resume;
  }
  EXPECT_EQ(entries, 1u);
  EXPECT_TRUE(client_->Delete({"k", "s"}).ok());
  EXPECT_EQ(client_->Get({"k", "s"}).status().code(), Code::kNotFound);
}

TEST_F(ClientTest, WhatToolsLookAt) {
  const Result<ClusterView> map = client_->Map();
  ASSERT_TRUE(map.ok());
  EXPECT_EQ(map.value().shards.size(), 4u);
  const Result<NodeStatusView> status = client_->NodeStatus(1);
  ASSERT_TRUE(status.ok());
  EXPECT_EQ(status.value().version, "test");
  EXPECT_LT(client_->ShardOf("k"), 4u);
}

TEST_F(ClientTest, ManyThreadsAtOnce) {
  std::vector<std::thread> threads;
  std::atomic<int> wrong{0};
  for (int thread = 0; thread < 8; ++thread) {
    threads.emplace_back([&, thread] {
      for (int i = 0; i < 200; ++i) {
        const Key key("t" + std::to_string(thread), std::to_string(i));
        const bool put = client_->Put(key, std::to_string(i)).ok();
        const Result<Found> found = client_->Get(key);
        if (!put || !found.ok() || found.value().value != std::to_string(i)) ++wrong;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(wrong, 0);
}

TEST_F(ClientTest, AsksTheMetaGroup) {
  Result<Client> client = Client::Connect({.seeds = {node_.address()}, .who = "ada@host"});
  ASSERT_TRUE(client.ok()) << client.status().ToString();
  EXPECT_EQ(client->ClusterState()->meta_primary, 1u);
  EXPECT_EQ(client->ChangeNode({.kind = NodeChange::Kind::kDrain, .node = 1})->map_version, 2u);
  EXPECT_EQ(client->Rebalance(RebalanceAction::kStart)->map_version, 3u);
  EXPECT_TRUE(client->TransferPrimary(0, 1).ok());
  const Result<std::vector<EventView>> events = client->Events();
  ASSERT_TRUE(events.ok());
  EXPECT_EQ(events->at(0).who, "ada@host");
}

TEST_F(ClientTest, CallbacksMayStartCallsAndMustNotBlock) {
  std::promise<Result<Found>> done;
  client_->AsyncPut("k", "v", {}, [&](const Result<Version>& put) {
    EXPECT_TRUE(put.ok());
    EXPECT_EQ(client_->Get("k").status().code(), Code::kInvalidArgument) << "it would never return";
    client_->AsyncGet("k", {}, [&](Result<Found> found) { done.set_value(std::move(found)); });
  });
  const Result<Found> found = done.get_future().get();
  ASSERT_TRUE(found.ok());
  EXPECT_EQ(found.value().value, "v");
}

TEST_F(ClientTest, ANodeThatStopsAnsweringCostsTheTimeoutAndNoMore) {
  ASSERT_TRUE(client_->Put("k", "v").ok());
  node_.Hold();
  const auto start = std::chrono::steady_clock::now();
  const Status status = client_->Put("k", "w", {.timeout = 200ms}).status();
  const auto took = std::chrono::steady_clock::now() - start;
  EXPECT_EQ(status.code(), Code::kDeadlineExceeded);
  EXPECT_EQ(status.effect(), Effect::kUnknown);
  EXPECT_GE(took, 200ms);
  EXPECT_LT(took, 5s) << "far below, but the machine may be busy";
}

TEST_F(ClientTest, DestroyedItEndsWhatIsUnderWay) {
  ASSERT_TRUE(client_->Put("k", "v").ok());
  node_.Hold();
  std::promise<Status> done;
  client_->AsyncPut("k", "w", {.timeout = 60s},
                    [&](const Result<Version>& put) { done.set_value(put.status()); });
  node_.AwaitHeldWrite();
  client_.reset();
  std::future<Status> ended = done.get_future();
  ASSERT_EQ(ended.wait_for(0s), std::future_status::ready) << "before the destructor returns";
  const Status status = ended.get();
  EXPECT_EQ(status.code(), Code::kCancelled);
  EXPECT_EQ(status.effect(), Effect::kUnknown);
}

TEST_F(ClientTest, DrainingWaitsForWhatIsUnderWayAndTakesNoMore) {
  ASSERT_TRUE(client_->Put("k", "v").ok());
  node_.Hold();
  std::atomic<bool> returned{false};
  std::promise<void> may_return;
  client_->AsyncPut("k", "w", {.timeout = 300ms}, [&](const Result<Version>& put) {
    EXPECT_EQ(put.status().code(), Code::kDeadlineExceeded);
    may_return.get_future().wait();
    std::this_thread::sleep_for(20ms);  // It is waited for, too.
    returned = true;
  });
  node_.AwaitHeldWrite();
  EXPECT_EQ(client_->Drain(10ms).code(), Code::kDeadlineExceeded);
  EXPECT_FALSE(returned);
  may_return.set_value();
  EXPECT_EQ(client_->Put("k", "x").status().code(), Code::kCancelled);
  const Status drained = client_->Drain(Timeout::max());
  EXPECT_TRUE(drained.ok()) << drained.ToString();
  EXPECT_TRUE(returned);
}

// Who hears kOverloaded tries again, and keeps the client from being drained.
TEST_F(ClientTest, ADrainedClientSaysSoAlsoWhileItIsFull) {
  Result<Client> client =
      Client::Connect({.seeds = {node_.address()}, .pending_bytes_max = 1 << 20});
  ASSERT_TRUE(client.ok()) << client.status().ToString();
  const std::string value(600'000, 'v');
  ASSERT_TRUE(client->Put("k", "v").ok());
  node_.Hold();
  client->AsyncPut("k", value, {.timeout = 1min}, [](const auto&) {});
  node_.AwaitHeldWrite();
  EXPECT_EQ(client->Drain(10ms).code(), Code::kDeadlineExceeded);
  EXPECT_EQ(client->Put("k", value).status().code(), Code::kCancelled);
}

// The client's thread stays in the parent: a call would wait for it for ever.
TEST_F(ClientTest, AChildOfForkIsToldToConnectAnew) {
  ASSERT_TRUE(client_->Put("k", "v").ok());
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(20);
    const auto refused = [](const Status& status) {
      return status.code() == Code::kInvalidArgument && status.message().contains("forked");
    };
    bool right = refused(client_->Get("k").status()) && refused(client_->Map().status()) &&
                 refused(client_->MultiGet({"k", "l"}).at(1).status()) &&
                 refused(client_->Drain(1s));
    client_->AsyncPut("k", "w", {},
                      [&](const Result<Version>& put) { right = right && refused(put.status()); });
    client_.reset();
    ::_exit(right ? 0 : 1);
  }
  int end = 0;
  ASSERT_EQ(::waitpid(child, &end, 0), child);
  EXPECT_TRUE(WIFEXITED(end) && WEXITSTATUS(end) == 0) << end;
  EXPECT_TRUE(client_->Get("k").ok()) << "the parent goes on";
}

TEST_F(ClientTest, AProgramThatTheProcessStartsGetsNoneOfItsConnections) {
  ASSERT_TRUE(client_->Put("k", "v").ok());
  int connections = 0;
  for (int descriptor = 3; descriptor < 1024; ++descriptor) {
    sockaddr_in peer{};
    socklen_t size = sizeof(peer);
    if (::getpeername(descriptor, reinterpret_cast<sockaddr*>(&peer), &size) != 0) continue;
    if (!node_.address().ends_with(":" + std::to_string(ntohs(peer.sin_port)))) continue;
    ++connections;
    EXPECT_NE(::fcntl(descriptor, F_GETFD) & FD_CLOEXEC, 0);
  }
  EXPECT_GT(connections, 0);
}

TEST_F(ClientTest, MovedItGoesOn) {
  Client moved = *std::move(client_);
  client_.reset();
  EXPECT_TRUE(moved.Put("k", "v").ok());
}

TEST(ConnectTest, WrongWordsAreRefused) {
  EXPECT_EQ(Client::Connect({}).status().code(), Code::kInvalidArgument);
  for (const char* seed : {"", "localhost", ":7101", "localhost:", "localhost:70000", "localhost:x",
                           "localhost:0", "::1:7101"}) {
    const Status status = Client::Connect({.seeds = {seed}}).status();
    EXPECT_EQ(status.code(), Code::kInvalidArgument) << seed;
    EXPECT_THAT(status.message(), HasSubstr("HOST:PORT")) << seed;
  }
  EXPECT_THAT(
      Client::Connect({.seeds = {"localhost:1"}, .who = std::string(129, 'w')}).status().message(),
      HasSubstr("has 129 bytes; the limit is 128"));
  EXPECT_EQ(Client::Connect({.seeds = {"localhost:1"}, .timeout = 0ms}).status().code(),
            Code::kInvalidArgument);
}

TEST(ConnectTest, NamesTheSeedsThatDoNotAnswer) {
  std::string gone;
  {
    const OneNode node;
    gone = node.address();
  }
  const Status status = Client::Connect({.seeds = {gone}}).status();
  EXPECT_EQ(status.code(), Code::kUnavailable);
  EXPECT_THAT(status.message(), HasSubstr(gone));
  EXPECT_THAT(status.message(), HasSubstr("refused"));
  OneNode node;
  EXPECT_TRUE(Client::Connect({.seeds = {gone, node.address()}}).ok());
}

}  // namespace
}  // namespace ringfort
