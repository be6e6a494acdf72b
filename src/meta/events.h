// The lists of events: who changed what, and what happened, for people. A disk format.
//
// From feature level 1 there are two lists in the meta group's shard, each a ring: what the cluster
// does by itself in a busy night does not push out what operators did. One count numbers both, so
// that they can be told as one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "meta/entries.h"
#include "meta/state.h"
#include "ringfort/meta.pb.h"

namespace ringfort::meta {

/// Who makes what no operator asked for.
inline constexpr std::string_view kByItself = "ringfort";
/// What stands in the events for a caller of that name: never kByItself.
inline std::string AsCaller(const std::string& name) {
  return name == kByItself ? name + " (a caller)" : name;
}
/// So many events are kept in each list.
inline constexpr std::uint64_t kEventsMax = 1000;

/// Numbers the event in `next`, and what adds it to its list and takes the one out that is too old
/// by then.
std::vector<EntryChange> AddEvent(proto::MetaEvent event, State* next);
/// Whether an entry of the shard is an event: no part of the state.
bool IsEvent(std::string_view sort_key);
/// The sort keys of all events: from the first of a pair to before the second.
std::vector<std::pair<std::string, std::string>> EventRanges();

/// Those of all events that are asked for, oldest first.
proto::Events ChooseEvents(std::vector<proto::MetaEvent> events, const proto::GetEvents& request);

}  // namespace ringfort::meta
