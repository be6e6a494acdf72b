#include "meta/access_changes.h"

#include <gmock/gmock.h>

#include <string>

#include "features/features.h"

namespace ringfort::meta {
namespace {

using testing::HasSubstr;

State AtLevel(FeatureLevel level) {
  State state;
  state.map.version = MapVersion(5);
  state.map.feature_level = level;
  return state;
}

proto::ChangeAccess Grant(const std::string& name, const std::string& role) {
  proto::ChangeAccess change;
  change.set_name(name);
  change.set_role(role);
  return change;
}

proto::ChangeAccess Of(proto::ChangeAccess::Kind kind, const std::string& name = "") {
  proto::ChangeAccess change;
  change.set_kind(kind);
  change.set_name(name);
  return change;
}

TEST(AccessChanges, AGrantIsANewMapAndAnEvent) {
  const State before = AtLevel(features::kAccess);
  proto::ChangeAccess grant = Grant("ada", "readwrite");
  grant.set_prefix("secret/");
  const Result<Change> change = ChangeAccess(before, grant);
  ASSERT_TRUE(change.ok()) << change.status().ToString();
  EXPECT_EQ(change->next.map.version, MapVersion(6));
  EXPECT_EQ(change->event, "ada is granted readwrite for a part of the shard keys");
  const Result<Change> again = ChangeAccess(change->next, grant);
  EXPECT_EQ(again->next, change->next);
  EXPECT_EQ(again->event, "");
}

TEST(AccessChanges, BelowItsLevelNothingIsGranted) {
  const Result<Change> change =
      ChangeAccess(AtLevel(features::kAccess - 1), Grant("ada", "readonly"));
  EXPECT_EQ(change.status().code(), Code::kUnsupported);
  EXPECT_THAT(change.status().message(), HasSubstr("upgrade finalize"));
}

TEST(AccessChanges, AnOperatorByCertificateDoesNotLockHimselfOut) {
  const auth::Identity ada{.role = auth::Role::kOperator, .name = "ada"};
  State state = AtLevel(features::kAccess);
  EXPECT_EQ(ChangeAccess(state, Grant("ada", "guest"), &ada).status().code(),
            Code::kConditionFailed);
  EXPECT_TRUE(ChangeAccess(state, Grant("ada", "operator"), &ada).ok());
  EXPECT_TRUE(ChangeAccess(state, Grant("bob", "guest"), &ada).ok());
  state = ChangeAccess(state, Grant("bob", "operator"), &ada)->next;
  EXPECT_TRUE(ChangeAccess(state, Grant("ada", "guest"), &ada).ok());
}

TEST(AccessChanges, AnOperatorDoesNotLockHimselfOutByHisGroup) {
  auth::Identity ada{.role = auth::Role::kOperator, .name = "ada", .groups = {"@ops"}};
  State state = AtLevel(features::kAccess);
  EXPECT_EQ(ChangeAccess(state, Grant("@ops", "readonly"), &ada).status().code(),
            Code::kConditionFailed);
  EXPECT_TRUE(ChangeAccess(state, Grant("@billing", "readonly"), &ada).ok());

  state = ChangeAccess(state, Grant("@ops", "operator"), &ada)->next;
  ada.role = auth::Role::kGuest;
  const proto::ChangeAccess revoke = Of(proto::ChangeAccess::REVOKE, "@ops");
  EXPECT_EQ(ChangeAccess(state, revoke, &ada).status().code(), Code::kConditionFailed);
  state = ChangeAccess(state, Grant("bob", "operator"), &ada)->next;
  EXPECT_TRUE(ChangeAccess(state, revoke, &ada).ok());
}

TEST(AccessChanges, TheLastOperatorStays) {
  State state = AtLevel(features::kAccess);
  const proto::ChangeAccess only_granted = Of(proto::ChangeAccess::ONLY_GRANTED);
  EXPECT_EQ(ChangeAccess(state, only_granted).status().code(), Code::kConditionFailed);
  state = ChangeAccess(state, Grant("ada", "operator"))->next;
  state = ChangeAccess(state, only_granted)->next;
  const proto::ChangeAccess revoke = Of(proto::ChangeAccess::REVOKE, "ada");
  EXPECT_EQ(ChangeAccess(state, revoke).status().code(), Code::kConditionFailed);
  EXPECT_EQ(ChangeAccess(state, Grant("ada", "guest")).status().code(), Code::kConditionFailed);
  state = ChangeAccess(state, Grant("bob", "operator"))->next;
  EXPECT_TRUE(ChangeAccess(state, revoke).ok());
  state = ChangeAccess(state, Of(proto::ChangeAccess::AS_CERTIFIED))->next;
  state = ChangeAccess(state, revoke)->next;
  EXPECT_TRUE(ChangeAccess(state, Of(proto::ChangeAccess::REVOKE, "bob")).ok());
  EXPECT_EQ(ChangeAccess(state, revoke).status().code(), Code::kNotFound);
}

}  // namespace
}  // namespace ringfort::meta
