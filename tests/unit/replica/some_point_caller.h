// Sends one point request, and notes which way it went.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "tests/unit/replica/lone_replica.h"

namespace ringfort::replica {

/// Outlives a get's answer.
class SomePointCaller final : public PointCaller {
 public:
  explicit SomePointCaller(const proto::Request& request, MonotonicTime deadline = kForever)
      : deadline_(deadline) {
    points_.Add(0, wire::DecodePointRequest(request.SerializeAsString()).value());
  }

  [[nodiscard]] wire::PointRequest point() const { return points_[0]; }

  void Answer(const wire::GotEntry& got) override {
    got_entry = true;
    TakeReply()(wire::ResponseOf(got));
  }
  PendingGet TakeGet() override {
    return {{{}, TakeReply(), deadline_, requester},
            [this](const wire::GotEntry& got) { Answer(got); }};
  }
  Reply TakeReply() override {
    return [answer = answer](proto::Response response) {
      ++answer->calls;
      answer->response = std::move(response);
    };
  }
  Request Unpack() override {
    was_unpacked = true;
    return {wire::RequestOf(point()), TakeReply(), deadline_, requester};
  }

  std::shared_ptr<SomeRequester> requester;
  const std::shared_ptr<replica::Answer> answer = std::make_shared<replica::Answer>();
  bool was_unpacked = false;
  /// The answer was no protobuf object.
  bool got_entry = false;

 private:
  wire::PointRequests points_;
  const MonotonicTime deadline_;
};

/// Whether a get of what is in memory is answered at once, without protobuf's objects.
inline bool AnswersAsPoint(LoneReplica* world, const proto::Request& get) {
  SomePointCaller caller(get);
  const MonotonicTime now = world->Now();
  world->replica().Get(caller.point(), {.arrived = now, .began = now, .ended = now}, &caller);
  EXPECT_NE(caller.got_entry, caller.was_unpacked);
  return caller.got_entry;
}

}  // namespace ringfort::replica
