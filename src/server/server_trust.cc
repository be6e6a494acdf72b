// What a node proves to others, and what it does for one who proves nothing.
#include <unistd.h>

#include <glog/logging.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <utility>

#include "net/listen.h"
#include "server/server.h"

namespace ringfort::server {
namespace {

constexpr Duration kFilesPause = std::chrono::seconds(5);

// Keys, the keys of sessions and clients' tokens lie anywhere in the heap, so all memory is left
// out (core(5)). A limit on the size would not hold where dumps go to a program.
void KeepMemoryOutOfCoreDumps() {
  if (std::ofstream("/proc/self/coredump_filter") << "0" << std::flush) return;
  LOG(WARNING) << "a core dump of this node would hold its keys: /proc/self/coredump_filter cannot "
                  "be written (switch core dumps off)";
}

}  // namespace

Status Server::OpenTrust() {
  if (!flags_.tls.empty() || !flags_.cluster_secret.empty()) KeepMemoryOutOfCoreDumps();
  trust_.plain_clients = flags_.plain_clients;
  trust_.unproved_peers = flags_.unproved_peers;
  if (!flags_.cluster_secret.empty()) {
    auto secret = tls::Secret::Load(flags_.cluster_secret);
    if (!secret.ok())
      return {secret.status().code(), "--cluster_secret: " + secret.status().message()};
    trust_.secret = std::make_shared<const tls::Secret>(*std::move(secret));
  }
  if (flags_.tls.empty()) return Status::Ok();
  auto keyring = tls::Keyring::Open(flags_.tls);
  if (!keyring.ok()) return {keyring.status().code(), "--tls: " + keyring.status().message()};
  const auto& own = (*keyring)->current()->own();
  if (!own || own->node() != flags_.node) {
    return {Code::kInvalidArgument,
            "--tls=" + flags_.tls + ": the certificate there is " +
                (own ? "that of " + auth::UriOf(*own) : std::string("missing")) +
                " (make this node's with ringfortctl certs node)"};
  }
  trust_.keyring = *std::move(keyring);
  rechecked_ = trust_.keyring->current();
  return Status::Ok();
}

Status Server::CheckNoDowngrade(auth::Protection of_cluster) const {
  if (trust_.protection() >= of_cluster || flags_.unproved_peers || flags_.insecure) {
    return Status::Ok();
  }
  const std::string flag =
      of_cluster == auth::Protection::kTls ? "--tls=DIR and no secret" : "--cluster_secret=FILE";
  return {Code::kInvalidArgument, "the nodes of this cluster prove who they are by " +
                                      std::string(auth::ProtectionName(of_cluster)) +
                                      ", and this one would ask for less (start it with " + flag +
                                      "; or with --insecure, if less is meant)"};
}

Status Server::CheckProtection() {
  const Result<bool> local = net::IsLocalOnly(listen_);
  if (!local.ok()) return local.status();
  if (!*local && ::geteuid() == 0) {
    LOG(WARNING) << "the node runs as root, and needs no privilege (give it a user of its own)";
  }
  is_open_ = !*local && trust_.keyring == nullptr;  // A secret keeps out no client.
  std::string what;
  if (is_open_) {
    what = "whoever reaches " + listen_ + " could read and change everything there";
  } else if (trust_.keyring == nullptr && !http_listen_.empty()) {
    // An address that is none is named when the pages are opened.
    const Result<bool> local_pages = net::IsLocalOnly(http_listen_);
    has_open_pages_ = local_pages.ok() && !*local_pages;
    if (has_open_pages_) what = "whoever reaches " + http_listen_ + " could see how the cluster is";
  }
  if (what.empty()) {
    if (flags_.insecure)
      LOG(WARNING) << "--insecure: this node would also start without protection (leave it out)";
    return Status::Ok();
  }
  what +=
      " (give the node a certificate: ringfortctl certs init, then --tls=DIR; or only --insecure, "
      "where nobody else can reach it)";
  const proto::Identity& identity = dir_->identity();
  const bool was_made_before = identity.has_record() && !identity.protected_by_default();
  if (!flags_.insecure && trust_.secret == nullptr && !was_made_before) {
    return {Code::kInvalidArgument, what};
  }
  LOG(WARNING) << what;
  return Status::Ok();
}

void Server::WatchCredentials() {
  if (trust_.keyring == nullptr) return;
  credentials_ = std::make_unique<Chore>(kFilesPause, loops_.front().get(), pool_.get(),
                                         [this] { ReloadCredentials(); });
  credentials_->Start();
}

void Server::ReloadCredentials() {
  const std::lock_guard lock(reloading_);
  const std::string news = trust_.keyring->Refresh();
  // A dial may have come upon the new files first.
  const std::string trouble = trust_.keyring->trouble();
  if (std::exchange(said_trouble_, trouble) != trouble && !trouble.empty()) LOG(WARNING) << trouble;
  if (!news.empty() && trouble.empty()) LOG(INFO) << news;
  const std::shared_ptr<const tls::Credentials> current = trust_.keyring->current();
  if (std::exchange(rechecked_, current) == current) return;
  listener_->Recheck(current);
  links_->Recheck(current);
}

void Server::AddTrustHooks(net::ListenerHooks* hooks) {
  hooks->trust = trust_;
  hooks->on_token = [this](const std::string& what) { node_->NoteToken(what); };
  hooks->on_untrusted = [this](const std::string& remote) {
    node_->NoteDenial({Code::kUnauthenticated, remote + " did not prove who it is"});
  };
  hooks->is_operator = [this](const auth::Identity& who) {
    return node_->Check(who, auth::Right::kOperate).ok();
  };
}

void Server::AddTrustCounters(std::vector<std::pair<std::string, std::uint64_t>>* counters) const {
  counters->emplace_back("closed_untrusted", listener_->counters().closed_untrusted.load());
  counters->emplace_back("unprotected", is_open_ ? 1 : 0);
  counters->emplace_back("pages_unprotected", has_open_pages_ ? 1 : 0);
  counters->emplace_back("insecure_flag", flags_.insecure ? 1 : 0);
  const bool half = trust_.also_plain() && (trust_.keyring != nullptr || trust_.secret != nullptr);
  counters->emplace_back("half_protected", half ? 1 : 0);
  if (trust_.keyring == nullptr) return;
  counters->emplace_back("tls_files_refused", trust_.keyring->trouble().empty() ? 0 : 1);
  const std::shared_ptr<const tls::Credentials> current = trust_.keyring->current();
  counters->emplace_back("revoked_digest", current->revoked_digest());
  counters->emplace_back("token_keys_digest", current->token_keys().digest());
  const auto left = current->expires_at() - std::chrono::system_clock::now();
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(left).count();
  counters->emplace_back("certificate_expires_in_s",
                         static_cast<std::uint64_t>(std::max<std::int64_t>(seconds, 0)));
}

}  // namespace ringfort::server
