// ringfortctl: see program.cc for its commands.
#include <unistd.h>

#include <cstdlib>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "base/descriptors.h"
#include "tools/cli/errors.h"
#include "tools/cli/fd_output.h"
#include "tools/ctl/program.h"

namespace {

std::string_view Variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

bool IsDumb() {
  return Variable("TERM") == "dumb";
}

bool TakesColours() {
  return ::isatty(STDOUT_FILENO) == 1 && Variable("NO_COLOR").empty() &&
         !Variable("TERM").empty() && !IsDumb();
}

}  // namespace

int main(int argc, char** argv) {
  ringfort::OpenStandardDescriptors();
  ringfort::cli::FdOutput to_out(STDOUT_FILENO);
  ringfort::cli::FdOutput to_err(STDERR_FILENO);
  std::ostream out(&to_out);
  std::ostream err(&to_err);
  err << std::unitbuf;
  ringfort::ctl::Terminal terminal{.out = out,
                                   .err = err,
                                   .out_is_terminal = ::isatty(STDOUT_FILENO) == 1,
                                   .err_is_terminal = ::isatty(STDERR_FILENO) == 1,
                                   .colours = TakesColours(),
                                   .is_dumb = IsDumb()};
  const int code = ringfort::ctl::Main(std::vector<std::string>(argv + 1, argv + argc), terminal);
  out.flush();
  if (out) return code;
  err << "error: ringfortctl: standard output did not take the whole answer (is the disk full, or "
         "the reader gone?)\n";
  return code == ringfort::cli::kDone ? ringfort::cli::kFailed : code;
}
