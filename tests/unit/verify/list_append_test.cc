#include "verify/list_append.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ringfort::verify {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

using List = std::vector<std::uint64_t>;

ListCall Read(std::int64_t start, std::int64_t end, List list) {
  return {.key = "l",
          .read = std::move(list),
          .outcome = Outcome::kDone,
          .start_ns = start,
          .end_ns = end};
}
ListCall Append(std::int64_t start, std::int64_t end, std::uint64_t element,
                Outcome outcome = Outcome::kDone) {
  return {.key = "l", .appended = element, .outcome = outcome, .start_ns = start, .end_ns = end};
}

TEST(ListAppend, ReadersSeeOneOrder) {
  EXPECT_THAT(CheckLists({Append(0, 1, 1), Append(2, 9, 2), Append(2, 9, 3), Read(3, 8, {1, 3}),
                          Read(10, 11, {1, 3, 2})}),
              IsEmpty());
  EXPECT_THAT(CheckLists({Append(0, 9, 1), Append(0, 9, 2), Read(0, 9, {2}), Read(10, 11, {1, 2})}),
              ElementsAre(HasSubstr("in another order")));
}

TEST(ListAppend, NothingIsLostOrRepeated) {
  EXPECT_THAT(CheckLists({Append(0, 1, 1), Append(2, 3, 2), Read(4, 5, {2})}),
              testing::Contains(HasSubstr("lost: ")));
  EXPECT_THAT(CheckLists({Append(0, 1, 1), Read(4, 5, {1, 1})}),
              testing::Contains(HasSubstr("stands twice")));
  EXPECT_THAT(CheckLists({Append(0, 1, 1, Outcome::kNotDone), Read(4, 5, {1})}),
              testing::Contains(HasSubstr("was said not to happen, and did")));
  EXPECT_THAT(CheckLists({Append(0, 1, 1, Outcome::kUnknown), Read(4, 5, {1}), Read(6, 7, {1})}),
              IsEmpty());
}

TEST(ListAppend, RealTimeCounts) {
  EXPECT_THAT(CheckLists({Append(0, 1, 1), Append(2, 3, 2), Read(4, 5, {1}), Read(6, 7, {1, 2})}),
              ElementsAre(HasSubstr("stale: ")));
  EXPECT_THAT(CheckLists({Append(10, 11, 1), Read(0, 1, {1}), Read(20, 21, {1})}),
              testing::Contains(HasSubstr("of the future")));
  const ListCall unanswered = Append(5, 6, 2, Outcome::kUnknown);
  EXPECT_THAT(CheckLists({Append(0, 1, 1), unanswered, Read(10, 11, {2, 1})}),
              ElementsAre(HasSubstr("stale: ")));
  EXPECT_THAT(CheckLists({unanswered, Append(7, 8, 1), Read(10, 11, {1, 2})}), IsEmpty());
}

TEST(ListAppend, NothingComesBetweenAReadAndItsAppend) {
  ListCall both = Append(4, 5, 3);
  both.read = List{1};
  EXPECT_THAT(CheckLists({Append(0, 9, 1), Append(0, 9, 2), both, Read(10, 11, {1, 2, 3})}),
              ElementsAre(HasSubstr("something came between")));
  EXPECT_THAT(CheckLists({Append(0, 9, 1), Append(0, 9, 2), both, Read(10, 11, {1, 3, 2})}),
              IsEmpty());
}

}  // namespace
}  // namespace ringfort::verify
