// A read that turns out long in the pool [node.disk-threads].
#include <gtest/gtest.h>

#include <memory>

#include "tests/unit/base/some_disk_listener.h"
#include "tests/unit/replica/lone_replica.h"

namespace ringfort::replica {
namespace {

/// A get that waits in the pool, and will turn out long after some of its keys.
class LongRead : public testing::Test {
 protected:
  static constexpr int kKeys = 100;

  LongRead() {
    world_.Lead();
    world_.Settle();
    proto::Request get = GetRequest("a", proto::Get::ANY_REPLICA);
    while (get.get().keys_size() < kKeys) *get.mutable_get()->add_keys() = get.get().keys(0);
    answer_ = world_.Ask(get, std::chrono::seconds(1), /*makes_room=*/false, requester_);
    pool_.looks_while_short = 2;
  }
  ~LongRead() override { EXPECT_EQ(answer_->calls, 1); }

  void BreakOff() {
    pool_.is_crowded = true;
    EXPECT_TRUE(world_.RunPool());
  }

  SomeDiskListener pool_;
  LoneReplica world_;
  const std::shared_ptr<SomeRequester> requester_ = std::make_shared<SomeRequester>();
  std::shared_ptr<Answer> answer_;
};

TEST_F(LongRead, GoesOnWhereThereIsRoom) {
  world_.RunPool();
  EXPECT_EQ(answer_->response.got().entries_size(), kKeys);
}

TEST_F(LongRead, BeginsAnewOnlyOnce) {
  BreakOff();
  EXPECT_EQ(answer_->calls, 0);
  world_.RunPool();
  EXPECT_EQ(answer_->response.got().entries_size(), kKeys);
}

TEST_F(LongRead, DoesNotBeginAnewForNobody) {
  BreakOff();
  requester_->left = true;
  world_.RunPool();
  EXPECT_EQ(answer_->code(), Code::kDeadlineExceeded);
}

TEST_F(LongRead, DoesNotBeginAnewOnAReplicaThatHasStopped) {
  world_.replica().Stop();
  BreakOff();
  EXPECT_EQ(answer_->code(), Code::kNotPrimary);
}

}  // namespace
}  // namespace ringfort::replica
