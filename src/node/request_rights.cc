#include "node/request_rights.h"

#include <array>
#include <string_view>

#include "auth/rights.h"

namespace ringfort::node {
namespace {

using auth::Right;

std::string_view ShardKeyOf(const proto::Key& key) {
  return key.shard_key();
}
std::string_view ShardKeyOf(const proto::Operation& operation) {
  return operation.key().shard_key();
}
std::string_view ShardKeyOf(const wire::PointRequest& point) {
  return point.shard_key;
}

Status CheckKeys(const auth::Access& access, const auth::Identity& who, Right right,
                 const auto& keys) {
  for (const auto& key : keys) {
    const Status status = auth::CheckData(access, who, right, ShardKeyOf(key));
    if (!status.ok()) return status;
  }
  return auth::Check(access, who, right);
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
  if (Status status = auth::CheckTime(who, now); !status.ok()) return status;
  switch (request.body_case()) {
    case proto::Request::kGetMap: return auth::Check(access, who, Right::kFind);
    case proto::Request::kOpenSession:
    case proto::Request::kKeepSession: return auth::Check(access, who, Right::kWrite);
    case proto::Request::kGet: return CheckKeys(access, who, Right::kRead, request.get().keys());
    case proto::Request::kWrite:
      return CheckKeys(access, who, Right::kWrite, request.write().operations());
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

bool IsAllowed(const auth::Access& access, const auth::Identity& who,
               const wire::PointRequest& point, std::chrono::system_clock::time_point now) {
  const Right right = point.put ? Right::kWrite : Right::kRead;
  return auth::CheckTime(who, now).ok() && CheckKeys(access, who, right, std::array{point}).ok();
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
