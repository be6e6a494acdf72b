#include "tools/chaos/run.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <thread>
#include <utility>

#include "tools/chaos/aftermath.h"
#include "tools/chaos/clients.h"
#include "tools/chaos/clock.h"
#include "tools/chaos/judge.h"
#include "tools/chaos/own_nodes.h"
#include "tools/chaos/sampler.h"
#include "tools/chaos/script_nodes.h"
#include "tools/chaos/shard_watch.h"
#include "tools/chaos/stock.h"
#include "tools/cli/numbers.h"
#include "tools/survey/survey.h"

namespace ringfort::chaos {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr int kRegisterClients = 6;
constexpr int kListClients = 2;
constexpr int kAccountClients = 2;
/// Between two steps of a client: some hundred calls a second in all, so that an hour of them can
/// be judged.
constexpr milliseconds kClientPause{8};
constexpr seconds kCallTimeout{5};
/// Each node gets so much, and may use half as much again.
constexpr std::uint64_t kMemoryMb = 384;
/// After a fault is mended, and after the run.
constexpr seconds kRecoveryMax{30};
constexpr seconds kWholeMax{180};

class ChaosRun {
 public:
  ChaosRun(const RunOptions& options, std::ostream& progress)
      : options_(options), progress_(progress), random_(options.seed) {}
  ~ChaosRun() { StopClients(); }
  ChaosRun(const ChaosRun&) = delete;
  ChaosRun& operator=(const ChaosRun&) = delete;

  Status Start() {
    if (Status opened = options_.cluster_dir.empty() ? StartOwnNodes() : OpenCluster();
        !opened.ok()) {
      return opened;
    }
    Result<Client> admin = Connect();
    if (!admin.ok()) return admin.status();
    admin_.emplace(*std::move(admin));
    const auto whole = survey::Wait(*admin_, kWholeMax, survey::MissingReplicas);
    if (!whole.ok()) return whole.status();
    record_.nodes = nodes_->count();
    record_.shards = static_cast<std::uint32_t>(whole->shards.size());
    if (options_.cluster_dir.empty() || whole->map.cluster_name == options_.break_cluster) {
      return Status::Ok();
    }
    return {Code::kInvalidArgument, "the cluster's name is " + whole->map.cluster_name + ", not " +
                                        options_.break_cluster + " (only that one may be broken)"};
  }

  Status Run() {
    record_.seed = options_.seed;
    const Stock stock(options_.entries,
                      "chaos-stock/" + std::to_string(std::random_device()()) + "/");
    if (Status written = stock.Write(*admin_); !written.ok()) return written;
    record_.begin_ns = NowNs();
    if (Status status = StartClients(); !status.ok()) return status;
    Result<Client> watcher = Connect();
    Result<Client> sampler = Connect();
    Result<Client> changer = Connect();
    for (const auto* client : {&watcher, &sampler, &changer}) {
      if (!client->ok()) return client->status();
    }
    ShardWatch watch(*watcher, record_.shards);
    Sampler samples(*nodes_, *std::move(sampler));
    std::thread changes([this, &changer] { ChangeThings(*changer); });
    BreakThings(&watch);
    stop_changes_ = true;
    changes.join();
    LookForDeadNodes("before all faults were mended");
    MendAll();
    AwaitWhole();
    StopClients();
    watch.Finish(&record_);
    record_.samples = samples.Finish();
    record_.end_ns = NowNs();
    ReadAll();
    for (const std::string& line : stock.Check(*admin_)) Complain(line);
    if (Status equal = AwaitEqual(); !equal.ok()) Complain(equal.message());
    if (own_nodes_ != nullptr) Add(CheckBounds(record_, kMemoryMb));
    return Status::Ok();
  }

  RunResult Take() {
    for (const auto& client : clients_) {
      histories_.Add(client->Take());
      for (std::string& line : client->violations()) Complain("the account of writes: " + line);
      record_.operations += client->other_operations();
      record_.answered += client->other_operations() - client->other_unknown();
      record_.unknown += client->other_unknown();
      for (const auto& [kind, count] : client->acknowledged()) record_.acknowledged[kind] += count;
    }
    record_.answered += histories_.answered();
    record_.operations += histories_.operations();
    record_.unknown += histories_.unknown();
    Add(CheckDeadlines(histories_, kCallTimeout));
    Add(Judge(histories_));
    record_.too_little = WhyTooLittle(record_);
    if (record_.unknown > record_.operations / 50) {
      Complain(cli::CountText(record_.unknown) + " of " + cli::CountText(record_.operations) +
               " calls were writes whose effect the client never learned: more than 2 %");
    }
    return {std::move(record_), std::move(histories_)};
  }

 private:
  Status StartOwnNodes() {
    const bool spare =
        std::any_of(options_.faults.begin(), options_.faults.end(),
                    [](const Fault* fault) { return std::string(fault->name) == "join"; });
    auto nodes = OwnNodes::Make({.nodes = options_.nodes,
                                 .spares = spare ? 1U : 0U,
                                 .shards = options_.shards,
                                 .programs = options_.programs,
                                 .server = options_.server,
                                 .dir = options_.dir,
                                 .separate_machines = options_.separate_machines,
                                 .power_disks = options_.power_disks,
                                 .secure = options_.secure,
                                 .mixed_loops = true,
                                 .flags = {"--memory_mb=" + std::to_string(kMemoryMb),
                                           "--log_segment_mb=8", "--log_mb=64"}});
    if (!nodes.ok()) return nodes.status();
    own_nodes_ = nodes->get();
    nodes_ = *std::move(nodes);
    for (std::uint32_t node = 1; node <= options_.nodes; ++node) nodes_->Start(node);
    return Status::Ok();
  }

  Status OpenCluster() {
    auto nodes = ScriptNodes::Open(options_.cluster_script, options_.cluster_dir,
                                   (options_.dir / "cluster.log").string());
    if (!nodes.ok()) return nodes.status();
    nodes_ = *std::move(nodes);
    return Status::Ok();
  }

  Result<Client> Connect() {
    ClientOptions options;
    options.seeds = nodes_->seeds();
    options.tls = nodes_->tls();
    options.timeout = kCallTimeout;
    const auto end = Clock::now() + seconds(60);
    while (true) {
      Result<Client> client = Client::Connect(options);
      if (client.ok() || Clock::now() > end) return client;
      std::this_thread::sleep_for(milliseconds(50));  // The nodes are starting.
    }
  }

  Status StartClients() {
    std::vector<Client> connected;
    for (int i = 0; i < kRegisterClients + kListClients + kAccountClients + 5; ++i) {
      Result<Client> client = Connect();
      if (!client.ok()) return client.status();
      connected.push_back(*std::move(client));
    }
    const auto next = [&connected] {
      Client client = std::move(connected.back());
      connected.pop_back();
      return client;
    };
    // On a cluster that was there before, another run may have left entries.
    const std::string prefix = "chaos/" + std::to_string(std::random_device()()) + "/";
    auto place = [&, number = 0U]() mutable {
      return ClientPlace{prefix, number++, random_.Next()};
    };
    for (int i = 0; i < kRegisterClients; ++i) {
      clients_.push_back(RegisterClient(next(), place()));
    }
    for (int i = 0; i < kListClients; ++i) {
      clients_.push_back(ListClient(next(), place()));
    }
    for (int i = 0; i < kAccountClients; ++i) {
      clients_.push_back(AccountClient(next(), place()));
    }
    clients_.push_back(ExpiryClient(next(), place()));
    clients_.push_back(ScanClient(next(), next(), place()));
    clients_.push_back(LedgerClient(next(), next(), place()));
    for (const auto& client : clients_) {
      threads_.emplace_back([this, &client] {
        while (!stop_clients_) {
          client->Step();
          std::this_thread::sleep_for(kClientPause);
        }
      });
    }
    return Status::Ok();
  }

  void StopClients() {
    stop_clients_ = true;
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
  }

  Status AwaitEqual() {
    // A cluster that was there before may have brought its damage along.
    const bool may_be_damaged =
        own_nodes_ == nullptr || std::ranges::contains(options_.faults, FindFault("damage"));
    return AwaitEqualCopies(options_.programs, *nodes_, options_.dir, may_be_damaged);
  }

  /// For the thread that breaks things: it hears Ctrl-C.
  bool Pause(milliseconds time) {
    if (!interrupted_ && !options_.wait(time)) interrupted_ = true;
    return !interrupted_;
  }

  /// For the thread that changes things.
  bool WaitWhileBreaking(milliseconds time) {
    for (const auto end = Clock::now() + time; !stop_changes_ && Clock::now() < end;) {
      std::this_thread::sleep_for(milliseconds(10));  // The wait itself.
    }
    return !stop_changes_;
  }

  void BreakThings(ShardWatch* watch) {
    std::vector<const Fault*> faults;
    for (const Fault* fault : options_.faults) {
      if (fault->kind != FaultClass::kOperator) faults.push_back(fault);
    }
    Arena arena(
        {nodes_.get(), own_nodes_, &*admin_, [this](milliseconds time) { return Pause(time); },
         [this] { return AwaitEqual(); }},
        random_.Next());
    const auto end = Clock::now() + options_.length;
    while (Clock::now() < end && !interrupted_) {
      const auto pause = milliseconds(300 + arena.random().Below(2000));
      Pause(std::min(pause, std::chrono::duration_cast<milliseconds>(end - Clock::now())));
      if (faults.empty() || interrupted_ || Clock::now() >= end) continue;
      const Fault& fault = *faults[arena.random().Below(faults.size())];
      FaultRecord done = Play(fault, &arena);
      AwaitWrites(*watch, done);
      done.unavailable_ms = static_cast<double>(watch->LongestSince(done.begin_ns).count()) / 1e6;
      Tell(done);
      LookForDeadNodes("after " + done.name);
      const std::lock_guard lock(mutex_);
      record_.faults.push_back(std::move(done));
    }
  }

  void ChangeThings(Client& client) {
    std::vector<const Fault*> actions;
    for (const Fault* fault : options_.faults) {
      if (fault->kind == FaultClass::kOperator) actions.push_back(fault);
    }
    if (actions.empty()) return;
    Arena arena({nodes_.get(), own_nodes_, &client,
                 [this](milliseconds time) { return WaitWhileBreaking(time); },
                 [this] { return AwaitEqual(); }},
                options_.seed + 1);
    while (!stop_changes_) {
      arena.Hold(milliseconds(500), seconds(5));
      if (stop_changes_) return;
      FaultRecord done = Play(*actions[arena.random().Below(actions.size())], &arena);
      const std::lock_guard lock(mutex_);
      record_.faults.push_back(std::move(done));
    }
  }

  FaultRecord Play(const Fault& fault, Arena* arena) {
    arena->Say("");
    FaultRecord done{.name = fault.name, .detail = "", .begin_ns = NowNs()};
    const Status played = fault.play(*arena);
    done.end_ns = NowNs();
    done.detail = arena->detail();
    done.is_action = fault.kind == FaultClass::kOperator;
    if (done.is_action && played.code() == kNoEffect) {
      done.had_effect = false;
      done.detail += (done.detail.empty() ? "" : "; ") + played.message();
    } else if (!played.ok()) {
      Complain(done.name + " (" + done.detail + "): " + played.message());
    }
    return done;
  }

  /// Every shard takes writes again soon after a fault is mended.
  void AwaitWrites(const ShardWatch& watch, const FaultRecord& done) {
    const auto end = Clock::now() + kRecoveryMax;
    while (!watch.TakesWritesSince(done.end_ns)) {
      if (Clock::now() > end) {
        Complain("a shard takes no writes " + std::to_string(kRecoveryMax.count()) + " s after " +
                 done.name + " (" + done.detail + ") was mended");
        return;
      }
      std::this_thread::sleep_for(milliseconds(20));  // Between two looks.
    }
  }

  void Tell(const FaultRecord& done) {
    progress_ << cli::FixedText(static_cast<double>(done.begin_ns - record_.begin_ns) / 1e9, 1)
              << " s  " << done.name << (done.detail.empty() ? "" : ": " + done.detail)
              << "; a shard without writes for at most " << cli::FixedText(done.unavailable_ms, 0)
              << " ms\n"
              << std::flush;
  }

  /// A node ends only when it is told to, or was removed.
  void LookForDeadNodes(const std::string& when) {
    for (std::uint32_t node = 1; node <= nodes_->count() + nodes_->spares(); ++node) {
      const std::optional<int> code = nodes_->EndedByItself(node);
      if (!code || (node > nodes_->count() && *code == 0)) continue;
      Complain(NodeName(node) + " ended by itself with " + std::to_string(*code) + " " + when +
               ": " + nodes_->LastLine(node));
      nodes_->Start(node);
    }
  }

  void MendAll() {
    if (own_nodes_ != nullptr) own_nodes_->network().Heal();
    const auto map = admin_->Map();
    const auto is_member = [&map](std::uint32_t node) {
      return map.ok() && std::any_of(map->nodes.begin(), map->nodes.end(), [node](const auto& one) {
               return one.id == node && one.state != NodeState::kRemoved;
             });
    };
    for (std::uint32_t node = 1; node <= nodes_->count() + nodes_->spares(); ++node) {
      nodes_->Thaw(node);
      if (own_nodes_ != nullptr) {
        own_nodes_->machine(node).MendDisk();
        own_nodes_->machine(node).SetWallClock(seconds(0));
      }
      if (node <= nodes_->count() || is_member(node)) nodes_->Start(node);
    }
  }

  void AwaitWhole() {
    const auto whole = survey::Wait(*admin_, kWholeMax, survey::MissingReplicas);
    if (!whole.ok()) {
      Complain("all faults are mended, and the cluster does not come back: " +
               whole.status().message());
    } else {
      AwaitNoMoves();
    }
    LookForDeadNodes("after all faults were mended");
  }

  void AwaitNoMoves() {
    std::string left = "the meta group does not answer";
    for (const auto end = Clock::now() + kWholeMax; Clock::now() < end;) {
      const Result<ClusterStateView> state = admin_->ClusterState();
      if (state.ok() && state->moves.empty()) return;
      if (state.ok()) left = std::to_string(state->moves.size()) + " moves do not end";
      std::this_thread::sleep_for(milliseconds(200));  // Between two looks.
    }
    Complain("all faults are mended, and " + left);
  }

  void ReadAll() {
    for (const auto& client : clients_) {
      if (const Status read = client->ReadAtTheEnd(); !read.ok()) {
        Complain("at the end, with all faults mended, " + read.message());
      }
    }
  }

  void Add(std::vector<Violation> violations) {
    for (Violation& violation : violations) record_.violations.push_back(std::move(violation));
  }

  void Complain(const std::string& what) {
    const std::lock_guard lock(mutex_);
    progress_ << "violation: " << what << "\n" << std::flush;
    record_.violations.push_back({.what = what, .proof = {}});
  }

  const RunOptions& options_;
  std::ostream& progress_;
  Random random_;
  std::unique_ptr<Nodes> nodes_;
  /// The same, or null: the cluster was there before.
  OwnNodes* own_nodes_ = nullptr;
  std::optional<Client> admin_;
  std::vector<std::unique_ptr<Workload>> clients_;
  std::vector<std::thread> threads_;
  std::atomic<bool> stop_clients_{false};
  std::atomic<bool> stop_changes_{false};
  std::atomic<bool> interrupted_{false};
  Histories histories_;
  std::mutex mutex_;
  /// With mutex_ while threads run.
  RunRecord record_;
};

}  // namespace

std::string SentenceOf(const RunRecord& record) {
  const double length = static_cast<double>(record.end_ns - record.begin_ns) / 1e9;
  const auto faults = std::count_if(record.faults.begin(), record.faults.end(),
                                    [](const FaultRecord& fault) { return !fault.is_action; });
  const std::string what = cli::CountText(record.operations) + " calls and " +
                           std::to_string(faults) + " faults in " + cli::FixedText(length, 0) +
                           " s";
  if (!record.violations.empty()) {
    return std::to_string(record.violations.size()) +
           (record.violations.size() == 1 ? " violation in " : " violations in ") + what +
           ", the first: " + record.violations.front().what;
  }
  if (!record.too_little.empty()) return "This run proves nothing: " + record.too_little;
  return "No violation in " + what + ".";
}

Result<RunResult> Run(const RunOptions& options, std::ostream& progress) {
  ChaosRun run(options, progress);
  if (Status started = run.Start(); !started.ok()) return started;
  if (Status ran = run.Run(); !ran.ok()) return ran;
  return run.Take();
}

}  // namespace ringfort::chaos
