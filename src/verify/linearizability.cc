#include "verify/linearizability.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "verify/register_search.h"
#include "verify/register_zones.h"

namespace ringfort::verify {
namespace {

bool IsViolation(const std::vector<RegisterCall>& calls) {
  return CheckRegister(calls) == Verdict::kViolation;
}

/// What was known at that moment: a prefix of a linearizable history is linearizable.
std::vector<RegisterCall> KnownAt(const std::vector<RegisterCall>& calls, std::int64_t moment) {
  std::vector<RegisterCall> known;
  for (RegisterCall call : calls) {
    if (call.start_ns > moment) continue;
    if (call.outcome == Outcome::kDone && call.end_ns > moment) {
      if (call.op == RegisterOp::kGet) continue;
      call.outcome = Outcome::kUnknown;
    }
    known.push_back(std::move(call));
  }
  return known;
}

std::vector<RegisterCall> ShortestBadPrefix(const std::vector<RegisterCall>& calls) {
  std::vector<std::int64_t> ends;
  for (const RegisterCall& call : calls) {
    if (call.outcome == Outcome::kDone) ends.push_back(call.end_ns);
  }
  std::sort(ends.begin(), ends.end());
  const auto first_bad = std::partition_point(
      ends.begin(), ends.end(),
      [&calls](std::int64_t moment) { return !IsViolation(KnownAt(calls, moment)); });
  return first_bad == ends.end() ? calls : KnownAt(calls, *first_bad);
}

bool WritesNothing(const RegisterCall& call) {
  return call.op == RegisterOp::kGet ||
         (call.op == RegisterOp::kCompareAndSet && call.outcome == Outcome::kDone &&
          !call.found.value_or(true));
}

/// It wants to find something else than a value, or than nothing.
bool WantsOther(const RegisterCall& call) {
  return call.outcome == Outcome::kDone &&
         ((call.op == RegisterOp::kCompareAndSet && !call.found.value_or(true)) ||
          (call.op == RegisterOp::kDelete && call.found.value_or(false)));
}

/// What a call writes, or wants to find: none is absent.
using Content = std::optional<std::string>;

Content Written(const RegisterCall& call) {
  return call.op == RegisterOp::kDelete ? Content() : Content(call.value);
}

std::set<Content> Wanted(const std::vector<RegisterCall>& calls) {
  std::set<Content> wanted;
  for (const RegisterCall& call : calls) {
    if (call.op == RegisterOp::kGet) {
      wanted.insert(call.found.value_or(true) ? Content(call.value) : Content());
    } else if (call.op == RegisterOp::kCompareAndSet) {
      wanted.insert(call.expected);
    } else if (call.op == RegisterOp::kDelete && call.found) {
      wanted.insert(Content());
    }
  }
  return wanted;
}

/// Applies `change` to as many calls as still leave a violation: to large pieces first, then to
/// smaller ones (Zeller and Hildebrandt: "Simplifying and isolating failure-inducing input", 2002).
/// `change` gives nothing for a call that is left out.
template <typename Change>
void Simplify(std::vector<RegisterCall>* calls, const Change& change) {
  for (std::size_t piece = std::max<std::size_t>(calls->size() / 2, 1);; piece /= 2) {
    for (std::size_t at = 0; at < calls->size();) {
      std::vector<RegisterCall> fewer(calls->begin(),
                                      calls->begin() + static_cast<std::ptrdiff_t>(at));
      const std::size_t end = std::min(at + piece, calls->size());
      bool changed = false;
      for (std::size_t index = at; index < end; ++index) {
        std::optional<RegisterCall> left = change((*calls)[index]);
        changed = changed || !left || left->op != (*calls)[index].op ||
                  left->found != (*calls)[index].found;
        if (left) fewer.push_back(*std::move(left));
      }
      const std::size_t next = fewer.size();
      fewer.insert(fewer.end(), calls->begin() + static_cast<std::ptrdiff_t>(end), calls->end());
      if (changed && IsViolation(fewer)) {
        *calls = std::move(fewer);
        at = next;
      } else {
        at = end;
      }
    }
    if (piece <= 1) return;
  }
}

void LeaveOutWhatWritesNothing(std::vector<RegisterCall>* calls) {
  Simplify(calls, [](const RegisterCall& call) {
    return WritesNothing(call) ? std::nullopt : std::optional(call);
  });
}

void ForgetConditions(std::vector<RegisterCall>* calls) {
  Simplify(calls, [](RegisterCall call) {
    if (call.op == RegisterOp::kDelete) call.found.reset();
    if (call.op == RegisterOp::kCompareAndSet && !WritesNothing(call)) {
      call.op = RegisterOp::kPut;
      call.found.reset();
      call.expected.reset();
    }
    return std::optional(std::move(call));
  });
}

/// A write whose value nobody asks for may go where nobody wants to find "something else" either:
/// what stood before it stands on.
void LeaveOutUnaskedWrites(std::vector<RegisterCall>* calls) {
  if (std::any_of(calls->begin(), calls->end(), WantsOther)) return;
  const std::set<Content> wanted = Wanted(*calls);
  Simplify(calls, [&wanted](const RegisterCall& call) {
    return call.op == RegisterOp::kGet || wanted.contains(Written(call)) ? std::optional(call)
                                                                         : std::nullopt;
  });
}

}  // namespace

Verdict CheckRegister(const std::vector<RegisterCall>& calls, std::uint64_t placements_max) {
  if (!FindZoneViolation(calls).empty()) return Verdict::kViolation;
  return RegisterSearch(calls, placements_max).Run();
}

std::vector<RegisterCall> Counterexample(std::vector<RegisterCall> calls) {
  // Writes that were said not to have happened.
  std::vector<RegisterCall> denied;
  for (const RegisterCall& call : calls) {
    if (call.op != RegisterOp::kGet && call.op != RegisterOp::kDelete &&
        (call.outcome == Outcome::kNotDone || WritesNothing(call))) {
      denied.push_back(call);
    }
  }
  std::erase_if(calls, [](const RegisterCall& call) {
    return call.outcome == Outcome::kNotDone ||
           (call.outcome == Outcome::kUnknown && call.op == RegisterOp::kGet);
  });
  if (std::vector<RegisterCall> few = FindZoneViolation(calls); !few.empty()) {
    calls = std::move(few);
  } else {
    calls = ShortestBadPrefix(calls);
    std::size_t before = 0;
    do {
      before = calls.size();
      LeaveOutWhatWritesNothing(&calls);
      ForgetConditions(&calls);
      LeaveOutUnaskedWrites(&calls);
    } while (calls.size() < before);
  }
  // Where the value of one is seen, it tells more than a value from nowhere.
  const std::set<Content> wanted = Wanted(calls);
  const auto is_there = [&calls](const RegisterCall& call) {
    return std::any_of(calls.begin(), calls.end(), [&call](const RegisterCall& other) {
      return other.client == call.client && other.start_ns == call.start_ns;
    });
  };
  std::erase_if(denied, [&](const RegisterCall& call) {
    return !wanted.contains(Written(call)) || is_there(call);
  });
  calls.append_range(denied);
  std::sort(calls.begin(), calls.end(), [](const RegisterCall& a, const RegisterCall& b) {
    return std::tie(a.start_ns, a.end_ns) < std::tie(b.start_ns, b.end_ns);
  });
  return calls;
}

std::vector<KeyReport> CheckRegisters(std::vector<RegisterCall> calls,
                                      std::uint64_t placements_max) {
  std::map<std::string, std::vector<RegisterCall>> by_key;
  for (RegisterCall& call : calls) by_key[call.key].push_back(std::move(call));
  std::vector<KeyReport> reports;
  for (auto& [key, own] : by_key) {
    const Verdict verdict = CheckRegister(own, placements_max);
    if (verdict == Verdict::kLinearizable) continue;
    KeyReport report{.verdict = verdict, .key = key, .proof = {}};
    if (verdict == Verdict::kViolation) report.proof = Counterexample(std::move(own));
    reports.push_back(std::move(report));
  }
  return reports;
}

}  // namespace ringfort::verify
