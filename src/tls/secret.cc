#include "tls/secret.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <utility>

#include "base/check.h"
#include "tls/files.h"

namespace ringfort::tls {
namespace {

constexpr std::size_t kSecretBytesLeast = 32;
constexpr std::size_t kProofBytes = 32;

}  // namespace

Nonce DrawNonce() {
  Nonce nonce{};
  RF_CHECK(RAND_bytes(reinterpret_cast<unsigned char*>(nonce.data()), nonce.size()) == 1);
  return nonce;
}

Result<Secret> Secret::Load(const std::string& path) {
  Result<std::string> bytes = ReadSecret(path);
  if (bytes.status().code() == Code::kNotFound) {
    return Status(
        Code::kNotFound,
        bytes.status().message() +
            " (copy it from another node; for a new cluster: head -c 32 /dev/urandom > FILE)");
  }
  if (!bytes.ok()) return bytes.status();
  if (bytes->size() < kSecretBytesLeast) {
    return Status(Code::kInvalidArgument,
                  path + " has " + std::to_string(bytes->size()) +
                      " bytes, a secret has 32 at least (head -c 32 /dev/urandom > FILE)");
  }
  return Secret(std::move(*bytes));
}

std::string Secret::Prove(std::string_view side, std::string_view said) const {
  std::string text(side);
  text += '\0';
  text += said;
  std::string proof(kProofBytes, '\0');
  unsigned int size = kProofBytes;
  RF_CHECK(HMAC(EVP_sha256(), bytes_.data(), static_cast<int>(bytes_.size()),
                reinterpret_cast<const unsigned char*>(text.data()), text.size(),
                reinterpret_cast<unsigned char*>(proof.data()), &size) != nullptr);
  return proof;
}

bool Secret::IsProof(std::string_view proof, std::string_view side, std::string_view said) const {
  const std::string expected = Prove(side, said);
  return proof.size() == expected.size() &&
         CRYPTO_memcmp(proof.data(), expected.data(), expected.size()) == 0;
}

}  // namespace ringfort::tls
