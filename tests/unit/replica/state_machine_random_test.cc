// The state machine against its dumb twin, and two replicas against each other, on random entries.
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <memory>
#include <span>
#include <thread>
#include <utility>
#include <vector>

#include "base/random.h"
#include "replica/reader.h"
#include "replica/shard_checksummer.h"
#include "storage/encoding.h"
#include "tests/unit/replica/commands.h"
#include "tests/unit/replica/shard_model.h"
#include "tests/unit/rocks/carry.h"
#include "tests/unit/rocks/scratch_dir.h"
#include "tests/unit/rocks/store_seeds.h"

namespace ringfort::replica {
namespace {

/// Entries that collide as often as possible: few keys, few sessions, many retries.
class RandomCommands {
 public:
  /// One write in `bulk_one_in` also has many further keys, or a large value; 0: none.
  explicit RandomCommands(std::uint64_t seed, std::uint64_t bulk_one_in = 0)
      : random_(seed), bulk_one_in_(bulk_one_in) {}

  /// Somewhere on the way the cluster's feature level is raised.
  proto::Command Next(LogIndex index) {
    newer_ = newer_ || random_.OneIn(300);
    if (!newer_) return Older(index);
    proto::Command command = Older(index);
    if (command.has_open_session()) {
      // Now and then an id that is taken.
      const bool taken = sessions_.size() > 1 && random_.OneIn(5);
      sessions_.back().session = taken ? sessions_.front().session : random_.Next() | 1;
    }
    if (command.has_keep_session() && random_.OneIn(5)) {
      command.mutable_keep_session()->set_first_unanswered(random_.Next() |
                                                           (std::uint64_t{1} << 63));
    }
    const std::uint64_t drawn = command.has_open_session() ? sessions_.back().session : 0;
    command = Newer(std::move(command), drawn);
    ends_ = ends_ || random_.OneIn(100);
    if (!ends_) return command;
    // A new primary's clock may be behind.
    shard_time_us_ += random_.Below(2000);
    const std::uint64_t at = shard_time_us_ - std::min(shard_time_us_, random_.Below(3000));
    return At(at, std::move(command));
  }

 private:
  struct Client {
    std::uint64_t session;
    std::uint64_t sequence;
    std::uint64_t first_unanswered;
  };

  proto::Command Older(LogIndex index) {
    // Now and then a jump that lets sessions expire, or a stamp from the past.
    if (random_.OneIn(40)) time_us_ += kSessionLifetimeUs / 3;
    time_us_ += random_.Below(1'000);
    const std::uint64_t at = random_.OneIn(10) ? time_us_ / 2 : time_us_;
    if (sessions_.empty() || random_.OneIn(15)) {
      sessions_.push_back({index.value(), 0, 1});
      return OpenSession(at);
    }
    const std::size_t recent = std::min<std::size_t>(sessions_.size(), 5);
    Client& client = sessions_[sessions_.size() - 1 - random_.Below(recent)];
    if (random_.OneIn(3)) {
      client.first_unanswered += random_.Below(client.sequence + 2 - client.first_unanswered);
    }
    if (random_.OneIn(10)) return KeepSession(client.session, client.first_unanswered, at);
    const bool retry = client.sequence > 0 && random_.OneIn(3);
    WriteId id{client.session, 0, client.first_unanswered};
    id.sequence = retry ? 1 + random_.Below(client.sequence) : ++client.sequence;
    if (random_.OneIn(20)) id.session += 1;  // Somebody else's, or nobody's.
    // Mostly the write that it was.
    if (retry && !random_.OneIn(4)) return Write(id, writes_[{id.session, id.sequence}], at);
    return Write(id, writes_[{id.session, id.sequence}] = Operations(index), at);
  }

  std::vector<proto::Operation> Operations(LogIndex index) {
    std::vector<proto::Operation> operations;
    for (std::uint64_t i = 0; i <= random_.Below(3); ++i) {
      const std::string key(1, static_cast<char>('a' + random_.Below(6)));
      const std::string value = "value " + std::to_string(index.value());
      switch (random_.Below(6)) {
        case 0: operations.push_back(PutIfAbsent(key, value)); break;
        case 1:
          operations.push_back(!newer_ || random_.OneIn(2) ? Delete(key)
                               : random_.OneIn(3)          ? DeleteRange(key, "")
                                                           : DeleteRange(key, key + key));
          break;
        case 2:
        case 3:
          operations.push_back(
              PutIfVersion(key, value, index.value() - std::min(index.value(), random_.Below(12))));
          break;
        case 4:
          if (newer_)
            operations.push_back(Increment(key, static_cast<std::int64_t>(index.value())));
          break;
        default: operations.push_back(Put(key, random_.OneIn(3) ? "17" : value));
      }
      if (!ends_ || operations.empty()) continue;
      if (random_.OneIn(8)) operations.push_back(Touch(key, random_.Below(8)));
      proto::Operation& last = operations.back();
      const bool deletes =
          last.kind() == proto::Operation::DELETE || last.kind() == proto::Operation::DELETE_RANGE;
      if (!deletes && random_.OneIn(2)) {
        last = Ending(last, random_.Below(8), random_.OneIn(3));
      }
    }
    if (bulk_one_in_ != 0 && random_.OneIn(bulk_one_in_)) AddBulk(&operations);
    return operations;
  }

  /// The real store has other ways for these, and for a range that holds many.
  void AddBulk(std::vector<proto::Operation>* operations) {
    const std::string key(1, static_cast<char>('a' + random_.Below(6)));
    const bool is_large = random_.OneIn(2);
    for (std::uint64_t left = is_large ? 1 : random_.Below(100); left > 0; --left) {
      operations->push_back(is_large ? Put(key, std::string(3000 + random_.Below(9000), 'v'))
                                     : Put(key + std::to_string(random_.Below(100)), "1"));
      if (ends_) operations->back() = Ending(operations->back(), random_.Below(40));
    }
  }

  Random random_;
  const std::uint64_t bulk_one_in_;
  bool newer_ = false;
  /// Entries have a time to live.
  bool ends_ = false;
  std::uint64_t time_us_ = 0;
  std::uint64_t shard_time_us_ = 0;
  std::vector<Client> sessions_;
  /// By session and sequence.
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::vector<proto::Operation>> writes_;
};

/// Feeds a replica entries in random pieces, on the loop where that is possible, else in the pool.
class Feeder {
 public:
  Feeder(std::uint64_t seed, sim::ShardStoreWhims whims) : random_(seed), shard_(whims, seed) {}

  std::vector<AppliedEntry> Feed(const std::vector<raft::Entry>& entries) {
    std::vector<AppliedEntry> outcomes;
    for (auto from = entries.begin(); from != entries.end();) {
      const auto left = static_cast<std::uint64_t>(entries.end() - from);
      const auto to =
          from + 1 + static_cast<std::ptrdiff_t>(random_.Below(std::min<std::uint64_t>(left, 30)));
      const std::vector<raft::Entry> piece(from, to);
      auto applied = shard_.machine().Apply(piece, /*may_wait=*/false);
      if (!applied.ok()) {
        EXPECT_EQ(applied.status().code(), Code::kOverloaded);
        applied = shard_.machine().Apply(piece, /*may_wait=*/true);
      }
      outcomes.insert(outcomes.end(), applied->begin(), applied->end());
      if (random_.OneIn(20)) shard_.Reload();
      from = to;
    }
    return outcomes;
  }
  [[nodiscard]] storage::ShardData& data() { return shard_.data(); }
  [[nodiscard]] ShardTime shard_time() { return shard_.machine().shard_time(); }

 private:
  Random random_;
  LoneMachine shard_;
};

/// What replicas compare.
std::uint64_t SumOf(Feeder* feeder) {
  ShardChecksummer summer(LogIndex(1), feeder->shard_time(), {}, nullptr,
                          feeder->data().OpenCursor());
  while (!summer.done()) summer.Step();
  return summer.sum().checksum;
}

TEST(StateMachineAgainstItsTwin, HasTheSameOutcomesAndStateInAnyPieces) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    RandomCommands commands(seed);
    ShardModel model;
    Feeder one(seed, {.flush_one_in = 5, .miss_one_in = 40, .overload_one_in = 6});
    Feeder other(seed + 1'000, {});
    std::vector<raft::Entry> entries;
    std::vector<Outcome> expected;
    int refused = 0;
    for (LogIndex index(1); index <= LogIndex(600); ++index) {
      const proto::Command command = commands.Next(index);
      entries.push_back(EntryOf(index, command));
      expected.push_back(model.Apply(index, command));
      if (expected.back().code != Code::kOk) ++refused;
    }
    // The run is worth something: of everything there is enough.
    ASSERT_GT(refused, 60);
    ASSERT_LT(refused, 540);
    for (Feeder* feeder : {&one, &other}) {
      const std::vector<AppliedEntry> outcomes = feeder->Feed(entries);
      ASSERT_EQ(outcomes.size(), entries.size());
      for (std::size_t i = 0; i < outcomes.size(); ++i) {
        ASSERT_EQ(outcomes[i].index, entries[i].index);
        ASSERT_EQ(outcomes[i].outcome, expected[i]) << "at entry " << entries[i].index;
      }
      ASSERT_TRUE(model.Equals(feeder->data()));
    }
    // But for what has expired: each store drops it when it likes.
    EXPECT_EQ(SumOf(&one), SumOf(&other));
  }
}

/// A replica's data in RocksDB. Another thread flushes and merges them at any moment.
class RealCopy {
 public:
  explicit RealCopy(std::uint64_t seed) : random_(seed) { Start(); }

  /// Applies a piece of the log, or suffers something. Returns what was applied, perhaps again.
  std::vector<AppliedEntry> Step(std::span<const raft::Entry> log) {
    if (random_.OneIn(60)) Crash();
    if (random_.OneIn(60)) ReplaceBySnapshot();
    if (random_.OneIn(20)) Load();
    log = log.subspan(applied().value());
    log = log.first(std::min<std::size_t>(log.size(), 1 + random_.Below(30)));
    auto done = machine_->Apply(log, /*may_wait=*/random_.OneIn(4));
    if (done.status().code() == Code::kOverloaded) done = machine_->Apply(log, /*may_wait=*/true);
    return std::move(done).value();
  }
  [[nodiscard]] LogIndex applied() const { return machine_->applied().index; }
  [[nodiscard]] storage::ShardData& data() {
    static_cast<void>(data_->OpenCursor());  // What the machine keeps in memory is written for it.
    return *data_;
  }

 private:
  void Start() {
    rocks::Options options = dir_.options();
    options.write_buffer_bytes = std::uint64_t{128} << 10 << random_.Below(8);
    options.block_cache_bytes = std::uint64_t{16} << 10 << random_.Below(10);
    options.table_bytes = std::uint64_t{4} << 10 << random_.Below(6);
    options.base_level_bytes = options.table_bytes << random_.Below(4);
    store_ = rocks::RocksStore::Open(options).value();
    ASSERT_TRUE(store_->Create({name_}).ok());
    Open();
  }

  void Open() {
    data_ = store_->Open(name_).value();
    Load();
    const std::chrono::microseconds pause(1 << random_.Below(14));
    flusher_ = std::jthread([this, pause](const std::stop_token& stop) {
      for (; !stop.stop_requested(); std::this_thread::sleep_for(pause)) {
        EXPECT_TRUE(data_->Flush().ok());
        store_->Reclaim(storage::DiskRoom::kFull);
      }
    });
  }

  void Load() {
    machine_.reset();
    machine_ = StateMachine::Load(data_).value();
  }

  void Close() {
    machine_.reset();
    flusher_ = {};
    data_.reset();
  }

  void Crash() {
    Close();
    store_.reset();
    Start();
  }

  void ReplaceBySnapshot() {
    const storage::ShardStore::Name old = name_;
    name_.generation = old.generation + 1;
    ASSERT_TRUE(rocks::Install(*store_->Export(old).value(), store_.get(), name_).ok());
    Close();
    ASSERT_TRUE(store_->Drop(old).ok());
    Open();
  }

  Random random_;
  const rocks::ScratchDir dir_;
  storage::ShardStore::Name name_{ShardId(0), storage::Generation(1)};
  std::unique_ptr<rocks::RocksStore> store_;
  std::shared_ptr<storage::ShardData> data_;
  std::unique_ptr<StateMachine> machine_;
  std::jthread flusher_;
};

/// A value that waits before RocksDB may lie in two places (decision 0095).
void ExpectGetsFindWhatIsStored(const storage::ShardData& data) {
  for (const char* sort_key : {"a", "b", "c", "d", "e", "f"}) {
    const std::string key = storage::EncodeDataKey(kShardKey, sort_key);
    const std::optional<std::string> stored = data.Get(key, storage::ReadDepth::kDisk).value();
    ReadTime time;
    const auto compare = [&stored](const wire::GotEntry& got) {
      // One that has ended may be dropped at any time.
      if (got.version == LogIndex() || !stored) return;
      EXPECT_TRUE(got.value == storage::DecodeValue(*stored)->user);
    };
    EXPECT_TRUE(ReadEntry(data, key, storage::ReadDepth::kDisk, &time, compare).ok());
  }
}

/// Its parameter is the seed.
using StateMachineOnRocksDb = testing::TestWithParam<std::uint64_t>;

// [log.last-batch] [expiry.flushed-time]: an entry that is replayed has the outcome that it had.
TEST_P(StateMachineOnRocksDb, HasTheOutcomesOfItsTwinThroughCrashesAndSnapshots) {
  RandomCommands commands(GetParam(), /*bulk_one_in=*/1 << GetParam() % 6);
  ShardModel model;
  std::vector<raft::Entry> log;
  std::vector<Outcome> expected;
  for (LogIndex index(1); index <= LogIndex(3000); ++index) {
    const proto::Command command = commands.Next(index);
    log.push_back(EntryOf(index, command));
    expected.push_back(model.Apply(index, command));
  }
  RealCopy copy(GetParam());
  while (copy.applied() < log.back().index) {
    for (const AppliedEntry& entry : copy.Step(log)) {
      ASSERT_EQ(entry.outcome, expected[entry.index.value() - 1]) << "at entry " << entry.index;
    }
    ExpectGetsFindWhatIsStored(copy.data());
  }
  EXPECT_TRUE(model.Equals(copy.data()));
}

INSTANTIATE_TEST_SUITE_P(Seeds, StateMachineOnRocksDb, rocks::StoreSeeds());

}  // namespace
}  // namespace ringfort::replica
