// What a line of `ringfortctl write` says.
#include "tools/ctl/data/batch.h"

#include <gmock/gmock.h>

namespace ringfort::ctl {
namespace {

using testing::HasSubstr;
using Kind = Batch::Change::Kind;

TEST(BatchLines, SayEachChange) {
  Batch batch("user:17");
  for (const char* line :
       {R"({"put": "a", "value": "1", "if_absent": true, "ttl_ms": 500})",
        R"({"put_base64": "/w==", "value_base64": "/w=="})", R"({"delete": "b", "if_version": 7})",
        R"({"increment": "c", "by": -2, "floor": 0})", R"({"touch": "d"})",
        R"({"check": "e", "if_present": true})", R"({"delete_range": "f", "end": "g"})"}) {
    const Status added = AddChange(line, &batch);
    EXPECT_TRUE(added.ok()) << line << ": " << added.ToString();
  }
  const std::vector<Batch::Change>& changes = batch.changes();
  ASSERT_EQ(changes.size(), 7U);
  EXPECT_TRUE(changes[0].condition.if_absent);
  EXPECT_EQ(changes[0].ttl, std::chrono::milliseconds(500));
  EXPECT_EQ(changes[1].sort_key, "\xff");
  EXPECT_EQ(changes[1].value, "\xff");
  EXPECT_EQ(changes[2].condition.if_version, 7U);
  EXPECT_EQ(changes[3].by, -2);
  EXPECT_EQ(changes[3].counter.floor, 0);
  EXPECT_EQ(changes[5].kind, Kind::kCheck);
  EXPECT_EQ(changes[6].range.begin, "f");
  EXPECT_EQ(changes[6].range.end, "g");
}

TEST(BatchLines, KeepTheConditionOfAnIncrementOrATouch) {
  for (const char* line :
       {R"({"increment": "n", "if_version": 9})", R"({"touch": "n", "if_version": 9})"}) {
    Batch batch("user:17");
    ASSERT_TRUE(AddChange(line, &batch).ok());
    ASSERT_EQ(batch.changes().size(), 2U);
    EXPECT_EQ(batch.changes()[0].sort_key, "n");
    EXPECT_EQ(batch.changes()[0].condition.if_version, 9U);
  }
}

TEST(BatchLines, AreRefusedWithAReason) {
  for (const auto& [line, why] :
       {std::pair{"put a 1", "no JSON object"},
        {"{}", "names no change"},
        {R"({"put": "a"})", "has no value"},
        {R"({"put": "a", "delete": "b"})", "more than one"},
        {R"({"check": "a", "if_version": 3, "check": "b", "if_version": 5})", "twice"},
        {R"({"delete": "a", "if_verson": 3})", "not known"},
        {R"({"delete": "a", "if_version": "3"})", "no whole number"},
        {R"({"delete": "a", "if_present": "true"})", "neither true nor false"},
        {R"({"delete": "a", "if_version": -1})", "out of range"},
        {R"({"delete": "a", "if_version_base64": "MQ=="})", "not known"},
        {R"({"increment": "a", "by": 18446744073709551615})", "out of range"},
        {R"({"increment": "a", "value": "5"})", "not known for increment"},
        {R"({"delete_range": "a", "if_absent": true})", "not known"},
        {R"({"delete_range": "2023", "end": 2024})", "quotes"},
        {R"({"put": 1})", "quotes"}}) {
    Batch batch("user:17");
    EXPECT_THAT(AddChange(line, &batch).message(), HasSubstr(why)) << line;
    EXPECT_TRUE(batch.changes().empty());
  }
}

}  // namespace
}  // namespace ringfort::ctl
