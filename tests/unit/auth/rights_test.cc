#include "auth/rights.h"

#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/as_users_run_it.h"

namespace ringfort::auth {
namespace {

Identity Of(Role role, const std::string& prefix = "") {
  return {.cluster = "shop", .role = role, .name = "ada", .prefix = prefix};
}

TEST(Rights, EachRoleHasItsOwn) {
  struct Row {
    Role role;
    bool status, read, write, operate;
  };
  for (const Row& row :
       {Row{Role::kGuest, false, false, false, false},
        Row{Role::kMetrics, true, false, false, false},
        Row{Role::kReadOnly, false, true, false, false},
        Row{Role::kReadWrite, false, true, true, false},
        Row{Role::kOperator, true, true, true, true}, Row{Role::kNode, true, true, true, true}}) {
    SCOPED_TRACE(RoleName(row.role));
    const Identity who = Of(row.role);
    EXPECT_TRUE(Check(Access(), who, Right::kFind).ok());
    EXPECT_EQ(Check(Access(), who, Right::kStatus).ok(), row.status);
    EXPECT_EQ(Check(Access(), who, Right::kRead).ok(), row.read);
    EXPECT_EQ(Check(Access(), who, Right::kWrite).ok(), row.write);
    EXPECT_EQ(Check(Access(), who, Right::kOperate).ok(), row.operate);
  }
}

TEST(Rights, APrefixHoldsToTheByte) {
  const Identity who = Of(Role::kReadWrite, "user:7/");
  EXPECT_TRUE(CheckData(Access(), who, Right::kRead, "user:7/").ok());
  EXPECT_TRUE(CheckData(Access(), who, Right::kWrite, "user:7/cart").ok());
  for (const std::string& other : {std::string(), std::string("user:7"), std::string("user:70/"),
                                   std::string("User:7/"), std::string("\xff")}) {
    EXPECT_EQ(CheckData(Access(), who, Right::kRead, other).code(), Code::kPermissionDenied);
  }
  EXPECT_TRUE(CheckData(Access(), Of(Role::kReadWrite, "\xff"), Right::kRead, "\xff\xff").ok());
  EXPECT_TRUE(CheckData(Access(), Of(Role::kReadWrite), Right::kRead, "").ok());
}

Access With(std::map<std::string, std::vector<Grant>, std::less<>> grants) {
  return {.grants = std::move(grants)};
}

TEST(Rights, WhatIsGrantedToANameReplacesItsRole) {
  const Access access = With({{"ada", {{Role::kReadOnly}}}});
  EXPECT_TRUE(Check(access, Of(Role::kGuest), Right::kRead).ok());
  const Status denied = Check(access, Of(Role::kOperator), Right::kOperate);
  EXPECT_EQ(denied.code(), Code::kPermissionDenied);
  EXPECT_NE(denied.message().find("what is granted to ada"), std::string::npos) << denied.message();
  EXPECT_EQ(Check(With({{"ada", {{Role::kGuest}}}}), Of(Role::kReadWrite), Right::kRead).code(),
            Code::kPermissionDenied);
}

TEST(Rights, EachGrantIsForItsOwnKeys) {
  const Access access = With({{"ada", {{Role::kReadOnly, "log/"}, {Role::kReadWrite, "cart/"}}}});
  const Identity who = Of(Role::kOperator);
  EXPECT_TRUE(CheckData(access, who, Right::kWrite, "cart/1").ok());
  EXPECT_TRUE(CheckData(access, who, Right::kRead, "log/1").ok());
  EXPECT_EQ(CheckData(access, who, Right::kWrite, "log/1").message(),
            "what is granted to ada is for other shard keys");
  EXPECT_FALSE(CheckData(access, who, Right::kRead, "").ok()) << "all keys";
  EXPECT_FALSE(CheckData(access, Of(Role::kOperator, "cart/7"), Right::kWrite, "cart/1").ok())
      << "what a token is not good for, nothing opens";
}

TEST(Rights, GroupsCountWhereTheNameHasNothing) {
  const Access access = With(
      {{"ada", {{Role::kReadOnly}}}, {"@a", {{Role::kReadWrite}}}, {"@b", {{Role::kMetrics}}}});
  Identity who = Of(Role::kGuest);
  who.groups = {"@b", "@a"};
  EXPECT_FALSE(Check(access, who, Right::kWrite).ok());
  who.name = "bob";
  EXPECT_TRUE(Check(access, who, Right::kWrite).ok());
  EXPECT_TRUE(Check(access, who, Right::kStatus).ok());
  who.groups = {"@c"};
  EXPECT_FALSE(Check(access, who, Right::kRead).ok());
}

// Each request is judged, so that has to cost next to nothing: 0.1 us on a machine of 2026.
TEST(Rights, AThousandGrantsAreJudgedInAMicrosecond) {
  Access access;
  for (int i = 0; i < 1000; ++i) {
    access.grants["service-" + std::to_string(i)] = {{Role::kReadOnly, "log/"},
                                                     {Role::kReadWrite, "cart/"}};
  }
  Identity who = Of(Role::kGuest);
  who.name = "service-777";
  constexpr int kTimes = 200'000;
  int allowed = 0;
  const auto begin = std::chrono::steady_clock::now();
  for (int i = 0; i < kTimes; ++i) {
    allowed += CheckData(access, who, Right::kWrite, "cart/17").ok() ? 1 : 0;
  }
  const std::chrono::duration<double, std::micro> mean =
      (std::chrono::steady_clock::now() - begin) / double{kTimes};
  EXPECT_EQ(allowed, kTimes);
  EXPECT_LT(mean.count(), kAsUsersRunIt ? 1.0 : 20.0);
  RecordProperty("mean_us", std::to_string(mean.count()));
}

TEST(Rights, WithOnlyGrantsACertificateSaysOnlyWho) {
  Access access = With({{"eve", {{Role::kOperator}}}});
  EXPECT_TRUE(Check(access, Of(Role::kReadWrite), Right::kWrite).ok());
  access.only_granted = true;
  EXPECT_FALSE(Check(access, Of(Role::kReadWrite), Right::kWrite).ok());
  EXPECT_TRUE(Check(access, Of(Role::kReadWrite), Right::kFind).ok());
  EXPECT_TRUE(Check(access, Of(Role::kNode), Right::kOperate).ok()) << "the cluster's own";
}

}  // namespace
}  // namespace ringfort::auth
