// Point requests that came together, and go different ways.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "ring/hash_ring.h"
#include "tests/unit/node/lone_node.h"

namespace ringfort::node {
namespace {

/// The one with the id kTraced is drawn for a trace.
class SomePuts final : public IncomingPoints {
 public:
  static constexpr std::uint64_t kTraced = 1;

  SomePuts(wire::PointRequests points, std::vector<std::uint64_t>* answered)
      : points_(std::move(points)), answered_(answered) {}
  [[nodiscard]] const wire::PointRequests& points() const override { return points_; }
  std::shared_ptr<IncomingPoints> TakePart(std::span<const std::size_t> places) override {
    return std::make_shared<SomePuts>(points_.Part(places), answered_);
  }
  void Answer(std::size_t /*i*/, const wire::GotEntry& /*got*/) override { FAIL(); }
  wire::TakeEntry TakeAnswer(std::size_t /*i*/) override { return nullptr; }
  replica::Reply TakeReply(std::size_t i) override {
    return [answered = answered_, id = points_.IdOf(i)](const proto::Response& response) {
      EXPECT_EQ(static_cast<Code>(response.error().code()), Code::kNotPrimary);
      answered->push_back(id);
    };
  }
  Incoming Unpack(std::size_t i) override {
    return {wire::RequestOf(points_[i]), TakeReply(i), {}};
  }
  std::optional<Incoming> UnpackIfTraced(std::size_t i) override {
    return points_.IdOf(i) == kTraced ? std::optional(Unpack(i)) : std::nullopt;
  }

 private:
  const wire::PointRequests points_;
  std::vector<std::uint64_t>* const answered_;
};

class PointPuts : public LoneNodeTest {
 protected:
  /// Of one key, with the ids from 0 on.
  std::shared_ptr<SomePuts> ThreePuts() {
    wire::PointRequests points;
    for (std::uint64_t i = 0; i < 3; ++i) {
      const wire::PointPut put{SessionId(1), Sequence(i + 1), Sequence(1), "value"};
      points.Add(i, {0, ring::ShardOf("key", kShards), 1000, "key", "", put});
    }
    return std::make_shared<SomePuts>(std::move(points), &answered_);
  }

  std::vector<std::uint64_t> answered_;
};

// A follower refuses writes in the order in which a primary would propose them.
TEST_F(PointPuts, ReachTheirReplicaInTheirOrder) {
  Start();
  process_->node->HandlePoints(ThreePuts());
  process_->loop.RunTasks();
  EXPECT_EQ(answered_, (std::vector<std::uint64_t>{0, 1, 2}));
}

// [node.bounded], the run: a loop hangs. Each read of a client has a large put for another loop,
// which is answered and so counts no more, and a small one that waits.
TEST_F(PointPuts, ThatWaitForALoopKeepNoOthersAlive) {
  Start();
  std::shared_ptr<SomePuts> puts = ThreePuts();
  process_->node->HandlePoints(puts);
  ASSERT_TRUE(answered_.empty());
  EXPECT_EQ(puts.use_count(), 1);
  puts.reset();
  process_->loop.RunTasks();
  EXPECT_EQ(answered_.size(), 3U);
}

}  // namespace
}  // namespace ringfort::node
