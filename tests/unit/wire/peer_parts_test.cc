// A message of millions of empty parts is refused before it is parsed: eight million of them in one
// batch took 1.1 GB.
#include "wire/peer_parts.h"

#include <gtest/gtest.h>

#include <string>

#include "ringfort/client.pb.h"
#include "ringfort/limits.h"
#include "ringfort/peer.pb.h"

namespace ringfort::wire {
namespace {

constexpr int kMany = 2'000'000;

TEST(PeerParts, WhatTheLargestNodeSaysPasses) {
  constexpr std::uint32_t kShards = 65'536;
  proto::PeerMessage report;
  for (std::uint32_t shard = 0; shard < kShards; ++shard) {
    proto::LedReport* led = report.mutable_node_report()->add_led();
    led->set_shard(shard);
    led->set_term(1000);
    for (std::uint32_t i = 1; i <= 3; ++i) {
      led->mutable_members()->add_voters()->set_incarnation(std::string(16, 'i'));
      led->mutable_members()->add_outgoing()->set_incarnation(std::string(16, 'i'));
      led->add_followers()->set_node(i);
    }
  }
  EXPECT_TRUE(IsPeerMessageSmall(report.SerializeAsString()));
}

// The bytes of a value are not taken for parts, whatever they are.
TEST(PeerParts, DataAreNoParts) {
  proto::PeerMessage batch;
  const std::string zeros("\x0a\x00", 2);
  std::string data;
  while (data.size() < limits::kValueMax) data += zeros;
  batch.mutable_raft()->add_messages()->mutable_append_request()->add_entries()->set_data(data);
  EXPECT_TRUE(IsPeerMessageSmall(batch.SerializeAsString()));
}

TEST(PeerParts, MillionsOfThemDoNotWhereverTheyAre) {
  proto::PeerMessage message;
  const auto is_small = [&message] {
    const bool small = IsPeerMessageSmall(message.SerializeAsString());
    message.Clear();
    return small;
  };
  for (int i = 0; i < kMany; ++i) message.mutable_raft()->add_messages();
  EXPECT_FALSE(is_small());
  proto::RaftMessage* raft = message.mutable_raft()->add_messages();
  for (int i = 0; i < kMany; ++i) raft->mutable_append_request()->add_entries();
  EXPECT_FALSE(is_small());
  for (int i = 0; i < kMany; ++i) message.mutable_heartbeat()->add_leads();
  EXPECT_FALSE(is_small());
  for (int i = 0; i < kMany; ++i) message.mutable_heartbeat_ack()->add_not_followed();
  EXPECT_FALSE(is_small());
  for (int i = 0; i < kMany; ++i) message.mutable_bootstrap_record()->add_shards();
  EXPECT_FALSE(is_small());
  for (int i = 0; i < kMany; ++i) message.mutable_snapshot()->mutable_begin()->add_files();
  EXPECT_FALSE(is_small());
  proto::LedReport* led = message.mutable_node_report()->add_led();
  for (int i = 0; i < kMany; ++i) led->mutable_members()->add_learners();
  EXPECT_FALSE(is_small());
  proto::ClusterMap map;
  for (int i = 0; i < kMany; ++i) map.add_shards();
  message.mutable_map_answer()->set_map(map.SerializeAsString());
  EXPECT_FALSE(is_small());
  map.Clear();
  proto::Grantee* grantee = map.mutable_access()->add_grantees();
  for (int i = 0; i < kMany; ++i) grantee->add_grants();
  message.mutable_map_answer()->set_map(map.SerializeAsString());
  EXPECT_FALSE(is_small());
  for (int i = 0; i < kMany; ++i) message.mutable_bootstrap_record()->add_operators();
  EXPECT_FALSE(is_small());
}

TEST(PeerParts, WhatIsNoMessageEnds) {
  for (const char fill : {'\x0a', '\xff', '\x00', '\x0b'}) {
    static_cast<void>(IsPeerMessageSmall(std::string(5'000'000, fill)));
  }
}

// To protobuf a map is only bytes: it reads on behind one whose tags are zeros.
TEST(PeerParts, AreNotHiddenBehindTagsOfZero) {
  proto::PeerMessage zeros;
  zeros.mutable_map_answer()->set_map(std::string(3, '\0'));
  proto::PeerMessage report;
  for (int i = 0; i < kMany; ++i) report.mutable_node_report()->add_led();
  EXPECT_FALSE(IsPeerMessageSmall(zeros.SerializeAsString() + report.SerializeAsString()));
}

// To protozero a length of 2^32 is one of 0, and it reads on.
TEST(PeerParts, AreNotHiddenBehindALengthThatProtobufRefuses) {
  std::string message = "\x0a\x80\x80\x80\x80\x10";
  for (std::size_t i = 0; i <= kPeerPartsMax; ++i) message.append("\x0a\x00", 2);
  EXPECT_FALSE(IsPeerMessageSmall(message));
}

}  // namespace
}  // namespace ringfort::wire
