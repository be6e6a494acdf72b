// Where a peer may be: nodes move, and what is known of it follows. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "net/address.h"

namespace ringfort::net {

/// A peer is dialed where it was last reached; and when that fails, at each other place in turn.
/// Who answers says who it is, so that a place which is another's by now costs a try and no more.
/// Of the control loop, for both lanes.
class PeerPlaces {
 public:
  explicit PeerPlaces(Address planned) : planned_(std::move(planned)) { Arrange(); }

  /// Where it should be from now on; where it should have been before is tried after that.
  void Plan(const Address& address);
  /// Where this node's config or seeds have it: the last to be tried.
  void Add(const Address& address);
  /// Where another node has reached it: tried after that.
  void Hear(const Address& address);
  /// Another process of the peer is its newest: where the one before was says nothing of it.
  void OnNewProcess();

  [[nodiscard]] const Address& planned() const { return planned_; }
  /// To be dialed next.
  [[nodiscard]] const Address& next() const { return At(turn_); }
  /// The likeliest first, round and round.
  [[nodiscard]] const Address& At(std::size_t turn) const { return places_[turn % places_.size()]; }
  /// The newest process has answered there.
  void Reached(const Address& address);
  /// Nobody answered there, or another did. True: there is a place that was not tried since.
  bool Failed(const Address& address);
  /// Whether the newest process was reached there: a refusal elsewhere says nothing of it.
  [[nodiscard]] bool IsHome(const Address& address) const { return reached_ == address; }

 private:
  void Arrange();

  Address planned_;
  std::optional<Address> before_;
  std::optional<Address> added_;
  std::optional<Address> heard_;
  std::optional<Address> reached_;
  /// Each of these once, the likeliest first.
  std::vector<Address> places_;
  /// Counts the places that failed since one was reached, or since these are known.
  std::size_t turn_ = 0;
};

}  // namespace ringfort::net
