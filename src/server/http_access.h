// Who may see and do what over HTTP.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "auth/rights.h"
#include "net/http_server.h"
#include "ringfort/status.h"
#include "tls/credentials.h"

namespace ringfort::server {

/// With certificates, what a client's certificate or token says: as on the node's own port. Without
/// them everybody who reaches the server sees, and only this machine changes. Thread-safe.
class HttpAccess {
 public:
  struct Rules {
    /// Null: the node has no certificates.
    std::shared_ptr<tls::Keyring> keyring = nullptr;
    /// Only this machine reaches the server, which then speaks plainly.
    bool is_local = true;
    std::function<std::string()> cluster_name;
    /// As auth::Check, by what the cluster grants.
    std::function<Status(const auth::Identity&, auth::Right)> check;
    /// Of an order, which goes on with the node's own rights: whether those grants are new enough.
    std::function<Status(const auth::Identity&)> check_fresh = nullptr;
  };
  explicit HttpAccess(Rules rules) : rules_(std::move(rules)) {}

  /// The name of who asks, which may be empty. kUnauthenticated, kPermissionDenied, and
  /// kUnavailable where the node does not know.
  [[nodiscard]] Result<std::string> Check(const net::HttpRequest& request, auth::Right right) const;

 private:
  const Rules rules_;
};

/// 401, 403, 503 or 400, with the reason.
net::HttpAnswer Refusal(const Status& why);

}  // namespace ringfort::server
