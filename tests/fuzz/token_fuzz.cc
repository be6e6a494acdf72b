// Any bytes as a token, as its header, as its signature, and as claims that a true issuer has
// signed. No crash, no forged token is taken, and no token makes anybody a node.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "tests/fuzz/goal.h"
#include "tests/fuzz/node_credentials.h"

namespace ringfort::fuzz {
namespace {

constexpr const char* kHeader = R"({"alg":"EdDSA","kid":"issuer"})";

Goal takes_token("a true token is taken");

std::uint8_t* BytesOf(std::string* text) {
  return reinterpret_cast<std::uint8_t*>(text->data());
}

std::string Base64Url(std::string bytes) {
  std::string text(4 * (bytes.size() / 3 + 1) + 1, '\0');
  text.resize(EVP_EncodeBlock(BytesOf(&text), BytesOf(&bytes), static_cast<int>(bytes.size())));
  std::erase(text, '=');
  std::replace(text.begin(), text.end(), '+', '-');
  std::replace(text.begin(), text.end(), '/', '_');
  return text;
}

std::string SignClaims(const std::string& claims, EVP_PKEY* key) {
  std::string text = Base64Url(kHeader) + "." + Base64Url(claims);
  std::string signature(64, '\0');
  std::size_t size = signature.size();
  const tls::DigestContext context(EVP_MD_CTX_new());
  RF_CHECK(EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key) == 1);
  RF_CHECK(EVP_DigestSign(context.get(), BytesOf(&signature), &size, BytesOf(&text), text.size()));
  return text + "." + Base64Url(signature);
}

void ShowToken(const std::string& bytes) {
  static const NodeCredentials node;
  const std::chrono::system_clock::time_point now(std::chrono::seconds(1000));
  const auto judge = [&now](const std::string& token) {
    static_cast<void>(tls::DescribeToken(token));
    return node.credentials->token_keys().Judge(token, "fuzz", now);
  };
  RF_CHECK(!judge(bytes).ok());
  const std::string good = Base64Url(R"({"sub":"ada","aud":"fuzz","exp":2000})");
  for (const char* header : {kHeader, R"({"alg":"ES256","kid":"curve"})"}) {
    RF_CHECK(!judge(Base64Url(header) + "." + good + "." + Base64Url(bytes)).ok());
  }
  if (!bytes.starts_with('{')) return;
  RF_CHECK(!judge(Base64Url(bytes) + "." + good + ".").ok());
  const Result<auth::Identity> who = judge(SignClaims(bytes, node.issuer.get()));
  if (!who.ok()) return;
  RF_CHECK(who->role != auth::Role::kNode && auth::IsName(who->name));
  RF_CHECK(who->good_until > now - std::chrono::minutes(1));
  takes_token.Reach();
}

}  // namespace
}  // namespace ringfort::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  ringfort::fuzz::ShowToken({reinterpret_cast<const char*>(data), size});
  return 0;
}
