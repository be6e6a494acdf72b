#include "tls/credentials.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <filesystem>
#include <utility>

#include "base/check.h"
#include "tls/files.h"

namespace ringfort::tls {
namespace {

using std::chrono::system_clock;

/// Between two looks at the files.
constexpr std::chrono::seconds kLookPause{5};

using Names = std::unique_ptr<GENERAL_NAMES, Freer<GENERAL_NAMES_free>>;

Status Unusable(const std::string& file, const std::string& why) {
  return {Code::kInvalidArgument, file + " cannot be used: " + why};
}

/// Also where it cannot be looked at: who reads it then says why.
bool MayExist(const std::string& file) {
  std::error_code error;
  return std::filesystem::exists(file, error) || error;
}

/// The one URI among its names.
Result<auth::Identity> IdentityOf(const X509* certificate) {
  const Names names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; names != nullptr && i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_URI) continue;
    const ASN1_IA5STRING* const uri = name->d.uniformResourceIdentifier;
    return auth::ParseUri({reinterpret_cast<const char*>(ASN1_STRING_get0_data(uri)),
                           static_cast<std::size_t>(ASN1_STRING_length(uri))});
  }
  return Status(Code::kInvalidArgument,
                "it has no URI that says who it is for (make it with ringfortctl certs)");
}

system_clock::time_point EndOf(const X509* certificate) {
  std::tm end{};
  if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) != 1) return {};
  const std::time_t at = ::timegm(&end);
  // "No end" is written as the year 9999 (RFC 5280, 4.1.2.5), far beyond the clock's range.
  constexpr auto kNoEnd = system_clock::time_point::max();
  return at < system_clock::to_time_t(kNoEnd) ? system_clock::from_time_t(at) : kNoEnd;
}

/// What the certificate proves is asked only after its chain was found to be good.
int VerifyChain(int good, X509_STORE_CTX* /*chain*/) {
  return good;
}

/// Where the certificate's file has no intermediate authorities, takes them from the trusted ones.
/// OpenSSL would do that in each handshake, and send the root, which the other side has.
void CompleteChain(SSL_CTX* context) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, &chain);
  if (chain != nullptr) return;
  // Whether it is good is for the other side to say.
  SSL_CTX_build_cert_chain(context,
                           SSL_BUILD_CHAIN_FLAG_NO_ROOT | SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR);
  static_cast<void>(LastError());
}

/// Files that are exchanged one by one are gone for a moment; and a node with the certificate of
/// another would reach nobody.
bool StaysItself(const std::optional<auth::Identity>& old,
                 const std::optional<auth::Identity>& own) {
  if (!old) return true;
  return own && own->cluster == old->cluster && own->node() == old->node();
}

}  // namespace

Result<std::shared_ptr<const Credentials>> Credentials::Load(const std::string& dir) {
  const std::shared_ptr<Credentials> loaded(new Credentials);
  loaded->context_.reset(SSL_CTX_new(TLS_method()));
  SSL_CTX* const context = loaded->context_.get();
  RF_CHECK(context != nullptr) << LastError();
  SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  // What a machine's own configuration prefers may take milliseconds for each handshake.
  RF_CHECK(SSL_CTX_set1_groups_list(context, "X25519:P-256") == 1) << LastError();
  // With half as much again in a second as with the keys of 256 bits that OpenSSL would choose.
  RF_CHECK(SSL_CTX_set_ciphersuites(context,
                                    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:"
                                    "TLS_CHACHA20_POLY1305_SHA256") == 1)
      << LastError();
  // A connection lives long: to take up an old session would save little, and outlive a revocation.
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, VerifyChain);

  const std::string ca = dir + "/" + kCaFile;
  if (const auto text = ReadFile(ca); !text.ok()) {
    return Status(text.status().code(),
                  text.status().message() +
                      " (name a directory that ringfortctl certs node or client has made)");
  }
  if (SSL_CTX_load_verify_file(context, ca.c_str()) != 1) return Unusable(ca, LastError());
  const std::string revoked = dir + "/" + kRevokedFile;
  if (MayExist(revoked)) {
    X509_STORE* const store = SSL_CTX_get_cert_store(context);
    if (SSL_CTX_load_verify_file(context, revoked.c_str()) != 1) {
      return Unusable(revoked, LastError());
    }
    X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK);
  }
  if (Status status = loaded->LoadOwn(dir); !status.ok()) return status;
  Result<TokenKeys> keys = TokenKeys::Load(dir + "/" + kTokenKeysDir);
  if (!keys.ok()) return keys.status();
  loaded->token_keys_ = *std::move(keys);
  return std::shared_ptr<const Credentials>(loaded);
}

Status Credentials::LoadOwn(const std::string& dir) {
  const std::string certificate = dir + "/" + kCertificateFile;
  const std::string key = dir + "/" + kKeyFile;
  if (!MayExist(certificate) && !MayExist(key)) return Status::Ok();
  if (const auto text = ReadFile(certificate); !text.ok()) return text.status();
  if (const auto text = ReadSecret(key); !text.ok()) return text.status();
  SSL_CTX* const context = context_.get();
  if (SSL_CTX_use_certificate_chain_file(context, certificate.c_str()) != 1) {
    return Unusable(certificate, LastError());
  }
  if (SSL_CTX_use_PrivateKey_file(context, key.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(context) != 1) {
    return Unusable(key, LastError());
  }
  CompleteChain(context);
  const X509* const own = SSL_CTX_get0_certificate(context);
  Result<auth::Identity> identity = IdentityOf(own);
  if (!identity.ok()) return Unusable(certificate, identity.status().message());
  own_ = *std::move(identity);
  expires_at_ = EndOf(own);
  if (expires_at_ < system_clock::now()) {
    return Unusable(certificate, "its time is over (make another with ringfortctl certs)");
  }
  return Status::Ok();
}

SSL* Credentials::NewSession() const {
  SSL* const session = SSL_new(context_.get());
  RF_CHECK(session != nullptr) << LastError();
  return session;
}

bool Credentials::StillTakes(const SSL* session) const {
  X509* const certificate = SSL_get0_peer_certificate(session);
  if (certificate == nullptr) return true;
  const std::unique_ptr<X509_STORE_CTX, Freer<X509_STORE_CTX_free>> check(X509_STORE_CTX_new());
  X509_STORE* const store = SSL_CTX_get_cert_store(context_.get());
  const bool takes =
      X509_STORE_CTX_init(check.get(), store, certificate, SSL_get_peer_cert_chain(session)) == 1 &&
      X509_verify_cert(check.get()) == 1;
  if (!takes) static_cast<void>(LastError());
  return takes;
}

Result<std::optional<auth::Identity>> ShownIn(const SSL* session) {
  const X509* const certificate = SSL_get0_peer_certificate(session);
  if (certificate == nullptr) return std::optional<auth::Identity>();
  Result<auth::Identity> identity = IdentityOf(certificate);
  if (!identity.ok()) {
    return Status(Code::kUnauthenticated, "its certificate: " + identity.status().message());
  }
  return std::optional(*std::move(identity));
}

std::string WhyFailed(const SSL* session, const std::string& error) {
  const long verified = SSL_get_verify_result(session);  // NOLINT: OpenSSL's type
  static_cast<void>(LastError());
  if (verified != X509_V_OK) {
    return std::string("its certificate is not taken: ") + X509_verify_cert_error_string(verified);
  }
  if (error.find("wrong version number") != std::string::npos) {
    return "the other side does not speak TLS 1.3 (start the node with --tls=DIR)";
  }
  return error;
}

Result<std::shared_ptr<Keyring>> Keyring::Open(const std::string& dir) {
  std::shared_ptr<Keyring> keyring(new Keyring(dir));
  keyring->fingerprint_ = keyring->Fingerprint();
  keyring->looked_at_ = std::chrono::steady_clock::now();
  auto loaded = Credentials::Load(dir);
  if (!loaded.ok()) return loaded.status();
  keyring->current_ = *std::move(loaded);
  return keyring;
}

std::shared_ptr<const Credentials> Keyring::current() const {
  const std::lock_guard lock(mutex_);
  return current_;
}

std::string Keyring::Fingerprint() const {
  std::string fingerprint;
  const auto add = [&fingerprint](const std::string& path) {
    struct stat found {};
    if (::stat(path.c_str(), &found) != 0) return;
    fingerprint += path + " " + std::to_string(found.st_ino) + " " + std::to_string(found.st_size) +
                   " " + std::to_string(found.st_mtim.tv_sec) + "." +
                   std::to_string(found.st_mtim.tv_nsec) + "\n";
  };
  for (const char* file : {kCaFile, kCertificateFile, kKeyFile, kRevokedFile}) {
    add(dir_ + "/" + file);
  }
  std::error_code error;
  for (const auto& file : std::filesystem::directory_iterator(dir_ + "/" + kTokenKeysDir, error)) {
    add(file.path());
  }
  return fingerprint;
}

std::string Keyring::Refresh() {
  const std::string found = Fingerprint();
  bool are_new = false;
  {
    const std::lock_guard lock(mutex_);
    looked_at_ = std::chrono::steady_clock::now();
    are_new = std::exchange(fingerprint_, found) != found;
    // What mends a refusal, as chmod does, need not change the fingerprint.
    if (!are_new && trouble_.empty()) return {};
  }
  auto loaded = Credentials::Load(dir_);
  if (loaded.ok() && !StaysItself(current()->own(), (*loaded)->own())) {
    loaded = Status(Code::kInvalidArgument,
                    "the certificate is missing, or that of another node or cluster");
  }
  const std::lock_guard lock(mutex_);
  if (!loaded.ok()) {
    const std::string trouble = "the new files in " + dir_ +
                                " are not taken, the old ones count: " + loaded.status().message();
    return std::exchange(trouble_, trouble) != trouble || are_new ? trouble : "";
  }
  trouble_.clear();
  current_ = *std::move(loaded);
  return "the new files in " + dir_ + " count from now on";
}

std::string Keyring::trouble() const {
  const std::lock_guard lock(mutex_);
  return trouble_;
}

std::shared_ptr<const Credentials> Keyring::Fresh() {
  bool is_old = false;
  {
    const std::lock_guard lock(mutex_);
    is_old = std::chrono::steady_clock::now() - looked_at_ > kLookPause;
  }
  // What is wrong is heard of when the old ones are refused.
  if (is_old) static_cast<void>(Refresh());
  return current();
}

}  // namespace ringfort::tls
