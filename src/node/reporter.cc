#include "node/reporter.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/check.h"
#include "node/gather.h"

namespace ringfort::node {
namespace {

/// Also at a replica that nobody asks, the mean of its load falls, and a compaction may meet
/// damage.
constexpr Duration kLookPauseMax = std::chrono::seconds(5);
/// Below that load of all replicas, a thousandth of a processor, their figures hardly change. Only
/// so often are they read then.
constexpr std::uint64_t kLoadAtRestNs = 1'000'000;
constexpr Duration kFiguresPauseAtRest = std::chrono::seconds(30);

}  // namespace

void Reporter::Answer(NodeId primary, const proto::MetaHeartbeat& heartbeat,
                      std::function<void(proto::NodeReport)> send) {
  if (looking_) return;
  const bool is_same = primary == primary_ && heartbeat.term() == term_;
  if (!is_same) said_.clear();
  primary_ = primary;
  term_ = heartbeat.term();
  const bool adds = heartbeat.reported() != 0 && heartbeat.reported() == sequence_;
  std::uint64_t activity = 0;
  for (const ShardLoop* loop : loops_) activity += loop->activity();
  const MonotonicTime now = control_->Now();
  // A loop that hangs has no activity either: it holds the report up.
  const bool is_idle =
      activity == activity_ &&
      std::ranges::none_of(loops_, [now](const ShardLoop* loop) { return loop->Hangs(now); });
  const bool is_known = is_same && adds && is_idle;
  if (is_known && now < looked_at_ + kLookPauseMax) return send(NextReport(adds));
  looking_ = true;
  looked_at_ = now;
  const bool is_at_rest = is_known && totals_.ready && totals_.load_ns < kLoadAtRestNs;
  if (is_at_rest && now < figures_at_ + kFiguresPauseAtRest) {
    // What a replica notices is activity: the next heartbeat gets its figures.
    return GatherReplicas<Look>(control_, loops_, Notice,
                                [this, send = std::move(send)](const std::vector<Look>&) {
                                  looking_ = false;
                                  send(NextReport(/*adds=*/true));
                                });
  }
  figures_at_ = now;
  activity_ = activity;
  GatherReplicas<Look>(control_, loops_, LookAt,
                       [this, adds, send = std::move(send)](std::vector<Look> looks) {
                         looking_ = false;
                         Look all;
                         for (Look& look : looks) all.Add(std::move(look));
                         send(Compare(std::move(all), adds));
                       });
}

void Reporter::Notice(ShardLoop& loop, replica::Replica& replica, Look* /*look*/) {
  replica.NoticeDamage();
  replica.NoticeEnds(loop.Now());
}

void Reporter::LookAt(ShardLoop& loop, replica::Replica& replica, Look* look) {
  Notice(loop, replica, look);
  const MonotonicTime now = loop.Now();
  ++look->replicas;
  look->data_bytes += replica.DataBytes(now);
  look->load_ns += replica.Load(now);
  if (replica.AppliesLate() || !replica.IsSettled()) look->ready = false;
  if (replica.raft().role() != raft::Role::kPrimary) return;
  proto::LedReport led;
  replica.FillReport(&led, now);
  look->led.emplace(replica.shard(), led.SerializeAsString());
}

void Reporter::Look::Add(Look other) {
  replicas += other.replicas;
  data_bytes += other.data_bytes;
  load_ns += other.load_ns;
  ready = ready && other.ready;
  led.merge(std::move(other.led));
}

proto::NodeReport Reporter::NextReport(bool adds) {
  proto::NodeReport report;
  report.set_term(term_);
  report.set_replicas(totals_.replicas);
  report.set_data_bytes(totals_.data_bytes);
  report.set_load_ns(totals_.load_ns);
  report.set_ready(totals_.ready);
  if (adds) report.set_base(sequence_);
  report.set_sequence(++sequence_);
  return report;
}

proto::NodeReport Reporter::Compare(Look look, bool adds) {
  totals_ = static_cast<const Totals&>(look);
  proto::NodeReport report = NextReport(adds);
  if (!adds) said_.clear();
  for (const auto& [shard, bytes] : look.led) {
    const auto before = said_.find(shard);
    if (before != said_.end() && before->second == bytes) continue;
    RF_CHECK(report.add_led()->ParseFromString(bytes));
  }
  for (const auto& [shard, bytes] : said_) {
    if (!look.led.contains(shard)) report.add_no_longer_led(shard.value());
  }
  said_ = std::move(look.led);
  return report;
}

}  // namespace ringfort::node
