#include "rocks/info_log.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <utility>

#include "base/thread_start.h"

namespace ringfort::rocks {
namespace {

constexpr std::size_t kFileBytesMax = std::size_t{16} << 20;
constexpr std::size_t kLineBytesMax = 4096;
constexpr std::size_t kWaitingBytesMax = std::size_t{1} << 20;

/// In UTC, to the microsecond.
std::size_t PrintTime(char* to, std::size_t size) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto micros = std::chrono::duration_cast<std::chrono::microseconds>(now).count();
  const std::time_t seconds = micros / 1'000'000;
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  const std::size_t date = std::strftime(to, size, "%Y/%m/%d-%H:%M:%S", &parts);
  return date + static_cast<std::size_t>(std::snprintf(to + date, size - date, ".%06d ",
                                                       static_cast<int>(micros % 1'000'000)));
}

}  // namespace

InfoLog::InfoLog(const std::string& dir) : path_(dir + "/LOG") {
  Begin();
  writer_ = std::thread([this] {
    StartThread("rocks-log");
    WriteUntilStopped();
  });
}

InfoLog::~InfoLog() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  writer_.join();
  if (file_ >= 0) ::close(file_);
}

void InfoLog::Begin() {
  if (file_ >= 0) ::close(file_);
  std::rename(path_.c_str(), (path_ + ".old").c_str());  // There may be none.
  file_ = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC, 0600);
  bytes_ = 0;
}

void InfoLog::Logv(const char* format, std::va_list arguments) {
  std::array<char, kLineBytesMax> line;
  std::size_t size = PrintTime(line.data(), line.size());
  const int printed = std::vsnprintf(line.data() + size, line.size() - size, format, arguments);
  if (printed < 0) return;
  size = std::min(size + static_cast<std::size_t>(printed), line.size() - 2);
  if (line[size - 1] != '\n') line[size++] = '\n';

  const std::lock_guard lock(mutex_);
  if (waiting_.size() >= kWaitingBytesMax) return;
  waiting_.append(line.data(), size);
  changed_.notify_one();
}

void InfoLog::WriteUntilStopped() {
  while (true) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
    const std::string lines = std::exchange(waiting_, {});
    lock.unlock();
    if (lines.empty()) return;
    if (bytes_ > kFileBytesMax) Begin();
    const ssize_t written = file_ < 0 ? 0 : ::write(file_, lines.data(), lines.size());
    if (written > 0) bytes_ += static_cast<std::size_t>(written);
  }
}

}  // namespace ringfort::rocks
