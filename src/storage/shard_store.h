// The door to the state machines' data: one ordered map of bytes per replica.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "ringfort/status.h"
#include "storage/log_store.h"

namespace ringfort::storage {

/// The newest log entry whose effect the data holds.
struct Applied {
  LogIndex index;
  Term term;

  auto operator<=>(const Applied&) const = default;
};

/// Changes that take effect together.
struct Mutation {
  enum class Kind : std::uint8_t {
    kPut,
    kDelete,
    /// Every key from `key` up to `value`, which is not among them, and lies behind it.
    kDeleteRange,
  };
  Kind kind = Kind::kPut;
  std::string key;
  std::string value;
  /// Of a put: its value goes on with these bytes, which are somebody else's. Who is given the
  /// mutation reads them only during that call.
  std::string_view borrowed = {};
  /// What they lie in, for who wants them for longer without a copy. May be null.
  const SharedBytes* lender = nullptr;

  /// Both parts together.
  [[nodiscard]] std::size_t value_bytes() const { return value.size() + borrowed.size(); }
  [[nodiscard]] std::string WholeValue() const { return Concatenate(value, borrowed); }
};

/// How far a read may go for its bytes, from the nearest on.
enum class ReadDepth : std::uint8_t {
  kMemory,  ///< Memtable and block cache: never waits for the disk, so a loop may do it.
  /// Also the kernel's page cache, where the store can (decision 0057). A loop may do that, too,
  /// but it takes several times as long.
  kPageCache,
  kDisk,  ///< Anywhere; not on a loop.
};

/// How a range is read. Bounds are raw keys of the map.
struct RangeQuery {
  std::string begin;                  ///< Inclusive.
  std::optional<std::string> end;     ///< Exclusive; none: to the last key.
  bool reverse = false;               ///< From the end to the beginning.
  std::uint32_t entries_max = 1000;   ///< At most so many entries,
  std::uint32_t bytes_max = 1 << 20;  ///< and so many bytes, but at least one entry.
  /// Asked now and then in a long run of deleted or ended entries; true ends the read with
  /// kDeadlineExceeded. May be null.
  std::function<bool()> is_over = nullptr;
  /// The range holds users' values. The page begins at the first that has not ended by this time,
  /// nor by the page's own. Later ones may have.
  std::optional<ShardTime> living_at = std::nullopt;
};

struct RangeEntry {
  std::string key;
  std::string value;
};

struct RangePage {
  std::vector<RangeEntry> entries;
  /// More entries follow inside the range.
  bool more = false;
  /// The shard's time at the page's moment [expiry.scan-time], or `living_at` where that is later.
  /// The store knows it only once it has applied something.
  ShardTime time = {};
  /// How many deleted or ended entries were passed over for it, as far as the store knows.
  std::uint64_t passed_over = 0;
};

/// Called with the outcome. A kUnavailable from a read on a loop means: ask again with kDisk.
template <typename T>
using Done = std::function<void(Result<T>)>;

/// All of a map as it was at one moment, in the order of its raw keys, whatever is applied
/// meanwhile. One thread at a time, and no loop, but for its end. It keeps what it reads from being
/// thrown away: let go of it soon.
class Cursor {
 public:
  virtual ~Cursor() = default;

  using Visit = std::function<void(std::string_view key, std::string_view value)>;
  /// Visits the next entries: about `bytes_max` bytes of them, at least one. False: all were
  /// visited, and read whole. An error is final. kCorruption: the files are damaged. kIoError:
  /// the same read failed twice. kUnavailable: reads failed once each, and a new cursor may
  /// succeed; or the store has failed, and could not write the mark [log.last-batch].
  [[nodiscard]] virtual Result<bool> Next(std::size_t bytes_max, const Visit& visit) = 0;
};

/// State that belongs to the data and changes with nearly every Apply. It is kept in memory, and
/// written with the applied mark in the last batch before a flush [log.last-batch]. Called by the
/// data it is attached to, on any thread, but never beside an Apply.
class MemoryState {
 public:
  virtual ~MemoryState() = default;
  /// The mutations of an Apply are in the data: what was staged with them holds. Returns the
  /// shard's time from now on.
  virtual ShardTime Commit() = 0;
  /// What has changed since MarkWritten(). They borrow nothing.
  [[nodiscard]] virtual std::vector<Mutation> Unwritten() const = 0;
  virtual void MarkWritten() = 0;
};

/// One replica's data. Reads are thread-safe; Apply is called by one thread at a time.
class ShardData {
 public:
  virtual ~ShardData() = default;

  /// The value is good inside the call, which must not use these data: it may hold their lock. It
  /// goes on with `rest`, which is empty, or all that its mutation has borrowed from a lender.
  using TakeValue = std::function<void(std::string_view value, std::string_view rest)>;
  /// Shows the value where it lies. False, and no call, when the key is absent. kUnavailable: not
  /// in memory, or an empty value, which RocksDB cannot tell from that (never at depth kDisk).
  [[nodiscard]] virtual Result<bool> Read(std::string_view key, ReadDepth depth,
                                          const TakeValue& take) const = 0;
  /// As Read, with a copy of the value.
  [[nodiscard]] Result<std::optional<std::string>> Get(std::string_view key,
                                                       ReadDepth depth) const {
    std::optional<std::string> copy;
    const Result<bool> found =
        Read(key, depth, [&copy](std::string_view value, std::string_view rest) {
          copy = Concatenate(value, rest);
        });
    if (!found.ok()) return found.status();
    return copy;
  }
  /// A page of a range, a consistent view of one moment. kUnavailable as for Get. kOverloaded, only
  /// with RangeQuery::is_over: it would have to wait for writes, as others have for long.
  [[nodiscard]] virtual Result<RangePage> Range(const RangeQuery& query, ReadDepth depth) const = 0;

  /// A cursor over everything as it is now, the state in memory included. The data outlives it. Not
  /// on a loop.
  [[nodiscard]] virtual std::unique_ptr<Cursor> OpenCursor() = 0;

  /// Applies the mutations and moves the applied mark, all or nothing. In memory until flushed.
  /// With `may_wait` false, answers kOverloaded instead of waiting for flushes or compactions to
  /// make room (nothing was changed then): the caller tries again off the loop with `may_wait`
  /// true. Any other error is final for the replica: what was written is unknown.
  virtual Status Apply(const std::vector<Mutation>& mutations, Applied applied, bool may_wait) = 0;
  /// A hint: the entries up to `last` will be applied in a row, and should be readable soon. Cheap.
  virtual void ExpectReplay(LogIndex /*last*/) {}

  /// `state`, or null for none, changes with the data from now on, until it is detached. What the
  /// one before had not written yet is in the data afterwards. Not on a loop.
  virtual void Attach(MemoryState* state) = 0;
  /// Takes over what `state` has not written yet; that is in the data with the next flush or
  /// Attach. Does nothing where another is attached.
  virtual void Detach(MemoryState* state) = 0;

  /// The applied mark, in memory and as it would be found after a crash now. The second may read
  /// disk, and may show a flush a moment after its end.
  [[nodiscard]] virtual Applied applied() const = 0;
  [[nodiscard]] virtual Result<Applied> flushed_applied() const = 0;

  /// Writes everything applied so far to files and waits for it. Not on a loop.
  virtual Status Flush() = 0;
  /// The same, or kDiskFull once any write of the store waits for room. A flush that has begun by
  /// then goes on without the caller.
  virtual Status FlushUnlessFull() { return Flush(); }

  /// Ok, or kCorruption: an earlier process could not read all of it (ShardStore::MarkDamaged), or
  /// the store itself cannot, which merges files. What is read now may be whole all the same.
  /// Cheap.
  [[nodiscard]] virtual Status damage() const { return {}; }

  /// Once the shard's time has come so far, the store may have space to give back. 0: it waits for
  /// no time. Cheap, and some minutes old.
  [[nodiscard]] virtual ShardTime next_end() const { return {}; }

  /// Roughly how many bytes the data takes on disk and in memory.
  [[nodiscard]] virtual std::uint64_t size_bytes() const = 0;
};

/// A file of a snapshot. Files have no names: each is what it is by its place in the list.
struct SnapshotFile {
  std::uint64_t bytes = 0;  ///< At least 1.
  /// Over all its bytes, as the store reckons it; stores of one kind reckon alike.
  std::uint64_t checksum = 0;

  bool operator==(const SnapshotFile&) const = default;
};

/// One replica's data at one moment, as files that do not change. Thread-safe. Its end removes the
/// files: not on a loop.
class Snapshot {
 public:
  virtual ~Snapshot() = default;

  /// The applied mark inside the files: the snapshot's index and term [snapshot.index-inside].
  [[nodiscard]] virtual Applied applied() const = 0;
  [[nodiscard]] virtual const std::vector<SnapshotFile>& files() const = 0;
  /// Bytes of a file from `offset` on, which is before its end: `bytes_max` of them, or what there
  /// is. Not on a loop.
  [[nodiscard]] virtual Result<std::string> Read(std::size_t file, std::uint64_t offset,
                                                 std::size_t bytes_max) const = 0;
};

/// The files of a snapshot on their way into a store. One thread at a time, and no loop. Destroyed
/// before Finish has answered ok, it leaves nothing behind; so does a crash.
class Import {
 public:
  virtual ~Import() = default;

  struct Position {
    std::size_t file = 0;
    std::uint64_t offset = 0;
    auto operator<=>(const Position&) const = default;
  };

  /// The next byte that is wanted: the end of what was written. (number of files, 0) when all is
  /// there.
  [[nodiscard]] virtual Position position() const = 0;
  /// Adds bytes to the file in hand. kInvalidArgument, and nothing is changed, when `at` is not
  /// position() or the bytes go over the file's end. Other errors are final for the import;
  /// kDiskFull when there is no room.
  virtual Status Write(Position at, std::string_view bytes) = 0;
  /// Checks everything and makes the map, durably: when this answers ok it is in List() and
  /// survives a crash; otherwise there is none, or, after a crash, perhaps one. kCorruption: a file
  /// is not what its checksum says or not what a store writes, or the applied mark is another.
  /// Once; kInvalidArgument when files are missing or the name was given away meanwhile.
  virtual Status Finish() = 0;
};

/// All replicas' data of a node. Thread-safe. Outlives what it hands out.
class ShardStore {
 public:
  virtual ~ShardStore() = default;

  struct Name {
    ShardId shard;
    Generation generation;
    auto operator<=>(const Name&) const = default;
  };

  /// What is there.
  [[nodiscard]] virtual std::vector<Name> List() const = 0;
  /// Makes empty maps, durably. Those that exist already stay as they are. Not on a loop.
  virtual Status Create(const std::vector<Name>& names) = 0;
  /// kNotFound when there is none.
  virtual Result<std::shared_ptr<ShardData>> Open(Name name) = 0;
  /// Forgets a map and its files. Nobody may hold it open. Not on a loop.
  virtual Status Drop(Name name) = 0;
  /// The map cannot be read in full, `damage` (a kCorruption) says why: from now on its files are
  /// left as they are, not merged with each other, and processes to come are told by
  /// ShardData::damage, until it is dropped. kNotFound when there is none; kIoError when no mark
  /// could be made that lasts. Not on a loop.
  virtual Status MarkDamaged(Name name, const Status& damage) = 0;

  /// Makes a snapshot of a map while it is read and applied to, which counts as open meanwhile, and
  /// flushes the map for it. kNotFound when there is none; kCorruption when its files are damaged:
  /// then the replica must be quarantined. Not on a loop.
  virtual Result<std::shared_ptr<Snapshot>> Export(Name name) = 0;
  /// Begins to make the map `name` out of another store's snapshot with these files and this mark.
  /// Take a new generation each time. kInvalidArgument when the name is there already or a file is
  /// empty; kDiskFull when there is no room for the files beside those of imports in hand and the
  /// reserve. Not on a loop.
  virtual Result<std::unique_ptr<Import>> BeginImport(Name name, Applied applied,
                                                      std::vector<SnapshotFile> files) = 0;

  /// The node is stopping, and waits for all who use the store. Never goes back.
  [[nodiscard]] virtual bool is_closing() const = 0;
  /// For long work, between two of its pieces. kCancelled: it is to end.
  Status CheckNotClosing() const {
    if (!is_closing()) return Status::Ok();
    return {Code::kCancelled, "the node is stopping (try again once it is back)"};
  }
};

}  // namespace ringfort::storage
