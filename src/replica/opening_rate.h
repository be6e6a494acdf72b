// How fast sessions are opened in a shard by one connection, and by all of one address: each takes
// an entry of the log, and the place of another session where there are many.
#pragma once

#include <cstdint>

#include "base/pace.h"
#include "base/time.h"

namespace ringfort::replica {

/// Lives on the replica's loop. Bounded, whoever asks.
class OpeningRate {
 public:
  /// Counts a session that is to be opened; or says how long to wait until it may be. 0 and 0:
  /// nobody from outside.
  Duration Take(std::uint64_t connection, std::uint64_t address, MonotonicTime now);

 private:
  Pace connections_{16, std::chrono::milliseconds(250)};
  /// Many clients may run behind one address, and start together.
  Pace addresses_{1024, std::chrono::milliseconds(15)};
};

}  // namespace ringfort::replica
