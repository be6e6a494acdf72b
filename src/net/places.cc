#include "net/places.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "net/connection.h"

namespace ringfort::net {
namespace {

/// A look at all clients frees so many of their places at once, one in this many.
constexpr std::size_t kFreedPart = 64;

}  // namespace

Places::Group& Places::GroupOf(Place::Kind kind) {
  RF_CHECK(kind != Place::Kind::kNone);
  if (kind == Place::Kind::kUnidentified) return unidentified_;
  return kind == Place::Kind::kClient ? clients_ : operators_;
}

std::pair<std::shared_ptr<Place>, std::size_t> Places::Group::FirstOfMost() const {
  const auto most = std::ranges::max_element(
      count_of, {}, &std::unordered_map<std::uint64_t, std::size_t>::value_type::second);
  const auto first = std::ranges::find_if(places, [&](const std::shared_ptr<Place>& place) {
    return count_of.at(place->from_) == most->second;
  });
  return {*first, most->second};
}

std::size_t Places::Group::CountOf(std::uint64_t from) const {
  const auto found = count_of.find(from);
  return found == count_of.end() ? 0 : found->second;
}

void Places::Move(const std::shared_ptr<Place>& place, Place::Kind kind) {
  // It may be the list's own.
  const std::shared_ptr<Place> kept = place;  // NOLINT(performance-unnecessary-copy-initialization)
  if (kept->kind_ != Place::Kind::kNone) {
    Group& group = GroupOf(kept->kind_);
    group.places.erase(kept->at_);
    if (--group.count_of[kept->from_] == 0) group.count_of.erase(kept->from_);
  }
  kept->kind_ = kind;
  if (kind == Place::Kind::kNone) return;
  Group& group = GroupOf(kind);
  kept->at_ = group.places.insert(group.places.end(), kept);
  ++group.count_of[kept->from_];
}

std::shared_ptr<Place> Places::Enter(const std::shared_ptr<Connection>& connection,
                                     std::uint64_t from, MonotonicTime now) {
  auto place = std::make_shared<Place>(connection, from, now);
  std::shared_ptr<Connection> first;
  {
    const std::lock_guard lock(mutex_);
    Move(place, Place::Kind::kUnidentified);
    if (unidentified_.size() > limits_.unidentified) {
      const std::shared_ptr<Place> leaving = unidentified_.FirstOfMost().first;
      first = leaving->connection_.lock();
      Move(leaving, Place::Kind::kNone);
    }
  }
  if (first != nullptr) {
    first->Close({Code::kOverloaded, "others wait, and it has not said who it is"});
  }
  return place;
}

std::optional<Place::Kind> Places::MakeClient(const std::shared_ptr<Place>& place,
                                              std::uint64_t from, std::size_t most,
                                              MonotonicTime now) {
  Leaving leaving;
  auto kind = Place::Kind::kNone;
  {
    const std::lock_guard lock(mutex_);
    if (most > 0 && clients_.CountOf(from) + operators_.CountOf(from) >= most) return std::nullopt;
    for (const auto& [wanted, limit] : {std::pair(Place::Kind::kClient, limits_.clients),
                                        std::pair(Place::Kind::kOperator, limits_.operators)}) {
      const Group& group = GroupOf(wanted);
      if (group.size() >= limit) TakeFromIdle(wanted, now, &leaving);
      if (group.size() >= limit) TakeFromMost(wanted, from, &leaving);
      if (group.size() >= limit) continue;
      kind = wanted;
      break;
    }
    Move(place, Place::Kind::kNone);
    place->from_ = from;
    Move(place, kind);
  }
  Dismiss(leaving);
  return kind;
}

bool Places::Promote(const std::shared_ptr<Place>& place, MonotonicTime now) {
  Leaving leaving;
  bool promoted = false;
  {
    const std::lock_guard lock(mutex_);
    if (place->kind_ != Place::Kind::kOperator) return false;
    if (clients_.size() >= limits_.clients) TakeFromIdle(Place::Kind::kClient, now, &leaving);
    promoted = clients_.size() < limits_.clients;
    if (promoted) Move(place, Place::Kind::kClient);
  }
  Dismiss(leaving);
  return promoted;
}

void Places::Dismiss(const Leaving& leaving) {
  for (const std::shared_ptr<Connection>& connection : leaving) {
    connection->SayGoodbye(
        Status(Code::kCancelled, "another client needs its place (connect again)"));
  }
}

void Places::TakeFromIdle(Place::Kind kind, MonotonicTime now, Leaving* leaving) {
  const std::int64_t latest = (now - limits_.idle_min).time_since_epoch().count();
  std::vector<std::pair<std::int64_t, std::shared_ptr<Place>>> idle;
  for (const std::shared_ptr<Place>& place : GroupOf(kind).places) {
    const std::int64_t since = place->idle_since_.load(std::memory_order_relaxed);
    if (since <= latest) idle.emplace_back(since, place);
  }
  const std::size_t freed = std::min(idle.size(), GroupOf(kind).size() / kFreedPart + 1);
  std::partial_sort(idle.begin(), idle.begin() + static_cast<std::ptrdiff_t>(freed), idle.end());
  for (std::size_t i = 0; i < freed; ++i) Take(idle[i].second, leaving);
}

void Places::TakeFromMost(Place::Kind kind, std::uint64_t from, Leaving* leaving) {
  const Group& group = GroupOf(kind);
  if (group.places.empty()) return;
  const auto [first, count] = group.FirstOfMost();
  if (count > 1 + group.CountOf(from)) Take(first, leaving);
}

void Places::Take(const std::shared_ptr<Place>& place, Leaving* leaving) {
  Move(place, Place::Kind::kNone);
  if (auto connection = place->connection_.lock()) leaving->push_back(std::move(connection));
}

void Places::Leave(const std::shared_ptr<Place>& place) {
  const std::lock_guard lock(mutex_);
  Move(place, Place::Kind::kNone);
}

}  // namespace ringfort::net
