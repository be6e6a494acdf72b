#include "net/trust.h"

#include <chrono>
#include <utility>

#include "net/connection.h"

namespace ringfort::net {
namespace {

Status Unproved(std::string why) {
  return {Code::kUnauthenticated, std::move(why)};
}

Status CheckCertified(const auth::Identity& client, const std::string& cluster_name) {
  if (client.cluster == cluster_name) return Status::Ok();
  return Unproved("the client's certificate is for cluster '" + client.cluster + "', this is '" +
                  cluster_name + "'");
}

}  // namespace

Result<std::shared_ptr<const auth::Identity>> JudgeClient(const Trust& trust,
                                                          const Connection& connection,
                                                          const proto::Hello& hello,
                                                          const std::string& cluster_name) {
  std::shared_ptr<const auth::Identity> nobody;
  if (!connection.encrypted()) {
    if (trust.keyring == nullptr || trust.plain_clients) return nobody;
    return Unproved(
        "this node's clients come with TLS (give the client its directory of "
        "certificates: --tls=DIR)");
  }
  if (!hello.token().empty()) {
    Result<auth::Identity> judged = trust.keyring->current()->token_keys().Judge(
        hello.token(), cluster_name, std::chrono::system_clock::now());
    if (!judged.ok()) return judged.status();
    return std::make_shared<const auth::Identity>(*std::move(judged));
  }
  const std::optional<auth::Identity>& shown = connection.shown();
  if (!shown) return Unproved("the client shows neither a certificate nor a token");
  if (Status status = CheckCertified(*shown, cluster_name); !status.ok()) return status;
  return std::make_shared<const auth::Identity>(*shown);
}

Status CheckShownNode(const Connection& connection, const std::string& cluster_name, NodeId node) {
  if (!connection.encrypted()) return Status::Ok();
  const std::optional<auth::Identity>& shown = connection.shown();
  const std::string name = "node " + std::to_string(node.value());
  if (!shown) return Unproved("who says that it is " + name + " shows no certificate");
  if (shown->node() != NodeId() && shown->node() == node && shown->cluster == cluster_name) {
    return Status::Ok();
  }
  return Unproved("who says that it is " + name + " of cluster '" + cluster_name +
                  "' has the certificate of " + auth::UriOf(*shown) +
                  " (give each node its own: ringfortctl certs node)");
}

// As JudgeClient would refuse it. But the other side may be no honest node.
Status CheckOwnCluster(const Connection& connection, const std::optional<auth::Identity>& own,
                       const proto::Hello& hello) {
  const std::optional<auth::Identity>& shown = connection.shown();
  if (!shown) return Status::Ok();
  if (tls::IsForAnotherCluster(hello.token(), shown->cluster)) {
    return Unproved("the token is for another cluster (`aud`); this is '" + shown->cluster + "'");
  }
  return hello.token().empty() && own ? CheckCertified(*own, shown->cluster) : Status::Ok();
}

Status JudgePeer(const Trust& trust, const Connection& connection, const proto::Hello& hello,
                 const std::string& cluster_name, bool* challenge) {
  *challenge = false;
  if (connection.encrypted()) {
    return CheckShownNode(connection, cluster_name, NodeId(hello.node()));
  }
  if (trust.secret != nullptr && !hello.nonce().empty()) {
    *challenge = true;
    return Status::Ok();
  }
  if (trust.protection() == auth::Protection::kNone) return Status::Ok();
  return Unproved(trust.keyring != nullptr
                      ? "this node's peers come with TLS (start all nodes with --tls=DIR)"
                      : "this node's peers have a secret (start all nodes with the same "
                        "--cluster_secret=FILE)");
}

}  // namespace ringfort::net
