// Who may see and do what over HTTP.
#include "server/http_access.h"

#include <gmock/gmock.h>

#include "tests/unit/tls/scratch.h"

namespace ringfort::server {
namespace {

using auth::Right;
using testing::HasSubstr;

net::HttpRequest Asks(const std::string& host) {
  return {.path = "/status.json", .query = "", .host = host};
}

net::HttpRequest Posts(const std::string& host) {
  net::HttpRequest request = Asks(host);
  request.is_post = request.is_marked = true;
  return request;
}

std::string Shop() {
  return "shop";
}

Status AsCertified(const auth::Identity& who, auth::Right right) {
  return auth::Check(auth::Access(), who, right);
}

TEST(HttpAccess, WithoutCertificatesThisMachineDoesAll) {
  const HttpAccess access({.is_local = true, .cluster_name = Shop, .check = AsCertified});
  for (const char* host : {"127.0.0.1:7111", "localhost:7111", "[::1]:7111", "127.0.0.1"}) {
    EXPECT_TRUE(access.Check(Posts(host), Right::kOperate).ok()) << host;
  }
  // A page of another site that has its name lead here.
  EXPECT_EQ(access.Check(Asks("evil.example:7111"), Right::kStatus).status().code(),
            Code::kPermissionDenied);
  net::HttpRequest unmarked = Posts("127.0.0.1:7111");
  unmarked.is_marked = false;
  EXPECT_EQ(access.Check(unmarked, Right::kOperate).status().code(), Code::kPermissionDenied);
  // An image there may be this machine's /debug/heap.
  net::HttpRequest foreign = Asks("127.0.0.1:7111");
  foreign.is_foreign = true;
  EXPECT_EQ(access.Check(foreign, Right::kOperate).status().code(), Code::kPermissionDenied);
}

TEST(HttpAccess, WithoutCertificatesOthersOnlySee) {
  const HttpAccess access({.is_local = false, .cluster_name = Shop, .check = AsCertified});
  EXPECT_TRUE(access.Check(Asks("node1:7111"), Right::kStatus).ok());
  EXPECT_EQ(access.Check(Posts("node1:7111"), Right::kOperate).status().code(),
            Code::kPermissionDenied);
}

class HttpAccessByProof : public tls::WithAuthority {
 protected:
  HttpAccess Of(bool is_local) {
    auto keyring = tls::Keyring::Open(Make(auth::Role::kNode, "1"));
    EXPECT_TRUE(keyring.ok()) << keyring.status().ToString();
    return HttpAccess(
        {.keyring = *keyring, .is_local = is_local, .cluster_name = Shop, .check = AsCertified});
  }
};

TEST_F(HttpAccessByProof, ACertificateSaysWhat) {
  const HttpAccess access = Of(/*is_local=*/false);
  EXPECT_EQ(access.Check(Asks("node1:7111"), Right::kStatus).status().code(),
            Code::kUnauthenticated);
  net::HttpRequest request = Posts("node1:7111");
  request.encrypted = true;
  request.shown = auth::Identity{.cluster = "shop", .role = auth::Role::kMetrics, .name = "prom"};
  EXPECT_EQ(*access.Check(request, Right::kStatus), "prom");
  EXPECT_EQ(access.Check(request, Right::kOperate).status().code(), Code::kPermissionDenied);
  request.shown->role = auth::Role::kOperator;
  EXPECT_TRUE(access.Check(request, Right::kOperate).ok());
  request.shown->cluster = "other";
  EXPECT_EQ(access.Check(request, Right::kStatus).status().code(), Code::kUnauthenticated);
  request.token = "no.token.atall";
  EXPECT_FALSE(access.Check(request, Right::kStatus).ok());
}

// The run: for a minute after its end, the node's port refuses a token, and the page takes its
// orders.
TEST_F(HttpAccessByProof, WhoseTimeIsOverMayDoNothing) {
  net::HttpRequest request = Posts("node1:7111");
  request.shown =
      auth::Identity{.cluster = "shop",
                     .role = auth::Role::kOperator,
                     .name = "dave",
                     .good_until = std::chrono::system_clock::now() - std::chrono::seconds(1)};
  EXPECT_THAT(Of(/*is_local=*/false).Check(request, Right::kOperate).status().message(),
              HasSubstr("is over"));
}

TEST_F(HttpAccessByProof, OnTheNodesOwnMachineOnlyChangesNeedOne) {
  const HttpAccess access = Of(/*is_local=*/true);
  EXPECT_TRUE(access.Check(Asks("127.0.0.1:7111"), Right::kStatus).ok());
  EXPECT_THAT(access.Check(Posts("127.0.0.1:7111"), Right::kOperate).status().message(),
              HasSubstr("a token of an operator"));
}

}  // namespace
}  // namespace ringfort::server
