// What the names that are dialed lead to, as this process knows it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/time.h"
#include "net/asio.h"

namespace ringfort::net {

class NameLookup;

/// Looks each name up by itself, so that one without an answer holds up no other, and never twice
/// at the same time. What a name last led to is kept for ever: a name server that is down, or slow,
/// is no reason not to reach a node that was reached before. Who answers there is asked who it is
/// (handshake.h), so an address that has become another's does no harm.
///
/// Of the thread of its io_context, which outlives it.
class Names {
 public:
  /// The one to try first at the front.
  using Addresses = std::vector<asio::ip::address>;
  struct Known {
    /// Where the name led when it last led anywhere; empty: it never did.
    Addresses addresses;
    /// How the last look-up ended.
    ErrorCode error;
    /// One is under way.
    bool is_asked = false;
  };

  /// After so long a name is looked up again when it is dialed.
  static constexpr Duration kCurrentFor = std::chrono::seconds(1);

  /// `servers`: as NameLookup::Start.
  explicit Names(asio::io_context* context, std::string servers = "");
  Names(const Names&) = delete;
  Names& operator=(const Names&) = delete;
  ~Names();

  /// What is known now. Where that is not of this moment a look-up begins, for whoever asks next.
  Known Ask(const std::string& name);
  /// Calls `then` when the look-up that is under way has ended; never inside, and not at all where
  /// this ends first.
  void AwaitAnswer(const std::string& name, std::function<void()> then);
  /// A dial was given up while it waited for this address: from now on that stands behind the
  /// others of its name. It may have taken all the time of a dial.
  void NoteSilent(const std::string& name, const asio::ip::address& address);

 private:
  struct Name {
    Known known;
    /// Among its addresses; the one that was silent last at the end.
    Addresses silent;
    MonotonicTime answered_at = kNever;
    std::shared_ptr<NameLookup> lookup;
    std::vector<std::function<void()>> waiting;
  };

  static void PutSilentLast(Name* name);
  void LookUp(const std::string& text, Name* name);
  void OnAnswer(Name* name, ErrorCode error, Addresses addresses);
  /// Forgets names that nobody asks for now, where there are very many.
  void MakeRoom();

  asio::io_context* const context_;
  const std::string servers_;
  std::map<std::string, Name> names_;
};

}  // namespace ringfort::net
