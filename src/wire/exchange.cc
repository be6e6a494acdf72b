#include "wire/exchange.h"

namespace ringfort::wire {

bool ReadAnswer(std::string_view response, RequestView::Form asked, Answer* answer) {
  if (asked == RequestView::Form::kPointGet) {
    if (const std::optional<GotEntry> got = DecodeGot(response)) {
      answer->point = {got->version, std::string(got->value), got->ttl_ms, response.size()};
      return true;
    }
  } else if (asked == RequestView::Form::kPointPut) {
    if (const std::optional<LogIndex> version = DecodeWritten(response)) {
      answer->point = {.version = *version, .payload_bytes = response.size()};
      return true;
    }
  }
  return answer->value().ParseFromArray(response.data(), static_cast<int>(response.size()));
}

}  // namespace ringfort::wire
