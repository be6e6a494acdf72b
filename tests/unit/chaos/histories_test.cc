#include "tools/chaos/histories.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/unit/chaos/with_folder.h"
#include "tools/chaos/judge.h"

namespace ringfort::chaos {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;
using verify::Outcome;
using verify::RegisterOp;

class HistoriesTest : public WithFolder {
 protected:
  Result<Histories> Load(const std::string& lines) {
    std::ofstream(dir_ / "history.jsonl") << lines;
    return LoadHistories(dir_);
  }
  std::string WhyNot(const std::string& line) { return Load(line + "\n").status().message(); }
};

TEST_F(HistoriesTest, BytesThatAreNoTextAreSavedAndFoundWrong) {
  Histories histories;
  histories.registers = {{.op = RegisterOp::kGet,
                          .key = "k",
                          .value = "\xb1-7",
                          .found = true,
                          .outcome = Outcome::kDone,
                          .start_ns = 1,
                          .end_ns = 2}};
  ASSERT_TRUE(SaveHistories(histories, dir_).ok());
  EXPECT_THAT(Judge(*LoadHistories(dir_)), SizeIs(1));
}

TEST_F(HistoriesTest, ComeBackAsTheyWere) {
  Histories histories;
  histories.registers = {{.client = 1,
                          .op = RegisterOp::kPut,
                          .key = "k",
                          .value = "a",
                          .outcome = Outcome::kDone,
                          .start_ns = 1,
                          .end_ns = 2},
                         {.client = 2,
                          .op = RegisterOp::kGet,
                          .key = "k",
                          .value = "a",
                          .found = true,
                          .outcome = Outcome::kDone,
                          .start_ns = 3,
                          .end_ns = 4},
                         {.client = 2,
                          .op = RegisterOp::kCompareAndSet,
                          .key = "k",
                          .value = "b",
                          .expected = "a",
                          .found = false,
                          .outcome = Outcome::kDone,
                          .start_ns = 5,
                          .end_ns = 6},
                         {.client = 2,
                          .op = RegisterOp::kDelete,
                          .key = "k",
                          .outcome = Outcome::kUnknown,
                          .start_ns = 7,
                          .end_ns = 8}};
  histories.lists = {{.client = 3,
                      .key = "l",
                      .read = std::vector<std::uint64_t>{1, 2},
                      .appended = 3,
                      .outcome = Outcome::kDone,
                      .start_ns = 1,
                      .end_ns = 9}};
  histories.scans = {
      {.shard_key = "s",
       .steps =
           {{.sort_key = "a", .value = "1", .outcome = Outcome::kDone, .start_ns = 1, .end_ns = 2}},
       .scans = {{.found = {{"a", "1"}}, .start_ns = 3, .end_ns = 4}}}};
  ASSERT_TRUE(SaveHistories(histories, dir_).ok());
  const Result<Histories> loaded = LoadHistories(dir_);
  ASSERT_TRUE(loaded.ok()) << loaded.status().ToString();
  ASSERT_THAT(loaded->registers, SizeIs(4));
  EXPECT_EQ(loaded->registers[2].expected, "a");
  EXPECT_EQ(loaded->registers[2].found, false);
  EXPECT_EQ(loaded->registers[3].outcome, Outcome::kUnknown);
  ASSERT_THAT(loaded->lists, SizeIs(1));
  EXPECT_THAT(*loaded->lists.front().read, SizeIs(2));
  EXPECT_EQ(loaded->operations(), 7U);
  EXPECT_EQ(loaded->unknown(), 1U);
  std::ifstream elle(dir_ / "lists.edn");
  std::string line;
  std::getline(elle, line);
  EXPECT_EQ(line, R"({:type :invoke, :f :txn, :value [[:r "l" nil] [:append "l" 3]], )"
                  ":process 3, :time 1, :index 0}");
}

TEST_F(HistoriesTest, OfOthersAreJudgedToo) {
  const std::string put =
      R"({"client":1,"op":"put","key":"k","value":"a","ok":true,"start_ns":1,"end_ns":2})"
      "\n";
  const auto good = Load(
      put +
      R"({"client":2,"op":"get","key":"k","value":"a","found":true,"ok":true,"start_ns":3,"end_ns":4})");
  ASSERT_TRUE(good.ok()) << good.status().ToString();
  EXPECT_THAT(Judge(*good), IsEmpty());
  const auto bad = Load(
      put + R"({"client":2,"op":"get","key":"k","found":false,"ok":true,"start_ns":3,"end_ns":4})");
  ASSERT_TRUE(bad.ok()) << bad.status().ToString();
  const std::vector<Violation> violations = Judge(*bad);
  ASSERT_THAT(violations, SizeIs(1));
  EXPECT_THAT(violations.front().proof, SizeIs(2));
}

TEST_F(HistoriesTest, WhatIsNoHistoryIsNamed) {
  EXPECT_THAT(LoadHistories(dir_).status().message(), HasSubstr("history.jsonl cannot be read"));
  EXPECT_THAT(WhyNot("{"), HasSubstr("history.jsonl, line 1: "));
  EXPECT_THAT(WhyNot(R"({"client":1,"op":"add","key":"k","ok":true,"start_ns":1,"end_ns":2})"),
              HasSubstr("op is add"));
  EXPECT_THAT(WhyNot(R"({"client":1,"op":"get","key":"k","ok":true,"start_ns":1,"end_ns":2})"),
              HasSubstr("says found: true or false"));
  EXPECT_THAT(
      WhyNot(R"({"client":1,"op":"put","key":"k","value":"a","ok":true,"start_ns":3,"end_ns":2})"),
      HasSubstr("ends before it starts"));
  EXPECT_THAT(WhyNot(R"({"client":1,"op":"put","key":"k","ok":true,"start_ns":1,"end_ns":2})"),
              HasSubstr("no value"));
}

}  // namespace
}  // namespace ringfort::chaos
