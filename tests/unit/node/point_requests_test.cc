// Point requests that came together, of which one goes the way of all requests.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <vector>

#include "ring/hash_ring.h"
#include "tests/unit/node/lone_node.h"

namespace ringfort::node {
namespace {

/// Three puts of one key. The second is drawn for a trace.
class ThreePuts final : public IncomingPoints {
 public:
  ThreePuts() {
    for (std::uint64_t i = 0; i < 3; ++i) {
      const wire::PointPut put{SessionId(1), Sequence(i + 1), Sequence(1), "value"};
      points_.Add(i, {0, ring::ShardOf("key", kShards), 1000, "key", "", put});
    }
  }
  [[nodiscard]] const wire::PointRequests& points() const override { return points_; }
  void Answer(std::size_t /*i*/, const wire::GotEntry& /*got*/) override { FAIL(); }
  wire::TakeEntry TakeAnswer(std::size_t /*i*/) override { return nullptr; }
  replica::Reply TakeReply(std::size_t i) override {
    return [this, i](const proto::Response& response) {
      EXPECT_EQ(static_cast<Code>(response.error().code()), Code::kNotPrimary);
      answered.push_back(i);
    };
  }
  Incoming Unpack(std::size_t i) override {
    return {wire::RequestOf(points_[i]), TakeReply(i), {}};
  }
  std::optional<Incoming> UnpackIfTraced(std::size_t i) override {
    return i == 1 ? std::optional(Unpack(i)) : std::nullopt;
  }

  std::vector<std::size_t> answered;

 private:
  wire::PointRequests points_;
};

using PointPuts = LoneNodeTest;

// A follower refuses writes in the order in which a primary would propose them.
TEST_F(PointPuts, ReachTheirReplicaInTheirOrder) {
  Start();
  const auto puts = std::make_shared<ThreePuts>();
  process_->node->HandlePoints(puts);
  process_->loop.RunTasks();
  EXPECT_EQ(puts->answered, (std::vector<std::size_t>{0, 1, 2}));
}

}  // namespace
}  // namespace ringfort::node
