// Known answers of XXH3: ring positions, frames and log records on disk depend on them.
#include "base/hash.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "base/random.h"

namespace ringfort {
namespace {

// The empty string's is in the reference implementation's documents; those of 8 and 11 bytes were
// computed from the text of the specification (xxhash_spec.md, "XXH3"), not with the library.
TEST(Hash64, GivesTheKnownAnswers) {
  EXPECT_EQ(Hash64(""), 0x2d06800538d394c2u);
  EXPECT_EQ(Hash64("ringfort"), 0x73387b8389cb1f6du);
  EXPECT_EQ(Hash64("shard key 7"), 0xaa2566434a33079cu);
}

TEST(Hash64, SeedZeroIsNoSeed) {
  for (const std::size_t size : {0, 3, 8, 16, 100, 200, 1000}) {
    const std::string bytes(size, 'r');
    EXPECT_EQ(Hash64(bytes, 0), Hash64(bytes)) << size;
    EXPECT_NE(Hash64(bytes, 1), Hash64(bytes)) << size;
  }
}

TEST(Hash64, OfPiecesIsThatOfTheWhole) {
  for (const std::size_t size : {0, 3, 100, 240, 241, 5000}) {
    const std::string bytes(size, 'r');
    const std::string_view whole(bytes);
    const std::string_view pieces[] = {whole.substr(0, size / 3), {}, whole.substr(size / 3)};
    EXPECT_EQ(Hash64(pieces, 7), Hash64(bytes, 7)) << size;
  }
}

[[gnu::noinline]] void LeaveOnTheStack(std::uint64_t seed, std::size_t phase) {
  volatile std::uint64_t words[1024];
  for (std::size_t i = 0; i < std::size(words); ++i) words[i] = (i + phase) % 8 == 0 ? seed : 0;
}

// A state that held the seed already, and a null behind it, was taken to hold the seed's secret,
// too.
TEST(Hash64, OfPiecesDoesNotDependOnTheStack) {
  constexpr std::uint64_t kSeed = 7;
  Random random(1);
  std::string bytes(200'000, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random.Next());
  for (std::size_t i = 0; i < 400; ++i) {
    const std::string_view whole(bytes.data(),
                                 random.Below(bytes.size() / 256) * 256 + random.Below(3));
    const std::size_t cut = random.Below(whole.size() + 1) >> random.Below(16);
    const std::string_view pieces[] = {whole.substr(0, cut), whole.substr(cut)};
    LeaveOnTheStack(kSeed, i);
    const std::uint64_t of_pieces = Hash64(pieces, kSeed);
    ASSERT_EQ(of_pieces, Hash64(whole, kSeed)) << i;
  }
}

}  // namespace
}  // namespace ringfort
