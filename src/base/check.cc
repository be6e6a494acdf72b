#include "base/check.h"

#include <cstdlib>

#include "base/descriptors.h"

namespace ringfort::internal {

void CheckFailed(const char* file, int line, const char* condition, const std::string& message) {
  WriteLastWords(std::string(file) + ":" + std::to_string(line) + ": check failed: " + condition +
                 " " + message + "\n");
  std::abort();
}

CheckMessage::CheckMessage(const char* file, int line, const char* condition)
    : file_(file),
      line_(line),
      condition_(condition),
      stream_(std::make_unique<std::ostringstream>()) {}

CheckMessage::~CheckMessage() {
  CheckFailed(file_, line_, condition_, stream_->str());
}

}  // namespace ringfort::internal
