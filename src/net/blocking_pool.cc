// A queue for each asker, N threads.
#include "net/blocking_pool.h"

#include <algorithm>
#include <future>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>

#include "base/check.h"
#include "base/disk_wait.h"
#include "base/thread_start.h"
#include "net/clocks.h"

namespace ringfort::net {

/// Of one task. A read of the page cache is over before another thread has woken up, so only
/// waits that are likely to be long make room (decision 0059).
class BlockingPool::TaskTimer final : public DiskWait::Listener {
 public:
  explicit TaskTimer(BlockingPool* pool) : pool_(pool) {}

  void OnWaitBegins(DiskWait::Access access) override {
    mean_ = access == DiskWait::Access::kScan ? &pool_->mean_scan_wait_ : &pool_->mean_lookup_wait_;
    is_long_ = mean_->load(std::memory_order_relaxed) >= kLongWait;
    if (is_long_) pool_->OnLongWaitBegins();
    began_ = MonotonicNow();
  }
  void OnWaitEnds() override {
    if (mean_ != &pool_->mean_scan_wait_ || ++waits_ <= kWaitsOfScan) {
      const Duration took = std::min(MonotonicNow() - began_, kCountedMax);
      const Duration mean = mean_->load(std::memory_order_relaxed);
      mean_->store(mean + (took - mean) / kWaitsOfMean, std::memory_order_relaxed);
    }
    if (is_long_) pool_->OnLongWaitEnds();
  }
  bool HasComputedLong() override {
    const Duration now = ThreadCpuTime();
    if (!long_from_) long_from_ = now + kLongWork;
    return now >= *long_from_;
  }
  bool IsCrowded() override {
    const std::lock_guard lock(pool_->mutex_);
    return pool_->running_ > pool_->parallelism_;
  }

 private:
  static constexpr Duration kLongWait = std::chrono::microseconds(400);
  /// One thread that has lost its processor does not make the disk slow.
  static constexpr Duration kCountedMax = std::chrono::milliseconds(2);
  static constexpr int kWaitsOfMean = 64;
  /// The later blocks of a scan are read ahead, and would make the disk seem quick.
  static constexpr int kWaitsOfScan = 3;
  static constexpr Duration kLongWork = std::chrono::milliseconds(10);

  BlockingPool* const pool_;
  std::atomic<Duration>* mean_ = nullptr;
  MonotonicTime began_;
  bool is_long_ = false;
  int waits_ = 0;
  std::optional<Duration> long_from_;
};

BlockingPool::BlockingPool(std::size_t parallelism, const char* name, std::size_t threads_max)
    : parallelism_(parallelism), threads_max_(std::max(parallelism, threads_max)), name_(name) {
  RF_CHECK(parallelism > 0);
  while (threads_.size() < parallelism) AddThread();
}

void BlockingPool::AddThread() {
  threads_.emplace_back([this] {
    StartThread(name_);
    Work();
  });
}

void BlockingPool::Stop() {
  RoundRobinQueue dropped;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    std::swap(dropped, queue_);
  }
  changed_.notify_all();
  for (std::thread& thread : threads_) {
    if (thread.joinable()) thread.join();
  }
}

void BlockingPool::PostFor(const void* asker, env::Task task) {
  {
    const std::lock_guard lock(mutex_);
    if (stopping_) return;
    queue_.Push(asker, std::move(task));
    if (!MayBegin()) return;
  }
  changed_.notify_one();
}

void BlockingPool::ParallelFor(std::size_t count, const std::function<void(std::size_t)>& work) {
  if (count == 0) return;
  struct Calls {
    std::atomic<std::size_t> begun{0};
    std::atomic<std::size_t> ended{0};
    std::promise<void> all_ended;
  };
  const auto calls = std::make_shared<Calls>();
  const std::future<void> all_ended = calls->all_ended.get_future();
  // A task that runs after the return gets no number, and so does not touch `work`.
  const auto call_next = [calls, count, work = &work] {
    const std::size_t number = calls->begun++;
    if (number >= count) return;
    (*work)(number);
    if (++calls->ended == count) calls->all_ended.set_value();
  };
  for (std::size_t i = 1; i < count; ++i) PostFor(calls.get(), call_next);
  while (calls->begun < count) call_next();
  all_ended.wait();
}

PoolLoad BlockingPool::Load() const {
  const std::lock_guard lock(mutex_);
  PoolLoad load{.threads_max = threads_max_,
                .running = running_,
                .waiting = waiting_,
                .mean_wait = std::max(mean_lookup_wait_.load(), mean_scan_wait_.load())};
  load.queued = queue_.size();
  return load;
}

// It grows here, not where a task is posted: a thread would inherit the processor of a pinned loop.
void BlockingPool::OnLongWaitBegins() {
  {
    const std::lock_guard lock(mutex_);
    --running_;
    ++waiting_;
    try {
      if (!stopping_ && threads_.size() < std::min(parallelism_ + waiting_, threads_max_)) {
        AddThread();
      }
    } catch (const std::system_error&) {  // NOLINT(bugprone-empty-catch)
      // The system has none now. Tasks wait longer, and the next read tries again.
    }
    if (!MayBegin()) return;
  }
  changed_.notify_one();
}

// It goes on though `parallelism` others may run: they may need a lock that it holds.
void BlockingPool::OnLongWaitEnds() {
  const std::lock_guard lock(mutex_);
  --waiting_;
  ++running_;
}

void BlockingPool::Work() {
  std::unique_lock lock(mutex_);
  while (true) {
    changed_.wait(lock, [this] { return stopping_ || MayBegin(); });
    if (stopping_) return;
    ++running_;
    {
      env::Task task = queue_.Pop();  // Its destructor may post.
      lock.unlock();
      TaskTimer timer(this);
      task();
    }
    lock.lock();
    --running_;
  }
}

}  // namespace ringfort::net
