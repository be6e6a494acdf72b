// [node.bounded]. Anybody may ask /readyz, and each question was a walk over all replicas.
#include "server/shared_look.h"

#include <gmock/gmock.h>

#include <deque>

namespace ringfort::server {
namespace {

using testing::ElementsAre;

class SharedLookTest : public testing::Test {
 protected:
  static constexpr int kOverdue = -1;

  void Ask() {
    shared_.Ask([this](const auto& found) { told_.push_back(found ? *found : kOverdue); });
  }
  void EndLook(int found) {
    ASSERT_EQ(looks_.size(), 1U);
    looks_.front()(found);
    looks_.pop_front();
  }

  MonotonicTime now_;
  std::vector<int> told_;
  std::deque<std::function<void(int)>> looks_;
  SharedLook<int> shared_{[this](auto done) { looks_.push_back(std::move(done)); },
                          [this] { return now_; }};
};

TEST_F(SharedLookTest, ThoseWhoComeDuringALookShareTheNext) {
  for (int i = 0; i < 4; ++i) Ask();
  EndLook(1);
  EXPECT_THAT(told_, ElementsAre(1));
  EndLook(2);
  EXPECT_THAT(told_, ElementsAre(1, 2, 2, 2));
  EXPECT_TRUE(looks_.empty());
  Ask();
  EndLook(3);
  EXPECT_EQ(told_.back(), 3);
}

TEST_F(SharedLookTest, NobodyWaitsForALookThatIsOverdue) {
  Ask();
  now_ += SharedLook<int>::kLookMax;
  Ask();
  shared_.EndIfOverdue();
  EXPECT_TRUE(told_.empty());
  now_ += std::chrono::seconds(1);
  shared_.EndIfOverdue();
  Ask();
  shared_.EndIfOverdue();
  EXPECT_THAT(told_, ElementsAre(kOverdue, kOverdue, kOverdue));
  EndLook(1);
  Ask();
  EndLook(2);
  EXPECT_THAT(told_, ElementsAre(kOverdue, kOverdue, kOverdue, 2));
}

// They hold connections of a server that is about to go.
TEST_F(SharedLookTest, ALookThatIsDroppedLetsGoOfAllWhoWait) {
  const auto connection = std::make_shared<int>();
  for (int i = 0; i < 2; ++i) shared_.Ask([connection](const auto& /*found*/) {});
  looks_.clear();
  EXPECT_EQ(connection.use_count(), 1);
}

}  // namespace
}  // namespace ringfort::server
