#include "tools/ctl/trust/certs.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <format>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "auth/identity.h"
#include "tls/authority.h"
#include "tls/credentials.h"
#include "tls/files.h"
#include "tls/tokens.h"
#include "tools/cli/errors.h"

namespace ringfort::ctl {
namespace {

namespace fs = std::filesystem;
using cli::Flag;
using cli::FlagKind;
using std::chrono::system_clock;

int Fail(const cli::CommandLine& line, Terminal& terminal, const Status& status) {
  return cli::Fail(terminal.err, line.command(), status);
}

std::chrono::hours LifeOf(const cli::CommandLine& line) {
  return std::chrono::days(static_cast<int>(line.Number("days")));
}

Flag Days(const std::string& days) {
  return {.name = "days",
          .kind = FlagKind::kNumber,
          .default_value = days,
          .help = "how long it is good",
          .min = 1,
          .max = 36'500};
}

Flag RoleFlag() {
  return {.name = "role",
          .kind = FlagKind::kChoice,
          .default_value = "readwrite",
          .help =
              "what its owner may do; each may what those before it may, but for metrics. guest: "
              "what ringfortctl auth grants",
          .choices = {"guest", "metrics", "readonly", "readwrite", "operator"}};
}

std::string TimeText(system_clock::time_point at) {
  if (at == system_clock::time_point::max()) return "never";
  return std::format("{:%F %R} UTC", at);
}

/// So that nodes know the issuers of tokens, whenever they were made. `only`: the one of that name.
Status CopyTokenKeys(const std::string& from, const std::string& to, const std::string& only = "") {
  std::error_code error;
  const fs::path keys = fs::path(from) / tls::kTokenKeysDir;
  if (!fs::exists(keys, error)) return Status::Ok();
  fs::create_directories(fs::path(to) / tls::kTokenKeysDir, error);
  for (const auto& key : fs::directory_iterator(keys, error)) {
    if (!only.empty() && key.path().stem() != only) continue;
    fs::copy_file(key.path(), fs::path(to) / tls::kTokenKeysDir / key.path().filename(),
                  fs::copy_options::overwrite_existing, error);
    if (error) break;
  }
  if (!error) return Status::Ok();
  return {Code::kIoError, "cannot copy the keys for tokens to " + to + ": " + error.message()};
}

/// A node without the list takes every certificate that was revoked.
Status CopyRevoked(const fs::path& from, const fs::path& to) {
  std::error_code error;
  if (fs::exists(from / tls::kRevokedFile, error)) {
    fs::copy_file(from / tls::kRevokedFile, to / tls::kRevokedFile,
                  fs::copy_options::overwrite_existing, error);
  }
  if (!error) return Status::Ok();
  return {Code::kIoError, "cannot write into " + to.string() + ": " + error.message()};
}

int RunInit(const cli::CommandLine& line, Terminal& terminal) {
  const std::string& dir = line.words()[0];
  const Status made = tls::MakeAuthority(dir, line.words()[1], LifeOf(line));
  if (!made.ok()) return Fail(line, terminal, made);
  terminal.out << "made the authority of cluster " << line.words()[1] << " in " << dir << "\n"
               << "keep " << dir << "/" << tls::kCaKeyFile
               << " safe: who has it can be anybody. Next: ringfortctl certs node " << dir
               << " 1\n";
  return cli::kDone;
}

int Make(const cli::CommandLine& line, Terminal& terminal, auth::Identity identity,
         const std::vector<std::string>& hosts = {}) {
  const std::string& authority = line.words()[0];
  const bool is_node = identity.role == auth::Role::kNode;
  const std::string own = is_node ? "node-" + identity.name : identity.name;
  const std::string dir = line.Has("out") ? line.Text("out") : authority + "/" + own;
  Status made = tls::MakeCertificate(authority, dir, std::move(identity), LifeOf(line), hosts);
  if (made.ok() && is_node) made = CopyTokenKeys(authority, dir);
  if (made.ok() && is_node) made = CopyRevoked(authority, dir);
  if (!made.ok()) return Fail(line, terminal, made);
  terminal.out << "made " << dir
               << (is_node ? ": start the node with --tls=" : ": give it as --tls=") << dir << "\n";
  return cli::kDone;
}

int RunNode(const cli::CommandLine& line, Terminal& terminal) {
  std::vector<std::string> hosts;
  std::istringstream given(line.Text("hosts"));
  for (std::string host; std::getline(given, host, ',');) hosts.push_back(host);
  return Make(line, terminal, {.role = auth::Role::kNode, .name = line.words()[1]}, hosts);
}

int RunClient(const cli::CommandLine& line, Terminal& terminal) {
  return Make(line, terminal,
              {.role = auth::ParseRole(line.Text("role")).value(), .name = line.words()[1]});
}

int RunRevoke(const cli::CommandLine& line, Terminal& terminal) {
  const std::string& authority = line.words()[0];
  const std::string& name = line.words()[1];
  const std::string beside = authority + "/" + name;
  const bool is_path = name.starts_with("./") || name.starts_with("../");
  std::error_code error;
  const std::string dir = !is_path && fs::exists(beside, error) ? beside : name;
  if (const Status revoked = tls::Revoke(authority, dir); !revoked.ok())
    return Fail(line, terminal, revoked);
  for (const auto& node : fs::directory_iterator(authority, error)) {
    if (!node.path().filename().string().starts_with("node-") || !node.is_directory()) continue;
    const Status copied = CopyRevoked(authority, node.path());
    if (!copied.ok()) return Fail(line, terminal, copied);
  }
  terminal.out << "revoked " << dir << "/" << tls::kCertificateFile
               << " and no other (if it was renewed, revoke the new one by its directory, too)\n"
               << "Nodes close its connections within seconds once " << authority << "/"
               << tls::kRevokedFile << " lies in their --tls directories; it does in " << authority
               << "/node-*\n";
  return cli::kDone;
}

int RunShow(const cli::CommandLine& line, Terminal& terminal) {
  const auto loaded = tls::Credentials::Load(line.words()[0]);
  if (!loaded.ok()) return Fail(line, terminal, loaded.status());
  const auto& own = (*loaded)->own();
  if (!own) {
    terminal.out << "an authority, and no certificate\n";
    return cli::kDone;
  }
  terminal.out << auth::UriOf(*own) << ", good until " << TimeText((*loaded)->expires_at()) << "\n";
  return cli::kDone;
}

int RunTokenKey(const cli::CommandLine& line, Terminal& terminal) {
  const std::string& dir = line.words()[0];
  const std::string& name = line.words()[1];
  Status made = tls::MakeTokenKey(dir, name);
  std::error_code error;
  for (const auto& beside : fs::directory_iterator(dir, error)) {
    const bool is_node = beside.path().filename().string().starts_with("node-");
    // Not the others: one may have been taken from the nodes because it is no secret any more.
    if (made.ok() && is_node && beside.is_directory()) {
      made = CopyTokenKeys(dir, beside.path(), name);
    }
  }
  if (!made.ok()) return Fail(line, terminal, made);
  terminal.out << "made " << dir << "/" << name << ".key, which signs tokens. Nodes need " << dir
               << "/" << tls::kTokenKeysDir << "/" << name << ".pem in the " << tls::kTokenKeysDir
               << " of their own directories; those in " << dir << "/node-* have it\n";
  return cli::kDone;
}

int RunMint(const cli::CommandLine& line, Terminal& terminal) {
  // Or a key that is not there would be told of as an authority that is not.
  if (const auto key = tls::ReadFile(line.words()[0]); !key.ok()) {
    return Fail(line, terminal, key.status());
  }
  Result<std::string> cluster = line.Text("cluster");
  if (!line.Has("cluster")) cluster = tls::ClusterOf(fs::absolute(line.words()[0]).parent_path());
  if (!cluster.ok()) {
    return Fail(line, terminal,
                {Code::kInvalidArgument,
                 "no authority lies beside the key, so the cluster is not known (give --cluster)"});
  }
  auth::Identity identity{.cluster = *cluster,
                          .role = auth::ParseRole(line.Text("role")).value(),
                          .name = line.words()[1],
                          .prefix = line.Text("prefix"),
                          .good_until = system_clock::now() + line.Lifetime("ttl")};
  if (!auth::IsName(identity.name) || !auth::IsName(identity.cluster)) {
    return Fail(line, terminal,
                {Code::kInvalidArgument,
                 "--cluster and NAME have 1 to 64 letters, digits, '.', '_' and '-'"});
  }
  const Result<std::string> token = tls::MintTokenBy(line.words()[0], identity);
  if (!token.ok()) return Fail(line, terminal, token.status());
  terminal.out << *token << "\n";
  return cli::kDone;
}

int RunTokenShow(const cli::CommandLine& line, Terminal& terminal) {
  Result<std::string> text = tls::ReadFile(line.words()[0]);
  if (!text.ok()) return Fail(line, terminal, text.status());
  text->erase(std::ranges::find(*text, '\n'), text->end());
  const Result<std::string> said = tls::DescribeToken(*text);
  if (!said.ok()) return Fail(line, terminal, said.status());
  terminal.out << *said;
  return cli::kDone;
}

}  // namespace

std::vector<CtlCommand> TrustCommands() {
  const Flag out = {.name = "out",
                    .help = "where; none: a directory of its name beside the authority",
                    .placeholder = "DIR"};
  const auto command = [](std::string name, std::string words, std::size_t count,
                          std::string summary, std::string details, std::vector<Flag> flags,
                          int (*run)(const cli::CommandLine&, Terminal&)) {
    return CtlCommand{{.name = std::move(name),
                       .words = std::move(words),
                       .words_min = count,
                       .words_max = count,
                       .summary = std::move(summary),
                       .details = std::move(details),
                       .flags = std::move(flags)},
                      nullptr,
                      run};
  };
  return {
      command(
          "certs init", "DIR CLUSTER", 2, "Makes an authority for the certificates of a cluster.",
          "CLUSTER is the name in the cluster's config. Own authorities do as well: a certificate"
          " names its owner by the URI spiffe://CLUSTER/ROLE/NAME.",
          {Days("3650")}, RunInit),
      command("certs node", "DIR ID", 2, "Makes a node's certificate, by the authority in DIR.",
              "To renew one, make it with --out, and move tls.key and tls.crt into the node's "
              "directory.",
              {out,
               Days("365"),
               {.name = "hosts",
                .help = "names and addresses at which browsers and Prometheus ask for its pages",
                .placeholder = "HOST,..."}},
              RunNode),
      command("certs client", "DIR NAME", 2,
              "Makes the certificate of a service or a person, by the authority in DIR.", "",
              {RoleFlag(), out, Days("365")}, RunClient),
      command("certs revoke", "DIR NAME", 2,
              "Takes a certificate back that the authority in DIR has made.",
              "NAME is its directory, beside the authority or elsewhere (./NAME). Only that "
              "certificate is revoked, not one that has renewed it.",
              {}, RunRevoke),
      command("certs show", "DIR", 1,
              "Says whose certificate lies in DIR, and until when it is good.", "", {}, RunShow),
      command("token key", "DIR NAME", 2, "Makes a key that signs tokens.", "", {}, RunTokenKey),
      command("token mint", "KEY_FILE NAME", 2, "Prints a token that says who its owner is.",
              "For who has no issuer of his own. It may be good for a part of the data only.",
              {{.name = "cluster",
                .help = "the cluster's name; none: that of the authority beside the key",
                .placeholder = "CLUSTER"},
               RoleFlag(),
               {.name = "prefix", .help = "only shard keys that begin so", .placeholder = "S"},
               {.name = "ttl",
                .kind = FlagKind::kLifetime,
                .default_value = "1h",
                .help = "how long it is good"}},
              RunMint),
      command("token show", "FILE", 1, "Prints what a token says; proves nothing.", "", {},
              RunTokenShow),
  };
}

}  // namespace ringfort::ctl
