// Three handlers, one after the other on one connection: a stranger, who becomes a client or a
// peer.
#include "net/server_session.h"

#include <algorithm>
#include <mutex>
#include <optional>
#include <utility>

#include "base/hash.h"
#include "base/pace.h"
#include "net/address.h"
#include "net/asio.h"
#include "net/connection.h"
#include "net/slot_table.h"
#include "wire/request_parts.h"
#include "wire/status_codec.h"

namespace ringfort::net {
namespace {

using Kind = CloseReason::Kind;

/// What a client is told to wait before it sends more, when its requests fill what it may have in
/// flight.
constexpr std::chrono::milliseconds kOverloadedWait{20};
/// For so long nothing is read of a client that has used up its allowance: what it sends meanwhile
/// costs nobody anything. Not for longer, or it would take the node for dead.
constexpr Duration kRestLeast = std::chrono::milliseconds(25);
constexpr Duration kRestMost = std::chrono::milliseconds(250);
/// What a request takes beside its bytes.
constexpr std::size_t kRequestBytes = 512;

void Count(std::atomic<std::uint64_t>* counter) {
  counter->fetch_add(1, std::memory_order_relaxed);
}

CloseReason UnexpectedFrame(wire::FrameType type, std::string_view from) {
  return {Kind::kMalformed,
          {Code::kInvalidArgument, "a frame of type " + std::string(wire::FrameTypeName(type)) +
                                       " is not what " + std::string(from) +
                                       " may send now; use programs of one release"}};
}

/// What every one of them does when the connection ends.
void Account(ListenerShared* shared, const std::string& remote, const CloseReason& reason) {
  ListenerCounters& counters = shared->counters;
  switch (reason.kind) {
    case Kind::kMalformed: Count(&counters.closed_malformed); break;
    case Kind::kOversized: Count(&counters.closed_oversized); break;
    case Kind::kTimedOut: Count(&counters.handshake_timeouts); break;
    case Kind::kStuck: Count(&counters.closed_half_frame); break;
    case Kind::kUntrusted: Count(&counters.closed_untrusted); break;
    case Kind::kOwner:
    case Kind::kEnded:
    case Kind::kBroken:
    case Kind::kRefused:
    case Kind::kUnreachable: return;
  }
  shared->hooks.on_event("closed the connection from " + remote + ": " + reason.status.ToString());
}

Status NoPlace() {
  Status overloaded(Code::kOverloaded, "the node has as many clients as it may; try another node");
  return overloaded.set_retry_after(std::chrono::seconds(1));
}

/// Looks at the cluster and changes of it, which must work on a node that is full of clients.
bool IsForOperators(const proto::Request& request) {
  switch (request.body_case()) {
    case proto::Request::kGetMap:
    case proto::Request::kGetNodeStatus:
    case proto::Request::kMeta:
    case proto::Request::kRecoverShard:
    case proto::Request::kDiscardVoid: return true;
    default: return false;
  }
}

// --- A client ------------------------------------------------------------------------------------

class ClientSession final : public Connection::Handler,
                            public Responder,
                            public std::enable_shared_from_this<ClientSession> {
 public:
  ClientSession(ListenerShared* shared, std::shared_ptr<Connection> connection,
                std::shared_ptr<Place> place, Place::Kind kind,
                std::shared_ptr<const auth::Identity> who)
      : shared_(shared),
        who_(std::move(who)),
        place_(std::move(place)),
        is_operator_(kind == Place::Kind::kOperator),
        in_flight_max_(shared->options.in_flight_max),
        in_flight_bytes_max_(shared->options.in_flight_bytes_max),
        connection_(std::move(connection)),
        address_(NetworkNumber(connection_->remote())),
        in_flight_memory_(&shared->client_memory) {
    const bool is_limited = who_ == nullptr || who_->role < auth::Role::kOperator;
    if (is_limited) {
      allowance_ = shared->allowances.Of(
          who_ == nullptr ? "at " + std::to_string(address_) : auth::UriOf(*who_),
          connection_->loop()->Now());
    }
  }

  void OnOpen(const std::shared_ptr<Connection>& /*connection*/) override {}
  void OnFrames(std::span<const wire::Frame> frames) override;
  void OnPassedOver(std::uint64_t request_id) override;
  void OnClosed(const CloseReason& reason) override;
  void Send(std::uint64_t request_id, const proto::Response& response) override;

 private:
  struct InFlight {
    std::uint64_t client_request_id = 0;
    std::size_t bytes = 0;
    /// It counts as a scan of this client.
    bool is_scan = false;
  };

  void TakeRequest(const wire::Frame& frame);
  /// Reads on when the client may ask again.
  void RestWhileOverLimit();
  /// Another token. One that is not taken changes nothing: the client hears it by the next request
  /// for which the old one is no good any more. Says why the connection ends, if it does.
  std::optional<CloseReason> TakeHello(const wire::Frame& frame);
  /// None when the client has as much in flight as it may.
  std::optional<std::uint64_t> Enter(const wire::Frame& frame, bool is_scan);
  void Refuse(std::uint64_t client_request_id, const Status& why);
  /// There is no room for a large answer: a small one is sent all the same, instead of another an
  /// error.
  void SendLittle(std::uint64_t client_request_id, const proto::Response& response);

  ListenerShared* const shared_;
  /// Of the loop's thread.
  std::shared_ptr<const auth::Identity> who_;
  const std::shared_ptr<Place> place_;
  const bool is_operator_;
  const std::size_t in_flight_max_;
  const std::size_t in_flight_bytes_max_;
  const std::shared_ptr<Connection> connection_;
  const std::uint64_t address_;
  /// Each costs the loop a signature.
  Pace renewals_{4, std::chrono::seconds(1)};
  /// Null: there is no limit.
  std::shared_ptr<Allowance> allowance_;
  const std::shared_ptr<std::atomic<bool>> caller_left_ =
      std::make_shared<std::atomic<bool>>(false);
  /// Of the loop's thread; kept for its memory.
  std::vector<IncomingRequest> batch_;

  std::mutex mutex_;
  // With mutex_.
  SlotTable<InFlight> in_flight_;
  std::size_t in_flight_bytes_ = 0;
  BudgetShare in_flight_memory_;
};

void ClientSession::OnFrames(std::span<const wire::Frame> frames) {
  std::optional<CloseReason> end;
  for (const wire::Frame& frame : frames) {
    if (frame.type == wire::FrameType::kGoodbye) {
      end = CloseReason{Kind::kOwner, {Code::kCancelled, "the client said goodbye"}};
    } else if (frame.type == wire::FrameType::kHello && who_ != nullptr) {
      end = TakeHello(frame);
    } else if (frame.type != wire::FrameType::kRequest) {
      end = UnexpectedFrame(frame.type, "a client");
    } else {
      TakeRequest(frame);
    }
    if (end) break;
  }
  if (!batch_.empty()) {
    shared_->counters.requests.fetch_add(batch_.size(), std::memory_order_relaxed);
    shared_->hooks.requests->OnRequests(batch_);
    batch_.clear();
  }
  if (end) return connection_->SayGoodbye(*std::move(end));
  if (allowance_ != nullptr) RestWhileOverLimit();
}

void ClientSession::RestWhileOverLimit() {
  EventLoop* const loop = connection_->loop();
  const Duration wait = allowance_->WaitOfNext(loop->Now());
  if (wait <= Duration(0)) return;
  connection_->Pause();
  loop->RunAt(loop->Now() + std::clamp(wait, kRestLeast, kRestMost),
              [connection = connection_] { connection->Resume(); });
}

std::optional<CloseReason> ClientSession::TakeHello(const wire::Frame& frame) {
  const MonotonicTime now = connection_->loop()->Now();
  if (renewals_.WaitOf(address_, now) > Duration(0)) {
    return CloseReason{
        Kind::kUntrusted,
        {Code::kOverloaded, "the client shows token after token (renew it at most once a second)"}};
  }
  renewals_.Count(address_, now);
  proto::Hello hello;
  if (!hello.ParseFromArray(frame.payload.data(), static_cast<int>(frame.payload.size()))) {
    return std::nullopt;
  }
  auto who = JudgeClient(shared_->hooks.trust, *connection_, hello,
                         shared_->hooks.identity().cluster_name);
  if (who.ok() && *who != nullptr) who_ = *std::move(who);
  return std::nullopt;
}

void ClientSession::TakeRequest(const wire::Frame& frame) {
  if (allowance_ != nullptr) {
    const Duration wait = allowance_->Take(frame.payload.size(), connection_->loop()->Now());
    if (wait > Duration(0)) {
      Count(&shared_->counters.requests_limited);
      Status limited(Code::kOverloaded,
                     "this client asks for more than it may in a second (send less at once)");
      return Refuse(frame.request_id,
                    limited.set_retry_after(std::chrono::ceil<std::chrono::milliseconds>(wait)));
    }
  }
  if (!wire::HasFewParts(frame.payload)) {
    Count(&shared_->counters.requests_unreadable);
    Refuse(frame.request_id,
           {Code::kTooLarge, "the request has too many keys or operations; send fewer at once"});
    return;
  }
  IncomingRequest& incoming = batch_.emplace_back();
  if (!incoming.request.ParseFromArray(frame.payload.data(),
                                       static_cast<int>(frame.payload.size()))) {
    batch_.pop_back();
    Count(&shared_->counters.requests_unreadable);
    // The frame was whole, so the stream is sound: only this request is answered with an error.
    Refuse(frame.request_id, {Code::kInvalidArgument,
                              "the request cannot be read; use a client of the cluster's release"});
    return;
  }
  if (is_operator_ && !IsForOperators(incoming.request)) {
    batch_.pop_back();
    Count(&shared_->counters.closed_too_many);
    Refuse(frame.request_id, NoPlace());
    return;
  }
  const bool is_scan = allowance_ != nullptr && incoming.request.has_scan();
  if (is_scan && !allowance_->BeginScan()) {
    batch_.pop_back();
    Count(&shared_->counters.requests_limited);
    Status limited(Code::kOverloaded,
                   "this client has as many scans under way as it may (wait until one has ended)");
    return Refuse(frame.request_id, limited.set_retry_after(kOverloadedWait));
  }
  const std::optional<std::uint64_t> ticket = Enter(frame, is_scan);
  if (!ticket) {
    batch_.pop_back();
    if (is_scan) allowance_->EndScan();
    return OnPassedOver(frame.request_id);
  }
  incoming.request_id = *ticket;
  incoming.caller_left = caller_left_;
  incoming.address = address_;
  incoming.who = who_;
  incoming.responder = shared_from_this();
}

void ClientSession::OnPassedOver(std::uint64_t request_id) {
  Count(&shared_->counters.requests_overloaded);
  Status overloaded(Code::kOverloaded,
                    "too many requests of this connection, or of all clients together, wait for "
                    "an answer; send fewer at once");
  Refuse(request_id, overloaded.set_retry_after(kOverloadedWait));
}

std::optional<std::uint64_t> ClientSession::Enter(const wire::Frame& frame, bool is_scan) {
  const std::lock_guard lock(mutex_);
  if (in_flight_.size() >= in_flight_max_ || in_flight_bytes_ >= in_flight_bytes_max_) {
    return std::nullopt;
  }
  const std::size_t bytes = frame.payload.size() + kRequestBytes;
  if (!in_flight_memory_.Cover(in_flight_bytes_ + bytes)) return std::nullopt;
  in_flight_bytes_ += bytes;
  place_->SetBusy();
  return in_flight_.Insert({frame.request_id, bytes, is_scan});
}

void ClientSession::Refuse(std::uint64_t client_request_id, const Status& why) {
  const Sent sent = connection_->SendReserved(wire::FrameType::kResponse, client_request_id,
                                              wire::ErrorResponse(why));
  if (sent == Sent::kFull) {
    connection_->Close({Code::kOverloaded, "the client does not read its answers"});
  }
}

void ClientSession::Send(std::uint64_t request_id, const proto::Response& response) {
  std::optional<InFlight> request;
  {
    const std::lock_guard lock(mutex_);
    request = in_flight_.Take(request_id);
    if (!request) return;
    in_flight_bytes_ -= request->bytes;
    in_flight_memory_.Cover(in_flight_bytes_);
    if (in_flight_.size() == 0) place_->SetIdle(connection_->loop()->Now());
  }
  if (request->is_scan) allowance_->EndScan();
  switch (connection_->Send(wire::FrameType::kResponse, request->client_request_id, response)) {
    case Sent::kQueued:
    case Sent::kClosed: return;
    case Sent::kTooLarge:
      Refuse(request->client_request_id,
             {Code::kTooLarge, "the answer is over the limit of a frame; ask for less at once"});
      return;
    case Sent::kFull: SendLittle(request->client_request_id, response); return;
  }
}

// What a write led to must be told; what a read found may be asked for again.
void ClientSession::SendLittle(std::uint64_t client_request_id, const proto::Response& response) {
  const Sent sent =
      connection_->SendReserved(wire::FrameType::kResponse, client_request_id, response);
  if (sent == Sent::kQueued || sent == Sent::kClosed) return;
  Count(&shared_->counters.requests_overloaded);
  Status overloaded(Code::kOverloaded,
                    "answers that were not read yet fill the memory; ask for less at once",
                    response.has_meta() ? Effect::kUnknown : Effect::kNotApplied);
  Refuse(client_request_id, overloaded.set_retry_after(kOverloadedWait));
}

void ClientSession::OnClosed(const CloseReason& reason) {
  caller_left_->store(true, std::memory_order_relaxed);
  {
    // Answers that are due may come when the budget is no more: they find nothing.
    const std::lock_guard lock(mutex_);
    in_flight_memory_.Leave();
    for (const InFlight& request : in_flight_.TakeAll()) {
      if (request.is_scan) allowance_->EndScan();
    }
  }
  shared_->places.Leave(place_);
  shared_->counters.client_connections.fetch_sub(1, std::memory_order_relaxed);
  shared_->counters.open_connections.fetch_sub(1, std::memory_order_relaxed);
  if (reason.kind == Kind::kOwner && reason.status.code() == Code::kOverloaded) {
    Count(&shared_->counters.closed_slow_reader);
    shared_->hooks.on_event("closed the connection from " + connection_->remote() + ": " +
                            reason.status.ToString());
  }
  Account(shared_, connection_->remote(), reason);
}

// --- A peer --------------------------------------------------------------------------------------

class PeerSession final : public Connection::Handler,
                          public std::enable_shared_from_this<PeerSession> {
 public:
  PeerSession(ListenerShared* shared, std::shared_ptr<Connection> connection,
              const PeerHello& hello, PeerGate::Admission admission)
      : shared_(shared), connection_(std::move(connection)), hello_(hello), admission_(admission) {}

  void OnOpen(const std::shared_ptr<Connection>& /*connection*/) override {}
  void OnFrames(std::span<const wire::Frame> frames) override;
  void OnClosed(const CloseReason& reason) override;

 private:
  void HandOver(std::span<const wire::Frame> frames) const {
    for (const wire::Frame& frame : frames) {
      shared_->hooks.peers->OnPeerMessage(hello_, admission_, frame.payload);
    }
  }

  ListenerShared* const shared_;
  const std::shared_ptr<Connection> connection_;
  const PeerHello hello_;
  const PeerGate::Admission admission_;
};

/// The gate outlives the listener, and what its loop was handed before it ended.
void TellClosed(PeerGate* gate, const PeerHello& hello, PeerGate::Admission admission) {
  gate->control_loop()->Post([gate, hello, admission] { gate->OnPeerClosed(hello, admission); });
}

void PeerSession::OnFrames(std::span<const wire::Frame> frames) {
  std::size_t good = 0;
  while (good < frames.size() && frames[good].type == wire::FrameType::kPeer) ++good;
  std::optional<CloseReason> end;
  if (good < frames.size() && frames[good].type == wire::FrameType::kGoodbye) {
    end = CloseReason{Kind::kOwner, {Code::kCancelled, "the peer said goodbye"}};
  } else if (good < frames.size()) {
    end = UnexpectedFrame(frames[good].type, "a peer");
  }
  const std::span<const wire::Frame> messages = frames.first(good);
  EventLoop* control = shared_->hooks.peers->control_loop();
  if (messages.empty() || control == connection_->loop()) {
    HandOver(messages);
  } else {
    // The other loop reads the messages where they lie: nothing is copied, and no more than one
    // read's worth waits there, for this connection stands still meanwhile.
    connection_->Pause();
    control->Post([self = shared_from_this(), messages] {
      self->HandOver(messages);
      self->connection_->Resume();
    });
  }
  if (end) connection_->SayGoodbye(*std::move(end));
}

void PeerSession::OnClosed(const CloseReason& reason) {
  TellClosed(shared_->hooks.peers, hello_, admission_);
  shared_->counters.open_connections.fetch_sub(1, std::memory_order_relaxed);
  Account(shared_, connection_->remote(), reason);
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
  /// Refuses with a Goodbye and reports it.
  void Refuse(Status why);
  void RefuseUntrusted(Status why);
  void TakeHello(const wire::Frame& frame);
  void TakeProof(const wire::Frame& frame);
  void WelcomeClient(const LocalIdentity& local, std::shared_ptr<const auth::Identity> who);
  /// Answers the hello; the connection is the next handler's from now on.
  void Welcome(const LocalIdentity& local, proto::Hello::Role to,
               std::shared_ptr<Connection::Handler> next);
  /// Asks the gate, on its loop, while the connection stands still.
  void AskGate(const PeerHello& hello, const LocalIdentity& local);
  void OnDecided(const PeerHello& hello, const LocalIdentity& local,
                 const Result<PeerGate::Admission>& admission);

  ListenerShared* const shared_;
  std::shared_ptr<Connection> connection_;
  std::shared_ptr<Place> place_;
  /// Of a node that is to prove that it has the secret: its hello, and what was said so far.
  std::optional<PeerHello> challenged_;
  std::string said_;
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
  if (hello.role() != proto::Hello::PEER) {
    auto who = JudgeClient(shared_->hooks.trust, *connection_, hello, local.cluster_name);
    if (!who.ok()) return RefuseUntrusted(who.status());
    WelcomeClient(local, *std::move(who));
    return;
  }
  bool challenge = false;
  const Status judged =
      JudgePeer(shared_->hooks.trust, *connection_, hello, local.cluster_name, &challenge);
  if (!judged.ok()) return RefuseUntrusted(judged);
  const Result<PeerHello> peer = DecodePeerHello(hello);
  if (!peer.ok()) {
    Refuse(peer.status());
    return;
  }
  if (!challenge) return AskGate(*peer, local);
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
  AskGate(*challenged_, shared_->hooks.identity());
}

void Unidentified::WelcomeClient(const LocalIdentity& local,
                                 std::shared_ptr<const auth::Identity> who) {
  const std::uint64_t from =
      who == nullptr ? NetworkNumber(connection_->remote()) : auth::NumberOf(*who);
  const Place::Kind kind = shared_->places.MakeClient(place_, from, connection_->loop()->Now());
  if (connection_ == nullptr) return;  // Its own place was needed, or it was closed meanwhile.
  if (kind == Place::Kind::kNone) {
    Count(&shared_->counters.closed_too_many);
    connection_->SayGoodbye(NoPlace());
    return;
  }
  Count(&shared_->counters.client_connections);
  Welcome(local, proto::Hello::CLIENT,
          std::make_shared<ClientSession>(shared_, connection_, place_, kind, std::move(who)));
}

void Unidentified::AskGate(const PeerHello& hello, const LocalIdentity& local) {
  connection_->Pause();
  // Held while it stands still, as is what is shared: the listener waits for Resume().
  shared_->hooks.peers->control_loop()->Post([self = shared_from_this(), connection = connection_,
                                              hello, local] {
    Result<PeerGate::Admission> admission = self->shared_->hooks.peers->Admit(hello, connection);
    connection->loop()->Post([self, connection, hello, local, admission = std::move(admission)] {
      self->OnDecided(hello, local, admission);
      connection->Resume();
    });
  });
}

void Unidentified::OnDecided(const PeerHello& hello, const LocalIdentity& local,
                             const Result<PeerGate::Admission>& admission) {
  if (connection_ == nullptr) {  // It has ended meanwhile.
    if (admission.ok()) TellClosed(shared_->hooks.peers, hello, *admission);
    return;
  }
  if (!admission.ok()) {
    if (admission.status().code() == kOldCopy) Count(&shared_->counters.closed_old_boot);
    Refuse(admission.status());
    return;
  }
  shared_->places.Leave(place_);
  connection_->set_trusted();
  Welcome(local, proto::Hello::PEER,
          std::make_shared<PeerSession>(shared_, connection_, hello, *admission));
}

void Unidentified::Welcome(const LocalIdentity& local, proto::Hello::Role to,
                           std::shared_ptr<Connection::Handler> next) {
  const std::shared_ptr<Connection> connection = std::exchange(connection_, nullptr);
  connection->set_handshake_done();
  std::string reply = MakeHelloReply(local, to).SerializeAsString();
  // The outbox is empty, so both are always taken.
  if (challenged_) {
    static_cast<void>(connection->Send(
        wire::FrameType::kProof, 0, shared_->hooks.trust.secret->Prove(kAcceptor, said_ + reply)));
  }
  static_cast<void>(connection->Send(wire::FrameType::kHelloReply, 0, std::move(reply)));
  connection->set_handler(std::move(next));
}

void Unidentified::RefuseUntrusted(Status why) {
  Count(&shared_->counters.closed_untrusted);
  Refuse(std::move(why));
}

void Unidentified::Refuse(Status why) {
  if (why.code() != Code::kCancelled) {
    shared_->hooks.on_event("refused the connection from " + connection_->remote() + ": " +
                            why.ToString());
  }
  connection_->SayGoodbye(std::move(why));
}

void Unidentified::OnClosed(const CloseReason& reason) {
  if (connection_ == nullptr) return;  // Never opened: the listener is stopping.
  shared_->places.Leave(place_);
  shared_->counters.open_connections.fetch_sub(1, std::memory_order_relaxed);
  Account(shared_, connection_->remote(), reason);
  connection_ = nullptr;
}

}  // namespace

void BeginSession(ListenerShared* shared, EventLoop* loop, Tcp::socket socket) {
  Connection::Options options;
  options.outbox_bytes_max = shared->options.outbox_bytes_max;
  options.traffic = &shared->counters.traffic;
  options.memory = &shared->client_memory;
  options.stuck_max = shared->options.stuck_max;
  const std::shared_ptr<tls::Keyring>& keyring = shared->hooks.trust.keyring;
  if (keyring != nullptr) options.credentials = keyring->current();
  options.handshakes = &shared->handshakes;
  const auto connection = std::make_shared<Connection>(
      loop, &shared->group, std::make_shared<Unidentified>(shared), options);
  connection->Adopt(std::move(socket));
}

}  // namespace ringfort::net
