#include "tools/ctl/shards/verify.h"

#include <algorithm>
#include <map>
#include <thread>
#include <tuple>
#include <utility>

#include "tools/cli/errors.h"
#include "tools/cli/numbers.h"
#include "tools/ctl/output/cluster_text.h"
#include "tools/ctl/output/json_bytes.h"

namespace ringfort::ctl {
namespace {

/// Each holds the data of one moment from being thrown away while it is summed up.
constexpr std::size_t kShardsAtOnce = 4;
constexpr std::chrono::milliseconds kVerifyPollInterval{50};
/// A node that is frozen must not hold up each look at the others.
constexpr std::chrono::milliseconds kPollTimeout{1000};
constexpr int kMissesMax = 3;

std::string NodesText(const std::vector<std::uint32_t>& nodes) {
  std::string text = nodes.size() == 1 ? "node " : "nodes ";
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const bool last = i + 1 == nodes.size();
    text += (i == 0 ? "" : last ? " and " : ", ") + std::to_string(nodes[i]);
  }
  return text;
}

bool HasSum(const survey::ShardReplica& replica, std::uint64_t index) {
  return replica.view && replica.view->sum && replica.view->sum->index >= index;
}

/// The newest index of the shard's sums, `index` or later: somebody else may verify it too.
std::uint64_t NewestIndex(const survey::ShardReport& shard, std::uint64_t index) {
  for (const survey::ShardReplica& replica : shard.replicas) {
    if (HasSum(replica, index)) index = replica.view->sum->index;
  }
  return index;
}

std::string Prefix(std::uint32_t shard) {
  return "shard " + std::to_string(shard) + ": ";
}

std::string Differs(const ShardVerdict& verdict, std::uint32_t node) {
  return Prefix(verdict.shard) + "node " + std::to_string(node) + " holds other data than " +
         NodesText(verdict.equal) + " at index " + std::to_string(verdict.index);
}

/// To fill a node anew takes all its copies away: each shard must have a majority without it. `map`
/// is of now: shards may have moved while they were compared.
std::string Advice(const Result<ClusterView>& map, const std::vector<ShardVerdict>& verdicts,
                   std::uint32_t node) {
  if (!map.ok())
    return " (keep its data directory, and verify again: " + map.status().message() + ")";
  if (verdicts.size() < map->shards.size()) return " (verify all shards: that says what to do)";
  const std::string name = "node " + std::to_string(node);
  for (const ShardVerdict& verdict : verdicts) {
    const ShardView& shard = map->shards.at(verdict.shard);
    // It may vote there already, though it is not among the replicas yet.
    if (std::ranges::contains(shard.moving_to, node)) {
      return " (keep its data directory: shard " + std::to_string(verdict.shard) +
             " is being moved; verify again afterwards)";
    }
    const auto others =
        static_cast<std::size_t>(std::ranges::count_if(verdict.equal, [&](std::uint32_t other) {
          return other != node && std::ranges::contains(shard.replicas, other);
        }));
    if (2 * others > shard.replicas.size() || !std::ranges::contains(shard.replicas, node))
      continue;
    return " (keep its data directory: shard " + std::to_string(verdict.shard) +
           (verdict.equal.empty() ? " was not checked"
                                  : " has no majority that agrees without " + name) +
           "; see to that first, or report it)";
  }
  return " (stop " + name + " and no other, move its data directory away and start it again 10 s" +
         " later: it is filled from the others)";
}

Json VerdictsJson(const std::vector<ShardVerdict>& verdicts) {
  Json json = {{"shards", Json::array()}};
  for (const ShardVerdict& verdict : verdicts) {
    json["shards"].push_back({{"id", verdict.shard},
                              {"index", verdict.index},
                              {"entries", verdict.entries},
                              {"equal", verdict.equal},
                              {"troubles", verdict.troubles}});
  }
  return json;
}

}  // namespace

ShardVerdict Compare(const survey::ShardReport& shard, std::uint64_t index) {
  ShardVerdict verdict{.shard = shard.id, .index = NewestIndex(shard, index)};
  using Sum = std::tuple<std::uint64_t, std::uint64_t, std::uint64_t>;
  std::map<Sum, std::vector<std::uint32_t>> nodes_by_sum;
  const auto add = [&verdict](std::string trouble) {
    verdict.troubles.push_back(Prefix(verdict.shard) + std::move(trouble));
  };
  for (const survey::ShardReplica& replica : shard.replicas) {
    const std::string name = "node " + std::to_string(replica.node);
    if (!replica.view) {
      add("not checked on " + name + ", which is down or has no copy (look at ringfortctl status)");
    } else if (!HasSum(replica, verdict.index)) {
      add("not checked on " + name + ", whose sum did not come in time (give it a longer --wait)");
    } else if (const SumView& sum = *replica.view->sum; !sum.error.empty()) {
      add("the copy on " + name + " is damaged: " + sum.error +
          " (it is repaired from the shard's primary by itself: ringfortctl doctor says how far)");
    } else {
      nodes_by_sum[{sum.checksum, sum.entries, sum.bytes}].push_back(replica.node);
    }
  }
  for (const auto& [sum, nodes] : nodes_by_sum) {
    if (nodes.size() <= verdict.equal.size()) continue;
    verdict.equal = nodes;
    verdict.entries = std::get<1>(sum);
  }
  const bool majority = 2 * verdict.equal.size() > shard.replicas.size();
  for (const auto& [sum, nodes] : nodes_by_sum) {
    if (nodes == verdict.equal) continue;
    for (const std::uint32_t node : nodes) {
      if (majority) {
        verdict.outvoted.push_back(node);
      } else {
        verdict.troubles.push_back(
            Differs(verdict, node) +
            " (no majority agrees: keep the data directories of all, and report it)");
      }
    }
  }
  return verdict;
}

Verifier::Verifier(Client& client, const survey::Survey& before, std::chrono::milliseconds timeout,
                   std::chrono::milliseconds wait, Terminal& terminal)
    : client_(client), timeout_(timeout), wait_(wait), progress_(terminal) {
  for (const survey::ShardReport& shard : before.shards) {
    std::uint64_t bytes = 0;
    for (const survey::ShardReplica& replica : shard.replicas) {
      if (replica.view) bytes = std::max(bytes, replica.view->data_bytes);
    }
    shard_bytes_.push_back(bytes);
  }
}

std::vector<ShardVerdict> Verifier::Run(std::deque<std::uint32_t> shards) {
  state_.total_bytes = 0;
  for (const std::uint32_t shard : shards) *state_.total_bytes += shard_bytes_.at(shard);
  patient_until_ = Clock::now() + timeout_;
  while (!shards.empty() || !rounds_.empty()) {
    const Result<survey::Survey> survey = survey::Take(client_, std::min(timeout_, kPollTimeout));
    std::erase_if(rounds_, [&](Round& round) { return Look(&round, survey); });
    BeginSome(survey, &shards);
    const auto held =
        std::ranges::find_if(rounds_, [](const Round& r) { return !r.laggard.empty(); });
    held == rounds_.end() ? progress_.Show(state_) : progress_.Show(held->laggard);
    if (!rounds_.empty() || !shards.empty()) std::this_thread::sleep_for(kVerifyPollInterval);
  }
  progress_.Clear();
  return std::move(verdicts_);
}

void Verifier::BeginSome(const Result<survey::Survey>& survey, std::deque<std::uint32_t>* shards) {
  for (std::size_t left = shards->size(); left > 0 && rounds_.size() < kShardsAtOnce; --left) {
    const std::uint32_t shard = shards->front();
    shards->pop_front();
    if (survey.ok() && survey->shards.at(shard).primary != 0) {
      if (!Begin(shard)) return;  // The survey may be old by now.
      patient_until_ = Clock::now() + timeout_;
    } else if (Clock::now() < patient_until_) {
      shards->push_back(shard);
    } else {
      AddUnchecked(shard, survey.ok() ? "it has no primary (ringfortctl doctor says why)"
                                      : survey.status().message());
    }
  }
  if (rounds_.size() == kShardsAtOnce) patient_until_ = Clock::now() + timeout_;
}

bool Verifier::Begin(std::uint32_t shard) {
  const Result<std::uint64_t> index = client_.StartVerify(shard, {.timeout = timeout_});
  if (!index.ok()) {
    AddUnchecked(shard, index.status().message());
    return false;
  }
  const Clock::time_point now = Clock::now();
  rounds_.push_back({.shard = shard, .index = *index, .begun = now, .deadline = now + wait_});
  return true;
}

bool Verifier::Look(Round* round, const Result<survey::Survey>& survey) {
  const bool late = Clock::now() >= round->deadline;
  if (!survey.ok()) {
    if (late) AddUnchecked(round->shard, survey.status().message());
    return late;
  }
  const survey::ShardReport& shard = survey->shards.at(round->shard);
  const std::uint64_t newest = NewestIndex(shard, round->index);
  bool misses = false;
  bool waits = false;
  bool one_is_there = false;
  const bool takes_long = Clock::now() > round->deadline - wait_ + std::chrono::seconds(3);
  round->laggard.clear();
  for (const survey::ShardReplica& replica : shard.replicas) {
    if (takes_long && replica.view && replica.view->applied < round->index) {
      round->laggard = Prefix(round->shard) + "waits for node " + std::to_string(replica.node) +
                       ", which is " + cli::CountText(replica.lag) +
                       " entries behind (at most --wait)";
    }
    misses = misses || !replica.view;
    waits = waits || (replica.view && !HasSum(replica, newest));
    one_is_there = one_is_there || HasSum(replica, newest);
  }
  if (misses) ++round->misses;
  if (!late && (waits || (misses && round->misses < kMissesMax))) {
    if (one_is_there) AskAgainInTime(round);
    return false;
  }
  Add(Compare(shard, round->index));
  return true;
}

void Verifier::AskAgainInTime(Round* round) {
  const Clock::time_point now = Clock::now();
  if (!round->again_at) round->again_at = now + std::max(now - round->begun, round->patience);
  if (now < *round->again_at) return;
  // Where it fails, the sums of the index so far may still come.
  const Result<std::uint64_t> index = client_.StartVerify(round->shard, {.timeout = timeout_});
  if (index.ok()) round->index = *index;
  // A slow replica has just begun anew: it must get more time than it had.
  round->patience = 2 * std::max(round->patience, now - round->begun);
  round->begun = now;
  round->again_at.reset();
}

void Verifier::AddUnchecked(std::uint32_t shard, const std::string& why) {
  Add({.shard = shard, .troubles = {Prefix(shard) + "not checked: " + why}});
}

void Verifier::Add(ShardVerdict verdict) {
  state_.entries += verdict.entries;
  state_.bytes += shard_bytes_.at(verdict.shard);
  verdicts_.push_back(std::move(verdict));
}

int RunVerify(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  const Result<survey::Survey> before = survey::Take(client, line.Duration("timeout"));
  if (!before.ok()) return cli::Fail(terminal.err, "verify", before.status());
  std::deque<std::uint32_t> shards;
  for (const survey::ShardReport& shard : before->shards) shards.push_back(shard.id);
  if (line.Has("shard")) {
    const std::uint64_t shard = line.Number("shard");
    if (shard >= shards.size()) {
      return cli::Fail(terminal.err, "verify",
                       {Code::kInvalidArgument,
                        "there is no shard " + std::to_string(shard) + ", the cluster has " +
                            std::to_string(shards.size()) + " (they count from 0)"});
    }
    shards = {static_cast<std::uint32_t>(shard)};
  }
  Verifier verifier(client, *before, line.Duration("timeout"), line.Duration("wait"), terminal);
  std::vector<ShardVerdict> verdicts = verifier.Run(std::move(shards));
  const Result<ClusterView> map = client.Map();
  std::uint64_t entries = 0;
  std::size_t troubled = 0;
  std::vector<std::string> moving;
  for (ShardVerdict& verdict : verdicts) {
    for (const std::uint32_t node : verdict.outvoted) {
      verdict.troubles.push_back(Differs(verdict, node) + Advice(map, verdicts, node));
    }
    const ShardView& shard = (map.ok() ? *map : before->map).shards.at(verdict.shard);
    const auto is_equal = [&](std::uint32_t node) {
      return std::ranges::contains(verdict.equal, node);
    };
    const bool has_moved =
        verdict.troubles.empty() && !std::ranges::all_of(shard.replicas, is_equal);
    if (has_moved || !shard.moving_to.empty()) moving.push_back(std::to_string(verdict.shard));
    entries += verdict.entries;
    if (!verdict.troubles.empty()) ++troubled;
  }
  const std::string count = cli::CountText(verdicts.size()) + " shards";
  if (line.Text("format") == "json") {
    terminal.out << Dumped(VerdictsJson(verdicts));
  } else {
    for (const ShardVerdict& verdict : verdicts) {
      for (const std::string& trouble : verdict.troubles) terminal.out << trouble << "\n";
    }
    if (troubled == 0) {
      terminal.out << count << ", " << cli::CountText(entries)
                   << " entries: equal on all replicas\n";
    }
  }
  if (!moving.empty()) {
    terminal.err << "note: the new copies of " << (moving.size() == 1 ? "shard " : "shards ")
                 << survey::SomeOf(moving)
                 << " are not compared (verify again once the moves have ended)\n";
  }
  if (troubled == 0) return cli::kDone;
  return cli::Fail(terminal.err, "verify",
                   {Code::kConditionFailed, cli::CountText(troubled) + " of " + count +
                                                " differ between replicas or could not be checked"
                                                " (each is named above, with what to do)"});
}

}  // namespace ringfort::ctl
