#include "net/client_responder.h"

#include <algorithm>
#include <utility>

#include "net/clocks.h"
#include "net/crowd.h"
#include "net/event_loop.h"
#include "net/session_end.h"
#include "wire/status_codec.h"

namespace ringfort::net {

ClientResponder::ClientResponder(ListenerShared* shared, std::shared_ptr<Connection> connection,
                                 std::shared_ptr<Place> place, std::shared_ptr<Allowance> allowance,
                                 std::shared_ptr<const ClientRequester> requester)
    : shared_(shared),
      connection_(std::move(connection)),
      place_(std::move(place)),
      allowance_(std::move(allowance)),
      requester_(std::move(requester)),
      client_memory_(shared->client_memory) {}

std::optional<std::uint64_t> ClientResponder::Enter(std::uint64_t client_request_id,
                                                    std::size_t bytes, bool is_scan) {
  const std::lock_guard lock(mutex_);
  if (is_closed_ || in_flight_.size() >= shared_->options.in_flight_max ||
      in_flight_bytes_ >= shared_->options.in_flight_bytes_max) {
    return std::nullopt;
  }
  if (!Cover(in_flight_bytes_ + bytes)) return std::nullopt;
  in_flight_bytes_ += bytes;
  place_->SetBusy();
  return in_flight_.Insert({client_request_id, bytes, is_scan});
}

// One request that stays keeps the table of a whole burst.
bool ClientResponder::Cover(std::size_t bytes) {
  return in_flight_memory_.Cover(in_flight_.size() == 0 ? bytes
                                                        : std::max(bytes, in_flight_.bytes()));
}

void ClientResponder::Refuse(std::uint64_t client_request_id, const Status& why) {
  const Sent sent = connection_->SendReserved(wire::FrameType::kResponse, client_request_id,
                                              wire::ErrorResponse(why));
  if (sent == Sent::kFull) {
    connection_->Close({Code::kOverloaded, "the client does not read its answers"});
  }
}

std::optional<std::uint64_t> ClientResponder::Leave(std::uint64_t request_id) {
  std::optional<InFlight> request;
  {
    const std::lock_guard lock(mutex_);
    request = in_flight_.Take(request_id);
    if (!request) return std::nullopt;
    in_flight_bytes_ -= request->bytes;
    Cover(in_flight_bytes_);
    if (is_closed_) return std::nullopt;
    if (in_flight_.size() == 0) {
      place_->SetIdle(connection_->loop()->Now());
      if (IsCrowd(shared_->counters.client_connections)) in_flight_.Trim(kSmallBufferBytes);
    }
  }
  if (request->is_scan) allowance_->EndScan();
  return request->client_request_id;
}

// An answer counts also where it is not sent: it was read all the same.
void ClientResponder::Send(std::uint64_t request_id, const proto::Response& response) {
  if (requester_->has_limits()) requester_->Charge(response.ByteSizeLong(), MonotonicNow());
  const std::optional<std::uint64_t> id = Leave(request_id);
  if (!id) return;
  const Sent sent = connection_->Send(wire::FrameType::kResponse, *id, response);
  if (sent != Sent::kQueued) OnUnsent(sent, *id, response);
}

void ClientResponder::Send(std::uint64_t request_id, const wire::GotEntry& got) {
  if (requester_->has_limits()) requester_->Charge(wire::PayloadBytes(got), MonotonicNow());
  const std::optional<std::uint64_t> id = Leave(request_id);
  if (!id) return;
  const Sent sent = connection_->Send(*id, got);
  if (sent != Sent::kQueued) OnUnsent(sent, *id, wire::ResponseOf(got));
}

void ClientResponder::OnUnsent(Sent sent, std::uint64_t client_request_id,
                               const proto::Response& response) {
  if (sent == Sent::kFull) return SendLittle(client_request_id, response);
  if (sent != Sent::kTooLarge) return;
  Refuse(client_request_id,
         {Code::kTooLarge, "the answer is over the limit of a frame; ask for less at once"});
}

// What a write led to must be told; what a read found may be asked for again.
void ClientResponder::SendLittle(std::uint64_t client_request_id, const proto::Response& response) {
  const Sent sent =
      connection_->SendReserved(wire::FrameType::kResponse, client_request_id, response);
  if (sent == Sent::kQueued || sent == Sent::kClosed) return;
  if (response.written().previous_size() > 0) {
    // As to a write that is sent again.
    proto::Response little;
    little.mutable_written()->set_version(response.written().version());
    *little.mutable_written()->mutable_counters() = response.written().counters();
    return SendLittle(client_request_id, little);
  }
  Count(&shared_->counters.requests_overloaded);
  const bool is_of_a_read = response.has_got() || response.has_scan_page();
  Status overloaded(Code::kOverloaded,
                    "answers that were not read yet fill the memory; ask for less at once",
                    is_of_a_read ? Effect::kNotApplied : Effect::kUnknown);
  Refuse(client_request_id, overloaded.set_retry_after(kOverloadedWait));
}

void ClientResponder::Close() {
  const std::lock_guard lock(mutex_);
  is_closed_ = true;
  in_flight_.ForEach([this](const InFlight& request) {
    if (request.is_scan) allowance_->EndScan();
  });
}

}  // namespace ringfort::net
