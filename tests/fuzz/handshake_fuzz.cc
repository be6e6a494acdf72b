// Any bytes as what a stranger says first: the beginning of a TLS connection, the name in a
// certificate, a hello or its reply. No crash, no TLS, and no hello of another cluster is taken.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "features/features.h"
#include "net/boot_ledger.h"
#include "net/handshake.h"
#include "tests/fuzz/goal.h"
#include "tests/fuzz/node_credentials.h"
#include "tls/session.h"

namespace ringfort::fuzz {
namespace {

Goal takes_hello("a node's hello with its starts is taken");
Goal takes_reply("a reply is taken");

/// Who the golden samples are meant for, and who answers in them.
constexpr NodeId kGoldenNode(3);

net::LocalIdentity Self(NodeId id) {
  net::LocalIdentity local;
  local.cluster_name = "cluster";
  local.cluster_id = {0x0707070707070707, 0x0707070707070707};
  local.self = {id, {3, 4}, BootNumber(5), features::kNewest};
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
  if (!hello.ParseFromString(bytes) || !net::CheckHello(hello, Self(kGoldenNode)).ok()) return;
  if (hello.role() != proto::Hello::PEER) return;
  RF_CHECK(hello.cluster_name() == "cluster" && hello.knows_level() >= 1);
  const net::PeerHello peer = net::DecodePeerHello(hello).value();
  RF_CHECK(peer.peer.node != NodeId() && peer.peer.node != kGoldenNode);
  takes_hello.Reach(!peer.lineage.empty());
  env::PeerIdentity seen = peer.peer;
  seen.boot = BootNumber(7);
  net::BootLedger ledger;
  ledger.Remember(seen);
  RF_CHECK(ledger.See(peer.peer, peer.lineage).outdated || peer.peer.boot >= seen.boot);
}

void TakeAsReply(const std::string& bytes) {
  proto::HelloReply reply;
  if (!reply.ParseFromString(bytes)) return;
  const net::LocalIdentity self = Self(NodeId(2));
  const auto remote = net::CheckHelloReply(reply, self.cluster_name, self.cluster_id, kGoldenNode);
  if (!remote.ok() || !net::CheckLevels(*remote, self).ok()) return;
  RF_CHECK(remote->node.node == kGoldenNode && remote->cluster_level <= features::kNewest);
  takes_reply.Reach();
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
