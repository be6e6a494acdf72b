// The nodes of a cluster that scripts/cluster runs: their processes can be ended, frozen and
// started.
#pragma once

#include <filesystem>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "ringfort/status.h"
#include "tools/chaos/nodes.h"

namespace ringfort::chaos {

class ScriptNodes final : public Nodes {
 public:
  /// `script` is scripts/cluster, `dir` where it keeps the cluster; what it says goes to `log`.
  /// kNotFound: there is none.
  static Result<std::unique_ptr<ScriptNodes>> Open(std::filesystem::path script,
                                                   std::filesystem::path dir, std::string log);

  [[nodiscard]] std::uint32_t count() const override {
    return static_cast<std::uint32_t>(seeds_.size());
  }
  [[nodiscard]] std::vector<std::string> seeds() const override { return seeds_; }
  [[nodiscard]] std::string tls() const override;

  using Nodes::Start;
  /// Starts all that should run: the script waits until they are back, and one alone may never be.
  void Start(std::uint32_t node, const std::vector<std::string>& flags) override;
  void Kill(std::uint32_t node) override;
  std::optional<int> Stop(std::uint32_t node, std::chrono::milliseconds limit) override;
  void Freeze(std::uint32_t node) override;
  void Thaw(std::uint32_t node) override;
  std::optional<int> EndedByItself(std::uint32_t node) override;
  [[nodiscard]] pid_t pid(std::uint32_t node) override;
  [[nodiscard]] std::string LastLine(std::uint32_t node) const override;

 private:
  ScriptNodes(std::filesystem::path script, std::filesystem::path dir, std::string log)
      : script_(std::move(script)), dir_(std::move(dir)), log_(std::move(log)) {}
  void Signal(std::uint32_t node, int signal);
  /// Whether it has ended in that time.
  bool End(std::uint32_t node, int signal, std::chrono::milliseconds limit);
  [[nodiscard]] std::string FileOf(std::uint32_t node, const std::string& kind) const;

  const std::filesystem::path script_;
  const std::filesystem::path dir_;
  const std::string log_;
  std::vector<std::string> seeds_;
  std::mutex mutex_;
  /// With mutex_: those that were ended here.
  std::set<std::uint32_t> ended_;
  /// With mutex_: those that ended by themselves, and were started again before anybody asked.
  std::set<std::uint32_t> died_;
};

}  // namespace ringfort::chaos
