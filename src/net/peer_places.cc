#include "net/peer_places.h"

#include <algorithm>

namespace ringfort::net {

void PeerPlaces::Plan(const Address& address) {
  before_ = std::exchange(planned_, address);
  Arrange();
}

void PeerPlaces::Add(const Address& address) {
  added_ = address;
  Arrange();
}

void PeerPlaces::Hear(const Address& address) {
  if (std::exchange(heard_, address) != address) Arrange();
}

void PeerPlaces::OnNewProcess() {
  reached_.reset();
  Arrange();
}

void PeerPlaces::Reached(const Address& address) {
  reached_ = address;
  Arrange();
}

void PeerPlaces::Arrange() {
  places_.clear();
  for (const std::optional<Address>& place :
       {reached_, std::optional(planned_), before_, added_, heard_}) {
    if (place && !std::ranges::contains(places_, *place)) places_.push_back(*place);
  }
  turn_ = 0;
}

bool PeerPlaces::Failed(const Address& address) {
  // Of two lanes that failed at one place, the first has moved on.
  if (address == next()) ++turn_;
  return turn_ % places_.size() != 0;
}

}  // namespace ringfort::net
