// Which connections a node's port keeps when more come than it has places for.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/time.h"

namespace ringfort::net {

class Connection;

/// What is known of one connection from outside its loop.
class Place {
 public:
  enum class Kind : std::uint8_t {
    kUnidentified,  ///< It has not said yet who it is.
    kClient,
    kOperator,  ///< A client for which only what operators need is done.
    kNone,      ///< It has no place: a peer, or one that has ended.
  };

  Place(std::weak_ptr<Connection> connection, std::uint64_t from, MonotonicTime now)
      : connection_(std::move(connection)),
        idle_since_(now.time_since_epoch().count()),
        from_(from) {}

  /// Whether an answer to it is due. Thread-safe.
  void SetBusy() { idle_since_.store(kBusy, std::memory_order_relaxed); }
  void SetIdle(MonotonicTime now) {
    idle_since_.store(now.time_since_epoch().count(), std::memory_order_relaxed);
  }

 private:
  friend class Places;
  static constexpr std::int64_t kBusy = std::numeric_limits<std::int64_t>::max();

  const std::weak_ptr<Connection> connection_;
  std::atomic<std::int64_t> idle_since_;
  // With the mutex of Places.
  std::uint64_t from_;
  Kind kind_ = Kind::kNone;
  std::list<std::shared_ptr<Place>>::iterator at_;
};

/// Peers need no place here, so clients and unidentified connections cannot take theirs.
/// Thread-safe.
class Places {
 public:
  struct Limits {
    std::size_t unidentified = 64;
    std::size_t clients = 10'000;
    std::size_t operators = 32;
    /// A client with nothing to do for so long leaves when another needs its place.
    Duration idle_min = std::chrono::seconds(1);
  };

  explicit Places(const Limits& limits) : limits_(limits) {}

  /// A connection was made. With one stranger too many, one of the address that has the most is
  /// closed, the one that came first: whoever has something to say, says it at once, and a flood
  /// from one address pushes out only its own. `from`: equal for what comes from one address.
  std::shared_ptr<Place> Enter(const std::shared_ptr<Connection>& connection, std::uint64_t from,
                               MonotonicTime now);
  /// The stranger says that it is a client. Where all places are taken, those idle for longest are
  /// closed; where none is idle, one of the client that has the most, if it has more than the new
  /// one's. Else that becomes an operator, or, after too many of those, nothing. `from`: equal for
  /// what counts as one client. No value: the client has `most` places already; 0 is no limit.
  std::optional<Place::Kind> MakeClient(const std::shared_ptr<Place>& place, std::uint64_t from,
                                        std::size_t most, MonotonicTime now);
  /// An operator's place becomes a client's, where one is free or idle. False: none is.
  bool Promote(const std::shared_ptr<Place>& place, MonotonicTime now);
  /// It is a peer, or has ended. Again: nothing.
  void Leave(const std::shared_ptr<Place>& place);

 private:
  using Leaving = std::vector<std::shared_ptr<Connection>>;
  struct Group {
    /// In the order in which they came.
    std::list<std::shared_ptr<Place>> places;
    /// How many of them each has from whom they come.
    std::unordered_map<std::uint64_t, std::size_t> count_of;

    [[nodiscard]] std::size_t size() const { return places.size(); }
    [[nodiscard]] std::size_t CountOf(std::uint64_t from) const;
    /// The first of whoever has the most; how many those are.
    [[nodiscard]] std::pair<std::shared_ptr<Place>, std::size_t> FirstOfMost() const;
  };

  // With mutex_.
  Group& GroupOf(Place::Kind kind);
  void Move(const std::shared_ptr<Place>& place, Place::Kind kind);
  /// Takes their places from some of the clients that are idle for longest.
  void TakeFromIdle(Place::Kind kind, MonotonicTime now, Leaving* leaving);
  /// The same from whoever has more than `from` will have.
  void TakeFromMost(Place::Kind kind, std::uint64_t from, Leaving* leaving);
  void Take(const std::shared_ptr<Place>& place, Leaving* leaving);
  /// Without mutex_: one on this loop ends, and leaves, inside the call.
  static void Dismiss(const Leaving& leaving);

  const Limits limits_;
  std::mutex mutex_;
  // With mutex_.
  Group unidentified_;
  Group clients_;
  Group operators_;
};

}  // namespace ringfort::net
