#include "tools/bench/ledger_command.h"

#include <algorithm>
#include <atomic>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <random>
#include <thread>
#include <utility>
#include <vector>

#include "tools/bench/ledger.h"
#include "tools/bench/ledger_audit.h"
#include "tools/bench/ledger_writer.h"
#include "tools/cli/cluster_flags.h"
#include "tools/cli/errors.h"
#include "tools/cli/interrupt.h"
#include "tools/cli/numbers.h"

namespace ringfort::bench {
namespace {

constexpr std::size_t kViolationsShown = 20;

/// What has been counted so far, over writing and checking.
struct Account {
  std::vector<LedgerKey> keys;
  std::uint64_t acked = 0;
  std::uint64_t unknown = 0;
  std::uint64_t refused = 0;
  std::uint64_t checked = 0;
  /// Keys whose final read failed: nothing is known of them.
  std::uint64_t unread = 0;
  ErrorCounts errors;
  std::vector<std::string> violations;
};

std::string RandomName() {
  std::random_device device;
  return std::to_string((std::uint64_t{device()} << 32) | device());
}

Status Write(const cli::CommandLine& line, Account* account) {
  const std::string run = "ledger/" + RandomName() + "/";
  std::vector<std::unique_ptr<LedgerWriter>> writers;
  for (std::uint64_t i = 0; i < line.Number("clients"); ++i) {
    Result<Client> client = Client::Connect(cli::OptionsOf(line));
    if (!client.ok()) return client.status();
    writers.push_back(std::make_unique<LedgerWriter>(
        std::move(client).value(), run + std::to_string(i) + "/", line.Number("seed") + i));
  }
  const cli::Interrupt interrupt;
  std::atomic<bool> stop = false;
  std::vector<std::thread> threads;
  for (const auto& writer : writers) {
    threads.emplace_back([&writer, &stop] {
      while (!stop) writer->Run(std::chrono::steady_clock::now() + std::chrono::milliseconds(10));
    });
  }
  interrupt.Wait(line.Duration("seconds"));
  stop = true;
  for (std::thread& thread : threads) thread.join();
  for (const auto& writer : writers) {
    account->keys.insert(account->keys.end(), writer->accounts().begin(), writer->accounts().end());
    account->acked += writer->acked();
    account->unknown += writer->unknown();
    account->refused += writer->refused();
    for (const auto& [kind, count] : writer->errors()) account->errors[kind] += count;
    account->violations.insert(account->violations.end(), writer->violations().begin(),
                               writer->violations().end());
  }
  return Status::Ok();
}

/// Reads every key and judges it.
void Check(Client& client, Account* account) {
  const LedgerAudit audit = Audit(client, account->keys);
  account->checked = audit.checked;
  account->unread = audit.unread;
  for (const auto& [kind, count] : audit.errors) account->errors[kind] += count;
  account->violations.insert(account->violations.end(), audit.violations.begin(),
                             audit.violations.end());
}

void PrintJson(const Account& account) {
  nlohmann::ordered_json json = {{"keys", account.keys.size()},
                                 {"acknowledged", account.acked},
                                 {"unknown", account.unknown},
                                 {"refused", account.refused},
                                 {"checked", account.checked},
                                 {"unread", account.unread},
                                 {"errors", nlohmann::ordered_json::object()},
                                 {"violations", account.violations}};
  for (const auto& [kind, count] : account.errors) json["errors"][kind] = count;
  std::cout << json.dump(2) << "\n";
}

void PrintText(const Account& account) {
  std::cout << cli::CountText(account.keys.size()) << " keys; writes acknowledged "
            << cli::CountText(account.acked) << ", unknown " << cli::CountText(account.unknown)
            << ", refused " << cli::CountText(account.refused) << "; keys checked "
            << cli::CountText(account.checked) << ", not readable "
            << cli::CountText(account.unread) << "\nerrors: " << ErrorText(account.errors)
            << "\nviolations: " << account.violations.size() << "\n";
}

int End(const cli::CommandLine& line, const Account& account) {
  if (line.Text("format") == "json") {
    PrintJson(account);
  } else {
    PrintText(account);
  }
  for (std::size_t i = 0; i < std::min(account.violations.size(), kViolationsShown); ++i) {
    std::cerr << account.violations[i] << "\n";
  }
  if (!account.violations.empty()) {
    return cli::Fail(
        std::cerr, line.command(),
        {Code::kCorruption, std::to_string(account.violations.size()) +
                                " promises are broken (a bug in Ringfort: keep the nodes'"
                                " data and logs, and report it)"});
  }
  if (std::ranges::none_of(account.keys, [](const LedgerKey& key) { return key.acked > 0; })) {
    return cli::Fail(std::cerr, line.command(),
                     {Code::kUnavailable,
                      "no write was acknowledged, so nothing is shown (look at ringfortctl status,"
                      " then run ledger again)"});
  }
  if (account.unread == 0) return cli::kDone;
  return cli::Fail(
      std::cerr, line.command(),
      {Code::kUnavailable, std::to_string(account.unread) +
                               " keys could not be read: " + ErrorText(account.errors) +
                               " (look at ringfortctl status,"
                               " then run ledger-check again)"});
}

}  // namespace

int RunLedger(const cli::CommandLine& line) {
  Account account;
  if (Status status = Write(line, &account); !status.ok()) {
    return cli::Fail(std::cerr, "ledger", status);
  }
  // Whatever fails from here on, what was seen is told.
  int code = cli::kDone;
  if (line.Has("file")) {
    const Status written = WriteLedger(line.Text("file"), account.keys);
    if (!written.ok()) code = cli::Fail(std::cerr, "ledger", written);
  }
  if (line.Switch("final-check")) {
    if (Result<Client> client = Client::Connect(cli::OptionsOf(line)); client.ok()) {
      Check(*client, &account);
    } else {
      code = cli::Fail(std::cerr, "ledger: final check", client.status());
    }
  }
  const int verdict = End(line, account);
  return verdict == cli::kDone ? code : verdict;
}

int RunLedgerCheck(const cli::CommandLine& line) {
  Account account;
  Result<std::vector<LedgerKey>> keys = ReadLedger(line.Text("file"));
  if (!keys.ok()) return cli::Fail(std::cerr, "ledger-check", keys.status());
  account.keys = std::move(keys).value();
  Result<Client> client = Client::Connect(cli::OptionsOf(line));
  if (!client.ok()) return cli::Fail(std::cerr, "ledger-check", client.status());
  Check(*client, &account);
  return End(line, account);
}

}  // namespace ringfort::bench
