// The requests of one client's connection that are in flight, and their answers.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>

#include "base/byte_budget.h"
#include "net/allowance.h"
#include "net/client_requester.h"
#include "net/connection.h"
#include "net/places.h"
#include "net/server.h"
#include "net/slot_table.h"

namespace ringfort::net {

/// The part of a client's session that answers come to, from any thread. Requests keep it, also
/// beyond the end of the listener. Thread-safe.
class ClientResponder final : public Responder {
 public:
  /// What a client is told to wait before it sends more, when its requests fill what it may have in
  /// flight.
  static constexpr std::chrono::milliseconds kOverloadedWait{20};

  /// `shared` is used until Close. `allowance` null: there is no limit.
  ClientResponder(ListenerShared* shared, std::shared_ptr<Connection> connection,
                  std::shared_ptr<Place> place, std::shared_ptr<Allowance> allowance,
                  std::shared_ptr<const ClientRequester> requester);

  /// Returns the id that Send takes. None: the client has as much in flight as it may, or a refusal
  /// has just closed it. `is_scan`: the allowance counts it as one, until it is answered.
  std::optional<std::uint64_t> Enter(std::uint64_t client_request_id, std::size_t bytes,
                                     bool is_scan);
  void Send(std::uint64_t request_id, const proto::Response& response) override;
  void Send(std::uint64_t request_id, const wire::GotEntry& got) override;
  /// Closes the connection where there is no room even for that.
  void Refuse(std::uint64_t client_request_id, const Status& why);
  /// The client has left. The memory of its requests counts until they are answered or gone: else
  /// it could come again for more. Once.
  void Close();

 private:
  struct InFlight {
    std::uint64_t client_request_id = 0;
    std::size_t bytes = 0;
    bool is_scan = false;
  };

  /// As BudgetShare::Cover, for all that is in flight. With mutex_.
  bool Cover(std::size_t bytes);
  /// The number that the client gave the request. None: it is answered, or the client has left.
  std::optional<std::uint64_t> Leave(std::uint64_t request_id);
  /// Of an answer that the connection has not taken.
  void OnUnsent(Sent sent, std::uint64_t client_request_id, const proto::Response& response);
  /// There is no room for a large answer: a small one is sent all the same, instead of another an
  /// error.
  void SendLittle(std::uint64_t client_request_id, const proto::Response& response);

  ListenerShared* const shared_;
  const std::shared_ptr<Connection> connection_;
  const std::shared_ptr<Place> place_;
  const std::shared_ptr<Allowance> allowance_;
  const std::shared_ptr<const ClientRequester> requester_;
  const std::shared_ptr<ByteBudget> client_memory_;

  std::mutex mutex_;
  // With mutex_.
  SlotTable<InFlight> in_flight_;
  std::size_t in_flight_bytes_ = 0;
  BudgetShare in_flight_memory_{client_memory_.get()};
  bool is_closed_ = false;
};

}  // namespace ringfort::net
