#include "tools/chaos/certificates.h"

#include <system_error>

#include "tools/chaos/nodes.h"
#include "tools/chaos/process.h"

namespace ringfort::chaos {
namespace {

constexpr std::chrono::seconds kMadeWithin{30};

}  // namespace

Result<Certificates> Certificates::Make(const std::filesystem::path& ringfortctl,
                                        const std::filesystem::path& dir, std::uint32_t nodes) {
  Certificates made(ringfortctl, dir);
  if (Status status = made.Run({"init", dir.string(), "chaos"}); !status.ok()) return status;
  if (Status status = made.Run({"client", dir.string(), "operator", "--role=operator"});
      !status.ok()) {
    return status;
  }
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    if (Status status = made.Renew(node, std::chrono::hours(24)); !status.ok()) return status;
  }
  return made;
}

std::string Certificates::OfNode(std::uint32_t node) const {
  return (dir_ / ("node-" + std::to_string(node))).string();
}

Status Certificates::Renew(std::uint32_t node, std::chrono::hours life) {
  const std::string at = OfNode(node);
  const std::string next = at + "." + std::to_string(++made_[node]);
  if (Status status = Run({"node", dir_.string(), std::to_string(node), "--out=" + next,
                           "--days=" + std::to_string(life / std::chrono::hours(24))});
      !status.ok()) {
    return status;
  }
  // A link is replaced at one moment; two files are not.
  std::error_code error;
  std::filesystem::create_directory_symlink(next, next + ".link", error);
  if (!error) std::filesystem::rename(next + ".link", at, error);
  return error ? Status(Code::kIoError, at + ": " + error.message()) : Status::Ok();
}

Status Certificates::Run(const std::vector<std::string>& words) const {
  std::vector<std::string> command = {ringfortctl_.string(), "certs"};
  command.append_range(words);
  const std::string output = dir_.string() + ".txt";
  if (Process(command, output).Wait(kMadeWithin) == 0) return Status::Ok();
  return {Code::kInternal, "ringfortctl certs " + words.front() + ": " + LastLineOf(output)};
}

}  // namespace ringfort::chaos
