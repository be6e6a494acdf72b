// What is deleted or has ended is walked once, and no scan misses what is put there (decision
// 0049).
#include "rocks/dead_runs.h"

#include <gtest/gtest.h>

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/random.h"
#include "rocks/rocks_shard.h"
#include "storage/encoding.h"
#include "tests/unit/rocks/scratch_dir.h"

namespace ringfort::rocks {
namespace {

using storage::Mutation;
using storage::ReadDepth;

constexpr std::size_t kRoomForAllRuns = 1 << 20;

void KeepRun(DeadRuns* runs, const std::string& begin, const std::string& end,
             std::size_t bytes_max = kRoomForAllRuns) {
  DeadRuns::Search(runs, begin, end).Keep(bytes_max);
}

TEST(DeadRuns, ThatTouchAreOne) {
  DeadRuns runs;
  KeepRun(&runs, "b", "d");
  KeepRun(&runs, "f", "h");
  EXPECT_EQ(runs.EndOfRunAt("a"), std::nullopt);
  EXPECT_EQ(runs.EndOfRunAt("c"), "d");
  EXPECT_EQ(runs.EndOfRunAt("d"), std::nullopt);
  KeepRun(&runs, "d", "g");
  EXPECT_EQ(runs.EndOfRunAt("b"), "h");
}

TEST(DeadRuns, APutThatTheViewLacksShortensWhatIsFound) {
  DeadRuns runs;
  DeadRuns::Search search(&runs, "b", std::nullopt);
  runs.OnWritten({{Mutation::Kind::kPut, "a", ""},
                  {Mutation::Kind::kDelete, "c", ""},
                  {Mutation::Kind::kPut, "e", ""}});
  search.OnLiving("x");
  search.Keep(kRoomForAllRuns);
  EXPECT_EQ(runs.EndOfRunAt("b"), "e");
}

TEST(DeadRuns, AreBounded) {
  DeadRuns runs;
  for (int i = 1000; i < 2000; ++i)
    KeepRun(&runs, std::to_string(i), std::to_string(i) + "z", 2000);
  int kept = 0;
  for (int i = 1000; i < 2000; ++i) kept += runs.EndOfRunAt(std::to_string(i)) ? 1 : 0;
  EXPECT_LE(kept, 20);
  runs.OnWritten({{Mutation::Kind::kPut, "1999" + std::string(5000, 'a'), ""}});
  EXPECT_LT(runs.EndOfRunAt("1999").value().size(), 100U);
  KeepRun(&runs, "a", "b", 0);
  EXPECT_EQ(runs.EndOfRunAt("a"), std::nullopt);
}

class AQueue : public testing::Test, public storage::MemoryState {
 protected:
  AQueue() {
    const storage::ShardStore::Name name{ShardId(1), storage::Generation(1)};
    EXPECT_TRUE(store_->Create({name}).ok());
    data_ = store_->Open(name).value();
    data_->Attach(this);
  }
  ~AQueue() override { data_->Detach(this); }

  ShardTime Commit() override { return ShardTime(time_); }
  [[nodiscard]] std::vector<Mutation> Unwritten() const override { return {}; }
  void MarkWritten() override {}

  static std::string PlaceOf(std::uint64_t number) {
    return storage::EncodeDataKey("queue", std::to_string(1'000'000 + number));
  }
  static Mutation Push(std::uint64_t number, std::uint64_t ends_at = 0) {
    return {Mutation::Kind::kPut, PlaceOf(number),
            storage::EncodeValue(LogIndex(1), "v", ShardTime(ends_at))};
  }
  static Mutation Pop(std::uint64_t number) {
    return {Mutation::Kind::kDelete, PlaceOf(number), {}};
  }
  void Apply(const std::vector<Mutation>& mutations) {
    ASSERT_TRUE(data_->Apply(mutations, At(++index_), true).ok());
  }
  /// The first key from there on, or "": from memory if that will do, as a replica asks.
  std::string Head(std::uint64_t from = 0, std::uint64_t to = 1'000'000, std::uint64_t ahead = 0) {
    storage::RangeQuery query{.begin = PlaceOf(from), .end = PlaceOf(to), .entries_max = 1};
    query.living_at = ShardTime(time_ + ahead);
    Result<storage::RangePage> page = data_->Range(query, ReadDepth::kMemory);
    if (!page.ok()) page = data_->Range(query, ReadDepth::kDisk);
    passed_over_ += page.value().passed_over;
    return page->entries.empty() ? "" : page->entries.front().key;
  }

  const ScratchDir scratch_;
  const std::unique_ptr<RocksStore> store_ = RocksStore::Open(scratch_.options()).value();
  std::shared_ptr<storage::ShardData> data_;
  std::uint64_t index_ = 0;
  std::atomic<std::uint64_t> time_{1};
  std::atomic<std::uint64_t> passed_over_{0};
};

// The run: each scan for the head walked all that was taken before, 2,000,000 steps here.
TEST_F(AQueue, CostsNoMoreForWhatWasTakenBefore) {
  for (std::uint64_t i = 0; i < 2000; ++i) {
    Apply({Push(i)});
    ASSERT_EQ(Head(), PlaceOf(i));
    Apply({Pop(i)});
    ASSERT_EQ(Head(), "");
  }
  EXPECT_LT(passed_over_, 2 * 2000U * 64);
}

TEST_F(AQueue, NorForWhatHasEnded) {
  for (std::uint64_t i = 0; i < 2000; ++i) {
    ++time_;
    Apply({Push(i, time_ + 1)});
    ASSERT_EQ(Head(), PlaceOf(i));
  }
  EXPECT_LT(passed_over_, 2000U * 256);
}

// The run: the walk took longer than a call may, and each call began it anew.
TEST_F(AQueue, AScanThatGivesUpLeavesLessToTheNext) {
  constexpr std::uint64_t kTaken = 50'000;
  std::vector<Mutation> mutations;
  for (std::uint64_t i = 0; i < kTaken; ++i) mutations.push_back(Pop(i));
  mutations.push_back(Push(kTaken));
  Apply(mutations);
  storage::RangeQuery query{.begin = PlaceOf(0), .end = PlaceOf(2 * kTaken), .entries_max = 1};
  query.living_at = ShardTime(time_);
  query.is_over = [] { return true; };
  ASSERT_EQ(data_->Range(query, ReadDepth::kDisk).status().code(), Code::kDeadlineExceeded);
  int tries = 1;
  while (tries < 10 && !data_->Range(query, ReadDepth::kDisk).ok()) ++tries;
  EXPECT_LT(tries, 10);
  EXPECT_EQ(Head(), PlaceOf(kTaken));
  Apply({Push(7)});
  EXPECT_EQ(Head(), PlaceOf(7));
}

TEST_F(AQueue, AScanThatGivesUpHidesNothingThatItHasPassed) {
  std::vector<Mutation> mutations;
  for (std::uint64_t i = 0; i < 30'000; ++i) mutations.push_back(i == 100 ? Push(i) : Pop(i));
  Apply(mutations);
  storage::RangeQuery query{.begin = PlaceOf(0), .end = PlaceOf(30'000), .entries_max = 2};
  query.living_at = ShardTime(time_);
  query.is_over = [] { return true; };
  ASSERT_EQ(data_->Range(query, ReadDepth::kDisk).status().code(), Code::kDeadlineExceeded);
  EXPECT_EQ(Head(), PlaceOf(100));
  EXPECT_EQ(Head(101), "");
}

TEST_F(AQueue, ShowsWhatAPlainMapShows) {
  constexpr std::uint64_t kPlaces = 1000;
  Random random(1);
  std::map<std::uint64_t, std::uint64_t> ends;
  for (int step = 0; step < 4000; ++step) {
    ++time_;
    const std::uint64_t at = random.Below(kPlaces);
    std::vector<Mutation> mutations;
    const bool is_long = random.OneIn(4);
    for (std::uint64_t i = at; i < at + (is_long ? 300 : 1); ++i) {
      const bool lives = !is_long || step % 16 == 0;
      const std::uint64_t end = lives ? time_ + 1 + random.Below(8) : 0;
      mutations.push_back(lives ? Push(i, end) : Pop(i));
      ends[i] = end;
    }
    Apply(mutations);
    ASSERT_TRUE(!random.OneIn(1000) || data_->Flush().ok());
    const std::uint64_t from = random.Below(kPlaces);
    const std::uint64_t to = from + 1 + random.Below(kPlaces);
    const std::uint64_t ahead = random.Below(4);
    auto first = ends.lower_bound(from);
    while (first != ends.end() && first->second <= time_ + ahead) ++first;
    const bool is_there = first != ends.end() && first->first < to;
    ASSERT_EQ(Head(from, to, ahead), is_there ? PlaceOf(first->first) : "") << "step " << step;
  }
}

TEST_F(AQueue, LosesNoPutBesideAScan) {
  std::vector<Mutation> taken;
  for (std::uint64_t i = 0; i < 2000; ++i) taken.push_back(Pop(i));
  Apply(taken);
  const std::jthread other([this](const std::stop_token& stop) {
    while (!stop.stop_requested()) Head();
  });
  Random random(1);
  for (int step = 0; step < 1000; ++step) {
    const std::uint64_t at = random.Below(2000);
    Apply({Push(at)});
    ASSERT_EQ(Head(), PlaceOf(at)) << "step " << step;
    Apply({Pop(at)});
  }
}

// The run: followers apply 20 ms at once. All ranges but the first became tombstones of ranges,
// and each counted for 64 KiB, so that the shard was flushed all the time (decision 0028).
TEST_F(AQueue, HasSmallRangesDeletedOneByOneAlsoWhereManyComeTogether) {
  for (std::uint64_t i = 0; i < 3000; i += 30) {
    Apply({Push(i), Push(i + 10)});
    std::vector<Mutation> together = {Push(i + 20)};
    for (std::uint64_t first = i; first < i + 30; first += 10) {
      together.push_back({Mutation::Kind::kDeleteRange, PlaceOf(first), PlaceOf(first + 10)});
    }
    together.push_back(Push(i + 25));
    Apply(together);
    ASSERT_EQ(Head(i), PlaceOf(i + 25));
  }
  EXPECT_EQ(static_cast<RocksShard&>(*data_).unflushed().range_deletes, 0U);
  EXPECT_EQ(data_->flushed_applied().value(), storage::Applied());
}

TEST_F(AQueue, HasFewOfManyRangesOverTheSameEntriesDeletedOneByOne) {
  std::vector<Mutation> puts;
  for (int i = 0; i < 60; ++i) {
    puts.push_back(
        {Mutation::Kind::kPut, PlaceOf(1) + std::string(8000, 'k') + std::to_string(i), "v"});
  }
  Apply(puts);
  Apply(std::vector<Mutation>(64, {Mutation::Kind::kDeleteRange, PlaceOf(0), PlaceOf(9)}));
  EXPECT_EQ(static_cast<RocksShard&>(*data_).unflushed().range_deletes, 63U);
}

}  // namespace
}  // namespace ringfort::rocks
