// Opens a log of whatever records the fuzzer likes, whose headers and checksums are made good, so
// that it gets past them. Then one byte may be changed, as by a torn write or a bad disk.
//
//   input:   format | what the note says is synced | the changed byte's place, 2 bytes | its change
//            | batches
//   batch:   bits 0-1: its records, less one; 2-3: batches before it that were not synced yet;
//            4-7, all set: it begins a segment, with the states as a writer has them | records
//   record:  type | kind | shard | term | index | length | payload
#include <stdlib.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <functional>
#include <string>
#include <vector>

#include "base/check.h"
#include "raft/members.h"
#include "tests/fuzz/goal.h"
#include "wal/format.h"
#include "wal/log_reader.h"
#include "wal/log_state.h"
#include "wal/synced_note.h"
#include "wal/wal.h"

namespace ringfort::wal {
namespace {

namespace fs = std::filesystem;

constexpr Incarnation kIncarnation{1, 2};
constexpr std::size_t kSegmentBytes = 64 << 10;
constexpr std::size_t kSegmentsMax = 4;

fuzz::Goal reads_cut("entries are read behind a base");
fuzz::Goal opens_torn("a torn log with entries opens");
fuzz::Goal opens_segments("entries are read of a log of several segments");
fuzz::Goal refuses("a damaged log is refused");

class UnsyncedDisk final : public Disk {
 public:
  int Fdatasync(int /*fd*/) override { return 0; }
  int Fsync(int /*fd*/) override { return 0; }
};

const std::string& ScratchDir() {
  static const std::string dir = [] {
    std::string pattern = (fs::temp_directory_path() / "ringfort-fuzz-XXXXXX").string();
    RF_CHECK(::mkdtemp(pattern.data()) != nullptr);
    return pattern + "/log";
  }();
  return dir;
}

/// 0 at its end.
std::uint8_t TakeByte(std::string_view* input) {
  if (input->empty()) return 0;
  const auto byte = static_cast<std::uint8_t>(input->front());
  input->remove_prefix(1);
  return byte;
}

/// For a record whose length is 0. A state's base lies at `base`, in the record's term.
std::string GoodPayload(const Record& record, LogIndex base) {
  raft::Members members;
  members.voters.push_back({ReplicaId(1), NodeId(1), {}});
  members.newest_id = ReplicaId(1);
  raft::HardState hard_state;
  hard_state.term = record.term;
  const storage::Generation generation(1);
  std::string payload;
  switch (record.type) {
    case RecordType::kHardState: AppendHardStatePayload(hard_state, &payload); break;
    case RecordType::kBase: AppendBasePayload({generation, members}, &payload); break;
    case RecordType::kState:
      AppendStatePayload({hard_state, generation, {base, record.term, members}}, &payload);
      break;
    default: raft::AppendMembers(members, &payload);
  }
  return payload;
}

void TakeRecord(std::string_view* input, const std::function<void(const Record&)>& add) {
  Record record;
  record.type = static_cast<RecordType>(1 + TakeByte(input) % 5);
  const std::uint8_t kind = TakeByte(input);
  record.kind = static_cast<raft::EntryKind>(kind % 3);
  record.shard = ShardId(TakeByte(input) % 4);
  record.term = Term(TakeByte(input));
  record.index = LogIndex(TakeByte(input));
  const std::size_t length = TakeByte(input);
  const std::string good = GoodPayload(record, LogIndex(kind / 3));
  record.payload = length == 0 ? good : input->substr(0, length);
  input->remove_prefix(std::min(length, input->size()));
  add(record);
}

/// The segments from number 1 on, each up to the end of its last batch.
std::vector<std::string> BuildSegments(std::string_view input, std::uint32_t format) {
  std::vector<std::string> segments;
  SegmentHeader header{kIncarnation, 0, 0, kSegmentBytes, format};
  header.salt = format < kSaltedFormat ? 0 : 7;
  std::uint64_t number = 1;
  LogState state;
  do {
    const std::uint8_t shape = TakeByte(&input);
    BatchHeader head;
    head.number = number++;
    head.synced_through = head.number - std::min<std::uint64_t>(head.number, 1 + shape / 4 % 4);
    std::string batch(kBatchHeaderBytes, '\0');
    const auto append = [&](const Record& record) {
      AppendRecord(record, header.seed(), &batch);
      ++head.records;
    };
    if (segments.empty() || (shape >= 0xf0 && segments.size() < kSegmentsMax)) {
      ++header.sequence;
      header.first_batch = head.number;
      segments.push_back(EncodeSegmentHeader(header).substr(0, kSegmentHeaderBytes));
      state.ForEachState(append);
    }
    head.segment = header.sequence;
    for (int left = 1 + shape % 4; left > 0 && !input.empty(); --left) {
      TakeRecord(&input, [&](const Record& record) {
        append(record);
        state.Apply(record, head.segment, 0, /*seeding=*/head.number == 1).IgnoreError();
      });
    }
    SealBatch(head, header.seed(), &batch);
    segments.back() += batch;
  } while (!input.empty() && segments.back().size() < kSegmentBytes);
  return segments;
}

std::string PathOf(std::size_t segment) {
  return ScratchDir() + "/" + SegmentName(segment + 1);
}

/// Returns the files of the segments.
std::vector<std::string> WriteLog(std::string_view input, Disk& disk) {
  constexpr std::uint32_t kFormats = kFormatVersionMax - kFormatVersionMin + 1;
  const std::uint32_t format = kFormatVersionMin + TakeByte(&input) % kFormats;
  const Note note{kIncarnation, TakeByte(&input), false};
  std::size_t from_end = TakeByte(&input);
  from_end += std::size_t{TakeByte(&input)} << 8;
  const std::uint8_t change = TakeByte(&input);

  fs::remove_all(ScratchDir());
  auto directory = Directory::OpenOrCreate(ScratchDir(), disk);
  RF_CHECK(directory.ok() && SyncedNote::Create(**directory, note, disk).ok());
  std::vector<std::string> segments = BuildSegments(input, format);
  for (std::size_t i = segments.size(); i-- > 0;) {
    std::string& segment = segments[i];
    if (from_end < segment.size()) segment[segment.size() - 1 - from_end] ^= change;
    from_end -= segment.size();  // Once it has wrapped, it lies in none.
    segment.resize(kSegmentBytes);
    std::ofstream(PathOf(i), std::ios::binary) << segment;
  }
  return segments;
}

/// Returns whether there were entries.
bool ReadAll(Wal& wal) {
  bool has_entries = false;
  for (const auto& shard : wal.TakeRecovery().shards) {
    if (shard.last == shard.base.index) continue;
    const auto read = wal.Read(shard.shard, shard.base.index + 1, shard.last, std::size_t{1} << 30);
    RF_CHECK(read.ok()) << read.status().ToString();
    RF_CHECK(read->size() == shard.last - shard.base.index);
    reads_cut.Reach(shard.base.index != LogIndex());
    has_entries = true;
  }
  return has_entries;
}

void Recover(std::string_view input) {
  static UnsyncedDisk disk;
  const std::vector<std::string> segments = WriteLog(input, disk);
  const auto listed =
      ReadLog(ScratchDir(), [](const LogLine& line) { RF_CHECK(!line.ToString().empty()); });
  Options options;
  options.dir = ScratchDir();
  options.incarnation = kIncarnation;
  options.segment_bytes = kSegmentBytes;
  options.disk = &disk;
  auto wal = Wal::Open(options);
  if (listed.ok()) {
    RF_CHECK(wal.ok() == (listed->verdict != Verdict::kDamaged))
        << VerdictName(listed->verdict) << " but " << wal.status().ToString();
    refuses.Reach(!wal.ok());
  } else {  // As if a newer release had written it [release.unknown-stops].
    RF_CHECK(listed.status().code() == Code::kUnsupported) << listed.status().ToString();
    RF_CHECK(wal.status().code() == Code::kUnsupported) << wal.status().ToString();
  }
  if (!wal.ok()) {  // What is refused stays as it was.
    for (std::size_t i = 0; i < segments.size(); ++i) {
      std::string file(kSegmentBytes, '\0');
      std::ifstream(PathOf(i), std::ios::binary).read(file.data(), kSegmentBytes);
      RF_CHECK(file == segments[i]);
    }
    return;
  }
  const bool has_entries = ReadAll(**wal);
  opens_torn.Reach(has_entries && listed->verdict == Verdict::kTorn);
  opens_segments.Reach(has_entries && segments.size() > 1);
  // What opened once is clean when it is opened again.
  wal->reset();
  wal = Wal::Open(options);
  RF_CHECK(wal.ok()) << wal.status().ToString();
  RF_CHECK(!(*wal)->TakeRecovery().suspect);
}

}  // namespace
}  // namespace ringfort::wal

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  ringfort::wal::Recover({reinterpret_cast<const char*>(data), size});
  return 0;
}
