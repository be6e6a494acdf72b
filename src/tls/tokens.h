// Signed tokens: who somebody is, said by an issuer whose public key the nodes have. JSON Web
// Tokens (RFC 7519, signed as RFC 7515 says) by EdDSA, ES256 or RS256.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "auth/identity.h"
#include "ringfort/status.h"
#include "tls/ssl.h"

namespace ringfort::tls {

/// For who has no issuer of his own. `key_name` is that of the file with the public key. The
/// identity's end is the token's. kInvalidArgument: the key is of none of these kinds.
Result<std::string> MintToken(const auth::Identity& identity, const std::string& key_name,
                              EVP_PKEY* private_key);

/// The public keys of a cluster's issuers, by name.
class TokenKeys {
 public:
  /// All DIR/NAME.pem; none where there is no such directory.
  static Result<TokenKeys> Load(const std::string& dir);

  /// kUnauthenticated, saying why: a signature that does not fit, another cluster (`aud`), a time
  /// that has passed or has not come (`exp`, `nbf`, within a minute), a role that is none. The
  /// algorithm follows from the key, never from the token.
  [[nodiscard]] Result<auth::Identity> Judge(std::string_view token, const std::string& cluster,
                                             std::chrono::system_clock::time_point now) const;
  /// Whether the key by which that token was judged, perhaps by older keys, is among these.
  [[nodiscard]] bool HasIssuerOf(const auth::Identity& identity) const;
  /// Equal where the same files have the same names.
  [[nodiscard]] std::uint64_t digest() const;
  /// Whether the signature, in base64url, is that of the text by the key of that name.
  [[nodiscard]] bool Verifies(std::string_view key_name, std::string_view text,
                              std::string_view signature) const;

 private:
  struct Issuer {
    Key key;
    /// Of its file.
    std::uint64_t digest = 0;
  };
  std::map<std::string, Issuer, std::less<>> keys_;
};

/// By what the token says itself, for its holder. False for what is no token.
bool IsForAnotherCluster(std::string_view token, const std::string& cluster);

/// What stands in a token, for people: two lines of JSON. Proves nothing.
Result<std::string> DescribeToken(std::string_view token);

}  // namespace ringfort::tls
