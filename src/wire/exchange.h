// A request and its answer as a client has them: protobuf's objects, or a point request's plain
// ones (decision 0039). The bytes on the wire are the same.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "ringfort/client.pb.h"
#include "ringfort/status.h"
#include "wire/point_request.h"

namespace ringfort::wire {

/// A request of either form, which outlives the view.
class RequestView {
 public:
  enum class Form : std::uint8_t { kMessage, kPointGet, kPointPut };

  RequestView(const proto::Request& message) : message_(&message) {}  // NOLINT: a view
  RequestView(const PointRequest& point) : point_(&point) {}          // NOLINT: a view

  /// Exactly one of the two is null.
  [[nodiscard]] const proto::Request* message() const { return message_; }
  [[nodiscard]] const PointRequest* point() const { return point_; }
  [[nodiscard]] Form form() const {
    if (point_ == nullptr) return Form::kMessage;
    return point_->put ? Form::kPointPut : Form::kPointGet;
  }
  /// A copy.
  [[nodiscard]] proto::Request ToMessage() const {
    return point_ == nullptr ? *message_ : RequestOf(*point_);
  }

 private:
  const proto::Request* message_ = nullptr;
  const PointRequest* point_ = nullptr;
};

/// What a point request has led to: as GotEntry, or of a put only the version.
struct PointResult {
  LogIndex version;
  std::string value = {};
  std::uint64_t ttl_ms = 0;
  /// Of the response on the wire.
  std::size_t payload_bytes = 0;
};

/// A node's response, or why there is none. Only who has sent a point request needs more than the
/// base class.
struct Answer : Result<proto::Response> {
  using Result::Result;

  /// Stands for the response, which is empty then. None: read the response. It may be a success
  /// with more fields, from a later release.
  std::optional<PointResult> point = std::nullopt;
};

/// Reads the response to a request of that form into `answer`, which has an empty one. False: the
/// bytes are no response.
[[nodiscard]] bool ReadAnswer(std::string_view response, RequestView::Form asked, Answer* answer);

}  // namespace ringfort::wire
