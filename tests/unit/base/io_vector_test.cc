#include "base/io_vector.h"

#include <gtest/gtest.h>

#include <string>

#include "base/random.h"

namespace ringfort {
namespace {

// The writer takes any part of what it is shown, or nothing, or fails.
TEST(IoVector, GivesEachByteOnceAndInOrder) {
  Random random(1);
  std::string all(100'000, '\0');
  for (char& byte : all) byte = static_cast<char>(random.Next());
  IoVector parts;
  for (const std::size_t part_max : {3U, 300U, 30'000U}) {
    for (std::string_view rest = all; !rest.empty();) {
      const std::string_view part = rest.substr(0, random.Below(part_max));
      parts.Add(part);
      rest.remove_prefix(part.size());
    }
    std::string written;
    while (!parts.empty()) {
      ASSERT_EQ(parts.bytes(), all.size() - written.size());
      const std::size_t bytes_max = 1 + random.Below(5000);
      parts.WriteFront(bytes_max, [&](std::span<const iovec> front) -> ssize_t {
        std::string shown;
        for (const iovec& part : front) shown += ViewOf(part);
        EXPECT_LE(front.size(), std::size_t{IOV_MAX});
        EXPECT_LE(shown.size(), bytes_max);
        EXPECT_TRUE(front.size() == IOV_MAX || shown.size() == std::min(bytes_max, parts.bytes()));
        if (random.OneIn(10)) return -1;
        if (random.OneIn(2)) shown.resize(random.Below(shown.size()));
        written += shown;
        return std::ssize(shown);
      });
    }
    EXPECT_TRUE(written == all);
  }
}

}  // namespace
}  // namespace ringfort
