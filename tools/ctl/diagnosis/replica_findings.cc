#include "tools/ctl/diagnosis/replica_findings.h"

#include <algorithm>
#include <chrono>
#include <format>
#include <map>
#include <ranges>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "tools/cli/numbers.h"
#include "tools/ctl/output/cluster_text.h"

namespace ringfort::ctl {
namespace {

using Findings = std::vector<Finding>;

// Node and shard are enough: a damaged copy is repaired by itself, and the finding goes.
void AddDamaged(const std::string& node, const ReplicaView& replica, const std::string& shard,
                Findings* findings) {
  // What a node of an older release finds, only its sum says.
  const std::string& damage =
      replica.damage.empty() && replica.sum ? replica.sum->error : replica.damage;
  if (damage.empty()) return;
  std::string next = "it votes, serves no reads, and is being repaired from the shard's primary";
  if (!replica.repair_waits_for.empty()) {
    next = "it votes and serves no reads; its repair from the shard's primary waits for " +
           replica.repair_waits_for;
  }
  if (replica.repair_bytes > 0) {
    next += "; that takes " + cli::BytesText(replica.repair_bytes) +
            " of disk beside the reserve of " + node;
  }
  findings->push_back({Severity::kCritical,
                       "the copy of shard " + shard + " on " + node + " is damaged", damage, next});
}

// Many at about the same time are no few bad blocks.
void AddManyDamaged(const std::string& node, std::uint64_t damaged, std::size_t copies,
                    Findings* findings) {
  if (damaged <= 3 && (damaged < 2 || damaged * 20 <= copies)) return;
  findings->push_back(
      {Severity::kCritical,
       std::to_string(damaged) + " copies of " + node + " turned out damaged within ten minutes",
       "its disk is bad, or a fault of Ringfort calls whole copies damaged; they are repaired one "
       "at a time, and their old data are kept",
       "look at the disk (smartctl, the kernel's log) and replace the node if it is bad: "
       "ringfortctl node drain; if it is not, keep its data directory and report it"});
}

/// "WHAT (WHAT TO DO)" as nodes say it.
std::pair<std::string, std::string> WhyAndWhatToDo(const std::string& line) {
  const std::size_t at = line.find(" (");
  if (at == std::string::npos || !line.ends_with(")")) return {line, "look at its log"};
  return {line.substr(0, at), line.substr(at + 2, line.size() - at - 3)};
}

/// Stores that were quarantined at a start of the node, and are still there.
void AddQuarantined(const survey::NodeReport& report, std::uint64_t number, bool all_served,
                    Findings* findings) {
  const std::string name = "node " + std::to_string(report.node.id);
  const std::string dirs =
      "log.damaged-" + std::to_string(number) + " and data.damaged-" + std::to_string(number);
  if (!report.status->replicas.empty()) {
    findings->push_back(
        {Severity::kNote, name + " has quarantined stores", dirs,
         all_served ? "delete the two in its data directory once every replica has caught up; this "
                      "note ends with the node's next start"
                    : "keep them: they may hold the last copies of a shard that has no primary"});
    return;
  }
  findings->push_back(
      {Severity::kWarning, name + " has quarantined its log and data, and holds nothing",
       dirs + "; the other nodes fill it again, where a majority of each shard is left",
       "wait until it is filled; if that majority is lost and these two are whole after all, stop "
       "the "
       "node and run `ringfortd --data_dir=DIR --bring_back=" +
           std::to_string(number) + " --dry_run`, then without --dry_run"});
}

/// What counts for nothing is nothing wrong; that it is kept takes room, and stands in the way of
/// another copy there.
void AddVoid(const survey::NodeReport& report, std::size_t shard_count, Findings* findings) {
  const std::string node = std::to_string(report.node.id);
  std::vector<std::string> voids;
  std::vector<std::string> kept;
  for (const VoidCopyView& copy : report.status->void_copies) {
    const std::string shard = copy.shard == shard_count ? "meta" : std::to_string(copy.shard);
    (copy.data_only ? kept : voids).push_back(shard);
  }
  if (!voids.empty()) {
    findings->push_back({Severity::kWarning,
                         "node " + node + " keeps void copies of " + ShardNames(voids),
                         "they were begun anew without it: its copies count for nothing, and "
                         "another is not made there while it keeps them",
                         "ringfortctl shard " + voids.front() + " discard-void --node=" + node +
                             " deletes one, once the shard's copies are whole"});
  }
  if (!kept.empty()) {
    findings->push_back({Severity::kNote, "node " + node + " keeps old data of " + ShardNames(kept),
                         "they were begun anew from its copies, which stay as they were before",
                         "ringfortctl shard " + kept.front() + " discard-void --node=" + node +
                             " deletes one, once the shard's copies are whole"});
  }
}

/// It leads and answers reads, all replicas agree, and yet no write ends.
void AddStuck(const std::string& node, const ReplicaView& replica, const std::string& shard,
              Findings* findings) {
  constexpr std::chrono::milliseconds kMax{3000};
  if (replica.commit_waits < kMax) return;
  findings->push_back(
      {Severity::kCritical, "shard " + shard + " commits nothing",
       "its primary, " + node + ", has waited for " + cli::DurationText(replica.commit_waits) +
           " for a majority to take its newest entries",
       "look at the logs of its nodes: ringfortctl shard " + shard +
           "; if it stays, let another lead: ringfortctl transfer " + shard + " NODE"});
}

void AddApplyLag(const std::string& name, std::chrono::milliseconds lag, Findings* findings) {
  if (lag < std::chrono::seconds(5)) return;
  findings->push_back(
      {Severity::kWarning, name + " is slow to apply writes",
       "committed ones wait for " + cli::DurationText(lag) +
           "; other nodes lead those shards where they do better",
       "after a start, wait; else look at the disk of its data and at --background_mb_per_s; if "
       "the disk is idle and has room, restart the node"});
}

/// Of a counter peer_N that ends with `after`: N. Empty: it is another counter.
std::string PeerOf(const CounterView& counter, std::string_view after) {
  constexpr std::string_view kBefore = "peer_";
  const std::string& name = counter.name;
  if (!name.starts_with(kBefore) || !name.ends_with(after)) return {};
  return name.substr(kBefore.size(), name.size() - kBefore.size() - after.size());
}

/// What it said counts as lost: nothing is harmed, but a node that lies is ill or none of ours.
void AddRefused(const std::string& name, const std::string& peer, std::uint64_t count,
                Findings* findings) {
  findings->push_back(
      {Severity::kWarning, name + " has refused " + Plural(count, "message") + " of node " + peer,
       "they say what cannot be true, and count as lost",
       "look at the disk, the memory and the release of node " + peer +
           ", and who else may use its name; the log of " + name + " says what was refused"});
}

/// While there is time to make another.
void AddExpiring(const std::string& name, std::uint64_t seconds, Findings* findings) {
  constexpr std::uint64_t kDay = 86'400;
  constexpr std::uint64_t kSoon = 21 * kDay;
  if (seconds > kSoon) return;
  findings->push_back({seconds < kDay ? Severity::kCritical : Severity::kWarning,
                       "the certificate of " + name + " ends in " + Plural(seconds / kDay, "day"),
                       "then nobody connects to it any more",
                       "put a new one into its --tls directory (ringfortctl help certs node); it "
                       "counts at once"});
}

/// "12.3 ms"
std::string Milliseconds(std::chrono::microseconds time) {
  return cli::FixedText(static_cast<double>(time.count()) / 1000, 1) + " ms";
}

/// Where its requests of the last 10 s spent their time.
void AddSlow(const std::string& name, const NodeStatusView& status, Findings* findings) {
  constexpr std::chrono::milliseconds kSyncMax{100};
  constexpr std::uint64_t kSyncsMin = 20;
  constexpr std::uint64_t kReadsMin = 1000;
  std::uint64_t reads = 0;
  std::uint64_t from_disk = 0;
  for (const StepTimesView& step : status.step_times) {
    if (step.what == "log sync" && step.count >= kSyncsMin && step.p99 >= kSyncMax) {
      findings->push_back(
          {Severity::kWarning, "the disk of " + name + " is slow",
           "one write of the log in a hundred takes " + Milliseconds(step.p99) +
               ", half of them take " + Milliseconds(step.p50),
           "see what else writes to it, or replace it; each put waits for the disks "
           "of a majority"});
    }
    if (!step.what.starts_with("read ")) continue;
    reads += step.count;
    if (step.what.ends_with(", disk")) from_disk += step.count;
  }
  if (reads >= kReadsMin && from_disk * 4 > reads) {
    findings->push_back({Severity::kNote, "the cache of " + name + " is small for what is read",
                         std::to_string(from_disk * 100 / reads) +
                             " % of its reads of the last 10 s had to go to the disk",
                         "give it more memory: --memory_mb, or --cache_mb alone"});
  }
}

/// One shard that takes most of what the node can do.
void AddHot(const std::string& name, const ReplicaView& replica, Findings* findings) {
  constexpr double kMostOfALoop = 0.7;
  if (replica.load.loop_share < kMostOfALoop) return;
  const std::string shard = std::to_string(replica.shard);
  findings->push_back({Severity::kWarning, "shard " + shard + " is hot",
                       "it alone keeps an event loop of " + name + " busy for " +
                           std::to_string(static_cast<int>(replica.load.loop_share * 100)) +
                           " % of the time",
                       "ringfortctl shards --hot names its keys: spread them over more shard keys, "
                       "or read them with "
                       "a max_age from all replicas"});
}

/// Of a counter peer_N_round_trip_us that is too high: N. Otherwise empty.
std::string SlowPeer(const CounterView& counter) {
  constexpr std::uint64_t kRoundTripMaxUs = 50'000;
  return counter.value < kRoundTripMaxUs ? "" : PeerOf(counter, "_round_trip_us");
}

void AddOfNode(const survey::NodeReport& report, std::size_t shard_count, bool all_served,
               Findings* findings) {
  const std::string name = "node " + std::to_string(report.node.id);
  AddSlow(name, *report.status, findings);
  for (const ReplicaView& replica : report.status->replicas) AddHot(name, replica, findings);
  std::vector<std::string> suspect;
  for (const ReplicaView& replica : report.status->replicas) {
    if (replica.suspect) suspect.push_back(std::to_string(replica.shard));
    AddDamaged(name, replica, std::to_string(replica.shard), findings);
    AddStuck(name, replica, std::to_string(replica.shard), findings);
  }
  if (report.status->meta_replica) {
    if (report.status->meta_replica->suspect) suspect.emplace_back("meta");
    AddDamaged(name, *report.status->meta_replica, "meta", findings);
    AddStuck(name, *report.status->meta_replica, "meta", findings);
  }
  if (!suspect.empty()) {
    findings->push_back({Severity::kWarning,
                         name + " is suspect of its replica of " + ShardNames(suspect),
                         "its log may lack what it acknowledged before a crash, so it does not "
                         "vote there",
                         "wait until it has caught up; that needs a primary of the shard"});
  }
  AddVoid(report, shard_count, findings);
  for (const CounterView& counter : report.status->counters) {
    if (counter.name == "copies_damaged_lately") {
      AddManyDamaged(name, counter.value, report.status->replicas.size(), findings);
    }
    if (counter.name == "certificate_expires_in_s") AddExpiring(name, counter.value, findings);
    if (counter.name == "apply_lag_ms") {
      AddApplyLag(name, std::chrono::milliseconds(counter.value), findings);
    }
    if (counter.value == 0) continue;
    if (const std::string peer = SlowPeer(counter); !peer.empty()) {
      findings->push_back({Severity::kWarning, "node " + peer + " is slow to answer " + name,
                           "a heartbeat and its answer take " +
                               Milliseconds(std::chrono::microseconds(counter.value)),
                           "look at the network between them, and at the processors of both"});
    }
    constexpr std::uint64_t kBehindMax = std::uint64_t{16} << 30;
    if (counter.name == "writes_stopped" ||
        (counter.name == "compaction_behind_bytes" && counter.value >= kBehindMax)) {
      const bool do_wait = counter.name == "writes_stopped";
      findings->push_back(
          {Severity::kWarning,
           (do_wait ? "the flush or compaction of " : "the compaction of ") + name + " is behind",
           do_wait ? "writes wait for it" : cli::BytesText(counter.value) + " are to be merged",
           "give it more of the disk (--background_mb_per_s), or write less at once"});
    }
    if (counter.name == "unprotected") {
      findings->push_back({Severity::kWarning, name + " is open to whoever reaches it",
                           "it has no certificates, and listens for others than "
                           "its own machine",
                           "give the nodes certificates (ringfortctl help certs init)"});
    }
    if (counter.name == "pages_unprotected") {
      findings->push_back(
          {Severity::kWarning, "the pages of " + name + " are open to whoever reaches them",
           "it has no certificates, and --http_listen is for others than its own machine",
           "give the nodes certificates (ringfortctl help certs init)"});
    }
    if (counter.name == "insecure_flag" && report.Counter("unprotected") != 1U &&
        report.Counter("pages_unprotected") != 1U) {
      findings->push_back({Severity::kWarning, name + " runs with --insecure",
                           "it would also start without its protection",
                           "start it without that flag"});
    }
    if (counter.name == "tls_files_refused") {
      findings->push_back({Severity::kWarning, name + " cannot use its new certificate files",
                           "the old ones count, so what was revoked since is still taken; and it "
                           "would not start again",
                           "mend the file that its log names"});
    }
    if (counter.name == "half_protected") {
      findings->push_back({Severity::kWarning, name + " also takes who proves nothing",
                           "it runs with --plain_clients or --unproved_peers",
                           "start it without these once all others are switched over"});
    }
    if (const std::string peer = PeerOf(counter, "_refused"); !peer.empty()) {
      AddRefused(name, peer, counter.value, findings);
    }
    if (counter.name == "stores_quarantined") {
      AddQuarantined(report, counter.value, all_served, findings);
    }
    if (counter.name == "old_copy") {
      const auto [why, what_to_do] = WhyAndWhatToDo(report.status->waiting_for);
      findings->push_back({Severity::kCritical,
                           name + " runs from an old copy of its data directory", why, what_to_do});
    }
    if (counter.name != "replicas_quarantined") continue;
    // That was at its start. If one still lacks, its shard's findings say so.
    const bool is_old = report.status->uptime > std::chrono::hours(24);
    findings->push_back({is_old ? Severity::kNote : Severity::kWarning,
                         name + " has quarantined " + Plural(counter.value, "replica"),
                         "their log lost something; they are built anew from the other replicas",
                         "look at its log and its disk; replace the disk if it goes on"});
  }
}

/// By the sums of the last verify, where replicas have one of the same log index.
void AddUnequal(const survey::ShardReport& shard, Findings* findings) {
  using Sum = std::tuple<std::uint64_t, std::uint64_t, std::uint64_t>;
  std::map<std::uint64_t, std::map<Sum, NodeIds>> by_index;
  for (const survey::ShardReplica& replica : shard.replicas) {
    if (!replica.view || !replica.view->sum || !replica.view->sum->error.empty()) continue;
    const SumView& sum = *replica.view->sum;
    by_index[sum.index][{sum.checksum, sum.entries, sum.bytes}].push_back(replica.node);
  }
  for (auto& [index, nodes_by_sum] : by_index) {
    if (nodes_by_sum.size() < 2) continue;
    std::string why;
    for (auto& [sum, nodes] : nodes_by_sum) {
      std::sort(nodes.begin(), nodes.end());
      why += (why.empty() ? "" : ", other data than ") + NodeNames(nodes);
    }
    const std::string name = std::to_string(shard.id);
    findings->push_back({Severity::kCritical, "the replicas of shard " + name + " differ",
                         "as of log index " + std::to_string(index) + " there is on " + why,
                         "ringfortctl verify --shard=" + name + " says what to do"});
  }
}

/// Between nodes that both answer here.
void AddCutLinks(const survey::Survey& survey, Findings* findings) {
  // More than three of the slowest heartbeats, and than a first dial takes.
  constexpr std::chrono::milliseconds kUnheardMax{8000};
  const auto has_dialed = [&](const survey::NodeReport& report) {
    return report.status && report.status->uptime > kUnheardMax &&
           report.status->waiting_for.empty() && report.node.state != NodeState::kRemoved;
  };
  std::set<std::pair<std::uint32_t, std::uint32_t>> cuts;
  for (const survey::NodeReport& report : survey.nodes | std::views::filter(has_dialed)) {
    // A peer that it has never heard has no counter.
    std::map<std::string, bool> is_heard;
    for (const CounterView& counter : report.status->counters) {
      const std::string peer = PeerOf(counter, "_acknowledged_ms_ago");
      if (!peer.empty()) is_heard[peer] = std::cmp_less_equal(counter.value, kUnheardMax.count());
    }
    if (is_heard.empty()) continue;  // It does not report to the meta group either.
    for (const survey::NodeReport& peer : survey.nodes | std::views::filter(has_dialed)) {
      if (&peer == &report || is_heard[std::to_string(peer.node.id)]) continue;
      cuts.emplace(std::minmax(report.node.id, peer.node.id));
    }
  }
  if (cuts.empty()) return;
  std::vector<std::string> pairs;
  for (const auto& [one, other] : cuts) pairs.push_back(std::format("{} with {}", one, other));
  findings->push_back({Severity::kWarning,
                       Plural(cuts.size(), "link") + (cuts.size() == 1 ? " is" : " are") + " cut",
                       "these nodes run, and exchange no heartbeats: " + survey::SomeOf(pairs),
                       "look at the network between them, and at their logs"});
}

/// A node without that counter has no TLS, or an older release.
void AddUnequalFiles(const survey::Survey& survey, std::string_view counter,
                     const std::string& what, const std::string& effect, Findings* findings) {
  std::map<std::uint64_t, NodeIds> by_digest;
  for (const survey::NodeReport& report : survey.nodes) {
    if (const auto digest = report.Counter(counter)) by_digest[*digest].push_back(report.node.id);
  }
  if (by_digest.size() < 2) return;
  std::string groups;
  for (const auto& [digest, nodes] : by_digest) {
    groups += (groups.empty() ? "" : "; ") + NodeNames(nodes) + (digest == 0 ? " (none)" : "");
  }
  findings->push_back({Severity::kWarning, "the nodes differ in their " + what,
                       effect + "; alike are: " + groups,
                       "copy the newest into each node's --tls directory; it is read within 5 s"});
}

void AddCrowded(const survey::Survey& survey, Findings* findings) {
  const auto is_up = [&survey](std::uint32_t node) {
    return std::any_of(survey.nodes.begin(), survey.nodes.end(), [node](const auto& report) {
      return report.node.id == node && report.status.has_value();
    });
  };
  std::map<std::uint32_t, std::string> zone_of;
  std::set<std::string> open;  // Zones that can take replicas.
  for (const NodeView& node : survey.map.nodes) {
    const std::string zone =
        node.zone.empty() ? "node " + std::to_string(node.id) : "zone " + node.zone;
    zone_of[node.id] = zone;
    if (node.state == NodeState::kActive && is_up(node.id)) open.insert(zone);
  }
  std::vector<std::string> crowded;
  for (std::uint32_t id = 0; id < survey.map.shards.size(); ++id) {
    const ShardView& shard = survey.map.shards[id];
    const NodeIds& replicas = shard.moving_to.empty() ? shard.replicas : shard.moving_to;
    std::set<std::string> used;
    for (const std::uint32_t node : replicas) used.insert(zone_of[node]);
    const bool another_has_room = std::any_of(
        open.begin(), open.end(), [&](const auto& zone) { return !used.contains(zone); });
    if (used.size() < replicas.size() && another_has_room) crowded.push_back(std::to_string(id));
  }
  if (crowded.empty()) return;
  findings->push_back(
      {Severity::kWarning,
       ShardNames(crowded) + (crowded.size() == 1 ? " has" : " have") + " two replicas in one zone",
       "a failure of that zone takes both, and another zone has none",
       "ringfortctl rebalance spreads them"});
}

}  // namespace

bool SomePeerIsSlow(const survey::Survey& survey) {
  const auto is_slow = [](const CounterView& counter) { return !SlowPeer(counter).empty(); };
  return std::ranges::any_of(survey.nodes, [&](const survey::NodeReport& report) {
    return report.status && std::ranges::any_of(report.status->counters, is_slow);
  });
}

std::vector<Finding> ReplicaFindings(const survey::Survey& survey, bool meta_serves) {
  const bool all_served = meta_serves && survey.has_primaries();
  Findings findings;
  for (const survey::NodeReport& report : survey.nodes) {
    if (report.status) AddOfNode(report, survey.map.shards.size(), all_served, &findings);
  }
  for (const survey::ShardReport& shard : survey.shards) AddUnequal(shard, &findings);
  AddCutLinks(survey, &findings);
  AddUnequalFiles(survey, "revoked_digest", "crl.pem", "some take a certificate that was revoked",
                  &findings);
  AddUnequalFiles(survey, "token_keys_digest", "token-keys", "some take a token that others refuse",
                  &findings);
  AddCrowded(survey, &findings);
  return findings;
}

}  // namespace ringfort::ctl
