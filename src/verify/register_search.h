// The search behind linearizability.h, for the calls of one key.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

#include "verify/linearizability.h"
#include "verify/register_history.h"

namespace ringfort::verify {

/// One search; used once.
class RegisterSearch {
 public:
  RegisterSearch(const std::vector<RegisterCall>& calls, std::uint64_t placements_max);

  Verdict Run();

 private:
  /// What the register holds: 0 absent, 1 a value that no call ever asks for, else one value each.
  using State = std::uint32_t;
  static constexpr State kAbsent = 0;
  static constexpr State kUnasked = 1;
  static constexpr std::uint32_t kNone = UINT32_MAX;

  /// What a call wants to find.
  enum class Wants : std::uint8_t { kAnything, kState, kOther };

  enum class Spare : std::uint8_t { kPut, kDelete, kNone };

  struct Call {
    std::int64_t start = 0;
    /// Of an unknown call: none, it has no end.
    std::int64_t end = 0;
    Wants wants = Wants::kAnything;
    State wanted = kAbsent;
    bool writes = false;
    State written = kAbsent;
    bool unknown = false;
    /// Of an unknown put that nobody asks for, and of an unknown delete: any other one would do.
    Spare spare = Spare::kNone;
    /// What this call adds to the digest of those that are placed.
    std::uint64_t mark = 0;
    // The calls that are not placed yet, by their start; unknown ones are in no list.
    std::uint32_t previous = kNone;
    std::uint32_t next = kNone;
  };
  /// A moment at which the search chose.
  struct Choice {
    State state = kAbsent;
    /// How many calls were placed before it.
    std::size_t placed = 0;
    std::vector<std::uint32_t> candidates;
    std::size_t tried = 0;
  };

  void Add(const RegisterCall& call);
  /// Of a value that was written, or asked for.
  State StateOf(const std::string& value, bool asked);
  void Link();

  [[nodiscard]] bool Fits(const Call& call) const;
  void Place(std::uint32_t index);
  /// Among those that are placed.
  void Count(const Call& call, int more);
  /// The marks of the unknown calls that are not placed and want that state, if no call is left
  /// to write it. Once it is left they can never be placed, so they count as if they were.
  [[nodiscard]] std::uint64_t LostMarks(State state) const;
  /// Those that fit, and leave the state as it is: what can be done now cannot be hindered later.
  void PlaceWhatChangesNothing();
  void TakeBack(std::size_t placed);
  /// The calls with an end that may come next: they began before any other had to end.
  struct Open {
    std::vector<std::uint32_t> calls;
    /// When the first of them has to end.
    std::int64_t limit = INT64_MAX;
  };
  [[nodiscard]] Open OpenCalls() const;
  /// The writes that may come next, the likeliest first.
  [[nodiscard]] std::vector<std::uint32_t> Candidates() const;
  /// Unknown writes are placed only where an open call needs one of them just before it.
  void AddUnknown(const Open& open, std::vector<std::uint32_t>* candidates) const;
  /// Whether the state may be left by this write: nobody needs it any more, or it can come again.
  [[nodiscard]] bool MayLeave(const Call& by) const;
  /// False: the same calls were placed before, with the same state, and no more unknown writes than
  /// now: whatever fits now would have fitted then.
  bool Remember();

  const std::uint64_t placements_max_;
  std::vector<Call> calls_;
  std::unordered_map<std::string, State> states_;
  /// By state: how many calls that are not placed want it, and how many write it.
  std::vector<std::uint32_t> wanted_by_;
  std::vector<std::uint32_t> written_by_;
  /// By state: the marks of the unknown calls that are not placed and want it.
  std::vector<std::uint64_t> waiting_marks_;
  /// Unknown writes, by their start.
  std::vector<std::uint32_t> unknown_;

  std::uint32_t head_ = kNone;
  State state_ = kAbsent;
  std::uint64_t digest_ = 0;
  std::vector<std::uint32_t> placed_;
  std::vector<bool> is_placed_;
  /// How many of each are placed.
  using Spares = std::array<std::uint32_t, 2>;
  Spares spares_{};
  /// By all other calls that are placed, and the state: the least spares with which that was tried.
  std::unordered_map<std::uint64_t, std::vector<Spares>> tried_;
  std::uint64_t placements_ = 0;
};

}  // namespace ringfort::verify
