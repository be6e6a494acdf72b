#include "rocks/dead_runs.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ringfort::rocks {
namespace {

/// The end of each run may be so much longer than its beginning, and is counted so.
constexpr std::size_t kEndSlack = 64;

std::size_t EndBytesOf(std::string_view begin, std::string_view end) {
  return std::max(end.size(), begin.size() + kEndSlack);
}

std::size_t BytesOfRun(std::string_view begin, std::string_view end) {
  constexpr std::size_t kNodeBytes = 96;
  return kNodeBytes + begin.size() + EndBytesOf(begin, end);
}

}  // namespace

DeadRuns::Search::Search(DeadRuns* runs, std::string begin, std::optional<std::string> end)
    : runs_(runs), begin_(std::move(begin)), end_(std::move(end)) {
  const std::lock_guard lock(runs_->mutex_);
  runs_->searches_.push_back(this);
}

DeadRuns::Search::~Search() {
  const std::lock_guard lock(runs_->mutex_);
  std::erase(runs_->searches_, this);
}

void DeadRuns::Search::EndAt(std::string_view key) {
  if (key >= begin_ && (!end_ || key < *end_)) end_ = std::string(key);
}

void DeadRuns::Search::OnLiving(std::string_view key) {
  const std::lock_guard lock(runs_->mutex_);
  EndAt(key);
}

void DeadRuns::Search::Keep(std::size_t bytes_max) {
  const std::lock_guard lock(runs_->mutex_);
  if (!end_ || *end_ <= begin_) return;
  const Runs& runs = runs_->runs_;
  std::string begin = begin_;
  std::string end = *end_;
  // Runs that it touches become one with it.
  auto other = runs.lower_bound(begin);
  if (other != runs.begin() && std::prev(other)->second >= begin) --other;
  while (other != runs.end() && other->first <= end) {
    const Runs::node_type joined = runs_->Take(other++);
    begin = std::min(begin, joined.key());
    end = std::max(end, joined.mapped());
  }
  other = std::next(runs_->Insert(std::move(begin), std::move(end)));
  // Those behind it go first, and it goes last.
  while (runs_->bytes_ > bytes_max) {
    if (other == runs.end()) other = runs.begin();
    runs_->Take(other++);
  }
}

void DeadRuns::Search::KeepPassed(std::size_t bytes_max) {
  OnLiving(passed_);  // It may be.
  Keep(bytes_max);
}

std::optional<std::string> DeadRuns::EndOfRunAt(std::string_view key) const {
  const std::lock_guard lock(mutex_);
  const auto run = RunAt(key);
  return run == runs_.end() ? std::nullopt : std::optional(run->second);
}

void DeadRuns::OnWritten(const std::vector<storage::Mutation>& mutations) {
  const std::lock_guard lock(mutex_);
  if (runs_.empty() && searches_.empty()) return;
  for (const storage::Mutation& put : mutations) {
    if (put.kind != storage::Mutation::Kind::kPut) continue;
    for (Search* search : searches_) search->EndAt(put.key);
    const auto run = RunAt(put.key);
    if (run == runs_.end()) continue;
    Runs::node_type cut = Take(run);
    // No more of the key than was counted: a put never adds to the memory.
    std::string end = put.key.substr(0, EndBytesOf(cut.key(), cut.mapped()));
    if (cut.key() < end) Insert(std::move(cut.key()), std::move(end));
  }
}

DeadRuns::Runs::const_iterator DeadRuns::RunAt(std::string_view key) const {
  const auto behind = runs_.upper_bound(key);
  if (behind == runs_.begin() || std::prev(behind)->second <= key) return runs_.end();
  return std::prev(behind);
}

DeadRuns::Runs::const_iterator DeadRuns::Insert(std::string begin, std::string end) {
  bytes_ += BytesOfRun(begin, end);
  return runs_.emplace(std::move(begin), std::move(end)).first;
}

DeadRuns::Runs::node_type DeadRuns::Take(Runs::const_iterator run) {
  bytes_ -= BytesOfRun(run->first, run->second);
  return runs_.extract(run);
}

}  // namespace ringfort::rocks
