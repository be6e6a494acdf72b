// Any bytes as a request: what is taken for a point request is the same request to protobuf, and
// the answer that is written in place is the one that protobuf would write.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/check.h"
#include "wire/frame.h"
#include "wire/point_request.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ringfort;  // NOLINT: tests only
  const auto point = wire::DecodePointRequest({reinterpret_cast<const char*>(data), size});
  if (!point) return 0;
  proto::Request request;
  RF_CHECK(request.ParseFromArray(data, static_cast<int>(size)));
  wire::PointRequests points;
  points.Add(1, *point);
  RF_CHECK(wire::RequestOf(points[0]).SerializeAsString() == request.SerializeAsString());

  const wire::GotEntry got{LogIndex(point->map_version), point->sort_key, point->timeout_ms};
  std::string in_place;
  std::string by_protobuf;
  wire::AppendResponseFrame(&in_place, 1, got);
  RF_CHECK(wire::AppendFrame(&by_protobuf, wire::FrameType::kResponse, 1, wire::ResponseOf(got)));
  RF_CHECK(in_place == by_protobuf);
  return 0;
}
