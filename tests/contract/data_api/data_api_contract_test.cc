// What a service may rely on, on both clusters: one that it tests against, and one that it runs on.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tests/contract/data_api/data_api_worlds.h"

namespace ringfort::contract {
namespace {

using std::chrono::milliseconds;

class DataApiTest : public testing::TestWithParam<DataApiWorldMaker> {
 protected:
  const std::unique_ptr<DataApiWorld> world_ = GetParam().make();
  Client client_ = world_->Connect();
};

Code CodeOf(const Status& status) {
  return status.code();
}

TEST_P(DataApiTest, PutsGetsAndDeletes) {
  EXPECT_EQ(CodeOf(client_.Get("plain").status()), Code::kNotFound);
  const auto first = client_.Put("plain", "one");
  ASSERT_TRUE(first.ok()) << first.status().ToString();
  const auto second = client_.Put("plain", "two");
  ASSERT_TRUE(second.ok());
  EXPECT_GT(*second, *first);
  const auto found = client_.Get("plain");
  ASSERT_TRUE(found.ok());
  EXPECT_EQ(found->value, "two");
  EXPECT_EQ(found->version, *second);
  EXPECT_EQ(found->ttl, std::nullopt);
  EXPECT_TRUE(client_.Delete("plain").ok());
  EXPECT_TRUE(client_.Delete("plain").ok());
  EXPECT_EQ(CodeOf(client_.Get("plain").status()), Code::kNotFound);
}

TEST_P(DataApiTest, ConditionsHoldOrNothingChanges) {
  const auto made = client_.Put("condition", "first", {.if_absent = true});
  ASSERT_TRUE(made.ok()) << made.status().ToString();
  EXPECT_EQ(CodeOf(client_.Put("condition", "again", {.if_absent = true}).status()),
            Code::kConditionFailed);
  EXPECT_EQ(CodeOf(client_.Put("condition", "x", {.if_version = *made + 1000}).status()),
            Code::kConditionFailed);
  EXPECT_EQ(client_.Get("condition")->value, "first");
  EXPECT_TRUE(client_.Put("condition", "second", {.if_version = *made}).ok());
  EXPECT_EQ(CodeOf(client_.Delete("condition", {.if_version = *made}).status()),
            Code::kConditionFailed);
}

TEST_P(DataApiTest, EntriesEndWithTheirTimeAndLiveOnWhenTouched) {
  ASSERT_TRUE(client_.Put("ending", "here", {.ttl = milliseconds(800)}).ok());
  const auto found = client_.Get("ending");
  ASSERT_TRUE(found.ok());
  ASSERT_TRUE(found->ttl.has_value());
  EXPECT_LE(*found->ttl, milliseconds(800));
  ASSERT_TRUE(client_.Touch("ending", milliseconds(3000)).ok());
  world_->Pass(milliseconds(1000));
  EXPECT_TRUE(client_.Get("ending").ok());
  world_->Pass(milliseconds(2300));
  EXPECT_EQ(CodeOf(client_.Get("ending").status()), Code::kNotFound);
  EXPECT_EQ(CodeOf(client_.Touch("ending", milliseconds(3000)).status()), Code::kNotFound);
}

TEST_P(DataApiTest, CountersCountWithinTheirLimits) {
  EXPECT_EQ(*client_.Increment("counter", 40, {.counter = {.initial = 2}}), 42);
  EXPECT_EQ(*client_.Increment("counter", -2), 40);
  EXPECT_EQ(CodeOf(client_.Increment("counter", -41, {.counter = {.floor = 0}}).status()),
            Code::kConditionFailed);
  ASSERT_TRUE(client_.Put("counter", "text").ok());
  EXPECT_EQ(CodeOf(client_.Increment("counter").status()), Code::kConditionFailed);
  EXPECT_EQ(client_.Get("counter")->value, "text");
}

TEST_P(DataApiTest, ABatchHappensAsAWholeOrNotAtAll) {
  Batch order("batch");
  order.Put("a", "1").Increment("count", 1).Put("b", "2", {.if_absent = true}).ReturnPrevious();
  const auto written = client_.Write(order);
  ASSERT_TRUE(written.ok()) << written.status().ToString();
  EXPECT_EQ(written->counters, std::vector<std::int64_t>({1}));
  const auto again = client_.Write(order);  // There is a "b" now.
  EXPECT_EQ(CodeOf(again.status()), Code::kConditionFailed);
  EXPECT_EQ(client_.Get({"batch", "count"})->value, "1");
}

TEST_P(DataApiTest, ScansInBothDirectionsPageByPage) {
  Batch many("scan");
  for (int i = 10; i < 30; ++i) many.Put("k" + std::to_string(i), std::to_string(i));
  ASSERT_TRUE(client_.Write(many).ok());
  for (const bool reverse : {false, true}) {
    std::vector<std::string> seen;
    std::optional<ScanRange> rest = ScanRange{.begin = "k12", .end = "k28", .reverse = reverse};
    while (rest) {
      const auto page = client_.Scan("scan", *rest, {.limit = 7});
      ASSERT_TRUE(page.ok()) << page.status().ToString();
      for (const ScanEntry& entry : page->entries) seen.push_back(entry.key.sort_key);
      rest = page->rest;
    }
    ASSERT_EQ(seen.size(), 16U);
    EXPECT_EQ(seen.front(), reverse ? "k27" : "k12");
  }
  ASSERT_TRUE(client_.DeleteRange("scan", {.prefix = "k1"}).ok());
  EXPECT_EQ(client_.Scan("scan")->entries.size(), 10U);
}

TEST_P(DataApiTest, ManyKeysHaveAResultEach) {
  std::vector<Entry> entries;
  std::vector<Key> keys;
  for (int i = 0; i < 100; ++i) {
    entries.push_back({Key("many-" + std::to_string(i)), std::to_string(i)});
    keys.push_back(entries.back().key);
  }
  for (const auto& put : client_.PutMany(entries)) EXPECT_TRUE(put.ok()) << put.status().ToString();
  keys.emplace_back("many-none");
  const auto found = client_.MultiGet(keys);
  EXPECT_EQ(found[17]->value, "17");
  EXPECT_EQ(CodeOf(found.back().status()), Code::kNotFound);
}

TEST_P(DataApiTest, LimitsAreNamedBeforeAnythingIsSent) {
  EXPECT_EQ(CodeOf(client_.Put("", "x").status()), Code::kInvalidArgument);
  EXPECT_EQ(CodeOf(client_.Put(std::string(2000, 'k'), "x").status()), Code::kTooLarge);
  EXPECT_EQ(CodeOf(client_.Put("zero", "x", {.ttl = milliseconds(0)}).status()),
            Code::kInvalidArgument);
}

TEST_P(DataApiTest, WritesHappenOnceThoughAPrimaryDies) {
  ASSERT_TRUE(client_.Increment("once", 1).ok());
  Client operators = world_->Connect();
  int counted = 1;
  std::atomic<bool> killed{false};
  std::thread service([&] {
    // However long the kill takes, it falls between the first increment and the last.
    for (int left = 200; left > 0; left -= killed ? 1 : 0) {
      const auto count = client_.Increment("once", 1);
      ASSERT_TRUE(count.ok()) << count.status().ToString();
      EXPECT_EQ(*count, ++counted);
    }
  });
  world_->KillPrimaryOf(operators, "once");
  killed = true;
  service.join();
  world_->StartAgain();
  EXPECT_EQ(client_.Get("once")->value, std::to_string(counted));
}

INSTANTIATE_TEST_SUITE_P(Worlds, DataApiTest, testing::ValuesIn(DataApiWorlds()),
                         [](const auto& world) { return world.param.name; });

}  // namespace
}  // namespace ringfort::contract
