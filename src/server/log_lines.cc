#include "server/log_lines.h"

#include <fcntl.h>
#include <unistd.h>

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
      std::string lines = std::exchange(waiting, {});
      if (dropped_unsaid > 0) {
        const std::string said =
            std::to_string(dropped_unsaid) + " log lines were dropped: nobody read the log";
        lines += json_node ? JsonLine(*json_node, google::GLOG_WARNING,
                                      std::chrono::duration_cast<std::chrono::microseconds>(
                                          std::chrono::system_clock::now().time_since_epoch()),
                                      "", said)
                           : said + "\n";
        dropped_unsaid = 0;
      }
      writing = true;
      const bool reopens = std::exchange(reopen, false);
      lock.unlock();
      // One that cannot be opened now is still written to where it is.
      if (const int file = reopens ? OpenLog(path) : -1; file >= 0) {
        ::close(std::exchange(descriptor, file));
      }
      WriteAll(descriptor, lines);  // Where it fails, whoever read it is gone.
      lock.lock();
      writing = false;
      changed.notify_all();
    }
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
