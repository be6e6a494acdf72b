#include "tools/bench/ledger_audit.h"

#include <optional>
#include <set>
#include <utility>

namespace ringfort::bench {
namespace {

constexpr std::size_t kReadsAtOnce = 256;

void AuditOne(const LedgerKey& account, Result<Found> answer, LedgerAudit* audit) {
  std::optional<Found> found;
  if (answer.ok()) {
    found = std::move(answer).value();
  } else if (answer.status().code() != Code::kNotFound) {
    ++audit->unread;
    Count(&audit->errors, answer.status());
    return;
  }
  ++audit->checked;
  const Finding finding = Judge(account, found);
  if (finding != Finding::kRight) {
    audit->violations.push_back(account.key + ": " + std::string(FindingName(finding)));
  }
}

}  // namespace

LedgerAudit Audit(Client& client, const std::vector<LedgerKey>& accounts) {
  LedgerAudit audit;
  std::set<std::uint32_t> silent_shards;
  for (auto next = accounts.begin(); next != accounts.end();) {
    std::vector<const LedgerKey*> asked;
    std::vector<Key> keys;
    for (; next != accounts.end() && keys.size() < kReadsAtOnce; ++next) {
      if (silent_shards.contains(client.ShardOf(next->key))) {
        ++audit.unread;
        continue;
      }
      asked.push_back(&*next);
      keys.emplace_back(next->key);
    }
    if (keys.empty()) break;
    std::vector<Result<Found>> answers = client.MultiGet(keys);
    for (std::size_t i = 0; i < asked.size(); ++i) {
      const Code code = answers[i].status().code();
      if (code == Code::kDeadlineExceeded || code == Code::kUnavailable) {
        silent_shards.insert(client.ShardOf(asked[i]->key));
      }
      AuditOne(*asked[i], std::move(answers[i]), &audit);
    }
  }
  return audit;
}

}  // namespace ringfort::bench
