// c-ares says which of its sockets it waits for; the io_context waits for them.
#include "net/name_lookup.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "net/clocks.h"

namespace ringfort::net {
namespace {

/// How long one name server may take before another, or the same, is asked; then twice as long.
constexpr std::chrono::milliseconds kServerAnswerMax{2000};
constexpr int kRounds = 2;
/// For all name servers and search domains together.
constexpr Duration kLookupMax = std::chrono::seconds(10);

ErrorCode ErrorOf(int status) {
  switch (status) {
    case ARES_SUCCESS: return {};
    case ARES_ENOTFOUND:
    case ARES_ENODATA:
    case ARES_EBADNAME: return asio::error::host_not_found;
    case ARES_ENOMEM: return asio::error::no_memory;
    default: return asio::error::host_not_found_try_again;
  }
}

/// Of an address of a family that nobody dials: 0.0.0.0.
asio::ip::address AddressOf(const sockaddr* address) {
  if (address->sa_family == AF_INET) {
    sockaddr_in ip4{};
    std::memcpy(&ip4, address, sizeof ip4);
    return asio::ip::address_v4(ntohl(ip4.sin_addr.s_addr));
  }
  if (address->sa_family == AF_INET6) {
    sockaddr_in6 ip6{};
    std::memcpy(&ip6, address, sizeof ip6);
    asio::ip::address_v6::bytes_type bytes;
    std::memcpy(bytes.data(), &ip6.sin6_addr, bytes.size());
    return asio::ip::address_v6(bytes, ip6.sin6_scope_id);
  }
  return {};
}

}  // namespace

NameLookup::~NameLookup() {
  done_ = nullptr;
  if (channel_ != nullptr) ares_destroy(channel_);  // Closes its sockets, and says so.
}

void NameLookup::Start(const std::string& name, const std::string& servers, Done done) {
  RF_CHECK(channel_ == nullptr) << "a look-up is started once";
  done_ = std::move(done);
  began_at_ = MonotonicNow();
  // Reads the machine's configuration anew: a container's changes while the process lives.
  ares_options options{};
  options.timeout = static_cast<int>(kServerAnswerMax.count());
  options.tries = kRounds;
  options.sock_state_cb = &NameLookup::OnSocketState;
  options.sock_state_cb_data = this;
  int status = ares_init_options(&channel_, &options,
                                 ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES | ARES_OPT_SOCK_STATE_CB);
  if (status == ARES_SUCCESS && !servers.empty()) {
    status = ares_set_servers_ports_csv(channel_, servers.c_str());
  }
  if (status != ARES_SUCCESS) return Finish(ErrorOf(status), {});
  ares_addrinfo_hints hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  ares_getaddrinfo(channel_, name.c_str(), nullptr, &hints, &NameLookup::OnAnswer, this);
  if (done_ != nullptr) SetTimer();
}

void NameLookup::OnSocketState(void* self, ares_socket_t socket, int reads, int writes) {
  auto& lookup = *static_cast<NameLookup*>(self);
  const auto found = lookup.sockets_.find(socket);
  if (reads == 0 && writes == 0) {
    if (found == lookup.sockets_.end()) return;
    found->second->descriptor.release();  // c-ares closes it.
    lookup.sockets_.erase(found);
    return;
  }
  std::unique_ptr<Socket>& known = lookup.sockets_[socket];
  if (known == nullptr) {
    known = std::make_unique<Socket>(
        Socket{asio::posix::stream_descriptor(*lookup.context_, socket), false, false});
  }
  const bool read_before = std::exchange(known->reads, reads != 0);
  const bool written_before = std::exchange(known->writes, writes != 0);
  if (known->reads && !read_before) lookup.Await(socket, Event::wait_read);
  if (known->writes && !written_before) lookup.Await(socket, Event::wait_write);
}

void NameLookup::Await(ares_socket_t socket, Event event) {
  sockets_.at(socket)->descriptor.async_wait(
      event, [weak = weak_from_this(), socket, event](ErrorCode cancelled) {
        const auto self = weak.lock();
        if (self != nullptr && !cancelled) self->OnReady(socket, event);
      });
}

void NameLookup::OnReady(ares_socket_t socket, Event event) {
  const bool reads = event == Event::wait_read;
  ares_process_fd(channel_, reads ? socket : ARES_SOCKET_BAD, reads ? ARES_SOCKET_BAD : socket);
  const auto found = sockets_.find(socket);
  if (found == sockets_.end()) return;
  if (reads ? found->second->reads : found->second->writes) Await(socket, event);
}

void NameLookup::SetTimer() {
  timeval longest{std::chrono::duration_cast<std::chrono::seconds>(kLookupMax).count(), 0};
  timeval wait{};
  ares_timeout(channel_, &longest, &wait);
  timer_.expires_after(std::chrono::seconds(wait.tv_sec) + std::chrono::microseconds(wait.tv_usec) +
                       std::chrono::milliseconds(1));
  timer_.async_wait([weak = weak_from_this()](ErrorCode cancelled) {
    const auto self = weak.lock();
    if (self != nullptr && !cancelled) self->OnTimer();
  });
}

void NameLookup::OnTimer() {
  if (done_ == nullptr) return;
  if (MonotonicNow() - began_at_ >= kLookupMax) {
    return Finish(asio::error::host_not_found_try_again, {});
  }
  ares_process_fd(channel_, ARES_SOCKET_BAD, ARES_SOCKET_BAD);
  if (done_ != nullptr) SetTimer();
}

void NameLookup::OnAnswer(void* self, int status, int /*timeouts*/, ares_addrinfo* answer) {
  Addresses addresses;
  if (answer != nullptr) {
    for (const ares_addrinfo_node* node = answer->nodes; node != nullptr; node = node->ai_next) {
      const asio::ip::address address = AddressOf(node->ai_addr);
      const bool known = std::ranges::contains(addresses, address);
      if (!known && !address.is_unspecified()) addresses.push_back(address);
    }
    ares_freeaddrinfo(answer);
  }
  ErrorCode error = ErrorOf(status);
  if (!error && addresses.empty()) error = asio::error::host_not_found;
  static_cast<NameLookup*>(self)->Finish(error, std::move(addresses));
}

void NameLookup::Finish(ErrorCode error, Addresses addresses) {
  const Done done = std::exchange(done_, nullptr);
  if (done != nullptr) done(error, std::move(addresses));
}

}  // namespace ringfort::net
