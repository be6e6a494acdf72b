#include "server/peer_finder.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>

#include "net/address.h"

namespace ringfort::server {
namespace {

constexpr Duration kPauseFirst = std::chrono::milliseconds(250);
constexpr Duration kPauseMax = std::chrono::seconds(5);

}  // namespace

PeerFinder::PeerFinder(net::EventLoop* loop, const Places& places, const net::Trust& trust,
                       std::function<void(const env::PeerAddress&)> found)
    : loop_(loop), found_(std::move(found)) {
  for (const std::string& text : places.addresses) {
    const Result<net::Address> address = net::ParseAddress(text);
    if (!address.ok()) continue;  // Nobody is there.
    net::Channel::Options options = net::Channel::OptionsOf(trust);
    options.cluster_id = places.cluster_id;
    places_.push_back(std::make_unique<Place>(Place{
        text, std::make_shared<net::Channel>(loop_, &group_, *address, options), kPauseFirst}));
  }
  loop_->Post([this] {
    for (const auto& place : places_) Ask(place.get());
  });
}

PeerFinder::~PeerFinder() {
  const Status ended(Code::kCancelled, "the node is shutting down");
  std::promise<void> closed;
  loop_->Post([&] {
    alive_.reset();
    for (const auto& place : places_) place->channel->Close(ended);
    closed.set_value();
  });
  closed.get_future().wait();
  group_.Shutdown(ended);
}

// What it answers does not matter: its hello says who it is.
void PeerFinder::Ask(Place* place) {
  proto::Request request;
  request.mutable_get_map()->set_newer_than(UINT64_MAX);
  request.set_timeout_ms(1000);
  place->channel->Call(request,
                       [this, place, alive = std::weak_ptr(alive_)](const auto& /*answer*/) {
                         if (!alive.expired()) OnAnswer(place);
                       });
}

void PeerFinder::OnAnswer(Place* place) {
  if (const std::optional<net::RemoteIdentity>& remote = place->channel->remote()) {
    found_({remote->node.node, place->address});
    place->channel->Close({Code::kCancelled, "it has said who it is"});
    return;
  }
  loop_->RunAt(loop_->Now() + place->pause, [this, place, alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) Ask(place);
  });
  place->pause = std::min(2 * place->pause, kPauseMax);
}

}  // namespace ringfort::server
