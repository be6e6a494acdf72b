#include "tools/dashboard/actions.h"

#include <cstdint>
#include <optional>

#include "ringfort/admin.h"
#include "tools/cli/json_text.h"
#include "tools/cli/numbers.h"
#include "tools/ctl/output/cluster_text.h"

namespace ringfort::dashboard {
namespace {

using cli::Json;

std::string PlanText(const PlanView& plan, bool dry_run) {
  std::uint64_t bytes = 0;
  for (const PlannedMoveView& move : plan.moves) bytes += move.bytes;
  if (plan.moves.empty() && plan.transfers == 0) {
    if (!plan.left_alone.empty()) return "no further shard has to move; earlier moves are not over";
    return dry_run ? "nothing would have to move" : "done; nothing has to move";
  }
  std::string text = ctl::Plural(plan.moves.size(), "shard") +
                     (dry_run ? " would move, " : " move, ") + cli::BytesText(bytes) + " to copy";
  if (plan.transfers > 0) {
    text += "; " + ctl::Plural(plan.transfers, "shard") + (dry_run ? " would get" : " get") +
            " another primary";
  }
  return text + ". Clients notice nothing of it.";
}

Result<std::string> TextOf(const Result<PlanView>& plan, bool dry_run) {
  if (!plan.ok()) return plan.status();
  return PlanText(*plan, dry_run);
}

}  // namespace

Result<std::string> RunAction(Client& client, const std::string& order) {
  // The parser copies what is nested by recursion: a long text could fill the stack.
  constexpr std::size_t kOrderBytesMax = 1024;
  const Json json = order.size() > kOrderBytesMax
                        ? Json()
                        : Json::parse(order, nullptr, /*allow_exceptions=*/false);
  const auto number = [&json](const char* name) -> std::optional<std::uint32_t> {
    if (!json.is_object() || !json.contains(name) || !json[name].is_number_unsigned()) return {};
    const auto value = json[name].get<std::uint64_t>();
    return value <= UINT32_MAX ? std::optional(static_cast<std::uint32_t>(value)) : std::nullopt;
  };
  const Status unknown(
      Code::kInvalidArgument,
      "this is no order (the actions are drain, undrain, transfer, pause and resume)");
  if (!json.is_object() || !json.contains("action") || !json["action"].is_string()) return unknown;
  const auto action = json["action"].get<std::string>();
  const bool dry_run = json.contains("dry_run") && json["dry_run"] == true;
  const std::optional<std::uint32_t> node = number("node");
  if (action == "drain" || action == "undrain") {
    if (!node) return unknown;
    const auto kind = action == "drain" ? NodeChange::Kind::kDrain : NodeChange::Kind::kUndrain;
    return TextOf(client.ChangeNode({.kind = kind, .node = *node, .dry_run = dry_run}), dry_run);
  }
  if (action == "transfer") {
    const std::optional<std::uint32_t> shard = number("shard");
    if (!node || !shard) return unknown;
    const std::string text = "node " + std::to_string(*node) + " leads shard " +
                             std::to_string(*shard) +
                             " in a moment; its requests wait for some "
                             "milliseconds";
    if (dry_run) return text;
    const Status ordered = client.TransferPrimary(*shard, *node);
    return ordered.ok() ? Result<std::string>(text) : ordered;
  }
  if (action == "pause" || action == "resume") {
    const bool pauses = action == "pause";
    const std::string text = pauses
                                 ? "no further move begins until they are resumed; a dead node is "
                                   "not replaced meanwhile"
                                 : "moves go on";
    if (dry_run) return text;
    const auto done = client.Rebalance(pauses ? RebalanceAction::kPause : RebalanceAction::kResume);
    return done.ok() ? Result<std::string>(text) : done.status();
  }
  return unknown;
}

}  // namespace ringfort::dashboard
