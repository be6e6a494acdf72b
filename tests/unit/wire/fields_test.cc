// The writer of fields, beside protobuf as its dumb twin.
#include "wire/fields.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "ringfort/peer.pb.h"

namespace ringfort::wire {
namespace {

// Short fields are gathered, long ones appended, and large ones shared: each kind follows each.
TEST(EncodeAsRope, HasTheBytesThatProtobufWrites) {
  constexpr std::size_t kBytesMax[] = {4, 300, 300, 2000, 2 * kSharedBytesMin};
  Random random(1);
  for (int round = 0; round < 1000; ++round) {
    proto::AppendRequest twin;
    std::vector<std::pair<std::uint64_t, SharedBytes>> entries(random.Below(30));
    for (auto& [index, data] : entries) {
      index = random.Next() >> random.Below(64);
      const std::size_t bytes = random.Below(kBytesMax[random.Below(std::size(kBytesMax))]);
      data = SharedBytes(std::string(bytes, static_cast<char>(random.Next())));
      proto::LogEntry* entry = twin.add_entries();
      entry->set_index(index);
      entry->mutable_data()->assign(data.view());
    }
    ByteRope rope = EncodeAsRope([&entries](auto& out) {
      for (const auto& entry : entries) {
        out.Message(proto::AppendRequest::kEntriesFieldNumber, [&entry](auto& inner) {
          inner.Varint(proto::LogEntry::kIndexFieldNumber, entry.first);
          inner.Bytes(proto::LogEntry::kDataFieldNumber, entry.second);
        });
      }
    });
    ASSERT_TRUE(std::move(rope).Join() == twin.SerializeAsString()) << "round " << round;
  }
}

}  // namespace
}  // namespace ringfort::wire
