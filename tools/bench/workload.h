// What a load consists of: which requests, and of which keys. The mixes A to F and their
// distributions are those of Cooper and others, "Benchmarking Cloud Serving Systems with YCSB",
// SoCC 2010, section 5.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <random>
#include <set>
#include <string_view>

namespace ringfort::bench {

enum class RequestKind : std::uint8_t { kRead, kUpdate, kInsert, kScan, kReadModifyWrite };
inline constexpr std::array<std::string_view, 5> kRequestNames = {"read", "update", "insert",
                                                                  "scan", "read-modify-write"};

/// Of 100 requests, so many are of each kind, in the order of RequestKind.
using Mix = std::array<std::uint32_t, 5>;

enum class Distribution : std::uint8_t {
  kUniform,
  kZipfian,  ///< Rank n has the weight 1 / n^0.99, and a hash of the rank names its key.
  kLatest,   ///< The same weights; rank 1 is the key that was inserted last.
};
inline constexpr std::array<std::string_view, 3> kDistributionNames = {"uniform", "zipfian",
                                                                       "latest"};

struct Workload {
  Mix mix{0, 100, 0, 0, 0};
  Distribution distribution = Distribution::kUniform;
};

/// `name`: a to f.
Workload YcsbWorkload(std::string_view name);

/// Draws keys as their numbers. One thread.
class KeyPicker {
 public:
  /// There are `keys` of them, at least 1.
  KeyPicker(Distribution distribution, std::uint64_t keys);

  /// Below `keys`, which may have grown since.
  std::uint64_t Pick(std::mt19937_64& random, std::uint64_t keys) const;

 private:
  [[nodiscard]] std::uint64_t Rank(std::mt19937_64& random) const;

  const Distribution distribution_;
  const std::uint64_t first_keys_;
  const std::uint64_t ranks_;
  const double zeta_;
  const double eta_;
};

/// The keys that there are, as their numbers from 0; inserts add to them. Thread-safe.
class KeySpace {
 public:
  explicit KeySpace(std::uint64_t loaded) : next_(loaded), there_(loaded) {}

  /// The number of a key that is to be inserted.
  std::uint64_t BeginInsert() { return next_++; }
  /// With the answer, whatever it is: a key that failed is missed by those who read it.
  void EndInsert(std::uint64_t key);
  /// All numbers below have been answered.
  [[nodiscard]] std::uint64_t there() const { return there_; }

 private:
  std::atomic<std::uint64_t> next_;
  std::atomic<std::uint64_t> there_;
  std::mutex mutex_;
  std::set<std::uint64_t> ended_early_;  ///< While a lower number has no answer. By mutex_.
};

}  // namespace ringfort::bench
