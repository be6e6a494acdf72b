// Spans of nearby records, one pread each; every record is checked by itself.
#include "wal/entry_reader.h"

#include <memory>
#include <string>
#include <utility>

#include "base/pieces.h"

namespace ringfort::wal {
namespace {

/// A gap of other shards' records is read along up to this size: cheaper than another system call.
constexpr std::uint64_t kGapBytesMax = 4 << 10;
constexpr std::uint64_t kSpanBytesMax = 1 << 20;

std::uint64_t EndOf(const PlacedEntry& entry) {
  return entry.position.offset + Record::StoredBytes(entry.position.payload_bytes);
}

/// How many of the entries from `first` on are read together.
std::size_t SpanLength(const std::vector<PlacedEntry>& placed, std::size_t first) {
  const std::uint64_t start = placed[first].position.offset;
  std::size_t next = first + 1;
  for (; next < placed.size(); ++next) {
    const std::uint64_t before = EndOf(placed[next - 1]);
    if (placed[next].segment != placed[first].segment) break;
    if (placed[next].position.offset < before) break;
    if (placed[next].position.offset - before > kGapBytesMax) break;
    if (EndOf(placed[next]) - start > kSpanBytesMax) break;
  }
  return next - first;
}

}  // namespace

Result<std::vector<raft::Entry>> ReadEntries(ShardId shard,
                                             const std::vector<PlacedEntry>& placed) {
  std::vector<raft::Entry> entries;
  entries.reserve(placed.size());
  std::shared_ptr<char[]> buffer;
  std::size_t buffer_bytes = 0;  // 0: there is none, or an entry has it.
  for (std::size_t first = 0; first < placed.size();) {
    const std::size_t length = SpanLength(placed, first);
    const Segment& segment = *placed[first].segment;
    const std::uint64_t start = placed[first].position.offset;
    const std::size_t span_bytes = EndOf(placed[first + length - 1]) - start;
    const bool is_one_large = length == 1 && span_bytes >= kPieceBytes;
    if (is_one_large || buffer_bytes < span_bytes) {
      buffer = std::make_shared_for_overwrite<char[]>(span_bytes);
      buffer_bytes = is_one_large ? 0 : span_bytes;
    }
    if (Status read = segment.file.ReadAt(start, buffer.get(), span_bytes); !read.ok()) return read;
    const std::string_view span(buffer.get(), span_bytes);
    for (std::size_t i = first; i < first + length; ++i) {
      const std::string_view bytes = span.substr(placed[i].position.offset - start);
      const std::optional<Record> record = DecodeRecord(bytes, segment.seed);
      if (!record || record->type != RecordType::kEntry || record->shard != shard ||
          record->index != placed[i].index || record->term != placed[i].term) {
        return Status(Code::kCorruption,
                      segment.file.path() + " is damaged at byte " +
                          std::to_string(placed[i].position.offset) + ": entry " +
                          std::to_string(placed[i].index.value()) + " of shard " +
                          std::to_string(shard.value()) +
                          " should be there (let the node be replaced from its peers)");
      }
      entries.push_back(
          {record->term, record->index, record->kind,
           is_one_large ? SharedBytes(buffer, record->payload) : SharedBytes(record->payload)});
    }
    first += length;
  }
  return entries;
}

}  // namespace ringfort::wal
