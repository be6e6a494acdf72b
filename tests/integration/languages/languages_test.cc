// The C interface and the Python package, as programs of those languages, against real nodes.
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <string>
#include <vector>

#include "tests/integration/local_cluster.h"
#include "tls/authority.h"
#include "tls/files.h"

namespace ringfort::integration {
namespace {

void Succeeds(const std::vector<std::string>& command) {
  const ScratchDir dir;
  Process process(command, (dir.path() / "output").string());
  EXPECT_EQ(process.Wait(std::chrono::seconds(60)), 0) << process.Output();
}

class Languages : public testing::Test {
 protected:
  void SetUp() override {
    cluster_.StartAll();
    Client client = cluster_.Connect();
    ASSERT_TRUE(Eventually(std::chrono::seconds(20), [&] { return cluster_.Serves(client); }));
  }

  LocalCluster cluster_{3, 16};
};

/// One node, the certificate of a reader, and the token of a writer.
class LanguagesWithTls : public testing::Test {
 protected:
  void SetUp() override {
    constexpr std::chrono::hours kDay(24);
    const std::string certs = dir_.path() / "certs";
    const std::string node = certs + "/1";
    reader_ = certs + "/reader";
    ASSERT_TRUE(tls::MakeAuthority(certs, "test", kDay).ok());
    ASSERT_TRUE(tls::MakeTokenKey(certs, "issuer").ok());
    ASSERT_TRUE(
        tls::MakeCertificate(certs, node, {.role = auth::Role::kNode, .name = "1"}, kDay).ok());
    std::filesystem::copy(certs + "/" + tls::kTokenKeysDir, node + "/" + tls::kTokenKeysDir);
    const auth::Identity reader{.role = auth::Role::kReadOnly, .name = "reader"};
    ASSERT_TRUE(tls::MakeCertificate(certs, reader_, reader, kDay).ok());
    token_ =
        tls::MintTokenBy(certs + "/issuer.key",
                         {.cluster = "test",
                          .role = auth::Role::kReadWrite,
                          .name = "writer",
                          .good_until = std::chrono::system_clock::now() + std::chrono::minutes(5)})
            .value();
    cluster_.Start(1, {"--tls=" + node});
    const ClientOptions options{.seeds = {cluster_.address(1)}, .tls = reader_};
    ASSERT_TRUE(Eventually(std::chrono::seconds(20), [&] { return Client::Connect(options).ok(); }))
        << cluster_.Output(1);
  }

  const ScratchDir dir_;
  LocalCluster cluster_{1, 4};
  std::string reader_;
  std::string token_;
};

TEST_F(Languages, C) {
  Succeeds({C_CLIENT, cluster_.address(2)});
}

TEST_F(LanguagesWithTls, C) {
  Succeeds({C_CLIENT, cluster_.address(1), reader_, token_});
}

#ifdef PYTHON
constexpr const char* kPythonPath = "PYTHONPATH=" PYTHON_PACKAGE;

TEST_F(Languages, Python) {
  Succeeds({"/usr/bin/env", "RINGFORT_SEEDS=" + cluster_.address(3), kPythonPath, PYTHON,
            PYTHON_TEST, "ClientTest"});
}

TEST_F(LanguagesWithTls, Python) {
  Succeeds({"/usr/bin/env", "RINGFORT_SEEDS=" + cluster_.address(1), "RINGFORT_TLS=" + reader_,
            "RINGFORT_TOKEN=" + token_, kPythonPath, PYTHON, PYTHON_TEST, "TlsTest"});
}
#endif

}  // namespace
}  // namespace ringfort::integration
