#include "verify/register_search.h"

#include <algorithm>
#include <numeric>
#include <tuple>

#include "base/random.h"

namespace ringfort::verify {

RegisterSearch::RegisterSearch(const std::vector<RegisterCall>& calls, std::uint64_t placements_max)
    : placements_max_(placements_max) {
  // Which values are asked for has to be known before the first is written.
  for (const RegisterCall& call : calls) {
    if (call.outcome != Outcome::kDone && call.op == RegisterOp::kGet) continue;
    if (call.op == RegisterOp::kGet && call.found.value_or(true)) StateOf(call.value, true);
    if (call.op == RegisterOp::kCompareAndSet && call.expected) StateOf(*call.expected, true);
  }
  calls_.reserve(calls.size());
  for (const RegisterCall& call : calls) Add(call);
  Link();
}

RegisterSearch::State RegisterSearch::StateOf(const std::string& value, bool asked) {
  if (!asked) {
    const auto known = states_.find(value);
    return known == states_.end() ? kUnasked : known->second;
  }
  return states_.emplace(value, static_cast<State>(states_.size()) + kUnasked + 1).first->second;
}

void RegisterSearch::Add(const RegisterCall& call) {
  // What certainly did nothing, or told nothing, explains nothing.
  if (call.outcome == Outcome::kNotDone) return;
  Call own{.start = call.start_ns, .end = call.end_ns};
  own.unknown = call.outcome == Outcome::kUnknown;
  switch (call.op) {
    case RegisterOp::kGet:
      if (own.unknown) return;
      own.wants = Wants::kState;
      own.wanted = call.found.value_or(true) ? StateOf(call.value, true) : kAbsent;
      break;
    case RegisterOp::kPut:
      own.writes = true;
      own.written = StateOf(call.value, false);
      break;
    case RegisterOp::kDelete:
      own.writes = true;
      own.written = kAbsent;
      if (call.found && !own.unknown) {
        own.wants = *call.found ? Wants::kOther : Wants::kState;
        own.wanted = kAbsent;
      }
      break;
    case RegisterOp::kCompareAndSet:
      own.wants = Wants::kState;
      own.wanted = call.expected ? StateOf(*call.expected, true) : kAbsent;
      own.writes = own.unknown || call.found.value_or(true);
      if (!own.writes) own.wants = Wants::kOther;
      if (own.writes) own.written = StateOf(call.value, false);
      break;
  }
  calls_.push_back(own);
}

void RegisterSearch::Link() {
  std::sort(calls_.begin(), calls_.end(), [](const Call& a, const Call& b) {
    return std::tie(a.start, a.end) < std::tie(b.start, b.end);
  });
  wanted_by_.resize(states_.size() + kUnasked + 1);
  written_by_.resize(wanted_by_.size());
  waiting_marks_.resize(wanted_by_.size());
  is_placed_.resize(calls_.size());
  Random random(1);
  std::uint32_t last = kNone;
  for (std::uint32_t index = 0; index < calls_.size(); ++index) {
    Call& call = calls_[index];
    call.mark = random.Next();
    if (call.writes) ++written_by_[call.written];
    if (call.unknown) {
      if (call.wants == Wants::kAnything && call.written <= kUnasked) {
        call.spare = call.written == kAbsent ? Spare::kDelete : Spare::kPut;
      }
      if (call.wants == Wants::kState) waiting_marks_[call.wanted] ^= call.mark;
      unknown_.push_back(index);
      continue;
    }
    if (call.wants == Wants::kState) ++wanted_by_[call.wanted];
    call.previous = last;
    (last == kNone ? head_ : calls_[last].next) = index;
    last = index;
  }
}

bool RegisterSearch::Fits(const Call& call) const {
  switch (call.wants) {
    case Wants::kAnything: return true;
    case Wants::kState: return state_ == call.wanted;
    case Wants::kOther: return state_ != call.wanted;
  }
  return false;
}

void RegisterSearch::Count(const Call& call, int more) {
  if (call.spare == Spare::kNone) {
    digest_ ^= call.mark;
  } else {
    spares_[static_cast<std::size_t>(call.spare)] += static_cast<std::uint32_t>(more);
  }
  if (call.unknown && call.wants == Wants::kState) {
    digest_ ^= LostMarks(call.wanted);
    waiting_marks_[call.wanted] ^= call.mark;
    digest_ ^= LostMarks(call.wanted);
  }
  if (call.writes) {
    digest_ ^= LostMarks(call.written);
    written_by_[call.written] -= static_cast<std::uint32_t>(more);
    digest_ ^= LostMarks(call.written);
  }
}

std::uint64_t RegisterSearch::LostMarks(State state) const {
  return written_by_[state] == 0 ? waiting_marks_[state] : 0;
}

void RegisterSearch::Place(std::uint32_t index) {
  const Call& call = calls_[index];
  placed_.push_back(index);
  is_placed_[index] = true;
  Count(call, 1);
  if (call.writes) state_ = call.written;
  if (call.unknown) return;
  if (call.wants == Wants::kState) --wanted_by_[call.wanted];
  (call.previous == kNone ? head_ : calls_[call.previous].next) = call.next;
  if (call.next != kNone) calls_[call.next].previous = call.previous;
}

// In the opposite order, so that each finds its neighbours as it left them.
void RegisterSearch::TakeBack(std::size_t placed) {
  while (placed_.size() > placed) {
    const std::uint32_t index = placed_.back();
    const Call& call = calls_[index];
    placed_.pop_back();
    is_placed_[index] = false;
    Count(call, -1);
    if (call.unknown) continue;
    if (call.wants == Wants::kState) ++wanted_by_[call.wanted];
    (call.previous == kNone ? head_ : calls_[call.previous].next) = index;
    if (call.next != kNone) calls_[call.next].previous = index;
  }
}

void RegisterSearch::PlaceWhatChangesNothing() {
  bool again = true;
  while (again) {
    again = false;
    std::int64_t limit = INT64_MAX;
    for (std::uint32_t index = head_; index != kNone && calls_[index].start <= limit;) {
      const Call& call = calls_[index];
      const std::uint32_t next = call.next;
      if (!call.writes && Fits(call)) {
        Place(index);
        again = true;
      } else {
        limit = std::min(limit, call.end);
      }
      index = next;
    }
  }
}

RegisterSearch::Open RegisterSearch::OpenCalls() const {
  Open open;
  for (std::uint32_t index = head_; index != kNone && calls_[index].start <= open.limit;
       index = calls_[index].next) {
    open.calls.push_back(index);
    open.limit = std::min(open.limit, calls_[index].end);
  }
  return open;
}

bool RegisterSearch::MayLeave(const Call& by) const {
  if (by.written == state_) return true;
  const std::uint32_t own = !by.unknown && by.wants == Wants::kState ? 1 : 0;
  return wanted_by_[state_] == own || written_by_[state_] > 0;
}

std::vector<std::uint32_t> RegisterSearch::Candidates() const {
  const Open open = OpenCalls();
  std::vector<std::uint32_t> candidates;
  for (const std::uint32_t index : open.calls) {
    const Call& call = calls_[index];
    if (call.writes && Fits(call) && MayLeave(call)) candidates.push_back(index);
  }
  // What nobody asks for can only be in the way later; then what has to end first.
  std::sort(candidates.begin(), candidates.end(), [this](std::uint32_t a, std::uint32_t b) {
    const auto rank = [this](const Call& call) {
      return std::tuple(wanted_by_[call.written] > 0, call.end, call.start);
    };
    return rank(calls_[a]) < rank(calls_[b]);
  });
  AddUnknown(open, &candidates);
  return candidates;
}

void RegisterSearch::AddUnknown(const Open& open, std::vector<std::uint32_t>* candidates) const {
  if (unknown_.empty()) return;
  std::vector<State> needed;
  bool any = false;
  for (const std::uint32_t index : open.calls) {
    const Call& call = calls_[index];
    if (Fits(call)) continue;
    if (call.wants == Wants::kState) needed.push_back(call.wanted);
    any = any || call.wants == Wants::kOther;
  }
  if (needed.empty() && !any) return;
  const auto has = [](const std::vector<State>& states, State state) {
    return std::ranges::contains(states, state);
  };
  // A compare-and-set may need another unknown write before it.
  for (std::size_t before = needed.size() + 1; before != needed.size();) {
    before = needed.size();
    for (const std::uint32_t index : unknown_) {
      const Call& call = calls_[index];
      if (call.start > open.limit) break;
      if (!is_placed_[index] && !Fits(call) && has(needed, call.written) &&
          !has(needed, call.wanted)) {
        needed.push_back(call.wanted);
      }
    }
  }
  // Of those that want and write the same, the first stands for all.
  std::vector<const Call*> offered;
  const auto is_offered = [&offered](const Call& call) {
    return std::any_of(offered.begin(), offered.end(), [&call](const Call* other) {
      return other->written == call.written && other->wants == call.wants &&
             other->wanted == call.wanted;
    });
  };
  for (const std::uint32_t index : unknown_) {
    const Call& call = calls_[index];
    if (call.start > open.limit) break;
    if (is_placed_[index] || call.written == state_ || !Fits(call) || !MayLeave(call)) continue;
    if ((any || has(needed, call.written)) && !is_offered(call)) {
      offered.push_back(&call);
      candidates->push_back(index);
    }
  }
}

// 64 bits are enough: two of some million sets share a digest once in a million checks.
bool RegisterSearch::Remember() {
  // Who wants the present state is not lost yet.
  std::vector<Spares>& before = tried_[digest_ ^ LostMarks(state_) ^ Random(state_ + 1).Next()];
  const auto covers = [](const Spares& less, const Spares& more) {
    return less[0] <= more[0] && less[1] <= more[1];
  };
  if (std::any_of(before.begin(), before.end(),
                  [&](const Spares& tried) { return covers(tried, spares_); })) {
    return false;
  }
  std::erase_if(before, [&](const Spares& tried) { return covers(spares_, tried); });
  before.push_back(spares_);
  return true;
}

Verdict RegisterSearch::Run() {
  PlaceWhatChangesNothing();
  std::vector<Choice> choices;
  choices.push_back({.state = state_, .placed = placed_.size(), .candidates = Candidates()});
  while (head_ != kNone) {
    Choice& choice = choices.back();
    TakeBack(choice.placed);
    state_ = choice.state;
    if (choice.tried == choice.candidates.size()) {
      choices.pop_back();
      if (choices.empty()) return Verdict::kViolation;
      continue;
    }
    if (++placements_ > placements_max_) return Verdict::kUndecided;
    Place(choice.candidates[choice.tried++]);
    PlaceWhatChangesNothing();
    if (head_ == kNone || !Remember()) continue;
    choices.push_back({.state = state_, .placed = placed_.size(), .candidates = Candidates()});
  }
  return Verdict::kLinearizable;
}

}  // namespace ringfort::verify
