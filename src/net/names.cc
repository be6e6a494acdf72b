#include "net/names.h"

#include <utility>

#include "net/clocks.h"
#include "net/name_lookup.h"

namespace ringfort::net {
namespace {

/// More than a cluster has nodes.
constexpr std::size_t kNamesMax = 8192;

}  // namespace

Names::Names(asio::io_context* context, std::string servers)
    : context_(context), servers_(std::move(servers)) {}

Names::~Names() = default;

Names::Known Names::Ask(const std::string& text) {
  MakeRoom();
  Name& name = names_[text];
  const bool current =
      name.answered_at != kNever && MonotonicNow() - name.answered_at < kCurrentFor;
  if (!name.known.is_asked && !current) LookUp(text, &name);
  return name.known;
}

void Names::AwaitAnswer(const std::string& text, std::function<void()> then) {
  Name& name = names_[text];
  if (name.known.is_asked) {
    name.waiting.push_back(std::move(then));
  } else {
    asio::post(*context_, std::move(then));
  }
}

void Names::NoteSilent(const std::string& text, const asio::ip::address& address) {
  const auto found = names_.find(text);
  if (found == names_.end()) return;
  Name& name = found->second;
  std::erase(name.silent, address);
  name.silent.push_back(address);
  PutSilentLast(&name);
}

void Names::PutSilentLast(Name* name) {
  Addresses& addresses = name->known.addresses;
  for (const asio::ip::address& silent : std::exchange(name->silent, {})) {
    if (std::erase(addresses, silent) == 0) continue;
    addresses.push_back(silent);
    name->silent.push_back(silent);
  }
}

void Names::LookUp(const std::string& text, Name* name) {
  name->known.is_asked = true;
  name->lookup = std::make_shared<NameLookup>(context_);
  name->lookup->Start(text, servers_, [this, name](ErrorCode error, Addresses addresses) {
    OnAnswer(name, error, std::move(addresses));
  });
}

void Names::OnAnswer(Name* name, ErrorCode error, Addresses addresses) {
  name->known.is_asked = false;
  name->known.error = error;
  if (!error) name->known.addresses = std::move(addresses);
  PutSilentLast(name);
  name->answered_at = MonotonicNow();
  // Not at once: this is inside the look-up, and perhaps inside Ask().
  asio::post(*context_, [ended = std::exchange(name->lookup, nullptr),
                         waiting = std::exchange(name->waiting, {})] {
    for (const std::function<void()>& then : waiting) then();
  });
}

void Names::MakeRoom() {
  if (names_.size() < kNamesMax) return;
  std::erase_if(names_, [](const auto& name) { return !name.second.known.is_asked; });
}

}  // namespace ringfort::net
