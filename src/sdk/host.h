// What a client stands on: a thread with its loop, and the way to the nodes. The real one has
// sockets; that of ringfort/testing.h has its nodes in memory.
#pragma once

#include <cstdint>
#include <memory>

#include "base/ids.h"
#include "client/engine.h"
#include "env/loop.h"
#include "ringfort/calls.h"
#include "ringfort/status.h"

namespace ringfort::sdk {

class Host {
 public:
  virtual ~Host() = default;

  /// Runs until Shutdown().
  virtual env::Loop& loop() = 0;
  [[nodiscard]] virtual bool on_thread() const = 0;
  /// Once. The engine ends on the loop, before Shutdown().
  virtual std::unique_ptr<client::Engine> MakeEngine() = 0;
  /// From now on only nodes of this cluster are asked. On the loop.
  virtual void SetCluster(ClusterId cluster) = 0;
  /// A thread is about to ask for something and to wait for it, and has it. Any thread.
  virtual void BeginWait() {}
  virtual void EndWait() {}
  /// Ends the connections and the loop. Not on the loop.
  virtual void Shutdown() = 0;
};

/// A loop with a thread of its own, and sockets. Not ok: the credentials cannot be used.
Result<std::unique_ptr<Host>> MakeNetHost(const ClientOptions& options);

}  // namespace ringfort::sdk
