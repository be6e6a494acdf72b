// One TLS connection without its socket: bytes go in on one side and come out on the other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "auth/identity.h"
#include "ringfort/status.h"
#include "tls/credentials.h"
#include "tls/ssl.h"

namespace ringfort::tls {

/// For one thread at a time.
class Session {
 public:
  enum class Side : std::uint8_t { kDials, kAccepts };
  /// It changes its key after each `key_bytes`, which are some MiB at least. RFC 8446 (section 5.5)
  /// allows six times the default.
  Session(const Credentials& credentials, Side side,
          std::uint64_t key_bytes = std::uint64_t{64} << 30);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  enum class Progress : std::uint8_t {
    kDone,
    kNeedsMore,  ///< Send what TakeOutgoing gives, and bring what is answered.
    kFailed,     ///< Send what TakeOutgoing gives, and end; why() says why.
  };
  /// Goes on with the handshake.
  Progress Shake();
  /// Who has shown a certificate; none: nobody has. After the handshake.
  [[nodiscard]] Result<std::optional<auth::Identity>> Shown() const { return ShownIn(ssl_.get()); }

  /// As Credentials::StillTakes.
  [[nodiscard]] bool IsTakenBy(const Credentials& credentials) const {
    return credentials.StillTakes(ssl_.get());
  }

  /// The other side sent that.
  void Receive(std::span<const char> encrypted);
  /// Decrypts what is here into `room`; 0: the next bytes are not whole yet, or nothing comes any
  /// more: ended() or failed().
  std::size_t Read(std::span<char> room);
  [[nodiscard]] bool ended() const { return ended_; }
  [[nodiscard]] bool failed() const { return !why_.empty(); }
  [[nodiscard]] const std::string& why() const { return why_; }

  /// Encrypts it into what is outgoing.
  void Write(std::string_view plain);
  /// What is to be sent, in the place of what `bytes` held.
  void TakeOutgoing(std::string* bytes);

 private:
  /// What stands between OpenSSL and the socket.
  struct Memory {
    /// Encrypted, and not decrypted yet from `taken` on.
    std::string in;
    std::size_t taken = 0;
    std::string out;
  };
  static const BIO_METHOD* MemoryMethod();
  void OnKeyUpdate();

  Memory memory_;
  std::unique_ptr<SSL, Freer<SSL_free>> ssl_;
  const std::uint64_t key_bytes_;
  std::uint64_t written_with_key_ = 0;
  /// Of the other side: what it has said, and how often it has changed its key.
  std::uint64_t read_bytes_ = 0;
  std::uint64_t key_updates_ = 0;
  bool ended_ = false;
  std::string why_;
};

}  // namespace ringfort::tls
