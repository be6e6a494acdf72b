#include "tls/secret.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "tests/unit/tls/scratch.h"
#include "tls/files.h"

namespace ringfort::tls {
namespace {

class SecretTest : public WithAuthority {
 protected:
  Result<Secret> SecretOf(const std::string& bytes) {
    const std::string path = dir_ + "/secret-" + std::to_string(++number_);
    EXPECT_TRUE(WriteNewFile(path, bytes, true).ok());
    return Secret::Load(path);
  }
  int number_ = 0;
};

TEST_F(SecretTest, AProofIsForOneSideAndOneConversation) {
  const Secret secret = *SecretOf(std::string(32, 's'));
  const std::string proof = secret.Prove("dialer", "hello and nonces");
  EXPECT_TRUE(secret.IsProof(proof, "dialer", "hello and nonces"));
  EXPECT_FALSE(secret.IsProof(proof, "acceptor", "hello and nonces")) << "reflected";
  EXPECT_FALSE(secret.IsProof(proof, "dialer", "hello and other nonces")) << "replayed";
  EXPECT_FALSE(secret.IsProof("", "dialer", "hello and nonces"));
  EXPECT_FALSE(SecretOf(std::string(32, 't'))->IsProof(proof, "dialer", "hello and nonces"));
}

TEST_F(SecretTest, AShortOneIsRefused) {
  EXPECT_EQ(SecretOf("secret").status().code(), Code::kInvalidArgument);
}

TEST_F(SecretTest, AMissingOneSaysWhereToGetIt) {
  EXPECT_TRUE(Secret::Load(dir_ + "/none").status().message().contains("from another node"));
}

TEST_F(SecretTest, NoncesDiffer) {
  EXPECT_NE(DrawNonce(), DrawNonce());
}

}  // namespace
}  // namespace ringfort::tls
