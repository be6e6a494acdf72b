#include "meta/access_changes.h"

#include <string>
#include <utility>

#include "auth/access.h"
#include "auth/rights.h"
#include "features/features.h"
#include "meta/plan.h"

namespace ringfort::meta {
namespace {

Result<std::string> Make(const proto::ChangeAccess& request, auth::Access* access) {
  const std::string& name = request.name();
  // The keys are the users': only that there is a prefix is said.
  const std::string part = request.prefix().empty() ? "" : " for a part of the shard keys";
  switch (request.kind()) {
    case proto::ChangeAccess::GRANT: {
      const Result<auth::Role> role = auth::ParseRole(request.role());
      if (!role.ok()) return role.status();
      const Status added = auth::Add(name, {*role, request.prefix()}, access);
      if (!added.ok()) return added;
      return name + " is granted " + request.role() + part;
    }
    case proto::ChangeAccess::REVOKE: {
      const std::string* prefix = request.has_prefix() ? &request.prefix() : nullptr;
      const Status removed = auth::Remove(name, prefix, access);
      if (!removed.ok()) return removed;
      return "what was granted to " + name + part + " is taken back";
    }
    case proto::ChangeAccess::AS_CERTIFIED:
      access->only_granted = false;
      return std::string("who is granted nothing has what his certificate or token says");
    case proto::ChangeAccess::ONLY_GRANTED:
      access->only_granted = true;
      return std::string("who is granted nothing is a guest");
    default: return Status(Code::kUnsupported, "a change that is not known here (update the node)");
  }
}

}  // namespace

Result<Change> ChangeAccess(const State& state, const proto::ChangeAccess& request,
                            const auth::Identity* asker) {
  if (state.map.feature_level < features::kAccess) {
    return Status(Code::kUnsupported,
                  "the cluster's feature level knows no grants (first: ringfortctl upgrade "
                  "finalize)");
  }
  State next = state;
  Result<std::string> event = Make(request, &next.map.access);
  if (!event.ok()) return event.status();
  // Of operators by certificate, token or group the cluster knows only the one who asks.
  const bool locks_out =
      next.map.access.only_granted ||
      (asker != nullptr && !auth::Check(next.map.access, *asker, auth::Right::kOperate).ok());
  if (locks_out && !auth::HasOperator(next.map.access)) {
    return Status(Code::kConditionFailed,
                  "nobody could operate the cluster any more (first: ringfortctl auth grant NAME "
                  "operator)");
  }
  CountVersion(state, &next);
  if (next == state) event->clear();
  return Change{std::move(next), *std::move(event)};
}

}  // namespace ringfort::meta
