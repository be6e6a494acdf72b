// When a lane dials, and which of its connections carries it.
#include "net/peer_lane.h"

#include <algorithm>
#include <utility>

namespace ringfort::net {
namespace {

constexpr Duration kDialPauseMin = std::chrono::milliseconds(10);
/// As long as a SYN is waited for: a link is back within one of the two after the way is free.
constexpr Duration kDialPauseMax = std::chrono::milliseconds(250);
/// After a rejection; twice this at most.
constexpr Duration kRejectedPause = std::chrono::seconds(1);
/// A link that lasted less is dialed again after a pause, so that one that breaks at once does not
/// spin.
constexpr Duration kLastedMin = std::chrono::milliseconds(100);
/// A SYN that left so lately may still be answered.
constexpr Duration kSynUnderWay = std::chrono::milliseconds(50);
/// Between two connections to a process that does not answer, and from a new connection until it
/// may be doubted.
constexpr Duration kOneMoreAfter = std::chrono::seconds(1);
/// More says nothing new.
constexpr std::size_t kReportedMax = 16;

}  // namespace

PeerLane::PeerLane(EventLoop* loop, ConnectionGroup* group, PeerLaneOwner* owner, NodeId node,
                   std::shared_ptr<PeerPlaces> places, env::Lane lane, OutboxBound outbox,
                   std::uint64_t seed)
    : loop_(loop),
      group_(group),
      owner_(owner),
      node_(node),
      places_(std::move(places)),
      lane_(lane),
      outbox_(outbox),
      random_(seed),
      pause_(kDialPauseMin) {}

void PeerLane::Stop() {
  stopped_ = true;
  loop_->Cancel(timer_);
  timer_ = 0;
  const Status why(Code::kCancelled, "the link is given up");
  AbandonAttempts(why);
  if (const auto link = std::exchange(link_, nullptr)) link->Abandon(why);
}

void PeerLane::Hurry() {
  const MonotonicTime now = loop_->Now();
  if (connecting_ != nullptr && now - connecting_->began_at() >= kSynUnderWay) {
    // Its SYN was lost while the way was cut.
    stalls_.Clear();
    std::exchange(connecting_, nullptr)
        ->Abandon({Code::kUnavailable, "it is dialed anew, for the peer was heard"});
    Dial();
    return;
  }
  if (timer_ == 0 || rejected_) return;
  if (!asked_.empty()) {
    // What was asked a moment ago is about to be answered. And each hello hurries the peer: behind
    // a long tunnel, two nodes would keep replacing hellos before their answers have come.
    if (now - asked_.back()->opened_at() < kLastedMin || now < may_ask_again_at_) return;
    may_ask_again_at_ = now + kOneMoreAfter;
  }
  loop_->Cancel(timer_);
  Dial();
}

void PeerLane::Redial() {
  if (link_ == nullptr || loop_->Now() - link_->answered_at() < kOneMoreAfter) return;
  // Heartbeats are missed sooner than a patient watch finds the stall.
  if (link_->connection()->IsUnheardFor(kDialPauseMax)) return OnDialStalled(link_.get());
  Suspect();
}

void PeerLane::OnPlanned() {
  if (link_ == nullptr) {
    rejected_ = false;  // That was elsewhere.
    Hurry();
  } else if (link_->address() != places_->planned()) {
    Suspect();
  }
}

void PeerLane::Suspect() {
  if (suspect_) return;
  suspect_ = true;
  DialAfter(Duration(0));
}

// Dialing.

void PeerLane::Dial() {
  timer_ = 0;
  Start({places_->next(), node_, lane_, plainly_}, &connecting_);
}

void PeerLane::Start(PeerDial::Target target, std::shared_ptr<PeerDial>* dial) {
  PeerDialOwner* const owner = this;
  *dial = std::make_shared<PeerDial>(owner, loop_, owner_->NextDial(node_), std::move(target));
  (*dial)->Start(group_, outbox_, stalls_);
}

void PeerLane::DialAfter(Duration pause) {
  if (stopped_ || connecting_ != nullptr || (link_ != nullptr && !suspect_)) return;
  loop_->Cancel(timer_);
  if (pause <= Duration(0)) {
    Dial();
    return;
  }
  timer_ = loop_->RunAt(loop_->Now() + pause, [self = shared_from_this()] { self->Dial(); });
}

Duration PeerLane::NextPause() {
  const Duration pause = pause_;
  pause_ = std::min(2 * pause_, kDialPauseMax);
  return pause / 2 + Duration(random_.Below(static_cast<std::uint64_t>((pause / 2).count())));
}

void PeerLane::AbandonAttempts(const Status& why) {
  for (const auto& asked : std::exchange(asked_, {})) asked->Abandon(why);
  if (const auto connecting = std::exchange(connecting_, nullptr)) connecting->Abandon(why);
  if (const auto patient = std::exchange(patient_, nullptr)) patient->Abandon(why);
}

// What becomes of a dial.

void PeerLane::OnDialOpen(PeerDial* dial) {
  asked_.push_back(std::exchange(dial == patient_.get() ? patient_ : connecting_, nullptr));
  // Hellos leave in the order of their numbers.
  for (const auto& other :
       {std::exchange(patient_, nullptr), std::exchange(connecting_, nullptr)}) {
    if (other != nullptr) other->Abandon({Code::kCancelled, "another dial was answered first"});
  }
  DialAfter(kOneMoreAfter);
}

void PeerLane::OnDialAnswered(PeerDial* dial) {
  const auto self = shared_from_this();  // The owner may let go of this lane when it is told.
  if (!asked_.empty() && !asked_.back()->remote()) {
    // The peer is slow, and does not hang. Else a newer hello would be out before each answer.
    const Duration pause = dial->answered_at() - dial->opened_at() + kOneMoreAfter;
    may_ask_again_at_ = loop_->Now() + pause;
    DialAfter(pause);
  }
  Adopt();
}

void PeerLane::Adopt() {
  // Where a newer hello is out, the peer hears nobody else once it has that.
  if (asked_.empty() || !asked_.back()->remote()) return;
  const std::shared_ptr<PeerDial> dial = std::move(asked_.back());
  asked_.pop_back();
  const Status replaced(Code::kCancelled, "a newer connection took its place");
  AbandonAttempts(replaced);
  loop_->Cancel(timer_);
  timer_ = 0;
  suspect_ = false;
  may_ask_again_at_ = std::min(may_ask_again_at_, loop_->Now() + kOneMoreAfter);
  if (const auto before = std::exchange(link_, dial)) {
    // What waits there is dropped, never sent again: its sender hears that the link is another.
    before->Abandon(replaced);
    owner_->OnLaneDown(node_, lane_);
  }
  if (Status status = owner_->OnLaneUp(lane_, *dial); !status.ok()) {
    dial->Reject(status);
    return;
  }
  places_->Reached(dial->address());
  patient_turn_ = 0;
  rejected_ = false;
  reported_.clear();
  const bool had_small_segments =
      std::exchange(has_small_segments_, stalls_.segment_bytes_max() != 0);
  if (has_small_segments_ && !had_small_segments) {
    owner_->OnLaneEvent("connections to node " + std::to_string(node_.value()) + " at " +
                        dial->address().ToString() +
                        " stall again and again, though new ones get through: trying smaller "
                        "packets (check the MTU of the way, and whether it loses packets)");
  }
}

void PeerLane::OnDialStalled(PeerDial* dial) {
  const auto self = shared_from_this();
  if (dial == link_.get()) {
    if (!suspect_) stalls_.Add(loop_->Now() - dial->answered_at());
    Suspect();
    return;
  }
  const auto found =
      std::ranges::find_if(asked_, [dial](const auto& asked) { return asked.get() == dial; });
  if (found == asked_.end()) return;
  const std::shared_ptr<PeerDial> lost = std::move(*found);
  asked_.erase(found);
  stalls_.Clear();
  lost->Abandon({Code::kUnavailable, "the peer's machine does not acknowledge the hello"});
  Adopt();
  DialAfter(Duration(0));
}

void PeerLane::OnDialEnded(PeerDial* dial, const CloseReason& reason) {
  const auto self = shared_from_this();
  const bool was_link = dial == link_.get();
  // The peer closes the link that stalled once it has the new hello.
  if (!was_link || !suspect_) stalls_.Clear();
  const std::shared_ptr<PeerDial> ended = was_link ? link_ : dial->shared_from_this();
  const bool is_unanswered =
      reason.kind == CloseReason::Kind::kUnreachable || reason.kind == CloseReason::Kind::kTimedOut;
  if (was_link) {
    link_ = nullptr;
    suspect_ = false;
  } else if (dial == connecting_.get()) {
    connecting_ = nullptr;
    // A SYN or a TLS handshake that is not answered in time is lost, or the way is long.
    if (is_unanswered && patient_ == nullptr && asked_.empty() &&
        loop_->Now() - ended->began_at() >= kDialPauseMax) {
      Start({places_->At(patient_turn_++), node_, lane_, plainly_, /*is_patient=*/true}, &patient_);
    }
  } else if (dial == patient_.get()) {
    patient_ = nullptr;
    if (is_unanswered) return;  // The quick ones say so, too.
  } else {
    std::erase(asked_, ended);
  }
  if (was_link) owner_->OnLaneDown(node_, lane_);
  if (reason.kind == CloseReason::Kind::kRefused) {
    rejected_ = false;
    owner_->OnLaneRefused(node_, ended->address());
  }
  if (stopped_) return;  // The owner may have stopped this lane in the call.
  const bool in_order = was_link && (reason.kind == CloseReason::Kind::kEnded ||
                                     reason.kind == CloseReason::Kind::kBroken ||
                                     reason.status.code() == Code::kUnavailable);
  if (!in_order) Report(ended->address(), reason);
  const bool was_plain = plainly_;
  if (!was_link && trust().unproved_peers) plainly_ = IsNextDialPlain(plainly_, reason);
  const bool elsewhere = (!was_link || ended->rejected()) && places_->Failed(ended->address());
  rejected_ = rejected_ && !elsewhere;
  if (ended->rejected() && !elsewhere && plainly_ == was_plain) {
    rejected_ = true;
    DialAfter(kRejectedPause +
              Duration(random_.Below(static_cast<std::uint64_t>(kRejectedPause.count()))));
    return;
  }
  Adopt();
  if (!asked_.empty() && timer_ != 0) return;  // One more is dialed in time.
  const MonotonicTime now = loop_->Now();
  if (was_link && now - ended->answered_at() >= kLastedMin) {
    pause_ = kDialPauseMin;
    DialAfter(Duration(0));
    return;
  }
  // Of a SYN that was waited for, the wait was the pause.
  DialAfter(NextPause() - (was_link ? Duration(0) : now - ended->began_at()));
}

void PeerLane::Report(const Address& address, const CloseReason& reason) {
  if (reported_.size() >= kReportedMax || !reported_.insert(reason.status.message()).second) return;
  owner_->OnLaneEvent("no link to node " + std::to_string(node_.value()) + " at " +
                      address.ToString() + ": " + reason.status.ToString());
}

}  // namespace ringfort::net
