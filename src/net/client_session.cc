// A request passes the client's allowance, the loop's fair queue and the bounds of memory, in this
// order. While it waits for one of the first two, nothing more is read (decision 0037).
#include "net/client_session.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/pace.h"
#include "net/address.h"
#include "net/client_requester.h"
#include "net/client_responder.h"
#include "net/crowd.h"
#include "net/event_loop.h"
#include "net/session_end.h"
#include "wire/request_parts.h"

namespace ringfort::net {
namespace {

using Kind = CloseReason::Kind;

/// A client that has used up its allowance waits so long at least: then several requests share a
/// sync. And not longer than it waits for an answer before it takes the node for dead, which grows
/// with the request's size (client/tuning.h).
constexpr Duration kRestLeast = std::chrono::milliseconds(25);
constexpr Duration kRestMost = std::chrono::milliseconds(250);
constexpr Duration kRestForAByte = std::chrono::nanoseconds(230);
/// What a request takes beside its bytes.
constexpr std::size_t kRequestBytes = 512;
/// And each of its keys and operations, as protobuf's objects.
constexpr std::size_t kKeyBytes = 128;
constexpr std::size_t kOperationBytes = 320;
/// Of so many requests that came together, the memory is kept for the next ones.
constexpr std::size_t kKeptRequestsMax = 256;

std::size_t BytesOf(const wire::Frame& request) {
  return request.payload.size() + kRequestBytes;
}

std::size_t BytesOfParts(const proto::Request& request) {
  return kKeyBytes * static_cast<std::size_t>(request.get().keys_size()) +
         kOperationBytes * static_cast<std::size_t>(request.write().operations_size());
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

class ClientSession final : public Connection::Handler,
                            public std::enable_shared_from_this<ClientSession> {
 public:
  ClientSession(ListenerShared* shared, std::shared_ptr<Connection> connection,
                std::shared_ptr<Place> place, Place::Kind kind,
                std::shared_ptr<const auth::Identity> who, ClusterId unchecked)
      : shared_(shared),
        who_(std::move(who)),
        unchecked_(unchecked),
        place_(std::move(place)),
        has_operators_place_(kind == Place::Kind::kOperator),
        connection_(std::move(connection)),
        address_(NetworkNumber(connection_->remote())),
        client_(who_ == nullptr ? address_ : auth::NumberOf(*who_)),
        queue_(shared->queues.at(connection_->loop())),
        allowance_(
            shared->allowances.Of(who_ == nullptr ? "at " + std::to_string(address_) : who_->name,
                                  connection_->loop()->Now())) {
    connection_->set_client(requester_->asker());
    NoteToken();
  }

  void OnOpen(const std::shared_ptr<Connection>& /*connection*/) override {}
  void OnFrames(std::span<const wire::Frame> frames) override;
  void OnPassedOver(std::uint64_t request_id) override;
  [[nodiscard]] bool IsTakenBy(const tls::Credentials& credentials) const override {
    return !HasToken() || credentials.token_keys().HasIssuerOf(*who_);
  }
  void OnClosed(const CloseReason& reason) override;

 private:
  /// Takes of waiting_ what may pass. False: nothing is to be read now, and GoOn will be called.
  bool TakeWaiting();
  /// What the hello could not tell, once the node is in a cluster: why the client has to go.
  std::optional<CloseReason> CheckCluster();
  /// False: GoOn will be called.
  bool MayPass(const wire::Frame& request, MonotonicTime now);
  void GoOnAfter(Duration wait);
  void GoOn();
  /// Looks for a client's place, but not often: that may be a look at all clients.
  bool Promote(MonotonicTime now);
  void TakeRequest(const wire::Frame& frame, MonotonicTime now);
  /// False: it is none.
  bool TakePoint(const wire::Frame& frame, MonotonicTime now);
  /// Takes what a request has waited here from its time [node.deadline]. False: nothing is left,
  /// and it was refused. One that names no time is left as it is.
  bool ChargeWait(std::uint64_t request_id, std::uint32_t* timeout_ms, MonotonicTime now);
  /// What was taken goes to the node.
  void HandOver();
  [[nodiscard]] Caller caller() { return {responder_, requester_, address_, who_}; }
  /// Another token. One that is not taken changes nothing: the client hears it by the next request
  /// for which the old one is no good any more. False: GoOn will be called.
  bool TakeHello(const wire::Frame& frame, MonotonicTime now);
  void OnRenewed(Judged who);
  [[nodiscard]] bool HasToken() const { return who_ != nullptr && !who_->issuer.empty(); }
  /// Tokens are minted elsewhere: where one is shown, the cluster first learns of it.
  void NoteToken() const;

  ListenerShared* const shared_;
  /// Of the loop's thread.
  std::shared_ptr<const auth::Identity> who_;
  ClusterId unchecked_;
  const std::shared_ptr<Place> place_;
  bool has_operators_place_;
  MonotonicTime promote_after_ = kNever;
  const std::shared_ptr<Connection> connection_;
  const std::uint64_t address_;
  /// Who he has proved to be, else where he is.
  const std::uint64_t client_;
  const std::shared_ptr<FairQueue> queue_;
  /// Of the loop's thread: what is left of the last read, and when that was.
  std::span<const wire::Frame> waiting_;
  MonotonicTime read_at_;
  /// Something of it was refused as over the allowance.
  bool was_limited_ = false;
  /// Each costs the node a signature.
  Pace renewals_{4, std::chrono::seconds(1)};
  /// Null: there is no limit.
  const std::shared_ptr<Allowance> allowance_;
  const std::shared_ptr<ClientRequester> requester_ =
      std::make_shared<ClientRequester>(allowance_, kRestMost, client_);
  const std::shared_ptr<ClientResponder> responder_ =
      std::make_shared<ClientResponder>(shared_, connection_, place_, allowance_, requester_);
  /// Of the loop's thread; kept for its memory.
  std::vector<IncomingRequest> batch_;
  wire::PointRequests points_;
};

void ClientSession::OnFrames(std::span<const wire::Frame> frames) {
  if (allowance_ != nullptr) requester_->set_has_limits(shared_->HasLimits(who_.get()));
  waiting_ = frames;
  read_at_ = connection_->loop()->Now();
  if (!TakeWaiting()) connection_->Pause();
}

void ClientSession::GoOn() {
  if (connection_->closed() || TakeWaiting()) connection_->Resume();
}

void ClientSession::GoOnAfter(Duration wait) {
  EventLoop* const loop = connection_->loop();
  loop->RunAt(loop->Now() + std::clamp(wait, kRestLeast, kRestMost),
              [loop, self = shared_from_this()] {
                // Thousands may be due together [node.peers-first].
                loop->PostFor(self->requester_->asker(), [self] { self->GoOn(); });
              });
}

std::optional<CloseReason> ClientSession::CheckCluster() {
  if (unchecked_.empty()) return std::nullopt;
  const LocalIdentity local = shared_->hooks.identity();
  if (local.cluster_id.empty()) return std::nullopt;
  Status status = CheckHello(MakeClientHello("", std::exchange(unchecked_, {})), local);
  if (status.ok()) return std::nullopt;
  Count(&shared_->counters.closed_wrong_cluster);
  shared_->hooks.on_event("closed the connection from " + connection_->remote() + ": " +
                          status.ToString());
  return CloseReason{Kind::kOwner, std::move(status)};
}

bool ClientSession::TakeWaiting() {
  const MonotonicTime now = connection_->loop()->Now();
  std::optional<CloseReason> end = CheckCluster();
  for (; !waiting_.empty() && !end; waiting_ = waiting_.subspan(1)) {
    const wire::Frame& frame = waiting_.front();
    if (frame.type == wire::FrameType::kGoodbye) {
      end = CloseReason{Kind::kOwner, {Code::kCancelled, "the client said goodbye"}};
    } else if (frame.type == wire::FrameType::kHello && who_ != nullptr) {
      HandOver();  // What came before is judged by the token of before.
      waiting_ = waiting_.subspan(1);
      return TakeHello(frame, now);
    } else if (frame.type != wire::FrameType::kRequest) {
      end = UnexpectedFrame(frame.type, "a client");
    } else if (MayPass(frame, now)) {
      TakeRequest(frame, now);
    } else {
      break;
    }
  }
  HandOver();
  if (end) {
    connection_->SayGoodbye(*std::move(end));
    return true;
  }
  if (!waiting_.empty()) return false;
  if (!std::exchange(was_limited_, false)) return true;
  GoOnAfter(allowance_->WaitOfNext(now));  // To refuse costs nearly as much as to answer.
  return false;
}

void ClientSession::HandOver() {
  if (batch_.empty() && points_.empty()) return connection_->Flush();  // The refusals.
  shared_->counters.requests.fetch_add(batch_.size() + points_.size(), std::memory_order_relaxed);
  connection_->Cork();
  if (!batch_.empty()) shared_->hooks.requests->OnRequests(batch_);
  batch_.clear();
  if (batch_.capacity() > kKeptRequestsMax) batch_.shrink_to_fit();
  if (IsCrowd(shared_->counters.client_connections)) FreeIfLarge(&batch_);
  if (!points_.empty()) shared_->hooks.requests->OnPoints({caller(), std::exchange(points_, {})});
  connection_->Flush();  // Most gets are answered by now.
}

bool ClientSession::MayPass(const wire::Frame& request, MonotonicTime now) {
  const Duration wait = requester_->has_limits() ? allowance_->WaitOfNext(now) : Duration(0);
  const Duration patience = kRestMost + kRestForAByte * std::ssize(request.payload);
  if (wait > Duration(0) && now + wait <= read_at_ + patience) {
    Count(&shared_->counters.requests_limited);
    GoOnAfter(wait);
    return false;
  }
  if (queue_->Take(client_, BytesOf(request), now)) return true;
  queue_->Wait(client_, [self = shared_from_this()] { self->GoOn(); });
  return false;
}

bool ClientSession::TakeHello(const wire::Frame& frame, MonotonicTime now) {
  if (renewals_.WaitOf(address_, now) > Duration(0)) {
    connection_->SayGoodbye(
        CloseReason{Kind::kUntrusted,
                    {Code::kOverloaded,
                     "the client shows token after token (renew it at most once a second)"}});
    return true;
  }
  renewals_.Count(address_, now);
  proto::Hello hello;
  // As long as a first one at most: it waits outside the budget of memory.
  if (frame.payload.size() > limits::kFrameBeforeHandshakeMax ||
      !hello.ParseFromArray(frame.payload.data(), static_cast<int>(frame.payload.size()))) {
    connection_->SayGoodbye(CloseReason{Kind::kMalformed,
                                        {Code::kInvalidArgument,
                                         "the hello with the next token is too long or cannot be "
                                         "read (a token has at most 8 KiB)"}});
    return true;
  }
  JudgeClientOffLoop(shared_, connection_, std::move(hello),
                     [self = shared_from_this()](Judged who) {
                       self->OnRenewed(std::move(who));
                       self->GoOn();
                     });
  return false;
}

void ClientSession::OnRenewed(Judged who) {
  if (!who.ok()) {
    // The token of before holds for as long as it did, and the next one may be good.
    if (shared_->hooks.on_untrusted) shared_->hooks.on_untrusted(connection_->remote());
    return shared_->hooks.on_event("refused the next token of " + who_->name + " from " +
                                   connection_->remote() + ": " + who.status().ToString());
  }
  if (*who == nullptr) return;
  // Its place, its share and its allowance are those of the first name.
  if ((*who)->name != who_->name) {
    return connection_->SayGoodbye(
        Status(Code::kCancelled, "the token is another's (connect anew with it)"));
  }
  who_ = *std::move(who);
  NoteToken();
}

void ClientSession::NoteToken() const {
  if (!HasToken()) return;
  // Its key may have gone while it was judged.
  connection_->Recheck(shared_->hooks.trust.keyring->current());
  if (!shared_->hooks.on_token) return;
  shared_->hooks.on_token(auth::UriOf(*who_) + ", minted with the key '" + who_->issuer +
                          "', shown by " + connection_->remote());
}

void ClientSession::TakeRequest(const wire::Frame& frame, MonotonicTime now) {
  if (requester_->has_limits()) {
    const Duration wait = allowance_->Take(frame.payload.size(), now);
    if (wait > Duration(0)) {
      was_limited_ = true;
      Count(&shared_->counters.requests_limited);
      Status limited(Code::kOverloaded,
                     "this client has asked for more than it may in a second (wait, send less, or "
                     "raise the nodes' --client_requests_per_s or --client_mb_per_s)");
      return responder_->Refuse(
          frame.request_id,
          limited.set_retry_after(std::chrono::ceil<std::chrono::milliseconds>(wait)));
    }
  }
  if (!has_operators_place_ && TakePoint(frame, now)) return;
  if (!wire::HasFewParts(frame.payload)) {
    Count(&shared_->counters.requests_unreadable);
    responder_->Refuse(
        frame.request_id,
        {Code::kTooLarge, "the request has too many keys or operations; send fewer at once"});
    return;
  }
  proto::Request request;
  if (!request.ParseFromArray(frame.payload.data(), static_cast<int>(frame.payload.size()))) {
    Count(&shared_->counters.requests_unreadable);
    // The frame was whole, so the stream is sound: only this request is answered with an error.
    responder_->Refuse(frame.request_id,
                       {Code::kInvalidArgument,
                        "the request cannot be read; use a client of the cluster's release"});
    return;
  }
  std::uint32_t timeout_ms = request.timeout_ms();
  if (!ChargeWait(frame.request_id, &timeout_ms, now)) return;
  request.set_timeout_ms(timeout_ms);
  if (has_operators_place_ && !IsForOperators(request) && !Promote(now)) {
    Count(&shared_->counters.closed_too_many);
    responder_->Refuse(frame.request_id, NoPlace());
    return;
  }
  const bool is_scan = requester_->has_limits() && request.has_scan();
  if (is_scan && !allowance_->BeginScan()) {
    Count(&shared_->counters.requests_limited);
    Status limited(Code::kOverloaded,
                   "this client has as many scans under way as it may (wait until one has ended)");
    return responder_->Refuse(frame.request_id,
                              limited.set_retry_after(ClientResponder::kOverloadedWait));
  }
  const std::optional<std::uint64_t> ticket =
      responder_->Enter(frame.request_id, BytesOf(frame) + BytesOfParts(request), is_scan);
  if (!ticket) {
    if (is_scan) allowance_->EndScan();
    return OnPassedOver(frame.request_id);
  }
  if (request.has_write() && points_.has_put()) HandOver();  // So that writes keep their order.
  batch_.push_back({caller(), *ticket, std::move(request)});
}

bool ClientSession::TakePoint(const wire::Frame& frame, MonotonicTime now) {
  std::optional<wire::PointRequest> point = wire::DecodePointRequest(frame.payload);
  if (!point) return false;
  if (!ChargeWait(frame.request_id, &point->timeout_ms, now)) return true;
  if (const std::optional<std::uint64_t> ticket =
          responder_->Enter(frame.request_id, BytesOf(frame), /*is_scan=*/false)) {
    points_.Add(*ticket, *point);
  } else {
    OnPassedOver(frame.request_id);
  }
  return true;
}

bool ClientSession::ChargeWait(std::uint64_t request_id, std::uint32_t* timeout_ms,
                               MonotonicTime now) {
  const auto waited_ms = (now - read_at_) / std::chrono::milliseconds(1);
  if (waited_ms == 0 || *timeout_ms == 0) return true;
  if (waited_ms < *timeout_ms) {
    *timeout_ms -= static_cast<std::uint32_t>(waited_ms);
    return true;
  }
  Count(&shared_->counters.requests_overloaded);
  responder_->Refuse(request_id, {Code::kDeadlineExceeded,
                                  "the request's deadline passed while it waited for its client's "
                                  "turn (send less, or give it more time)"});
  return false;
}

bool ClientSession::Promote(MonotonicTime now) {
  if (now < promote_after_) return false;
  promote_after_ = now + NoPlace().retry_after();
  has_operators_place_ = !shared_->places.Promote(place_, now);
  return !has_operators_place_;
}

void ClientSession::OnPassedOver(std::uint64_t request_id) {
  Count(&shared_->counters.requests_overloaded);
  Status overloaded(Code::kOverloaded,
                    "too many requests of this connection, or of all clients together, wait for "
                    "an answer; send fewer at once");
  responder_->Refuse(request_id, overloaded.set_retry_after(ClientResponder::kOverloadedWait));
}

void ClientSession::OnClosed(const CloseReason& reason) {
  requester_->Leave();
  responder_->Close();
  shared_->places.Leave(place_);
  shared_->counters.client_connections.fetch_sub(1, std::memory_order_relaxed);
  shared_->counters.open_connections.fetch_sub(1, std::memory_order_relaxed);
  if (reason.kind == Kind::kOwner && reason.status.code() == Code::kOverloaded) {
    Count(&shared_->counters.closed_slow_reader);
    shared_->hooks.on_event("closed the connection from " + connection_->remote() + ": " +
                            reason.status.ToString());
  }
  CountEnd(shared_, connection_->remote(), reason);
}

}  // namespace

std::shared_ptr<Connection::Handler> MakeClientSession(
    ListenerShared* shared, std::shared_ptr<Connection> connection, std::shared_ptr<Place> place,
    Place::Kind kind, std::shared_ptr<const auth::Identity> who, ClusterId unchecked) {
  return std::make_shared<ClientSession>(shared, std::move(connection), std::move(place), kind,
                                         std::move(who), unchecked);
}

void JudgeClientOffLoop(ListenerShared* shared, std::shared_ptr<Connection> connection,
                        proto::Hello hello, std::function<void(Judged)> then) {
  const std::uint64_t address = NetworkNumber(connection->remote());
  shared->handshakes.Compute(
      address, [shared, connection = std::move(connection), hello = std::move(hello),
                then = std::move(then), cluster = shared->hooks.identity().cluster_name]() mutable {
        Judged who = JudgeClient(shared->hooks.trust, *connection, hello, cluster);
        connection->loop()->Post([then = std::move(then), who = std::move(who)] { then(who); });
      });
}

}  // namespace ringfort::net
