// A terminal's screen that is drawn again and again, and given back as it was.
#pragma once

#include <array>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <ostream>
#include <string>

#include "tools/cli/interrupt.h"

namespace ringfort::ctl {

struct TerminalSize {
  std::size_t rows;
  std::size_t columns;
};
/// Of the terminal that `fd` is; what terminals had of old, where it does not tell.
TerminalSize SizeOfTerminal(int fd);

/// One at a time in a process. An interrupt ends Wait, as Interrupt says. The screen is also given
/// back before a key or a polite kill ends or stops the process.
class Screen {
 public:
  /// `out` is a terminal, and standard output.
  explicit Screen(std::ostream& out);
  ~Screen();
  Screen(const Screen&) = delete;
  Screen& operator=(const Screen&) = delete;

  /// In the place of what was drawn before; what does not fit the terminal is cut.
  void Draw(const std::string& text);
  /// False once an interrupt has come.
  bool Wait(std::chrono::milliseconds interval) { return interrupt_.Wait(interval); }

 private:
  /// While it lives, these signals first give the screen back, unless they are ignored.
  class Handlers {
   public:
    Handlers();
    ~Handlers();
    Handlers(const Handlers&) = delete;
    Handlers& operator=(const Handlers&) = delete;

   private:
    static constexpr std::array kSignals{SIGINT, SIGTERM, SIGQUIT, SIGTSTP};
    std::array<struct sigaction, kSignals.size()> before_{};
  };

  std::ostream& out_;
  /// Before interrupt_, which takes the first SIGINT or SIGTERM.
  const Handlers handlers_;
  const cli::Interrupt interrupt_;
};

/// The text's first `rows` lines, each cut to `columns` and written over the one that stands there,
/// in ANSI escapes.
std::string FrameOf(const std::string& text, std::size_t rows, std::size_t columns);

}  // namespace ringfort::ctl
