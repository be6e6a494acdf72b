// What this process proves to others, and what they have to prove to it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "auth/identity.h"
#include "auth/protection.h"
#include "ringfort/client.pb.h"
#include "ringfort/status.h"
#include "tls/credentials.h"
#include "tls/secret.h"

namespace ringfort::net {

class Connection;

/// The two sides of a proof by the secret.
inline constexpr const char* kDialer = "dialer";
inline constexpr const char* kAcceptor = "acceptor";

/// The same for all connections of a node. By default nobody proves anything.
struct Trust {
  /// Null: connections are not encrypted.
  std::shared_ptr<tls::Keyring> keyring = nullptr;
  /// By which nodes know each other where they have no TLS; null: they do not.
  std::shared_ptr<const tls::Secret> secret = nullptr;
  /// With TLS: clients may come without it, and are then asked nothing.
  bool plain_clients = false;
  /// Nodes may prove nothing, and are dialed plainly where they do not speak TLS: while a cluster
  /// that runs gets TLS, or a secret.
  bool unproved_peers = false;

  [[nodiscard]] bool also_plain() const { return plain_clients || unproved_peers; }
  /// The least with which a peer is let in.
  [[nodiscard]] auth::Protection protection() const {
    if (unproved_peers) return auth::Protection::kNone;
    if (secret != nullptr) return auth::Protection::kSecret;
    return keyring != nullptr ? auth::Protection::kTls : auth::Protection::kNone;
  }
};

/// Null where nothing is asked of this client; else who it is. kUnauthenticated: it does not prove
/// that.
Result<std::shared_ptr<const auth::Identity>> JudgeClient(const Trust& trust,
                                                          const Connection& connection,
                                                          const proto::Hello& hello,
                                                          const std::string& cluster_name);

/// Whether who says that it is this node has shown, on an encrypted connection, that it is.
/// kUnauthenticated.
Status CheckShownNode(const Connection& connection, const std::string& cluster_name, NodeId node);

/// Whether a client has reached a node of its own cluster, before it says `hello`: one authority
/// may serve several. `own`: the client's certificate. kUnauthenticated.
Status CheckOwnCluster(const Connection& connection, const std::optional<auth::Identity>& own,
                       const proto::Hello& hello);

/// As CheckShownNode, of a node that dials; where it has yet to answer a challenge: kOk and
/// `*challenge`.
Status JudgePeer(const Trust& trust, const Connection& connection, const proto::Hello& hello,
                 const std::string& cluster_name, bool* challenge);

}  // namespace ringfort::net
