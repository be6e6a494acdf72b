// Makes certificates, for clusters whose operators have no authority of their own.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "auth/identity.h"
#include "ringfort/status.h"

namespace ringfort::tls {

/// Makes an authority in the directory, which may be there: ca.crt and ca.key. It signs for one
/// cluster. kConditionFailed when there is one already.
Status MakeAuthority(const std::string& dir, const std::string& cluster, std::chrono::hours life);

/// Makes a directory with what its owner needs: ca.crt, tls.crt and tls.key. The authority in
/// `authority_dir` signs for its own cluster, whatever `identity` says. kConditionFailed when the
/// directory has a certificate already. `hosts`: DNS names and IP addresses, by which browsers know
/// a node; kInvalidArgument for what is neither.
Status MakeCertificate(const std::string& authority_dir, const std::string& dir,
                       auth::Identity identity, std::chrono::seconds life,
                       const std::vector<std::string>& hosts = {});

/// The certificate in `dir` counts no more: notes it in the authority's crl.pem, which nodes need
/// in their own directories. kInvalidArgument: another authority has made it.
Status Revoke(const std::string& authority_dir, const std::string& dir);

/// The cluster of the authority.
Result<std::string> ClusterOf(const std::string& authority_dir);

/// Makes a pair of keys for tokens: DIR/token-keys/NAME.pem, which nodes need, and DIR/NAME.key,
/// which only the issuer has.
Status MakeTokenKey(const std::string& dir, const std::string& name);

/// Signs by the key in that file, whose name, without its end, is the key's.
Result<std::string> MintTokenBy(const std::string& key_file, const auth::Identity& identity);

}  // namespace ringfort::tls
