#include "tls/authority.h"

#include <arpa/inet.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <functional>
#include <utility>

#include "base/check.h"
#include "tls/files.h"
#include "tls/ssl.h"
#include "tls/tokens.h"

namespace ringfort::tls {
namespace {

namespace fs = std::filesystem;
using Extension = std::unique_ptr<X509_EXTENSION, Freer<X509_EXTENSION_free>>;
using RevokedList = std::unique_ptr<X509_CRL, Freer<X509_CRL_free>>;
using Time = std::unique_ptr<ASN1_TIME, Freer<ASN1_TIME_free>>;

/// Clocks differ.
constexpr long kBeginsBeforeSeconds = 3600;  // NOLINT: OpenSSL's type
constexpr std::size_t kSerialBytes = 16;

Key MakeKey() {
  Key key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  RF_CHECK(key != nullptr) << LastError();
  return key;
}

std::string TextOf(const std::function<int(BIO*)>& write) {
  const Bio bio(BIO_new(BIO_s_mem()));
  RF_CHECK(write(bio.get()) == 1) << LastError();
  char* text = nullptr;
  const long size = BIO_get_mem_data(bio.get(), &text);  // NOLINT: OpenSSL's type
  return {text, static_cast<std::size_t>(size)};
}

std::string TextOf(const X509* certificate) {
  return TextOf([&](BIO* bio) { return PEM_write_bio_X509(bio, certificate); });
}

std::string TextOf(const EVP_PKEY* key) {
  return TextOf([&](BIO* bio) {
    return PEM_write_bio_PKCS8PrivateKey(bio, key, nullptr, nullptr, 0, nullptr, nullptr);
  });
}

void Extend(X509* certificate, X509* issuer, int kind, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx_nodb(&context);
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const Extension extension(X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()));
  RF_CHECK(extension != nullptr && X509_add_ext(certificate, extension.get(), -1) == 1)
      << value << ": " << LastError();
}

/// With a serial number, a time and a subject.
Certificate Begin(EVP_PKEY* key, const std::string& name, std::chrono::seconds life) {
  Certificate certificate(X509_new());
  X509* const made = certificate.get();
  X509_set_version(made, X509_VERSION_3);
  unsigned char serial[kSerialBytes];
  RF_CHECK(RAND_bytes(serial, kSerialBytes) == 1);
  serial[0] &= 0x7f;  // Positive.
  BIGNUM* const number = BN_bin2bn(serial, kSerialBytes, nullptr);
  BN_to_ASN1_INTEGER(number, X509_get_serialNumber(made));
  BN_free(number);
  X509_gmtime_adj(X509_getm_notBefore(made), -kBeginsBeforeSeconds);
  const auto seconds = life.count();
  X509_time_adj_ex(X509_getm_notAfter(made), static_cast<int>(seconds / 86400),
                   static_cast<long>(seconds % 86400), nullptr);  // NOLINT: OpenSSL's type
  X509_set_pubkey(made, key);
  X509_NAME_add_entry_by_txt(X509_get_subject_name(made), "CN", MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>(name.data()),
                             static_cast<int>(name.size()), -1, 0);
  return certificate;
}

struct Authority {
  Certificate certificate;
  Key key;
};

Result<Authority> LoadAuthority(const std::string& dir) {
  const std::string file = dir + "/" + kCaFile;
  const std::string key_file = dir + "/" + kCaKeyFile;
  const Result<std::string> text = ReadFile(file);
  if (!text.ok()) {
    return Status(text.status().code(),
                  text.status().message() + " (make an authority first: ringfortctl certs init)");
  }
  const Result<std::string> key_text = ReadSecret(key_file);
  if (!key_text.ok()) return key_text.status();
  const Bio bio(BIO_new_mem_buf(text->data(), static_cast<int>(text->size())));
  const Bio key_bio(BIO_new_mem_buf(key_text->data(), static_cast<int>(key_text->size())));
  Authority authority{Certificate(PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr)),
                      Key(PEM_read_bio_PrivateKey(key_bio.get(), nullptr, nullptr, nullptr))};
  if (authority.certificate == nullptr || authority.key == nullptr ||
      X509_check_private_key(authority.certificate.get(), authority.key.get()) != 1) {
    return Status(Code::kInvalidArgument,
                  file + " and " + key_file + " are no authority: " + LastError());
  }
  return authority;
}

std::string NameOf(const X509* certificate) {
  char name[256];
  const int size = X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName,
                                             name, sizeof(name));
  return {name, static_cast<std::size_t>(std::max(size, 0))};
}

/// As OpenSSL's configuration writes it.
Result<std::string> AlternativeNameOf(const std::string& host) {
  for (const int family : {AF_INET, AF_INET6}) {
    in6_addr address{};
    if (::inet_pton(family, host.c_str(), &address) == 1) return "IP:" + host;
  }
  const auto is_of_name = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '-';
  };
  if (!host.empty() && std::ranges::all_of(host, is_of_name)) return "DNS:" + host;
  return Status(Code::kInvalidArgument,
                "'" + host + "' is neither a DNS name nor an IP address (give it without a port)");
}

Status MakeDir(const std::string& dir) {
  std::error_code error;
  fs::create_directories(dir, error);
  if (!error) return Status::Ok();
  return {Code::kIoError, "cannot make " + dir + ": " + error.message()};
}

Status CheckNotThere(const std::string& path) {
  if (!fs::exists(path)) return Status::Ok();
  return {Code::kConditionFailed, path + " is there already (give another directory)"};
}

}  // namespace

Status MakeAuthority(const std::string& dir, const std::string& cluster, std::chrono::hours life) {
  if (!auth::IsName(cluster)) {
    return {Code::kInvalidArgument,
            "a cluster's name has 1 to 64 letters, digits, '.', '_' and '-' here"};
  }
  // With the list of an earlier authority, new nodes would not start.
  for (const char* file : {kCaFile, kCaKeyFile, kRevokedFile}) {
    if (Status status = CheckNotThere(dir + "/" + file); !status.ok()) return status;
  }
  if (Status status = MakeDir(dir); !status.ok()) return status;
  const Key key = MakeKey();
  const Certificate certificate = Begin(key.get(), cluster, life);
  X509_set_issuer_name(certificate.get(), X509_get_subject_name(certificate.get()));
  Extend(certificate.get(), certificate.get(), NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
  Extend(certificate.get(), certificate.get(), NID_key_usage, "critical,keyCertSign,cRLSign");
  Extend(certificate.get(), certificate.get(), NID_subject_key_identifier, "hash");
  RF_CHECK(X509_sign(certificate.get(), key.get(), EVP_sha256()) > 0) << LastError();
  if (Status status = WriteNewFile(dir + "/" + kCaKeyFile, TextOf(key.get()), true); !status.ok()) {
    return status;
  }
  return WriteNewFile(dir + "/" + kCaFile, TextOf(certificate.get()), false);
}

Result<std::string> ClusterOf(const std::string& authority_dir) {
  const Result<Authority> authority = LoadAuthority(authority_dir);
  if (!authority.ok()) return authority.status();
  return NameOf(authority->certificate.get());
}

Status MakeCertificate(const std::string& authority_dir, const std::string& dir,
                       auth::Identity identity, std::chrono::seconds life,
                       const std::vector<std::string>& hosts) {
  const Result<Authority> authority = LoadAuthority(authority_dir);
  if (!authority.ok()) return authority.status();
  X509* const issuer = authority->certificate.get();
  identity.cluster = NameOf(issuer);
  const bool is_node = identity.role == auth::Role::kNode;
  if (!auth::IsName(identity.name) || (is_node && identity.node() == NodeId())) {
    return {Code::kInvalidArgument,
            "a name has 1 to 64 letters, digits, '.', '_' and '-'; a node's "
            "is its id"};
  }
  std::string names = "URI:" + auth::UriOf(identity);
  for (const std::string& host : hosts) {
    const Result<std::string> name = AlternativeNameOf(host);
    if (!name.ok()) return name.status();
    names += "," + *name;
  }
  for (const char* file : {kCertificateFile, kKeyFile, kCaFile}) {
    if (Status status = CheckNotThere(dir + "/" + file); !status.ok()) return status;
  }
  if (Status status = MakeDir(dir); !status.ok()) return status;
  const Key key = MakeKey();
  const Certificate certificate =
      Begin(key.get(), std::string(auth::RoleName(identity.role)) + " " + identity.name, life);
  X509_set_issuer_name(certificate.get(), X509_get_subject_name(issuer));
  Extend(certificate.get(), issuer, NID_basic_constraints, "critical,CA:FALSE");
  Extend(certificate.get(), issuer, NID_key_usage, "critical,digitalSignature");
  Extend(certificate.get(), issuer, NID_ext_key_usage,
         is_node ? "serverAuth,clientAuth" : "clientAuth");
  Extend(certificate.get(), issuer, NID_subject_alt_name, names);
  Extend(certificate.get(), issuer, NID_authority_key_identifier, "keyid");
  RF_CHECK(X509_sign(certificate.get(), authority->key.get(), EVP_sha256()) > 0) << LastError();
  if (Status status = WriteNewFile(dir + "/" + kKeyFile, TextOf(key.get()), true); !status.ok()) {
    return status;
  }
  if (Status status = WriteNewFile(dir + "/" + kCaFile, TextOf(issuer), false); !status.ok()) {
    return status;
  }
  return WriteNewFile(dir + "/" + kCertificateFile, TextOf(certificate.get()), false);
}

Status Revoke(const std::string& authority_dir, const std::string& dir) {
  const Result<Authority> authority = LoadAuthority(authority_dir);
  if (!authority.ok()) return authority.status();
  const Result<std::string> text = ReadFile(dir + "/" + kCertificateFile);
  if (!text.ok()) return text.status();
  const Bio bio(BIO_new_mem_buf(text->data(), static_cast<int>(text->size())));
  const Certificate certificate(PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr));
  if (certificate == nullptr || X509_verify(certificate.get(), authority->key.get()) != 1) {
    return {Code::kInvalidArgument,
            "the authority in " + authority_dir + " has not made the certificate in " + dir};
  }
  const std::string path = authority_dir + "/" + kRevokedFile;
  RevokedList list(X509_CRL_new());
  if (fs::exists(path)) {
    const Result<std::string> known = ReadFile(path);
    if (!known.ok()) return known.status();
    const Bio known_bio(BIO_new_mem_buf(known->data(), static_cast<int>(known->size())));
    list.reset(PEM_read_bio_X509_CRL(known_bio.get(), nullptr, nullptr, nullptr));
    if (list == nullptr) return {Code::kInvalidArgument, path + " cannot be read: " + LastError()};
  }
  X509_REVOKED* revoked = nullptr;
  if (X509_CRL_get0_by_cert(list.get(), &revoked, certificate.get()) == 1) return Status::Ok();
  constexpr int kVersion2 = 1;
  constexpr int kNextDays = 36'500;  // It counts until there is another.
  X509_CRL_set_version(list.get(), kVersion2);
  X509_CRL_set_issuer_name(list.get(), X509_get_subject_name(authority->certificate.get()));
  const Time begin(X509_gmtime_adj(nullptr, -kBeginsBeforeSeconds));
  const Time end(X509_time_adj_ex(nullptr, kNextDays, 0, nullptr));
  X509_CRL_set1_lastUpdate(list.get(), begin.get());
  X509_CRL_set1_nextUpdate(list.get(), end.get());
  revoked = X509_REVOKED_new();
  X509_REVOKED_set_serialNumber(revoked, X509_get_serialNumber(certificate.get()));
  X509_REVOKED_set_revocationDate(revoked, begin.get());
  RF_CHECK(X509_CRL_add0_revoked(list.get(), revoked) == 1) << LastError();
  X509_CRL_sort(list.get());
  RF_CHECK(X509_CRL_sign(list.get(), authority->key.get(), EVP_sha256()) > 0) << LastError();
  std::error_code error;
  fs::remove(path + ".new", error);
  const Status written = WriteNewFile(
      path + ".new", TextOf([&](BIO* out) { return PEM_write_bio_X509_CRL(out, list.get()); }),
      false);
  if (!written.ok()) return written;
  fs::rename(path + ".new", path, error);
  if (!error) return Status::Ok();
  return {Code::kIoError, "cannot write " + path + ": " + error.message()};
}

Status MakeTokenKey(const std::string& dir, const std::string& name) {
  if (!auth::IsName(name)) {
    return {Code::kInvalidArgument, "a key's name has 1 to 64 letters, digits, '.', '_' and '-'"};
  }
  const std::string public_dir = dir + "/" + kTokenKeysDir;
  if (Status status = MakeDir(public_dir); !status.ok()) return status;
  const Key key(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"));
  RF_CHECK(key != nullptr) << LastError();
  if (Status status = WriteNewFile(dir + "/" + name + ".key", TextOf(key.get()), true);
      !status.ok()) {
    return status;
  }
  return WriteNewFile(public_dir + "/" + name + ".pem",
                      TextOf([&](BIO* bio) { return PEM_write_bio_PUBKEY(bio, key.get()); }),
                      false);
}

Result<std::string> MintTokenBy(const std::string& key_file, const auth::Identity& identity) {
  const Result<std::string> text = ReadSecret(key_file);
  if (!text.ok()) return text.status();
  const Bio bio(BIO_new_mem_buf(text->data(), static_cast<int>(text->size())));
  const Key key(PEM_read_bio_PrivateKey(bio.get(), nullptr, nullptr, nullptr));
  if (key == nullptr) {
    return Status(Code::kInvalidArgument, key_file + " is no private key: " + LastError());
  }
  return MintToken(identity, fs::path(key_file).stem(), key.get());
}

}  // namespace ringfort::tls
