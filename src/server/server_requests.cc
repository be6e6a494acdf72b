// Between the port and the node: where requests are counted, timed and traced.
#include <memory>
#include <utility>
#include <vector>

#include "net/clocks.h"
#include "server/join.h"
#include "server/server.h"
#include "wire/status_codec.h"

namespace ringfort::server {

class Server::Points final : public node::IncomingPoints {
 public:
  Points(Server* server, net::IncomingPointRequests batch, MonotonicTime begin)
      : server_(server), batch_(std::move(batch)), begin_(begin) {}

  [[nodiscard]] const wire::PointRequests& points() const override { return batch_.points; }
  [[nodiscard]] const auth::Identity* who() const override { return batch_.who.get(); }
  [[nodiscard]] std::shared_ptr<const env::Requester> requester() const override {
    return batch_.requester;
  }
  std::shared_ptr<IncomingPoints> TakePart(std::span<const std::size_t> places) override {
    net::IncomingPointRequests part{net::Caller(batch_), batch_.points.Part(places)};
    return std::make_shared<Points>(server_, std::move(part), begin_);
  }
  void Answer(std::size_t i, const wire::GotEntry& got) override {
    batch_.responder->Send(batch_.points.IdOf(i), got);
    CountGet(server_, begin_);
  }
  wire::TakeEntry TakeAnswer(std::size_t i) override {
    return [server = server_, responder = batch_.responder, id = batch_.points.IdOf(i),
            begin = begin_](const wire::GotEntry& got) {
      responder->Send(id, got);
      CountGet(server, begin);
    };
  }
  replica::Reply TakeReply(std::size_t i) override {
    const auto kind =
        batch_.points.IsPut(i) ? RequestMeter::Kind::kWrite : RequestMeter::Kind::kGet;
    return [server = server_, responder = batch_.responder, id = batch_.points.IdOf(i), kind,
            begin = begin_](const proto::Response& response) {
      responder->Send(id, response);
      server->meter_.Count(kind, net::MonotonicNow() - begin, response);
    };
  }
  node::Incoming Unpack(std::size_t i) override {
    return server_->ForNode(batch_.Unpack(i), begin_, /*may_trace=*/false);
  }
  std::optional<node::Incoming> UnpackIfTraced(std::size_t i) override {
    if (server_->traces_->PassOver(begin_)) return std::nullopt;
    return server_->ForNode(batch_.Unpack(i), begin_, /*may_trace=*/true);
  }

 private:
  static void CountGet(Server* server, MonotonicTime begin) {
    server->meter_.Count(RequestMeter::Kind::kGet, net::MonotonicNow() - begin,
                         proto::Response::default_instance());
  }

  Server* const server_;
  const net::IncomingPointRequests batch_;
  const MonotonicTime begin_;
};

void Server::OnPoints(net::IncomingPointRequests batch) {
  node_->HandlePoints(std::make_shared<Points>(this, std::move(batch), net::MonotonicNow()));
}

void Server::OnRequests(std::span<net::IncomingRequest> batch) {
  std::vector<node::Incoming> incoming;
  incoming.reserve(batch.size());
  const MonotonicTime begin = net::MonotonicNow();
  for (net::IncomingRequest& one : batch) {
    node::Incoming asked = ForNode(std::move(one), begin, /*may_trace=*/true);
    if (const Status fits = CheckSecret(trust_, asked.request.meta().join()); !fits.ok()) {
      asked.reply(wire::ErrorResponse(fits));
    } else {
      incoming.push_back(std::move(asked));
    }
  }
  if (!incoming.empty()) node_->Handle(std::move(incoming));
}

node::Incoming Server::ForNode(net::IncomingRequest&& request, MonotonicTime begin,
                               bool may_trace) {
  const RequestMeter::Kind kind = RequestMeter::KindOf(request.request);
  const auto traced =
      may_trace ? traces_->Begin(request.request, RequestMeter::NameOf(kind), begin) : nullptr;
  std::shared_ptr<replica::RequestTrace> times;
  if (traced != nullptr) times = {traced, &traced->times};
  auto reply = [this, responder = std::move(request.responder), id = request.request_id, begin,
                kind, traced](proto::Response&& response) {
    if (traced != nullptr) {
      for (proto::TraceStep& step : traces_->End(*traced, net::MonotonicNow(), response)) {
        *response.add_trace() = std::move(step);
      }
    }
    responder->Send(id, response);
    meter_.Count(kind, net::MonotonicNow() - begin, response);
  };
  return {std::move(request.request),
          std::move(reply),
          std::move(request.requester),
          request.address,
          std::move(request.who),
          begin,
          std::move(times)};
}

}  // namespace ringfort::server
