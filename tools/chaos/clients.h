// The clients of a run: each asks without end, at its own pace, and writes down what it was told.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "ringfort/client.h"
#include "tools/chaos/histories.h"

namespace ringfort::chaos {

/// One client, on one thread.
class Workload {
 public:
  virtual ~Workload() = default;
  /// One call, or a few that belong together.
  virtual void Step() = 0;
  /// What there is to read once everything is well again. Not ok: it cannot be read.
  virtual Status ReadAtTheEnd() { return Status::Ok(); }
  /// Once, after the last step.
  virtual Histories Take() = 0;
  /// What the client saw for itself, a line each.
  [[nodiscard]] virtual std::vector<std::string> violations() const { return {}; }
  /// Calls whose records are in no history.
  [[nodiscard]] virtual std::uint64_t other_operations() const { return 0; }
  [[nodiscard]] virtual std::uint64_t other_unknown() const { return 0; }
  /// As RunRecord::acknowledged.
  [[nodiscard]] const std::map<std::string, std::uint64_t>& acknowledged() const {
    return acknowledged_;
  }

 protected:
  /// A write of that kind has ended with `status`, which is returned.
  Status Count(const std::string& kind, Status status) {
    acknowledged_[kind] += status.ok() ? 1 : 0;
    return status;
  }

 private:
  std::map<std::string, std::uint64_t> acknowledged_;
};

struct ClientPlace {
  /// Of this run alone: the keys of its clients begin so.
  std::string prefix;
  /// Among the run's clients.
  std::uint32_t number = 0;
  std::uint64_t seed = 0;
};

/// Gets, puts, deletes and compare-and-sets on five keys that all such clients of a run share.
/// Every half minute they go on to five others: a key with many writes of unknown effect takes long
/// to judge.
std::unique_ptr<Workload> RegisterClient(Client client, ClientPlace place);

/// Reads lists that all such clients share, and appends to them by a conditional put.
std::unique_ptr<Workload> ListClient(Client client, ClientPlace place);

/// Writes entries of one shard key one after the other, while a second client scans them.
std::unique_ptr<Workload> ScanClient(Client writer, Client reader, ClientPlace place);

/// Moves amounts between accounts that all such clients share, by batches, and counts one counter
/// of its own up. Judges by itself: the accounts sum to 0, and no increment is lost or counted
/// twice.
std::unique_ptr<Workload> AccountClient(Client client, ClientPlace place);

/// Puts entries with a time to live, and looks at them again. Judges by itself: none is gone early,
/// and none is found late.
std::unique_ptr<Workload> ExpiryClient(Client client, ClientPlace place);

/// Writes keys once, and reads every one at the end: bench::LedgerWriter.
std::unique_ptr<Workload> LedgerClient(Client writer, Client reader, ClientPlace place);

}  // namespace ringfort::chaos
