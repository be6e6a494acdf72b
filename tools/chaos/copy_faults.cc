// Copies that are damaged or lost, on one node at a time and only while all others are whole: more
// than that no store with three copies survives.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "tools/chaos/clock.h"
#include "tools/chaos/faults.h"

namespace ringfort::chaos {
namespace {

using std::chrono::seconds;
namespace fs = std::filesystem;

/// A file of the node's log or data that holds something; empty: there is none.
fs::path AnyFile(Arena& arena, std::uint32_t node) {
  std::vector<fs::path> files;
  std::error_code error;
  for (const char* part : {"log", "data"}) {
    for (const auto& entry :
         fs::recursive_directory_iterator(arena.own_nodes().DataDir(node) / part, error)) {
      if (entry.path().extension() == ".trash") continue;  // Nobody reads it any more.
      if (entry.is_regular_file(error) && entry.file_size(error) > 0) files.push_back(entry.path());
    }
  }
  std::sort(files.begin(), files.end());
  return files.empty() ? fs::path() : files[arena.random().Below(files.size())];
}

/// Flips a bit, cuts the end off, or makes zeros of a page. Says which.
std::string Damage(Random& random, const fs::path& path) {
  const std::uint64_t size = fs::file_size(path);
  const std::uint64_t at = random.Below(size);
  const std::uint64_t kind = random.Below(3);
  if (kind == 0) {
    fs::resize_file(path, at);
    return "shortened to " + std::to_string(at) + " bytes";
  }
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  if (kind == 1) {
    file.seekg(static_cast<std::streamoff>(at));
    const auto byte = static_cast<char>(file.get() ^ (1 << random.Below(8)));
    file.seekp(static_cast<std::streamoff>(at));
    file.put(byte);
    return "a bit flipped at " + std::to_string(at);
  }
  constexpr std::uint64_t kPage = 4096;
  const std::uint64_t page = at / kPage * kPage;
  file.seekp(static_cast<std::streamoff>(page));
  file << std::string(std::min(kPage, size - page), '\0');
  return "a page of zeros at " + std::to_string(page);
}

/// A node that cannot use what it has says so and ends; the operator then gives its copies up, as
/// the message says.
Status StartAfterLoss(Arena& arena, std::uint32_t node) {
  arena.nodes().Start(node);
  std::optional<int> code;
  for (const auto end = Clock::now() + seconds(5); !code && Clock::now() < end;) {
    arena.Hold(std::chrono::milliseconds(100), std::chrono::milliseconds(100));
    code = arena.nodes().EndedByItself(node);
  }
  if (!code) return Status::Ok();
  const std::string last = arena.nodes().LastLine(node);
  arena.nodes().Start(node, {"--start_empty"});
  if (*code == 1) return Status::Ok();
  return {Code::kInternal,
          NodeName(node) + " ended with " + std::to_string(*code) +
              " when it was started on a damaged file, not with an error: " + last};
}

Status DamageFile(Arena& arena) {
  if (Status whole = arena.AwaitWhole(); !whole.ok()) return whole;
  const std::uint32_t node = arena.AnyNode();
  arena.nodes().Kill(node);
  const fs::path file = AnyFile(arena, node);
  if (!file.empty()) {
    const std::string damage = Damage(arena.random(), file);
    arena.Say(NodeName(node) + ", " + fs::relative(file, arena.own_nodes().DataDir(node)).string() +
              ": " + damage);
  }
  const Status started = StartAfterLoss(arena, node);
  return started.ok() ? arena.AwaitWhole() : started;
}

Status Wipe(Arena& arena) {
  if (Status whole = arena.AwaitWhole(); !whole.ok()) return whole;
  const std::uint32_t node = arena.AnyNode();
  arena.Say(NodeName(node));
  arena.nodes().Kill(node);
  std::error_code error;
  fs::remove_all(arena.own_nodes().DataDir(node), error);
  const Status started = StartAfterLoss(arena, node);
  return started.ok() ? arena.AwaitWhole() : started;
}

}  // namespace

std::vector<Fault> CopyFaults() {
  const auto kind = FaultClass::kCopy;
  return {
      {"damage", "a byte, a page or the end of a file of a stopped node is lost", kind, 3,
       DamageFile},
      {"wipe", "a node comes back with an empty disk", kind, 3, Wipe},
  };
}

}  // namespace ringfort::chaos
