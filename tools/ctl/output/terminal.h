// Where a command prints, and whether a person is looking.
#pragma once

#include <ostream>

namespace ringfort::ctl {

struct Terminal {
  std::ostream& out;
  std::ostream& err;
  bool out_is_terminal = false;
  bool err_is_terminal = false;
  /// `out` takes colours, and NO_COLOR (no-color.org) does not forbid them.
  bool colours = false;
  /// TERM says that no escapes are obeyed.
  bool is_dumb = false;
};

}  // namespace ringfort::ctl
