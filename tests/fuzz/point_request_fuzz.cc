// Any bytes as a request and as a response: what is read in place is the same to protobuf, and what
// is written in place is what protobuf would write.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/check.h"
#include "tests/fuzz/goal.h"
#include "wire/frame.h"
#include "wire/point_request.h"

namespace ringfort::wire {
namespace {

fuzz::Goal reads_large_put("a put of a large value is read in place");
fuzz::Goal reads_large_entry("a large entry is read in place");

template <typename Message>
void CheckRead(std::string_view bytes, const Message& read) {
  Message twin;
  RF_CHECK(twin.ParseFromString(std::string(bytes)));
  RF_CHECK(read.SerializeAsString() == twin.SerializeAsString());
}

void CheckWritten(const auto& point, FrameType type, const google::protobuf::MessageLite& twin) {
  std::string in_place;
  std::string by_protobuf;
  AppendPointFrame(&in_place, 1, point);
  RF_CHECK(AppendFrame(&by_protobuf, type, 1, twin));
  RF_CHECK(in_place == by_protobuf);
  RF_CHECK(EncodePayload(point).Join() == twin.SerializeAsString());
}

void Check(std::string_view bytes) {
  if (const std::optional<PointRequest> point = DecodePointRequest(bytes)) {
    PointRequests points;
    points.Add(1, *point);
    CheckRead(bytes, RequestOf(points[0]));
    CheckWritten(OwnedPointRequest(*point), FrameType::kRequest, RequestOf(*point));
    reads_large_put.Reach(point->has_large_value());
  }
  if (const std::optional<GotEntry> got = DecodeGot(bytes)) {
    CheckRead(bytes, ResponseOf(*got));
    CheckWritten(*got, FrameType::kResponse, ResponseOf(*got));
    reads_large_entry.Reach(bytes.size() > kInlineValueBytesMax);
  }
  if (const std::optional<LogIndex> version = DecodeWritten(bytes)) {
    proto::Response read;
    read.mutable_written()->set_version(version->value());
    CheckRead(bytes, read);
  }
}

}  // namespace
}  // namespace ringfort::wire

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  ringfort::wire::Check({reinterpret_cast<const char*>(data), size});
  return 0;
}
