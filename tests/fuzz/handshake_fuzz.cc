// Any bytes as what a stranger says first: the beginning of a TLS connection, the name in a
// certificate, a hello or its reply. No crash, no TLS, and no hello of another cluster is taken.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "features/features.h"
#include "net/boot_ledger.h"
#include "net/handshake.h"
#include "tests/fuzz/node_credentials.h"
#include "tls/session.h"

namespace ringfort::fuzz {
namespace {

net::LocalIdentity NodeOne() {
  net::LocalIdentity local;
  local.cluster_name = "fuzz";
  local.cluster_id = {1, 2};
  local.self = {NodeId(1), {3, 4}, BootNumber(5), features::kNewest};
  local.cluster_level = FeatureLevel(1);
  return local;
}

void TakeAsTls(const std::string& bytes) {
  static const NodeCredentials node;
  tls::Session session(*node.credentials, tls::Session::Side::kAccepts);
  session.Receive(bytes);
  RF_CHECK(session.Shake() != tls::Session::Progress::kDone);
}

void TakeAsHello(const std::string& bytes) {
  proto::Hello hello;
  if (!hello.ParseFromString(bytes) || !net::CheckHello(hello, NodeOne()).ok()) return;
  if (hello.role() != proto::Hello::PEER) return;
  RF_CHECK(hello.cluster_name() == "fuzz" && hello.node() > 1 && hello.knows_level() >= 1);
  const net::PeerHello peer = net::DecodePeerHello(hello).value();
  env::PeerIdentity seen = peer.peer;
  seen.boot = BootNumber(7);
  net::BootLedger ledger;
  ledger.Remember(seen);
  RF_CHECK(ledger.See(peer.peer, peer.lineage).outdated || peer.peer.boot >= seen.boot);
}

void TakeAsReply(const std::string& bytes) {
  proto::HelloReply reply;
  if (!reply.ParseFromString(bytes)) return;
  const auto remote = net::CheckHelloReply(reply, "fuzz", NodeOne().cluster_id, NodeId(2));
  if (!remote.ok() || !net::CheckLevels(*remote, NodeOne()).ok()) return;
  RF_CHECK(reply.node() == 2 && reply.cluster_level() <= features::kNewest.value());
}

}  // namespace
}  // namespace ringfort::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  // A node takes nothing else for TLS (net/connection.cc).
  if (bytes.starts_with('\x16')) ringfort::fuzz::TakeAsTls(bytes);
  if (const auto identity = ringfort::auth::ParseUri(bytes); identity.ok()) {
    RF_CHECK(ringfort::auth::UriOf(*identity) == bytes);
  }
  ringfort::fuzz::TakeAsHello(bytes);
  ringfort::fuzz::TakeAsReply(bytes);
  return 0;
}
