// Below level 8, commands are the bytes that protobuf makes of them: earlier releases read them
// with it. An envelope says the same.
#include "wire/command_codec.h"

#include <gtest/gtest.h>

#include <string>

#include "base/random.h"
#include "features/features.h"
#include "ringfort/limits.h"
#include "wire/envelope.h"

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
  command.set_level(static_cast<std::uint32_t>(random.Below(features::kEnvelopes.value())));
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

TEST(CommandCodec, ReadsAnyLevelOfProtobuf) {
  for (const std::uint32_t level : {8U, 127U, 128U, 1U << 14, UINT32_MAX}) {
    proto::Command twin;
    twin.set_level(level);
    twin.mutable_move_time();
    EXPECT_EQ(DecodeCommand(twin.SerializeAsString())->level.value(), level);
    EXPECT_EQ(LevelOfCommand(twin.SerializeAsString()).value(), level);
  }
}

std::string EnvelopeOf(const proto::Command& twin) {
  const std::string bytes = twin.SerializeAsString();
  Command command = DecodeCommand(bytes).value();
  command.level = features::kEnvelopes;
  return std::string(EncodeCommand(command).view());
}

std::string EnvelopeOfAPut() {
  proto::Command twin;
  twin.mutable_write()->add_operations()->set_value("the value");
  return EnvelopeOf(twin);
}

TEST(Envelope, SaysWhatProtobufDoes) {
  for (std::uint64_t seed = 0; seed < 3000; ++seed) {
    Random random(seed);
    proto::Command twin = DrawCommand(random);
    if (!twin.has_open_session()) {
      twin.clear_drawn_session();
      twin.clear_session_owner();
    }
    const std::string bytes = EnvelopeOf(twin);
    ASSERT_TRUE(IsEnvelope(bytes) && !IsEnvelope(twin.SerializeAsString())) << "seed " << seed;
    Command read = DecodeCommand(bytes).value();
    read.level = FeatureLevel(twin.level());
    ASSERT_TRUE(EncodeCommand(read).view() == twin.SerializeAsString()) << "seed " << seed;
  }
}

// On an operation that is no range, a client's `end` has no limit but that of the whole write.
TEST(Envelope, HoldsTheLargestThatPassesTheChecksOfARequest) {
  proto::Command twin;
  proto::Operation* put = twin.mutable_write()->add_operations();
  put->mutable_key()->set_shard_key(std::string(limits::kShardKeyMax, 'k'));
  put->mutable_key()->set_sort_key(std::string(limits::kSortKeyMax, 's'));
  put->set_value(std::string(limits::kValueMax, 'v'));
  put->set_end(std::string(limits::kBatchMax, 'e'));
  const std::string bytes = EnvelopeOf(twin);
  const Operation read = DecodeCommand(bytes)->write.operations.at(0);
  EXPECT_TRUE(read.value == put->value() && read.end == put->end());
}

TEST(Envelope, AValueIsReadInPlace) {
  const std::string bytes = EnvelopeOfAPut();
  EXPECT_EQ(DecodeCommand(bytes)->write.operations.at(0).value.data(), &bytes[55]);
}

TEST(Envelope, ProtobufReadsItsLevelAndNoCommand) {
  EXPECT_EQ(LevelOfCommand(EnvelopeOfAPut()), features::kEnvelopes);
  EXPECT_FALSE(proto::Command().ParseFromString(EnvelopeOfAPut()));
}

TEST(Envelope, OfANewerLevelOnlyThatIsRead) {
  std::string bytes = EnvelopeOfAPut();
  bytes[1] = static_cast<char>(features::kNewest.value() + 1);
  EXPECT_EQ(DecodeCommand(bytes)->level, features::kNewest + 1);
  EXPECT_EQ(DecodeCommand(bytes)->body, proto::Command::BODY_NOT_SET);
}

// So no bit is passed over that a later release gives a meaning.
TEST(Envelope, ChangedOrCutBytesAreRefusedOrReadExactly) {
  const std::string whole = EnvelopeOfAPut();
  const auto check = [](const std::string& bytes) {
    const std::optional<Command> read = DecodeCommand(bytes);
    return !read || EncodeCommand(*read).view() == bytes;
  };
  for (std::size_t at = 3; at < whole.size(); ++at) {
    EXPECT_TRUE(check(whole.substr(0, at))) << at;
    std::string changed = whole;
    for (int byte = 0; byte < 256; ++byte) {
      changed[at] = static_cast<char>(byte);
      ASSERT_TRUE(check(changed)) << "byte " << at << " is " << byte;
    }
  }
}

}  // namespace
}  // namespace ringfort::wire
