#include "replica/opening_rate.h"

#include <algorithm>

namespace ringfort::replica {

Duration OpeningRate::Take(std::uint64_t connection, std::uint64_t address, MonotonicTime now) {
  const Duration wait =
      std::max(connections_.WaitOf(connection, now), addresses_.WaitOf(address, now));
  if (wait > Duration(0)) return wait;
  connections_.Count(connection, now);
  addresses_.Count(address, now);
  return Duration(0);
}

}  // namespace ringfort::replica
