// The helper's loop: retire what the log gave up, then see that one spare is ready.
#include "wal/segment_pool.h"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <utility>

#include "base/thread_start.h"

namespace ringfort::wal {
namespace {

/// Zeros are written and synced in pieces, so that the log's own syncs never wait behind much.
/// While the log waits for the file, only the last piece is synced.
constexpr std::uint64_t kFillChunkBytes = 1 << 20;
/// How often to look whether the last reader of a retired segment has let go of it.
constexpr std::chrono::milliseconds kReaderPoll{5};
/// How long a log without room waits for that, before it ends.
constexpr std::chrono::seconds kReaderWaitMax{1};
/// How long after a failure a file is made ahead, or retired, again.
constexpr std::chrono::seconds kFillPause{1};
constexpr std::chrono::seconds kRetireAtCloseMax{1};

std::uint64_t SpareNumber(std::string_view name) {
  name.remove_prefix(kSparePrefix.size());
  std::uint64_t number = 0;
  std::from_chars(name.data(), name.data() + name.size(), number);
  return number;
}

}  // namespace

SegmentPool::SegmentPool(std::shared_ptr<Directory> directory, Disk& disk,
                         std::uint64_t segment_bytes, std::vector<std::string> spares)
    : directory_(std::move(directory)), disk_(disk), segment_bytes_(segment_bytes) {
  for (const std::string& name : spares) {
    next_spare_ = std::max(next_spare_, SpareNumber(name) + 1);
    std::uint64_t bytes = 0;
    Result<File> file = File::Open(directory_->PathOf(name), /*writable=*/true, disk_);
    if (file.ok()) {
      const Result<std::uint64_t> size = file->size_bytes();
      if (size.ok()) bytes = *size;
    }
    if (bytes == segment_bytes_ && spares_.size() < kSparesMax) {
      spares_.push_back(*std::move(file));
    } else {
      retired_.push_back({name, bytes, {}});
    }
  }
  helper_ = std::thread([this] {
    StartThread("log-files");
    Run();
  });
}

SegmentPool::~SegmentPool() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_helper_.notify_one();
  helper_.join();
}

Result<File> SegmentPool::Take(std::uint64_t bytes_min) {
  File taken;
  {
    std::unique_lock lock(mutex_);
    if (!retire_failure_.ok()) return retire_failure_;
    if (bytes_min > segment_bytes_ || spares_.empty()) {
      wanted_bytes_ = std::max(bytes_min, segment_bytes_);
      fill_failure_ = Status::Ok();
      retire_again_ = {};
      wanted_at_ = std::chrono::steady_clock::now();
      wake_helper_.notify_one();
      wake_taker_.wait(lock, [this] { return wanted_bytes_ == 0; });
      if (!fill_failure_.ok()) return fill_failure_;
    }
    taken = std::move(spares_.front());
    spares_.pop_front();
  }
  wake_helper_.notify_one();
  return taken;
}

bool SegmentPool::is_exhausted() const {
  const std::lock_guard lock(mutex_);
  return spares_.empty() && !fill_failure_.ok();
}

void SegmentPool::Retire(std::shared_ptr<Segment> segment) {
  const std::lock_guard lock(mutex_);
  retired_.push_back({SegmentName(segment->header.sequence), segment->header.segment_bytes,
                      std::weak_ptr<Segment>(segment)});
  segment.reset();
  wake_helper_.notify_one();
}

bool SegmentPool::MayFill() const {
  return fill_failure_.ok() || std::chrono::steady_clock::now() >= fill_again_;
}

bool SegmentPool::MayRetire() const {
  return !retired_.empty() && retire_failure_.ok() && retired_.front().readers.expired() &&
         std::chrono::steady_clock::now() >= retire_again_;
}

bool SegmentPool::IsRoomAboutToCome() const {
  const auto now = std::chrono::steady_clock::now();
  return fill_failure_.code() == Code::kDiskFull && !retired_.empty() && retire_failure_.ok() &&
         now >= retire_again_ && now < wanted_at_ + kReaderWaitMax;
}

void SegmentPool::Run() {
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    if (MayRetire()) {
      RetireOne(lock);
    } else if (wanted_bytes_ != 0 || (spares_.empty() && MayFill())) {
      FillOne(lock);
    } else if (!retired_.empty() && retire_failure_.ok()) {
      wake_helper_.wait_for(lock, kReaderPoll);
    } else if (spares_.empty()) {
      wake_helper_.wait_until(lock, fill_again_);
    } else {
      wake_helper_.wait(lock);
    }
  }
  // The next start would read them.
  const auto end = std::chrono::steady_clock::now() + kRetireAtCloseMax;
  while (MayRetire() && std::chrono::steady_clock::now() < end) RetireOne(lock);
}

void SegmentPool::FillOne(std::unique_lock<std::mutex>& lock) {
  const std::uint64_t wanted = wanted_bytes_;
  if (wanted == segment_bytes_ && !spares_.empty()) {
    // A retired segment came in time, perhaps after a fill that had failed.
    fill_failure_ = Status::Ok();
    wanted_bytes_ = 0;
    wake_taker_.notify_one();
    return;
  }
  const std::string name = NextSpareName();
  lock.unlock();
  const std::uint64_t bytes = std::max(wanted, segment_bytes_);
  // Ahead of time only where others, whose writes cannot wait, have as much again.
  Result<File> filled = Fill(name, bytes, wanted == 0 ? bytes : 0);
  lock.lock();
  fill_failure_ = filled.status();
  // A Take that came meanwhile and wants a larger file is served by the next turn.
  const bool serves_taker = wanted_bytes_ != 0 && wanted_bytes_ <= std::max(wanted, segment_bytes_);
  if (filled.ok() && serves_taker) {
    spares_.push_front(*std::move(filled));
  } else if (filled.ok()) {
    spares_.push_back(*std::move(filled));
  } else {
    fill_again_ = std::chrono::steady_clock::now() + kFillPause;
    if (wanted != 0 && IsRoomAboutToCome()) {
      wake_helper_.wait_for(lock, kReaderPoll);
      return;
    }
  }
  // Where a fill ahead of time failed, a Take that came meanwhile still gets its own try.
  if (fill_failure_.ok() ? serves_taker : wanted != 0) {
    wanted_bytes_ = 0;
    wake_taker_.notify_one();
  }
}

void SegmentPool::RetireOne(std::unique_lock<std::mutex>& lock) {
  const Retired retired = retired_.front();
  const std::size_t spares = spares_.size();
  const std::string name = NextSpareName();
  lock.unlock();
  const bool has_room = directory_->free_bytes() >= kSparesMax * segment_bytes_;
  // What somebody else has removed is done with.
  const bool is_there = directory_->MayHave(retired.name);
  bool keep = is_there && retired.bytes == segment_bytes_ &&
              spares < (has_room ? kSparesMax : kSparesWhenFullMax);
  Status status = keep ? directory_->Rename(retired.name, name) : Status::Ok();
  // A new name may need a block. To remove the file makes room.
  if (status.code() == Code::kDiskFull) keep = false;
  if (is_there && !keep) status = directory_->Remove(retired.name);
  const bool waits_for_room = status.code() == Code::kDiskFull;
  // One at a time: a log never shows a gap because a later file's removal lasted and an earlier's
  // not.
  if (status.ok()) status = directory_->Sync();
  Result<File> spare = keep && status.ok()
                           ? File::Open(directory_->PathOf(name), /*writable=*/true, disk_)
                           : Result<File>(Status(Code::kNotFound, "it is not kept"));
  // What cannot be held open is none.
  if (keep && status.ok() && !spare.ok()) directory_->Remove(name).IgnoreError();
  lock.lock();
  if (!status.ok()) {
    // It stays the next to go: a later segment must not leave before it.
    retire_again_ = std::chrono::steady_clock::now() + kFillPause;
    if (!waits_for_room) retire_failure_ = std::move(status);
    return;
  }
  retired_.pop_front();
  if (spare.ok()) spares_.push_back(*std::move(spare));
}

Result<File> SegmentPool::Fill(const std::string& spare, std::uint64_t bytes,
                               std::uint64_t beside_bytes) {
  const std::string filling(kFillingName);
  if (directory_->free_bytes() < bytes + beside_bytes) {
    return IoError("make", directory_->PathOf(spare), ENOSPC);
  }
  Result<File> file = File::Create(directory_->PathOf(filling), disk_);
  if (!file.ok()) return file.status();
  const std::string zeros(std::min(kFillChunkBytes, bytes), '\0');
  bool is_awaited = false;  // Then the log syncs nothing, and each sync here keeps it waiting.
  for (std::uint64_t offset = 0; offset < bytes; offset += zeros.size()) {
    const std::uint64_t count = std::min<std::uint64_t>(zeros.size(), bytes - offset);
    Status status = file->WriteAt(offset, std::string_view(zeros).substr(0, count));
    if (status.ok() && (!is_awaited || offset + count == bytes)) status = file->Sync();
    if (!status.ok()) {
      // Gives the space back; the write's own error is the one that counts.
      directory_->Remove(filling).IgnoreError();
      return status;
    }
    const std::lock_guard lock(mutex_);
    if (stopping_) return Status(Code::kCancelled, "the log is being closed");
    is_awaited = wanted_bytes_ != 0;
  }
  if (Status status = directory_->Rename(filling, spare); !status.ok()) {
    directory_->Remove(filling).IgnoreError();  // Else the next try would find no room.
    return status;
  }
  if (Status status = directory_->Sync(); !status.ok()) {
    directory_->Remove(spare).IgnoreError();  // Else each try would leave one.
    return status;
  }
  file->set_path(directory_->PathOf(spare));
  return file;
}

std::string SegmentPool::NextSpareName() {
  return std::string(kSparePrefix) + std::to_string(next_spare_++);
}

}  // namespace ringfort::wal
