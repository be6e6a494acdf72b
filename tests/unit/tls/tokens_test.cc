#include "tls/tokens.h"

#include <gmock/gmock.h>
#include <openssl/pem.h>

#include "tests/unit/tls/scratch.h"
#include "tls/files.h"

namespace ringfort::tls {
namespace {

using std::chrono::system_clock;
using testing::HasSubstr;

class TokensTest : public WithAuthority {
 protected:
  TokensTest() { EXPECT_TRUE(MakeTokenKey(dir_, "issuer").ok()); }

  static auth::Identity Ada() {
    return {.cluster = "shop",
            .role = auth::Role::kReadWrite,
            .name = "ada",
            .prefix = "user:7/",
            .good_until = system_clock::now() + std::chrono::hours(1)};
  }
  std::string Mint(const auth::Identity& identity) {
    return MintTokenBy(dir_ + "/issuer.key", identity).value();
  }
  Result<auth::Identity> Judge(std::string_view token, std::chrono::hours later = {}) {
    const auto keys = TokenKeys::Load(dir_ + "/" + kTokenKeysDir);
    EXPECT_TRUE(keys.ok()) << keys.status().ToString();
    return keys->Judge(token, "shop", system_clock::now() + later);
  }
  void ExpectRefused(std::string_view token, const std::string& why) {
    const auto judged = Judge(token);
    EXPECT_EQ(judged.status().code(), Code::kUnauthenticated);
    EXPECT_THAT(judged.status().message(), HasSubstr(why));
  }
};

/// For forged ones.
std::string Base64(std::string_view text) {
  constexpr std::string_view kDigits =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string encoded;
  for (std::size_t i = 0; i < text.size() * 8; i += 6) {
    int digit = 0;
    for (std::size_t bit = i; bit < i + 6; ++bit) {
      const bool set = bit / 8 < text.size() && ((text[bit / 8] >> (7 - bit % 8)) & 1) != 0;
      digit = 2 * digit + (set ? 1 : 0);
    }
    encoded += kDigits[static_cast<std::size_t>(digit)];
  }
  return encoded;
}

TEST_F(TokensTest, AreNotMintedForOtherKeysThanWereAskedFor) {
  auth::Identity ada = Ada();
  ada.prefix = std::string("\0\xc3\xbf", 3);
  EXPECT_EQ(Judge(Mint(ada))->prefix, ada.prefix);
  ada.role = auth::Role::kOperator;
  EXPECT_EQ(MintTokenBy(dir_ + "/issuer.key", ada).status().code(), Code::kInvalidArgument);
  ada = Ada();
  ada.prefix = "a\xff";
  EXPECT_EQ(MintTokenBy(dir_ + "/issuer.key", ada).status().code(), Code::kInvalidArgument);
}

TEST_F(TokensTest, SayWhoTheirOwnerIs) {
  const auto judged = Judge(Mint(Ada()));
  ASSERT_TRUE(judged.ok()) << judged.status().ToString();
  EXPECT_EQ(judged->name, "ada");
  EXPECT_EQ(judged->role, auth::Role::kReadWrite);
  EXPECT_EQ(judged->prefix, "user:7/");
  EXPECT_THAT(DescribeToken(Mint(Ada())).value(), HasSubstr("\"aud\":\"shop\""));
}

TEST_F(TokensTest, EndAndBelongToOneCluster) {
  EXPECT_TRUE(Judge(Mint(Ada())).ok());
  EXPECT_THAT(Judge(Mint(Ada()), std::chrono::hours(2)).status().message(), HasSubstr("exp"));
  auth::Identity elsewhere = Ada();
  elsewhere.cluster = "other";
  ExpectRefused(Mint(elsewhere), "aud");
  auth::Identity node = Ada();
  node.role = auth::Role::kNode;
  ExpectRefused(Mint(node), "role");
}

TEST_F(TokensTest, ForgedOnesAreRefused) {
  const std::string good = Mint(Ada());
  const std::string claims = good.substr(good.find('.'), good.rfind('.') - good.find('.'));
  ExpectRefused(Base64(R"({"alg":"none","kid":"issuer"})") + claims + ".", "signature");
  ExpectRefused(Base64(R"({"alg":"HS256","kid":"issuer"})") + claims + good.substr(good.rfind('.')),
                "signature");
  ExpectRefused(Base64(R"({"alg":"EdDSA","kid":"nobody"})") + claims + good.substr(good.rfind('.')),
                "kid");
  const std::string more =
      Base64(R"({"aud":"shop","sub":"ada","role":"operator","exp":99999999999})");
  ExpectRefused(good.substr(0, good.find('.') + 1) + more + good.substr(good.rfind('.')),
                "signature");
  for (const char* text : {"", ".", "..", "a.b", "a.b.c", "a.b.c.d", "\xff.\xff.\xff"}) {
    ExpectRefused(text, "JSON Web Token");
  }
  ExpectRefused(std::string(100'000, 'a'), "JSON Web Token");
  std::string changed = good;
  changed[good.find('.') + 5] ^= 1;
  ExpectRefused(changed, "");
}

TEST_F(TokensTest, OfAnotherKeyWithTheSameNameAreRefused) {
  ASSERT_TRUE(MakeTokenKey(dir_ + "/forger", "issuer").ok());
  ExpectRefused(MintTokenBy(dir_ + "/forger/issuer.key", Ada()).value(), "signature");
}

// With claims that only other issuers make.
/// As another issuer makes them.
class TokensWithClaims : public TokensTest {
 protected:
  /// For ada, and good for three hours.
  std::string With(const std::string& claims) {
    const std::string text =
        Base64(R"({"alg":"EdDSA","kid":"issuer"})") + "." +
        Base64(R"({"aud":["shop"],"sub":"ada","exp":)" + InHours(3) + "," + claims + "}");
    const std::unique_ptr<BIO, Freer<BIO_free_all>> file(
        BIO_new_file((dir_ + "/issuer.key").c_str(), "r"));
    const Key key(PEM_read_bio_PrivateKey(file.get(), nullptr, nullptr, nullptr));
    const std::unique_ptr<EVP_MD_CTX, Freer<EVP_MD_CTX_free>> signer(EVP_MD_CTX_new());
    std::string signature(64, '\0');
    std::size_t size = signature.size();
    EXPECT_EQ(EVP_DigestSignInit(signer.get(), nullptr, nullptr, nullptr, key.get()), 1);
    EXPECT_EQ(
        EVP_DigestSign(signer.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                       reinterpret_cast<const unsigned char*>(text.data()), text.size()),
        1);
    return text + "." + Base64(signature);
  }
  static std::string InHours(int hours) {
    return std::to_string(system_clock::to_time_t(system_clock::now() + std::chrono::hours(hours)));
  }
};

TEST_F(TokensWithClaims, BeginWhenTheySayAndNameGroups) {
  const std::string token = With(R"("groups":["billing",7,"no name"],"nbf":)" + InHours(1));
  ExpectRefused(token, "nbf");
  EXPECT_THAT(Judge(token, std::chrono::hours(2))->groups, testing::ElementsAre("@billing"));
}

// The run: contractors may only read. That is the 33rd group of a token whose role may write.
TEST_F(TokensWithClaims, HaveNoRoleWhereGroupsAreLeftOut) {
  std::string groups = R"("groups":["g1")";
  for (int i = 2; i <= 32; ++i) groups += ",\"g" + std::to_string(i) + "\"";
  const std::string role = R"("role":"readwrite",)";
  EXPECT_EQ(Judge(With(role + groups + "]"))->groups.size(), 32U);
  groups += R"(,"contractors"])";
  ExpectRefused(With(role + groups), "more than 32 `groups`");
  EXPECT_EQ(Judge(With(groups))->groups.size(), 32U);
}

// RFC 8037, appendix A.4: signed by the key of appendix A.2.
TEST_F(TokensTest, AreSignedAsTheStandardSays) {
  ASSERT_TRUE(WriteNewFile(dir_ + "/" + kTokenKeysDir + "/rfc.pem",
                           "-----BEGIN PUBLIC KEY-----\n"
                           "MCowBQYDK2VwAyEA11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo=\n"
                           "-----END PUBLIC KEY-----\n",
                           false)
                  .ok());
  const auto keys = TokenKeys::Load(dir_ + "/" + kTokenKeysDir);
  ASSERT_TRUE(keys.ok()) << keys.status().ToString();
  EXPECT_TRUE(keys->Verifies("rfc", "eyJhbGciOiJFZERTQSJ9.RXhhbXBsZSBvZiBFZDI1NTE5IHNpZ25pbmc",
                             "hgyY0il_MGCjP0JzlnLWG1PPOt7-09PGcvMg3AIbQR6dWbhijcNR4ki4iylGjg5BhVsPt"
                             "9g7sVvpAr_MuM0KAg"));
}

// RFC 7515, appendix A.3 (ES256) and A.2 (RS256).
TEST_F(TokensTest, ByCurvesAndByRsa) {
  ASSERT_TRUE(WriteNewFile(dir_ + "/" + kTokenKeysDir + "/rs.pem",
                           "-----BEGIN PUBLIC KEY-----\n"
                           "MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEAofgWCuLjybRlzo0tZWJj\n"
                           "NiuSfb4p4fAkd/wWJcyQoTbji9k0l8W26mPddxHmfHQp+Vaw+4qPCJrcS2mJPMEz\n"
                           "P1Pt0Bm4d4QlL+yRT+SFd2lZS+pCgNMsD1W/YpRPEwOWvG6b32690r2jZ47soMZo\n"
                           "9wGzjb/7OMg0LOL+bSf63kpaSHSXndS5z5rexMdbBYUsLA9e+KXBdQOS+UTo7WTB\n"
                           "EMa2R2CapHg665xsmtdVMTBQY4uDZlxvb3qCo5ZwKh9kG4LT6/I5IhlJH7aGhyxX\n"
                           "FvUK+DWNmoudF8NAco9/h9iaGNj8q2ethFkMLs91kzk2PAcDTW9gb54h4FRWyuXp\n"
                           "oQIDAQAB\n"
                           "-----END PUBLIC KEY-----\n",
                           false)
                  .ok());
  ASSERT_TRUE(WriteNewFile(dir_ + "/" + kTokenKeysDir + "/es.pem",
                           "-----BEGIN PUBLIC KEY-----\n"
                           "MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEf83OJ3D2xF1Bg8vub9tLe1gHMzV7\n"
                           "6e8Tus9uPHvRVEXH8UTNG72bfocs3+257rn0s2ldbqkLJK2KRiMohYjlrQ==\n"
                           "-----END PUBLIC KEY-----\n",
                           false)
                  .ok());
  const auto keys = TokenKeys::Load(dir_ + "/" + kTokenKeysDir);
  ASSERT_TRUE(keys.ok()) << keys.status().ToString();
  const std::string_view text =
      "eyJhbGciOiJFUzI1NiJ9."
      "eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNv"
      "bS9pc19yb290Ijp0cnVlfQ";
  const std::string_view signature =
      "DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQxfKTUJqPP3-Kg6NU1Q";
  EXPECT_TRUE(keys->Verifies("es", text, signature));
  EXPECT_FALSE(keys->Verifies("es", text.substr(1), signature));
  const std::string_view by_rsa =
      "cC4hiUPoj9Eetdgtv3hF80EGrhuB__dzERat0XF9g2VtQgr9PJbu3XOiZj5RZmh7AAuHIm4Bh-0Qc_lF5YKt_O"
      "8W2Fp5jujGbds9uJdbF9CUAr7t1dnZcAcQjbKBYNX4BAynRFdiuB--f_nZLgrnbyTyWzO75vRK5h6xBArLIARN"
      "PvkSjtQBMHlb1L07Qe7K0GarZRmB_eSN9383LcOLn6_dO--xi12jzDwusC-eOkHWEsqtFZESc6BfI7noOPqvhJ"
      "1phCnvWh6IeYI2w9QOYEUipUTI8np6LbgGY9Fs98rqVt5AXLIhWkWywlVmtVrBp0igcN_IoypGlUPQGe77Rw";
  EXPECT_TRUE(keys->Verifies("rs", Base64(R"({"alg":"RS256"})").append(text.substr(text.find('.'))),
                             by_rsa));
  EXPECT_FALSE(keys->Verifies("rs", text, by_rsa));
}

}  // namespace
}  // namespace ringfort::tls
