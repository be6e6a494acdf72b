// Commands are the bytes that protobuf makes of them: earlier releases read them with it.
#include "wire/command_codec.h"

#include <gtest/gtest.h>

#include <string>

#include "base/random.h"

namespace ringfort::wire {
namespace {

/// Of any length as a varint, and often 0.
std::uint64_t AnyNumber(Random& random) {
  return random.OneIn(4) ? 0 : random.Next() >> random.Below(64);
}

void DrawOperation(Random& random, proto::Operation* out) {
  const auto bytes = [&random](char byte) { return std::string(AnyNumber(random) % 20'000, byte); };
  const auto number = [&random] {
    return static_cast<std::int64_t>(AnyNumber(random) - random.Below(3));
  };
  out->set_kind(static_cast<proto::Operation::Kind>(random.Below(7)));
  out->mutable_key()->set_shard_key(bytes('k'));
  out->mutable_key()->set_sort_key(bytes('s'));
  out->set_value(bytes('v'));
  if (random.OneIn(2)) out->set_end(bytes('e'));
  if (random.OneIn(2)) {
    out->mutable_condition()->set_kind(static_cast<proto::Condition::Kind>(1 + random.Below(4)));
    out->mutable_condition()->set_version(AnyNumber(random));
  }
  if (random.OneIn(2)) out->mutable_expiry()->set_ttl_ms(AnyNumber(random));
  if (random.OneIn(2)) out->mutable_expiry()->set_keep(true);
  if (out->kind() != proto::Operation::INCREMENT) return;
  out->mutable_increment()->set_by(number());
  out->mutable_increment()->set_initial(number());
  if (random.OneIn(2)) out->mutable_increment()->set_floor(number());
  if (random.OneIn(2)) out->mutable_increment()->set_ceiling(number());
}

proto::Command DrawCommand(Random& random) {
  proto::Command command;
  command.set_session_time_us(AnyNumber(random));
  command.set_level(static_cast<std::uint32_t>(AnyNumber(random)));
  command.set_drawn_session(AnyNumber(random));
  command.set_shard_time_us(AnyNumber(random));
  command.set_session_owner(AnyNumber(random));
  switch (random.Below(8)) {
    case 0: command.mutable_open_session(); break;
    case 1: command.mutable_verify(); break;
    case 2: command.mutable_move_time(); break;
    case 3:
      command.mutable_keep_session()->set_session(AnyNumber(random));
      command.mutable_keep_session()->set_first_unanswered(AnyNumber(random));
      break;
    default:
      command.mutable_write()->set_session(AnyNumber(random));
      command.mutable_write()->set_sequence(AnyNumber(random));
      command.mutable_write()->set_first_unanswered(AnyNumber(random));
      command.mutable_write()->set_return_previous(random.OneIn(2));
      while (!random.OneIn(3)) DrawOperation(random, command.mutable_write()->add_operations());
  }
  return command;
}

TEST(CommandCodec, ReadsAndWritesWhatProtobufDoes) {
  for (std::uint64_t seed = 0; seed < 3000; ++seed) {
    Random random(seed);
    const proto::Command twin = DrawCommand(random);
    const std::string bytes = twin.SerializeAsString();
    std::optional<Command> read = DecodeCommand(bytes);
    ASSERT_TRUE(read.has_value()) << "seed " << seed;
    ASSERT_EQ(LevelOfCommand(bytes).value(), twin.level());
    ASSERT_EQ(read->body, twin.body_case());
    ASSERT_TRUE(EncodeCommand(*read).view() == bytes) << "seed " << seed;
    if (twin.has_write()) read->write = ViewOf(twin.write());
    ASSERT_TRUE(EncodeCommand(*read).view() == bytes) << "seed " << seed;

    const std::string cut = bytes.substr(0, random.Below(bytes.size()));
    ASSERT_EQ(DecodeCommand(cut).has_value(), proto::Command().ParseFromString(cut)) << seed;
  }
}

TEST(CommandCodec, AValueIsReadInPlace) {
  proto::Command twin;
  twin.mutable_write()->add_operations()->set_value("the value");
  const std::string bytes = twin.SerializeAsString();
  EXPECT_EQ(DecodeCommand(bytes)->write.operations.at(0).value.data(), &bytes[bytes.find("the")]);
}

}  // namespace
}  // namespace ringfort::wire
