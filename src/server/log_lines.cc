#include "server/log_lines.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <format>
#include <mutex>
#include <optional>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include <google/protobuf/stubs/logging.h>
#include <nlohmann/json.hpp>

#include "base/descriptors.h"

namespace ringfort::server {
namespace {

constexpr std::chrono::milliseconds kFlushMax{500};

std::string JsonLine(std::uint32_t node, google::LogSeverity severity,
                     std::chrono::microseconds since_1970, const std::string& at,
                     const std::string& message) {
  constexpr std::array kLevels{"info", "warning", "error", "fatal"};
  const nlohmann::ordered_json line = {
      {"time",
       std::format("{:%FT%TZ}", std::chrono::sys_time<std::chrono::microseconds>(since_1970))},
      {"level", kLevels.at(static_cast<std::size_t>(severity))},
      {"node", node},
      {"message", message},
      {"at", at}};
  // Bytes that are no UTF-8 may come from anywhere.
  return line.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace) + "\n";
}

/// -1: errno says why.
int OpenLog(const std::string& path) {
  return ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
}

/// glog writes to nothing but its sinks.
void SilenceGlog() {
  constexpr int kNone = google::NUM_SEVERITIES;
  FLAGS_logtostderr = false;
  FLAGS_stderrthreshold = kNone;
  for (int severity = 0; severity < kNone; ++severity) google::SetLogDestination(severity, "");
}

}  // namespace

struct LogLines::Queue {
  explicit Queue(int to) : descriptor(to) {}

  void Run() {
    std::unique_lock lock(mutex);
    while (true) {
      changed.wait(lock, [this] { return stopping || !waiting.empty(); });
      if (waiting.empty()) return;
      const std::string lines = std::exchange(waiting, {});
      const std::uint64_t unsaid = std::exchange(dropped_unsaid, 0);
      const std::string gap = unsaid > 0 ? GapLine(unsaid) : "";
      writing = true;
      const bool reopens = std::exchange(reopen, false);
      const bool is_file = !path.empty();
      lock.unlock();
      // One that cannot be opened now is still written to where it is.
      if (const int file = reopens ? OpenLog(path) : -1; file >= 0) {
        ::close(std::exchange(descriptor, file));
      }
      const bool is_written = WriteAll(descriptor, lines + gap);
      // The file's disk may be why the node ends. Without a file, whoever read the log is gone.
      if (!is_written && is_file) WriteLastWords(lines);
      lock.lock();
      if (!is_written) {
        const auto lost = static_cast<std::uint64_t>(std::ranges::count(lines, '\n'));
        dropped += lost;
        dropped_unsaid += unsaid + lost;
      }
      writing = false;
      changed.notify_all();
    }
  }

  /// With mutex.
  [[nodiscard]] std::string GapLine(std::uint64_t lines) const {
    const std::string said = std::to_string(lines) + " log lines were dropped: " +
                             (path.empty() ? "nobody read the log" : "the file did not take them");
    const auto now = std::chrono::duration_cast<std::chrono::microseconds>(
        std::chrono::system_clock::now().time_since_epoch());
    return json_node ? JsonLine(*json_node, google::GLOG_WARNING, now, "", said) : said + "\n";
  }

  /// Of the thread, but before the first line.
  int descriptor;
  std::mutex mutex;
  std::condition_variable changed;
  // With mutex.
  /// Empty: the descriptor is somebody else's.
  std::string path;
  bool reopen = false;
  std::string waiting;
  /// None: plain text.
  std::optional<std::uint32_t> json_node;
  std::uint64_t dropped = 0;
  std::uint64_t dropped_unsaid = 0;
  bool writing = false;
  bool stopping = false;
};

std::shared_ptr<LogLines::Queue>& LogLines::Current() {
  // Never destroyed: a thread may flush while the process ends.
  static auto& current = *new std::shared_ptr<Queue>();
  return current;
}

LogLines::LogLines(int descriptor) : queue_(std::make_shared<Queue>(descriptor)) {
  SilenceGlog();
  Current() = queue_;
  google::AddLogSink(this);
  // Protobuf would write a line to the standard error for each malformed text of a peer, and wait
  // for who reads it. Whoever decodes counts it.
  google::protobuf::SetLogHandler(nullptr);
  std::thread([queue = queue_] { queue->Run(); }).detach();
}

LogLines::~LogLines() {
  google::RemoveLogSink(this);
  Flush();
  const std::lock_guard lock(queue_->mutex);
  queue_->stopping = true;
  queue_->changed.notify_all();
}

void LogLines::Flush() {
  Queue* const queue = Current().get();
  if (queue == nullptr) return;
  std::unique_lock lock(queue->mutex);
  queue->changed.wait_for(lock, kFlushMax,
                          [queue] { return queue->waiting.empty() && !queue->writing; });
}

Status LogLines::WriteTo(const std::string& path) {
  const int file = OpenLog(path);
  if (file < 0) {
    return {Code::kIoError, path + ": " + std::system_category().message(errno) +
                                " (let this user write there, or choose another file)"};
  }
  Flush();
  const std::lock_guard lock(queue_->mutex);
  queue_->path = path;
  queue_->descriptor = file;
  return Status::Ok();
}

bool LogLines::Reopen() {
  Queue* const queue = Current().get();
  if (queue == nullptr) return false;
  const std::lock_guard lock(queue->mutex);
  queue->reopen = !queue->path.empty();
  return queue->reopen;
}

void LogLines::WriteJson(std::uint32_t node) {
  const std::lock_guard lock(queue_->mutex);
  queue_->json_node = node;
}

std::uint64_t LogLines::dropped() const {
  const std::lock_guard lock(queue_->mutex);
  return queue_->dropped;
}

void LogLines::send(google::LogSeverity severity, const char* /*full_filename*/,
                    const char* base_filename, int line, const google::LogMessageTime& time,
                    const char* message, std::size_t message_bytes) {
  std::optional<std::uint32_t> json_node;
  {
    const std::lock_guard lock(queue_->mutex);
    json_node = queue_->json_node;
  }
  const std::string text =
      json_node ? JsonLine(*json_node, severity,
                           std::chrono::seconds(time.timestamp()) +
                               std::chrono::microseconds(time.usec()),
                           std::string(base_filename) + ":" + std::to_string(line),
                           std::string(message, message_bytes))
                : ToString(severity, base_filename, line, time, message, message_bytes) + "\n";
  const std::lock_guard lock(queue_->mutex);
  if (queue_->waiting.size() + text.size() > kWaitingBytesMax) {
    ++queue_->dropped;
    ++queue_->dropped_unsaid;
    return;
  }
  queue_->waiting += text;
  queue_->changed.notify_all();
}

}  // namespace ringfort::server
