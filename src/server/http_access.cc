#include "server/http_access.h"

#include <chrono>
#include <optional>

#include "net/address.h"
#include "net/asio.h"

namespace ringfort::server {
namespace {

/// Whether a browser that was sent here by a name could have been led there: whoever owns a name
/// can have it lead to this machine, and his pages then count as this server's (DNS rebinding).
bool IsNamedByAddress(const std::string& host) {
  const Result<net::Address> address = net::ParseAddress(!host.contains(':') ? host + ":80" : host);
  if (!address.ok()) return host.empty();
  net::ErrorCode no_address;
  net::asio::ip::make_address(address->host, no_address);
  return !no_address || address->host == "localhost";
}

}  // namespace

Result<std::string> HttpAccess::Check(const net::HttpRequest& request, auth::Right right) const {
  if (request.is_post && !request.is_marked) {
    return Status(Code::kPermissionDenied, std::string("changes need the header ") +
                                               net::kPageMark +
                                               ", which pages of other sites "
                                               "cannot send (set it to 1)");
  }
  // To look at /debug is work for the node, and may begin some.
  if (right == auth::Right::kOperate && request.is_foreign) {
    return Status(Code::kPermissionDenied,
                  "a page of another site asks for this (open it by its address)");
  }
  const auto now = std::chrono::system_clock::now();
  std::optional<auth::Identity> who = request.shown;
  if (!request.token.empty() && rules_.keyring != nullptr) {
    Result<auth::Identity> judged =
        rules_.keyring->current()->token_keys().Judge(request.token, rules_.cluster_name(), now);
    if (!judged.ok()) return judged.status();
    who = *std::move(judged);
  }
  if (who) {
    if (who->cluster != rules_.cluster_name()) {
      return Status(Code::kUnauthenticated,
                    "the certificate is for cluster '" + who->cluster + "'");
    }
    if (const Status good = auth::CheckTime(*who, now); !good.ok()) return good;
    if (const Status may = rules_.check(*who, right); !may.ok()) return may;
    if (request.is_post && right == auth::Right::kOperate && rules_.check_fresh) {
      if (const Status fresh = rules_.check_fresh(*who); !fresh.ok()) return fresh;
    }
    return who->name;
  }
  const bool changes = right == auth::Right::kOperate;
  if (rules_.keyring != nullptr && (changes || !rules_.is_local)) {
    return Status(Code::kUnauthenticated,
                  std::string("this needs a client's certificate or a token of ") +
                      (changes ? "an operator" : "who may see how nodes are") +
                      " (Authorization: Bearer TOKEN; ringfortctl help token mint)");
  }
  if (!rules_.is_local && changes) {
    return Status(Code::kPermissionDenied,
                  "without certificates this is only for the node's own machine (--http_listen at "
                  "127.0.0.1, or --tls)");
  }
  const bool is_for_programs = right == auth::Right::kStatus && request.path == "/metrics";
  if (rules_.is_local && !is_for_programs && !IsNamedByAddress(request.host)) {
    return Status(Code::kPermissionDenied,
                  "ask for this by address, as http://127.0.0.1, not by a name");
  }
  return std::string();
}

net::HttpAnswer Refusal(const Status& why) {
  const unsigned status = why.code() == Code::kUnauthenticated    ? 401
                          : why.code() == Code::kPermissionDenied ? 403
                          : why.code() == Code::kUnavailable      ? 503
                                                                  : 400;
  return {.status = status, .body = why.message() + "\n"};
}

}  // namespace ringfort::server
