// A machine with one storage node on it: a disk that outlives the process, and the process.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "node/meta_recovery.h"
#include "node/node.h"
#include "ring/cluster_config.h"
#include "ringfort/disk.pb.h"
#include "sim/events.h"
#include "sim/identity.h"
#include "sim/loops.h"
#include "sim/memory_log_store.h"
#include "sim/memory_shard_store.h"
#include "tests/sim/cluster/network.h"
#include "tests/sim/cluster/watch.h"

namespace ringfort::sim {

/// The checker that no true message is refused as one that cannot be.
inline constexpr std::string_view kHonesty = "honest peers are believed";

class SimulatedNode {
 public:
  /// `complain` is told what is wrong with the node and no fault explains; `watch` sees its
  /// services. With `may_forget` its log is relaxed, and loses unsynced writes only while that
  /// holds.
  SimulatedNode(Events* events, Network* network, node::NodeOptions options,
                ring::ClusterConfig config, NodeId id, Random random, Complain complain,
                Watch* watch, std::function<bool()> may_forget);
  ~SimulatedNode();

  /// Of a node that the config does not name: nothing before it has joined.
  void Start();
  [[nodiscard]] bool waits_to_join() const { return joins_; }
  /// Its directory was lost since it joined.
  [[nodiscard]] bool joined_before() const { return joined_before_; }
  [[nodiscard]] Incarnation incarnation() const { return incarnation_; }
  /// The cluster has taken the node in.
  void EnterCluster(const proto::JoinedCluster& joined);
  /// kill -9, or the power goes.
  void Kill(Unsynced fate);
  void AllowTearing() { log_.AllowTearing(); }
  /// The power goes, and the last write that the log has synced is torn. The log can tear.
  void Tear();
  [[nodiscard]] bool running() const { return process_ != nullptr; }
  /// SIGTERM: hands over what it leads, then ends, and is started again some time later.
  void Leave();
  /// The data directory is lost: what starts next is another incarnation.
  void Wipe();
  /// The disk is put back from the copy that was made at an earlier start, if there is one: the
  /// directory as it was then. Until it is wiped. `known_by`: who has stored a start that it lacks.
  bool PutBackCopy(std::set<NodeId> known_by);
  [[nodiscard]] bool is_put_back() const { return put_back_; }
  /// Whether the directory of this node, which another one's start was counted by, remembers it.
  [[nodiscard]] bool Remembers(const env::PeerIdentity& start) const;
  /// The newest start of its directory.
  [[nodiscard]] env::PeerIdentity newest_start() const;
  /// No process runs. What `ringfortd --recover_cluster_from_this_copy` does: the copy of the meta
  /// group that is there.
  Result<raft::Copy> RecoverMeta(bool dry_run);
  /// The disk of the log is not mounted: no process starts.
  void SetAbsent(bool absent) { absent_ = absent; }
  /// The data of one replica can no longer be read in full. Nobody knows until they are read.
  void DamageData();
  /// The same of that shard's replica, found by a process that ended for it: the next one, some
  /// time later, knows from its start. `lost`: as good as nothing of them is left.
  void DamageDataKnown(ShardId shard, bool lost);
  /// Data that count are damaged: of that shard, of any, or of any and nobody may know.
  [[nodiscard]] bool IsDamaged(ShardId shard) const;
  [[nodiscard]] bool has_damaged_data() const;
  [[nodiscard]] bool has_unknown_damage() const;
  /// The next write to the log fails: the process ends, and is started again some time later.
  void FailDisk();
  /// While it is stalled nothing is applied, and the log works. A kill ends that.
  void SetStoreStalled(bool stalled);
  /// What this process and the next ones find on their disk.
  void SetRoom(storage::DiskRoom room);
  /// From now on an exhausted disk also refuses the identity, snapshots, and flushes for the log.
  void FillToTheLastByte() { fills_to_the_last_byte_ = true; }
  /// The loop that is not the control loop does not turn for so long.
  void HangLoop(Duration how_long);
  /// Nothing of the process runs for so long. Not while it is frozen already: what was put off
  /// keeps its order.
  void Freeze(Duration how_long);
  /// Somebody sets what the machine's wall shows, while it runs or between two processes.
  void JumpWall(Duration by);
  /// The release that starts next knows feature levels up to this one.
  void Install(FeatureLevel knows) { installed_ = knows; }
  [[nodiscard]] FeatureLevel installed() const { return installed_; }
  /// What the process that runs knows.
  [[nodiscard]] FeatureLevel knows() const { return knows_; }
  /// How long a write and its sync take from now on.
  void SetDisk(Duration least, Duration most) {
    write_least_ = least;
    write_most_ = most;
  }

  [[nodiscard]] NodeId id() const { return id_; }
  /// The process that runs, null when none does.
  [[nodiscard]] const Process* process() const {
    return process_ == nullptr ? nullptr : &process_->state;
  }
  node::Node& node() { return *process_->node; }
  MemoryShardStore& shards() { return shards_; }
  [[nodiscard]] const MemoryLogStore& log() const { return log_; }

 private:
  class Identity final : public MemoryIdentity {
   public:
    /// `stored`, parsed anew only when it has changed: each message on the network asks for it.
    [[nodiscard]] const proto::Identity& Read() const;
    /// By which the next process on the directory starts.
    [[nodiscard]] FeatureLevel level() const;
    Status Save(std::string_view bytes) override {
      return is_full ? Status(Code::kDiskFull, "no room") : MemoryIdentity::Save(bytes);
    }
    bool is_full = false;

   private:
    mutable std::string parsed_from_;
    mutable proto::Identity parsed_;
  };
  /// What dies with a kill. The node goes before what it stands on.
  struct Running {
    Running(Events* events, Network* network, const DriftingClock* clock, NodeId id, Random random);
    Process state;
    std::vector<std::unique_ptr<SimLoop>> loops;
    SimPool pool;
    /// For what waits while the store is stalled: applies and exports.
    SimPool store_pool;
    SimTransport transport;
    std::unique_ptr<node::Node> node;
  };
  /// A disk, and which start it was copied before.
  struct Copy {
    std::shared_ptr<const MemoryLogStore::Disk> log;
    MemoryShardStore::Disk shards;
    std::string identity;
  };
  node::NodeServices Services();
  [[nodiscard]] bool is_relaxed() const { return may_forget_ != nullptr; }
  [[nodiscard]] bool MayLoseUnsynced() const { return !is_relaxed() || may_forget_(); }
  [[nodiscard]] bool Counts(storage::ShardStore::Name name) const;
  [[nodiscard]] bool IsUnexplained(const std::string& line) const;
  /// An empty directory has drawn its incarnation.
  void DrawIdentity();
  void OnFatal(const Status& status);
  /// The end of a polite stop, where some flushes are left out [log.trim].
  void FlushAndCut(const std::vector<node::LogCut>& cuts);
  /// The process is of a release that the cluster has left behind.
  void OnTooOld();
  /// Nothing may be stored here that the process does not understand.
  void CheckUnderstands(const storage::LogUpdate& update);

  Events* const events_;
  Network* const network_;
  const node::NodeOptions options_;
  const ring::ClusterConfig config_;
  const NodeId id_;
  Random random_;
  Random damage_random_;
  /// What was damaged, and whether the node knew at once.
  std::map<storage::ShardStore::Name, bool> damaged_;
  Random life_random_;
  Random secrets_;
  std::optional<Copy> copy_;
  bool put_back_ = false;
  bool recovers_meta_ = false;
  /// Its log has lost a synced write, so its data may not fit it.
  bool was_torn_ = false;
  bool absent_ = false;
  bool fills_to_the_last_byte_ = false;
  storage::DiskRoom room_ = storage::DiskRoom::kEnough;
  const Complain complain_;
  Watch* const watch_;
  const std::function<bool()> may_forget_;
  const DriftingClock clock_;
  /// By clock_. kForever: never.
  MonotonicTime killed_at_ = kForever;
  SimWallClock wall_;
  Duration write_least_;
  Duration write_most_;
  MemoryLogStore log_;
  MemoryShardStore shards_;
  Identity identity_;
  std::unique_ptr<Running> process_;
  /// The disk was made to fail; the process was asked to stop.
  bool disk_fails_ = false;
  bool leaving_ = false;
  FeatureLevel installed_ = features::kNewest;
  /// Of the process that runs, or ran last; and the most that any before it knew.
  FeatureLevel knows_;
  FeatureLevel knew_;
  Incarnation incarnation_;
  bool joins_ = false;
  bool joined_before_ = false;
};

}  // namespace ringfort::sim
