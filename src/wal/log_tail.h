// The end of the log: the segment that is written, the number of the next batch, and what is
// synced.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>

#include "base/ids.h"
#include "ringfort/status.h"
#include "wal/batch_builder.h"
#include "wal/format.h"
#include "wal/segment.h"
#include "wal/segment_pool.h"
#include "wal/synced_note.h"

namespace ringfort::wal {

/// One thread. After an error nothing more may be written: what the disk holds is unknown. But see
/// lacks_file().
class LogTail {
 public:
  /// `on_step`: the disk has done one of the several things that a new segment needs.
  LogTail(std::shared_ptr<Directory> directory, SegmentPool& pool, SyncedNote note,
          const Incarnation& incarnation, std::uint64_t next_batch, std::function<void()> on_step);

  /// The format of the segments that begin from now on; an older one changes nothing. The current
  /// segment is left where it has an older format: MakeRoom begins another.
  void SetFormat(std::uint32_t format) { format_ = std::max(format_, format); }
  [[nodiscard]] bool has_old_format() const {
    return segment_ != nullptr && segment_->header.format < format_;
  }

  /// Goes on writing at `offset` of a segment that recovery found.
  void Resume(std::shared_ptr<Segment> segment, std::uint64_t offset);

  /// Sees to it that a batch whose records take `body_bytes` fits into the current segment. Where
  /// there is room only in a new one, syncs the old one and begins another, which has room for
  /// `state_bytes()` more: see at_segment_start().
  Status MakeRoom(std::uint64_t body_bytes, const std::function<std::uint64_t()>& state_bytes);
  /// The last MakeRoom has failed because the disk has no room for another segment. Nothing was
  /// changed, and a smaller batch may still fit.
  [[nodiscard]] bool lacks_file() const { return lacks_file_; }
  /// The next batch is the segment's first, so it must begin with the state of every shard.
  [[nodiscard]] bool at_segment_start() const { return position_ == kSegmentHeaderBytes; }

  /// Writes the batch and, if asked, syncs it and everything before it. Returns where it lies.
  Result<std::uint64_t> Write(BatchBuilder* batch, bool sync);
  /// Syncs what is not synced yet.
  Status Sync();
  /// Notes durably that the torn end is marked in the log itself.
  Status ClearTornNote();
  /// Sets Note::relaxed_in_boot, durably. No torn end is noted.
  Status NoteRelaxed(std::uint64_t boot);

  [[nodiscard]] const std::shared_ptr<Segment>& segment() const { return segment_; }
  [[nodiscard]] bool all_synced() const { return synced_through_ + 1 == next_batch_; }

 private:
  Result<File> TakeFile(std::uint64_t state_bytes, std::uint64_t body_bytes);
  Status BeginSegment(std::uint64_t state_bytes, std::uint64_t body_bytes);

  const std::shared_ptr<Directory> directory_;
  SegmentPool& pool_;
  SyncedNote note_;
  const Incarnation incarnation_;
  const std::function<void()> on_step_;

  std::uint32_t format_ = kFormatVersionMin;
  std::shared_ptr<Segment> segment_;
  std::uint64_t position_ = 0;
  std::uint64_t next_batch_;
  std::uint64_t synced_through_;
  bool lacks_file_ = false;
};

}  // namespace ringfort::wal
