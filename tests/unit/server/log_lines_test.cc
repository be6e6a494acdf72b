// The log of a node that somebody reads, and of one that nobody reads.
#include "server/log_lines.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <fstream>
#include <functional>
#include <iterator>
#include <string>

#include "ringfort/client.pb.h"

namespace ringfort::server {
namespace {

using testing::EndsWith;
using testing::HasSubstr;

class LogLinesTest : public testing::Test {
 protected:
  LogLinesTest() { EXPECT_EQ(::pipe2(ends_.data(), O_CLOEXEC), 0); }
  ~LogLinesTest() override {
    for (const int end : ends_) {
      if (end >= 0) ::close(end);
    }
  }
  /// All that is there.
  std::string Read() const {
    std::string all;
    std::array<char, 65536> bytes{};
    ::fcntl(ends_[0], F_SETFL, O_NONBLOCK);
    for (ssize_t got = 0; (got = ::read(ends_[0], bytes.data(), bytes.size())) > 0;) {
      all.append(bytes.data(), static_cast<std::size_t>(got));
    }
    return all;
  }
  /// Flush() does not wait long for a writer that is late.
  std::string ReadUntil(const std::string& text) const {
    std::string all;
    Await([&] { return (all += Read()).find(text) != std::string::npos; });
    return all;
  }
  /// Not by LOG: in a program that has not begun glog, that also writes to standard error itself.
  static void Say(google::LogSink& log, const std::string& line) {
    log.send(google::GLOG_ERROR, "", "here", 1, google::LogMessageTime(), line.data(), line.size());
  }
  static void Await(const std::function<bool()>& holds) {
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    do {
      LogLines::Flush();
    } while (!holds() && std::chrono::steady_clock::now() < end);
  }

  std::array<int, 2> ends_{-1, -1};
};

TEST_F(LogLinesTest, WritesWhatGlogIsTold) {
  LogLines log(ends_[1]);
  LOG(INFO) << "hello";
  const std::string read = ReadUntil("\n");
  EXPECT_THAT(read, HasSubstr("log_lines_test.cc"));
  EXPECT_THAT(read, EndsWith("] hello\n"));
  EXPECT_EQ(log.dropped(), 0U);
}

TEST_F(LogLinesTest, WritesAnObjectALine) {
  LogLines log(ends_[1]);
  log.WriteJson(7);
  LOG(WARNING) << "a \"name\"\nof \xff";
  EXPECT_THAT(
      ReadUntil("\n"),
      testing::MatchesRegex("\\{\"time\":\"20[-0-9]+T[0-9:]+\\.[0-9]+Z\",\"level\":\"warning\","
                            "\"node\":7,\"message\":\"a \\\\\"name\\\\\"\\\\nof \xef\xbf\xbd\","
                            "\"at\":\"log_lines_test.cc:[0-9]+\"\\}\n"));
}

TEST_F(LogLinesTest, GoesToAFileThatMayBeMovedAway) {
  const std::string path = testing::TempDir() + "log_lines_" + std::to_string(::getpid());
  const auto read = [](const std::string& from) {
    std::ifstream file(from);
    return std::string(std::istreambuf_iterator<char>(file), {});
  };
  {
    LogLines log(ends_[1]);
    EXPECT_FALSE(LogLines::Reopen()) << "there is no file";
    EXPECT_EQ(log.WriteTo("/no/such/directory/log").code(), Code::kIoError);
    ASSERT_TRUE(log.WriteTo(path).ok());
    LOG(INFO) << "one";
    Await([&] { return read(path).ends_with("one\n"); });
    ASSERT_EQ(std::rename(path.c_str(), (path + ".1").c_str()), 0);
    LOG(INFO) << "two";
    Await([&] { return read(path + ".1").ends_with("two\n"); });
    EXPECT_TRUE(LogLines::Reopen());
    LOG(INFO) << "three";
    Await([&] { return read(path).ends_with("three\n"); });
  }
  EXPECT_THAT(read(path + ".1"), testing::ContainsRegex("\\] one\n.*\\] two\n$"));
  EXPECT_THAT(read(path), EndsWith("] three\n"));
  EXPECT_EQ(Read(), "");
  std::remove(path.c_str());
  std::remove((path + ".1").c_str());
}

// The run: the file lies on the disk that fails, and the node ends without a word.
TEST_F(LogLinesTest, WhatTheFileDoesNotTakeGoesToStandardErrorAndIsCounted) {
  LogLines log(ends_[1]);
  ASSERT_TRUE(log.WriteTo("/dev/full").ok());
  testing::internal::CaptureStderr();
  Say(log, "the node stops");
  Await([&] { return log.dropped() == 1; });
  EXPECT_THAT(testing::internal::GetCapturedStderr(), EndsWith("] the node stops\n"));
  EXPECT_EQ(log.dropped(), 1U);
}

TEST_F(LogLinesTest, AStandardErrorThatNobodyReadsDoesNotHoldUpTheFile) {
  LogLines log(ends_[1]);
  ASSERT_TRUE(log.WriteTo("/dev/full").ok());
  ASSERT_GT(::fcntl(ends_[1], F_SETPIPE_SZ, 4096), 0);
  const int before = ::dup(STDERR_FILENO);
  ::dup2(ends_[1], STDERR_FILENO);
  Say(log, std::string(20'000, 'x'));
  Await([&] { return log.dropped() == 1; });
  ::dup2(before, STDERR_FILENO);
  ::close(before);
  EXPECT_EQ(log.dropped(), 1U);
}

TEST_F(LogLinesTest, ProtobufIsSilent) {
  LogLines log(ends_[1]);
  testing::internal::CaptureStderr();
  proto::Hello hello;
  EXPECT_FALSE(hello.ParseFromString("\x12\x02\xff\xff"));  // A field 2 that is no UTF-8.
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "");
}

TEST_F(LogLinesTest, WhatNobodyReadsIsDroppedAndCountedAndSaid) {
  LogLines log(ends_[1]);
  const std::string kilobyte(1000, 'x');
  for (int i = 0; i < 4000; ++i) LOG(INFO) << kilobyte;  // It returns.
  // Besides what waits, as much may be on its way to the pipe.
  EXPECT_GT(log.dropped(), 1500U);
  EXPECT_LT(log.dropped(), 3500U);
  std::string read;
  // All that were not dropped: the writer may have said so between them.
  Await([&] {
    read += Read();
    return std::ranges::count(read, 'x') / 1000 + log.dropped() >= 4000 &&
           read.contains("nobody read");
  });
  EXPECT_THAT(read, HasSubstr("log lines were dropped: nobody read the log"));
  LOG(INFO) << "and again";
  EXPECT_THAT(ReadUntil("and again\n"), EndsWith("] and again\n"));
}

}  // namespace
}  // namespace ringfort::server
