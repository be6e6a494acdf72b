// The meta group's primary and its operators: what they ask, one after the other, and what they are
// answered.
#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "meta/access_changes.h"
#include "meta/changes.h"
#include "meta/cut_links.h"
#include "meta/events.h"
#include "meta/meta_primary.h"
#include "meta/names.h"
#include "meta/summary.h"
#include "meta/upgrade.h"
#include "wire/id_codec.h"
#include "wire/map_codec.h"
#include "wire/status_codec.h"

namespace ringfort::meta {
namespace {

constexpr std::size_t kTasksMax = 64;
constexpr std::size_t kWhoMax = 128;
// Who lives has reported to a new primary by then.
constexpr Duration kFirstReports = std::chrono::seconds(3);
// After so long without a report another directory may take a node's place.
constexpr Duration kDeadForSure = std::chrono::seconds(5);

// At most so many bytes, and no half of a character of UTF-8.
void CutText(std::size_t most, std::string* text) {
  if (text->size() <= most) return;
  while (most > 0 && (static_cast<unsigned char>((*text)[most]) & 0xc0) == 0x80) --most;
  text->resize(most);
}

Status CheckWho(const proto::JoinCluster& join, const Result<env::PeerIdentity>& who) {
  const std::string name = Name(NodeId(join.node()));
  if (!who.ok()) {
    return {Code::kUnavailable, name + " is not reached at " + join.address() + ": " +
                                    who.status().message() +
                                    " (give it an address that the other nodes can dial)"};
  }
  if (who->node == NodeId(join.node()) && wire::EncodeId(who->incarnation) == join.incarnation()) {
    return Status::Ok();
  }
  return {Code::kInvalidArgument, Name(who->node) + " answers at " + join.address() + ", and not " +
                                      name +
                                      " with that data directory (give each node an "
                                      "address of its own)"};
}

}  // namespace

void MetaPrimary::Handle(proto::MetaRequest request, Answer answer,
                         std::shared_ptr<const auth::Identity> asker) {
  if (state_ == nullptr) return answer(NotReady());
  if (tasks_.size() + identifying_ >= kTasksMax) {
    return answer(
        Status(Code::kOverloaded, "too many requests wait for the meta group (slow down)"));
  }
  if (request.has_join()) {
    // Such a node would not start, and stay in the map as one that joins.
    const std::chrono::milliseconds lease(request.join().lease_ms());
    if (Status status = CheckLease(services_.record(), lease); !status.ok()) return answer(status);
  }
  request.set_who(AsCaller(request.who()));
  CutText(kWhoMax, request.mutable_who());
  // The first release asks before it listens.
  const bool listens = request.has_join() && request.join().knows_level() > 0;
  Task task{std::move(request), std::move(answer), std::move(asker)};
  if (listens) return Identify(std::move(task));
  Queue(std::move(task));
}

void MetaPrimary::Queue(Task task) {
  tasks_.push_back(std::move(task));
  TakeNext();
}

// Who asks is a client, and may name any node: a made-up request would move that node to where
// nobody is.
void MetaPrimary::Identify(Task task) {
  const proto::JoinCluster& join = task.request.join();
  if (Result<Change> change = Join(*state_, join, /*dead=*/true); !change.ok()) {
    return task.answer(change.status());
  }
  ++identifying_;
  services_.identify(join.address(), [this, task](const Result<env::PeerIdentity>& who) {
    --identifying_;
    if (state_ == nullptr) return task.answer(NotReady());
    if (Status status = CheckWho(task.request.join(), who); !status.ok()) {
      return task.answer(status);
    }
    Queue(task);
  });
}

void MetaPrimary::TakeNext() {
  while (!writing_ && state_ != nullptr && !tasks_.empty()) {
    Task task = std::move(tasks_.front());
    tasks_.pop_front();
    Run(std::move(task));
  }
}

void MetaPrimary::Run(Task task) {
  const proto::MetaRequest& request = task.request;
  const Answer& answer = task.answer;
  // Else to undo the write in doubt would look like no change, and succeed.
  const bool reads =
      request.has_get_state() || request.has_get_events() || request.has_get_access();
  if (in_doubt_ && !reads) return answer(CheckWritable());
  Result<Change> change = Status(Code::kUnsupported,
                                 "an operator's request that is not known here "
                                 "(update the older program)");
  bool dry_run = false;
  const auto stages = [this](ShardId shard) {
    return MoveStageOf(state_->map, shard, reports_.Of(shard));
  };
  switch (request.body_case()) {
    case proto::MetaRequest::kGetState: {
      // What it has not heard yet would look as if it were dead.
      const MonotonicTime now = services_.control->Now();
      if (!AllAreHeard() && now - since_ < kFirstReports) {
        return answer(NotReady());
      }
      proto::MetaReply reply;
      FillState(*state_, reports_, steps_, services_.self, AskedSince(now), now,
                options_.reconciler.repair_after, reply.mutable_state());
      return answer(std::move(reply));
    }
    case proto::MetaRequest::kGetEvents: return ListEvents(request.get_events(), answer);
    case proto::MetaRequest::kTransfer:
      return RunTransfer(request.who(), request.transfer(), answer);
    case proto::MetaRequest::kJoin: {
      const Duration unresponsive = SinceHeard(NodeId(request.join().node()));
      change = Join(*state_, request.join(), unresponsive > kDeadForSure);
      break;
    }
    case proto::MetaRequest::kChangeNode:
      change = ChangeNode(*state_, request.change_node(), stages, Silent());
      dry_run = request.change_node().dry_run();
      break;
    case proto::MetaRequest::kRebalance:
      change = Rebalance(*state_, request.rebalance().kind(), stages);
      dry_run = request.rebalance().kind() == proto::Rebalance::DRY_RUN;
      break;
    case proto::MetaRequest::kGetAccess: return answer(AccessNow());
    case proto::MetaRequest::kChangeAccess: return RunChangeAccess(task);
    case proto::MetaRequest::kFinalizeUpgrade:
      return RunFinalize(request.who(), request.finalize_upgrade(), answer);
    default: break;
  }
  if (!change.ok()) return answer(change.status());
  proto::MetaReply reply;
  if (!request.has_join()) FillPlan(*state_, change->next, reports_, reply.mutable_plan());
  if (dry_run) {
    reply.mutable_plan()->set_map_version(0);
    return answer(std::move(reply));
  }
  const bool joins = request.has_join();
  Make(request.who(), std::move(change->next), {change->event},
       [this, joins, reply = std::move(reply), answer](const Status& status) {
         if (!status.ok()) return answer(status);
         answer(joins ? Joined() : reply);
       });
}

void MetaPrimary::RunFinalize(const std::string& who, const proto::FinalizeUpgrade& asked,
                              const Answer& answer) {
  const FeatureLevel most = asked.to_level() == 0
                                ? options_.knows
                                : std::min(options_.knows, FeatureLevel(asked.to_level()));
  Result<Change> change = RaiseLevel(*state_, reports_, most);
  if (!change.ok()) return answer(change.status());
  proto::MetaReply reply;
  FillFeatures(change->next, reports_, reply.mutable_finalized());
  if (asked.dry_run()) return answer(std::move(reply));
  Make(who, std::move(change->next), {change->event},
       [this, answer, reply = std::move(reply)](const Status& status) {
         if (!status.ok()) return answer(status);
         SendHeartbeats();  // The operator's next command may need the level.
         answer(reply);
       });
}

proto::MetaReply MetaPrimary::AccessNow() const {
  proto::MetaReply reply;
  wire::EncodeAccess(state_->map.access, reply.mutable_access());
  return reply;
}

void MetaPrimary::RunChangeAccess(const Task& task) {
  const auto& [request, answer, asker] = task;
  Result<Change> change = ChangeAccess(*state_, request.change_access(), asker.get());
  if (!change.ok()) return answer(change.status());
  Make(request.who(), std::move(change->next), {change->event},
       [this, answer = answer](const Status& status) {
         if (!status.ok()) return answer(status);
         SendHeartbeats();  // Every node asks for the new map at once.
         answer(AccessNow());
       });
}

Duration MetaPrimary::SinceHeard(NodeId node) const {
  const MonotonicTime now = services_.control->Now();
  return reports_.SinceHeard(node, AskedSince(now), now);
}

std::set<NodeId> MetaPrimary::Silent() const {
  std::set<NodeId> unresponsive;
  for (const ring::NodeInfo& node : state_->map.nodes) {
    if (SinceHeard(node.id) > kDeadForSure) unresponsive.insert(node.id);
  }
  return unresponsive;
}

proto::MetaReply MetaPrimary::Joined() const {
  proto::MetaReply reply;
  proto::BootstrapRecord* record = reply.mutable_joined()->mutable_record();
  *record = services_.record();
  record->clear_shards();
  record->clear_meta();
  proto::ClusterMap map;
  wire::EncodeWholeMap(state_->map, &map);
  reply.mutable_joined()->set_map(map.SerializeAsString());
  return reply;
}

void MetaPrimary::RunTransfer(const std::string& who, const proto::TransferPrimary& transfer,
                              const Answer& answer) {
  const ShardId shard(transfer.shard());
  const NodeId to(transfer.to());
  const std::string name = ShardName(state_->map, shard);
  if (shard > state_->map.meta_shard()) {
    return answer(Status(Code::kInvalidArgument, name + ": the cluster has shards 0 to " +
                                                     std::to_string(state_->map.shards() - 1) +
                                                     " (give one of these)"));
  }
  const std::vector<NodeId>& place = state_->map.PlaceOf(shard);
  if (!std::ranges::contains(place, to) || state_->map.moves.contains(shard)) {
    return answer(Status(Code::kConditionFailed,
                         name + " is not on " + Name(to) + ", or moves (ringfortctl shard " +
                             ShardWord(state_->map, shard) + " shows where it is)"));
  }
  const LastShardReport* news = reports_.Of(shard);
  if (news == nullptr) {
    return answer(
        Status(Code::kUnavailable, "no node says that it leads " + name + " (try again)"));
  }
  const auto refuse = [&](const std::string& why, Code code = Code::kConditionFailed) {
    answer(Status(code, name + " cannot be led by " + Name(to) + " now: " + why));
  };
  const MonotonicTime now = services_.control->Now();
  if (!std::ranges::contains(reports_.HealthyVoters(*news, now), to)) {
    return refuse("it is down, is cut off or lags (start it, or try again later)");
  }
  if (steps_.slow_disks.contains(to)) return refuse("its disk is slow (see ringfortctl doctor)");
  if (const CutLinks cuts(state_->map, reports_, now); cuts.IsWorse(to, shard, *news)) {
    return refuse("it hears fewer nodes than " + Name(news->primary) + " (see ringfortctl doctor)",
                  cuts.StaysWorse(to, shard, *news) ? Code::kConditionFailed : Code::kUnavailable);
  }
  // Preferred from now on, or the next round would take it back.
  State next = *state_;
  std::vector<NodeId>& order =
      shard == next.map.meta_shard() ? next.map.meta : next.map.placement[shard.value()];
  const auto first = std::ranges::find(order, to);
  std::rotate(order.begin(), first, first + 1);
  if (next.map != state_->map) ++next.map.version;
  Make(who, std::move(next), {name + " is led by " + Name(to)}, [answer](const Status& status) {
    if (!status.ok()) return answer(status);
    proto::MetaReply reply;
    reply.set_ordered(true);
    answer(std::move(reply));
  });
}

struct MetaPrimary::EventReading {
  proto::GetEvents request;
  Answer answer;
  std::vector<std::pair<std::string, std::string>> ranges = EventRanges();
  std::vector<proto::MetaEvent> events = {};
};

void MetaPrimary::ListEvents(const proto::GetEvents& request, const Answer& answer) {
  ReadEvents(std::make_shared<EventReading>(EventReading{request, answer}));
}

// One range after the other, in pages.
void MetaPrimary::ReadEvents(std::shared_ptr<EventReading> reading) {
  if (reading->ranges.empty()) {
    proto::MetaReply reply;
    *reply.mutable_events() = ChooseEvents(std::move(reading->events), reading->request);
    return reading->answer(std::move(reply));
  }
  proto::Request read;
  proto::Scan* scan = read.mutable_scan();
  scan->set_shard_key(std::string(kShardKey));
  scan->set_begin(reading->ranges.back().first);
  scan->set_end(reading->ranges.back().second);
  scan->set_entries_max(kEventsMax);
  Submit(std::move(read), [this, reading](const proto::Response& response, bool current) {
    if (response.has_error()) return reading->answer(wire::DecodeStatus(response.error()));
    if (!current) return reading->answer(NotReady());
    const proto::ScanPage& page = response.scan_page();
    for (const proto::Entry& entry : page.entries()) {
      proto::MetaEvent event;
      // One that cannot be read is of another release; the others are good.
      if (event.ParseFromString(entry.value())) reading->events.push_back(std::move(event));
    }
    if (page.more() && page.entries_size() > 0) {
      reading->ranges.back().first = page.entries().rbegin()->key().sort_key() + '\0';
    } else {
      reading->ranges.pop_back();
    }
    ReadEvents(reading);
  });
}

}  // namespace ringfort::meta
