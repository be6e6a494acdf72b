#include "rocks/recent_writes.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ringfort::rocks {
namespace {

/// What a row takes beside its key and value, with its place in the index.
constexpr std::size_t kRowBytes = sizeof(RecentWrites::Row) + 48;

bool StaysWithLender(const storage::Mutation& mutation) {
  return mutation.lender != nullptr && mutation.borrowed.size() >= kSharedBytesMin;
}

std::string_view CopiedOfBorrowed(const storage::Mutation& mutation) {
  return StaysWithLender(mutation) ? std::string_view() : mutation.borrowed;
}

std::size_t CopiedBytes(const storage::Mutation& mutation) {
  return mutation.key.size() + mutation.value.size() + CopiedOfBorrowed(mutation).size();
}

/// Calls `visit(const SharedBytes&)` once for the mutations of a lender that follow each other.
void ForEachKeptLender(const std::vector<storage::Mutation>& mutations, const auto& visit) {
  const SharedBytes* last = nullptr;
  for (const storage::Mutation& one : mutations) {
    if (StaysWithLender(one) && std::exchange(last, one.lender) != one.lender) visit(*one.lender);
  }
}

}  // namespace

std::size_t RecentWrites::BytesOf(const std::vector<storage::Mutation>& mutations) {
  std::size_t bytes = 0;
  for (const storage::Mutation& one : mutations) bytes += kRowBytes + CopiedBytes(one);
  // All of it: one value may keep an entry that is far larger.
  ForEachKeptLender(mutations, [&bytes](const SharedBytes& lender) { bytes += lender.size(); });
  return bytes;
}

void RecentWrites::Add(const std::vector<storage::Mutation>& mutations) {
  if (held_ == nullptr) held_ = std::make_unique<Held>();
  for (const storage::Mutation& one : mutations) {
    char* const key = static_cast<char*>(held_->memory.allocate(CopiedBytes(one), 1));
    Row& row = held_->rows.emplace_back();
    row.key = {key, one.key.copy(key, one.key.size())};
    row.is_put = one.kind == storage::Mutation::Kind::kPut;
    if (!row.is_put) continue;
    char* const value = key + one.key.size();
    const std::string_view copied = CopiedOfBorrowed(one);
    one.value.copy(value, one.value.size());
    copied.copy(value + one.value.size(), copied.size());
    row.copied_bytes = static_cast<std::uint32_t>(one.value.size() + copied.size());
    row.lent = one.borrowed.data();
    row.lent_bytes = static_cast<std::uint32_t>(one.borrowed.size() - copied.size());
  }
  ForEachKeptLender(mutations, [this](const SharedBytes& one) { held_->lenders.push_back(one); });
  held_->bytes += BytesOf(mutations);
  if (held_->is_replayed) Index();
}

void RecentWrites::MarkReplayed(std::size_t more_rows) {
  held_->is_replayed = true;
  held_->rows.reserve(size() + more_rows);
  held_->newest.reserve(size() + more_rows);
  Index();
}

void RecentWrites::Index() {
  for (std::size_t& next = held_->indexed; next < held_->rows.size(); ++next) {
    held_->newest[held_->rows[next].key] = next;
  }
}

const RecentWrites::Row* RecentWrites::Find(std::string_view key) {
  if (held_ == nullptr) return nullptr;
  Index();
  const auto found = held_->newest.find(key);
  return found == held_->newest.end() ? nullptr : &held_->rows[found->second];
}

std::vector<storage::Mutation> RecentWrites::NextPiece(Amount enough) {
  using Kind = storage::Mutation::Kind;
  if (size() == 0) return {};
  if (held_->sorted.empty()) Sort();
  std::vector<storage::Mutation> piece;
  const std::size_t end = std::min(held_->sorted.size(), held_->written + enough.rows);
  piece.reserve(end - held_->written);
  for (std::size_t i = held_->written, taken = 0; i < end && taken < enough.bytes; ++i) {
    const Row& row = *held_->sorted[i];
    const bool is_whole = row.rest().empty();
    piece.push_back({.kind = row.is_put ? Kind::kPut : Kind::kDelete,
                     .key = std::string(row.key),
                     .value = is_whole ? std::string() : std::string(row.value()),
                     .borrowed = is_whole ? row.value() : row.rest()});
    taken += kRowBytes + row.key.size() + piece.back().value_bytes();
  }
  return piece;
}

void RecentWrites::Sort() {
  // Most comparisons are decided by the eight bytes behind what all keys share.
  std::string_view shared = held_->rows.front().key;
  for (const Row& row : held_->rows) {
    shared = {shared.begin(), std::ranges::mismatch(shared, row.key).in1};
  }
  std::vector<std::pair<std::uint64_t, const Row*>> order;
  order.reserve(size());
  for (const Row& row : held_->rows) {
    char next[sizeof(std::uint64_t)] = {};
    row.key.copy(next, sizeof(next), shared.size());
    order.emplace_back(LoadBig<std::uint64_t>(next), &row);
  }
  std::ranges::sort(order, [](const auto& a, const auto& b) {
    if (a.first != b.first) return a.first < b.first;
    const int keys = a.second->key.compare(b.second->key);
    return keys != 0 ? keys < 0 : a.second > b.second;  // The newest first.
  });
  std::vector<const Row*>& sorted = held_->sorted;
  sorted.reserve(order.size());
  for (const auto& [abbreviation, row] : order) {
    if (sorted.empty() || sorted.back()->key != row->key) sorted.push_back(row);
  }
}

}  // namespace ringfort::rocks
