// What a node with TLS has, made anew for each process of a fuzzer.
#pragma once

#include <openssl/ec.h>
#include <openssl/pem.h>
#include <stdlib.h>

#include <chrono>
#include <filesystem>
#include <memory>
#include <string>

#include "base/check.h"
#include "tls/authority.h"
#include "tls/credentials.h"
#include "tls/files.h"

namespace ringfort::fuzz {

/// Of node 1 of the cluster "fuzz". It also takes tokens of the key "curve", P-256, which nobody
/// has.
struct NodeCredentials {
  NodeCredentials() {
    constexpr std::chrono::hours kLife{24 * 30};
    std::string dir = std::filesystem::temp_directory_path() / "ringfort-fuzz-XXXXXX";
    RF_CHECK(::mkdtemp(dir.data()) != nullptr);
    RF_CHECK(tls::MakeAuthority(dir, "fuzz", kLife).ok());
    RF_CHECK(tls::MakeTokenKey(dir, "issuer").ok());
    const std::string own = dir + "/1";
    RF_CHECK(tls::MakeCertificate(dir, own, {.role = auth::Role::kNode, .name = "1"}, kLife).ok());
    std::filesystem::copy(dir + "/" + tls::kTokenKeysDir, own + "/" + tls::kTokenKeysDir);
    const tls::Key curve(EVP_EC_gen("P-256"));
    const std::string curve_file = own + "/" + tls::kTokenKeysDir + "/curve.pem";
    RF_CHECK(
        PEM_write_bio_PUBKEY(tls::Bio(BIO_new_file(curve_file.c_str(), "w")).get(), curve.get()));
    credentials = tls::Credentials::Load(own).value();
    const tls::Bio file(BIO_new_file((dir + "/issuer.key").c_str(), "r"));
    issuer.reset(PEM_read_bio_PrivateKey(file.get(), nullptr, nullptr, nullptr));
    RF_CHECK(issuer != nullptr);
    std::filesystem::remove_all(dir);
  }

  std::shared_ptr<const tls::Credentials> credentials;
  /// The private key "issuer", whose tokens the node takes. Ed25519.
  tls::Key issuer;
};

}  // namespace ringfort::fuzz
