#include "tools/chaos/report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "tools/chaos/aftermath.h"

namespace ringfort::chaos {
namespace {

using testing::HasSubstr;
using testing::Not;

RunRecord Record() {
  RunRecord record;
  record.command = "ringfort-chaos run --seed=7";
  record.nodes = 3;
  record.shards = 2;
  record.begin_ns = 1'000'000'000;
  record.end_ns = 11'000'000'000;
  record.operations = 12'345;
  record.faults = {{"kill", "node 2", 2'000'000'000, 3'000'000'000, false, 210},
                   {"kill", "node 1", 5'000'000'000, 6'000'000'000, false, 190},
                   {"transfer", "shard 1 to node 2", 4'000'000'000, 4'100'000'000, true, 0}};
  record.outages = {{1, 2'000'000'000, 2'210'000'000}};
  record.samples = {{.at_ns = 2'000'000'000, .nodes = {{}, {}, {}}, .primaries = {1, 2}}};
  record.writes = {{1'500'000'000, 0, 900}};
  return record;
}

TEST(ChaosReport, SaysTheVerdictInOneSentence) {
  RunRecord record = Record();
  EXPECT_EQ(SentenceOf(record), "No violation in 12,345 calls and 2 faults in 10 s.");
  record.too_little = "no fault was played (let it run for longer)";
  EXPECT_THAT(SentenceOf(record), HasSubstr("proves nothing"));
  record.violations = {{"the calls on k fit into no order", {}}};
  EXPECT_THAT(SentenceOf(record), HasSubstr("1 violation in"));
}

// With nodes that refused every change, --faults=drain said "No violation".
TEST(ChaosReport, AnActionThatNeverHasAnEffectProvesNothing) {
  RunRecord record = Record();
  record.answered = record.operations;
  const FaultRecord refused{.name = "drain", .is_action = true, .had_effect = false};
  record.faults.insert(record.faults.end(), 2, refused);
  EXPECT_EQ(WhyTooLittle(record), "");
  record.faults.push_back(refused);
  EXPECT_THAT(WhyTooLittle(record), HasSubstr("no drain had any effect"));
  record.faults.push_back({.name = "drain", .is_action = true});
  EXPECT_EQ(WhyTooLittle(record), "");
  record.faults = {refused};
  EXPECT_THAT(WhyTooLittle(record), HasSubstr("no drain had any effect"));
}

// Counters that stay at 0 and a bank that sums to 0 would pass.
TEST(ChaosReport, AKindOfWriteThatIsAlwaysRefusedProvesNothing) {
  RunRecord record = Record();
  record.answered = record.operations;
  record.acknowledged = {{"batch", 1}, {"put", 5}};
  EXPECT_EQ(WhyTooLittle(record), "");
  record.acknowledged["batch"] = 0;
  EXPECT_THAT(WhyTooLittle(record), HasSubstr("no batch was acknowledged"));
}

TEST(ChaosReport, JsonHasWhatFaultsCost) {
  const auto json = nlohmann::json::parse(JsonReport(Record()));
  EXPECT_EQ(json["verdict"], "ok");
  ASSERT_EQ(json["fault_kinds"].size(), 1U);
  EXPECT_EQ(json["fault_kinds"][0]["count"], 2);
  EXPECT_EQ(json["fault_kinds"][0]["unavailable_median_ms"], 190.0);
  EXPECT_EQ(json["fault_kinds"][0]["unavailable_max_ms"], 210.0);
  EXPECT_EQ(json["faults"][0]["begin_s"], 1.0);
}

TEST(ChaosReport, ThePageNeedsNothingElse) {
  RunRecord record = Record();
  record.violations = {{"<script>", {"0.1 ms: \"a\""}}};
  const std::string page = HtmlReport(record);
  EXPECT_THAT(page, HasSubstr("&lt;script&gt;"));
  EXPECT_THAT(page, Not(HasSubstr("<script")));
  EXPECT_THAT(page, Not(HasSubstr("http")));
  EXPECT_THAT(page, HasSubstr("ringfort-chaos run --seed=7"));
}

}  // namespace
}  // namespace ringfort::chaos
