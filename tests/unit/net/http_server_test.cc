// The small HTTP server, with clients that behave and with others.
#include "net/http_server.h"

#include <gtest/gtest.h>

#include <array>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "net/http_post.h"
#include "tests/unit/net/loopback.h"
#include "tests/unit/tls/scratch.h"
#include "tls/files.h"
#include "tls/session.h"

namespace ringfort::net {
namespace {

class HttpServerTest : public testing::Test {
 protected:
  void SetUp() override {
    auto server = HttpServer::Open(
        "127.0.0.1:0", [this](const HttpRequest& request, HttpServer::Reply reply) {
          if (request.path == "/later") return waiting_.Put(std::move(reply));
          reply({.body = request.path + "|" + request.query +
                         (request.is_post ? "|" + request.body : "") + "\n"});
        });
    ASSERT_TRUE(server.ok()) << server.status().ToString();
    server_ = *std::move(server);
  }
  void TearDown() override {
    while (!waiting_.empty()) waiting_.Next();
    server_.reset();
  }

  std::string Ask(const std::string& request) {
    RawSocket socket(server_->port());
    socket.Write(request);
    return socket.ReadToEnd();
  }
  std::string Get(const std::string& target) {
    return Ask("GET " + target + " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  }
  static bool Says(const std::string& answer, const std::string& status, const std::string& end) {
    return answer.starts_with("HTTP/1.1 " + status + " ") && answer.ends_with("\r\n\r\n" + end);
  }

  Mailbox<HttpServer::Reply> waiting_;
  std::unique_ptr<HttpServer> server_;
};

TEST_F(HttpServerTest, AnswersGet) {
  const std::string answer = Get("/metrics?shards=1");
  EXPECT_TRUE(Says(answer, "200", "/metrics|shards=1\n")) << answer;
  EXPECT_NE(answer.find("Content-Type: text/plain"), std::string::npos) << answer;
  EXPECT_TRUE(Says(Get("/"), "200", "/|\n"));
}

TEST_F(HttpServerTest, KeepsAConnectionForTheNextRequest) {
  const std::string twice =
      Ask("GET /1 HTTP/1.1\r\nHost: x\r\n\r\n"
          "GET /2 HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  EXPECT_NE(twice.find("/1|\nHTTP/1.1 200 OK"), std::string::npos) << twice;
  EXPECT_TRUE(twice.ends_with("/2|\n")) << twice;
}

TEST_F(HttpServerTest, HeadHasNoBody) {
  const std::string answer = Ask("HEAD /a HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  EXPECT_TRUE(Says(answer, "200", "")) << answer;
  EXPECT_NE(answer.find("Content-Length: 4"), std::string::npos) << answer;
}

TEST_F(HttpServerTest, RefusesTheRest) {
  EXPECT_TRUE(Says(Ask("DELETE / HTTP/1.1\r\nConnection: close\r\n\r\n"), "405",
                   "only GET and POST are answered here\n"));
  EXPECT_TRUE(Ask("RGFT\1\2\3\r\n\r\n").starts_with("HTTP/1.1 400 "));
  EXPECT_TRUE(
      Ask("GET /" + std::string(10'000, 'a') + " HTTP/1.1\r\n\r\n").starts_with("HTTP/1.1 400 "));
  EXPECT_TRUE(Ask("POST / HTTP/1.1\r\nContent-Length: 99999\r\n\r\n" + std::string(99999, 'x'))
                  .starts_with("HTTP/1.1 400 "));
}

// Beast's limit for the header does not hold for trailers, and it throws at a field of 64 KiB.
TEST_F(HttpServerTest, RefusesALongTrailerAndTakesTheLongestChunk) {
  const std::string head =
      "POST /a HTTP/1.1\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n";
  EXPECT_TRUE(
      Ask(head + "0\r\nA: " + std::string(66'000, 'a') + "\r\n\r\n").starts_with("HTTP/1.1 400 "));
  const std::string body(HttpServer::kBodyBytesMax, 'b');
  EXPECT_TRUE(Says(Ask(head + "10000\r\n" + body + "\r\n0\r\n\r\n"), "200", "/a||" + body + "\n"));
}

// Beast's limit does not count the fields that it has taken, and it takes them where a read ends
// just behind one.
TEST_F(HttpServerTest, RefusesAHeaderOfTooManyFields) {
  for (const std::string path : {"/", "/a", "/ab", "/abc"}) {
    std::string request = "GET " + path + " HTTP/1.0\r\n";
    for (int i = 0; i < 10'000; ++i) request += "a:\r\n";
    EXPECT_TRUE(Ask(request + "\r\n").starts_with("HTTP/1.1 400 ")) << path;
  }
}

TEST_F(HttpServerTest, TakesWhatIsPosted) {
  EXPECT_TRUE(Says(Ask("POST /a HTTP/1.1\r\nConnection: close\r\nContent-Length: 5\r\n\r\norder"),
                   "200", "/a||order\n"));
  // By the client that sends traces.
  EventLoop loop;
  const auto post = [&](const std::string& url) {
    std::promise<Status> done;
    HttpPost(&loop, *ParseHttpUrl(url, "/x"), "text/plain", "body", std::chrono::seconds(5),
             [&done](Status status) { done.set_value(std::move(status)); });
    return done.get_future().get();
  };
  const std::string here = "http://127.0.0.1:" + std::to_string(server_->port());
  EXPECT_TRUE(post(here).ok());
  const Status refused = post("http://127.0.0.1:1/");
  EXPECT_EQ(refused.code(), Code::kUnavailable) << refused.ToString();
  for (const char* wrong : {"", "https://a:1", "http://a", "http://a:b/"}) {
    EXPECT_FALSE(ParseHttpUrl(wrong, "/x").ok()) << wrong;
  }
}

TEST_F(HttpServerTest, OneWhoWaitsHoldsUpNobody) {
  RawSocket slow(server_->port());
  slow.Write("GET /later HTTP/1.1\r\nConnection: close\r\n\r\n");
  RawSocket silent(server_->port());
  silent.Write("GET /");
  const auto reply = waiting_.Next();
  EXPECT_TRUE(Says(Get("/b"), "200", "/b|\n"));
  (*reply)({.status = 503, .body = "late\n"});
  EXPECT_TRUE(Says(slow.ReadToEnd(), "503", "late\n"));
}

TEST_F(HttpServerTest, TakesNoMoreThanItMayAndWhoHasMostGivesWay) {
  RawSocket first(server_->port());
  std::vector<std::unique_ptr<RawSocket>> idle;
  for (std::size_t i = 0; i < HttpServer::kConnectionsMax + 5; ++i) {
    idle.push_back(std::make_unique<RawSocket>(server_->port(), "127.0.0.2"));
  }
  EXPECT_TRUE(Says(Get("/c"), "200", "/c|\n"));
  EXPECT_FALSE(idle[5]->IsOpen());
  EXPECT_TRUE(idle.back()->IsOpen());
  EXPECT_TRUE(first.IsOpen());
}

class HttpsTest : public tls::WithAuthority {};

TEST_F(HttpsTest, WhoSpeaksPlainlyIsToldHowToAsk) {
  auto keyring = tls::Keyring::Open(Make(auth::Role::kNode, "1"));
  ASSERT_TRUE(keyring.ok()) << keyring.status().ToString();
  Mailbox<std::string> asked;
  auto server = HttpServer::Open(
      "127.0.0.1:0",
      [&asked](const HttpRequest& request, const HttpServer::Reply& reply) {
        asked.Put(request.shown ? request.shown->name : "nobody");
        reply({.body = "hello\n"});
      },
      *keyring);
  ASSERT_TRUE(server.ok()) << server.status().ToString();
  RawSocket plain((*server)->port());
  plain.Write("GET / HTTP/1.1\r\nConnection: close\r\n\r\n");
  EXPECT_NE(plain.ReadToEnd().find("this port speaks HTTPS"), std::string::npos);

  RawSocket socket((*server)->port());
  auto client = tls::Keyring::Open(Make(auth::Role::kOperator, "ada"));
  tls::Session session(*(*client)->current(), tls::Session::Side::kDials);
  std::string bytes;
  while (session.Shake() == tls::Session::Progress::kNeedsMore) {
    session.TakeOutgoing(&bytes);
    socket.Write(bytes);
    bytes = socket.ReadBytes();
    ASSERT_FALSE(bytes.empty()) << "it has closed";
    session.Receive(bytes);
  }
  const auto get = [&] {
    session.Write("GET / HTTP/1.1\r\n\r\n");
    session.TakeOutgoing(&bytes);
    socket.Write(bytes);
    std::string answer;
    while (!answer.contains("hello") && !answer.contains("any more")) {
      session.Receive(socket.ReadBytes());
      std::array<char, 4096> room{};
      answer.append(room.data(), session.Read(room));
    }
    return answer;
  };
  EXPECT_TRUE(get().starts_with("HTTP/1.1 200 "));
  EXPECT_EQ(*asked.Next(), "ada");

  // A connection that is kept does not outlast a revocation.
  ASSERT_TRUE(tls::Revoke(dir_, dir_ + "/ada").ok());
  std::filesystem::copy(dir_ + "/" + tls::kRevokedFile, dir_ + "/1");
  ASSERT_NE((*keyring)->Refresh(), "");
  EXPECT_TRUE(get().starts_with("HTTP/1.1 401 "));
}

TEST_F(HttpServerTest, RepeatsATask) {
  const auto runs = std::make_shared<Mailbox<bool>>();
  server_->Repeat(std::chrono::milliseconds(1), [runs] { runs->Put(true); });
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(runs->Next());
}

TEST_F(HttpServerTest, SaysThatItStops) {
  server_->TakeNoMore();
  EXPECT_TRUE(Says(Get("/"), "503", "the node is stopping (ask another)\n"));
}

}  // namespace
}  // namespace ringfort::net
