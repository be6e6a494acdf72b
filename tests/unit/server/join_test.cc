// Which secrets let a node join: those with which its links would come up.
#include "server/join.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <memory>

#include "base/check.h"
#include "tls/files.h"

namespace ringfort::server {
namespace {

net::Trust WithSecret(char byte, bool unproved_peers = false) {
  const std::string file = testing::TempDir() + "ringfort-secret-" + std::to_string(::getpid());
  RF_CHECK(tls::WriteNewFile(file, std::string(32, byte), /*secret=*/true).ok());
  const auto secret = std::make_shared<const tls::Secret>(*tls::Secret::Load(file));
  std::filesystem::remove(file);
  return {.secret = secret, .unproved_peers = unproved_peers};
}

bool MayJoin(const net::Trust& cluster, const net::Trust& joiner) {
  proto::JoinCluster request;
  request.set_incarnation("sixteen bytes...");
  AddSecret(joiner, &request);
  return CheckSecret(cluster, request).ok();
}

TEST(JoinSecret, BothHaveTheSameOrNone) {
  EXPECT_TRUE(MayJoin({}, {}));
  EXPECT_TRUE(MayJoin(WithSecret('a'), WithSecret('a')));
  EXPECT_FALSE(MayJoin(WithSecret('a'), WithSecret('b')));
  EXPECT_FALSE(MayJoin(WithSecret('a'), {}));
  EXPECT_FALSE(MayJoin({}, WithSecret('a')));
}

TEST(JoinSecret, WhoLetsUnprovedPeersInStillTakesNoOtherSecret) {
  const net::Trust lenient = WithSecret('a', /*unproved_peers=*/true);
  EXPECT_TRUE(MayJoin(lenient, {}));
  EXPECT_TRUE(MayJoin({}, lenient));
  EXPECT_TRUE(MayJoin(WithSecret('a'), lenient));
  EXPECT_FALSE(MayJoin(lenient, WithSecret('b', /*unproved_peers=*/true)));
}

TEST(JoinSecret, AnOlderReleaseTellsNothing) {
  EXPECT_TRUE(CheckSecret(WithSecret('a'), proto::JoinCluster()).ok());
}

}  // namespace
}  // namespace ringfort::server
