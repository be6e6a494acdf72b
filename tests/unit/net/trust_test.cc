// A stranger says that it is a node, or a client: with no proof, with a wrong one, with another's.
#include "net/trust.h"

#include <gmock/gmock.h>
#include <openssl/pem.h>

#include <deque>
#include <fstream>
#include <functional>
#include <memory>

#include "base/random.h"
#include "net/channel.h"
#include "net/connection_group.h"
#include "net/crowd.h"
#include "net/server.h"
#include "tests/unit/base/heap_bytes.h"
#include "tests/unit/net/loopback.h"
#include "tests/unit/tls/scratch.h"
#include "tls/files.h"
#include "tls/session.h"
#include "wire/status_codec.h"

namespace ringfort::net {
namespace {

using testing::HasSubstr;
using wire::FrameType;

/// Lets in everybody who comes that far.
class Within final : public PeerGate, public RequestHandler {
 public:
  explicit Within(EventLoop* loop) : loop_(loop) {}
  [[nodiscard]] EventLoop* control_loop() const override { return loop_; }
  Result<Admission> Admit(const PeerHello& /*hello*/,
                          const std::shared_ptr<Connection>& connection) override {
    peer = connection;
    return Admission{1};
  }
  void OnPeerMessage(const PeerHello& /*from*/, Admission /*admission*/,
                     std::string_view message) override {
    messages.Put(std::string(message));
  }
  void OnPeerClosed(const PeerHello& /*from*/, Admission /*admission*/) override {}
  void OnRequests(std::span<IncomingRequest> batch) override {
    for (IncomingRequest& request : batch) requests.Put(std::move(request));
  }
  Mailbox<IncomingRequest> requests;
  Mailbox<std::string> messages;
  /// The last that was admitted. Of the control loop.
  std::weak_ptr<Connection> peer;

 private:
  EventLoop* const loop_;
};

/// Says hello, and hears what is said to that.
class Stranger final : public Connection::Handler {
 public:
  Stranger(proto::Hello hello, std::shared_ptr<const tls::Secret> secret)
      : hello_(std::move(hello)), secret_(std::move(secret)) {}
  void OnOpen(const std::shared_ptr<Connection>& connection) override {
    connection_ = connection;
    said_ = hello_.SerializeAsString();
    static_cast<void>(connection->Send(FrameType::kHello, 0, said_));
  }
  void OnFrames(std::span<const wire::Frame> frames) override {
    for (const wire::Frame& frame : frames) {
      if (frame.type == FrameType::kHelloReply) answer.Put(Status::Ok());
      if (frame.type == FrameType::kGoodbye) {
        proto::Goodbye goodbye;
        EXPECT_TRUE(goodbye.ParseFromString(std::string(frame.payload)));
        answer.Put(wire::DecodeStatus(goodbye.error()));
      }
      if (frame.type != FrameType::kChallenge) continue;
      said_ += frame.payload;
      static_cast<void>(connection_->Send(
          FrameType::kProof, 0, secret_ == nullptr ? "" : secret_->Prove(kDialer, said_)));
    }
  }
  void OnClosed(const CloseReason& reason) override {
    connection_ = nullptr;
    answer.Put(reason.status);
  }
  Mailbox<Status> answer;

 private:
  const proto::Hello hello_;
  const std::shared_ptr<const tls::Secret> secret_;
  std::shared_ptr<Connection> connection_;
  std::string said_;
};

/// Past its TLS handshake, with every byte in the test's hands.
struct RawTls {
  RawTls(
      std::uint16_t port, const tls::Credentials& credentials,
      const std::function<void()>& once_connected = [] {})
      : socket(port), session(credentials, tls::Session::Side::kDials) {
    once_connected();
    for (std::string bytes = "?"; !bytes.empty(); session.Receive(bytes)) {
      const bool needs_more = session.Shake() == tls::Session::Progress::kNeedsMore;
      session.TakeOutgoing(&bytes);
      socket.Write(bytes);
      handshake += bytes;
      bytes = needs_more ? socket.ReadBytes() : "";
    }
  }
  std::string Seal(FrameType type, const google::protobuf::MessageLite& message) {
    std::string bytes;
    EXPECT_TRUE(wire::AppendFrame(&bytes, type, 1, message));
    session.Write(bytes);
    session.TakeOutgoing(&bytes);
    return bytes;
  }

  RawSocket socket;
  tls::Session session;
  /// What it has sent of that.
  std::string handshake;
};

class TrustTest : public tls::WithAuthority {
 protected:
  ~TrustTest() override {
    group_.Shutdown({Code::kCancelled, "the test ends"});
    listener_.reset();
    loop_.Stop();
    control_loop_.Stop();
  }

  void Open(Trust trust) {
    ListenerHooks hooks;
    hooks.identity = [this] {
      LocalIdentity identity = NodeOne();
      identity.cluster_name = cluster_.load();
      return identity;
    };
    hooks.requests = &within_;
    hooks.peers = &within_;
    hooks.trust = std::move(trust);
    hooks.on_event = [this](const std::string& line) { events_.Put(line); };
    auto listener = Listener::Open("127.0.0.1:0", {&loop_}, std::move(hooks));
    ASSERT_TRUE(listener.ok()) << listener.status().ToString();
    listener_ = *std::move(listener);
    port_ = listener_->port();
  }
  void OpenWithTls() {
    keyring_ = *tls::Keyring::Open(Make(auth::Role::kNode, "1"));
    Open({.keyring = keyring_});
  }
  /// As a node does.
  void Reload() {
    ASSERT_THAT(keyring_->Refresh(), HasSubstr("count from now on"));
    listener_->Recheck(keyring_->current());
    RunOn(&loop_, [] {});
  }

  /// What the listener says to a hello over TLS with the credentials in that directory; without:
  /// plainly.
  Status Ask(const proto::Hello& hello, const std::string& dir = "",
             std::shared_ptr<const tls::Secret> secret = nullptr, int more_hellos = 0) {
    Connection::Options options;
    if (!dir.empty()) options.credentials = *tls::Credentials::Load(dir);
    const auto stranger = std::make_shared<Stranger>(hello, std::move(secret));
    const auto connection = std::make_shared<Connection>(&loop_, &group_, stranger, options);
    RunOn(&loop_, [&] {
      connection->Dial({"127.0.0.1", port_}, std::chrono::seconds(5), std::chrono::seconds(5));
    });
    std::optional<Status> answer = stranger->answer.Next();
    for (int i = 0; i < more_hellos; ++i) {
      static_cast<void>(connection->Send(FrameType::kHello, 0, hello));
    }
    if (more_hellos > 0) answer = stranger->answer.Next();
    connection->Close({Code::kCancelled, "heard"});
    return answer.value_or(Status(Code::kInternal, "no answer"));
  }
  /// How a call of a client with these options ends.
  Status Call(Channel::Options options) {
    const auto channel =
        std::make_shared<Channel>(&loop_, &group_, Address{"127.0.0.1", port_}, std::move(options));
    Mailbox<Status> answers;
    RunOn(&loop_, [&] {
      channel->Call(proto::Request(), [&answers](const Result<proto::Response>& answer) {
        answers.Put(answer.status());
      });
    });
    const std::optional<Status> answer = answers.Next();
    RunOn(&loop_, [&] { channel->Close({Code::kCancelled, "heard"}); });
    return answer.value_or(Status(Code::kInternal, "no answer"));
  }
  static proto::Hello HelloOfNode(std::uint32_t node) {
    LocalIdentity identity = NodeOne();
    identity.cluster_name = "shop";
    identity.self = {NodeId(node), Incarnation{node, node}, BootNumber(2)};
    return MakePeerHello(identity, NodeId(1), env::Lane::kBulk, env::DialNumber(1));
  }
  static proto::Hello HelloOfClient(const std::string& token = "") {
    proto::Hello hello = MakeClientHello("", {});
    hello.set_token(token);
    return hello;
  }
  /// By the key "issuer" of node 1.
  std::string TokenOf(const std::string& name) {
    const auto until = std::chrono::system_clock::now() + std::chrono::hours(1);
    return tls::MintTokenBy(dir_ + "/1/issuer.key", {.cluster = "shop",
                                                     .role = auth::Role::kReadOnly,
                                                     .name = name,
                                                     .good_until = until})
        .value();
  }

  std::atomic<const char*> cluster_ = "shop";
  std::shared_ptr<tls::Keyring> keyring_;
  Mailbox<std::string> events_;
  EventLoop loop_;
  /// Peers move there.
  EventLoop control_loop_;
  ConnectionGroup group_;
  Within within_{&control_loop_};
  std::unique_ptr<Listener> listener_;
  /// Where Ask dials.
  std::uint16_t port_ = 0;
};

// A node that had joined did not go on: it waited for such a one for ever.
TEST_F(TrustTest, TheEndDoesNotWaitForWhoBeginsTlsThen) {
  OpenWithTls();
  RawSocket late(listener_->port());
  while (listener_->counters().open_connections < 1) std::this_thread::yield();
  std::thread speaks([&late] {
    FrameType type{};
    std::uint64_t id = 0;
    proto::Goodbye goodbye;
    late.ReadFrame(&type, &id, &goodbye);
    late.Write("\x16" + std::string(100, 'x'));  // It fails at once.
  });
  listener_.reset();
  speaks.join();
}

TEST_F(TrustTest, ANodeIsWhoseCertificateItHas) {
  OpenWithTls();
  EXPECT_TRUE(Ask(HelloOfNode(2), Make(auth::Role::kNode, "2")).ok());
  for (const auto& [role, name] : {std::pair{auth::Role::kNode, "3"},
                                   {auth::Role::kOperator, "ada"},
                                   {auth::Role::kReadWrite, "shop-2"}}) {
    const Status status = Ask(HelloOfNode(2), Make(role, name));
    EXPECT_EQ(status.code(), Code::kUnauthenticated) << name;
    EXPECT_THAT(status.message(), HasSubstr(name));
  }
  EXPECT_EQ(Ask(HelloOfNode(2)).code(), Code::kUnauthenticated) << "without TLS";
  const std::string bare = Make(auth::Role::kGuest, "nobody");
  for (const char* file : {tls::kCertificateFile, tls::kKeyFile}) {
    std::filesystem::remove(bare + "/" + file);
  }
  EXPECT_THAT(Ask(HelloOfNode(2), bare).message(), HasSubstr("shows no certificate"));
  EXPECT_EQ(listener_->counters().closed_untrusted, 5U);
}

TEST_F(TrustTest, WhoShowsTokenAfterTokenIsSentAway) {
  OpenWithTls();
  const Status status = Ask(HelloOfClient(), Make(auth::Role::kGuest, "ada"), nullptr, 100);
  EXPECT_THAT(status.message(), HasSubstr("token after token"));
}

// The listener ends while steps of them wait for the thread that signs.
TEST_F(TrustTest, HandshakesThatNeverEndKeepNobodyOut) {
  OpenWithTls();
  const std::string node = Make(auth::Role::kNode, "2");
  tls::Session session(**tls::Credentials::Load(node), tls::Session::Side::kDials);
  session.Shake();
  std::string client_hello;
  session.TakeOutgoing(&client_hello);
  std::deque<RawSocket> strangers;
  for (std::size_t i = 0; i < 2000; ++i) {
    const std::size_t bytes = i % 2 == 0 ? client_hello.size() : i % client_hello.size();
    strangers.emplace_back(listener_->port(), "127.0.0.2").Write(client_hello.substr(0, bytes));
    // The node has closed it by now, for it keeps 64. A test may have few descriptors.
    if (strangers.size() > 150) strangers.pop_front();
  }
  EXPECT_TRUE(Ask(HelloOfNode(2), node).ok());
  listener_.reset();
}

// A node that dies, or has too many handshakes, has said nothing about who dials.
TEST_F(TrustTest, AHandshakeThatIsCutMayBeTriedAgain) {
  asio::io_context context;
  Tcp::acceptor dying(context, {asio::ip::address_v4::loopback(), 0});
  port_ = dying.local_endpoint().port();
  const std::jthread node([&dying] { RawSocket(&dying).ReadBytes(); });
  EXPECT_EQ(Ask(HelloOfClient(), Make(auth::Role::kReadWrite, "ada")).code(), Code::kUnavailable);
}

// As the health check of a load balancer does.
// The hello is answered, and the session encrypts nothing any more.
TEST_F(TrustTest, AnAlertRightBehindTheHelloEndsOnlyItsConnection) {
  OpenWithTls();
  const std::string dir = Make(auth::Role::kReadOnly, "ada");
  RawTls ada(listener_->port(), **tls::Credentials::Load(dir));
  const std::string hello = ada.Seal(FrameType::kHello, HelloOfClient());
  ada.session.Receive(std::string("\x17\x03\x03\x00\x20", 5) + std::string(0x20, '?'));
  char plain[64];
  ASSERT_EQ(ada.session.Read(plain), 0U);
  std::string alert;
  ada.session.TakeOutgoing(&alert);
  ASSERT_FALSE(alert.empty());
  ada.socket.Write(hello + alert);
  EXPECT_TRUE(Eventually([this] { return listener_->counters().open_connections == 0; }));
  EXPECT_TRUE(Ask(HelloOfClient(), dir).ok());
}

TEST_F(TrustTest, WhoConnectsAndLeavesIsNotReported) {
  OpenWithTls();
  for (const char* said : {"", "\x16\x03"}) {
    std::optional<RawSocket> check(port_);
    while (listener_->counters().open_connections < 1) std::this_thread::yield();
    check->Write(said);
    check.reset();
    while (listener_->counters().open_connections > 0) std::this_thread::yield();
  }
  RunOn(&loop_, [] {});
  EXPECT_EQ(listener_->counters().closed_untrusted, 0U);
}

TEST_F(TrustTest, AnotherAuthorityCountsForNothing) {
  OpenWithTls();
  const std::string other = dir_ + "/other";
  ASSERT_TRUE(tls::MakeAuthority(other, "shop", std::chrono::hours(1)).ok());
  ASSERT_TRUE(tls::MakeCertificate(other, other + "/2", {.role = auth::Role::kNode, .name = "2"},
                                   std::chrono::hours(1))
                  .ok());
  EXPECT_EQ(Ask(HelloOfNode(2), other + "/2").code(), Code::kUnauthenticated);
  // It does not believe the node either; here it does, and is not believed.
  std::filesystem::copy_file(dir_ + "/" + tls::kCaFile, other + "/2/" + tls::kCaFile,
                             std::filesystem::copy_options::overwrite_existing);
  EXPECT_EQ(Ask(HelloOfNode(2), other + "/2").code(), Code::kUnauthenticated);
}

TEST_F(TrustTest, ACertificateCountsForItsTimeAndItsCluster) {
  OpenWithTls();
  const std::string ended = dir_ + "/ended";
  ASSERT_TRUE(tls::MakeCertificate(dir_, ended, {.role = auth::Role::kNode, .name = "2"},
                                   std::chrono::seconds(4))
                  .ok());
  const auto loaded = tls::Credentials::Load(ended).value();
  std::this_thread::sleep_until(loaded->expires_at() + std::chrono::milliseconds(100));
  RawTls late(listener_->port(), *loaded);
  late.socket.Write(late.Seal(FrameType::kHello, HelloOfNode(2)));
  EXPECT_THAT(events_.Next().value_or(""), HasSubstr("expired"));

  cluster_ = "bank";  // One authority for two clusters.
  proto::Hello hello = HelloOfNode(2);
  hello.set_cluster_name("bank");
  const std::string of_shop = Make(auth::Role::kNode, "2");
  EXPECT_EQ(Ask(hello, of_shop).code(), Code::kUnauthenticated);
  EXPECT_THAT(Ask(HelloOfClient(), of_shop).message(), HasSubstr("is for cluster 'shop'"));
}

TEST_F(TrustTest, WhatWasRecordedOfTlsIsNotTakenAgain) {
  OpenWithTls();
  RawTls ada(listener_->port(), **tls::Credentials::Load(Make(auth::Role::kReadWrite, "ada")));
  const std::string hello = ada.Seal(FrameType::kHello, HelloOfClient());
  const std::string request = ada.Seal(FrameType::kRequest, proto::Request());
  ada.socket.Write(hello + request);
  ASSERT_TRUE(within_.requests.Next());
  ada.socket.Write(request);
  ada.socket.ReadToEnd();
  RawSocket again(listener_->port());
  again.Write(ada.handshake + hello + request);
  EXPECT_THAT(events_.Next().value_or(""), HasSubstr("no TLS with"));
  EXPECT_EQ(listener_->counters().requests, 1U);
}

TEST_F(TrustTest, WhoDialsWithTlsSaysNothingPlainly) {
  Open({});
  EXPECT_EQ(Ask(HelloOfClient(), Make(auth::Role::kReadWrite, "ada")).code(),
            Code::kUnauthenticated);
  EXPECT_EQ(listener_->counters().accepted, 1U);
}

TEST_F(TrustTest, AConnectionIsNotHandedToAnotherName) {
  ASSERT_TRUE(tls::MakeTokenKey(dir_ + "/1", "issuer").ok());
  OpenWithTls();
  RawTls ada(listener_->port(), **tls::Credentials::Load(Make(auth::Role::kReadWrite, "ada")));
  ada.socket.Write(ada.Seal(FrameType::kHello, HelloOfClient()));
  ada.socket.Write(ada.Seal(FrameType::kHello, HelloOfClient(TokenOf("bob"))));
  ada.socket.Write(ada.Seal(FrameType::kRequest, proto::Request()));
  ada.socket.ReadToEnd();
  EXPECT_EQ(listener_->counters().requests, 0U);
}

// Who keeps a silent socket open at all times would outlast every revocation.
TEST_F(TrustTest, ARevocationCountsForWhoHadConnectedAndSaidNothing) {
  OpenWithTls();
  const std::string dir = Make(auth::Role::kOperator, "ada");
  RawTls ada(listener_->port(), **tls::Credentials::Load(dir), [&] {
    while (listener_->counters().open_connections < 1) std::this_thread::yield();
    ASSERT_TRUE(tls::Revoke(dir_, dir).ok());
    std::filesystem::copy(dir_ + "/" + tls::kRevokedFile, dir_ + "/1");
    Reload();
  });
  EXPECT_THAT(events_.Next(), testing::Optional(HasSubstr("not taken any more")));
}

// No loop has its connection then, so Recheck does not find it.
TEST_F(TrustTest, ARevocationCountsForAPeerOnItsWayToTheControlLoop) {
  OpenWithTls();
  const std::string dir = Make(auth::Role::kNode, "2");
  RawTls peer(listener_->port(), **tls::Credentials::Load(dir));
  RunOn(&control_loop_, [&] {
    peer.socket.Write(peer.Seal(FrameType::kHello, HelloOfNode(2)));
    ASSERT_TRUE(Eventually([this] { return listener_->counters().open_connections == 0; }));
    ASSERT_TRUE(tls::Revoke(dir_, dir).ok());
    std::filesystem::copy(dir_ + "/" + tls::kRevokedFile, dir_ + "/1");
    Reload();
  });
  EXPECT_THAT(events_.Next(), testing::Optional(HasSubstr("not taken any more")));
}

/// Node 2 has dialed; with TLS where the parameter says so.
class APeersConnection : public TrustTest, public testing::WithParamInterface<bool> {
 protected:
  void SetUp() override {
    TrustTest::SetUp();
    Connection::Options options;
    GetParam() ? OpenWithTls() : Open({});
    if (GetParam()) options.credentials = *tls::Credentials::Load(Make(auth::Role::kNode, "2"));
    const auto stranger = std::make_shared<Stranger>(HelloOfNode(2), nullptr);
    dialed_ = std::make_shared<Connection>(&loop_, &group_, stranger, options);
    RunOn(&loop_, [this] { dialed_->Dial({"127.0.0.1", port_}, kPatience, kPatience); });
    ASSERT_TRUE(stranger->answer.Next().value().ok());
  }

  /// Returns when the other side's socket has it, and its loop has had a turn.
  void Send(const std::string& message) {
    ASSERT_EQ(dialed_->Send(FrameType::kPeer, 0, message), Sent::kQueued);
    ASSERT_TRUE(Eventually([this] { return dialed_->waiting_bytes() == 0; }));
    for (int turn = 0; turn < 10; ++turn) RunOn(&control_loop_, [] {});
  }
  void Call(void (Connection::*call)()) {
    RunOn(&control_loop_, [&] { (*within_.peer.lock().*call)(); });
  }

  std::shared_ptr<Connection> dialed_;
};

// [liveness.polled]
TEST_P(APeersConnection, ThatIsPolledKeepsALittleUntilItIsAskedAndLosesItAtItsEnd) {
  Call(&Connection::Poll);
  Send("one");
  Send("two");
  EXPECT_TRUE(within_.messages.empty());
  Call(&Connection::Poll);
  ASSERT_FALSE(within_.messages.empty());
  EXPECT_EQ(within_.messages.Next(), "one");
  EXPECT_EQ(within_.messages.Next(), "two");

  const std::string much(env::kPolledBytesMax, 'm');
  Send(much);
  EXPECT_EQ(within_.messages.Next(), much);

  Send("three");
  EXPECT_TRUE(within_.messages.empty());
  Call(&Connection::EndPolling);
  EXPECT_EQ(within_.messages.Next(), "three");
  Send("four");
  EXPECT_EQ(within_.messages.Next(), "four");

  Call(&Connection::Poll);
  Send("five");
  dialed_->Close({Code::kCancelled, "its process ends"});
  EXPECT_TRUE(Eventually([this] { return listener_->counters().open_connections == 0; }));
  EXPECT_TRUE(within_.messages.empty());
}

// Far more than a socket holds, or one system call takes. The reader polls in between.
TEST_P(APeersConnection, CarriesRopesOfManyPartsWhole) {
  Random random(1);
  std::vector<std::string> sent;
  RunOn(&control_loop_, [&] {
    for (int message = 0; message < 12; ++message) {
      ByteRope rope;
      for (std::uint64_t parts = random.Below(3000); parts > 0; --parts) {
        rope.own().append(random.Below(50), static_cast<char>(random.Next()));
        const std::size_t bytes = random.Below(random.OneIn(100) ? 100'000 : 8 << message % 9);
        rope.Append(SharedBytes(std::string(bytes, static_cast<char>(random.Next()))));
      }
      sent.push_back(ByteRope(rope).Join());
      ASSERT_EQ(dialed_->Send(FrameType::kPeer, 0, std::move(rope)), Sent::kQueued);
    }
  });
  for (const std::string& message : sent) {
    EXPECT_TRUE(Eventually([this] {
      Call(&Connection::Poll);
      return !within_.messages.empty();
    }));
    ASSERT_TRUE(within_.messages.Next() == message);
  }
}

INSTANTIATE_TEST_SUITE_P(PlainOrTls, APeersConnection, testing::Bool());

// 10,000 at once held the loops for longer than an election timeout.
TEST_F(TrustTest, NewFilesAreHeldAgainstOneConnectionAfterTheOther) {
  OpenWithTls();
  const std::string dir = Make(auth::Role::kReadWrite, "ada");
  const auto credentials = tls::Credentials::Load(dir).value();
  constexpr int kClients = 100;
  std::deque<RawTls> clients;
  for (int i = 0; i < kClients; ++i) {
    RawTls& client = clients.emplace_back(listener_->port(), *credentials);
    client.socket.Write(client.Seal(FrameType::kHello, HelloOfClient()));
    client.socket.ReadBytes();
  }
  ASSERT_TRUE(tls::Revoke(dir_, dir).ok());
  std::filesystem::copy(dir_ + "/" + tls::kRevokedFile, dir_ + "/1");
  const auto began = std::chrono::steady_clock::now();
  Reload();
  for (int i = 0; i < kClients; ++i) {
    ASSERT_THAT(events_.Next(), testing::Optional(HasSubstr("not taken any more"))) << i;
  }
  EXPECT_GE(std::chrono::steady_clock::now() - began,
            (kClients - 1) * ConnectionGroup::kRecheckPause);
}

// The files change just as it is made: it has the old ones, and is not in its group yet.
TEST_F(TrustTest, ARevocationCountsForAConnectionThatIsJustBeginning) {
  OpenWithTls();
  const auto keyring = *tls::Keyring::Open(Make(auth::Role::kReadWrite, "ada"));
  const auto stranger = std::make_shared<Stranger>(HelloOfClient(), nullptr);
  const auto connection = std::make_shared<Connection>(
      &loop_, &group_, stranger, Connection::Options{.credentials = keyring->current()});
  ASSERT_TRUE(tls::Revoke(dir_, dir_ + "/1").ok());
  std::filesystem::copy(dir_ + "/" + tls::kRevokedFile, dir_ + "/ada");
  ASSERT_THAT(keyring->Refresh(), HasSubstr("count from now on"));
  group_.Recheck(keyring->current());
  RunOn(&loop_, [&] {
    connection->Dial({"127.0.0.1", port_}, std::chrono::seconds(5), std::chrono::seconds(5));
    connection->RecheckIfOutdated(*keyring);
  });
  EXPECT_THAT(stranger->answer.Next()->message(), HasSubstr("not taken any more"));
}

// [node.bounded]
TEST_F(TrustTest, ConnectionsOfACrowdKeepNothingOfWhatTheyHaveEncrypted) {
  OpenWithTls();
  const auto credentials = tls::Credentials::Load(Make(auth::Role::kReadWrite, "ada")).value();
  std::deque<RawTls> clients;
  while (clients.size() <= kFewClients) {
    RawTls& client = clients.emplace_back(listener_->port(), *credentials);
    client.socket.Write(client.Seal(FrameType::kHello, HelloOfClient()));
    client.socket.ReadBytes();
  }
  constexpr std::size_t kValueBytes = 60'000;
  proto::Response response;
  response.mutable_got()->add_entries()->set_value(std::string(kValueBytes, 'v'));
  const std::size_t before = HeapBytes();
  for (RawTls& client : clients) {
    client.socket.Write(client.Seal(FrameType::kRequest, proto::Request()));
    const IncomingRequest request = *within_.requests.Next();
    request.responder->Send(request.request_id, response);
    for (std::size_t bytes = 0; bytes < kValueBytes;) {
      const std::size_t more = client.socket.ReadBytes().size();
      ASSERT_GT(more, 0U);
      bytes += more;
    }
  }
  EXPECT_TRUE(Eventually([&] { return HeapBytes() < before + clients.size() * 10'000; }))
      << (HeapBytes() - before) / clients.size();
}

TEST_F(TrustTest, TokensEndWithTheKeyThatSignedThem) {
  ASSERT_TRUE(tls::MakeTokenKey(dir_ + "/1", "issuer").ok());
  OpenWithTls();
  RawTls bob(listener_->port(), **tls::Credentials::Load(Make(auth::Role::kReadWrite, "ada")));
  bob.socket.Write(bob.Seal(FrameType::kHello, HelloOfClient(TokenOf("bob"))));
  const auto is_served = [&] {
    bob.socket.Write(bob.Seal(FrameType::kRequest, proto::Request()));
    return within_.requests.Next().has_value();
  };
  ASSERT_TRUE(is_served());
  ASSERT_TRUE(tls::MakeTokenKey(dir_ + "/1", "another").ok());
  Reload();
  ASSERT_TRUE(is_served());
  const std::string keys = dir_ + "/1/" + tls::kTokenKeysDir;
  std::filesystem::rename(keys + "/another.pem", keys + "/issuer.pem");  // The name is the same.
  Reload();
  EXPECT_THAT(events_.Next(), testing::Optional(HasSubstr("not taken any more")));
}

TEST_F(TrustTest, ANextTokenThatIsNotTakenIsToldOf) {
  ASSERT_TRUE(tls::MakeTokenKey(dir_ + "/1", "issuer").ok());
  OpenWithTls();
  const auto credentials = tls::Credentials::Load(Make(auth::Role::kReadWrite, "ada")).value();
  RawTls bob(listener_->port(), *credentials);
  bob.socket.Write(bob.Seal(FrameType::kHello, HelloOfClient(TokenOf("bob"))));
  bob.socket.Write(bob.Seal(FrameType::kHello, HelloOfClient("no token")));
  ASSERT_THAT(events_.Next(), testing::Optional(HasSubstr("the next token of bob")));
  bob.socket.Write(bob.Seal(FrameType::kRequest, proto::Request()));
  const std::optional<IncomingRequest> request = within_.requests.Next();
  ASSERT_TRUE(request) << "the token of before still holds";
  EXPECT_EQ(request->who->name, "bob");
  const std::string endless(limits::kFrameBeforeHandshakeMax, 'x');
  bob.socket.Write(bob.Seal(FrameType::kHello, HelloOfClient(endless)));
  EXPECT_THAT(events_.Next(), testing::Optional(HasSubstr("at most 8 KiB")));
}

// 10,000 connections that each renew a token once a second took a whole loop.
TEST_F(TrustTest, NobodyWaitsWhileTheTokenOfAnotherIsChecked) {
  ASSERT_TRUE(tls::MakeTokenKey(dir_ + "/1", "issuer").ok());
  OpenWithTls();
  const auto credentials = tls::Credentials::Load(Make(auth::Role::kReadWrite, "ada")).value();
  const auto ask = [](RawTls* client, std::uint32_t shard) {
    proto::Request request;
    request.set_shard(shard);
    return client->Seal(FrameType::kRequest, request);
  };
  RawTls ada(listener_->port(), *credentials);
  RawTls bob(listener_->port(), *credentials);
  ada.socket.Write(ada.Seal(FrameType::kHello, HelloOfClient()));
  ada.socket.Write(ask(&ada, 1));
  ASSERT_TRUE(within_.requests.Next());
  for (const char* what : {"the first token", "the next one"}) {
    const std::string hello = bob.Seal(FrameType::kHello, HelloOfClient(TokenOf("bob")));
    RunOn(&loop_, [&] {  // The loop finds both at once.
      bob.socket.Write(hello + ask(&bob, 2));
      ada.socket.Write(ask(&ada, 1));
    });
    for (const char* name : {"ada", "bob"}) {
      const std::optional<IncomingRequest> request = within_.requests.Next();
      ASSERT_TRUE(request) << what;
      EXPECT_EQ(request->who->name, name) << what;
    }
  }
}

TEST_F(TrustTest, ClientsHaveANameOrAreSentAway) {
  OpenWithTls();
  const std::string ada = Make(auth::Role::kReadOnly, "ada");
  EXPECT_TRUE(Ask(HelloOfClient(), ada).ok());
  EXPECT_THAT(Ask(HelloOfClient()).message(), HasSubstr("come with TLS"));
  EXPECT_EQ(Ask(HelloOfClient("no token"), ada).code(), Code::kUnauthenticated);
  for (const char* file : {tls::kCertificateFile, tls::kKeyFile}) {
    std::filesystem::remove(ada + "/" + file);
  }
  EXPECT_THAT(Ask(HelloOfClient(), ada).message(), HasSubstr("neither a certificate nor a token"));
}

TEST_F(TrustTest, ATokenStandsForACertificate) {
  ASSERT_TRUE(tls::MakeTokenKey(dir_ + "/1", "issuer").ok());
  ASSERT_TRUE(std::filesystem::exists(dir_ + "/1/token-keys/issuer.pem"));
  OpenWithTls();
  const std::string ada = Make(auth::Role::kReadOnly, "ada");
  for (const char* file : {tls::kCertificateFile, tls::kKeyFile}) {
    std::filesystem::remove(ada + "/" + file);
  }
  const std::string token = TokenOf("visitor");
  EXPECT_TRUE(Ask(HelloOfClient(token), ada).ok());
  EXPECT_FALSE(Ask(HelloOfClient(token.substr(0, token.size() - 2)), ada).ok());
}

// Other authorities than ours let every workload listen, and it may get the address of a node.
TEST_F(TrustTest, ATokenIsShownToNodesOnly) {
  const std::string eve = Make(auth::Role::kGuest, "eve");
  {
    const std::string path = eve + "/" + tls::kCertificateFile;
    const tls::Bio in(BIO_new_file(path.c_str(), "r"));
    const tls::Bio key_in(BIO_new_file((dir_ + "/" + tls::kCaKeyFile).c_str(), "r"));
    const tls::Certificate own(PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr));
    const tls::Key key(PEM_read_bio_PrivateKey(key_in.get(), nullptr, nullptr, nullptr));
    X509_EXTENSION_free(
        X509_delete_ext(own.get(), X509_get_ext_by_NID(own.get(), NID_ext_key_usage, -1)));
    X509_sign(own.get(), key.get(), EVP_sha256());
    PEM_write_bio_X509(tls::Bio(BIO_new_file(path.c_str(), "w")).get(), own.get());
  }
  Open({.keyring = *tls::Keyring::Open(eve)});
  int shown = 0;
  Channel::Options options;
  options.keyring = *tls::Keyring::Open(Make(auth::Role::kReadWrite, "ada"));
  options.token = [&shown] { return std::to_string(++shown); };
  EXPECT_THAT(Call(std::move(options)).message(), HasSubstr("has the certificate of"));
  EXPECT_EQ(shown, 0);
}

// The run: two clusters trust the same authorities. A node of one takes an address of the other,
// and is shown the tokens and the writes of its clients.
TEST_F(TrustTest, AClientSaysNothingToANodeOfAnotherCluster) {
  const std::string bank = dir_ + "/bank";
  const std::string ada = bank + "/ada";
  const std::chrono::hours life(1);
  ASSERT_TRUE(tls::MakeAuthority(bank, "bank", life).ok());
  ASSERT_TRUE(tls::MakeCertificate(bank, ada, {.name = "ada"}, life).ok());
  const std::string node = Make(auth::Role::kNode, "1");
  std::ofstream(ada + "/" + tls::kCaFile, std::ios::app)
      << *tls::ReadFile(dir_ + "/" + tls::kCaFile);
  std::ofstream(node + "/" + tls::kCaFile, std::ios::app)
      << *tls::ReadFile(bank + "/" + tls::kCaFile);
  Open({.keyring = *tls::Keyring::Open(node)});
  Channel::Options options;
  options.keyring = *tls::Keyring::Open(ada);
  // An honest node would refuse, too. Its words would follow "says:".
  const std::string address = "127.0.0.1:" + std::to_string(port_);
  EXPECT_EQ(Call(options).message(),
            address + ": the client's certificate is for cluster 'bank', this is 'shop'");
  ASSERT_TRUE(tls::MakeTokenKey(bank, "issuer").ok());
  options.token = [&bank] {
    return tls::MintTokenBy(bank + "/issuer.key", {.cluster = "bank", .name = "ada"}).value();
  };
  EXPECT_EQ(Call(options).message(),
            address + ": the token is for another cluster (`aud`); this is 'shop'");
  options.cluster_id = ClusterId{1, 2};
  EXPECT_EQ(Call(options).code(), Code::kWrongCluster) << "its nodes may be elsewhere by now";
}

TEST_F(TrustTest, WithoutTlsASecretTellsNodesFromStrangers) {
  const auto secret_of = [this](const std::string& name, char byte) {
    EXPECT_TRUE(tls::WriteNewFile(dir_ + "/" + name, std::string(32, byte), true).ok());
    return std::make_shared<const tls::Secret>(*tls::Secret::Load(dir_ + "/" + name));
  };
  const auto secret = secret_of("secret", 's');
  Open({.secret = secret});
  proto::Hello hello = HelloOfNode(2);
  EXPECT_THAT(Ask(hello).message(), HasSubstr("have a secret"));
  const tls::Nonce nonce = tls::DrawNonce();
  hello.set_nonce(nonce.data(), nonce.size());
  EXPECT_TRUE(Ask(hello, "", secret).ok());
  EXPECT_EQ(Ask(hello, "", secret_of("other", 'o')).code(), Code::kUnauthenticated);
  EXPECT_EQ(Ask(hello).code(), Code::kUnauthenticated) << "an empty proof";
  EXPECT_TRUE(Ask(HelloOfClient()).ok()) << "clients are asked nothing";

  std::string proof;
  for (const bool is_replayed : {false, true}) {
    RawSocket socket(listener_->port());
    socket.WriteFrame(FrameType::kHello, 0, hello);
    const std::string said = hello.SerializeAsString() + socket.ReadPayload();
    if (!is_replayed) {
      wire::AppendFrame(&proof, FrameType::kProof, 0, secret->Prove(kDialer, said));
    }
    socket.Write(proof);
    EXPECT_EQ(socket.ReadPayload().contains("another secret"), is_replayed);
  }
}

TEST_F(TrustTest, WhileAClusterIsSwitchedOverBothAreTaken) {
  Open({.keyring = *tls::Keyring::Open(Make(auth::Role::kNode, "1")),
        .plain_clients = true,
        .unproved_peers = true});
  EXPECT_TRUE(Ask(HelloOfNode(2)).ok());
  EXPECT_TRUE(Ask(HelloOfClient()).ok());
  EXPECT_TRUE(Ask(HelloOfNode(2), Make(auth::Role::kNode, "2")).ok());
  EXPECT_EQ(Ask(HelloOfNode(2), Make(auth::Role::kNode, "3")).code(), Code::kUnauthenticated);
}

// The run: a thousand clients each read 8 MiB, and fall silent. No budget counts what was written.
TEST_F(TrustTest, AnIdleConnectionDoesNotKeepItsLastWrite) {
  OpenWithTls();
  Connection::Options options;
  options.credentials = *tls::Credentials::Load(Make(auth::Role::kOperator, "ada"));
  const auto client = std::make_shared<Stranger>(HelloOfClient(), nullptr);
  const auto connection = std::make_shared<Connection>(&loop_, &group_, client, options);
  RunOn(&loop_, [&] { connection->Dial({"127.0.0.1", port_}, kPatience, kPatience); });
  ASSERT_TRUE(client->answer.Next().value().ok());
  proto::Request put;
  put.mutable_write()->add_operations()->set_value(std::string(limits::kValueMax, 'v'));
  const std::size_t before = HeapBytes();
  ASSERT_EQ(connection->Send(FrameType::kRequest, 1, put), Sent::kQueued);
  ASSERT_TRUE(within_.requests.Next().has_value());
  EXPECT_LT(RunOn(&loop_, HeapBytes), before + limits::kValueMax / 2);
}

}  // namespace
}  // namespace ringfort::net
