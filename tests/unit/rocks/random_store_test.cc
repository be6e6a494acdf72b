// The real store under all that a node does to it at once. The simulator has another store, so it
// never meets recent writes, the cache of rows, dead runs, merges, or RocksDB's exports. Its disk
// fails reads, stalls, fills up, and loses power.
//
// More seeds: RINGFORT_STORE_SEEDS=1000 unit_rocks --gtest_filter='*RandomStore*'. Threads decide
// much of a run: repeat a seed that has failed (--gtest_repeat).
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <deque>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "base/check.h"
#include "storage/encoding.h"
#include "tests/unit/rocks/await.h"
#include "tests/unit/rocks/carry.h"
#include "tests/unit/rocks/drawn_log.h"
#include "tests/unit/rocks/failing_reads.h"
#include "tests/unit/rocks/scratch_dir.h"
#include "tests/unit/rocks/stalling_disk.h"
#include "tests/unit/rocks/store_seeds.h"

namespace ringfort::rocks {
namespace {

/// The shard's time, kept in memory as a state machine keeps it.
class TimeInMemory final : public storage::MemoryState {
 public:
  void Stage(std::uint64_t index) { staged_ = ShardTime(index); }

  ShardTime Commit() override { return time_ = staged_; }
  [[nodiscard]] std::vector<storage::Mutation> Unwritten() const override {
    if (time_ == written_) return {};
    return {{.key = storage::ShardTimeKey(), .value = storage::EncodeShardTime(time_)}};
  }
  void MarkWritten() override { written_ = time_; }

 private:
  ShardTime staged_;
  ShardTime time_;
  ShardTime written_;
};

/// A loop does not wait. What it could not do may go to the pool.
enum class Caller : std::uint8_t { kLoop, kLoopThenPool, kPool };

/// One replica's data while a store is open. Each read is judged by the log. Thread-safe.
class JudgedData {
 public:
  JudgedData(const DrawnLog* log, RocksStore* store, storage::ShardStore::Name name)
      : log_(log), data_(store->Open(name).value()), opened_at_(applied()) {
    data_->Attach(&time_);
  }
  ~JudgedData() { data_->Detach(&time_); }

  [[nodiscard]] storage::ShardData& data() const { return *data_; }
  [[nodiscard]] std::uint64_t applied() const { return data_->applied().index.value(); }

  /// Unless another thread does.
  void ApplyNext(Caller caller) {
    const std::unique_lock turn(applying_, std::try_to_lock);
    const std::uint64_t index = applied() + 1;
    if (!turn || index > DrawnLog::kLastIndex) return;
    time_.Stage(index);
    Status status = data_->Apply(log_->at(index), At(index), caller == Caller::kPool);
    if (caller != Caller::kPool && status.code() == Code::kOverloaded) {
      if (caller == Caller::kLoop) return;
      status = data_->Apply(log_->at(index), At(index), /*may_wait=*/true);
    }
    EXPECT_TRUE(status.ok()) << status.ToString();
  }

  void Get(Random& random) const {
    std::uint64_t index = applied();
    const std::string key = log_->DrawKey(random, index);
    auto value = data_->Get(key, static_cast<storage::ReadDepth>(random.Below(3)));
    if (value.status().code() == Code::kUnavailable) value = data_->Get(key, kDisk);
    if (!IsToBeJudged(value.status())) return;
    const std::uint64_t under_way = applied() + 1;
    while (index <= under_way && !log_->Holds(key, *value, index)) ++index;
    EXPECT_LE(index, under_way) << (*value ? "a wrong value" : "a key is missing");
  }

  // [expiry.scan-time]: a page's time tells its moment.
  void Scan(Random& random, Caller caller) const {
    const std::uint64_t before = applied();
    const storage::RangeQuery query = log_->DrawQuery(random, before);
    auto page = data_->Range(
        query, caller == Caller::kPool ? kDisk : static_cast<storage::ReadDepth>(random.Below(2)));
    if (caller != Caller::kPool && page.status().code() == Code::kUnavailable) {
      if (caller == Caller::kLoop) return;
      page = data_->Range(query, kDisk);
    }
    if (query.is_over && page.status().code() == Code::kOverloaded) return;
    if (!IsToBeJudged(page.status()) || *query.end <= query.begin) return;
    const std::uint64_t moment = std::max(page->time.value(), opened_at_);
    EXPECT_GE(moment, before);
    EXPECT_TRUE(log_->Shows(query, *page, moment));
  }

  // [log.last-batch]: data, time and mark are of one moment.
  void ReadAll() const {
    const storage::KeyRange all = storage::SpaceRange(storage::KeySpace::kData);
    storage::RangePage page;
    std::uint64_t mark = 0;
    const auto visit = [&](std::string_view key, std::string_view value) {
      if (key < all.end) page.entries.push_back({std::string(key), std::string(value)});
      if (key == storage::AppliedKey()) mark = storage::DecodeApplied(value)->index.value();
      if (key == storage::ShardTimeKey()) page.time = storage::DecodeShardTime(value).value();
    };
    const std::uint64_t before = applied();
    const std::unique_ptr<storage::Cursor> cursor = data_->OpenCursor();
    Result<bool> more = true;
    while (more.ok() && *more) more = cursor->Next(10'000, visit);
    if (!IsToBeJudged(more.status())) return;
    EXPECT_GE(mark, before);
    EXPECT_EQ(page.time.value(), mark);
    EXPECT_TRUE(log_->Shows({.begin = all.begin, .end = all.end}, page, mark));
  }

 private:
  /// A read may fail where the disk has, but that is no damage.
  static bool IsToBeJudged(const Status& read) {
    const bool may_fail = FailingReads::TakeFailure() && read.code() != Code::kCorruption;
    EXPECT_TRUE(read.ok() || may_fail) << read.ToString();
    return read.ok();
  }

  static constexpr storage::ReadDepth kDisk = storage::ReadDepth::kDisk;

  const DrawnLog* const log_;
  const std::shared_ptr<storage::ShardData> data_;
  const std::uint64_t opened_at_;
  std::mutex applying_;
  TimeInMemory time_;
};

/// Its parameter is the seed.
class RandomStore : public testing::TestWithParam<std::uint64_t> {
 protected:
  static constexpr std::uint32_t kShards = 3;
  static constexpr std::chrono::seconds kPatience{10};

  /// A directory, and what is known of it from one process to the next.
  struct Disk {
    struct Copy {
      storage::ShardStore::Name name;
      /// No crash takes it further back.
      std::uint64_t durable = 0;
    };

    Disk() {
      for (std::uint32_t shard = 0; shard < kShards; ++shard) {
        copies.push_back({{ShardId(shard), storage::Generation(1)}});
      }
    }

    ScratchDir dir;
    std::shared_ptr<StallingDisk> files =
        std::make_shared<StallingDisk>(std::make_shared<FailingReads>());
    std::vector<Copy> copies;
  };

  RandomStore() {
    for (std::uint32_t shard = 0; shard < kShards; ++shard) logs_.emplace_back(random_.Fork());
  }

  std::unique_ptr<RocksStore> Start(const Disk& disk) {
    Options options = disk.dir.options();
    options.write_buffer_bytes = std::uint64_t{128} << 10 << random_.Below(8);
    options.block_cache_bytes = std::uint64_t{16} << 10 << random_.Below(10);
    options.open_files_max = random_.OneIn(2) ? 20 : 512;
    options.table_bytes = std::uint64_t{4} << 10 << random_.Below(10);
    options.base_level_bytes = options.table_bytes << random_.Below(4);
    options.file_system = disk.files;
    options.write_failures.on_closed_while_full = [] { std::abort(); };  // So writes wait.
    options.replay_pause_max = std::chrono::milliseconds(random_.Below(200));
    options.flush_on_close_for = std::chrono::seconds(random_.OneIn(4) ? 60 : 0);
    std::unique_ptr<RocksStore> store = RocksStore::Open(options).value();
    for (const Disk::Copy& copy : disk.copies) EXPECT_TRUE(store->Create({copy.name}).ok());
    return store;
  }

  /// From the start of a process to its end, which is mostly a crash.
  void Live() {
    const std::unique_ptr<RocksStore> store = Start(*here_);
    const std::unique_ptr<RocksStore> other = Start(*there_);
    std::deque<JudgedData> shards;
    for (std::uint32_t shard = 0; shard < kShards; ++shard) {
      const Disk::Copy& copy = here_->copies[shard];
      const JudgedData& opened = shards.emplace_back(&logs_[shard], store.get(), copy.name);
      EXPECT_GE(opened.applied(), copy.durable);
      opened.ReadAll();
      opened.data().ExpectReplay(LogIndex(opened.applied() + random_.Below(1000)));
    }
    const auto any = [&shards](Random& random) -> JudgedData& {
      return shards[random.Below(kShards)];
    };
    const auto get = [&](Random& random) { any(random).Get(random); };
    const auto scan = [&](Random& random) { any(random).Scan(random, DrawCaller(random)); };
    const std::uint64_t failing = random_.OneIn(2) ? 0 : 2 << random_.Below(7);
    const std::jthread beside[] = {
        Maybe(get, failing),
        Maybe(scan, failing),
        Maybe([&](Random& random) { any(random).ReadAll(); }, failing),
        Maybe([&](Random& random) { Maintain(random, store.get()); }),
        Maybe([&](Random& random) { any(random).ApplyNext(Caller::kPool); }),
        Maybe([&](Random& random) { Flush(random, shards); }),
        Maybe([&](Random& random) { CutPower(random, shards); }),
        Maybe([&](Random& random) { Churn(random, store.get()); }),
        Maybe([&](Random& random) { Send(random.Below(kShards), store.get(), other.get()); })};
    const Caller applier = DrawCaller(random_);
    const std::uint64_t applies_per_scan = 1 << random_.Below(12);
    for (std::uint64_t left = random_.Below(4000); left > 0 && !HasFailure(); --left) {
      any(random_).ApplyNext(applier);
      get(random_);
      if (random_.OneIn(applies_per_scan)) scan(random_);
      if (random_.OneIn(1000)) ServeWhileTheDiskDoesNot(&shards);
    }
  }

  static Caller DrawCaller(Random& random) {
    return random.OneIn(3) ? Caller::kPool : Caller::kLoopThenPool;
  }

  /// [node.loop-reads], [node.loop-writes]: neither a loop nor a get waits for a write to the disk,
  /// wherever that catches the others.
  void ServeWhileTheDiskDoesNot(std::deque<JudgedData>* shards) {
    using State = StallingDisk::State;
    here_->files->Set(random_.OneIn(2) ? State::kStalls : State::kFull, random_.Below(20));
    std::atomic<int> turn{0};
    auto loop = std::async(std::launch::async, [&] {
      for (; turn < 200; ++turn) {
        JudgedData& shard = (*shards)[random_.Below(kShards)];
        shard.ApplyNext(Caller::kLoop);
        shard.Get(random_);
        if (random_.OneIn(8)) shard.Scan(random_, Caller::kLoop);
        static_cast<void>(shard.data().size_bytes());
        EXPECT_TRUE(shard.data().damage().ok());
        std::this_thread::sleep_for(std::chrono::microseconds(100));
      }
    });
    // The stacks of all threads tell for whom.
    if (loop.wait_for(kPatience) != std::future_status::ready) {
      const int reached = turn;
      std::this_thread::sleep_for(kPatience);  // A loop that only lacks a processor goes on.
      RF_CHECK(false) << "a loop waits for the disk: turn " << reached << ", then " << turn.load();
    }
    here_->files->Set(State::kWorks);
  }

  /// What is left after a loss of power opens, and each map is of one moment.
  void CutPower(Random& random, const std::deque<JudgedData>& shards) {
    std::vector<std::uint64_t> flushed;
    for (const JudgedData& shard : shards) {
      flushed.push_back(shard.data().flushed_applied().value().index.value());
    }
    const ScratchDir image;
    here_->files->CutPower(here_->dir.data(), image.data(), random);
    Options options = image.options();
    options.expect_existing = true;
    options.file_system = std::make_shared<StallingDisk>(options.file_system);
    const Result<std::unique_ptr<RocksStore>> store = RocksStore::Open(options);
    ASSERT_TRUE(store.ok()) << store.status().ToString();
    for (const storage::ShardStore::Name name : (*store)->List()) {
      JudgedData(&logs_[name.shard.value()], store->get(), name).ReadAll();
    }
    for (std::uint32_t shard = 0; shard < kShards; ++shard) {
      const auto data = (*store)->Open(here_->copies[shard].name).value();
      EXPECT_GE(data->applied().index.value(), flushed[shard]);
    }
  }

  /// A further replica comes, and goes.
  void Churn(Random& random, RocksStore* store) {
    const storage::ShardStore::Name model = here_->copies[random.Below(kShards)].name;
    const storage::ShardStore::Name name{model.shard, storage::Generation(1'000'000)};
    if (random.OneIn(2)) {
      ASSERT_TRUE(store->Create({name}).ok());
    } else {
      ASSERT_EQ(Install(*store->Export(model).value(), store, name).message(), "");
    }
    {
      JudgedData data(&logs_[name.shard.value()], store, name);
      for (std::uint64_t left = random.Below(100); left > 0; --left) data.ApplyNext(Caller::kPool);
      EXPECT_TRUE(!random.OneIn(4) || store->MarkDamaged(name, {Code::kCorruption, "bad"}).ok());
      data.ReadAll();
    }
    ASSERT_TRUE(store->Drop(name).ok());
  }

  /// A thread that does `work` again and again, or none: each hides some states from the others.
  /// One in `failing` of its reads of tables fails; 0: none.
  std::jthread Maybe(std::function<void(Random&)> work, std::uint64_t failing = 0) {
    if (random_.OneIn(2)) return {};
    const std::chrono::microseconds pause(1 << random_.Below(15));
    return std::jthread([=, random = random_.Fork()](const std::stop_token& stop) mutable {
      FailingReads::OnThisThread(failing, random.Fork());
      for (; !stop.stop_requested() && !HasFailure(); std::this_thread::sleep_for(pause)) {
        work(random);
      }
    });
  }

  static void Maintain(Random& random, RocksStore* store) {
    store->FinishDrops();
    store->FitBaseLevels();
    store->Reclaim(random.OneIn(2) ? storage::DiskRoom::kEnough : storage::DiskRoom::kFull);
  }

  void Flush(Random& random, const std::deque<JudgedData>& shards) {
    const std::uint64_t shard = random.Below(kShards);
    const std::uint64_t before = shards[shard].applied();
    const bool flushes = random.OneIn(2);
    ASSERT_TRUE(!flushes || shards[shard].data().Flush().ok());
    std::uint64_t& durable = here_->copies[shard].durable;
    const auto has_come = [&] {
      const std::uint64_t flushed = shards[shard].data().flushed_applied().value().index.value();
      EXPECT_GE(flushed, durable);
      durable = flushed;
      return !flushes || flushed >= before;
    };
    EXPECT_TRUE(Await(has_come, kPatience));
  }

  /// A snapshot replaces the other store's copy.
  void Send(std::uint64_t shard, RocksStore* from, RocksStore* to) {
    const auto snapshot = from->Export(here_->copies[shard].name).value();
    Disk::Copy& copy = there_->copies[shard];
    const storage::ShardStore::Name old = copy.name;
    copy = {{old.shard, old.generation + 1}, snapshot->applied().index.value()};
    ASSERT_EQ(Install(*snapshot, to, copy.name).message(), "");
    ASSERT_TRUE(to->Drop(old).ok());
    const JudgedData arrived(&logs_[shard], to, copy.name);
    EXPECT_EQ(arrived.applied(), copy.durable);
    arrived.ReadAll();
  }

  Random random_{GetParam()};
  std::deque<DrawnLog> logs_;
  std::unique_ptr<Disk> here_ = std::make_unique<Disk>();
  std::unique_ptr<Disk> there_ = std::make_unique<Disk>();
};

TEST_P(RandomStore, ShowsWhatItsLogSays) {
  for (int life = 0; life < 6 && !HasFailure(); ++life) {
    Live();
    if (random_.OneIn(3)) std::swap(here_, there_);
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, RandomStore, StoreSeeds());

}  // namespace
}  // namespace ringfort::rocks
