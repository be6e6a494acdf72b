// Rights under a prefix, probed at their borders with every kind of request.
#include "node/request_rights.h"

#include <gtest/gtest.h>

#include <string>

namespace ringfort::node {
namespace {

bool MayAsk(const std::string& prefix, const proto::Request& request) {
  const auth::Identity who{.role = auth::Role::kReadWrite, .name = "ada", .prefix = prefix};
  return CheckRights({}, who, request, {}).ok();
}

TEST(RequestRights, OneForeignKeyAmongOwnOnesRefusesAll) {
  const std::string prefix = "a\xff";
  const std::pair<std::string, bool> keys[] = {
      {prefix, true}, {prefix + '\0', true}, {prefix + '\xff', true},
      {"a", false},   {"a\xfe", false},      {"b", false},
      {"", false}};
  for (const auto& [key, is_own] : keys) {
    SCOPED_TRACE(testing::PrintToString(key));
    proto::Request request;
    request.mutable_scan()->set_shard_key(key);
    EXPECT_EQ(MayAsk(prefix, request), is_own);
    for (const auto& one : {prefix, key}) request.mutable_get()->add_keys()->set_shard_key(one);
    EXPECT_EQ(MayAsk(prefix, request), is_own);
    request.mutable_write()->add_operations()->mutable_key()->set_shard_key(prefix);
    proto::Operation* const second = request.mutable_write()->add_operations();
    second->mutable_key()->set_shard_key(key);
    second->mutable_key()->set_sort_key("\xff");
    for (int kind = 0; kind <= proto::Operation::Kind_MAX; ++kind) {
      second->set_kind(static_cast<proto::Operation::Kind>(kind));
      EXPECT_EQ(MayAsk(prefix, request), is_own) << kind;
      EXPECT_TRUE(MayAsk("", request));
    }
  }
}

TEST(RequestRights, APointRequestIsJudgedAsItsRequestIs) {
  const auto now = std::chrono::system_clock::time_point(std::chrono::hours(1));
  int allowed = 0;
  for (const auth::Role role :
       {auth::Role::kReadWrite, auth::Role::kReadOnly, auth::Role::kMetrics, auth::Role::kGuest}) {
    for (const auto until : {now, now + std::chrono::seconds(1)}) {
      for (const char* key : {"a", "a\xff", "b"}) {
        auth::Identity who{.role = role, .name = "ada", .prefix = "a\xff"};
        who.good_until = until;
        wire::PointRequest point{.shard = {}, .shard_key = key, .sort_key = "a\xff"};
        for (const auto& put : {std::optional<wire::PointPut>(), {wire::PointPut()}}) {
          point.put = put;
          const bool is_allowed = IsAllowed({}, who, point, now);
          EXPECT_EQ(is_allowed, CheckRights({}, who, wire::RequestOf(point), now).ok());
          allowed += is_allowed ? 1 : 0;
        }
      }
    }
  }
  EXPECT_EQ(allowed, 3) << "two gets and a put";
}

TEST(RequestRights, ATokenWithAPrefixOperatesNothing) {
  proto::Request request;
  request.mutable_meta()->mutable_change_access();
  auth::Identity who{.role = auth::Role::kOperator, .name = "ada"};
  EXPECT_TRUE(CheckRights({}, who, request, {}).ok());
  who.prefix = "a";
  EXPECT_EQ(CheckRights({}, who, request, {}).code(), Code::kPermissionDenied);
}

TEST(RequestRights, AWholeShardIsNotOpenedByNamingAnOwnKey) {
  proto::Request request;
  request.mutable_scan()->set_shard_key("a");
  request.mutable_scan()->set_whole_shard(true);
  EXPECT_FALSE(MayAsk("a", request));
  EXPECT_TRUE(MayAsk("", request));
}

TEST(RequestRights, ANodeThatIsCutOffBelievesOnlyNodes) {
  const MonotonicTime now{std::chrono::hours(1)};
  const auth::Identity person{.role = auth::Role::kOperator, .name = "ada"};
  const auth::Identity node{.role = auth::Role::kNode, .name = "1"};
  EXPECT_TRUE(CheckGrantsAreFresh(&person, now - std::chrono::seconds(10), now).ok());
  for (const MonotonicTime heard_at : {now - std::chrono::seconds(11), kNever}) {
    EXPECT_EQ(CheckGrantsAreFresh(&person, heard_at, now).code(), Code::kUnavailable);
    EXPECT_TRUE(CheckGrantsAreFresh(&node, heard_at, now).ok());
    EXPECT_TRUE(CheckGrantsAreFresh(nullptr, heard_at, now).ok());
  }
}

}  // namespace
}  // namespace ringfort::node
