#include <csignal>
#include <random>
#include <stdexcept>
#include <string>
#include <utility>

#include "net/event_loop.h"
#include "sdk/host.h"
#include "sdk/net_dialer.h"
#include "tls/credentials.h"

namespace ringfort::sdk {
namespace {

/// While it lives, a thread that is made takes none of the signals that are sent to the process.
/// Else a service that blocks SIGTERM later, to wait for it, would be ended by way of that thread.
class SignalsBlocked {
 public:
  SignalsBlocked() {
    sigset_t blocked;
    ::sigfillset(&blocked);
    // Those of the thread's own doing, for crash handlers and profilers.
    for (const int own : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP, SIGSYS, SIGPROF}) {
      ::sigdelset(&blocked, own);
    }
    ::pthread_sigmask(SIG_BLOCK, &blocked, &before_);
  }
  ~SignalsBlocked() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;

 private:
  sigset_t before_{};
};

class NetHost final : public Host {
 public:
  explicit NetHost(NetDialer::Credentials credentials) : dialer_(loop_, std::move(credentials)) {}
  env::Loop& loop() override { return loop_; }
  [[nodiscard]] bool on_thread() const override { return loop_.on_thread(); }
  std::unique_ptr<client::Engine> MakeEngine() override {
    std::random_device device;
    const std::uint64_t seed = (std::uint64_t{device()} << 32) | device();
    return std::make_unique<client::Engine>(loop_, dialer_, client::Tuning(), seed);
  }
  void SetCluster(ClusterId cluster) override { dialer_.SetCluster(cluster); }
  void Shutdown() override {
    dialer_.Shutdown();
    loop_.Stop();
  }

 private:
  net::EventLoop loop_{"loop", TimeSlice::kClient};
  NetDialer dialer_;
};

}  // namespace

Result<std::unique_ptr<Host>> MakeNetHost(const ClientOptions& options) {
  NetDialer::Credentials credentials;
  if (!options.tls.empty()) {
    auto keyring = tls::Keyring::Open(options.tls);
    if (!keyring.ok()) return keyring.status();
    credentials = {*std::move(keyring), options.token};
  } else if (options.token != nullptr) {
    return Status(Code::kInvalidArgument,
                  "a token goes with TLS alone, for whoever sees it can use it (set `tls`)");
  }
  try {
    const SignalsBlocked blocked;
    return std::unique_ptr<Host>(std::make_unique<NetHost>(std::move(credentials)));
  } catch (const std::runtime_error& refused) {  // Asio's system_error, or that of std::thread.
    return Status(Code::kIoError, std::string("the client cannot start its thread: ") +
                                      refused.what() +
                                      " (share one client, or raise the limits: ulimit -n -u)");
  }
}

}  // namespace ringfort::sdk
