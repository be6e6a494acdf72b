#include "tools/ctl/output/screen.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <cerrno>
#include <sstream>
#include <string_view>
#include <tuple>

#include "tools/ctl/output/text_table.h"

namespace ringfort::ctl {
namespace {

// The other screen and no cursor; and back.
constexpr std::string_view kEnter = "\x1b[?1049h\x1b[?25l";
constexpr std::string_view kLeave = "\x1b[?25h\x1b[?1049l";

void LeaveAndObey(int signal) {
  const int error = errno;
  std::ignore = ::write(STDOUT_FILENO, kLeave.data(), kLeave.size());
  const struct sigaction plain{};
  struct sigaction own{};
  ::sigaction(signal, &plain, &own);
  sigset_t only;
  ::sigemptyset(&only);
  ::sigaddset(&only, signal);
  ::pthread_sigmask(SIG_UNBLOCK, &only, nullptr);  // It is blocked in its handler.
  std::raise(signal);
  // It was Ctrl-Z, and the process goes on.
  ::sigaction(signal, &own, nullptr);
  std::ignore = ::write(STDOUT_FILENO, kEnter.data(), kEnter.size());
  errno = error;
}

}  // namespace

Screen::Handlers::Handlers() {
  struct sigaction action{};
  action.sa_handler = LeaveAndObey;
  action.sa_flags = SA_RESTART;
  for (std::size_t i = 0; i < kSignals.size(); ++i) {
    ::sigaction(kSignals[i], nullptr, &before_[i]);
    if (before_[i].sa_handler != SIG_IGN) ::sigaction(kSignals[i], &action, nullptr);
  }
}

Screen::Handlers::~Handlers() {
  for (std::size_t i = 0; i < kSignals.size(); ++i) ::sigaction(kSignals[i], &before_[i], nullptr);
}

TerminalSize SizeOfTerminal(int fd) {
  ::winsize size{};
  const bool known = ::ioctl(fd, TIOCGWINSZ, &size) == 0 && size.ws_row > 0 && size.ws_col > 0;
  return known ? TerminalSize{size.ws_row, size.ws_col} : TerminalSize{24, 80};
}

Screen::Screen(std::ostream& out) : out_(out) {
  out_ << kEnter << std::flush;
}

Screen::~Screen() {
  out_ << kLeave << std::flush;
}

void Screen::Draw(const std::string& text) {
  const TerminalSize size = SizeOfTerminal(STDOUT_FILENO);
  out_ << FrameOf(text, size.rows, size.columns) << std::flush;
}

std::string FrameOf(const std::string& text, std::size_t rows, std::size_t columns) {
  std::string frame = "\x1b[H";
  std::istringstream lines(text);
  std::size_t row = 0;
  for (std::string line; row < rows && std::getline(lines, line); ++row) {
    frame += (row == 0 ? "" : "\r\n") + TruncatePrefixTo(line, columns) + "\x1b[K";
  }
  return frame + "\x1b[J";
}

}  // namespace ringfort::ctl
