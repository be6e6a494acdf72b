#include "base/hash.h"

#include <random>

#define XXH_INLINE_ALL
#include <xxhash.h>

#ifdef RINGFORT_TSAN_RANGES
extern "C" void __tsan_read_range(const void* begin, std::size_t size);
#endif

namespace ringfort {
namespace {

/// ThreadSanitizer checks all bytes at once. Load by load it takes a hundred times as long as the
/// hash.
void NoteRead([[maybe_unused]] std::string_view bytes) {
#ifdef RINGFORT_TSAN_RANGES
  if (!bytes.empty()) __tsan_read_range(bytes.data(), bytes.size());
#endif
}

}  // namespace

std::uint64_t Hash64(std::string_view bytes) {
  NoteRead(bytes);
  return XXH3_64bits(bytes.data(), bytes.size());
}

std::uint64_t Hash64(std::string_view bytes, std::uint64_t seed) {
  NoteRead(bytes);
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

std::uint64_t StreamHash64(std::span<const std::string_view> pieces, std::uint64_t seed) {
  XXH3_state_t state{};  // The reset looks at the seed that it has.
  XXH3_64bits_reset_withSeed(&state, seed);
  for (const std::string_view piece : pieces) {
    NoteRead(piece);
    XXH3_64bits_update(&state, piece.data(), piece.size());
  }
  return XXH3_64bits_digest(&state);
}

std::size_t SecretHash::operator()(std::string_view bytes) const {
  static const std::uint64_t seed = [] {
    std::random_device device;
    return std::uniform_int_distribution<std::uint64_t>()(device);
  }();
  return Hash64(bytes, seed);
}

}  // namespace ringfort
