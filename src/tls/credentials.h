// What a program proves itself by, and judges others by: the files of one directory.
//
//   ca.crt            whose certificates count: the cluster's own authority
//   tls.crt, tls.key  this program's certificate, with those between it and the authority, and its
//                     key. A client that shows a token needs none.
//   crl.pem           certificates that were revoked; need not be there. Only those of nodes and
//                     clients are looked up in it: to revoke an intermediate authority does
//                     nothing.
//   token-keys/*.pem  public keys of who signs tokens; need not be there
//
// Everybody is named by a URI in the certificate (auth/identity.h), never by where he is.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "auth/identity.h"
#include "ringfort/status.h"
#include "tls/ssl.h"
#include "tls/tokens.h"

namespace ringfort::tls {

/// Thread-safe. TLS 1.3 alone.
class Credentials {
 public:
  /// In one line, what is wrong with which file.
  static Result<std::shared_ptr<const Credentials>> Load(const std::string& dir);

  /// For one connection, and the caller's.
  [[nodiscard]] SSL* NewSession() const;
  /// Whether the certificate that was shown in this session would be taken now: it may have been
  /// revoked, or its authority been replaced. Also where none was shown.
  [[nodiscard]] bool StillTakes(const SSL* session) const;
  /// None: there is no certificate.
  [[nodiscard]] const std::optional<auth::Identity>& own() const { return own_; }
  /// Of the certificate; the end of time without one.
  [[nodiscard]] std::chrono::system_clock::time_point expires_at() const { return expires_at_; }
  /// Equal where the same serial numbers are revoked, whenever the lists were signed.
  [[nodiscard]] std::uint64_t revoked_digest() const { return revoked_digest_; }
  [[nodiscard]] const TokenKeys& token_keys() const { return token_keys_; }

 private:
  Credentials() = default;
  Status LoadOwn(const std::string& dir);

  Context context_;
  std::optional<auth::Identity> own_;
  std::chrono::system_clock::time_point expires_at_ = std::chrono::system_clock::time_point::max();
  std::uint64_t revoked_digest_ = 0;
  TokenKeys token_keys_;
};

/// Who has shown a certificate of the authority in this session; none: nobody has. kUnauthenticated
/// where it names nobody.
Result<std::optional<auth::Identity>> ShownIn(const SSL* session);
/// Why a handshake failed, in words; `error` is what the stream says.
std::string WhyFailed(const SSL* session, const std::string& error);

/// The credentials of a process, which follow their files. Thread-safe.
class Keyring {
 public:
  static Result<std::shared_ptr<Keyring>> Open(const std::string& dir);

  [[nodiscard]] std::shared_ptr<const Credentials> current() const;
  /// Looks whether the files have changed and takes them over. What cannot be used is said, once,
  /// and changes nothing: perhaps not all of them are there yet. Empty: nothing is new.
  std::string Refresh();
  /// Why the files of now are not taken; empty: they are.
  [[nodiscard]] std::string trouble() const;
  /// As Refresh, where the last look was a while ago; for who has nobody to do it.
  std::shared_ptr<const Credentials> Fresh();

 private:
  explicit Keyring(std::string dir) : dir_(std::move(dir)) {}
  /// Changes whenever one of the files does.
  [[nodiscard]] std::string Fingerprint() const;

  const std::string dir_;
  mutable std::mutex mutex_;
  // With mutex_.
  std::shared_ptr<const Credentials> current_;
  std::string fingerprint_;
  std::string trouble_;
  std::chrono::steady_clock::time_point looked_at_;
};

}  // namespace ringfort::tls
