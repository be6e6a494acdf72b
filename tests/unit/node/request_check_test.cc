// The limits of limits.h, on the server's side: exactly at them is allowed, one more is not.
#include "node/request_check.h"

#include <gtest/gtest.h>

#include <functional>

#include "features/features.h"
#include "ring/hash_ring.h"
#include "ringfort/limits.h"

namespace ringfort::node {
namespace {

constexpr std::uint32_t kShards = 8;

/// A key so long, in its own shard.
std::string KeyOf(std::size_t size) {
  return std::string(size, 'k');
}

void Name(const std::string& shard_key, proto::Request* request) {
  request->set_shard(ring::ShardOf(shard_key, kShards).value());
}

proto::Request Write(const std::string& shard_key, std::size_t sort_key = 0,
                     std::size_t value = 1) {
  proto::Request request;
  Name(shard_key, &request);
  proto::Write* write = request.mutable_write();
  write->set_session(1);
  write->set_sequence(1);
  proto::Operation* operation = write->add_operations();
  operation->mutable_key()->set_shard_key(shard_key);
  operation->mutable_key()->set_sort_key(std::string(sort_key, 's'));
  operation->set_value(std::string(value, 'v'));
  return request;
}

proto::Request Get(const std::string& shard_key) {
  proto::Request request;
  Name(shard_key, &request);
  request.mutable_get()->add_keys()->set_shard_key(shard_key);
  return request;
}

proto::Request Scan(const std::string& shard_key) {
  proto::Request request;
  Name(shard_key, &request);
  request.mutable_scan()->set_shard_key(shard_key);
  return request;
}

Code Check(const proto::Request& request) {
  return CheckShardRequest(request, kShards, features::kNewest).code();
}

/// The request with one thing changed.
proto::Request But(proto::Request request, const std::function<void(proto::Request&)>& change) {
  change(request);
  return request;
}

TEST(RequestCheckTest, WhatIsWithinTheLimitsPasses) {
  EXPECT_EQ(Check(Write("a")), Code::kOk);
  EXPECT_EQ(Check(Write(KeyOf(limits::kShardKeyMax), limits::kSortKeyMax, limits::kValueMax)),
            Code::kOk);
  EXPECT_EQ(Check(Write("a", 0, 0)), Code::kOk);
  EXPECT_EQ(Check(Get("a")), Code::kOk);
  EXPECT_EQ(Check(Scan("a")), Code::kOk);
  proto::Request open;
  open.set_shard(kShards - 1);
  open.mutable_open_session();
  EXPECT_EQ(Check(open), Code::kOk);
}

TEST(RequestCheckTest, OneByteMoreIsTooLarge) {
  EXPECT_EQ(Check(Write(KeyOf(limits::kShardKeyMax + 1))), Code::kTooLarge);
  EXPECT_EQ(Check(Write("a", limits::kSortKeyMax + 1)), Code::kTooLarge);
  EXPECT_EQ(Check(Write("a", 0, limits::kValueMax + 1)), Code::kTooLarge);
  EXPECT_EQ(Check(Get(KeyOf(limits::kShardKeyMax + 1))), Code::kTooLarge);
  const std::string bound(limits::kSortKeyMax + 1, 's');
  EXPECT_EQ(Check(But(Scan("a"), [&](auto& r) { r.mutable_scan()->set_begin(bound); })),
            Code::kTooLarge);
  EXPECT_EQ(Check(But(Scan("a"), [&](auto& r) { r.mutable_scan()->set_end(bound); })),
            Code::kTooLarge);
}

TEST(RequestCheckTest, AMessageNamesNoKeyAndNoValue) {
  const Status status =
      CheckShardRequest(Write("secret", limits::kSortKeyMax + 1), kShards, features::kNewest);
  EXPECT_EQ(status.message().find("secret"), std::string::npos);
  EXPECT_EQ(status.message().find("sss"), std::string::npos);
}

TEST(RequestCheckTest, AShardKeyHasAByte) {
  EXPECT_EQ(Check(Write("")), Code::kInvalidArgument);
  EXPECT_EQ(Check(Get("")), Code::kInvalidArgument);
  EXPECT_EQ(Check(Scan("")), Code::kInvalidArgument);
}

TEST(RequestCheckTest, AKeyOfAnotherShard) {
  const auto wrong = [](auto& r) { r.set_shard((r.shard() + 1) % kShards); };
  EXPECT_EQ(Check(But(Write("a"), wrong)), Code::kInvalidArgument);
  EXPECT_EQ(Check(But(Get("a"), wrong)), Code::kInvalidArgument);
  EXPECT_EQ(Check(But(Scan("a"), wrong)), Code::kInvalidArgument);
}

TEST(RequestCheckTest, AShardThatIsNot) {
  proto::Request open;
  open.mutable_open_session();
  open.set_shard(kShards);
  EXPECT_EQ(Check(open), Code::kInvalidArgument);
}

TEST(RequestCheckTest, AWriteNeedsASessionAndASequence) {
  EXPECT_EQ(Check(But(Write("a"), [](auto& r) { r.mutable_write()->set_session(0); })),
            Code::kInvalidArgument);
  EXPECT_EQ(Check(But(Write("a"), [](auto& r) { r.mutable_write()->set_sequence(0); })),
            Code::kInvalidArgument);
}

TEST(RequestCheckTest, ARangeBeginsBeforeItEnds) {
  const auto range = [](const std::string& begin, const std::string& end) {
    return But(Write("a"), [&](auto& request) {
      proto::Operation* operation = request.mutable_write()->mutable_operations(0);
      operation->set_kind(proto::Operation::DELETE_RANGE);
      operation->mutable_key()->set_sort_key(begin);
      operation->set_end(end);
    });
  };
  EXPECT_EQ(Check(range("a", "b")), Code::kOk);
  EXPECT_EQ(Check(range("b", "b")), Code::kInvalidArgument);
  EXPECT_EQ(Check(range("b", std::string(limits::kSortKeyMax + 1, 'c'))), Code::kTooLarge);
  EXPECT_EQ(CheckShardRequest(range("a", "b"), kShards, features::kExpiry).code(),
            Code::kUnsupported);
}

TEST(RequestCheckTest, AWriteHasOneOperationOrMoreUpToTheLimit) {
  const auto with = [](std::size_t operations, proto::Operation::Kind kind) {
    return But(Write("a"), [&](auto& request) {
      const proto::Operation operation = request.write().operations(0);
      request.mutable_write()->clear_operations();
      for (std::size_t i = 0; i < operations; ++i) {
        *request.mutable_write()->add_operations() = operation;
        request.mutable_write()->mutable_operations()->rbegin()->set_kind(kind);
      }
    });
  };
  EXPECT_EQ(Check(with(0, proto::Operation::PUT)), Code::kInvalidArgument);
  EXPECT_EQ(Check(with(limits::kBatchOperationsMax, proto::Operation::PUT)), Code::kOk);
  EXPECT_EQ(Check(with(limits::kBatchOperationsMax + 1, proto::Operation::PUT)), Code::kTooLarge);
  EXPECT_EQ(Check(with(limits::kBatchIncrementsMax, proto::Operation::INCREMENT)), Code::kOk);
  EXPECT_EQ(Check(with(limits::kBatchIncrementsMax + 1, proto::Operation::INCREMENT)),
            Code::kTooLarge);
}

// An older node would apply an increment as a put.
TEST(RequestCheckTest, WhatTheFeatureLevelDoesNotHaveIsUnsupported) {
  const auto at_first_level = [](const proto::Request& request) {
    return CheckShardRequest(request, kShards, FeatureLevel()).code();
  };
  EXPECT_EQ(at_first_level(Write("a")), Code::kOk);
  const auto with = [](proto::Operation::Kind kind) {
    return But(Write("a"),
               [kind](auto& r) { r.mutable_write()->mutable_operations(0)->set_kind(kind); });
  };
  EXPECT_EQ(at_first_level(with(proto::Operation::DELETE)), Code::kOk);
  EXPECT_EQ(at_first_level(with(proto::Operation::INCREMENT)), Code::kUnsupported);
  EXPECT_EQ(at_first_level(with(proto::Operation::CHECK)), Code::kUnsupported);
  EXPECT_EQ(at_first_level(But(
                Write("a"),
                [](auto& r) { *r.mutable_write()->add_operations() = r.write().operations(0); })),
            Code::kUnsupported);
}

TEST(RequestCheckTest, AGetNamesAKey) {
  EXPECT_EQ(Check(But(Get("a"), [](auto& r) { r.mutable_get()->clear_keys(); })),
            Code::kInvalidArgument);
}

// The run: 3 million keys of a byte each in one frame are looked up in one piece, on a loop.
TEST(RequestCheckTest, AGetNamesNotTooManyKeys) {
  proto::Request get = Get("a");
  while (get.get().keys_size() < static_cast<int>(limits::kGetKeysMax)) {
    *get.mutable_get()->add_keys() = get.get().keys(0);
  }
  EXPECT_EQ(Check(get), Code::kOk);
  *get.mutable_get()->add_keys() = get.get().keys(0);
  EXPECT_EQ(Check(get), Code::kTooLarge);
}

TEST(RequestCheckTest, AScanGoesOnInsideItsShardKey) {
  EXPECT_EQ(
      Check(But(Scan("a"),
                [](auto& r) { r.mutable_scan()->mutable_resume_after()->set_shard_key("a"); })),
      Code::kOk);
  std::string other = "b";
  while (ring::ShardOf(other, kShards) != ring::ShardOf("a", kShards)) other += "b";
  const auto resume = [&](auto& r) {
    r.mutable_scan()->mutable_resume_after()->set_shard_key(other);
  };
  EXPECT_EQ(Check(But(Scan("a"), resume)), Code::kInvalidArgument);
  // A scan of the whole shard may be anywhere in it.
  EXPECT_EQ(Check(But(But(Scan("a"), resume),
                      [](auto& r) {
                        r.mutable_scan()->set_whole_shard(true);
                        r.mutable_scan()->clear_shard_key();
                      })),
            Code::kOk);
}

TEST(RequestCheckTest, WhatIsNotForAShard) {
  proto::Request map;
  map.mutable_get_map();
  EXPECT_EQ(Check(map), Code::kUnsupported);
  EXPECT_EQ(Check(proto::Request()), Code::kUnsupported);
}

TEST(RequestCheck, APointGetIsJudgedAsItsRequestIs) {
  int valid = 0;
  for (const std::size_t size : {std::size_t{0}, limits::kShardKeyMax, limits::kShardKeyMax + 1}) {
    for (const std::size_t sort_size : {limits::kSortKeyMax, limits::kSortKeyMax + 1}) {
      const std::string shard_key = KeyOf(size);
      const std::string sort_key = KeyOf(sort_size);
      for (std::uint32_t shard = 0; shard <= kShards; ++shard) {
        const wire::PointRequest get{0, ShardId(shard), 1, shard_key, sort_key};
        EXPECT_EQ(IsValid(get, kShards, {}),
                  CheckShardRequest(wire::RequestOf(get), kShards, {}).ok());
        valid += IsValid(get, kShards, {}) ? 1 : 0;
      }
    }
  }
  EXPECT_EQ(valid, 1);
}

TEST(RequestCheck, APointPutIsJudgedAsItsRequestIs) {
  const std::string value(limits::kValueMax, 'v');
  int valid = 0;
  for (const FeatureLevel level : {FeatureLevel(), features::kNewest}) {
    for (const SessionId session : {SessionId(), SessionId(1)}) {
      for (const Sequence sequence : {Sequence(), Sequence(1)}) {
        for (std::uint32_t shard = 0; shard <= kShards; ++shard) {
          const wire::PointPut put{session, sequence, sequence, value};
          const wire::PointRequest point{0, ShardId(shard), 1, "key", "", put};
          const bool is_valid = IsValid(point, kShards, level);
          EXPECT_EQ(is_valid, CheckShardRequest(wire::RequestOf(point), kShards, level).ok());
          valid += is_valid ? 1 : 0;
        }
      }
    }
  }
  EXPECT_EQ(valid, 3);
}

}  // namespace
}  // namespace ringfort::node
