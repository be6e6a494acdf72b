// Point gets and their answers, beside protobuf as their dumb twin.
#include "wire/point_get.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "base/random.h"
#include "ringfort/limits.h"
#include "wire/frame.h"

namespace ringfort::wire {
namespace {

/// Of any length, 0 among them.
std::uint64_t AnyNumber(Random* random) {
  return random->OneIn(4) ? 0 : random->Next() >> random->Below(64);
}

proto::Request AnyPointGet(Random* random) {
  proto::Request request;
  request.set_map_version(AnyNumber(random));
  request.set_shard(static_cast<std::uint32_t>(AnyNumber(random)));
  request.set_timeout_ms(static_cast<std::uint32_t>(AnyNumber(random)));
  proto::Key* key = request.mutable_get()->add_keys();
  key->set_shard_key(std::string(1 + random->Below(200), '\0'));
  key->set_sort_key(std::string(random->Below(2) * random->Below(200), '\xff'));
  return request;
}

TEST(PointGet, IsWhatProtobufReadsOrNothing) {
  Random random(1);
  PointGets gets;
  std::vector<std::string> sent;
  for (std::uint64_t id = 0; id < 3000; ++id) {
    std::string bytes = sent.emplace_back(AnyPointGet(&random).SerializeAsString());
    const std::optional<PointGet> get = DecodePointGet(bytes);
    ASSERT_TRUE(get.has_value());
    gets.Add(id, *get);

    bytes[random.Below(std::min<std::size_t>(bytes.size(), 30))] = static_cast<char>(random.Next());
    if (random.OneIn(4)) bytes.resize(random.Below(bytes.size()));
    const std::optional<PointGet> changed = DecodePointGet(bytes);
    if (!changed) continue;
    proto::Request twin;
    ASSERT_TRUE(twin.ParseFromString(bytes));
    EXPECT_EQ(RequestOf(*changed).SerializeAsString(), twin.SerializeAsString());
  }
  for (std::size_t i = 0; i < sent.size(); ++i) {
    EXPECT_EQ(gets.IdOf(i), i);
    EXPECT_EQ(RequestOf(gets[i]).SerializeAsString(), sent[i]);
  }
}

TEST(PointGet, AnythingMoreIsLeftToProtobuf) {
  using Change = std::function<void(proto::Request&)>;
  Random random(1);
  for (const Change& change : std::vector<Change>{
           [](auto& request) { request.mutable_get()->add_keys()->set_shard_key("b"); },
           [](auto& request) { request.mutable_get()->clear_keys(); },
           [](auto& request) { request.mutable_get()->set_consistency(proto::Get::ANY_REPLICA); },
           [](auto& request) { request.mutable_get()->set_max_age_ms(1); },
           [](auto& request) { request.mutable_trace(); },
           [](auto& request) { request.mutable_get_map(); }}) {
    proto::Request request = AnyPointGet(&random);
    change(request);
    EXPECT_FALSE(DecodePointGet(request.SerializeAsString()).has_value());
  }
  const std::string one = AnyPointGet(&random).SerializeAsString();
  EXPECT_FALSE(DecodePointGet(one + one).has_value()) << "protobuf reads a get of two keys";
  EXPECT_FALSE(DecodePointGet(one + "\x28\x01").has_value()) << "a field of a later release";
}

TEST(PointGet, TheLargestKeysAreOne) {
  const std::string shard_key(limits::kShardKeyMax, 'k');
  const std::string sort_key(limits::kSortKeyMax, 's');
  const PointGet get{UINT64_MAX, ShardId(UINT32_MAX), UINT32_MAX, shard_key, sort_key};
  EXPECT_TRUE(DecodePointGet(RequestOf(get).SerializeAsString()).has_value());
}

TEST(PointGet, ItsAnswerHasTheBytesThatProtobufWrites) {
  Random random(1);
  std::string in_place;
  std::string twin;
  for (std::uint64_t id = 0; id < 300; ++id) {
    const std::string value(AnyNumber(&random) % 100'000, 'v');
    const GotEntry got =
        id == 0 ? GotEntry() : GotEntry{LogIndex(AnyNumber(&random)), value, AnyNumber(&random)};
    EXPECT_EQ(ResponseBytes(got), ResponseOf(got).ByteSizeLong());
    AppendResponseFrame(&in_place, id, got);
    ASSERT_TRUE(AppendFrame(&twin, FrameType::kResponse, id, ResponseOf(got)));
  }
  EXPECT_TRUE(in_place == twin);
}

}  // namespace
}  // namespace ringfort::wire
