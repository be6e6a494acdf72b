// Who is on the other side, and what such a one may do. Pure: how it was proved is src/tls.
#pragma once

#include <chrono>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "ringfort/status.h"

namespace ringfort::auth {

/// What somebody is in a cluster. A client's stands in its certificate or its token, or is granted
/// to its name (access.h).
enum class Role : std::uint8_t {
  kGuest,      ///< Has a name, and no right but to see where the nodes are.
  kMetrics,    ///< Sees how the nodes are, and none of the data.
  kReadOnly,   ///< Reads data.
  kReadWrite,  ///< Reads and writes data.
  kOperator,   ///< Does everything that a client can ask for.
  kNode,       ///< One of the cluster's nodes.
};

/// "guest", "metrics", "readonly", "readwrite", "operator", "node".
std::string_view RoleName(Role role);
/// kInvalidArgument, naming those that there are.
Result<Role> ParseRole(std::string_view name);

struct Identity {
  /// Of which cluster: its name.
  std::string cluster = {};
  Role role = Role::kMetrics;
  /// Printable; of a node its id.
  std::string name = {};
  /// All that it reads and writes has shard keys that begin so.
  std::string prefix = {};
  /// Of a token: the groups that he is in, as they are granted something: "@billing".
  std::vector<std::string> groups = {};
  /// Of a token. A certificate is judged when a connection begins.
  std::chrono::system_clock::time_point good_until = std::chrono::system_clock::time_point::max();
  /// Of a token: the name of the key that signed it, and what tells it from others of that name.
  std::string issuer = {};
  std::uint64_t issuer_digest = 0;

  /// 0: it is none.
  [[nodiscard]] NodeId node() const;
};

/// Stands for somebody wherever his share is counted. Never 0.
std::uint64_t NumberOf(const Identity& identity);
/// As it stands in a certificate: spiffe://CLUSTER/ROLE/NAME (SPIFFE-ID, section 2).
std::string UriOf(const Identity& identity);
/// kInvalidArgument for another shape.
Result<Identity> ParseUri(std::string_view uri);

/// What stands before a group's name where a person's could stand, too.
inline constexpr char kGroupMark = '@';

/// Whether it can stand in such a URI: 1 to 64 letters, digits, '.', '_' and '-'.
bool IsName(std::string_view text);

}  // namespace ringfort::auth
