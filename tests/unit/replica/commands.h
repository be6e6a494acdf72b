// What the tests of this folder say to a shard, and how they look at what it holds.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "raft/types.h"
#include "replica/state_machine.h"
#include "ringfort/client.pb.h"
#include "ringfort/disk.pb.h"
#include "sim/memory_shard_store.h"
#include "storage/shard_store.h"

namespace ringfort::replica {

inline constexpr char kShardKey[] = "customer:7";

proto::Operation Put(std::string_view sort_key, std::string_view value);
proto::Operation PutIfAbsent(std::string_view sort_key, std::string_view value);
proto::Operation PutIfVersion(std::string_view sort_key, std::string_view value,
                              std::uint64_t version);
proto::Operation Delete(std::string_view sort_key);
/// Up to `end`, which stays; empty: the last one goes, too.
proto::Operation DeleteRange(std::string_view begin, std::string_view end);
proto::Operation Increment(std::string_view sort_key, std::int64_t by);
proto::Operation Check(std::string_view sort_key, proto::Condition::Kind condition);

/// The same with a time to live; 0: none. `keep`: what is there keeps its own.
proto::Operation Ending(proto::Operation operation, std::uint64_t ttl_ms, bool keep = false);
proto::Operation Touch(std::string_view sort_key, std::uint64_t ttl_ms);

/// One write of a session.
struct WriteId {
  std::uint64_t session = 0;
  std::uint64_t sequence = 0;
  std::uint64_t first_unanswered = 1;
};
proto::Write WriteOf(WriteId id, const std::vector<proto::Operation>& operations);

// Commands, as a primary makes them of requests; `at_us` is the session time that it stamps.
proto::Command Verify();
proto::Command OpenSession(std::uint64_t at_us = 0);
proto::Command KeepSession(std::uint64_t session, std::uint64_t first_unanswered,
                           std::uint64_t at_us = 0);
proto::Command Write(WriteId id, const std::vector<proto::Operation>& operations,
                     std::uint64_t at_us = 0);

/// The same as it is made once the cluster's feature level is features::kDrawnSessions; a session
/// that it opens has the id `drawn`.
proto::Command Newer(proto::Command command, std::uint64_t drawn = 0);

/// The same at features::kNewest.
proto::Command Newest(proto::Command command);

/// The same at features::kExpiry, stamped with that time of the shard.
proto::Command At(std::uint64_t shard_time_us, proto::Command command);

raft::Entry EntryOf(LogIndex index, const proto::Command& command);

/// Every raw key and value: equal strings are byte-identical states.
std::string Dump(storage::ShardData& data);

/// A state machine on a store of its own, fed by hand.
class LoneMachine {
 public:
  explicit LoneMachine(sim::ShardStoreWhims whims = {}, std::uint64_t seed = 1);

  /// Applies one entry more, or several in one batch.
  Outcome Do(const proto::Command& command) { return DoAll({command}).front(); }
  std::vector<Outcome> DoAll(const std::vector<proto::Command>& commands);
  /// The next entry's index.
  [[nodiscard]] LogIndex next() const { return data_->applied().index + 1; }
  /// Loads the machine anew from what is stored.
  void Reload();

  [[nodiscard]] StateMachine& machine() { return *machine_; }
  /// With what the machine keeps in memory.
  [[nodiscard]] storage::ShardData& data() {
    static_cast<void>(data_->OpenCursor());
    return *data_;
  }
  /// The entry's value and version; none when it is absent.
  struct Found {
    std::string value;
    std::uint64_t version = 0;
    bool operator==(const Found&) const = default;
  };
  [[nodiscard]] std::optional<Found> Get(std::string_view sort_key) const;
  [[nodiscard]] std::optional<Session> StoredSession(std::uint64_t id);

 private:
  sim::MemoryShardStore store_;
  std::shared_ptr<storage::ShardData> data_;
  std::unique_ptr<StateMachine> machine_;
};

/// For EXPECT_EQ to say more than bytes.
void PrintTo(const Outcome& outcome, std::ostream* out);

}  // namespace ringfort::replica
