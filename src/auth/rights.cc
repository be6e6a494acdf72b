#include "auth/rights.h"

#include <algorithm>
#include <string>

namespace ringfort::auth {
namespace {

bool Has(Role role, Right right) {
  switch (right) {
    case Right::kFind: return true;
    case Right::kStatus: return role == Role::kMetrics || role >= Role::kOperator;
    case Right::kRead: return role >= Role::kReadOnly;
    case Right::kWrite: return role >= Role::kReadWrite;
    case Right::kOperate: return role >= Role::kOperator;
  }
  return false;
}

std::string_view Missing(Right right) {
  switch (right) {
    case Right::kFind: break;
    case Right::kStatus: return "see how nodes are (metrics and operators may)";
    case Right::kRead: return "read data (readonly, readwrite and operators may)";
    case Right::kWrite: return "write data (readwrite and operators may)";
    case Right::kOperate: return "operate the cluster (operators may)";
  }
  return "do that";
}

/// Whether `may` is true of anything that counts for him. `is_granted`: that was not his
/// certificate or token.
template <typename May>
bool AnyOf(const Access& access, const Identity& who, const May& may, bool* is_granted) {
  *is_granted = false;
  const Grant own{.role = who.role};
  if (who.role == Role::kNode) return may(own);
  const auto any_of_name = [&](std::string_view name) {
    const auto found = access.grants.find(name);
    if (found == access.grants.end()) return false;
    *is_granted = true;
    return std::ranges::any_of(found->second, may);
  };
  if (any_of_name(who.name)) return true;
  if (*is_granted) return false;
  if (std::ranges::any_of(who.groups, any_of_name)) return true;
  if (*is_granted) return false;
  *is_granted = access.only_granted;
  return may(access.only_granted ? Grant() : own);
}

Status Denied(const Identity& who, Right right, bool is_granted) {
  const std::string why =
      is_granted ? "what is granted to " + who.name + " does not allow it to "
                 : who.name + " is " + std::string(RoleName(who.role)) + " and may not ";
  return {Code::kPermissionDenied, why + std::string(Missing(right))};
}

}  // namespace

Status CheckTime(const Identity& who, std::chrono::system_clock::time_point now) {
  if (who.good_until > now) return Status::Ok();
  return {Code::kUnauthenticated, "the time of " + who.name + "'s token is over (show another)"};
}

Status Check(const Access& access, const Identity& who, Right right) {
  bool is_granted = false;
  const auto may = [right](const Grant& grant) { return Has(grant.role, right); };
  if (!AnyOf(access, who, may, &is_granted)) return Denied(who, right, is_granted);
  if (right != Right::kOperate || who.prefix.empty()) return Status::Ok();
  // An operator could grant anybody all keys.
  return {Code::kPermissionDenied, who.name +
                                       "'s token is for a part of the shard keys, and may not "
                                       "operate the cluster (ask for one without a prefix)"};
}

Status CheckData(const Access& access, const Identity& who, Right right,
                 std::string_view shard_key) {
  bool is_granted = false;
  const auto may = [right, shard_key](const Grant& grant) {
    return Has(grant.role, right) && shard_key.starts_with(grant.prefix);
  };
  if (!AnyOf(access, who, may, &is_granted)) {
    if (Status never = Check(access, who, right); !never.ok()) return never;
    return {Code::kPermissionDenied, "what is granted to " + who.name + " is for other shard keys"};
  }
  if (shard_key.starts_with(who.prefix)) return Status::Ok();
  return {Code::kPermissionDenied,
          who.name + " may use only shard keys that begin as its token says (ask for another)"};
}

}  // namespace ringfort::auth
