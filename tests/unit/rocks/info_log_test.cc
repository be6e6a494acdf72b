// RocksDB's log lines on a disk without room, or one that stands still.
#include "rocks/info_log.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <future>
#include <iterator>
#include <memory>
#include <string>

#include "tests/unit/rocks/await.h"
#include "tests/unit/rocks/scratch_dir.h"

namespace ringfort::rocks {
namespace {

constexpr std::chrono::seconds kPatience{30};

/// No file of this process grows above `bytes` while this lives: a write fails, as on a full disk.
class SmallFiles {
 public:
  explicit SmallFiles(rlim_t bytes) : handler_(std::signal(SIGXFSZ, [](int) { ++failed_writes; })) {
    ::getrlimit(RLIMIT_FSIZE, &before_);
    const rlimit small{.rlim_cur = bytes, .rlim_max = before_.rlim_max};
    ::setrlimit(RLIMIT_FSIZE, &small);
  }
  ~SmallFiles() {
    ::setrlimit(RLIMIT_FSIZE, &before_);
    std::signal(SIGXFSZ, handler_);
  }
  SmallFiles(const SmallFiles&) = delete;
  SmallFiles& operator=(const SmallFiles&) = delete;

  static inline std::atomic<int> failed_writes{0};

 private:
  void (*const handler_)(int);
  rlimit before_{};
};

std::string Contents(const std::string& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

bool Comes(const std::string& line, const ScratchDir& scratch) {
  return Await([&] { return Contents(scratch.data() + "/LOG").find(line) != std::string::npos; },
               kPatience);
}

TEST(InfoLog, ALineWithoutRoomIsDroppedAndTheNextOnesAreWritten) {
  const ScratchDir scratch;
  std::filesystem::create_directories(scratch.data());
  InfoLog log(scratch.data());
  rocksdb::Info(&log, "first %d", 1);
  EXPECT_TRUE(Comes("first 1\n", scratch));
  for (int i = 0; i < 100; ++i) {
    const SmallFiles full(0);
    const int before = SmallFiles::failed_writes;
    rocksdb::Info(&log, "lost %d", i);
    ASSERT_TRUE(Await([&] { return SmallFiles::failed_writes > before; }, kPatience));
  }
  rocksdb::Info(&log, "last %d", 2);
  EXPECT_TRUE(Comes("last 2\n", scratch));
  EXPECT_THAT(Contents(scratch.data() + "/LOG"), testing::Not(testing::HasSubstr("lost")));
}

// The run: a loop begins a flush, RocksDB says so, and the node's heartbeats wait for the disk.
TEST(InfoLog, NobodyWaitsForAFileThatTakesNothing) {
  const ScratchDir scratch;
  const std::string path = scratch.data() + "/LOG";
  std::filesystem::create_directories(path + ".old/x");  // So LOG keeps its name.
  ASSERT_EQ(::mkfifo(path.c_str(), 0600), 0);
  const int unread = ::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  auto log = std::make_unique<InfoLog>(scratch.data());
  auto logged = std::async(std::launch::async, [&log] {
    for (int i = 0; i < 10'000; ++i) rocksdb::Info(log.get(), "%1000d", i);
  });
  EXPECT_EQ(logged.wait_for(kPatience), std::future_status::ready);
  auto read = std::async(std::launch::async, [&path] { return Contents(path).size(); });
  logged.get();
  log.reset();
  EXPECT_LT(read.get(), std::size_t{3} << 20) << "the others were dropped";
  ::close(unread);
}

TEST(InfoLog, OfTheLastStartIsKept) {
  const ScratchDir scratch;
  std::filesystem::create_directories(scratch.data());
  for (const char* line : {"start 1", "start 2"}) {
    InfoLog log(scratch.data());
    rocksdb::Info(&log, "%s", line);
  }
  EXPECT_NE(Contents(scratch.data() + "/LOG").find("start 2"), std::string::npos);
  EXPECT_NE(Contents(scratch.data() + "/LOG.old").find("start 1"), std::string::npos);
}

// RocksDB's own logger aborted the process at the second line after one that had no room.
TEST(InfoLog, IsTheOneThatAStoreUses) {
  const ScratchDir scratch;
  const auto store = RocksStore::Open(scratch.options());
  ASSERT_TRUE(store.ok()) << store.status().ToString();
  EXPECT_TRUE(Comes("RocksDB version", scratch));
  // Its own has the thread's number behind the time.
  EXPECT_THAT(Contents(scratch.data() + "/LOG"),
              testing::ContainsRegex("\\.[0-9]{6} RocksDB version"));
}

}  // namespace
}  // namespace ringfort::rocks
