#include "tls/credentials.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/hash.h"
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

bool IsSignedBy(X509_CRL* list, const X509* authority) {
  if (authority != nullptr && X509_CRL_verify(list, X509_get0_pubkey(authority)) == 1) return true;
  static_cast<void>(LastError());
  return false;
}

const X509* IssuerIn(const X509_STORE_CTX* check) {
  return sk_X509_value(X509_STORE_CTX_get0_chain(check), 1);
}

/// What the trusted authorities make of a list.
struct Signer {
  /// One has the name that the list gives as its issuer's.
  bool is_named = false;
  /// The one that has signed it; null: none has.
  Certificate certificate = nullptr;
};

Signer SignerOf(X509_CRL* list, X509_STORE* store) {
  Signer signer;
  STACK_OF(X509)* const all = X509_STORE_get1_all_certs(store);
  while (Certificate one{sk_X509_pop(all)}) {
    if (X509_NAME_cmp(X509_get_subject_name(one.get()), X509_CRL_get_issuer(list)) != 0) continue;
    signer.is_named = true;
    if (IsSignedBy(list, one.get())) signer.certificate = std::move(one);
  }
  sk_X509_free(all);
  return signer;
}

/// The lists of revoked certificates by the issuer of the one that is checked. While one authority
/// takes the place of another, both have one name: the key tells them apart.
STACK_OF(X509_CRL) * ListsOfIssuer(const X509_STORE_CTX* check, const X509_NAME* name) {
  STACK_OF(X509_CRL)* const lists = X509_STORE_CTX_get1_crls(check, name);
  for (int i = sk_X509_CRL_num(lists) - 1; i >= 0; --i) {
    if (!IsSignedBy(sk_X509_CRL_value(lists, i), IssuerIn(check))) {
      X509_CRL_free(sk_X509_CRL_delete(lists, i));
    }
  }
  return lists;
}

/// An issuer needs a list. But where all lists of its name are by earlier trusted authorities, it
/// is new, and has revoked nothing yet. An earlier one is not excused: its list may have been
/// overwritten.
int VerifyChain(int good, X509_STORE_CTX* check) {
  if (X509_STORE_CTX_get_error(check) != X509_V_ERR_UNABLE_TO_GET_CRL) return good;
  STACK_OF(X509_CRL)* const lists =
      X509_STORE_CTX_get1_crls(check, X509_get_issuer_name(X509_STORE_CTX_get0_cert(check)));
  const X509* const issuer = IssuerIn(check);
  bool is_new = sk_X509_CRL_num(lists) > 0;
  for (int i = 0; is_new && i < sk_X509_CRL_num(lists); ++i) {
    X509_CRL* const list = sk_X509_CRL_value(lists, i);
    const Certificate signer = SignerOf(list, X509_STORE_CTX_get0_store(check)).certificate;
    is_new = issuer != nullptr && signer != nullptr && !IsSignedBy(list, issuer) &&
             ASN1_TIME_compare(X509_get0_notBefore(issuer), X509_get0_notBefore(signer.get())) >= 0;
  }
  sk_X509_CRL_pop_free(lists, X509_CRL_free);
  if (!is_new) return good;
  X509_STORE_CTX_set_error(check, X509_V_OK);
  return 1;
}

/// They stay the store's. All at once: a look at the store sorts its objects.
std::vector<X509_CRL*> ListsIn(const X509_STORE* store) {
  const STACK_OF(X509_OBJECT)* const objects = X509_STORE_get0_objects(store);
  std::vector<X509_CRL*> lists;
  for (int i = 0; i < sk_X509_OBJECT_num(objects); ++i) {
    if (X509_CRL* list = X509_OBJECT_get0_X509_CRL(sk_X509_OBJECT_value(objects, i))) {
      lists.push_back(list);
    }
  }
  return lists;
}

std::uint64_t RevokedDigest(const X509_STORE* store) {
  std::uint64_t sum = 0;
  for (X509_CRL* list : ListsIn(store)) {
    const STACK_OF(X509_REVOKED)* const revoked = X509_CRL_get_REVOKED(list);
    for (int i = 0; i < sk_X509_REVOKED_num(revoked); ++i) {
      const ASN1_INTEGER* serial =
          X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(revoked, i));
      sum += Hash64(std::string_view(reinterpret_cast<const char*>(ASN1_STRING_get0_data(serial)),
                                     static_cast<std::size_t>(ASN1_STRING_length(serial))));
    }
  }
  return sum;
}

/// A list that is damaged, or of an earlier authority of the same name, would shut everybody out.
bool HasFalseList(X509_STORE* store) {
  return std::ranges::any_of(ListsIn(store), [store](X509_CRL* list) {
    const Signer signer = SignerOf(list, store);
    return signer.is_named && signer.certificate == nullptr;
  });
}

/// So would a node with nothing but lists of authorities that it does not know.
bool HasOnlyForeignLists(const SSL_CTX* context) {
  X509_STORE* const store = SSL_CTX_get_cert_store(context);
  const X509_NAME* const issuer = X509_get_issuer_name(SSL_CTX_get0_certificate(context));
  const std::vector<X509_CRL*> lists = ListsIn(store);
  return !lists.empty() && std::ranges::none_of(lists, [&](X509_CRL* list) {
    return X509_NAME_cmp(issuer, X509_CRL_get_issuer(list)) == 0 || SignerOf(list, store).is_named;
  });
}

/// Where the certificate's file has no intermediate authorities, takes them from the trusted ones.
/// OpenSSL would do that in each handshake, and send the root, which the other side has.
void CompleteChain(SSL_CTX* context) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, static_cast<void*>(&chain));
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
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);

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
    // Lists alone: a certificate in this file must not become an authority.
    X509_LOOKUP* const lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());
    RF_CHECK(lookup != nullptr) << LastError();
    if (X509_load_crl_file(lookup, revoked.c_str(), X509_FILETYPE_PEM) <= 0) {
      return Unusable(revoked, LastError());
    }
    if (HasFalseList(store)) {
      return Unusable(revoked, "a list in it is not signed by an authority in " + ca +
                                   " (copy it again; take that of an earlier authority out)");
    }
    loaded->revoked_digest_ = RevokedDigest(store);
    X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK);
    X509_STORE_set_lookup_crls(store, ListsOfIssuer);
    X509_STORE_set_verify_cb(store, VerifyChain);
  }
  if (Status status = loaded->LoadOwn(dir); !status.ok()) return status;
  if (loaded->own_ && loaded->own_->node() != NodeId() && HasOnlyForeignLists(context)) {
    return Unusable(revoked,
                    "no list in it is by an authority in " + ca + " (copy that of this cluster)");
  }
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
  if (error.contains("wrong version number")) {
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
    struct stat found{};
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
