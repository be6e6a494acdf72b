// Two real nodes' transports on loopback: links, lanes, and what "gone" means [lease.process-down].
#include "net/peer_links.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "ringfort/limits.h"
#include "tests/unit/net/loopback.h"
#include "tests/unit/tls/scratch.h"
#include "tls/files.h"
#include "tls/session.h"

namespace ringfort::net {
namespace {

class RecordedEvents final : public env::TransportEvents {
 public:
  explicit RecordedEvents(EventLoop* loop) : loop_(loop) {}
  void OnConnected(const env::PeerIdentity& peer, bool has_record) override {
    Put("connected " + Name(peer.node) + " boot " + std::to_string(peer.boot.value()) +
        (has_record ? " record" : ""));
  }
  void OnLinked(const env::PeerIdentity& peer, env::Lane lane, env::DialNumber dial) override {
    EXPECT_TRUE(loop_->on_thread());
    linked.Put({peer.node, lane, dial});
  }
  void OnMessage(const env::PeerIdentity& from, env::Lane lane, std::string_view message) override {
    Put("message " + Name(from.node) + (lane == env::Lane::kBulk ? " bulk " : " liveness ") +
        std::string(message.substr(0, 20)));
  }
  void OnProcessDown(const env::PeerIdentity& gone) override {
    Put("gone " + Name(gone.node) + " boot " + std::to_string(gone.boot.value()));
  }
  void OnOldCopy(NodeId by, const std::string& why) override {
    Put("old copy by " + Name(by) + ": " + why);
  }
  struct Linked {
    NodeId node;
    env::Lane lane;
    env::DialNumber dial;
  };
  Mailbox<std::string> seen;
  Mailbox<Linked> linked;

 private:
  static std::string Name(NodeId node) { return std::to_string(node.value()); }
  void Put(std::string text) {
    EXPECT_TRUE(loop_->on_thread());
    seen.Put(std::move(text));
  }
  EventLoop* const loop_;
};

class EmptyAnswers final : public RequestHandler {
 public:
  void OnRequests(std::span<IncomingRequest> batch) override {
    for (const IncomingRequest& request : batch) {
      request.responder->Send(request.request_id, proto::Response());
    }
  }
};

/// A node's loops, transport and port, without anything above.
class TestNode {
 public:
  TestNode(std::uint32_t id, std::uint64_t boot, std::uint16_t port = 0,
           const std::string& cluster = "local", env::Lineage lineage = {},
           const std::vector<env::PeerIdentity>& seen = {}, std::map<NodeId, Address> via = {},
           Duration heartbeat_interval = {}, const Trust& trust = {})
      : identity_{cluster, {}, {NodeId(id), Incarnation{id, 1}, BootNumber(boot)}, id == 1} {
    identity_.lineage = std::move(lineage);
    if (!identity_.lineage.empty()) identity_.self.nonce = identity_.lineage.back().nonce;
    const auto identity = [this] { return identity_; };
    const auto on_event = [this](const std::string& line) { lines.Put(line); };
    PeerLinks::Hooks links{identity, &events, on_event};
    links.via = std::move(via);
    links.heartbeat_interval = heartbeat_interval;
    links.trust = trust;
    links_ = std::make_unique<PeerLinks>(&control_, std::move(links), id);
    for (const env::PeerIdentity& peer : seen) links_->Remember(peer);
    ListenerHooks hooks;
    hooks.identity = identity;
    hooks.requests = &answers_;
    hooks.peers = links_.get();
    hooks.on_event = on_event;
    hooks.trust = trust;
    // Peers' connections land on both loops.
    auto listener =
        Listener::Open("127.0.0.1:" + std::to_string(port), {&other_, &control_}, hooks);
    EXPECT_TRUE(listener.ok()) << listener.status().ToString();
    listener_ = *std::move(listener);
  }
  ~TestNode() {
    listener_.reset();
    RunOn(&control_, [] {});  // What the listener told the links last is behind them.
    links_.reset();
  }

  void Know(std::uint32_t node, std::uint16_t port, bool is_stranger = false) {
    RunOn(&control_, [&] {
      links_->SetPeers({{NodeId(node), "127.0.0.1:" + std::to_string(port), "", is_stranger},
                        {identity_.self.node, "127.0.0.1:1"}});
    });
  }
  void AlsoTry(std::uint32_t node, std::uint16_t port) {
    links_->AlsoTry({NodeId(node), "127.0.0.1:" + std::to_string(port)});
  }
  void KnowNobody() {
    RunOn(&control_, [&] { links_->SetPeers({}); });
  }
  bool Send(std::uint32_t to, env::Lane lane, std::string message) {
    return links_->Send(NodeId(to), lane, std::move(message));
  }
  bool SendOn(std::uint32_t to, env::Lane lane, env::DialNumber dial, std::string message) {
    return links_->SendOn(NodeId(to), lane, dial, std::move(message));
  }
  void Redial(std::uint32_t to, env::Lane lane) {
    RunOn(&control_, [&] { links_->Redial(NodeId(to), lane); });
  }
  void Identify(const std::string& address, std::function<void(Result<env::PeerIdentity>)> then) {
    RunOn(&control_, [&] { links_->Identify(address, std::move(then)); });
  }
  std::uint64_t Counter(const std::string& name) {
    for (const auto& [counter, value] : links_->Counters()) {
      if (counter == name) return value;
    }
    return UINT64_MAX;
  }
  /// Both lanes are up.
  bool IsLinkedTo(std::uint32_t node) {
    return Eventually([&] {
      return Send(node, env::Lane::kLiveness, "probe") && Send(node, env::Lane::kBulk, "probe");
    });
  }
  [[nodiscard]] std::uint16_t port() const { return listener_->port(); }
  Listener* listener() { return listener_.get(); }
  EventLoop* control() { return &control_; }
  /// Accepts, and has the first connection and every second one after it.
  EventLoop* other() { return &other_; }

 private:
  EventLoop control_;
  EventLoop other_;

 public:
  RecordedEvents events{&control_};
  Mailbox<std::string> lines;

 private:
  LocalIdentity identity_;
  EmptyAnswers answers_;
  std::unique_ptr<PeerLinks> links_;
  std::unique_ptr<Listener> listener_;
};

/// The next event that is no message.
std::string NextNews(TestNode* node) {
  while (true) {
    const std::optional<std::string> event = node->events.seen.Next();
    if (!event || !event->starts_with("message")) return event.value_or("");
  }
}

std::string NextMessage(TestNode* node) {
  while (true) {
    const std::optional<std::string> event = node->events.seen.Next();
    if (!event || (event->starts_with("message") && !event->ends_with("probe"))) {
      return event.value_or("");
    }
  }
}

TEST(PeerLinksTest, DialsAPeerWhereItWasToldTo) {
  TestNode two(2, 1);
  TestNode one(1, 1, 0, "local", {}, {}, {{NodeId(2), {"127.0.0.1", two.port()}}});
  one.Know(2, 1);
  one.AlsoTry(2, 1);
  EXPECT_TRUE(one.IsLinkedTo(2)) << "the cluster has it at a port where nobody listens";
}

TEST(PeerLinksTest, MessagesGoBothWaysOnTwoLanesInOrder) {
  TestNode one(1, 5);
  TestNode two(2, 6);
  EXPECT_FALSE(one.Send(2, env::Lane::kBulk, "nobody there yet"));
  one.Know(2, two.port());
  two.Know(1, one.port());
  EXPECT_EQ(NextNews(&one), "connected 2 boot 6");
  EXPECT_EQ(NextNews(&two), "connected 1 boot 5 record");
  ASSERT_TRUE(one.IsLinkedTo(2));
  ASSERT_TRUE(two.IsLinkedTo(1));
  for (int i = 0; i < 200; ++i) {
    ASSERT_TRUE(one.Send(2, env::Lane::kBulk, std::to_string(i)));
  }
  for (int i = 0; i < 200; ++i) {
    EXPECT_EQ(NextMessage(&two), "message 1 bulk " + std::to_string(i));
  }
  ASSERT_TRUE(two.Send(1, env::Lane::kLiveness, "alive"));
  EXPECT_EQ(NextMessage(&one), "message 2 liveness alive");
  EXPECT_GE(one.Counter("peer_2_dials"), 2U);
  EXPECT_LT(one.Counter("peer_2_liveness_heard_ms_ago"), 20'000U);
  EXPECT_LT(two.Counter("peer_1_bulk_heard_ms_ago"), 20'000U);
}

const std::size_t kLargeBytes = 12'000'000;

TEST(PeerLinksTest, APeerThatStoppedIsGoneOnce) {
  TestNode one(1, 1);
  auto two = std::make_unique<TestNode>(2, 3);
  const std::uint16_t port = two->port();
  one.Know(2, port);
  EXPECT_EQ(NextNews(&one), "connected 2 boot 3");
  two.reset();
  EXPECT_EQ(NextNews(&one), "gone 2 boot 3");
  // Its next process is news, not a second end of the first.
  two = std::make_unique<TestNode>(2, 4, port);
  EXPECT_EQ(NextNews(&one), "connected 2 boot 4");
}

/// A peer made of raw sockets, which lets a link break without the process ending.
class FakePeer {
 public:
  FakePeer() : acceptor_(context_, Tcp::endpoint(asio::ip::address_v4::loopback(), 0)) {}
  [[nodiscard]] std::uint16_t port() const { return acceptor_.local_endpoint().port(); }
  /// A connection waits to be taken.
  bool IsDialed() {
    pollfd door{acceptor_.native_handle(), POLLIN, 0};
    return ::poll(&door, 1, 0) == 1;
  }
  void Take() { sockets.push_back(std::make_unique<RawSocket>(&acceptor_)); }
  /// Takes one connection and reads its hello.
  proto::Hello TakeHello() {
    Take();
    return ReadHello(sockets.back().get());
  }
  static proto::Hello ReadHello(RawSocket* socket) {
    wire::FrameType type{};
    std::uint64_t id = 0;
    proto::Hello hello;
    EXPECT_TRUE(socket->ReadFrame(&type, &id, &hello));
    EXPECT_EQ(hello.expected_node(), 2U);
    return hello;
  }
  /// Answers the hello that came last.
  void Answer(std::uint64_t boot, std::uint32_t node = 2) {
    Answer(sockets.back().get(), boot, node);
  }
  static void Answer(RawSocket* socket, std::uint64_t boot, std::uint32_t node = 2) {
    socket->WriteFrame(
        wire::FrameType::kHelloReply, 0,
        MakeHelloReply({"local", {}, {NodeId(node), Incarnation{2, 1}, BootNumber(boot)}, false},
                       proto::Hello::PEER));
  }
  /// Both; which lane it is, is returned.
  env::Lane Accept(std::uint64_t boot, std::uint32_t node = 2) {
    const proto::Hello hello = TakeHello();
    Answer(boot, node);
    return static_cast<env::Lane>(hello.lane());
  }
  /// Answers hellos until both lanes of `node` are up: it dials again where an answer is late. The
  /// lanes' sockets are the last two then, the bulk lane's the last; its dial is returned.
  env::DialNumber Link(TestNode* node, std::uint64_t boot) {
    std::map<env::DialNumber, std::unique_ptr<RawSocket>> answered;
    std::map<env::Lane, env::DialNumber> up;
    EXPECT_TRUE(Eventually([&] {
      while (!node->events.linked.empty()) {
        const auto linked = node->events.linked.Next();
        if (answered.contains(linked->dial)) up[linked->lane] = linked->dial;
      }
      while (IsDialed()) {
        auto socket = std::make_unique<RawSocket>(&acceptor_);
        wire::FrameType type{};
        std::uint64_t id = 0;
        proto::Hello hello;
        if (up.size() == 2 || !socket->ReadFrame(&type, &id, &hello)) continue;  // Given up.
        EXPECT_EQ(hello.expected_node(), 2U);
        Answer(socket.get(), boot);
        answered[env::DialNumber(hello.dial())] = std::move(socket);
      }
      return up.size() == 2;
    }));
    for (const env::Lane lane : {env::Lane::kLiveness, env::Lane::kBulk}) {
      sockets.push_back(std::move(answered.at(up.at(lane))));
    }
    return up.at(env::Lane::kBulk);
  }
  void BreakAll() {
    for (auto& socket : sockets) socket->Reset();
    sockets.clear();
  }
  void StopListening() { acceptor_.close(); }
  std::vector<std::unique_ptr<RawSocket>> sockets;

 private:
  asio::io_context context_;
  Tcp::acceptor acceptor_;
};

TEST(PeerLinksTest, ALargeMessageDoesNotHoldUpTheOtherLane) {
  TestNode one(1, 1);
  FakePeer peer;
  one.Know(2, peer.port());
  peer.Link(&one, 7);
  ASSERT_TRUE(one.IsLinkedTo(2));
  const auto next = [](RawSocket& socket) {
    std::string payload = "probe";
    while (payload == "probe") payload = socket.ReadPayload();
    return payload;
  };
  ASSERT_TRUE(one.Send(2, env::Lane::kBulk, std::string(kLargeBytes, 'x')));
  ASSERT_TRUE(one.Send(2, env::Lane::kLiveness, "first"));
  EXPECT_EQ(next(*peer.sockets.front()), "first") << "though nobody reads the large one";
  EXPECT_EQ(next(*peer.sockets.back()).size(), kLargeBytes);
}

TEST(PeerLinksTest, AResetAloneIsNotGone) {
  TestNode one(1, 1);
  FakePeer peer;
  one.Know(2, peer.port());
  peer.Link(&one, 7);
  EXPECT_EQ(NextNews(&one), "connected 2 boot 7");
  ASSERT_TRUE(one.IsLinkedTo(2));
  peer.BreakAll();
  peer.Link(&one, 7);
  EXPECT_EQ(NextNews(&one), "connected 2 boot 7");
  // Now nobody listens any more.
  peer.StopListening();
  peer.BreakAll();
  EXPECT_EQ(NextNews(&one), "gone 2 boot 7");
}

// The run: the peer reads new files, and ends the links that had shown a certificate which has
// ended since. It was cut off for a second or two, as if it had refused this node.
TEST(PeerLinksTest, ALinkWhoseCertificateIsNotTakenAnyMoreIsDialedAnewAtOnce) {
  TestNode one(1, 1);
  FakePeer peer;
  one.Know(2, peer.port());
  peer.Link(&one, 7);
  proto::Goodbye goodbye;
  goodbye.mutable_error()->set_code(static_cast<std::uint32_t>(Code::kUnauthenticated));
  const auto start = std::chrono::steady_clock::now();
  for (int time = 0; time < 3; ++time) {
    for (const auto& socket : std::span(peer.sockets).last(2))
      socket->WriteFrame(wire::FrameType::kGoodbye, 0, goodbye);
    peer.Link(&one, 7);
  }
  EXPECT_LT(std::chrono::steady_clock::now() - start, std::chrono::seconds(3));
}

TEST(PeerLinksTest, AnotherBootInTheAnswerMeansGone) {
  TestNode one(1, 1);
  FakePeer peer;
  one.Know(2, peer.port());
  peer.Link(&one, 7);
  EXPECT_EQ(NextNews(&one), "connected 2 boot 7");
  peer.BreakAll();
  peer.Link(&one, 8);
  EXPECT_EQ(NextNews(&one), "gone 2 boot 7");
  EXPECT_EQ(NextNews(&one), "connected 2 boot 8");
}

// --- Links that are dialed anew -----------------------------------------------------------------

/// A connection of node 2 to the node, past its hello but for the answer.
std::unique_ptr<RawSocket> DialAsTwo(TestNode* node, std::uint64_t dial, std::uint64_t boot = 5,
                                     env::Lane lane = env::Lane::kBulk) {
  auto socket = std::make_unique<RawSocket>(node->port());
  socket->WriteFrame(
      wire::FrameType::kHello, 0,
      MakePeerHello({"local", {}, {NodeId(2), Incarnation{2, 1}, BootNumber(boot)}, false},
                    NodeId(1), lane, env::DialNumber(dial)));
  return socket;
}

void Say(RawSocket* socket, std::string_view message) {
  std::string frame;
  wire::AppendFrame(&frame, wire::FrameType::kPeer, 0, message);
  socket->Write(frame);
}

bool ReadsReply(RawSocket* socket) {
  wire::FrameType type{};
  std::uint64_t id = 0;
  proto::HelloReply reply;
  return socket->ReadFrame(&type, &id, &reply) && type == wire::FrameType::kHelloReply;
}

// Anybody may dial: the process that answers at the node's address is believed (decision 0021).
TEST(PeerLinksTest, WhoDialsTakesNobodysPlaceAndALowerBootIsRefused) {
  TestNode one(1, 1);
  FakePeer peer;
  one.Know(2, peer.port());
  peer.Link(&one, 6);
  EXPECT_EQ(NextNews(&one), "connected 2 boot 6");
  const auto true_one = DialAsTwo(&one, 1, 6);
  ASSERT_TRUE(ReadsReply(true_one.get()));
  EXPECT_EQ(DialAsTwo(&one, 1, 7)->ReadGoodbye(), Code::kCancelled) << "it is asked there";
  EXPECT_EQ(DialAsTwo(&one, 1, 5)->ReadGoodbye(), kOldCopy);
  EXPECT_EQ(one.listener()->counters().closed_old_boot, 1U);
  Say(true_one.get(), "still here");
  EXPECT_EQ(NextMessage(&one), "message 2 bulk still here");
  // Nobody was said to be gone.
  peer.BreakAll();
  peer.Link(&one, 7);
  EXPECT_EQ(NextNews(&one), "gone 2 boot 6");
  EXPECT_EQ(NextNews(&one), "connected 2 boot 7");
  EXPECT_TRUE(ReadsReply(DialAsTwo(&one, 1, 7).get()));
}

// Whoever makes up ids must not keep out the next node that joins.
TEST(PeerLinksTest, OfNodesThatNobodyKnowsTheOldestMakesRoom) {
  TestNode one(1, 1);
  const auto dial = [&](std::uint32_t node) {
    auto socket = std::make_unique<RawSocket>(one.port());
    socket->WriteFrame(
        wire::FrameType::kHello, 0,
        MakePeerHello({"local", {}, {NodeId(node), Incarnation{node, 1}, BootNumber(1)}, false},
                      NodeId(1), env::Lane::kBulk, env::DialNumber(1)));
    EXPECT_TRUE(ReadsReply(socket.get())) << node;
    return socket;
  };
  std::vector<std::unique_ptr<RawSocket>> unidentified;
  for (std::uint32_t node = 100; node < 200; ++node) unidentified.push_back(dial(node));
  EXPECT_TRUE(Eventually([&] { return one.listener()->counters().open_connections == 64; }));
  Say(unidentified.back().get(), "newest");
  EXPECT_EQ(NextMessage(&one), "message 199 bulk newest");
}

TEST(PeerLinksTest, TellsWhoAnswersAtAnAddress) {
  TestNode one(1, 1);
  TestNode two(2, 5);
  Mailbox<std::string> answers;
  const auto identify = [&](const std::string& address) {
    one.Identify(address, [&](const Result<env::PeerIdentity>& who) {
      answers.Put(who.ok() ? "node " + std::to_string(who->node.value()) : "nobody");
    });
    return answers.Next().value_or("no answer");
  };
  EXPECT_EQ(identify("127.0.0.1:" + std::to_string(two.port())), "node 2");
  EXPECT_EQ(identify("127.0.0.1:1"), "nobody");
  EXPECT_EQ(identify("no address"), "nobody");
}

// The messages have come, and wait for the control loop, when it lets the newer connection in.
TEST(PeerLinksTest, WhatCameOnAReplacedConnectionIsNotDelivered) {
  TestNode one(1, 1);
  const auto older = DialAsTwo(&one, 1);  // On the other loop, as is every second one.
  ASSERT_TRUE(ReadsReply(older.get()));
  Say(older.get(), "first");
  EXPECT_EQ(NextMessage(&one), "message 2 bulk first");
  const RawSocket filler(one.port());

  std::promise<void> release;
  one.control()->Post([&] { release.get_future().wait(); });
  const auto bytes_in = [&] { return one.listener()->counters().traffic.bytes_in.load(); };
  const std::uint64_t before = bytes_in();
  const auto newer = DialAsTwo(&one, 2);
  EXPECT_TRUE(Eventually([&] { return bytes_in() > before; }));
  RunOn(one.other(), [] {});  // The newer one is on its way to the control loop.
  Say(older.get(), "late");
  Say(newer.get(), "second");
  release.set_value();
  EXPECT_EQ(NextMessage(&one), "message 2 bulk second");
  EXPECT_EQ(older->ReadGoodbye(), Code::kOk) << "closed";
}

TEST(PeerLinksTest, ALowerDialIsRefused) {
  TestNode one(1, 1);
  const auto newer = DialAsTwo(&one, 7);
  ASSERT_TRUE(ReadsReply(newer.get()));
  EXPECT_EQ(DialAsTwo(&one, 6)->ReadGoodbye(), Code::kCancelled);
  Say(newer.get(), "still here");
  EXPECT_EQ(NextMessage(&one), "message 2 bulk still here");
  EXPECT_EQ(one.listener()->counters().closed_old_boot, 0U);
}

TEST(PeerLinksTest, OfAReleaseWithoutDialNumbersTheNewestCounts) {
  TestNode one(1, 1);
  const auto first = DialAsTwo(&one, 0);
  ASSERT_TRUE(ReadsReply(first.get()));
  const auto second = DialAsTwo(&one, 0);
  ASSERT_TRUE(ReadsReply(second.get()));
  Say(second.get(), "again");
  EXPECT_EQ(NextMessage(&one), "message 2 bulk again");
}

std::chrono::steady_clock::time_point Clock() {
  return std::chrono::steady_clock::now();
}

TEST(PeerLinksTest, ADoubtedLinkCarriesOnUntilAFreshOneIsAnswered) {
  using std::chrono::milliseconds;
  TestNode one(1, 1);
  FakePeer peer;
  const auto began_at = Clock();
  one.Know(2, peer.port());
  const env::DialNumber dial = peer.Link(&one, 7);
  ASSERT_TRUE(one.IsLinkedTo(2));
  RawSocket* const before = peer.sockets.back().get();
  // Not within its first second, whoever asks.
  const auto up_at = Clock();
  std::atomic<bool> dialed = false;
  std::thread doubt([&] {
    while (!dialed || Clock() - up_at < milliseconds(1200)) one.Redial(2, env::Lane::kBulk);
  });
  const proto::Hello hello = peer.TakeHello();
  dialed = true;
  EXPECT_GE(Clock() - began_at, milliseconds(1000));
  doubt.join();
  EXPECT_EQ(hello.lane(), static_cast<std::uint32_t>(env::Lane::kBulk));
  EXPECT_GT(hello.dial(), dial.value());
  EXPECT_TRUE(one.SendOn(2, env::Lane::kBulk, dial, "on the old one"));
  EXPECT_TRUE(one.events.linked.empty());
  peer.Answer(7);
  const auto renewed = one.events.linked.Next();
  EXPECT_EQ(renewed->dial, env::DialNumber(hello.dial()));
  EXPECT_FALSE(one.SendOn(2, env::Lane::kBulk, dial, "by who does not know of the new one"));
  EXPECT_TRUE(one.SendOn(2, env::Lane::kBulk, renewed->dial, "on the new one"));
  wire::FrameType type{};
  std::uint64_t id = 0;
  proto::PeerMessage any;
  while (before->ReadFrame(&type, &id, &any)) continue;  // Until it is closed.
  // Nothing of what went to the old one is sent again.
  EXPECT_EQ(peer.sockets.back()->ReadPayload(), "on the new one");
}

// A port whose queue of connections is full does not answer a SYN; the kernel would send the next
// one after a second.
TEST(PeerLinksTest, ASynThatIsNotAnsweredIsGivenUpAndAFreshSocketUsed) {
  asio::io_context context;
  Tcp::acceptor acceptor(context);
  acceptor.open(Tcp::v4());
  acceptor.bind(Tcp::endpoint(asio::ip::address_v4::loopback(), 0));
  acceptor.listen(0);
  const std::uint16_t port = acceptor.local_endpoint().port();
  const RawSocket filler(port);
  TestNode one(1, 1);
  const auto began_at = Clock();
  one.Know(2, port);
  EXPECT_NE(one.lines.Next()->find("cannot connect"), std::string::npos);
  EXPECT_LT(Clock() - began_at, std::chrono::milliseconds(900));
  const RawSocket taken(&acceptor);
  RawSocket socket(&acceptor);
  wire::FrameType type{};
  std::uint64_t id = 0;
  proto::Hello hello;
  EXPECT_TRUE(socket.ReadFrame(&type, &id, &hello));
  EXPECT_GT(hello.dial(), 2U) << "both lanes have dialed before";
}

// A process that is frozen: its machine answers, and nobody reads.
TEST(PeerLinksTest, AConnectionThatGetsNoHelloIsKeptWithOneMoreASecond) {
  TestNode one(1, 1);
  FakePeer peer;
  const auto first_at = Clock();
  one.Know(2, peer.port());
  if (peer.Accept(7) == env::Lane::kBulk) peer.Accept(7);
  // One lane is up, the other's hellos stay without an answer.
  if (peer.sockets.size() == 1) peer.TakeHello();
  RawSocket* const first = peer.sockets.back().get();
  for (int more = 1; more <= 2; ++more) {
    peer.TakeHello();
    EXPECT_GE(Clock() - first_at, more * std::chrono::milliseconds(950));
  }
  EXPECT_TRUE(first->IsOpen());
  peer.Answer(7);
  ASSERT_TRUE(one.IsLinkedTo(2));
  EXPECT_EQ(first->ReadGoodbye(), Code::kOk) << "closed once another carries the lane";
}

/// Takes connections at once, and comes to each 1.3 s later.
class SlowPeer {
 public:
  explicit SlowPeer(FakePeer* peer) : peer_(peer) {}
  /// Null: none is due yet.
  RawSocket* NextDue() {
    while (peer_->IsDialed()) {
      peer_->Take();
      due_at_.push_back(Clock() + std::chrono::milliseconds(1300));
    }
    if (served_ == due_at_.size() || Clock() < due_at_[served_]) return nullptr;
    return peer_->sockets[served_++].get();
  }

 private:
  FakePeer* const peer_;
  std::vector<decltype(Clock())> due_at_;
  std::size_t served_ = 0;
};

// As behind a long queue of connections. Each answer came just after a newer hello had left.
TEST(PeerLinksTest, APeerThatAnswersEachHelloAfterMoreThanASecondIsLinked) {
  TestNode one(1, 1);
  FakePeer peer;
  one.Know(2, peer.port());
  SlowPeer slow(&peer);
  EXPECT_TRUE(Eventually([&] {
    if (RawSocket* socket = slow.NextDue()) {
      FakePeer::ReadHello(socket);
      FakePeer::Answer(socket, 7);
    }
    return !one.events.linked.empty();
  }));
}

class PeerLinksWithTls : public tls::WithAuthority {
 protected:
  std::shared_ptr<tls::Keyring> KeyringOf(std::uint32_t node) {
    return *tls::Keyring::Open(Make(auth::Role::kNode, std::to_string(node)));
  }
  static std::unique_ptr<TestNode> Node(std::uint32_t id, const Trust& trust,
                                        std::uint64_t boot = 1, std::uint16_t port = 0) {
    return std::unique_ptr<TestNode>(new TestNode(id, boot, port, "shop", {}, {}, {}, {}, trust));
  }
  static Result<env::PeerIdentity> Identify(TestNode* asks, const TestNode& asked) {
    Mailbox<Result<env::PeerIdentity>> answers;
    asks->Identify("127.0.0.1:" + std::to_string(asked.port()),
                   [&](const Result<env::PeerIdentity>& who) { answers.Put(who); });
    return answers.Next().value();
  }
  /// The handshake of who has accepted. False: the other side has given it up.
  static bool Shake(RawSocket* socket, const tls::Credentials& credentials) {
    tls::Session session(credentials, tls::Session::Side::kAccepts);
    for (std::string bytes; !(bytes = socket->ReadBytes()).empty();) {
      session.Receive(bytes);
      if (session.Shake() == tls::Session::Progress::kDone) return true;
      session.TakeOutgoing(&bytes);
      socket->Write(bytes);
    }
    return false;
  }
};

// The run: a cluster gets TLS. Node 1 is first in the first round, and dials the others plainly.
// Node 2 is first in the second round, and is cut off until node 1 restarts.
TEST_F(PeerLinksWithTls, APeerThatWasDialedPlainlyIsDialedWithTlsOnceItAsksForThat) {
  const auto one = Node(1, {.keyring = KeyringOf(1), .unproved_peers = true});
  auto two = Node(2, {});
  const std::uint16_t port = two->port();
  one->Know(2, port);
  ASSERT_TRUE(one->IsLinkedTo(2));
  const Trust only_tls{.keyring = KeyringOf(2)};
  RunOn(one->control(), [&] {  // No dial meets the end of the process: that would be a hint, too.
    two.reset();
    two = Node(2, only_tls, 2, port);
  });
  ASSERT_TRUE(Eventually([&] { return NextNews(one.get()) == "connected 2 boot 2"; }));
  EXPECT_TRUE(one->IsLinkedTo(2));
}

// The run: a new node is to join while the cluster gets TLS. Each question had a new channel.
TEST_F(PeerLinksWithTls, APlainNodeIsIdentifiedAtTheFirstQuestion) {
  const auto one = Node(1, {.keyring = KeyringOf(1), .unproved_peers = true});
  const auto two = Node(2, {});
  const Result<env::PeerIdentity> who = Identify(one.get(), *two);
  ASSERT_TRUE(who.ok()) << who.status().ToString();
  EXPECT_EQ(who->node, NodeId(2));
}

TEST_F(PeerLinksWithTls, WhoIsRefusedBothWaysHearsWhatIsWrongWithTls) {
  const std::string other = dir_ + "/other";
  ASSERT_TRUE(tls::MakeAuthority(other, "shop", std::chrono::hours(1)).ok());
  ASSERT_TRUE(tls::MakeCertificate(other, other + "/2", {.role = auth::Role::kNode, .name = "2"},
                                   std::chrono::hours(1))
                  .ok());
  const auto one = Node(1, {.keyring = KeyringOf(1), .unproved_peers = true});
  const auto two = Node(2, {.keyring = *tls::Keyring::Open(other + "/2")});
  EXPECT_THAT(Identify(one.get(), *two).status().message(), testing::HasSubstr("certificate"));
}

// The run: who listens at a stopped node's address says this node's hello to a third one, with more
// fields behind it. He sends those and the third one's challenge here, and has that hello proved.
TEST_F(PeerLinksWithTls, OnlyOneChallengeOfTheRightSizeIsAnsweredByTheSecret) {
  ASSERT_TRUE(tls::WriteNewFile(dir_ + "/secret", std::string(32, 's'), true).ok());
  const auto secret = std::make_shared<const tls::Secret>(*tls::Secret::Load(dir_ + "/secret"));
  const auto proofs_for = [&](const std::vector<std::size_t>& sizes) {
    const auto one = Node(1, {.secret = secret});
    FakePeer peer;
    one->Know(2, peer.port());
    peer.TakeHello();
    int proofs = 0;
    for (const std::size_t size : sizes) {
      std::string frame;
      wire::AppendFrame(&frame, wire::FrameType::kChallenge, 0, std::string(size, 'x'));
      peer.sockets.back()->Write(frame);
      if (peer.sockets.back()->ReadPayload().size() == secret->Prove(kDialer, "").size()) ++proofs;
    }
    return proofs;
  };
  EXPECT_EQ(proofs_for({sizeof(tls::Nonce) + 8}), 0);
  EXPECT_EQ(proofs_for({sizeof(tls::Nonce), sizeof(tls::Nonce)}), 1);
}

// As through a tunnel that begins on this machine: each dial was given up after a second.
TEST_F(PeerLinksWithTls, AHandshakeMayTakeMoreThanASecond) {
  const auto one = Node(1, {.keyring = KeyringOf(1)});
  const auto credentials = KeyringOf(2)->current();
  FakePeer peer;
  one->Know(2, peer.port());
  SlowPeer slow(&peer);
  EXPECT_TRUE(Eventually([&] {
    RawSocket* const socket = slow.NextDue();
    return socket != nullptr && Shake(socket, *credentials);
  }));
}

// The run: a tunnel with 220 ms. Each hello made the other node dial anew, 20 times a second.
TEST(PeerLinksTest, HellosOfThePeerReplaceAnOwnOneOnceASecond) {
  TestNode one(1, 1);
  FakePeer peer;
  const auto first_at = Clock();
  one.Know(2, peer.port());
  for (int lane = 0; lane < 2; ++lane) peer.TakeHello();
  for (std::uint64_t dial = 1; dial <= 3; ++dial) {
    std::this_thread::sleep_for(std::chrono::milliseconds(120));
    EXPECT_TRUE(ReadsReply(DialAsTwo(&one, dial, 7).get()));
  }
  for (int hello = 0; hello < 3; ++hello) peer.TakeHello();
  EXPECT_GE(Clock() - first_at, std::chrono::milliseconds(950));
}

// What refuses stands on the way: the peer itself is heard. False: the test stood still for so long
// that the peer was not, and the run shows nothing.
bool ExpectNotGoneWhileHeard(Duration heartbeat_interval) {
  TestNode one(1, 1, 0, "local", {}, {}, {}, heartbeat_interval);
  FakePeer peer;
  one.Know(2, peer.port());
  peer.Link(&one, 7);
  EXPECT_EQ(NextNews(&one), "connected 2 boot 7");
  const auto heard = DialAsTwo(&one, 1, 7);
  EXPECT_TRUE(ReadsReply(heard.get()));
  const Duration heard_for =
      std::max<Duration>(std::chrono::milliseconds(200), 2 * heartbeat_interval);
  auto said_at = Clock();
  Say(heard.get(), "alive");
  EXPECT_EQ(NextMessage(&one), "message 2 bulk alive");
  peer.StopListening();
  peer.BreakAll();
  EXPECT_NE(one.lines.Next()->find("refused"), std::string::npos);
  for (const auto end = Clock() + std::chrono::milliseconds(600); Clock() < end;) {
    const auto said_before = std::exchange(said_at, Clock());
    Say(heard.get(), "alive");
    const std::string seen = one.events.seen.Next().value_or("nothing");
    if (seen == "gone 2 boot 7" && Clock() - said_before >= heard_for) return false;
    EXPECT_EQ(seen, "message 2 bulk alive");
    if (testing::Test::HasFailure()) return true;
    std::this_thread::sleep_for(heartbeat_interval);
  }
  heard->Reset();
  EXPECT_EQ(NextNews(&one), "gone 2 boot 7");
  return true;
}

TEST(PeerLinksTest, ARefusalBesideALinkThatIsHeardIsNotGone) {
  for (const Duration interval : {Duration(0), Duration(std::chrono::milliseconds(500))}) {
    for (int runs = 1; !ExpectNotGoneWhileHeard(interval); ++runs) ASSERT_LT(runs, 3);
  }
}

// Else it would stay open, and nothing that it carries would be heard.
TEST(PeerLinksTest, AHelloOfAnotherProcessClosesTheOtherLaneToo) {
  TestNode one(1, 1);
  const auto bulk = DialAsTwo(&one, 1, 6);
  ASSERT_TRUE(ReadsReply(bulk.get()));
  const auto late = DialAsTwo(&one, 9, 5, env::Lane::kLiveness);
  ASSERT_TRUE(ReadsReply(late.get()));
  EXPECT_TRUE(Eventually([&] { return !bulk->IsOpen(); }));
}

// --- Links to who is not there ------------------------------------------------------------------

env::PeerIdentity Seen(std::uint32_t node, std::uint64_t boot, std::uint64_t nonce) {
  return {NodeId(node), Incarnation{node, 1}, BootNumber(boot), {}, nonce};
}

// The run: a directory is put back from a copy that is one start older, and started: it shows the
// boot number that its peers know already. Node 1 has seen the later start in an earlier life of
// its own.
TEST(PeerLinksTest, AnOldCopyIsRefusedAndToldByAPeerThatRemembers) {
  TestNode one(1, 9, 0, "local", {}, {Seen(2, 5, 77)});
  TestNode two(2, 5, 0, "local", {{BootNumber(4), 40}, {BootNumber(5), 50}});
  two.Know(1, one.port());
  const std::string news = NextNews(&two);
  EXPECT_EQ(news.find("old copy by 1: node 2 shows boot 5, which does not come after boot 5"), 0U)
      << news;
  EXPECT_EQ(news.find("delete"), std::string::npos) << "it may be the last copy";
  EXPECT_FALSE(two.Send(1, env::Lane::kBulk, "nothing"));
  EXPECT_GE(one.listener()->counters().closed_old_boot, 1U);
  // Whoever dials it refuses it, too.
  one.Know(2, two.port());
  std::optional<std::string> line = one.lines.Next();
  while (line && !line->starts_with("no link to node 2")) line = one.lines.Next();
  EXPECT_TRUE(line && line->contains("old copy")) << line.value_or("");
  EXPECT_FALSE(one.Send(2, env::Lane::kBulk, "nothing"));
}

// Anybody can have itself dialed, by saying that it has a newer map.
TEST(PeerLinksTest, AStrangerCannotCallThisNodeAnOldCopy) {
  TestNode one(1, 9, 0, "local", {}, {Seen(2, 5, 77)});
  TestNode two(2, 5, 0, "local", {{BootNumber(4), 40}, {BootNumber(5), 50}});
  two.Know(1, one.port(), /*is_stranger=*/true);
  EXPECT_NE(two.lines.Next()->find("old copy"), std::string::npos);
  RunOn(two.control(), [&] { two.events.seen.Put("nothing before"); });
  EXPECT_EQ(NextNews(&two), "nothing before");
  two.Know(1, one.port());
  EXPECT_EQ(NextNews(&two).find("old copy by 1"), 0U) << "now the map has it";
}

TEST(PeerLinksTest, ANodeIsLookedForElsewhereWhenItsOldCopyAnswers) {
  TestNode one(1, 9, 0, "local", {}, {Seen(2, 5, 77)});
  TestNode old(2, 5, 0, "local", {{BootNumber(4), 40}, {BootNumber(5), 50}});
  TestNode real(2, 6, 0, "local", {{BootNumber(5), 77}, {BootNumber(6), 60}});
  one.AlsoTry(2, real.port());
  one.Know(2, old.port());
  EXPECT_TRUE(one.IsLinkedTo(2));
}

TEST(PeerLinksTest, TheNextStartOfTheSeenOneIsTaken) {
  TestNode one(1, 9, 0, "local", {}, {Seen(2, 5, 77)});
  TestNode two(2, 6, 0, "local", {{BootNumber(5), 77}, {BootNumber(6), 60}});
  two.Know(1, one.port());
  EXPECT_EQ(NextNews(&two), "connected 1 boot 9 record");
}

TEST(PeerLinksTest, AnotherNodeInItsPlaceIsReportedAndNeverLinked) {
  TestNode one(1, 1);
  TestNode three(3, 1);
  one.Know(2, three.port());
  EXPECT_NE(one.lines.Next()->find("this is node 3, dialed as node 2"), std::string::npos);
  EXPECT_GE(three.listener()->counters().closed_wrong_cluster, 1U);
  EXPECT_FALSE(one.Send(2, env::Lane::kLiveness, "x"));

  FakePeer liar;
  one.Know(2, liar.port());
  liar.Accept(1, 9);
  while (one.lines.Next()
             .value_or("dialed node 2 and reached node 9")
             .find("dialed node 2 and reached node 9") == std::string::npos) {
  }
  EXPECT_FALSE(one.Send(2, env::Lane::kLiveness, "x"));
}

TEST(PeerLinksTest, AnotherClusterIsReportedOnBothSides) {
  TestNode one(1, 1);
  TestNode two(2, 1, 0, "other");
  one.Know(2, two.port());
  EXPECT_NE(one.lines.Next()->find("cluster"), std::string::npos);
  EXPECT_NE(two.lines.Next()->find("cluster"), std::string::npos);
}

// Node 2 starts late: node 1 may be in the longest pause, and dials when node 2 dials it.
TEST(PeerLinksTest, APeerThatDialsUsIsDialedAtOnce) {
  TestNode one(1, 1);
  FakePeer late;
  const std::uint16_t port = late.port();
  late.StopListening();
  one.Know(2, port);
  EXPECT_NE(one.lines.Next()->find("refused"), std::string::npos);
  TestNode two(2, 1, port);
  two.Know(1, one.port());
  EXPECT_EQ(NextNews(&one), "connected 2 boot 1");
}

TEST(PeerLinksTest, WhatWaitsForAPeerThatDoesNotReadIsBounded) {
  TestNode one(1, 1);
  FakePeer peer;
  one.Know(2, peer.port());
  peer.Link(&one, 1);
  ASSERT_TRUE(one.IsLinkedTo(2));
  std::size_t taken = 0;
  while (one.Send(2, env::Lane::kLiveness, std::string(100'000, 'x'))) {
    ASSERT_LT(++taken, 1000U) << "over 100 MB";
  }
  EXPECT_GE(taken, 40U) << "4 MiB";
  EXPECT_TRUE(one.Send(2, env::Lane::kBulk, "the other lane has its own bound"));
}

// Who sends it tries again without end, so somebody must hear of it.
TEST(PeerLinksTest, AMessageThatNoFrameCarriesIsReported) {
  TestNode one(1, 1);
  TestNode two(2, 1);
  one.Know(2, two.port());
  ASSERT_TRUE(one.IsLinkedTo(2));
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(one.Send(2, env::Lane::kBulk, std::string(limits::kFrameMax, 'x')));
  }
  EXPECT_THAT(one.lines.Next().value_or(""),
              testing::HasSubstr("a message to node 2 has 16777216 bytes, more than a frame"));
  EXPECT_EQ(one.Counter("peer_messages_too_large"), 3U);
  EXPECT_TRUE(one.Send(2, env::Lane::kBulk, "the link is as it was"));
}

TEST(PeerLinksTest, APeerThatIsNoMoreKnownIsLeftAlone) {
  TestNode one(1, 1);
  TestNode two(2, 1);
  one.Know(2, two.port());
  ASSERT_TRUE(one.IsLinkedTo(2));
  one.KnowNobody();
  EXPECT_FALSE(one.Send(2, env::Lane::kBulk, "x"));
  EXPECT_TRUE(Eventually([&] { return two.listener()->counters().open_connections == 0; }));
}

TEST(PeerLinksTest, EndsWithWorkInFlight) {
  for (int round = 0; round < 5; ++round) {
    auto one = std::make_unique<TestNode>(1, 1);
    auto two = std::make_unique<TestNode>(2, 1);
    one->Know(2, two->port());
    two->Know(1, one->port());
    ASSERT_TRUE(one->IsLinkedTo(2));
    std::atomic<bool> stop{false};
    std::thread sender([&] {
      while (!stop) one->Send(2, env::Lane::kBulk, std::string(50'000, 'x'));
    });
    two.reset();
    stop = true;
    sender.join();
    one.reset();
  }
}

// --- Nodes that move, and nodes that are two ---------------------------------------------------

TEST(PeerLinksTest, APeerIsLookedForWhereTheConfigHasIt) {
  TestNode one(1, 1);
  TestNode two(2, 1);
  one.AlsoTry(2, two.port());
  one.Know(2, one.port());
  EXPECT_EQ(NextNews(&one), "connected 2 boot 1");
}

// The map is told of a move that the links know of already.
TEST(PeerLinksTest, ALinkToWhereThePeerIsLastsWhenThatIsPlanned) {
  TestNode one(1, 1);
  TestNode two(2, 1);
  one.AlsoTry(2, two.port());
  one.Know(2, one.port());
  ASSERT_TRUE(one.IsLinkedTo(2));
  const std::uint64_t dials = one.Counter("peer_2_dials");
  one.Know(2, two.port());
  EXPECT_TRUE(one.Send(2, env::Lane::kBulk, "at once"));
  EXPECT_EQ(NextMessage(&two), "message 1 bulk at once");
  EXPECT_EQ(one.Counter("peer_2_dials"), dials);
}

TEST(PeerLinksTest, AProcessFromAnotherDirectoryIsRefusedWhileTheFirstIsUp) {
  TestNode one(1, 1);
  std::uint64_t dials = 0;
  const auto dial = [&](std::uint64_t directory) {
    auto socket = std::make_unique<RawSocket>(one.port());
    socket->WriteFrame(
        wire::FrameType::kHello, 0,
        MakePeerHello({"local", {}, {NodeId(2), Incarnation{directory, 1}, BootNumber(1)}, false},
                      NodeId(1), env::Lane::kLiveness, env::DialNumber(++dials)));
    return socket;
  };
  // Who was there first, but not where node 2 is, is not the first.
  const auto claims = dial(6);
  ASSERT_TRUE(ReadsReply(claims.get()));
  FakePeer peer;
  one.Know(2, peer.port());
  peer.Link(&one, 1);
  EXPECT_EQ(NextNews(&one), "connected 2 boot 1");
  auto first = dial(2);
  ASSERT_TRUE(ReadsReply(first.get()));
  EXPECT_EQ(dial(6)->ReadGoodbye(), kTwin);
  Say(first.get(), "still here");
  EXPECT_EQ(NextMessage(&one), "message 2 liveness still here");
  // Once it has ended, another may take its place.
  peer.StopListening();
  peer.BreakAll();
  first.reset();
  EXPECT_TRUE(Eventually([&] { return ReadsReply(dial(6).get()); }));
}

}  // namespace
}  // namespace ringfort::net
