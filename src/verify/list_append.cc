#include "verify/list_append.h"

#include <algorithm>
#include <map>
#include <utility>

namespace ringfort::verify {
namespace {

std::string Describe(const ListCall& call) {
  std::string text = "client " + std::to_string(call.client) + " on " + call.key + ", " +
                     std::to_string(call.start_ns) + " to " + std::to_string(call.end_ns) + " ns";
  if (call.read) text += ", read " + std::to_string(call.read->size()) + " elements";
  if (call.appended) text += ", appended " + std::to_string(*call.appended);
  return text;
}

/// The calls on one list.
class ListChecker {
 public:
  explicit ListChecker(std::vector<ListCall> calls) : calls_(std::move(calls)) {
    std::sort(calls_.begin(), calls_.end(),
              [](const ListCall& a, const ListCall& b) { return a.start_ns < b.start_ns; });
  }

  std::vector<std::string> Run() {
    FindOrder();
    for (const ListCall& call : calls_) CheckContent(call);
    CheckRealTime();
    return std::move(wrong_);
  }

 private:
  /// The longest list that was read is the order of all elements in it.
  void FindOrder() {
    for (const ListCall& call : calls_) {
      if (call.read && call.read->size() > order_.size()) order_ = *call.read;
    }
    for (std::size_t place = 0; place < order_.size(); ++place) {
      if (!place_of_.emplace(order_[place], place).second) {
        wrong_.push_back("element " + std::to_string(order_[place]) + " stands twice in " +
                         calls_.front().key);
      }
    }
    for (const ListCall& call : calls_) {
      if (call.appended) appends_.emplace(*call.appended, &call);
    }
  }

  void CheckContent(const ListCall& call) {
    if (call.read && !std::equal(call.read->begin(), call.read->end(), order_.begin())) {
      wrong_.push_back("the elements are in another order than others saw: " + Describe(call));
    }
    if (!call.appended) return;
    const auto place = place_of_.find(*call.appended);
    if (call.outcome == Outcome::kDone && place == place_of_.end()) {
      wrong_.push_back("lost: " + Describe(call));
    } else if (call.outcome == Outcome::kNotDone && place != place_of_.end()) {
      wrong_.push_back("was said not to happen, and did: " + Describe(call));
    } else if (call.outcome == Outcome::kDone && call.read && place->second != call.read->size()) {
      wrong_.push_back("something came between its read and its append: " + Describe(call));
    }
  }

  /// How many elements there are at the least once the call has taken effect.
  [[nodiscard]] std::size_t LengthAfter(const ListCall& call) const {
    if (call.appended) {
      const auto place = place_of_.find(*call.appended);
      return place == place_of_.end() ? 0 : place->second + 1;
    }
    return call.read ? call.read->size() : 0;
  }

  void CheckRealTime() {
    std::vector<const ListCall*> by_end;
    std::vector<const ListCall*> by_start;
    for (const ListCall& call : calls_) {
      if (call.outcome == Outcome::kDone) by_end.push_back(&call);
      // An append without an answer has no end, but it did not happen before its start.
      const bool was_seen =
          call.outcome == Outcome::kUnknown && call.appended && place_of_.contains(*call.appended);
      if (call.outcome == Outcome::kDone || was_seen) by_start.push_back(&call);
    }
    std::sort(by_end.begin(), by_end.end(),
              [](const ListCall* a, const ListCall* b) { return a->end_ns < b->end_ns; });
    auto ended = by_end.begin();
    const ListCall* newest = nullptr;
    for (const ListCall* call : by_start) {
      for (; ended != by_end.end() && (*ended)->end_ns < call->start_ns; ++ended) {
        if (newest == nullptr || LengthAfter(**ended) > LengthAfter(*newest)) newest = *ended;
      }
      if (newest != nullptr &&
          LengthAfter(*call) < LengthAfter(*newest) + (call->appended ? 1 : 0)) {
        wrong_.push_back("stale: " + Describe(*call) + "; after " + Describe(*newest));
      }
      if (!call->read || call->outcome != Outcome::kDone) continue;
      for (const std::uint64_t element : *call->read) CheckOrigin(element, *call);
    }
  }

  void CheckOrigin(std::uint64_t element, const ListCall& reader) {
    const auto append = appends_.find(element);
    if (append == appends_.end()) {
      wrong_.push_back("element " + std::to_string(element) +
                       " was appended by nobody: " + Describe(reader));
    } else if (append->second->start_ns > reader.end_ns) {
      wrong_.push_back("element " + std::to_string(element) +
                       " is of the future: " + Describe(reader));
    }
  }

  std::vector<ListCall> calls_;
  std::vector<std::uint64_t> order_;
  std::map<std::uint64_t, std::size_t> place_of_;
  std::map<std::uint64_t, const ListCall*> appends_;
  std::vector<std::string> wrong_;
};

}  // namespace

std::vector<std::string> CheckLists(std::vector<ListCall> calls) {
  std::map<std::string, std::vector<ListCall>> by_key;
  for (ListCall& call : calls) by_key[call.key].push_back(std::move(call));
  std::vector<std::string> wrong;
  for (auto& [key, own] : by_key) {
    const std::vector<std::string> here = ListChecker(std::move(own)).Run();
    wrong.append_range(here);
  }
  return wrong;
}

}  // namespace ringfort::verify
