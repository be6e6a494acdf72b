// XXH3, the one hash of Ringfort: ring positions and checksums.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

namespace ringfort {

/// XXH3_64bits of the bytes. Stable across machines and versions: it is in the disk and wire
/// formats.
std::uint64_t Hash64(std::string_view bytes);
std::uint64_t Hash64(std::string_view bytes, std::uint64_t seed);
/// Of the pieces behind one another. Both give the same; the second is quicker for one piece.
std::uint64_t StreamHash64(std::span<const std::string_view> pieces, std::uint64_t seed);
inline std::uint64_t Hash64(std::span<const std::string_view> pieces, std::uint64_t seed) {
  return pieces.size() == 1 ? Hash64(pieces.front(), seed) : StreamHash64(pieces, seed);
}

/// For hash tables whose keys a client chooses. Its seed is drawn once in each process, so nobody
/// can make up keys that collide (Crosby and Wallach, "Denial of Service via Algorithmic Complexity
/// Attacks", section 5). Nothing may depend on the order in such a table. Thread-safe.
struct SecretHash {
  std::size_t operator()(std::string_view bytes) const;
};

}  // namespace ringfort
