#include "tls/tokens.h"

#include <openssl/bn.h>
#include <openssl/ecdsa.h>
#include <openssl/pem.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/text.h"
#include "tls/files.h"

namespace ringfort::tls {
namespace {

using Json = nlohmann::json;
using std::chrono::seconds;
using std::chrono::system_clock;

using Signature = std::unique_ptr<ECDSA_SIG, Freer<ECDSA_SIG_free>>;

/// Clocks differ.
constexpr seconds kLeeway{60};
constexpr std::size_t kTokenBytesMax = 8192;
/// Each is looked up for each request.
constexpr std::size_t kGroupsMax = 32;
/// Of each half of a signature by P-256 (RFC 7518, section 3.4).
constexpr std::size_t kHalfBytes = 32;
constexpr std::string_view kDigits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

Status Refused(const std::string& why) {
  return {Code::kUnauthenticated, "the token is not taken: " + why};
}

/// RFC 7515, section 2: base64url without padding.
std::string Encode(std::string_view bytes) {
  std::string text;
  std::uint32_t bits = 0;
  int count = 0;
  for (const char byte : bytes) {
    bits = (bits << 8) | static_cast<std::uint8_t>(byte);
    for (count += 8; count >= 6; count -= 6) text += kDigits[(bits >> (count - 6)) & 63];
  }
  if (count > 0) text += kDigits[(bits << (6 - count)) & 63];
  return text;
}

std::optional<std::string> Decode(std::string_view text) {
  std::string bytes;
  std::uint32_t bits = 0;
  int count = 0;
  for (const char digit : text) {
    const std::size_t value = kDigits.find(digit);
    if (value == std::string_view::npos) return std::nullopt;
    bits = (bits << 6) | static_cast<std::uint32_t>(value);
    count += 6;
    if (count >= 8) bytes += static_cast<char>((bits >> (count -= 8)) & 255);
  }
  return bytes;
}

struct Algorithm {
  const char* name;
  const EVP_MD* digest;
  bool halves;
};

/// By the key alone.
std::optional<Algorithm> AlgorithmOf(const EVP_PKEY* key) {
  switch (EVP_PKEY_get_base_id(key)) {
    case EVP_PKEY_ED25519: return Algorithm{"EdDSA", nullptr, false};
    case EVP_PKEY_RSA:
      if (EVP_PKEY_get_bits(key) < 2048) return std::nullopt;
      return Algorithm{"RS256", EVP_sha256(), false};
    case EVP_PKEY_EC:
      if (EVP_PKEY_get_bits(key) != 256) return std::nullopt;
      return Algorithm{"ES256", EVP_sha256(), true};
    default: return std::nullopt;
  }
}

const std::uint8_t* Bytes(std::string_view text) {
  return reinterpret_cast<const std::uint8_t*>(text.data());
}

std::uint8_t* Bytes(std::string* text) {
  return reinterpret_cast<std::uint8_t*>(text->data());
}

/// From the two halves to what OpenSSL knows, and back; empty where it is none.
std::string ToDer(std::string_view halves) {
  if (halves.size() != 2 * kHalfBytes) return {};
  const Signature signature(ECDSA_SIG_new());
  ECDSA_SIG_set0(signature.get(), BN_bin2bn(Bytes(halves), kHalfBytes, nullptr),
                 BN_bin2bn(Bytes(halves) + kHalfBytes, kHalfBytes, nullptr));
  std::string der(static_cast<std::size_t>(i2d_ECDSA_SIG(signature.get(), nullptr)), '\0');
  std::uint8_t* out = Bytes(&der);
  i2d_ECDSA_SIG(signature.get(), &out);
  return der;
}

std::string ToHalves(std::string_view der) {
  const std::uint8_t* in = Bytes(der);
  const Signature signature(d2i_ECDSA_SIG(nullptr, &in, static_cast<long>(der.size())));  // NOLINT
  std::string halves(2 * kHalfBytes, '\0');
  BN_bn2binpad(ECDSA_SIG_get0_r(signature.get()), Bytes(&halves), kHalfBytes);
  BN_bn2binpad(ECDSA_SIG_get0_s(signature.get()), Bytes(&halves) + kHalfBytes, kHalfBytes);
  return halves;
}

/// The three parts of a token; none when there are not three.
std::optional<std::array<std::string_view, 3>> Split(std::string_view token) {
  const std::size_t first = token.find('.');
  const std::size_t last = token.rfind('.');
  if (first == std::string_view::npos || first == last || token.size() > kTokenBytesMax) {
    return std::nullopt;
  }
  return std::array{token.substr(0, first), token.substr(first + 1, last - first - 1),
                    token.substr(last + 1)};
}

/// A JSON object, or a discarded value.
Json ParsePart(std::string_view part) {
  const std::optional<std::string> text = Decode(part);
  Json object = Json::parse(text.value_or(""), nullptr, /*allow_exceptions=*/false);
  return object.is_object() ? object : Json(Json::value_t::discarded);
}

std::string Text(const Json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

/// As they are granted something. What is no name counts for nothing. At most one beyond the limit.
std::vector<std::string> GroupsOf(const Json& claims) {
  std::vector<std::string> groups;
  const auto found = claims.find("groups");
  if (found == claims.end() || !found->is_array()) return groups;
  for (const Json& group : *found) {
    if (groups.size() > kGroupsMax) break;
    if (!group.is_string() || !auth::IsName(group.get_ref<const std::string&>())) continue;
    groups.push_back(auth::kGroupMark + group.get<std::string>());
  }
  return groups;
}

/// RFC 7519, section 4.1.3: one, or a list.
bool IsFor(const Json& claims, const std::string& cluster) {
  const auto found = claims.find("aud");
  if (found == claims.end()) return false;
  if (found->is_string()) return *found == cluster;
  return found->is_array() && std::ranges::contains(*found, Json(cluster));
}

std::optional<system_clock::time_point> TimeOf(const Json& claims, const char* name) {
  const auto found = claims.find(name);
  if (found == claims.end() || !found->is_number()) return std::nullopt;
  constexpr double kLast = 1e11;  // Thousands of years.
  const double at = std::clamp(found->get<double>(), 0.0, kLast);
  // What lies beyond the clock's range is never.
  constexpr double kClockMax = 9e9;
  if (at > kClockMax) return system_clock::time_point::max();
  return system_clock::time_point(seconds(static_cast<std::int64_t>(at)));
}

}  // namespace

Result<std::string> MintToken(const auth::Identity& identity, const std::string& key_name,
                              EVP_PKEY* private_key) {
  const std::optional<Algorithm> algorithm = AlgorithmOf(private_key);
  if (!algorithm) {
    return Status(Code::kInvalidArgument,
                  "the key is neither Ed25519, P-256 nor RSA of 2,048 bits (make another)");
  }
  if (!IsUtf8(identity.prefix)) {
    return Status(Code::kInvalidArgument,
                  "a token is JSON, so its prefix must be UTF-8 (grant other bytes by name: "
                  "ringfortctl auth grant --prefix)");
  }
  if (identity.role == auth::Role::kOperator && !identity.prefix.empty()) {
    return Status(Code::kInvalidArgument,
                  "a token with a prefix cannot operate the cluster (give it the role readwrite)");
  }
  const auto unix_time = [](system_clock::time_point at) {
    return std::chrono::duration_cast<seconds>(at.time_since_epoch()).count();
  };
  Json claims{{"sub", identity.name},
              {"aud", identity.cluster},
              {"role", auth::RoleName(identity.role)},
              {"iat", unix_time(system_clock::now())},
              {"exp", unix_time(identity.good_until)}};
  if (!identity.prefix.empty()) claims["prefix"] = identity.prefix;
  for (const std::string& group : identity.groups) claims["groups"].push_back(group.substr(1));
  const Json header{{"alg", algorithm->name}, {"typ", "JWT"}, {"kid", key_name}};
  const std::string text = Encode(header.dump()) + "." +
                           Encode(claims.dump(-1, ' ', false, Json::error_handler_t::replace));
  const DigestContext context(EVP_MD_CTX_new());
  std::size_t size = 0;
  std::string signature;
  const bool is_signed =
      EVP_DigestSignInit(context.get(), nullptr, algorithm->digest, nullptr, private_key) == 1 &&
      EVP_DigestSign(context.get(), nullptr, &size, Bytes(text), text.size()) == 1 &&
      (signature.resize(size),
       EVP_DigestSign(context.get(), Bytes(&signature), &size, Bytes(text), text.size()) == 1);
  if (!is_signed) return Status(Code::kInternal, "the token cannot be signed: " + LastError());
  signature.resize(size);
  return text + "." + Encode(algorithm->halves ? ToHalves(signature) : signature);
}

Result<TokenKeys> TokenKeys::Load(const std::string& dir) {
  TokenKeys keys;
  std::error_code error;
  for (const auto& file : std::filesystem::directory_iterator(dir, error)) {
    if (file.path().extension() != ".pem") continue;
    const Result<std::string> text = ReadFile(file.path());
    if (!text.ok()) return text.status();
    const Bio bio(BIO_new_mem_buf(text->data(), static_cast<int>(text->size())));
    Key key(PEM_read_bio_PUBKEY(bio.get(), nullptr, nullptr, nullptr));
    if (key == nullptr || !AlgorithmOf(key.get())) {
      return Status(Code::kInvalidArgument,
                    file.path().string() +
                        " is no public key of Ed25519, P-256 or RSA of 2,048 bits: " + LastError());
    }
    keys.keys_[file.path().stem()] = {std::move(key), Hash64(*text)};
  }
  if (error && error != std::errc::no_such_file_or_directory) {
    return Status(Code::kIoError,
                  "cannot list " + dir + ": " + error.message() + " (let this user read it)");
  }
  return keys;
}

std::uint64_t TokenKeys::digest() const {
  std::uint64_t sum = 0;
  for (const auto& [name, issuer] : keys_)
    sum += Hash64(name + '/' + std::to_string(issuer.digest));
  return sum;
}

bool TokenKeys::Verifies(std::string_view key_name, std::string_view text,
                         std::string_view signature) const {
  const auto key = keys_.find(key_name);
  const std::optional<std::string> bytes = Decode(signature);
  if (key == keys_.end() || !bytes) return false;
  EVP_PKEY* const by = key->second.key.get();
  const Algorithm algorithm = *AlgorithmOf(by);
  const std::string raw = algorithm.halves ? ToDer(*bytes) : *bytes;
  const DigestContext context(EVP_MD_CTX_new());
  const bool good =
      EVP_DigestVerifyInit(context.get(), nullptr, algorithm.digest, nullptr, by) == 1 &&
      EVP_DigestVerify(context.get(), Bytes(raw), raw.size(), Bytes(text), text.size()) == 1;
  if (!good) static_cast<void>(LastError());
  return good;
}

Result<auth::Identity> TokenKeys::Judge(std::string_view token, const std::string& cluster,
                                        system_clock::time_point now) const {
  const auto parts = Split(token);
  if (!parts) return Refused("it is no JSON Web Token");
  const Json header = ParsePart((*parts)[0]);
  if (header.is_discarded()) return Refused("it is no JSON Web Token");
  const auto key = keys_.find(Text(header, "kid"));
  if (key == keys_.end()) return Refused("this node does not have the key that signed it (`kid`)");
  const std::string_view text = token.substr(0, (*parts)[0].size() + 1 + (*parts)[1].size());
  if (Text(header, "alg") != AlgorithmOf(key->second.key.get())->name || header.contains("crit") ||
      !Verifies(key->first, text, (*parts)[2])) {
    return Refused("its signature does not fit");
  }
  const Json claims = ParsePart((*parts)[1]);
  if (claims.is_discarded()) return Refused("it says nothing");
  if (!IsFor(claims, cluster))
    return Refused("it is for another cluster (`aud`); this is '" + cluster + "'");
  const auto end = TimeOf(claims, "exp");
  if (!end || now - kLeeway >= *end) return Refused("its time is over (`exp`); get another");
  const auto begin = TimeOf(claims, "nbf");
  if ((begin && now + kLeeway < *begin) || (!begin && claims.contains("nbf"))) {
    return Refused("its time has not come (`nbf`)");
  }
  // Who is granted something by name needs no role.
  const Result<auth::Role> role =
      claims.contains("role") ? auth::ParseRole(Text(claims, "role")) : auth::Role::kGuest;
  const std::string name = Text(claims, "sub");
  const auto prefix = claims.find("prefix");
  const bool has_prefix = prefix != claims.end();
  if (!role.ok() || *role == auth::Role::kNode) return Refused("it names no role of clients");
  if (!auth::IsName(name)) return Refused("it names nobody (`sub`)");
  if (has_prefix && !prefix->is_string()) return Refused("its `prefix` is no text");
  std::vector<std::string> groups = GroupsOf(claims);
  if (groups.size() > kGroupsMax) {
    // What is granted to a group that is left out might allow less than the role.
    if (*role != auth::Role::kGuest) {
      return Refused("it names a role and more than " + std::to_string(kGroupsMax) +
                     " `groups`; ask for one with fewer");
    }
    groups.pop_back();
  }
  return auth::Identity{.cluster = cluster,
                        .role = *role,
                        .name = name,
                        .prefix = has_prefix ? prefix->get<std::string>() : "",
                        .groups = std::move(groups),
                        .good_until = *end,
                        .issuer = key->first,
                        .issuer_digest = key->second.digest};
}

bool TokenKeys::HasIssuerOf(const auth::Identity& identity) const {
  const auto key = keys_.find(identity.issuer);
  return key != keys_.end() && key->second.digest == identity.issuer_digest;
}

bool IsForAnotherCluster(std::string_view token, const std::string& cluster) {
  const auto parts = Split(token);
  if (!parts) return false;
  const Json claims = ParsePart((*parts)[1]);
  return !claims.is_discarded() && !IsFor(claims, cluster);
}

Result<std::string> DescribeToken(std::string_view token) {
  const auto parts = Split(token);
  const Json header = parts ? ParsePart((*parts)[0]) : Json(Json::value_t::discarded);
  const Json claims = parts ? ParsePart((*parts)[1]) : Json(Json::value_t::discarded);
  if (header.is_discarded() || claims.is_discarded()) {
    return Status(Code::kInvalidArgument, "it is no JSON Web Token");
  }
  return header.dump() + "\n" + claims.dump() + "\n";
}

}  // namespace ringfort::tls
