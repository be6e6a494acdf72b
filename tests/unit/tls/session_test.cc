// A node's session against OpenSSL's own, which does what no client of ours does.
#include "tls/session.h"

#include <gmock/gmock.h>
#include <openssl/err.h>

#include <array>
#include <fstream>
#include <thread>

#include "tests/unit/tls/scratch.h"
#include "tls/files.h"

namespace ringfort::tls {
namespace {

using testing::HasSubstr;

constexpr std::size_t kKeyBytes = std::size_t{2} << 20;

class SessionTest : public WithAuthority {
 protected:
  /// Whether the node takes who has the files in `dir`.
  bool Connect(const std::string& dir) {
    node_.emplace(*Credentials::Load(node_dir_).value(), Session::Side::kAccepts, kKeyBytes);
    client_.reset(Credentials::Load(dir).value()->NewSession());
    SSL_set_bio(client_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_connect_state(client_.get());
    Session::Progress progress = Session::Progress::kNeedsMore;
    for (int flight = 0; flight < 2; ++flight) {
      SSL_do_handshake(client_.get());
      node_->Receive(Sent());
      progress = node_->Shake();
      std::string answer;
      node_->TakeOutgoing(&answer);
      BIO_write(SSL_get_rbio(client_.get()), answer.data(), static_cast<int>(answer.size()));
    }
    return progress == Session::Progress::kDone;
  }
  /// By the client, since the last call.
  std::string Sent() {
    BIO* const out = SSL_get_wbio(client_.get());
    std::string bytes(BIO_ctrl_pending(out), '\0');
    BIO_read(out, bytes.data(), static_cast<int>(bytes.size()));
    return bytes;
  }
  void Say(std::string_view text) {
    SSL_write(client_.get(), text.data(), static_cast<int>(text.size()));
  }
  void ChangeKey() {
    SSL_key_update(client_.get(), SSL_KEY_UPDATE_NOT_REQUESTED);
    SSL_do_handshake(client_.get());
  }
  /// What the node makes of these bytes.
  std::string Hear(const std::string& bytes) {
    node_->Receive(bytes);
    std::array<char, 64> room{};
    return {room.data(), node_->Read(room)};
  }

  const std::string node_dir_ = Make(auth::Role::kNode, "1");
  std::optional<Session> node_;
  std::unique_ptr<SSL, Freer<SSL_free>> client_;
};

// One read of them held a loop for 50 ms, and who sent them needed no certificate.
TEST_F(SessionTest, AFloodOfKeyUpdatesEndsIt) {
  ASSERT_TRUE(Connect(Make(auth::Role::kGuest, "ada")));
  ChangeKey();
  Say("one is fine");
  EXPECT_EQ(Hear(Sent()), "one is fine");
  for (int i = 0; i < 1000; ++i) ChangeKey();
  Say("never read");
  EXPECT_EQ(Hear(Sent()), "");
  EXPECT_THAT(node_->why(), HasSubstr("again and again"));
}

TEST_F(SessionTest, ChangesItsKeyBeforeItIsWornOut) {
  ASSERT_TRUE(Connect(Make(auth::Role::kGuest, "ada")));
  int changes = 0;
  SSL_set_msg_callback_arg(client_.get(), &changes);
  SSL_set_msg_callback(
      client_.get(), [](int, int, int type, const void* message, std::size_t, SSL*, void* count) {
        if (type == SSL3_RT_HANDSHAKE && *static_cast<const char*>(message) == SSL3_MT_KEY_UPDATE) {
          ++*static_cast<int*>(count);
        }
      });
  const std::string record(kKeyBytes / 256, 'x');
  for (int i = 0; i < 3 * 256 + 1; ++i) {
    std::string bytes;
    node_->Write(record);
    node_->TakeOutgoing(&bytes);
    BIO_write(SSL_get_rbio(client_.get()), bytes.data(), static_cast<int>(bytes.size()));
    bytes.resize(record.size());
    ASSERT_EQ(SSL_read(client_.get(), bytes.data(), static_cast<int>(bytes.size())), bytes.size());
    ASSERT_EQ(bytes, record);
  }
  EXPECT_EQ(changes, 3);
  Say("the other way");
  EXPECT_EQ(Hear(Sent()), "the other way");
}

TEST_F(SessionTest, AnErrorThatOthersLeftOnTheThreadIsNotItsOwn) {
  ASSERT_TRUE(Connect(Make(auth::Role::kGuest, "ada")));
  Say("in two parts");
  const std::string record = Sent();
  ERR_raise(ERR_LIB_USER, 1);
  EXPECT_EQ(Hear(record.substr(0, 10)), "");
  EXPECT_EQ(Hear(record.substr(10)), "in two parts");
  EXPECT_FALSE(node_->failed()) << node_->why();
  Say("forged");
  std::string forged = Sent();
  forged.back() ^= 1;
  EXPECT_EQ(Hear(forged), "");
  EXPECT_TRUE(node_->failed());
}

// After one revocation, everybody of the next authority was refused.
TEST_F(SessionTest, EachOfTwoAuthoritiesOfOneNameRevokesItsOwn) {
  const std::chrono::hours life(1);
  const auto append = [](const std::string& from, const std::string& to, const char* file) {
    std::ofstream(to + "/" + file, std::ios::app) << ReadFile(from + "/" + file).value();
  };
  const std::string next = dir_ + "/next";
  const std::string bob = next + "/bob";
  const std::string eve = next + "/eve";
  std::this_thread::sleep_for(std::chrono::milliseconds(1100));  // Certificates count seconds.
  ASSERT_TRUE(MakeAuthority(next, "shop", life).ok());
  for (const std::string& dir : {bob, eve}) {
    ASSERT_TRUE(MakeCertificate(next, dir, {.name = "new"}, life).ok());
    append(dir_, dir, kCaFile);
  }
  append(next, node_dir_, kCaFile);
  const std::string ada = Make(auth::Role::kGuest, "ada");
  const std::string left = Make(auth::Role::kGuest, "left");
  for (const auto& [authority, revoked] : {std::pair{dir_, left}, {next, eve}}) {
    ASSERT_TRUE(Revoke(authority, revoked).ok());
    append(authority, node_dir_, kRevokedFile);
    for (const std::string& good : {ada, bob}) {
      EXPECT_TRUE(Connect(good)) << good << ": " << node_->why();
      EXPECT_TRUE(node_->IsTakenBy(*Credentials::Load(node_dir_).value())) << good;
    }
    for (const std::string& bad : {left, revoked}) {
      EXPECT_FALSE(Connect(bad)) << bad;
      EXPECT_THAT(node_->why(), HasSubstr("revoked"));
    }
  }
  std::filesystem::remove(node_dir_ + "/" + kRevokedFile);
  append(next, node_dir_, kRevokedFile);
  EXPECT_FALSE(Connect(left)) << "a copy in place of an append must not let him in again";
}

}  // namespace
}  // namespace ringfort::tls
