#include "tools/dashboard/dashboard.h"

#include <algorithm>
#include <charconv>
#include <random>
#include <utility>

#include "server/http_access.h"
#include "tools/cli/json_text.h"
#include "tools/dashboard/actions.h"
#include "tools/dashboard/cluster_json.h"
#include "tools/dashboard/page.h"

namespace ringfort::dashboard {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kFresh{900};
constexpr milliseconds kAnswerMax{700};
constexpr std::chrono::seconds kActionMax{10};
/// How old the whole may be, and how old while something is wrong or moves.
constexpr std::chrono::seconds kWholeMax{60};
constexpr std::chrono::seconds kRestlessMax{2};
/// After so long without anybody who looks, the connections to the nodes are closed.
constexpr std::chrono::seconds kIdleMax{60};
constexpr std::uint32_t kPoints = 360;
constexpr std::uint32_t kEvents = 30;
constexpr std::uint32_t kBusiest = 48;

std::string Failed(const Status& why) {
  return cli::JsonText({{"error", why.message()}, {"unknown", why.effect() == Effect::kUnknown}}) +
         "\n";
}

/// Of "after=17"; 0 where it says nothing.
std::uint64_t RevisionIn(const std::string& query) {
  constexpr std::string_view kName = "after=";
  std::uint64_t revision = 0;
  if (query.starts_with(kName)) {
    std::from_chars(query.data() + kName.size(), query.data() + query.size(), revision);
  }
  return revision;
}

/// What a glance and a whole look have in common.
std::string SignatureOf(const std::vector<survey::NodeReport>& reports) {
  std::string signature;
  for (const survey::NodeReport& report : reports) {
    signature += std::to_string(report.node.id) + ":";
    if (report.status) {
      signature += std::to_string(report.status->replicas_digest) + "," +
                   std::to_string(static_cast<int>(report.status->disk_room)) + "," +
                   report.status->waiting_for;
    }
    signature += ";";
  }
  return signature;
}

}  // namespace

Dashboard::Dashboard(ClientOptions options, bool with_keys)
    : options_([&options] {
        options.timeout = kAnswerMax;
        options.who = "dashboard";
        return std::move(options);
      }()),
      with_keys_(with_keys),
      // A page may still have one of the process before. JavaScript counts exactly up to 2^53.
      revision_(std::uint64_t{std::random_device()()} << 20),
      worker_([this] { Work(); }) {}

Dashboard::~Dashboard() {
  {
    const std::lock_guard lock(mutex_);
    stops_ = true;
    asked_.notify_one();
  }
  worker_.join();
}

bool Dashboard::Answer(const net::HttpRequest& request, const server::Access& access,
                       const net::HttpServer::Reply& reply) {
  if (request.path == "/" && !request.is_post) {
    reply({.content_type = "text/html; charset=utf-8", .body = kPage});
    return true;
  }
  const bool acts = request.path == "/action";
  if (!acts && request.path != "/status.json") return false;
  if (acts && !request.is_post) {
    reply({.status = 405, .body = "orders come by POST\n"});
    return true;
  }
  Result<std::string> who = access(acts ? auth::Right::kOperate : auth::Right::kStatus);
  if (!who.ok()) {
    reply(server::Refusal(who.status()));
    return true;
  }
  // Who needs no name here is on this machine, or the cluster has no rights.
  const bool sees_all = who->empty() || access(auth::Right::kOperate).ok();
  const std::lock_guard lock(mutex_);
  waiting_.push_back({reply, RevisionIn(request.query), sees_all, acts ? request.body : "",
                      who->empty() ? "somebody at a node's page" : *std::move(who)});
  asked_.notify_one();
  return true;
}

void Dashboard::Work() {
  std::unique_lock lock(mutex_);
  while (!stops_) {
    const auto wanted = [this] { return stops_ || !waiting_.empty(); };
    if (!asked_.wait_for(lock, kIdleMax, wanted)) {
      lock.unlock();
      client_.reset();
      lock.lock();
      asked_.wait(lock, wanted);
    }
    if (stops_) break;
    // One at a time: each may take seconds, and a stop waits for it.
    const Asked asked = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    if (!asked.order.empty()) {
      asked.reply(Act(asked));
    } else {
      asked.reply({.content_type = "application/json", .body = Look(asked)});
    }
    lock.lock();
  }
  waiting_.clear();
}

net::HttpAnswer Dashboard::Act(const Asked& asked) {
  ClientOptions options = options_;
  options.who = asked.who;
  options.timeout =
      std::chrono::floor<std::chrono::milliseconds>(asked.at + kActionMax - Clock::now());
  // The page has stopped waiting for it, and somebody may have decided otherwise since.
  Result<Client> client =
      options.timeout.count() > 0
          ? Client::Connect(std::move(options))
          : Status(Code::kDeadlineExceeded,
                   "the order has waited too long behind others (give it again)");
  const Result<std::string> done =
      client.ok() ? RunAction(*client, asked.order) : Result<std::string>(client.status());
  whole_at_ = {};  // It shows what was done.
  if (done.ok())
    return {.content_type = "application/json", .body = cli::JsonText({{"text", *done}})};
  return {.status = 409, .content_type = "application/json", .body = Failed(done.status())};
}

std::string Dashboard::Look(const Asked& asked) {
  const std::uint64_t revision = asked.revision;
  const Clock::time_point now = Clock::now();
  const bool has_all = revision == revision_;
  const auto age = now - whole_at_;
  if (!client_ || age > kWholeMax || (is_restless_ && age > kRestlessMax) ||
      (!has_all && age > kFresh)) {
    if (const Status taken = TakeWhole(); !taken.ok()) return Failed(taken);
  } else if (now - glance_at_ > kFresh && age > kFresh && Glance()) {
    if (const Status taken = TakeWhole(); !taken.ok()) return Failed(taken);
  }
  if (revision == revision_) return glance_;
  return asked.sees_all ? whole_ : whole_for_status_;
}

Status Dashboard::Connect() {
  if (client_) return {};
  Result<Client> client = Client::Connect(options_);
  if (!client.ok()) return client.status();
  client_ = *std::move(client);
  return {};
}

bool Dashboard::Glance() {
  const std::vector<survey::NodeReport> reports =
      survey::Ask(*client_, nodes_, {.timeout = kAnswerMax, .load_points = 1, .busiest = kBusiest});
  glance_at_ = Clock::now();
  if (SignatureOf(reports) != signature_) return true;
  cli::Json json = GlanceJson(reports, kBusiest);
  json["revision"] = revision_;
  glance_ = cli::JsonText(json) + "\n";
  return false;
}

Status Dashboard::TakeWhole() {
  if (Status connected = Connect(); !connected.ok()) return connected;
  Result<ClusterView> map = client_->Map();
  if (!map.ok()) {
    client_.reset();  // It may be elsewhere.
    return map.status();
  }
  nodes_ = map->nodes;
  std::vector<survey::NodeReport> reports = survey::Ask(
      *client_, nodes_, {.timeout = kAnswerMax, .hot_keys = with_keys_, .load_points = kPoints});
  signature_ = SignatureOf(reports);
  ctl::Evidence evidence{survey::SumUp(*std::move(map), std::move(reports)),
                         client_->ClusterState(), known_map_version_};
  if (evidence.state.ok()) known_map_version_ = evidence.state->map_version;
  const auto events = client_->Events({.limit = kEvents});
  cli::Json json =
      ClusterJson(evidence, events.ok() ? *events : std::vector<EventView>(), with_keys_);
  const auto matters = [](const cli::Json& finding) { return finding["severity"] != "note"; };
  is_restless_ = !json["moves"].empty() ||
                 std::any_of(json["findings"].begin(), json["findings"].end(), matters);
  json["revision"] = ++revision_;
  whole_ = cli::JsonText(json) + "\n";
  json["events"] = cli::Json::array();
  for (cli::Json& shard : json["shards"]) shard.erase("hot");
  whole_for_status_ = cli::JsonText(json) + "\n";
  glance_ =
      cli::JsonText(
          {{"revision", revision_}, {"nodes", cli::Json::array()}, {"busy", cli::Json::array()}}) +
      "\n";
  whole_at_ = glance_at_ = Clock::now();
  return {};
}

}  // namespace ringfort::dashboard
