// Files that hold secrets, and those beside them.
#pragma once

#include <string>
#include <string_view>

#include "ringfort/status.h"

namespace ringfort::tls {

/// The files of a directory with credentials, named as Kubernetes names them in a secret.
inline constexpr const char* kCaFile = "ca.crt";
inline constexpr const char* kCertificateFile = "tls.crt";
inline constexpr const char* kKeyFile = "tls.key";
/// Of who makes certificates.
inline constexpr const char* kCaKeyFile = "ca.key";
/// Revoked certificates; need not be there.
inline constexpr const char* kRevokedFile = "crl.pem";
/// NAME.pem: the public keys of who signs tokens; need not be there.
inline constexpr const char* kTokenKeysDir = "token-keys";

/// At most 1 MiB. kNotFound when it is not there; kIoError.
Result<std::string> ReadFile(const std::string& path);
/// The same, and kPermissionDenied where others than its owner may read it. One of root's may be
/// read by its group, too, if this process is not root.
Result<std::string> ReadSecret(const std::string& path);
/// Makes a file that is not there yet, for its owner alone where `secret`; durably. kIoError.
Status WriteNewFile(const std::string& path, std::string_view text, bool secret);

}  // namespace ringfort::tls
