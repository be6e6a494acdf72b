// Who may do what.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "auth/access.h"
#include "auth/identity.h"
#include "ringfort/status.h"

namespace ringfort::auth {

enum class Right : std::uint8_t {
  kFind,     ///< See the cluster's map: everybody who has a name.
  kStatus,   ///< See how nodes are.
  kRead,     ///< Read data.
  kWrite,    ///< Write data.
  kOperate,  ///< Change the cluster, and see what others did.
};

/// What holds for every request. kUnauthenticated: the time of his token is over.
Status CheckTime(const Identity& who, std::chrono::system_clock::time_point now);
/// By what is granted to his name; else to his groups, all together; else by his certificate or
/// token. Nodes have every right. kPermissionDenied, naming what is missing and never what there
/// is.
Status Check(const Access& access, const Identity& who, Right right);
/// The same for data under a shard key; the empty one stands for all of them. A token that is good
/// for a prefix opens nothing else, whatever is granted.
Status CheckData(const Access& access, const Identity& who, Right right,
                 std::string_view shard_key);

}  // namespace ringfort::auth
