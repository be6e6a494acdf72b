#include "tools/chaos/free_port.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <random>

#include "base/check.h"

namespace ringfort::chaos {
namespace {

/// A socket of that type on the port; -1: the port is taken.
int Bind(int type, std::uint16_t port) {
  const int fd = ::socket(AF_INET, type | SOCK_CLOEXEC, 0);
  RF_CHECK(fd >= 0) << "no socket";
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(port);
  if (::bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0) return fd;
  ::close(fd);
  return -1;
}

}  // namespace

// Not one that the kernel would draw: it gives those to connections too, and a process that is
// started again on its port may find it taken.
std::uint16_t FreePort() {
  constexpr std::uint32_t kFirst = 15'000;
  constexpr std::uint32_t kPorts = 17'000;
  std::random_device random;
  while (true) {
    const auto port = static_cast<std::uint16_t>(kFirst + random() % kPorts);
    // Nobody listens on a port while its node is down. So the UDP port of the same number is held
    // until this process ends, as a claim that other processes see too.
    if (Bind(SOCK_DGRAM, port) < 0) continue;
    const int probe = Bind(SOCK_STREAM, port);
    if (probe < 0) continue;
    ::close(probe);
    return port;
  }
}

}  // namespace ringfort::chaos
