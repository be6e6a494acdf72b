// The words that a node is started with, as values of flags. What they mean: server_flags.h.
#pragma once

#include <string>
#include <string_view>

#include "ringfort/status.h"

namespace ringfort::server {

/// Sets the flags that the source file `defined_in` defines; those of libraries are unknown here.
/// kInvalidArgument names the word that is wrong. --help and --version print, and end the process.
Status SetFlags(int argc, char** argv, std::string_view defined_in);

/// kInvalidArgument, with what to do about it.
Status WrongFlag(const std::string& what, const std::string& todo);

}  // namespace ringfort::server
