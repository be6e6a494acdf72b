#include "tools/ctl/trust/access.h"

#include <optional>
#include <string>
#include <utility>

#include "ringfort/admin.h"
#include "tools/cli/cluster_flags.h"
#include "tools/cli/errors.h"
#include "tools/ctl/output/cluster_text.h"
#include "tools/ctl/output/json_bytes.h"
#include "tools/ctl/output/plan_output.h"
#include "tools/ctl/output/text_table.h"

namespace ringfort::ctl {
namespace {

using cli::Flag;

Json AccessJson(const AccessView& access) {
  Json grants = Json::array();
  for (const GranteeView& grantee : access.grantees) {
    for (const GrantView& grant : grantee.grants) {
      Json one = {{"name", grantee.name}, {"role", grant.role}};
      PutBytes(&one, "prefix", grant.prefix);
      grants.push_back(std::move(one));
    }
  }
  return {{"grants", std::move(grants)}, {"default", access.only_granted ? "guest" : "certified"}};
}

void PrintText(const AccessView& access, Terminal& terminal) {
  if (!access.grantees.empty()) {
    TextTable table({"NAME", "ROLE", "SHARD KEYS"});
    for (const GranteeView& grantee : access.grantees) {
      for (const GrantView& grant : grantee.grants) {
        table.Add({grantee.name, grant.role,
                   grant.prefix.empty() ? "all" : cli::Printable(grant.prefix) + "..."});
      }
    }
    table.Print(terminal.out);
  }
  terminal.out << (access.grantees.empty() ? "everybody" : "everybody else")
               << (access.only_granted ? ": guest, whatever a certificate or token says\n"
                                       : ": as the certificate or token says\n");
}

int Finish(const cli::CommandLine& line, Terminal& terminal, const Result<AccessView>& access) {
  if (line.Text("format") == "json") {
    terminal.out << Dumped(AccessJson(*access));
    return cli::kDone;
  }
  PrintText(*access, terminal);
  if (cli::OptionsOf(line).tls.empty()) {
    terminal.err << "note: this holds for who comes with --tls; without it nodes know nobody's "
                    "name, and a node that lets such clients in lets them do everything\n";
  }
  return cli::kDone;
}

std::optional<std::string> PrefixOf(const cli::CommandLine& line) {
  return line.Has("prefix") ? std::optional(line.Text("prefix")) : std::nullopt;
}

int Change(const cli::CommandLine& line, Client& client, Terminal& terminal,
           const AccessChange& change) {
  Result<AccessView> access = client.ChangeAccess(change);
  // An earlier try has revoked it, or it never was: it is gone either way.
  if (access.status().code() == Code::kNotFound && access.status().effect() == Effect::kUnknown) {
    access = client.Access();
    if (!access.ok())
      return FailWait(terminal, "it is revoked; to list what is left", access.status());
  }
  if (!access.ok()) return FailChange(terminal, line.command(), access.status());
  return Finish(line, terminal, access);
}

int RunList(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  const Result<AccessView> access = client.Access();
  if (!access.ok()) return cli::Fail(terminal.err, line.command(), access.status());
  return Finish(line, terminal, access);
}

int RunGrant(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  return Change(line, client, terminal,
                {.kind = AccessChange::Kind::kGrant,
                 .name = line.words()[0],
                 .role = line.words()[1],
                 .prefix = PrefixOf(line)});
}

int RunRevoke(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  return Change(
      line, client, terminal,
      {.kind = AccessChange::Kind::kRevoke, .name = line.words()[0], .prefix = PrefixOf(line)});
}

int RunDefault(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  const std::string& word = line.words()[0];
  if (word != "guest" && word != "certified") {
    return cli::FailUsage(terminal.err, {Code::kInvalidArgument,
                                         "auth default: '" + word + "' (give guest or certified)"});
  }
  return Change(line, client, terminal,
                {.kind = word == "guest" ? AccessChange::Kind::kOnlyGranted
                                         : AccessChange::Kind::kAsCertified});
}

}  // namespace

std::vector<CtlCommand> AccessCommands() {
  const Flag prefix = {
      .name = "prefix", .help = "only for shard keys that begin so", .placeholder = "S"};
  return {
      {{.name = "auth list", .summary = "Lists what the cluster grants to names."}, RunList},
      {{.name = "auth grant",
        .words = "NAME ROLE",
        .words_min = 2,
        .words_max = 2,
        .summary = "Grants a role to a name, within a second and on all nodes.",
        .details =
            "NAME is that in a certificate or token, or @GROUP for who has the group in his token."
            " ROLE is guest, metrics, readonly, readwrite or operator. What is granted to a name"
            " replaces the role in its certificate: guest takes everything away.",
        .flags = {prefix}},
       RunGrant},
      {{.name = "auth revoke",
        .words = "NAME",
        .words_min = 1,
        .words_max = 1,
        .summary = "Takes back what was granted to a name.",
        .details = "Its certificate or token counts again, unless the default is guest.",
        .flags = {prefix}},
       RunRevoke},
      {{.name = "auth default",
        .words = "guest|certified",
        .words_min = 1,
        .words_max = 1,
        .summary = "Says what they are to whom nothing is granted.",
        .details = "certified: what their certificate or token says. guest: nobody has a right that"
                   " is not granted to him; refused while no name is an operator. A node's own"
                   " certificate opens everything in any case."},
       RunDefault},
  };
}

}  // namespace ringfort::ctl
