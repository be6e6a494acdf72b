#include "client/sequence_window.h"

#include "base/check.h"

namespace ringfort::client {

Sequence SequenceWindow::Take(Counters counters) {
  RF_CHECK(HasRoomFor(counters));
  const Sequence taken = next_;
  if (counters.most > 0) with_counters_.push_back({taken, counters.most});
  if (counters.are_several) last_with_several_ = taken;
  counters_ += counters.most;
  ++next_;
  return taken;
}

void SequenceWindow::Finish(Sequence sequence) {
  RF_CHECK(sequence >= first_ && sequence < next_) << "sequence " << sequence;
  RF_CHECK(!finished_[sequence.value() % kSpan]) << "sequence " << sequence << " again";
  finished_.set(sequence.value() % kSpan);
  while (first_ < next_ && finished_[first_.value() % kSpan]) {
    finished_.reset(first_.value() % kSpan);
    ++first_;
  }
  while (!with_counters_.empty() && with_counters_.front().first < first_) {
    counters_ -= with_counters_.pop_front().second;
  }
}

}  // namespace ringfort::client
