// What a target has to reach, or it tests nothing.
#pragma once

#include <cstdio>
#include <utility>

namespace ringfort::fuzz {

/// Make it a global. scripts/fuzz reads its two lines, and fails a run that lacks the second.
class Goal {
 public:
  /// `what` is a literal.
  explicit Goal(const char* what) noexcept : what_(what) { Say("goal"); }

  void Reach(bool is_reached = true) {
    if (is_reached && !std::exchange(reached_, true)) Say("reached");
  }

 private:
  void Say(const char* word) const {
    std::printf("%s: %s\n", word, what_);
    std::fflush(stdout);
  }

  const char* const what_;
  bool reached_ = false;
};

}  // namespace ringfort::fuzz
