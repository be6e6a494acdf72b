// Nobody can tell whether a write is in RocksDB already, or still waits before it.
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>

#include "base/random.h"
#include "rocks/recent_writes.h"
#include "rocks/rocks_shard.h"
#include "rocks/rocks_store.h"
#include "storage/encoding.h"
#include "tests/unit/rocks/await.h"
#include "tests/unit/rocks/scratch_dir.h"

namespace ringfort::rocks {
namespace {

class RecentWritesTest : public testing::Test {
 protected:
  using Kind = storage::Mutation::Kind;
  using Depth = storage::ReadDepth;
  using Map = std::map<std::string, std::string>;

  /// After a crash, if it was open.
  void Open(std::uint64_t write_buffer_bytes) {
    data_.reset();
    store_.reset();
    Options options = scratch_.options();
    options.flush_on_close_for = {};
    options.write_buffer_bytes = write_buffer_bytes;
    options.replay_pause_max = replay_pause_max_;
    store_ = RocksStore::Open(options).value();
    data_ = OpenShard(0);
  }
  std::shared_ptr<storage::ShardData> OpenShard(std::uint32_t shard) {
    const storage::ShardStore::Name name{ShardId(shard), storage::Generation(1)};
    EXPECT_TRUE(store_->Create({name}).ok());
    return store_->Open(name).value();
  }
  /// As a replica does it.
  void Apply(const std::vector<storage::Mutation>& mutations) {
    const storage::Applied next = At(data_->applied().index.value() + 1);
    Status status = data_->Apply(mutations, next, /*may_wait=*/false);
    if (status.code() == Code::kOverloaded) status = data_->Apply(mutations, next, true);
    ASSERT_TRUE(status.ok()) << status.ToString();
  }
  /// Puts the next index as the value of one of `keys` keys, which come round in no order.
  void PutNext(std::uint64_t keys) {
    const std::uint64_t index = data_->applied().index.value() + 1;
    Apply({{Kind::kPut, KeyAt(index, keys), std::to_string(index)}});
  }
  static std::string KeyAt(std::uint64_t index, std::uint64_t keys) {
    return storage::EncodeDataKey("shard", std::to_string(index * 7919 % keys));
  }
  /// Whether that comes true within ten seconds.
  static bool Soon(const std::function<bool()>& holds) {
    return Await(holds, std::chrono::seconds(10));
  }
  [[nodiscard]] Map ReadAll() const {
    const storage::KeyRange range = storage::SpaceRange(storage::KeySpace::kData);
    const storage::RangeQuery query{.begin = range.begin, .end = range.end, .entries_max = 10'000};
    auto page = data_->Range(query, Depth::kMemory);
    if (!page.ok()) page = data_->Range(query, Depth::kDisk);
    Map all;
    for (const auto& [key, value] : page->entries) all[key] = value;
    return all;
  }
  [[nodiscard]] std::size_t Waiting() const {
    return dynamic_cast<RocksShard&>(*data_).RecentBytes();
  }
  /// What PutNext has made up to the applied mark.
  [[nodiscard]] Map StateOfTheMark(std::uint64_t keys) const {
    Map state;
    const std::uint64_t last = data_->applied().index.value();
    for (std::uint64_t index = last; index > 0 && index + keys > last; --index) {
      state[KeyAt(index, keys)] = std::to_string(index);
    }
    return state;
  }

  /// Keys that share long beginnings, end in zeros, and begin others.
  static std::string DrawKey(Random& random) {
    std::string key(1, "ab\xff"[random.Below(3)]);
    key.append(random.Below(12), '\0');
    if (random.OneIn(2)) key += static_cast<char>(random.Below(16) * 17);
    return storage::EncodeDataKey("shard", key);
  }
  static storage::Mutation DrawMutation(Random& random) {
    const std::string key = DrawKey(random);
    if (random.OneIn(2000)) return {Kind::kDeleteRange, key, key + '\x80'};
    if (random.OneIn(5)) return {Kind::kDelete, key, ""};
    if (random.OneIn(1000)) return {Kind::kPut, key, std::string(random.Below(100'000), 'v')};
    return {Kind::kPut, key, random.OneIn(10) ? "" : std::to_string(random.Next())};
  }
  static void Change(const storage::Mutation& by, Map* map) {
    if (by.kind == Kind::kPut) (*map)[by.key] = by.value;
    if (by.kind == Kind::kDelete) map->erase(by.key);
    if (by.kind != Kind::kDeleteRange) return;
    map->erase(map->lower_bound(by.key), map->lower_bound(by.value));
  }

  std::chrono::milliseconds replay_pause_max_ = std::chrono::hours(1);
  const ScratchDir scratch_;
  std::unique_ptr<RocksStore> store_;
  std::shared_ptr<storage::ShardData> data_;
};

TEST_F(RecentWritesTest, LeaveInSortedPiecesAndAreFoundUntilTheEnd) {
  RecentWrites list;
  list.Add({{Kind::kPut, "c", "old"}, {Kind::kPut, "a", "1"}, {Kind::kPut, "b", "2"}});
  list.Add({{Kind::kPut, "c", "new"}, {Kind::kDelete, "b", ""}});
  // A write that failed marks nothing.
  EXPECT_EQ(list.NextPiece({.rows = 9, .bytes = 1 << 20}).size(), 3U);
  EXPECT_EQ(list.NextPiece({.rows = 2, .bytes = 1 << 20}).size(), 2U);
  constexpr RecentWrites::Amount kByte{.rows = 9, .bytes = 1};
  std::string left;
  for (auto piece = list.NextPiece(kByte); !piece.empty(); piece = list.NextPiece(kByte)) {
    ASSERT_EQ(piece.size(), 1U);
    left += piece[0].key + std::string(piece[0].kind == Kind::kPut ? piece[0].borrowed : "-") + ' ';
    list.MarkWritten(1);
    EXPECT_EQ(list.Find("a")->value(), "1");
  }
  EXPECT_EQ(left, "a1 b- cnew ");
}

// Decision 0095.
TEST_F(RecentWritesTest, KeepTheLenderOfALongValueAndCountAllOfIt) {
  Open(64 << 20);
  const std::string text = std::string(20'000, 'a') + std::string(kSharedBytesMin, 'b');
  const char* lent = nullptr;
  {
    const SharedBytes entry(text);
    const std::string_view bytes = entry.view();
    lent = bytes.data() + 20'000;
    Apply({{Kind::kPut, "long", "head", bytes.substr(20'000), &entry},
           {Kind::kPut, "short", "head", bytes.substr(20'001), &entry},
           {Kind::kPut, "again", "", bytes.substr(0, 2000), &entry}});
  }
  EXPECT_GT(Waiting(), text.size());
  EXPECT_LT(Waiting(), text.size() + 2 * kSharedBytesMin);
  const auto rest_of = [this](const char* key) {
    const char* found = nullptr;
    const auto take = [&found](std::string_view, std::string_view rest) {
      if (!rest.empty()) found = rest.data();
    };
    EXPECT_TRUE(data_->Read(key, Depth::kMemory, take).value());
    return found;
  };
  EXPECT_TRUE(rest_of("long") == lent);
  EXPECT_TRUE(rest_of("short") == nullptr);
  for (const bool is_drained : {false, true}) {
    if (is_drained) {
      ASSERT_TRUE(data_->Flush().ok());
    }
    EXPECT_EQ(data_->Get("long", Depth::kDisk).value(), "head" + text.substr(20'000));
    EXPECT_EQ(data_->Get("short", Depth::kDisk).value(), "head" + text.substr(20'001));
    EXPECT_EQ(data_->Get("again", Depth::kDisk).value(), text.substr(0, 2000));
  }
  EXPECT_EQ(Waiting(), 0U);
}

// Decision 0090.
TEST_F(RecentWritesTest, TakeALongerValueWhereThatSavesADrain) {
  Open(64 << 20);
  const auto waits = [this](std::size_t bytes) {
    const std::string value(bytes, 'v');
    Apply({{Kind::kPut, "long", value}});
    EXPECT_EQ(data_->Get("long", Depth::kMemory).value(), value);
    return Waiting() > bytes;
  };
  EXPECT_FALSE(waits(30'000));
  EXPECT_TRUE(waits(8000));
  EXPECT_FALSE(waits(30'000));
  for (int i = 0; i < 200; ++i) PutNext(200);
  EXPECT_TRUE(waits(30'000));
  EXPECT_FALSE(waits(70'000));
}

// [log.last-batch]: a crash leaves the data of the flushed mark, no more and no less.
TEST_F(RecentWritesTest, AreReadAndFlushedLikeAPlainMap) {
  Open(1 << 20);
  Random random(1);
  Map twin;
  std::vector<storage::Mutation> log;
  for (int step = 1; step <= 60'000; ++step) {
    Apply({log.emplace_back(DrawMutation(random))});
    Change(log.back(), &twin);
    const std::string key = DrawKey(random);
    const auto expected = twin.contains(key) ? std::optional(twin[key]) : std::nullopt;
    ASSERT_EQ(data_->Get(key, Depth::kDisk).value(), expected) << step;
    const bool crashes = step % 15'000 == 0;
    if (crashes) {
      Open(1 << 20);
      log.resize(data_->applied().index.value());
      twin.clear();
      for (const storage::Mutation& flushed : log) Change(flushed, &twin);
    }
    if (crashes || random.OneIn(1000)) {
      ASSERT_EQ(ReadAll(), twin) << step;
    }
  }
  EXPECT_FALSE(log.empty());
}

TEST_F(RecentWritesTest, AreSeenWholeByOtherThreadsWhileTheyAreDrained) {
  Open(1 << 20);
  const std::string a = storage::EncodeDataKey("a", "");
  const std::string b = storage::EncodeDataKey("b", "");
  const auto put = [&](int i) {
    Apply({{Kind::kPut, a, std::to_string(i)}, {Kind::kPut, b, std::to_string(i)}});
  };
  put(0);
  std::atomic<int> applied = 0;
  const std::jthread reader([&](const std::stop_token& stop) {
    for (int i = 0; !stop.stop_requested(); ++i) {
      const int before = applied;
      ASSERT_GE(std::stoi(data_->Get(a, Depth::kDisk)->value()), before);
      if (i % 500 != 0) continue;
      const Map all = ReadAll();
      ASSERT_EQ(all.at(a), all.at(b));
      ASSERT_GE(std::stoi(all.at(a)), before);
    }
  });
  for (int i = 1; i < 50'000; applied = i++) put(i);
}

// [log.last-batch], with lists of many pieces: a flush never takes a part of one.
TEST_F(RecentWritesTest, ThatAreHalfDrainedAreNeitherScannedNorFlushed) {
  constexpr std::uint64_t kKeys = 5000;
  const auto expect_the_state_of_the_mark = [this] {
    ASSERT_TRUE(ReadAll() == StateOfTheMark(kKeys)) << "at " << data_->applied().index;
  };
  Random random(2);
  Open(2 << 20);
  for (int crash = 0; crash < 8; ++crash) {
    for (std::uint64_t i = 20'000 + random.Below(5000); i > 0; --i) {
      PutNext(kKeys);
      const std::uint64_t last = data_->applied().index.value();
      const std::uint64_t read = last - random.Below(std::min(last, kKeys));
      ASSERT_EQ(data_->Get(KeyAt(read, kKeys), Depth::kDisk).value(), std::to_string(read));
      if (random.OneIn(3000)) expect_the_state_of_the_mark();
    }
    // However slow the disk is, one flush is not lost.
    ASSERT_TRUE(Soon([this] { return data_->flushed_applied()->index.value() > 0; }));
    Open(2 << 20);
    expect_the_state_of_the_mark();
  }
  EXPECT_GT(data_->applied().index.value(), 0U);
}

// Who may not wait never drains a long list: only the drainer can make room here.
TEST_F(RecentWritesTest, AreDrainedWithoutAWaitOfTheirReplica) {
  Open(64 << 20);
  for (std::uint64_t index = 1; index <= 40'000; ++index) {  // Ten lists.
    const std::vector<storage::Mutation> put{{Kind::kPut, KeyAt(index, 100'000), "value"}};
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(10);
    while (!data_->Apply(put, At(index), /*may_wait=*/false).ok()) {
      ASSERT_LT(std::chrono::steady_clock::now(), end) << "at " << index;
      std::this_thread::yield();
    }
  }
}

// A list is sealed long before a flush is due, and another one is full when that is drained.
TEST_F(RecentWritesTest, ThatNeverPauseAreFlushedAllTheSame) {
  Open(2 << 20);
  constexpr std::uint64_t kPuts = 100'000;
  constexpr std::uint64_t kPutBytesMin = 58;
  for (std::uint64_t i = 0; i < kPuts; ++i) PutNext(kPuts);
  // Their flushes have begun. When those end is up to the disk.
  const auto unflushed = [this] { return dynamic_cast<RocksShard&>(*data_).unflushed(); };
  EXPECT_LT(unflushed().bytes, kPuts / 2 * kPutBytesMin);
  ASSERT_TRUE(Soon([&] { return !unflushed().is_flushing; }));
  Open(2 << 20);
  EXPECT_GT(data_->applied().index.value(), kPuts / 2);
}

TEST_F(RecentWritesTest, ThatMakeAFlushDueAreFlushedThoughNoMoreCome) {
  Open(2 << 20);
  for (int batch = 0; batch < 8; ++batch) {  // The last one passes a quarter of the budget.
    std::vector<storage::Mutation> many;
    for (int i = 0; i < 256; ++i) {
      many.push_back({Kind::kPut, std::to_string(10'000 + 256 * batch + i), std::string(210, 'v')});
    }
    Apply(many);
    std::this_thread::sleep_for(std::chrono::milliseconds(20));  // The drainer is never behind.
  }
  EXPECT_TRUE(Soon([this] { return data_->flushed_applied().value() == data_->applied(); }));
}

TEST_F(RecentWritesTest, OfAReplicaThatIsDroppedMeanwhileDoNoHarm) {
  Open(64 << 20);
  for (std::uint32_t shard = 1; shard <= 20; ++shard) {
    data_ = OpenShard(shard);
    std::vector<storage::Mutation> many;
    for (std::uint64_t i = 0; i < 2000; ++i) many.push_back({Kind::kPut, KeyAt(i, 2000), "value"});
    Apply(many);
    Apply(many);  // The first list is sealed by now.
    data_.reset();
    ASSERT_TRUE(store_->Drop({ShardId(shard), storage::Generation(1)}).ok());
  }
  EXPECT_TRUE(store_->health().ok());
}

// One key takes no memory however often it is written; but a start replays every write.
TEST_F(RecentWritesTest, ThatWereOverwrittenStillLeadToAFlush) {
  Open(8 << 20);
  constexpr std::uint32_t kShards = 12;
  for (std::uint32_t shard = 0; shard < kShards; ++shard) {
    data_ = OpenShard(shard);
    for (int i = 0; i < 1000; ++i) Apply({{Kind::kPut, "key", std::string(1000, 'v')}});
  }
  // The drainer begins these flushes, as late as it runs; an Apply then chooses the next one.
  EXPECT_TRUE(Soon([this] {
    Apply({});
    std::uint64_t flushed = 0;
    for (std::uint32_t shard = 0; shard + 1 < kShards; ++shard) {
      flushed += OpenShard(shard)->flushed_applied()->index.value();
    }
    return flushed >= 3000;
  }));
}

// As when many clients try for one lock [log.replay].
TEST_F(RecentWritesTest, EntriesThatChangeNothingLeadToAFlush) {
  Open(8 << 20);
  for (int i = 0; i < 10'000; ++i) Apply({});
  EXPECT_EQ(data_->flushed_applied()->index, LogIndex());
  EXPECT_EQ(static_cast<RocksShard&>(*data_).unflushed().bytes, 0U) << "they need no room";
  for (int i = 0; i < 10'000; ++i) Apply({});
  EXPECT_TRUE(Soon([this] { return data_->flushed_applied()->index > LogIndex(10'000); }));
  EXPECT_EQ(static_cast<RocksShard&>(*data_).unflushed().bytes, 0U);
}

/// [log.replay]. Unless a test says otherwise, the node's replay never counts as over.
class ReplayedWrites : public RecentWritesTest {
 protected:
  static constexpr std::uint64_t kKeys = 9000;

  /// As so many PutNext, in pieces.
  void Replay(std::uint64_t count) {
    std::uint64_t index = data_->applied().index.value();
    const std::uint64_t last = index + count;
    data_->ExpectReplay(LogIndex(last));
    while (index < last) {
      std::vector<storage::Mutation> piece;
      while (piece.size() < 512 && index < last) {
        ++index;
        piece.push_back({Kind::kPut, KeyAt(index, kKeys), std::to_string(index)});
      }
      ASSERT_TRUE(data_->Apply(piece, At(index), /*may_wait=*/true).ok());
    }
  }
  void ExpectGets(Depth depth) const {
    for (const auto& [key, value] : StateOfTheMark(kKeys)) {
      ASSERT_EQ(data_->Get(key, depth).value(), value);
    }
  }
};

TEST_F(ReplayedWrites, AreReadAndOverwrittenBeforeTheyAreDrained) {
  Open(64 << 20);
  Replay(30'000);
  ExpectGets(Depth::kMemory);
  for (int i = 0; i < 100; ++i) PutNext(kKeys);
  ExpectGets(Depth::kMemory);
  EXPECT_GT(Waiting(), 3'000'000U);
  EXPECT_TRUE(ReadAll() == StateOfTheMark(kKeys));
}

TEST_F(ReplayedWrites, AreDrainedUnaskedOnceTheReplayIsOver) {
  replay_pause_max_ = std::chrono::seconds(1);
  Open(64 << 20);
  Replay(30'000);
  EXPECT_TRUE(Soon([this] { return Waiting() < 512U << 10; }));
  ExpectGets(Depth::kDisk);
}

TEST_F(ReplayedWrites, AreDrainedBeforeNewOnesNeedTheirRoom) {
  Open(64 << 20);
  Replay(30'000);
  for (int i = 0; i < 1000; ++i) PutNext(kKeys);
  EXPECT_TRUE(Soon([this] { return Waiting() < 512U << 10; }));
  ExpectGets(Depth::kDisk);
}

TEST_F(ReplayedWrites, ThatAreFewButLongAreNotDrainedOnALoop) {
  Open(64 << 20);
  constexpr std::uint64_t kPuts = 200;
  data_->ExpectReplay(LogIndex(kPuts));
  for (std::uint64_t index = 1; index <= kPuts; ++index) {
    const storage::Mutation put{Kind::kPut, KeyAt(index, kKeys), std::string(8000, 'v')};
    ASSERT_TRUE(data_->Apply({put}, At(index), /*may_wait=*/true).ok());
  }
  ASSERT_GT(Waiting(), 1'600'000U);
  EXPECT_EQ(data_->Range({}, Depth::kMemory).status().code(), Code::kUnavailable);
  const storage::Mutation range{Kind::kDeleteRange, "a", "b"};
  EXPECT_EQ(data_->Apply({range}, At(kPuts + 1), /*may_wait=*/false).code(), Code::kOverloaded);
  EXPECT_TRUE(data_->Range({}, Depth::kDisk).ok());
  EXPECT_EQ(Waiting(), 0U);
}

// [log.last-batch]
TEST_F(ReplayedWrites, AreFlushedWithTheirMark) {
  Open(4 << 20);
  for (const std::uint64_t count : {20'000U, 37'000U, 70'000U}) {
    const storage::Applied before = data_->applied();
    Replay(count);
    ASSERT_TRUE(Soon([&] { return data_->flushed_applied().value() > before; }));
    Open(4 << 20);
    ASSERT_TRUE(ReadAll() == StateOfTheMark(kKeys)) << count;
  }
}

// No flush is due here: small rows take far more in a list than they count for.
TEST_F(ReplayedWrites, StayWithinTheWriteBufferAndGiveItBack) {
  constexpr std::size_t kBuffer = 8 << 20;
  Open(kBuffer);
  std::size_t waiting = 0;
  for (std::uint32_t shard = 0; shard < 4; ++shard) {
    data_ = OpenShard(shard);
    Replay(25'000);
    waiting += Waiting();
  }
  EXPECT_LT(waiting, kBuffer + kBuffer / 8);
  ASSERT_TRUE(OpenShard(0)->Flush().ok());
  ASSERT_TRUE(store_->Drop({ShardId(1), storage::Generation(1)}).ok());
  ASSERT_TRUE(data_->Flush().ok());
  for (const std::uint32_t shard : {0U, 3U}) {
    data_ = OpenShard(shard);
    Replay(20'000);
    EXPECT_GT(Waiting(), 2'000'000U) << shard;
  }
}

TEST_F(ReplayedWrites, HoldCompactionsUpUntilWritesWouldWait) {
  Open(64 << 20);
  Replay(kKeys);
  const auto flush = [this](int tables) {
    for (; tables > 0; --tables) {
      PutNext(kKeys);
      ASSERT_TRUE(data_->Flush().ok());
    }
  };
  const auto has_compacted = [this] { return store_->work().compacted_bytes() > 0; };
  flush(3);
  EXPECT_FALSE(Await(has_compacted, std::chrono::seconds(1)));
  flush(18);
  EXPECT_TRUE(Await(has_compacted, std::chrono::seconds(3)));
}

}  // namespace
}  // namespace ringfort::rocks
