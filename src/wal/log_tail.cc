// Writing batches and going over to the next segment.
#include "wal/log_tail.h"

#include <algorithm>
#include <filesystem>
#include <random>
#include <utility>

#include "base/check.h"

namespace ringfort::wal {

LogTail::LogTail(std::shared_ptr<Directory> directory, SegmentPool& pool, SyncedNote note,
                 const Incarnation& incarnation, std::uint64_t next_batch,
                 std::function<void()> on_step)
    : directory_(std::move(directory)),
      pool_(pool),
      note_(std::move(note)),
      incarnation_(incarnation),
      on_step_(std::move(on_step)),
      next_batch_(next_batch),
      synced_through_(next_batch - 1) {}

void LogTail::Resume(std::shared_ptr<Segment> segment, std::uint64_t offset) {
  segment_ = std::move(segment);
  position_ = offset;
  SetFormat(segment_->header.format);
}

Status LogTail::MakeRoom(std::uint64_t body_bytes,
                         const std::function<std::uint64_t()>& state_bytes) {
  lacks_file_ = false;
  std::uint64_t needed = kBatchHeaderBytes + body_bytes;
  if (segment_ != nullptr) {
    if (at_segment_start()) needed += state_bytes();
    const bool fits = position_ + needed <= segment_->header.segment_bytes;
    if (fits && !has_old_format()) return Status::Ok();
    // So at most one segment, the last, is ever not synced.
    if (Status status = Sync(); !status.ok()) return status;
    on_step_();
  }
  return BeginSegment(state_bytes(), body_bytes);
}

Result<File> LogTail::TakeFile(std::uint64_t state_bytes, std::uint64_t body_bytes) {
  const auto take = [&](std::uint64_t room) {
    const std::uint64_t bytes = kSegmentHeaderBytes + kBatchHeaderBytes + state_bytes + room;
    return pool_.Take(RoundUpToBlock(bytes));
  };
  // The states of thousands of replicas may fill a small segment: each batch would begin another.
  if (state_bytes / 2 > body_bytes) {
    if (Result<File> file = take(state_bytes / 2); file.status().code() != Code::kDiskFull)
      return file;
  }
  return take(body_bytes);
}

Status LogTail::BeginSegment(std::uint64_t state_bytes, std::uint64_t body_bytes) {
  Result<File> file = TakeFile(state_bytes, body_bytes);
  lacks_file_ = file.status().code() == Code::kDiskFull;
  if (!file.ok()) return file.status();
  on_step_();
  const Result<std::uint64_t> size = file->size_bytes();
  if (!size.ok()) return size.status();
  SegmentHeader header;
  header.format = format_;
  header.incarnation = incarnation_;
  header.sequence = segment_ == nullptr ? 1 : segment_->header.sequence + 1;
  header.first_batch = next_batch_;
  header.segment_bytes = *size;
  if (format_ >= kSaltedFormat) {
    std::random_device device;
    header.salt = std::uniform_int_distribution<std::uint64_t>()(device);
  }
  std::string blocks = EncodeSegmentHeader(header);
  blocks.resize(RoundUpToBlock(blocks.size()));
  // The header lasts before the file gets its name, so a file of that name has a good header.
  if (Status status = file->WriteAt(0, blocks); !status.ok()) return status;
  if (Status status = file->Sync(); !status.ok()) return status;
  on_step_();
  const std::string spare = std::filesystem::path(file->path()).filename().string();
  const std::string name = SegmentName(header.sequence);
  if (Status status = directory_->Rename(spare, name); !status.ok()) return status;
  if (Status status = directory_->Sync(); !status.ok()) return status;
  on_step_();
  file->set_path(directory_->PathOf(name));
  segment_ = std::make_shared<Segment>(std::move(*file), header);
  position_ = kSegmentHeaderBytes;
  return Status::Ok();
}

Result<std::uint64_t> LogTail::Write(BatchBuilder* batch, bool sync) {
  BatchHeader header;
  header.segment = segment_->header.sequence;
  header.number = next_batch_;
  header.synced_through = synced_through_;
  const std::uint64_t end = position_ + batch->size_bytes();
  RF_CHECK(end <= segment_->header.segment_bytes);
  // A block that no write has reached yet is written whole, or the kernel would read it first.
  std::uint64_t zeros_end = end + kTerminatorBytes;
  if (zeros_end > RoundUpToBlock(position_ + kTerminatorBytes))
    zeros_end = RoundUpToBlock(zeros_end);
  const std::uint64_t zeros = std::min(zeros_end, segment_->header.segment_bytes) - end;
  Status written = segment_->file.WriteAt(position_, batch->Seal(header, zeros));
  if (!written.ok()) return note_.NoteFailure(written);  // No sync will follow.
  const std::uint64_t offset = std::exchange(position_, end);
  ++next_batch_;
  if (sync) {
    if (Status synced = Sync(); !synced.ok()) return synced;
  }
  return offset;
}

Status LogTail::Sync() {
  if (all_synced()) return Status::Ok();
  if (Status status = segment_->file.Sync(); !status.ok()) return note_.NoteFailure(status);
  synced_through_ = next_batch_ - 1;
  Note note = note_.note();
  note.synced_through = synced_through_;
  return note_.Write(note, /*sync=*/false);
}

Status LogTail::ClearTornNote() {
  return note_.Write({incarnation_, synced_through_, false}, /*sync=*/true);
}

Status LogTail::NoteRelaxed(std::uint64_t boot) {
  return note_.WriteTwice({incarnation_, synced_through_, false, boot});
}

}  // namespace ringfort::wal
