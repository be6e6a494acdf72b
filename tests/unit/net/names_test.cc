// Names by a name server that the test is: some it answers, some never.
#include "net/names.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "net/dialer.h"
#include "tests/unit/net/loopback.h"

namespace ringfort::net {
namespace {

/// Answers questions for IPv4 addresses of the names that it knows; to others it says nothing.
class NameServer {
 public:
  NameServer() : socket_(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in own{};
    own.sin_family = AF_INET;
    own.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof own;
    EXPECT_EQ(::bind(socket_, reinterpret_cast<sockaddr*>(&own), size), 0);
    EXPECT_EQ(::getsockname(socket_, reinterpret_cast<sockaddr*>(&own), &size), 0);
    address_ = "127.0.0.1:" + std::to_string(ntohs(own.sin_port));
    thread_ = std::thread([this] { Serve(); });
  }
  ~NameServer() {
    ::shutdown(socket_, SHUT_RD);
    thread_.join();
    ::close(socket_);
  }

  [[nodiscard]] const std::string& address() const { return address_; }
  /// 127.0.0.`host` from now on; 0: no answer. With a `second`, that one too.
  void Set(const std::string& name, char host, char second = 0) {
    const std::lock_guard lock(mutex_);
    hosts_[name] = {host, second};
    std::erase(hosts_[name], 0);
  }
  /// Questions for its IPv4 addresses.
  int Asked(const std::string& name) {
    const std::lock_guard lock(mutex_);
    return asked_[name];
  }

 private:
  static constexpr std::size_t kHeaderBytes = 12;
  static constexpr char kIp4 = 1;

  void Serve() {
    char question[512];
    while (true) {
      sockaddr_in from{};
      socklen_t size = sizeof from;
      const ssize_t bytes = ::recvfrom(socket_, question, sizeof question, 0,
                                       reinterpret_cast<sockaddr*>(&from), &size);
      if (bytes <= static_cast<ssize_t>(kHeaderBytes)) return;
      const std::string answer = Answer({question, static_cast<std::size_t>(bytes)});
      if (answer.empty()) continue;
      ::sendto(socket_, answer.data(), answer.size(), 0, reinterpret_cast<sockaddr*>(&from), size);
    }
  }

  std::string Answer(const std::string& question) {
    std::string name;
    std::size_t at = kHeaderBytes;
    while (at < question.size() && question[at] != 0) {
      const std::size_t label = static_cast<unsigned char>(question[at]);
      name += (name.empty() ? "" : ".") + question.substr(at + 1, label);
      at += label + 1;
    }
    const bool for_ip4 = question.at(at + 2) == kIp4;
    const std::lock_guard lock(mutex_);
    if (for_ip4) ++asked_[name];
    if (hosts_[name].empty()) return "";
    // The question, marked as an answer of so many records.
    std::string answer = question.substr(0, at + 5);
    answer.replace(2, 2, "\x81\x80");
    const std::string hosts = for_ip4 ? hosts_[name] : "";
    answer.replace(6, 6, std::string{0, static_cast<char>(hosts.size()), 0, 0, 0, 0});
    for (const char host : hosts) {
      answer += {'\xc0', kHeaderBytes, 0, kIp4, 0, 1, 0, 0, 0, 60, 0, 4, 127, 0, 0, host};
    }
    return answer;
  }

  const int socket_;
  std::string address_;
  std::mutex mutex_;
  std::map<std::string, std::string> hosts_;
  std::map<std::string, int> asked_;
  std::thread thread_;
};

class NamesTest : public testing::Test {
 protected:
  ~NamesTest() override {
    if (names_ == nullptr) return;
    RunOn(&loop_, [this] { names_.reset(); });
  }
  Names::Known Ask(const std::string& name) {
    return RunOn(&loop_, [&] { return names_->Ask(name); });
  }
  /// What is known once the look-up that is under way has ended.
  Names::Known Await(const std::string& name) {
    std::promise<void> answered;
    loop_.Post([&] { names_->AwaitAnswer(name, [&] { answered.set_value(); }); });
    EXPECT_EQ(answered.get_future().wait_for(kPatience), std::future_status::ready) << name;
    return Ask(name);
  }

  NameServer server_;
  EventLoop loop_;
  std::unique_ptr<Names> names_ = std::make_unique<Names>(&loop_.context(), server_.address());
};

TEST_F(NamesTest, ANameWithoutAnAnswerHoldsUpNoOther) {
  server_.Set("quick.example", 7);
  for (int i = 0; i < 20; ++i) Ask("slow" + std::to_string(i) + ".example");
  EXPECT_TRUE(Ask("quick.example").is_asked);
  const Names::Known quick = Await("quick.example");
  ASSERT_EQ(quick.addresses.size(), 1U) << quick.error.message();
  EXPECT_EQ(quick.addresses.front().to_string(), "127.0.0.7");
  EXPECT_TRUE(Ask("slow0.example").is_asked);
}

TEST_F(NamesTest, OneNameIsAskedForOnceAtATime) {
  for (int i = 0; i < 20; ++i) Ask("slow.example");
  server_.Set("quick.example", 7);
  Ask("quick.example");
  Await("quick.example");  // Asked later, answered already.
  EXPECT_EQ(server_.Asked("slow.example"), 1);
  Ask("quick.example");
  EXPECT_EQ(server_.Asked("quick.example"), 1) << "it was answered a moment ago";
}

TEST_F(NamesTest, WhereANameLedIsKnownWhileNobodyAnswers) {
  server_.Set("moves.example", 7);
  Ask("moves.example");
  ASSERT_EQ(Await("moves.example").addresses.size(), 1U);
  server_.Set("moves.example", 0);
  ASSERT_TRUE(Eventually([&] { return Ask("moves.example").is_asked; })) << "it is asked for again";
  EXPECT_EQ(Ask("moves.example").addresses.front().to_string(), "127.0.0.7");
  server_.Set("moves.example", 9);  // Heard when the question is repeated.
  EXPECT_EQ(Await("moves.example").addresses.front().to_string(), "127.0.0.9");
}

// The run: a client gave the first address all the time of a dial, and began each dial with it.
TEST_F(NamesTest, AnAddressThatIsSilentIsTriedLast) {
  server_.Set("two.example", 7, 8);
  Ask("two.example");
  const Names::Addresses before = Await("two.example").addresses;
  ASSERT_EQ(before.size(), 2U);
  // With its queue full, the kernel drops what asks to connect.
  asio::io_context context;
  Tcp::acceptor silent(context, {before.front(), 0});
  silent.listen(0);
  Tcp::socket queued(context);
  queued.connect(silent.local_endpoint());

  Dialer dialer(&loop_.context(), names_.get());
  std::promise<void> ended;
  RunOn(&loop_, [&] {
    asio::co_spawn(
        loop_.context(), dialer.Connect({"two.example", silent.local_endpoint().port()}, kPatience),
        [&](const std::exception_ptr& /*none*/, ErrorCode /*aborted*/) { ended.set_value(); });
  });
  RunOn(&loop_, [] {});  // It has begun.
  RunOn(&loop_, [&] { dialer.Cancel(); });
  ended.get_future().wait();
  EXPECT_EQ(Ask("two.example").addresses.back(), before.front());
  ASSERT_TRUE(Eventually([&] { return Ask("two.example").is_asked; }));
  EXPECT_EQ(Await("two.example").addresses.back(), before.front()) << "also after a look-up";
}

TEST_F(NamesTest, TheHostsFileAnswersAtOnce) {
  const Names::Known known = Ask("localhost");
  EXPECT_FALSE(known.is_asked);
  ASSERT_FALSE(known.addresses.empty()) << known.error.message();
  EXPECT_TRUE(known.addresses.front().is_loopback());
}

// A client that ends does not wait for a name server.
TEST_F(NamesTest, WhatIsUnderWayIsGivenUpAtTheEnd) {
  Ask("slow.example");
  const auto before = std::chrono::steady_clock::now();
  RunOn(&loop_, [this] { names_.reset(); });
  loop_.Stop();
  EXPECT_LT(std::chrono::steady_clock::now() - before, std::chrono::seconds(1));
}

}  // namespace
}  // namespace ringfort::net
