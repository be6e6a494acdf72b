// Point requests and their answers, beside protobuf as their dumb twin.
#include "wire/point_request.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "base/random.h"
#include "features/features.h"
#include "ringfort/limits.h"
#include "wire/exchange.h"
#include "wire/frame.h"

namespace ringfort::wire {
namespace {

/// Of any length, 0 among them.
std::uint64_t AnyNumber(Random* random) {
  return random->OneIn(4) ? 0 : random->Next() >> random->Below(64);
}

proto::Request AnyGet(Random* random) {
  proto::Request request;
  request.set_map_version(AnyNumber(random));
  request.set_shard(static_cast<std::uint32_t>(AnyNumber(random)));
  request.set_timeout_ms(static_cast<std::uint32_t>(AnyNumber(random)));
  proto::Key* key = request.mutable_get()->add_keys();
  key->set_shard_key(std::string(1 + random->Below(200), '\0'));
  key->set_sort_key(std::string(random->Below(2) * random->Below(200), '\xff'));
  proto::Get* get = request.mutable_get();
  get->set_consistency(static_cast<proto::Get::Consistency>(random->Below(3)));
  if (get->consistency() == proto::Get::BOUNDED)
    get->set_max_age_ms(1 + AnyNumber(random) % UINT32_MAX);
  return request;
}

proto::Request AnyPut(Random* random) {
  proto::Request request = AnyGet(random);
  const proto::Key key = request.get().keys(0);
  proto::Write* write = request.mutable_write();
  write->set_session(AnyNumber(random));
  write->set_sequence(AnyNumber(random));
  write->set_first_unanswered(AnyNumber(random));
  proto::Operation* operation = write->add_operations();
  *operation->mutable_key() = key;
  operation->set_value(std::string(AnyNumber(random) % (5 * kInlineValueBytesMax), 'v'));
  return request;
}

TEST(PointRequest, IsWhatProtobufReadsOrNothing) {
  Random random(1);
  PointRequests points;
  std::vector<std::string> sent;
  for (std::uint64_t id = 0; id < 6000; ++id) {
    std::string bytes =
        sent.emplace_back((id % 2 == 0 ? AnyGet(&random) : AnyPut(&random)).SerializeAsString());
    const std::optional<PointRequest> point = DecodePointRequest(bytes);
    ASSERT_TRUE(point.has_value());
    points.Add(id, *point);

    bytes[random.Below(std::min<std::size_t>(bytes.size(), 60))] = static_cast<char>(random.Next());
    if (random.OneIn(4)) bytes.resize(random.Below(bytes.size()));
    const std::optional<PointRequest> changed = DecodePointRequest(bytes);
    if (!changed) continue;
    proto::Request twin;
    ASSERT_TRUE(twin.ParseFromString(bytes));
    EXPECT_EQ(RequestOf(*changed).SerializeAsString(), twin.SerializeAsString());
  }
  for (std::size_t i = 0; i < sent.size(); ++i) {
    EXPECT_EQ(points.IdOf(i), i);
    EXPECT_EQ(RequestOf(points[i]).SerializeAsString(), sent[i]);
  }
}

TEST(PointRequest, AnythingMoreIsLeftToProtobuf) {
  using Change = std::function<void(proto::Request&)>;
  Random random(1);
  for (const Change& change : std::vector<Change>{
           [](auto& request) { request.mutable_get()->add_keys()->set_shard_key("b"); },
           [](auto& request) { request.mutable_get()->clear_keys(); },
           [](auto& request) { request.mutable_trace(); },
           [](auto& request) { request.mutable_get_map(); }}) {
    proto::Request request = AnyGet(&random);
    change(request);
    EXPECT_FALSE(DecodePointRequest(request.SerializeAsString()).has_value());
  }
  const std::string one = AnyGet(&random).SerializeAsString();
  EXPECT_FALSE(DecodePointRequest(one + one).has_value()) << "protobuf reads a get of two keys";
  EXPECT_FALSE(DecodePointRequest(one + "\x28\x01").has_value()) << "a field of a later release";
}

TEST(PointRequest, AnAgeThatDoesNotFitItsConsistencyIsLeftToProtobuf) {
  Random random(1);
  proto::Request request = AnyGet(&random);
  for (const auto& [consistency, age_ms] :
       std::vector<std::pair<int, std::uint64_t>>{{proto::Get::LINEARIZABLE, 1},
                                                  {proto::Get::ANY_REPLICA, 1},
                                                  {proto::Get::BOUNDED, 0},
                                                  {proto::Get::BOUNDED, 0x1'ffff'ffff},
                                                  {proto::Get::Consistency_MAX + 1, 0}}) {
    request.mutable_get()->set_consistency(static_cast<proto::Get::Consistency>(consistency));
    request.mutable_get()->set_max_age_ms(age_ms);
    EXPECT_FALSE(DecodePointRequest(request.SerializeAsString()).has_value()) << consistency;
  }
}

TEST(PointRequest, AnyOtherWriteIsLeftToProtobuf) {
  using Change = std::function<void(proto::Write&, proto::Operation&)>;
  const std::string large(limits::kValueMax + 1, 'v');
  Random random(1);
  for (const Change& change :
       std::vector<Change>{[](auto& write, auto& put) { *write.add_operations() = put; },
                           [](auto& write, auto&) { write.add_operations(); },
                           [](auto& write, auto&) { write.clear_operations(); },
                           [](auto& write, auto&) { write.set_return_previous(true); },
                           [](auto&, auto& put) { put.set_kind(proto::Operation::DELETE); },
                           [](auto&, auto& put) { put.mutable_condition(); },
                           [](auto&, auto& put) { put.mutable_expiry(); },
                           [&large](auto&, auto& put) { put.set_value(large); }}) {
    proto::Request request = AnyPut(&random);
    change(*request.mutable_write(), *request.mutable_write()->mutable_operations(0));
    EXPECT_FALSE(DecodePointRequest(request.SerializeAsString()).has_value());
  }
  const std::string put = AnyPut(&random).SerializeAsString();
  const std::string get = AnyGet(&random).SerializeAsString();
  // A get of "a" and an empty write have as many bytes as a put of nothing under "a".
  const std::string get_a = "\x5a\x05\x0a\x03\x0a\x01\x61";
  const std::string no_write("\x62\x00", 2);
  for (const std::string& both :
       {put + get, get + put, put + put, no_write + get_a, get_a + no_write}) {
    EXPECT_FALSE(DecodePointRequest(both).has_value());
  }
}

TEST(PointRequest, TheLargestKeysAndValueAreOne) {
  const std::string shard_key(limits::kShardKeyMax, 'k');
  const std::string sort_key(limits::kSortKeyMax, 's');
  PointRequest point{UINT64_MAX, ShardId(UINT32_MAX), UINT32_MAX, shard_key, sort_key};
  EXPECT_TRUE(DecodePointRequest(RequestOf(point).SerializeAsString()).has_value());
  const std::string value(limits::kValueMax, 'v');
  point.put = {SessionId(UINT64_MAX), Sequence(UINT64_MAX), Sequence(UINT64_MAX), value};
  EXPECT_TRUE(DecodePointRequest(RequestOf(point).SerializeAsString()).has_value());
}

TEST(PointRequest, ItsAnswerHasTheBytesThatProtobufWrites) {
  Random random(1);
  std::string in_place;
  std::string twin;
  for (std::uint64_t id = 0; id < 300; ++id) {
    const std::string value(AnyNumber(&random) % 100'000, 'v');
    const GotEntry got =
        id == 0 ? GotEntry() : GotEntry{LogIndex(AnyNumber(&random)), value, AnyNumber(&random)};
    EXPECT_EQ(PayloadBytes(got), ResponseOf(got).ByteSizeLong());
    EXPECT_TRUE(EncodePayload(got).Join() == ResponseOf(got).SerializeAsString());
    AppendPointFrame(&in_place, id, got);
    ASSERT_TRUE(AppendFrame(&twin, FrameType::kResponse, id, ResponseOf(got)));
  }
  EXPECT_TRUE(in_place == twin);
}

TEST(PointRequest, AClientsCopyHasTheBytesThatProtobufWrites) {
  Random random(1);
  std::string in_place;
  std::string twin;
  for (std::uint64_t id = 0; id < 600; ++id) {
    const proto::Request request = id % 2 == 0 ? AnyGet(&random) : AnyPut(&random);
    std::string bytes = request.SerializeAsString();
    const OwnedPointRequest point(DecodePointRequest(bytes).value());
    bytes.assign(bytes.size(), '?');  // The caller uses its buffers again.
    EXPECT_EQ(PayloadBytes(point), bytes.size());
    EXPECT_TRUE(EncodePayload(point).Join() == request.SerializeAsString());
    AppendPointFrame(&in_place, id, point);
    ASSERT_TRUE(AppendFrame(&twin, FrameType::kRequest, id, request));
  }
  EXPECT_TRUE(in_place == twin);
}

TEST(PointRequest, AClientSendsALargeValueFromWhereItKeepsIt) {
  const std::string value(100'000, 'v');
  const OwnedPointRequest owned({0, {}, 0, "key", "sort", PointPut{{}, {}, {}, value}});
  EXPECT_TRUE(EncodePayload(owned).views().at(1).data() == owned.put->value.data());
}

// Decision 0095.
TEST(PointRequest, APutIsCopiedOnceAndThatCopyIsItsEntry) {
  Random random(5);
  PointRequests points;
  for (std::uint64_t id = 0; id < 300; ++id) {
    points.Add(id, DecodePointRequest(AnyPut(&random).SerializeAsString()).value());
  }
  for (std::size_t i = 0; i < points.size(); ++i) {
    const PointRequest point = points[i];
    Command command;
    command.level =
        FeatureLevel(static_cast<std::uint32_t>(random.Below(features::kNewest.value() + 1)));
    command.session_time_us = random.Next();
    command.shard_time = ShardTime(random.Next());
    command.body = proto::Command::kWrite;
    command.write = WriteOf(point);
    const SharedBytes entry = EncodeCommand(command, point.put->draft);
    ASSERT_TRUE(entry == EncodeCommand(command));
    if (command.level < features::kEnvelopes) continue;
    EXPECT_TRUE(DecodeCommand(entry.view())->write.operations.front().value.data() ==
                point.put->value.data());
  }
}

TEST(PointRequest, APartOutlivesTheWholeAndCopiesNoValue) {
  Random random(7);
  std::vector<std::string> sent;
  auto whole = std::make_unique<PointRequests>();
  std::vector<std::size_t> places;
  for (std::size_t id = 0; id < 300; ++id) {
    sent.push_back((random.OneIn(2) ? AnyGet(&random) : AnyPut(&random)).SerializeAsString());
    whole->Add(id, DecodePointRequest(sent.back()).value());
    if (random.OneIn(3)) places.push_back(id);
  }
  const PointRequests part = whole->Part(places);
  ASSERT_EQ(part.size(), places.size());
  int puts = 0;
  for (std::size_t i = 0; i < part.size(); ++i) {
    if (!part.IsPut(i)) continue;
    ++puts;
    EXPECT_TRUE(part[i].put->value.data() == (*whole)[places[i]].put->value.data());
  }
  EXPECT_GT(puts, 1);
  whole.reset();
  for (std::size_t i = 0; i < part.size(); ++i) {
    EXPECT_EQ(part.IdOf(i), places[i]);
    EXPECT_TRUE(EncodePayload(part[i]).Join() == sent[places[i]]);
  }
}

using Form = RequestView::Form;

proto::Response ResponseTo(Form asked, const PointResult& result) {
  if (asked == Form::kPointGet) return ResponseOf({result.version, result.value, result.ttl_ms});
  proto::Response response;
  response.mutable_written()->set_version(result.version.value());
  return response;
}

/// Expects that they mean the same as to protobuf, whichever way they are read.
bool IsReadInPlace(const std::string& bytes, Form asked) {
  Answer answer{proto::Response()};
  proto::Response twin;
  const bool is_valid = twin.ParseFromString(bytes);
  EXPECT_EQ(ReadAnswer(bytes, asked, &answer), is_valid);
  if (!is_valid) return false;
  const proto::Response read = answer.point ? ResponseTo(asked, *answer.point) : *answer;
  EXPECT_EQ(read.SerializeAsString(), twin.SerializeAsString());
  return answer.point.has_value();
}

TEST(PointAnswer, IsWhatProtobufReads) {
  Random random(1);
  for (int i = 0; i < 20'000; ++i) {
    const Form asked = i % 2 == 0 ? Form::kPointGet : Form::kPointPut;
    const PointResult result{LogIndex(AnyNumber(&random) | 1),
                             std::string(AnyNumber(&random) % 200, 'v'), AnyNumber(&random)};
    std::string bytes = ResponseTo(asked, result).SerializeAsString();
    ASSERT_TRUE(IsReadInPlace(bytes, asked));
    bytes[random.Below(bytes.size())] = static_cast<char>(random.Below(random.OneIn(2) ? 48 : 256));
    if (random.OneIn(4)) bytes.resize(random.Below(bytes.size()));
    IsReadInPlace(bytes, asked);
  }
  EXPECT_TRUE(IsReadInPlace(ResponseOf({}).SerializeAsString(), Form::kPointGet)) << "not found";
}

TEST(PointAnswer, AnythingMoreIsLeftToProtobuf) {
  using Change = std::function<void(proto::Response&)>;
  for (const Form asked : {Form::kPointGet, Form::kPointPut}) {
    const proto::Response plain = ResponseTo(asked, {LogIndex(7), "v"});
    for (const Change& change :
         std::vector<Change>{[](auto& response) { response.mutable_error()->set_code(1); },
                             [](auto& response) { response.add_trace(); },
                             [](auto& response) { response.mutable_got()->add_entries(); },
                             [](auto& response) { response.mutable_got()->clear_entries(); },
                             [](auto& response) { response.mutable_written()->add_counters(1); }}) {
      proto::Response response = plain;
      change(response);
      EXPECT_FALSE(IsReadInPlace(response.SerializeAsString(), asked));
    }
    const std::string one = plain.SerializeAsString();
    EXPECT_FALSE(IsReadInPlace(one + one, asked));
    EXPECT_FALSE(IsReadInPlace(one + "\x28\x01", asked)) << "a field of a later release";
    EXPECT_FALSE(IsReadInPlace(one, Form::kMessage)) << "its caller reads the response";
  }
}

}  // namespace
}  // namespace ringfort::wire
