#include "node/request_rights.h"

#include <array>
#include <string_view>

#include "auth/rights.h"

namespace ringfort::node {
namespace {

using auth::Right;

Status CheckWrite(const auth::Access& access, const auth::Identity& who,
                  const proto::Write& write) {
  for (const proto::Operation& operation : write.operations()) {
    const Status status = auth::CheckData(access, who, Right::kWrite, operation.key().shard_key());
    if (!status.ok()) return status;
  }
  return auth::Check(access, who, Right::kWrite);
}

std::string_view ShardKeyOf(const proto::Key& key) {
  return key.shard_key();
}
std::string_view ShardKeyOf(const wire::PointGet& get) {
  return get.shard_key;
}

Status CheckGet(const auth::Access& access, const auth::Identity& who, const auto& keys) {
  for (const auto& key : keys) {
    const Status status = auth::CheckData(access, who, Right::kRead, ShardKeyOf(key));
    if (!status.ok()) return status;
  }
  return auth::Check(access, who, Right::kRead);
}

/// What holds for every request.
Status CheckCaller(const auth::Identity& who, std::chrono::system_clock::time_point now) {
  if (who.good_until > now) return Status::Ok();
  return {Code::kUnauthenticated, "the time of " + who.name + "'s token is over (show another)"};
}

/// A node says only of itself that it is there.
Status CheckMeta(const auth::Access& access, const auth::Identity& who,
                 const proto::MetaRequest& meta) {
  if (meta.has_get_state()) return auth::Check(access, who, Right::kStatus);
  if (meta.has_join() && who.node() != NodeId() && who.node() != NodeId(meta.join().node())) {
    return {Code::kPermissionDenied, "a node can join only as itself"};
  }
  return auth::Check(access, who, Right::kOperate);
}

}  // namespace

Status CheckRights(const auth::Access& access, const auth::Identity& who,
                   const proto::Request& request, std::chrono::system_clock::time_point now) {
  if (Status status = CheckCaller(who, now); !status.ok()) return status;
  switch (request.body_case()) {
    case proto::Request::kGetMap: return auth::Check(access, who, Right::kFind);
    case proto::Request::kOpenSession:
    case proto::Request::kKeepSession: return auth::Check(access, who, Right::kWrite);
    case proto::Request::kGet: return CheckGet(access, who, request.get().keys());
    case proto::Request::kWrite: return CheckWrite(access, who, request.write());
    case proto::Request::kScan: {
      // All keys of a shard are there for who may use every key.
      const proto::Scan& scan = request.scan();
      return auth::CheckData(access, who, Right::kRead, scan.whole_shard() ? "" : scan.shard_key());
    }
    case proto::Request::kGetNodeStatus:
      return auth::Check(access, who,
                         request.get_node_status().hot_keys() ? Right::kOperate : Right::kStatus);
    case proto::Request::kMeta: return CheckMeta(access, who, request.meta());
    default: return auth::Check(access, who, Right::kOperate);
  }
}

bool IsAllowed(const auth::Access& access, const auth::Identity& who, const wire::PointGet& get,
               std::chrono::system_clock::time_point now) {
  return CheckCaller(who, now).ok() && CheckGet(access, who, std::array{get}).ok();
}

Status CheckGrantsAreFresh(const auth::Identity* who, MonotonicTime meta_heard_at,
                           MonotonicTime now) {
  constexpr Duration kUnheardMax = std::chrono::seconds(10);
  if (who == nullptr || who->role == auth::Role::kNode || meta_heard_at >= now - kUnheardMax) {
    return Status::Ok();
  }
  return {
      Code::kUnavailable,
      "this node has not heard the meta group in the last 10 s, so it does not know who may change "
      "the cluster (bring the meta group back first, or ask with a node's own certificate)"};
}

}  // namespace ringfort::node
