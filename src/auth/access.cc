#include "auth/access.h"

#include <algorithm>
#include <utility>

namespace ringfort::auth {
namespace {

constexpr std::size_t kGrantBytes = 32;

Status Wrong(std::string why) {
  return {Code::kInvalidArgument, std::move(why)};
}

std::size_t BytesOf(const Access& access) {
  std::size_t bytes = 0;
  for (const auto& [name, grants] : access.grants) {
    for (const Grant& grant : grants) bytes += kGrantBytes + name.size() + grant.prefix.size();
  }
  return bytes;
}

Status CheckGrant(std::string_view name, const Grant& grant) {
  const bool is_group = name.starts_with(kGroupMark);
  if (!IsName(is_group ? name.substr(1) : name)) {
    return Wrong(
        "a name has 1 to 64 letters, digits, '.', '_' and '-', and a group's an '@' before them");
  }
  if (grant.role == Role::kNode) return Wrong("nobody is made a node by a grant (certs node)");
  const bool is_for_data = grant.role == Role::kReadOnly || grant.role == Role::kReadWrite;
  if (!grant.prefix.empty() && !is_for_data) {
    return Wrong("only readonly and readwrite can be for a part of the shard keys");
  }
  if (grant.prefix.size() > kGrantPrefixMax) return Wrong("a prefix has at most 256 bytes");
  return Status::Ok();
}

}  // namespace

Status Add(std::string_view name, Grant grant, Access* access) {
  if (Status status = CheckGrant(name, grant); !status.ok()) return status;
  std::vector<Grant>& grants = access->grants[std::string(name)];
  const bool takes_all = grant.role == Role::kGuest;
  std::erase_if(grants, [&grant, takes_all](const Grant& old) {
    return takes_all || old.role == Role::kGuest || old.prefix == grant.prefix;
  });
  if (grants.size() >= kGrantsOfNameMax) {
    return Wrong(std::string(name) + " has 16 grants already, and no more are kept for a name");
  }
  grants.push_back(std::move(grant));
  if (BytesOf(*access) <= kAccessBytesMax) return Status::Ok();
  return {Code::kTooLarge, "all grants together have more than 1 MiB (grant to groups: @NAME)"};
}

Status Remove(std::string_view name, const std::string* prefix, Access* access) {
  const auto found = access->grants.find(name);
  const std::size_t gone =
      found == access->grants.end() ? 0 : std::erase_if(found->second, [prefix](const Grant& old) {
        return prefix == nullptr || old.prefix == *prefix;
      });
  if (gone == 0) return {Code::kNotFound, "no such grant (ringfortctl auth list shows them)"};
  if (found->second.empty()) access->grants.erase(found);
  return Status::Ok();
}

bool HasOperator(const Access& access) {
  return std::ranges::any_of(access.grants, [](const auto& one) {
    const auto& [name, grants] = one;
    return !name.starts_with(kGroupMark) &&
           std::ranges::contains(grants, Role::kOperator, &Grant::role);
  });
}

}  // namespace ringfort::auth
