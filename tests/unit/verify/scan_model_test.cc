#include "verify/scan_model.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ringfort::verify {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

ScanStep Step(std::int64_t start, std::string key, std::optional<std::string> value,
              Outcome outcome = Outcome::kDone) {
  return {.sort_key = std::move(key),
          .value = std::move(value),
          .outcome = outcome,
          .start_ns = start,
          .end_ns = start + 5};
}

TEST(ScanModel, AScanShowsOneMoment) {
  const std::vector<ScanStep> steps = {Step(0, "a", "1"), Step(10, "b", "2"), Step(20, "a", "3"),
                                       Step(30, "b", std::nullopt)};
  EXPECT_THAT(CheckScans("s", steps,
                         {{{}, 0, 1},
                          {{{"a", "1"}}, 7, 8},
                          {{{"a", "1"}}, 11, 12},
                          {{{"a", "1"}, {"b", "2"}}, 11, 12},
                          {{{"a", "3"}}, 36, 40}}),
              IsEmpty());
  EXPECT_THAT(CheckScans("s", steps, {{{{"a", "1"}}, 16, 18}}),
              ElementsAre(HasSubstr("b is missing (it was 2)")));
  EXPECT_THAT(CheckScans("s", steps, {{{{"a", "1"}, {"b", "2"}}, 26, 28}}),
              ElementsAre(HasSubstr("a is 1, not 3")));
  EXPECT_THAT(CheckScans("s", steps, {{{{"a", "3"}, {"b", "2"}}, 36, 40}}),
              ElementsAre(HasSubstr("b is there (2), though it was deleted")));
}

TEST(ScanModel, AnUnknownStepMayBeSeenOrNot) {
  const std::vector<ScanStep> steps = {Step(0, "a", "1"), Step(10, "a", "2", Outcome::kUnknown)};
  EXPECT_THAT(CheckScans("s", steps, {{{{"a", "1"}}, 100, 101}, {{{"a", "2"}}, 200, 201}}),
              IsEmpty());
  EXPECT_THAT(CheckScans("s", {Step(0, "a", "1"), Step(10, "a", "2", Outcome::kNotDone)},
                         {{{{"a", "2"}}, 100, 101}}),
              ElementsAre(HasSubstr("a is 2, not 1")));
}

TEST(ScanModel, WhatAScanHasShownIsShownToThoseThatBeginAfterIt) {
  const std::vector<ScanStep> steps = {Step(0, "a", "1"), Step(10, "a", "2", Outcome::kUnknown)};
  EXPECT_THAT(CheckScans("s", steps, {{{{"a", "2"}}, 100, 101}, {{{"a", "1"}}, 200, 201}}),
              ElementsAre(HasSubstr("a is 1, not 2")));
  EXPECT_THAT(CheckScans("s", steps, {{{{"a", "2"}}, 100, 200}, {{{"a", "1"}}, 200, 201}}),
              IsEmpty());
}

}  // namespace
}  // namespace ringfort::verify
