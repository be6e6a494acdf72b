// Protobuf is the dumb twin.
#include "wire/heartbeat_codec.h"

#include <gtest/gtest.h>

#include <string>

#include "base/random.h"
#include "wire/fields.h"

namespace ringfort::wire {
namespace {

/// With some of all the numbers that it has, so also with one that is added later.
template <typename Body>
Body AnyBody(Random* random) {
  Body body;
  for (int field = 1; field < 40; ++field) {
    const std::uint64_t value = random->Next() >> random->Below(64);
    const std::uint64_t form = random->Below(8);
    const auto write = [&](auto& out) {
      if (form < 3) out.Varint(field, value);
      if (form == 3) out.Fixed64(field, value);
    };
    const std::string bytes = EncodeAsRope(write).Join();
    Body once;
    Body twice;
    if (!once.ParseFromString(bytes) || !twice.ParseFromString(bytes + bytes)) continue;
    // What protobuf does not know, it keeps as often as it stands.
    if (once.ByteSizeLong() == twice.ByteSizeLong()) body.MergeFrom(once);
  }
  return body;
}

proto::PeerMessage MessageOf(const LivenessMessage& body) {
  proto::PeerMessage message;
  if (const auto* one = std::get_if<proto::Heartbeat>(&body)) *message.mutable_heartbeat() = *one;
  if (const auto* one = std::get_if<proto::HeartbeatAck>(&body)) {
    *message.mutable_heartbeat_ack() = *one;
  }
  return message;
}

template <typename Body>
void CompareWithProtobuf() {
  Random random(1);
  int in_place = 0;
  for (int i = 0; i < 5000; ++i) {
    const Body body = AnyBody<Body>(&random);
    std::string bytes = EncodePeerMessage(body);
    ASSERT_EQ(bytes, MessageOf(body).SerializeAsString());
    if (random.OneIn(2)) bytes[random.Below(bytes.size())] = static_cast<char>(random.Next());
    if (random.OneIn(8)) bytes.resize(random.Below(bytes.size()));
    if (random.OneIn(8)) bytes += EncodePeerMessage(AnyBody<Body>(&random));
    const LivenessMessage read = DecodeLiveness(bytes);
    if (std::holds_alternative<std::monostate>(read)) continue;
    ++in_place;
    proto::PeerMessage twin;
    ASSERT_TRUE(twin.ParseFromString(bytes));
    ASSERT_EQ(MessageOf(read).SerializeAsString(), twin.SerializeAsString());
  }
  EXPECT_GT(in_place, 1000);
}

TEST(HeartbeatCodec, WritesAndReadsHeartbeatsAsProtobufDoes) {
  CompareWithProtobuf<proto::Heartbeat>();
}

TEST(HeartbeatCodec, WritesAndReadsAcknowledgementsAsProtobufDoes) {
  CompareWithProtobuf<proto::HeartbeatAck>();
}

}  // namespace
}  // namespace ringfort::wire
