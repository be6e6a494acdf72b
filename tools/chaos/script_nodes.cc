#include "tools/chaos/script_nodes.h"

#include <csignal>
#include <fstream>
#include <regex>
#include <sstream>
#include <string_view>
#include <utility>

#include "tools/chaos/process.h"

namespace ringfort::chaos {

std::string LastLineOf(const std::string& path) {
  std::ifstream file(path);
  std::string last;
  for (std::string line; std::getline(file, line);) last = line;
  return last;
}

Result<std::unique_ptr<ScriptNodes>> ScriptNodes::Open(std::filesystem::path script,
                                                       std::filesystem::path dir, std::string log) {
  if (!std::filesystem::exists(script)) {
    return Status(Code::kNotFound,
                  script.string() + " is not there (run the tool from its build folder)");
  }
  std::ifstream file(dir / "config.textproto");
  if (!file) {
    return Status(Code::kNotFound, "there is no cluster in " + dir.string() +
                                       " (start one: scripts/cluster up; or name its folder)");
  }
  std::ostringstream text;
  text << file.rdbuf();
  std::unique_ptr<ScriptNodes> nodes(
      new ScriptNodes(std::move(script), std::move(dir), std::move(log)));
  const std::string config = text.str();
  static const std::regex address("\\baddress\\s*:\\s*[\"']([^\"']+)[\"']");
  for (std::sregex_iterator at(config.begin(), config.end(), address), end; at != end; ++at) {
    nodes->seeds_.push_back((*at)[1]);
  }
  for (std::uint32_t node = 1; node <= nodes->count(); ++node) {
    if (nodes->pid(node) == 0) {
      return Status(Code::kNotFound, "node " + std::to_string(node) +
                                         " does not run, or the ids are not 1, 2, ... (start what "
                                         "does not run: scripts/cluster up)");
    }
  }
  return nodes;
}

std::string ScriptNodes::tls() const {
  const std::filesystem::path made = dir_ / "certs/admin";
  return std::filesystem::exists(made) ? made.string() : "";
}

std::string ScriptNodes::FileOf(std::uint32_t node, const std::string& kind) const {
  return (dir_ / ("node-" + std::to_string(node) + "." + kind)).string();
}

// A recorded id may be another program's by now, or that of another cluster's node.
pid_t ScriptNodes::pid(std::uint32_t node) {
  pid_t pid = 0;
  std::ifstream(FileOf(node, "pid")) >> pid;
  std::error_code gone;
  const std::filesystem::path process = "/proc/" + std::to_string(pid);
  const auto program = std::filesystem::read_symlink(process / "exe", gone);
  if (gone || !program.filename().string().starts_with("ringfortd")) return 0;
  constexpr std::string_view kFlag = "--data_dir=";
  const std::filesystem::path own = dir_ / ("node-" + std::to_string(node));
  std::ifstream words(process / "cmdline");
  for (std::string word; std::getline(words, word, '\0');) {
    if (!word.starts_with(kFlag)) continue;
    if (std::filesystem::equivalent(word.substr(kFlag.size()), own, gone)) return pid;
  }
  return 0;
}

void ScriptNodes::Start(std::uint32_t node, const std::vector<std::string>& /*flags*/) {
  {
    const std::lock_guard lock(mutex_);
    if (pid(node) != 0) return;
    for (std::uint32_t other = 1; other <= count(); ++other) {
      if (pid(other) == 0 && !ended_.contains(other)) died_.insert(other);
    }
    ended_.clear();
  }
  Process up({"/usr/bin/env", "RINGFORT_CLUSTER_DIR=" + dir_.string(), script_.string(), "up"},
             log_);
  // What is not back after that is found at the end of the run.
  up.Wait(std::chrono::minutes(2));
}

void ScriptNodes::Signal(std::uint32_t node, int signal) {
  if (const pid_t process = pid(node); process != 0) ::kill(process, signal);
}

bool ScriptNodes::End(std::uint32_t node, int signal, std::chrono::milliseconds limit) {
  {
    const std::lock_guard lock(mutex_);
    ended_.insert(node);
  }
  const pid_t process = pid(node);
  if (process == 0) return true;
  ::kill(process, signal);
  return AwaitEnd(process, limit);
}

// What is still there after that keeps its ports, and is found at the end of the run.
void ScriptNodes::Kill(std::uint32_t node) {
  End(node, SIGKILL, std::chrono::minutes(2));
}

std::optional<int> ScriptNodes::Stop(std::uint32_t node, std::chrono::milliseconds limit) {
  if (End(node, SIGTERM, limit)) return 0;
  Kill(node);
  return std::nullopt;
}

void ScriptNodes::Freeze(std::uint32_t node) {
  Signal(node, SIGSTOP);
}

void ScriptNodes::Thaw(std::uint32_t node) {
  Signal(node, SIGCONT);
}

std::optional<int> ScriptNodes::EndedByItself(std::uint32_t node) {
  const std::lock_guard lock(mutex_);
  const bool died = died_.erase(node) > 0 || (pid(node) == 0 && ended_.insert(node).second);
  if (!died) return std::nullopt;
  return -1;  // Only its parent knows the code.
}

std::string ScriptNodes::LastLine(std::uint32_t node) const {
  return LastLineOf(FileOf(node, "log"));
}

}  // namespace ringfort::chaos
