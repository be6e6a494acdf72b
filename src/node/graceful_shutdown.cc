#include "node/graceful_shutdown.h"

#include <algorithm>
#include <numeric>
#include <set>
#include <utility>

#include "node/gather.h"

namespace ringfort::node {
namespace {

constexpr Duration kSayPause = std::chrono::seconds(3);
constexpr Duration kStep = std::chrono::milliseconds(20);
/// Who acknowledges no heartbeat for so long, nor so many of them, may have vanished without a
/// word.
constexpr Duration kUnheardMax = std::chrono::seconds(1);
constexpr int kUnheardBeats = 3;
/// Within this time all have noticed what one node has.
constexpr Duration kAllNoticed = std::chrono::milliseconds(200);

// Sums what `count` finds on every loop, and hands the sum over on the control loop.
void SumOverLoops(env::Loop* control, const std::vector<ShardLoop*>& loops,
                  std::function<std::size_t(ShardLoop&)> count,
                  std::function<void(std::size_t)> then) {
  Gather<std::size_t>(control, loops, std::move(count),
                      [then = std::move(then)](const std::vector<std::size_t>& found) {
                        then(std::accumulate(found.begin(), found.end(), std::size_t{0}));
                      });
}

}  // namespace

void GracefulShutdown::Start(Duration timeout, std::function<void()> done) {
  done_ = std::move(done);
  services_.control->RunAt(services_.control->Now() + timeout, [this] { End(); });
  services_.liveness->Leave();
  said_at_ = services_.control->Now();
  hurry_from_ = services_.control->Now() + timeout / 2;
  Step();
}

void GracefulShutdown::End() {
  if (const auto done = std::exchange(done_, nullptr)) done();
}

std::vector<NodeId> GracefulShutdown::Stayers() const {
  const MonotonicTime now = services_.control->Now();
  std::vector<NodeId> stayers = services_.liveness->ConnectedPeers();
  const Duration unheard_max =
      std::max(kUnheardMax, kUnheardBeats * services_.liveness->interval());
  std::erase_if(stayers, [&](NodeId node) {
    const MonotonicTime heard_at =
        std::max(listens_since_, services_.liveness->AcknowledgedAt(node));
    return services_.liveness->IsShuttingDown(node) || now - heard_at > unheard_max;
  });
  return stayers;
}

bool GracefulShutdown::AllKnowWhoIsLeft() {
  const MonotonicTime now = services_.control->Now();
  std::vector<NodeId> stayers = Stayers();
  const bool lost = std::ranges::any_of(stayers_, [&](NodeId node) {
    return !std::ranges::contains(stayers, node) && !services_.liveness->IsShuttingDown(node);
  });
  if (lost) lost_at_ = now;
  stayers_ = std::move(stayers);
  return lost_at_ == kNever || now - lost_at_ >= kAllNoticed;
}

void GracefulShutdown::Step() {
  // A process that was suspended has not heard anybody meanwhile.
  const MonotonicTime now = services_.control->Now();
  if (stepped_at_ == kNever || now - stepped_at_ > kUnheardMax / 2) listens_since_ = now;
  stepped_at_ = now;
  ++round_;
  if (!AllKnowWhoIsLeft()) unsettled_round_ = round_;
  if (stayers_.empty()) End();
  if (!done_) return;
  proto::PeerMessage question;
  question.mutable_leave_question()->set_round(round_);
  for (const NodeId node : stayers_) {
    services_.transport->Send(node, env::Lane::kLiveness, question.SerializeAsString());
  }
  SumOverLoops(
      services_.control, services_.loops, [](ShardLoop& loop) { return loop.size(); },
      [this](std::size_t replicas) {
        if (replicas == 0) End();  // Whom nobody needs, perhaps nobody knows.
      });
  HandOverAll([this, round = round_](std::size_t unsettled) {
    // Who was lost while the loops counted was still counted on.
    if (!AllKnowWhoIsLeft() || unsettled != 0) unsettled_round_ = round;
    const bool free = std::ranges::all_of(stayers_, [this](NodeId node) {
      const auto answer = answers_.find(node);
      return answer != answers_.end() && answer->second.round() > unsettled_round_ &&
             answer->second.needed_by() == 0;
    });
    if (free) End();
    if (done_) SayWhatIsMissing(unsettled, stayers_);
    services_.control->RunAt(services_.control->Now() + kStep, [this] { Step(); });
  });
}

void GracefulShutdown::SayWhatIsMissing(std::size_t unsettled, const std::vector<NodeId>& asked) {
  if (services_.control->Now() - said_at_ < kSayPause) return;
  said_at_ = services_.control->Now();
  std::string missing;
  const auto add = [&missing](const std::string& what) {
    missing += (missing.empty() ? "" : ", ") + what;
  };
  if (unsettled > 0) add(std::to_string(unsettled) + " shards that no other node leads yet");
  for (const NodeId node : asked) {
    const std::string name = "node " + std::to_string(node.value());
    const auto answer = answers_.find(node);
    if (answer == answers_.end()) {
      add("an answer of " + name);
    } else if (answer->second.needed_by() > 0) {
      add(name + ", which needs this one for " + std::to_string(answer->second.needed_by()) +
          " shards");
    }
  }
  if (!missing.empty()) services_.say("the stop waits for " + missing);
}

void GracefulShutdown::HandOverAll(std::function<void(std::size_t unsettled)> then) {
  SumOverLoops(
      services_.control, services_.loops,
      [liveness = services_.liveness, stayers = stayers_,
       hurry_from = hurry_from_](ShardLoop& loop) {
        const auto stays = [&](NodeId node) { return !liveness->IsShuttingDown(node); };
        const auto stays_and_is_heard = [&](NodeId node) {
          return stays(node) && loop.IsHeard(node);
        };
        std::size_t unsettled = 0;
        loop.ForEach([&](replica::Replica& replica) {
          unsettled += replica.AwaitsElection(stayers, loop.Now());
          if (replica.raft().role() != raft::Role::kPrimary && !replica.AwaitsSuccessor()) return;
          ++unsettled;
          if (loop.Now() < hurry_from && replica.SuccessorHasBacklog(stays_and_is_heard)) return;
          // One that is frozen has all entries of an idle shard, too.
          if (!replica.HandOver(stays_and_is_heard, loop.Now()))
            replica.HandOver(stays, loop.Now());
        });
        return unsettled;
      },
      then);
}

bool LeaveAnswers::GoesBefore(NodeId node, NodeId leaver) const {
  if (node == leaver) return false;
  const Asker& asker = askers_.at(node);
  const MonotonicTime lately = control_->Now() - kAllNoticed - liveness_->RoundTripTo(node);
  // Who asks no more has been let go, or has given up waiting.
  if (asker.asked_at <= lately) return liveness_->IsShuttingDown(node);
  return asker.freed_at > lately || node < leaver;
}

void LeaveAnswers::Answer(const std::vector<ShardLoop*>& loops, NodeId leaver,
                          std::uint64_t round) {
  askers_[leaver].asked_at = control_->Now();
  const auto going_before = [this, leaver] {
    std::set<NodeId> nodes;
    for (const auto& [node, asker] : askers_) {
      if (GoesBefore(node, leaver)) nodes.insert(node);
    }
    return nodes;
  };
  const std::set<NodeId> going = going_before();
  SumOverLoops(
      control_, loops,
      [leaver, going](ShardLoop& loop) {
        std::size_t needed_by = 0;
        const auto stays = [&](NodeId node) { return loop.IsHeard(node) && !going.contains(node); };
        loop.ForEach([&](replica::Replica& replica) { needed_by += replica.Needs(leaver, stays); });
        return needed_by;
      },
      [this, leaver, round, going, going_before](std::size_t needed_by) {
        // The loops have counted on one who goes by now. It asks again.
        if (!std::ranges::includes(going, going_before())) return;
        if (needed_by == 0) askers_[leaver].freed_at = control_->Now();
        proto::PeerMessage message;
        message.mutable_leave_answer()->set_needed_by(static_cast<std::uint32_t>(needed_by));
        message.mutable_leave_answer()->set_round(round);
        transport_->Send(leaver, env::Lane::kLiveness, message.SerializeAsString());
      });
}

}  // namespace ringfort::node
