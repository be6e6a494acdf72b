// Two handlers, one after the other on one connection: a stranger, who becomes a peer or a client
// (client_session.cc).
#include "net/server_session.h"

#include <optional>
#include <utility>

#include "base/hash.h"
#include "net/address.h"
#include "net/asio.h"
#include "net/client_session.h"
#include "net/connection.h"
#include "net/session_end.h"
#include "wire/id_codec.h"

namespace ringfort::net {
namespace {

using Kind = CloseReason::Kind;

/// What answers a hello.
struct Welcome {
  /// Empty: no secret is to be proved.
  std::string proof;
  std::string reply;

  void SendOn(Connection* connection) const {
    connection->set_handshake_done();
    // The outbox is empty, so both are always taken.
    if (!proof.empty()) static_cast<void>(connection->Send(wire::FrameType::kProof, 0, proof));
    static_cast<void>(connection->Send(wire::FrameType::kHelloReply, 0, reply));
  }
};

/// Says goodbye and reports it.
void Refuse(ListenerShared* shared, Connection* connection, Status why) {
  if (why.code() != Code::kCancelled) {
    shared->hooks.on_event("refused the connection from " + connection->remote() + ": " +
                           why.ToString());
  }
  connection->SayGoodbye(std::move(why));
}

// --- A peer --------------------------------------------------------------------------------------

/// Of a node that has proved who it is. On the gate's loop [liveness.inbox].
class PeerSession final : public Connection::Handler {
 public:
  PeerSession(ListenerShared* shared, PeerHello hello, Welcome welcome)
      : shared_(shared), hello_(std::move(hello)), welcome_(std::move(welcome)) {}

  void OnOpen(const std::shared_ptr<Connection>& connection) override;
  void OnFrames(std::span<const wire::Frame> frames) override;
  void OnClosed(const CloseReason& reason) override;

 private:
  ListenerShared* const shared_;
  const PeerHello hello_;
  const Welcome welcome_;
  std::shared_ptr<Connection> connection_;
  /// 0: it was refused.
  PeerGate::Admission admission_ = 0;
};

void PeerSession::OnOpen(const std::shared_ptr<Connection>& connection) {
  connection_ = connection;
  Count(&shared_->counters.open_connections);
  // The credentials may have changed while it moved.
  if (connection->encrypted())
    connection->CloseUnlessTakenBy(*shared_->hooks.trust.keyring->current());
  if (connection->closed()) return;
  const Result<PeerGate::Admission> admission = shared_->hooks.peers->Admit(hello_, connection);
  if (!admission.ok()) {
    if (admission.status().code() == kOldCopy) Count(&shared_->counters.closed_old_boot);
    return Refuse(shared_, connection.get(), admission.status());
  }
  admission_ = *admission;
  connection->set_trusted();
  welcome_.SendOn(connection.get());
}

void PeerSession::OnFrames(std::span<const wire::Frame> frames) {
  for (const wire::Frame& frame : frames) {
    if (frame.type == wire::FrameType::kGoodbye) {
      return connection_->SayGoodbye(Status(Code::kCancelled, "the peer said goodbye"));
    }
    if (frame.type != wire::FrameType::kPeer) {
      return connection_->SayGoodbye(UnexpectedFrame(frame.type, "a peer"));
    }
    shared_->hooks.peers->OnPeerMessage(hello_, admission_, frame.payload);
  }
}

void PeerSession::OnClosed(const CloseReason& reason) {
  if (connection_ == nullptr) return;  // Never opened: the listener is stopping.
  if (admission_ != 0) {
    // Not inside the gate's own call. It outlives the listener, and what its loop was handed.
    connection_->loop()->Post([gate = shared_->hooks.peers, hello = hello_, admitted = admission_] {
      gate->OnPeerClosed(hello, admitted);
    });
  }
  shared_->counters.open_connections.fetch_sub(1, std::memory_order_relaxed);
  CountEnd(shared_, connection_->remote(), reason);
}

// --- A stranger ----------------------------------------------------------------------------------

class Unidentified final : public Connection::Handler,
                           public std::enable_shared_from_this<Unidentified> {
 public:
  explicit Unidentified(ListenerShared* shared) : shared_(shared) {}

  void OnOpen(const std::shared_ptr<Connection>& connection) override;
  void OnFrames(std::span<const wire::Frame> frames) override;
  void OnClosed(const CloseReason& reason) override;

 private:
  void Refuse(Status why) { net::Refuse(shared_, connection_.get(), std::move(why)); }
  void RefuseUntrusted(Status why);
  void TakeHello(const wire::Frame& frame);
  void TakeProof(const wire::Frame& frame);
  void TakeClient(proto::Hello hello, const LocalIdentity& local);
  void OnJudged(const LocalIdentity& local, Judged who);
  void WelcomeClient(const LocalIdentity& local, std::shared_ptr<const auth::Identity> who);
  void TakePeer(const PeerHello& hello, const LocalIdentity& local);
  [[nodiscard]] Welcome WelcomeOf(const LocalIdentity& local, proto::Hello::Role to) const;

  ListenerShared* const shared_;
  std::shared_ptr<Connection> connection_;
  std::shared_ptr<Place> place_;
  /// Of a node that is to prove that it has the secret: its hello, and what was said so far.
  std::optional<PeerHello> challenged_;
  std::string said_;
  /// The cluster that a client named while the node was in none.
  ClusterId unchecked_;
};

void Unidentified::OnOpen(const std::shared_ptr<Connection>& connection) {
  connection_ = connection;
  Count(&shared_->counters.open_connections);
  place_ = shared_->places.Enter(connection, NetworkNumber(connection->remote()),
                                 connection->loop()->Now());
  connection_->SetDeadline(shared_->options.handshake_timeout,
                           {Code::kDeadlineExceeded,
                            "no hello came in time; only Ringfort's clients and nodes may dial "
                            "this port"});
}

void Unidentified::OnFrames(std::span<const wire::Frame> frames) {
  const wire::Frame& frame = frames.front();
  if (frame.type == wire::FrameType::kHello && !challenged_) {
    TakeHello(frame);
  } else if (frame.type == wire::FrameType::kProof && challenged_) {
    TakeProof(frame);
  } else {
    connection_->SayGoodbye(
        UnexpectedFrame(frame.type, "a connection that has not said who it is"));
  }
}

void Unidentified::TakeHello(const wire::Frame& frame) {
  proto::Hello hello;
  if (!hello.ParseFromArray(frame.payload.data(), static_cast<int>(frame.payload.size()))) {
    connection_->SayGoodbye(CloseReason{
        Kind::kMalformed,
        {Code::kInvalidArgument, "the hello cannot be read; use programs of one release"}});
    return;
  }
  const LocalIdentity local = shared_->hooks.identity();
  if (Status status = CheckHello(hello, local); !status.ok()) {
    Count(status.code() == Code::kWrongCluster ? &shared_->counters.closed_wrong_cluster
                                               : &shared_->counters.closed_malformed);
    Refuse(std::move(status));
    return;
  }
  if (hello.role() != proto::Hello::PEER) return TakeClient(std::move(hello), local);
  bool challenge = false;
  const Status judged =
      JudgePeer(shared_->hooks.trust, *connection_, hello, local.cluster_name, &challenge);
  if (!judged.ok()) return RefuseUntrusted(judged);
  const Result<PeerHello> peer = DecodePeerHello(hello);
  if (!peer.ok()) {
    Refuse(peer.status());
    return;
  }
  if (!challenge) return TakePeer(*peer, local);
  const tls::Nonce nonce = tls::DrawNonce();
  challenged_ = *peer;
  said_ = std::string(frame.payload) + std::string(nonce.data(), nonce.size());
  // The outbox is empty, so it is always taken.
  static_cast<void>(
      connection_->Send(wire::FrameType::kChallenge, 0, std::string(nonce.data(), nonce.size())));
}

void Unidentified::TakeProof(const wire::Frame& frame) {
  if (!shared_->hooks.trust.secret->IsProof(frame.payload, kDialer, said_)) {
    return RefuseUntrusted({Code::kUnauthenticated,
                            "the node that dials has another secret than this one (give all nodes "
                            "the same --cluster_secret=FILE)"});
  }
  TakePeer(*challenged_, shared_->hooks.identity());
}

void Unidentified::TakeClient(proto::Hello hello, const LocalIdentity& local) {
  if (local.cluster_id.empty()) {  // CheckHello has read it.
    unchecked_ = *wire::DecodeId<ClusterId>(hello.cluster_id(), "a cluster id");
  }
  if (hello.token().empty() || !connection_->encrypted()) {  // No signature is checked.
    return OnJudged(local,
                    JudgeClient(shared_->hooks.trust, *connection_, hello, local.cluster_name));
  }
  connection_->Pause();
  JudgeClientOffLoop(shared_, connection_, std::move(hello),
                     [self = shared_from_this(), connection = connection_, local](Judged who) {
                       self->OnJudged(local, std::move(who));
                       connection->Resume();
                     });
}

void Unidentified::OnJudged(const LocalIdentity& local, Judged who) {
  if (connection_ == nullptr) return;  // It has ended meanwhile.
  if (!who.ok()) return RefuseUntrusted(who.status());
  WelcomeClient(local, *std::move(who));
}

void Unidentified::WelcomeClient(const LocalIdentity& local,
                                 std::shared_ptr<const auth::Identity> who) {
  const std::uint64_t from =
      who == nullptr ? NetworkNumber(connection_->remote()) : Hash64(who->name);
  const std::uint32_t most = shared_->options.rate_limits.connections;
  const std::optional<Place::Kind> kind =
      shared_->places.MakeClient(place_, from, most > 0 && shared_->HasLimits(who.get()) ? most : 0,
                                 connection_->loop()->Now());
  if (connection_ == nullptr) return;  // Its own place was needed, or it was closed meanwhile.
  if (!kind) {
    Count(&shared_->counters.closed_too_many);
    Status limited(Code::kOverloaded,
                   "this client has as many connections to the node as it may, " +
                       std::to_string(most) +
                       " (share one client between threads, or raise --client_connections)");
    return connection_->SayGoodbye(limited.set_retry_after(NoPlace().retry_after()));
  }
  if (kind == Place::Kind::kNone) {
    Count(&shared_->counters.closed_too_many);
    connection_->SayGoodbye(NoPlace());
    return;
  }
  Count(&shared_->counters.client_connections);
  const std::shared_ptr<Connection> connection = std::exchange(connection_, nullptr);
  auto session = MakeClientSession(shared_, connection, place_, *kind, std::move(who), unchecked_);
  WelcomeOf(local, proto::Hello::CLIENT).SendOn(connection.get());
  connection->set_handler(std::move(session));
  connection->Flush();  // Not behind the client's other connections.
}

void Unidentified::TakePeer(const PeerHello& hello, const LocalIdentity& local) {
  connection_->MoveTo(
      shared_->hooks.peers->control_loop(),
      std::make_shared<PeerSession>(shared_, hello, WelcomeOf(local, proto::Hello::PEER)));
}

Welcome Unidentified::WelcomeOf(const LocalIdentity& local, proto::Hello::Role to) const {
  std::string reply = MakeHelloReply(local, to).SerializeAsString();
  return {challenged_ ? shared_->hooks.trust.secret->Prove(kAcceptor, said_ + reply) : "", reply};
}

void Unidentified::RefuseUntrusted(Status why) {
  CountUntrusted(shared_, connection_->remote());
  Refuse(std::move(why));
}

void Unidentified::OnClosed(const CloseReason& reason) {
  if (connection_ == nullptr) return;  // Never opened: the listener is stopping.
  shared_->places.Leave(place_);
  shared_->counters.open_connections.fetch_sub(1, std::memory_order_relaxed);
  CountEnd(shared_, connection_->remote(), reason);
  connection_ = nullptr;
}

}  // namespace

void BeginSession(ListenerShared* shared, EventLoop* loop, Tcp::socket socket) {
  Connection::Options options;
  options.outbox.bytes_max = shared->options.outbox_bytes_max;
  options.outbox.reserve = &shared->reserve_memory;
  options.traffic = &shared->counters.traffic;
  options.memory = shared->client_memory.get();
  options.clients = &shared->counters.client_connections;
  options.stuck_max = shared->options.stuck_max;
  options.strangers_linger_up_to = shared->options.strangers_linger_up_to;
  const std::shared_ptr<tls::Keyring>& keyring = shared->hooks.trust.keyring;
  if (keyring != nullptr) options.credentials = keyring->current();
  options.handshakes = &shared->handshakes;
  const auto connection = std::make_shared<Connection>(
      loop, &shared->group, std::make_shared<Unidentified>(shared), options);
  connection->Adopt(std::move(socket));
  if (keyring != nullptr) connection->RecheckIfOutdated(*keyring);
}

}  // namespace ringfort::net
