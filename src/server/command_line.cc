#include "server/command_line.h"

#include <gflags/gflags.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <vector>

#include "ringfort/version.h"
#include "rocks/rocks_store.h"

namespace ringfort::server {
namespace {

/// By name.
std::vector<gflags::CommandLineFlagInfo> FlagsOf(std::string_view file) {
  std::vector<gflags::CommandLineFlagInfo> flags;
  gflags::GetAllFlags(&flags);
  std::erase_if(flags, [file](const auto& flag) { return flag.filename != file; });
  return flags;
}

[[noreturn]] void PrintHelp(const std::vector<gflags::CommandLineFlagInfo>& flags) {
  std::printf(
      "ringfortd %s: a storage node of a Ringfort cluster\n\n"
      "  ringfortd --config=FILE --node=ID --data_dir=DIR [FLAG ...]\n"
      "  ringfortd --join=HOST:PORT,... --node=ID --listen=HOST:PORT [--address=HOST:PORT] "
      "--data_dir=DIR [FLAG ...]\n"
      "  ringfortd --data_dir=DIR --bring_back=N [--dry_run]\n"
      "  ringfortd --data_dir=DIR --accept_old_copies [--dry_run]\n"
      "  ringfortd --data_dir=DIR --recover_cluster_from_this_copy [--dry_run]\n\n",
      kVersion);
  for (const gflags::CommandLineFlagInfo& info : flags) {
    std::printf("  --%s (%s, default %s)\n      %s\n", info.name.c_str(), info.type.c_str(),
                info.default_value.empty() ? "none" : info.default_value.c_str(),
                info.description.c_str());
  }
  std::exit(0);
}

}  // namespace

Status WrongFlag(const std::string& what, const std::string& todo) {
  return Status(Code::kInvalidArgument, what + " (" + todo + ")");
}

// gflags' own parser prints and exits as it likes; ours says one line and which word is wrong.
Status SetFlags(int argc, char** argv, std::string_view defined_in) {
  const std::vector<gflags::CommandLineFlagInfo> own = FlagsOf(defined_in);
  for (int i = 1; i < argc; ++i) {
    std::string_view word = argv[i];
    if (word == "--help" || word == "-h") PrintHelp(own);
    if (word == "--version") {
      std::printf("ringfortd %s (%s)\n", kVersion, rocks::RocksVersion().c_str());
      std::exit(0);
    }
    if (!word.starts_with("-") || word == "-" || word == "--") {
      return WrongFlag(std::string(word) + ": not a flag", "ringfortd --help lists them");
    }
    word.remove_prefix(word.starts_with("--") ? 2 : 1);
    const std::size_t equals = word.find('=');
    const std::string name(word.substr(0, equals));
    const auto flag = std::ranges::find(own, name, &gflags::CommandLineFlagInfo::name);
    if (flag == own.end()) {
      return WrongFlag("--" + name + ": there is no such flag", "ringfortd --help lists them");
    }
    std::string value;
    if (equals != std::string_view::npos) {
      value = word.substr(equals + 1);
    } else if (flag->type == "bool") {
      value = "true";
    } else if (i + 1 < argc) {
      value = argv[++i];
    } else {
      return WrongFlag("--" + name + ": it has no value", "write --" + name + "=VALUE");
    }
    if (gflags::SetCommandLineOption(name.c_str(), value.c_str()).empty()) {
      return WrongFlag("--" + name + "=" + value + ": not a value for this flag",
                       "it is a " + flag->type);
    }
  }
  return Status::Ok();
}

}  // namespace ringfort::server
