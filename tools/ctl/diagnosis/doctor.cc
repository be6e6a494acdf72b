#include "tools/ctl/diagnosis/doctor.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <thread>

#include "ringfort/admin.h"
#include "tools/cli/errors.h"
#include "tools/ctl/diagnosis/findings.h"
#include "tools/ctl/diagnosis/replica_findings.h"
#include "tools/ctl/output/cluster_text.h"
#include "tools/survey/survey.h"

namespace ringfort::ctl {
namespace {

using Clock = std::chrono::steady_clock;

/// What a start, a move or a new map leaves behind on nodes that are well passes within this time.
constexpr std::chrono::milliseconds kPasses{3000};
constexpr std::chrono::milliseconds kDoctorPollInterval{200};

bool SomeoneLags(const ClusterStateView& state) {
  return std::any_of(state.nodes.begin(), state.nodes.end(), [&](const NodeSummaryView& node) {
    return node.alive && node.map_version != 0 && node.map_version < state.map_version;
  });
}

/// By the reports of their primaries, which come behind what happens.
bool SomeVotersAreIll(const ClusterStateView& state) {
  return std::any_of(state.shards.begin(), state.shards.end(), [](const ShardSummaryView& shard) {
    return shard.healthy_voters.size() < shard.voters.size();
  });
}

/// A node has not answered here `waited` ago, nor has the meta group heard of it since. That still
/// counts its replicas: it takes some seconds to miss a node that hangs.
bool SomeoneIsNotMissedYet(const survey::Survey& survey, const ClusterStateView& state,
                           Clock::duration waited) {
  return std::ranges::any_of(survey.nodes, [&](const survey::NodeReport& report) {
    const NodeSummaryView* summary = FindNode(state, report.node.id);
    return !report.status && !report.denies && summary != nullptr && summary->alive &&
           summary->since_heard >= waited;
  });
}

/// An election may be under way; or every node answers, and yet not all is well.
bool MayPass(const survey::Survey& survey, const ClusterStateView& state) {
  const bool all_up =
      std::all_of(survey.nodes.begin(), survey.nodes.end(), [](const survey::NodeReport& report) {
        return report.status.has_value() || report.node.state == NodeState::kRemoved;
      });
  return !survey.has_primaries() || (all_up && (SomeVotersAreIll(state) || SomePeerIsSlow(survey)));
}

Result<Evidence> Gather(Client& client, std::chrono::milliseconds timeout) {
  std::optional<Clock::time_point> begin;
  std::uint64_t known_map_version = 0;
  while (true) {
    Result<survey::Survey> survey = survey::Take(client, timeout);
    if (!survey.ok()) return survey.status();
    // From the end of the first look: a silent node holds that up until the timeout.
    const Clock::time_point now = Clock::now();
    if (!begin) begin = now;
    const Clock::duration waited = now - *begin;
    Result<ClusterStateView> state = client.ClusterState();
    // A map that came since the first look may still be on its way.
    if (state.ok() && known_map_version == 0) known_map_version = state->map_version;
    const bool wait = state.ok() && (SomeoneLags(*state) || MayPass(*survey, *state) ||
                                     SomeoneIsNotMissedYet(*survey, *state, waited));
    if (!wait || waited >= kPasses) {
      return Evidence{std::move(survey).value(), std::move(state), known_map_version};
    }
    std::this_thread::sleep_for(kDoctorPollInterval);
  }
}

/// In colour where the terminal takes it.
std::string Painted(const Terminal& terminal, Severity severity) {
  const std::string name = SeverityName(severity);
  if (!terminal.colours || severity == Severity::kNote) return name;
  return (severity == Severity::kCritical ? "\x1b[1;31m" : "\x1b[33m") + name + "\x1b[0m";
}

int Print(const cli::CommandLine& line, const std::vector<Finding>& findings,
          const std::string& well_text, Terminal& terminal) {
  // The worst comes first.
  const Severity worst = findings.empty() ? Severity::kNote : findings.front().severity;
  const bool well = worst == Severity::kNote;
  if (line.Text("format") == "json") {
    Json json = {{"well", well}, {"findings", Json::array()}};
    for (const Finding& finding : findings) {
      json["findings"].push_back({{"severity", SeverityName(finding.severity)},
                                  {"what", finding.what},
                                  {"why", finding.why},
                                  {"what_to_do", finding.what_to_do}});
    }
    terminal.out << Dumped(json);
  } else {
    for (const Finding& finding : findings) {
      terminal.out << Painted(terminal, finding.severity) << ": " << finding.what << ": "
                   << finding.why << " (" << finding.what_to_do << ")\n";
    }
    if (well) terminal.out << well_text << "\n";
  }
  if (well) return cli::kDone;
  return worst == Severity::kCritical ? cli::kCritical : cli::kFailed;
}

}  // namespace

int RunDoctor(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  const Result<Evidence> evidence = Gather(client, line.Duration("timeout"));
  if (!evidence.ok()) return RunDoctorAlone(line, evidence.status(), terminal);
  return Print(line, Diagnose(*evidence),
               "all is well: " + Plural(evidence->survey.nodes.size(), "node") + ", " +
                   Plural(evidence->survey.shards.size(), "shard"),
               terminal);
}

int RunDoctorAlone(const cli::CommandLine& line, const Status& why, Terminal& terminal) {
  const bool is_refused =
      why.code() == Code::kPermissionDenied || why.code() == Code::kUnauthenticated;
  if (line.Text("format") == "json" && !is_refused) {
    Print(line,
          {{Severity::kCritical, "no node answers", why.message(),
            "start the nodes, or name others with --seeds"}},
          "", terminal);
  } else {
    cli::Fail(terminal.err, "doctor", why);
  }
  return cli::kNoAnswer;
}

}  // namespace ringfort::ctl
