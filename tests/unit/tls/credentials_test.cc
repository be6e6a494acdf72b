#include "tls/credentials.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fstream>
#include <optional>
#include <vector>

#include "tests/unit/tls/scratch.h"
#include "tls/files.h"

namespace ringfort::tls {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

class CredentialsTest : public WithAuthority {};

TEST_F(CredentialsTest, SayWhoseTheyAre) {
  const auto loaded = Credentials::Load(Make(auth::Role::kNode, "3"));
  ASSERT_TRUE(loaded.ok()) << loaded.status().ToString();
  ASSERT_TRUE((*loaded)->own().has_value());
  EXPECT_EQ(auth::UriOf(*(*loaded)->own()), "spiffe://shop/node/3");
  const auto left = (*loaded)->expires_at() - std::chrono::system_clock::now();
  EXPECT_GT(left, std::chrono::hours(23));
  EXPECT_LT(left, std::chrono::hours(25));
}

TEST_F(CredentialsTest, AnAuthorityAloneIsEnoughForWhoShowsAToken) {
  const std::string dir = Make(auth::Role::kReadOnly, "ada");
  fs::remove(dir + "/" + kCertificateFile);
  EXPECT_FALSE(Credentials::Load(dir).ok()) << "a key without its certificate";
  fs::remove(dir + "/" + kKeyFile);
  const auto loaded = Credentials::Load(dir);
  ASSERT_TRUE(loaded.ok()) << loaded.status().ToString();
  EXPECT_FALSE((*loaded)->own().has_value());
}

TEST_F(CredentialsTest, AKeyThatOthersCanReadIsRefused) {
  const std::string dir = Make(auth::Role::kReadOnly, "ada");
  fs::permissions(dir + "/" + kKeyFile, fs::perms::group_read, fs::perm_options::add);
  const Status refused = Credentials::Load(dir).status();
  EXPECT_EQ(refused.code(), Code::kPermissionDenied);
  EXPECT_THAT(refused.message(), HasSubstr("chmod 600"));
}

TEST_F(CredentialsTest, AnothersKeyIsRefused) {
  const std::string ada = Make(auth::Role::kReadOnly, "ada");
  const std::string bob = Make(auth::Role::kReadOnly, "bob");
  fs::copy_file(bob + "/" + kKeyFile, ada + "/" + kKeyFile, fs::copy_options::overwrite_existing);
  EXPECT_EQ(Credentials::Load(ada).status().code(), Code::kInvalidArgument);
}

TEST_F(CredentialsTest, NewFilesCountAndBrokenOnesChangeNothing) {
  const std::string dir = Make(auth::Role::kReadOnly, "ada");
  const auto keyring = Keyring::Open(dir);
  ASSERT_TRUE(keyring.ok());
  EXPECT_EQ((*keyring)->Refresh(), "");
  const auto before = (*keyring)->current();
  std::ofstream(dir + "/" + kCertificateFile) << "half a cert";
  EXPECT_THAT((*keyring)->Refresh(), HasSubstr("not taken"));
  EXPECT_EQ((*keyring)->Refresh(), "") << "said twice";
  EXPECT_EQ((*keyring)->current(), before);
  const std::string bob = Make(auth::Role::kReadWrite, "bob");
  for (const char* file : {kCertificateFile, kKeyFile}) {
    fs::copy_file(bob + "/" + file, dir + "/" + file, fs::copy_options::overwrite_existing);
  }
  EXPECT_THAT((*keyring)->Refresh(), HasSubstr("count from now on"));
  EXPECT_EQ((*keyring)->current()->own()->name, "bob");
}

// The run: a pod that is not root gets its key from a secret. That is root's, and read-only: with
// mode 0400 it could not be read, with 0440 it was refused.
TEST_F(CredentialsTest, AKeyOfRootsIsTakenFromItsGroup) {
  constexpr uid_t kSomebody = 4711;
  const std::string key = Make(auth::Role::kReadOnly, "ada") + "/" + kKeyFile;
  const int opened = ::open(key.c_str(), O_RDONLY | O_CLOEXEC);  // Its directories are private.
  const auto code_with = [&](mode_t mode) -> std::optional<Code> {
    if (::geteuid() != 0 || ::fchmod(opened, mode) != 0 || ::seteuid(kSomebody) != 0) return {};
    const Code code = ReadSecret("/proc/self/fd/" + std::to_string(opened)).status().code();
    EXPECT_EQ(::seteuid(0), 0);
    return code;
  };
  const std::vector codes = {code_with(0440), code_with(0444), code_with(0460)};
  ::close(opened);
  if (!codes.front()) GTEST_SKIP() << "only root can be another user";
  EXPECT_THAT(codes,
              testing::ElementsAre(Code::kOk, Code::kPermissionDenied, Code::kPermissionDenied));
}

// Neither the size nor the time of a file shows it.
TEST_F(CredentialsTest, AKeyCountsOnceItsModeIsMended) {
  const std::string dir = Make(auth::Role::kReadOnly, "ada");
  const auto keyring = Keyring::Open(dir).value();
  const std::string key = dir + "/" + kKeyFile;
  fs::permissions(key, fs::perms::group_read, fs::perm_options::add);
  fs::last_write_time(key, fs::last_write_time(key) + std::chrono::seconds(1));
  EXPECT_THAT(keyring->Refresh(), HasSubstr("chmod 600"));
  fs::permissions(key, fs::perms::group_read, fs::perm_options::remove);
  EXPECT_THAT(keyring->Refresh(), HasSubstr("count from now on"));
  EXPECT_EQ(keyring->trouble(), "");
}

// Not as if it were not there; and an exception would end the node that reloads.
TEST_F(CredentialsTest, WhatCannotBeLookedAtIsRefused) {
  for (const char* name : {kRevokedFile, kCertificateFile, kTokenKeysDir}) {
    const std::string dir = Make(auth::Role::kReadOnly, name);
    fs::remove(dir + "/" + name);
    fs::create_symlink(name, dir + "/" + name);  // To itself.
    EXPECT_THAT(Credentials::Load(dir).status().message(), HasSubstr(dir + "/" + name));
  }
}

TEST_F(CredentialsTest, ANodeStaysItselfWhateverItsFilesSay) {
  const std::string dir = Make(auth::Role::kNode, "1");
  const auto keyring = Keyring::Open(dir);
  ASSERT_TRUE(keyring.ok());
  // Between two steps of who exchanges them.
  for (const char* file : {kCertificateFile, kKeyFile}) fs::remove(dir + "/" + file);
  EXPECT_THAT((*keyring)->Refresh(), HasSubstr("not taken"));
  const std::string other = Make(auth::Role::kNode, "2");
  for (const char* file : {kCertificateFile, kKeyFile}) {
    fs::copy_file(other + "/" + file, dir + "/" + file);
  }
  EXPECT_THAT((*keyring)->Refresh(), HasSubstr("another node"));
  ASSERT_TRUE((*keyring)->current()->own());
  EXPECT_EQ((*keyring)->current()->own()->name, "1");
}

// Passed over, it would revoke nobody, and without a word.
/// A node is given the list of another authority.
class AnotherList : public CredentialsTest {
 protected:
  /// Why it is refused, with that file of the authority behind it.
  std::string WhyRefused(const std::string& cluster, const std::string& behind = "") {
    const std::string other = dir_ + "/other";
    const std::chrono::hours life(1);
    EXPECT_TRUE(MakeAuthority(other, cluster, life).ok());
    EXPECT_TRUE(MakeCertificate(other, other + "/eve", {.name = "eve"}, life).ok());
    EXPECT_TRUE(Revoke(other, other + "/eve").ok());
    const std::string dir = Make(auth::Role::kNode, "1");
    std::ofstream(dir + "/" + kRevokedFile)
        << ReadFile(other + "/" + kRevokedFile).value()
        << (behind.empty() ? "" : ReadFile(other + "/" + behind).value());
    return Credentials::Load(dir).status().message();
  }
};

TEST_F(AnotherList, ThatTheAuthorityHasNotSignedIsRefused) {
  EXPECT_THAT(WhyRefused("shop"), HasSubstr("not signed by an authority"));
}

// The run: who can change the list on its way to the nodes adds an authority of his own.
TEST_F(AnotherList, BringsNoAuthorityAlong) {
  EXPECT_THAT(WhyRefused("shop", kCaFile), HasSubstr("not signed by an authority"));
}

// The run: the nodes take it, and then find no list for anybody: each link and client is shut out.
TEST_F(AnotherList, OfAnotherClusterIsRefused) {
  EXPECT_THAT(WhyRefused("staging"), HasSubstr("no list in it is by an authority"));
}

TEST_F(CredentialsTest, NothingIsMadeTwice) {
  EXPECT_EQ(MakeAuthority(dir_, "shop", std::chrono::hours(1)).code(), Code::kConditionFailed);
  Make(auth::Role::kReadOnly, "ada");
  const Status again = MakeCertificate(dir_, dir_ + "/ada", {.name = "ada"}, std::chrono::hours(1));
  EXPECT_EQ(again.code(), Code::kConditionFailed);
}

}  // namespace
}  // namespace ringfort::tls
