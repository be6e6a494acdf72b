// Nodes on machines of their own, as far as their network goes: each has a network namespace, and a
// wire to a switch at which packets can be dropped one way or both ways.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tools/chaos/network.h"
#include "tools/chaos/process.h"
#include "tools/chaos/slow_wire.h"

namespace ringfort::chaos {

/// Gives this process new namespaces of these kinds (CLONE_NEWNET, ...). Without root it first
/// becomes root in a user namespace, for which it must have one thread. False: see errno.
bool Unshare(int namespaces);

/// The calling thread, and those that it starts from then on, move to the switch. All of it goes
/// with the process: one that aborts leaves nothing behind. The kernel does what it does to a real
/// link. Links can be cut, lose packets, and delay and reorder them; they have no rate.
class SeparateMachines final : public Network {
 public:
  /// Moves the thread to a switch without machines. Why this process may not make namespaces, or
  /// the machine cannot drop packets; empty where it can.
  static std::string Enter();

  /// Machines 1..n. Aborts the program where a command fails.
  SeparateMachines(std::uint32_t machines, const std::string& dir);
  SeparateMachines(const SeparateMachines&) = delete;
  SeparateMachines& operator=(const SeparateMachines&) = delete;

  /// Its one address, which the switch reaches whatever is cut.
  [[nodiscard]] static std::string AddressOf(std::uint32_t machine);
  /// The words that run a program there stand before it.
  [[nodiscard]] std::vector<std::string> RunOn(std::uint32_t machine) const;

  /// From one moment on.
  void Set(const std::vector<Way>& ways, const LinkState& state) override;
  void Reset(std::uint32_t node, std::uint32_t other) override;
  void OnListening(std::uint32_t /*node*/, bool /*listens*/) override {}  // The kernel sees to it.

 private:
  static void MustRun(const std::string& command);
  /// What a rule of nft does to a packet on such a link.
  std::string VerdictOn(const LinkState& state);

  const std::string dir_;
  /// Each keeps a namespace.
  std::vector<std::unique_ptr<Process>> machines_;
  /// A port of the switch, for packets that are to be late. Made once a link is slow.
  std::unique_ptr<SlowWire> slow_wire_;
};

}  // namespace ringfort::chaos
