#include "net/peer_dial.h"

#include <string>
#include <utility>

#include "wire/status_codec.h"

namespace ringfort::net {
namespace {

/// Name resolution and all of a name's addresses.
constexpr Duration kConnectTimeout = std::chrono::seconds(1);
constexpr Duration kSynAnswerMax = std::chrono::milliseconds(250);
/// With Target::is_patient. The first includes the handshake of TLS.
constexpr Duration kPatientConnectTimeout = std::chrono::seconds(5);
constexpr Duration kPatientSynAnswerMax = std::chrono::seconds(2);
constexpr Duration kReplyTimeout = std::chrono::seconds(5);

}  // namespace

PeerDial::PeerDial(PeerDialOwner* owner, EventLoop* loop, env::DialNumber number, Target target)
    : owner_(owner),
      loop_(loop),
      number_(number),
      target_(std::move(target)),
      began_at_(loop->Now()) {}

void PeerDial::Start(ConnectionGroup* group, OutboxBound outbox, const StallsInARow& stalls) {
  Connection::Options options;
  options.outbox = outbox;
  options.watch_progress = true;
  options.patience = stalls.patience();
  options.segment_bytes_max = stalls.segment_bytes_max();
  const Trust& trust = owner_->trust();
  if (trust.keyring != nullptr && !target_.plainly) {
    options.credentials = trust.keyring->current();
  }
  connection_ = std::make_shared<Connection>(loop_, group, shared_from_this(), options);
  connection_->Dial(target_.address, target_.is_patient ? kPatientConnectTimeout : kConnectTimeout,
                    target_.is_patient ? kPatientSynAnswerMax : kSynAnswerMax);
  if (options.credentials != nullptr) connection_->RecheckIfOutdated(*trust.keyring);
}

void PeerDial::Abandon(Status why) {
  owner_ = nullptr;
  connection_->Close(std::move(why));
}

void PeerDial::Reject(const Status& why) {
  rejected_ = true;
  connection_->SayGoodbye(why);
}

void PeerDial::OnOpen(const std::shared_ptr<Connection>& connection) {
  if (owner_ == nullptr) return;  // Abandoned, and about to be closed.
  opened_at_ = loop_->Now();
  connection->SetDeadline(kReplyTimeout, {Code::kDeadlineExceeded, target_.address.ToString() +
                                                                       " does not answer a hello; "
                                                                       "check what runs there"});
  proto::Hello hello = MakePeerHello(owner_->Local(), target_.node, target_.lane, number_);
  if (owner_->trust().secret != nullptr && !connection->encrypted()) {
    const tls::Nonce nonce = tls::DrawNonce();
    hello.set_nonce(nonce.data(), nonce.size());
  }
  said_ = hello.SerializeAsString();
  // The outbox is empty, so the hello is always taken.
  static_cast<void>(connection->Send(wire::FrameType::kHello, 0, said_));
  owner_->OnDialOpen(this);
}

void PeerDial::OnFrames(std::span<const wire::Frame> frames) {
  for (const wire::Frame& frame : frames) {
    if (owner_ == nullptr || connection_->closed()) return;
    if (frame.type == wire::FrameType::kGoodbye) {
      TakeGoodbye(frame);
    } else if (frame.type == wire::FrameType::kHelloReply && !remote_) {
      TakeReply(frame);
    } else if (frame.type == wire::FrameType::kChallenge && !remote_) {
      TakeChallenge(frame);
    } else if (frame.type == wire::FrameType::kProof && !remote_) {
      proof_ = frame.payload;
    } else {
      connection_->SayGoodbye(CloseReason{
          CloseReason::Kind::kMalformed,
          {Code::kInvalidArgument, "a frame of type " +
                                       std::string(wire::FrameTypeName(frame.type)) +
                                       " is no answer to a peer; use programs of one release"}});
    }
  }
}

void PeerDial::TakeGoodbye(const wire::Frame& frame) {
  proto::Goodbye goodbye;
  Status why(Code::kUnavailable, "it said goodbye");
  if (goodbye.ParseFromArray(frame.payload.data(), static_cast<int>(frame.payload.size()))) {
    why = wire::DecodeStatus(goodbye.error());
  }
  if (why.code() == Code::kCancelled) {
    // It is shutting down, or has heard of a newer dial, which is no refusal: what comes next on
    // its port is news.
    connection_->Close({Code::kUnavailable, "the peer closed the link: " + why.message()});
    return;
  }
  if (why.code() == Code::kUnauthenticated && remote_) {
    // A link outlives the certificate that it has shown. A new one shows the renewed one, or is
    // refused in its turn.
    return connection_->Close(why);
  }
  // These two end this node: a certificate of somebody else is not enough for that.
  if (CheckShownNode(*connection_, owner_->Local().cluster_name, target_.node).ok()) {
    if (why.code() == kOldCopy) owner_->OnDialOldCopy(why.message());
    if (why.code() == kTwin) owner_->OnDialTwin(why.message());
  }
  Reject(why);
}

void PeerDial::TakeChallenge(const wire::Frame& frame) {
  const std::shared_ptr<const tls::Secret>& secret = owner_->trust().secret;
  if (secret == nullptr || !proof_.empty()) return;  // It waits in vain.
  // Else who listens here could have a hello of his own proved: the start of a longer challenge
  // would pass for more fields of ours.
  if (connection_->encrypted() || std::exchange(is_challenged_, true) ||
      frame.payload.size() != sizeof(tls::Nonce)) {
    return Reject({Code::kUnauthenticated,
                   "it sends a challenge that no node would send (look at what listens there)"});
  }
  said_ += frame.payload;
  static_cast<void>(connection_->Send(wire::FrameType::kProof, 0, secret->Prove(kDialer, said_)));
}

Status PeerDial::CheckProof(const wire::Frame& reply, const std::string& cluster_name) const {
  const Trust& trust = owner_->trust();
  if (connection_->encrypted()) return CheckShownNode(*connection_, cluster_name, target_.node);
  if (trust.secret == nullptr || (proof_.empty() && trust.unproved_peers)) return Status::Ok();
  if (trust.secret->IsProof(proof_, kAcceptor, said_ + std::string(reply.payload))) {
    return Status::Ok();
  }
  return {Code::kUnauthenticated,
          "it does not prove that it has this cluster's secret (give all nodes the same "
          "--cluster_secret=FILE)"};
}

void PeerDial::TakeReply(const wire::Frame& frame) {
  proto::HelloReply reply;
  if (!reply.ParseFromArray(frame.payload.data(), static_cast<int>(frame.payload.size()))) {
    Reject({Code::kInvalidArgument, "its hello cannot be read; use programs of one release"});
    return;
  }
  const LocalIdentity local = owner_->Local();
  if (Status status = CheckProof(frame, local.cluster_name); !status.ok()) {
    Reject(status);
    return;
  }
  Result<RemoteIdentity> remote =
      CheckHelloReply(reply, local.cluster_name, local.cluster_id, target_.node);
  if (Status status = remote.ok() ? CheckLevels(*remote, local) : remote.status(); !status.ok()) {
    Reject(status);
    return;
  }
  remote_ = *std::move(remote);
  answered_at_ = loop_->Now();
  connection_->set_handshake_done();
  if (target_.lane == env::Lane::kLiveness) connection_->set_carries_heartbeats();
  owner_->OnDialAnswered(this);
}

void PeerDial::OnStalled() {
  if (owner_ != nullptr) owner_->OnDialStalled(this);
}

void PeerDial::OnClosed(const CloseReason& reason) {
  if (PeerDialOwner* owner = std::exchange(owner_, nullptr)) owner->OnDialEnded(this, reason);
}

}  // namespace ringfort::net
