#include "wire/raft_codec.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "features/features.h"
#include "raft/members.h"
#include "wire/id_codec.h"

namespace ringfort::wire {
namespace {

Status BadMembers(std::string what) {
  return {Code::kCorruption, "a list of members " + std::move(what) +
                                 "; the replica that holds it must be rebuilt from its peers"};
}

void EncodeList(const std::vector<raft::Member>& list,
                google::protobuf::RepeatedPtrField<proto::Member>* out) {
  out->Reserve(static_cast<int>(list.size()));
  for (const raft::Member& member : list) EncodeMember(member, out->Add());
}

Status DecodeList(const google::protobuf::RepeatedPtrField<proto::Member>& in,
                  std::vector<raft::Member>* out) {
  out->reserve(static_cast<std::size_t>(in.size()));
  for (const proto::Member& from : in) {
    Result<raft::Member> member = DecodeMember(from);
    if (!member.ok()) return member.status();
    const bool twice = std::any_of(out->begin(), out->end(),
                                   [&](const raft::Member& m) { return m.id == member->id; });
    if (twice) return BadMembers("has a replica id twice");
    out->push_back(*std::move(member));
  }
  return Status::Ok();
}

/// A member may be in `voters` and `outgoing` at once, but then it is the same member.
Status CheckOneMemberAnId(const raft::Members& members) {
  std::vector<raft::Member> all = members.voters;
  all.append_range(members.outgoing);
  all.append_range(members.learners);
  std::sort(all.begin(), all.end(),
            [](const raft::Member& a, const raft::Member& b) { return a.id < b.id; });
  for (std::size_t i = 1; i < all.size(); ++i) {
    if (all[i].id == all[i - 1].id && all[i] != all[i - 1]) {
      return BadMembers("has one replica id for two members");
    }
  }
  return Status::Ok();
}

}  // namespace

void EncodeMember(const raft::Member& member, proto::Member* out) {
  out->set_replica(member.id.value());
  out->set_node(member.node.value());
  out->set_incarnation(EncodeId(member.incarnation));
  out->set_promote(member.promote);
}

Result<raft::Member> DecodeMember(const proto::Member& in) {
  if (in.replica() == 0 || in.node() == 0)
    return BadMembers("has one without a replica id or node");
  Result<Incarnation> incarnation = DecodeId<Incarnation>(in.incarnation(), "an incarnation");
  if (!incarnation.ok()) return incarnation.status();
  return raft::Member{ReplicaId(in.replica()), NodeId(in.node()), *incarnation, in.promote()};
}

void EncodeMembers(const raft::Members& members, proto::Members* out) {
  out->Clear();
  EncodeList(members.voters, out->mutable_voters());
  EncodeList(members.outgoing, out->mutable_outgoing());
  EncodeList(members.learners, out->mutable_learners());
  out->set_newest_id(members.newest_id.value());
  out->set_index(members.index.value());
  out->set_format(static_cast<std::uint32_t>(members.format));
  out->set_epoch(members.epoch);
}

Result<raft::Members> DecodeMembers(const proto::Members& in) {
  raft::Members members;
  if (in.voters().empty()) return BadMembers("has no voter");
  if (Status s = DecodeList(in.voters(), &members.voters); !s.ok()) return s;
  if (Status s = DecodeList(in.outgoing(), &members.outgoing); !s.ok()) return s;
  if (Status s = DecodeList(in.learners(), &members.learners); !s.ok()) return s;
  if (Status s = CheckOneMemberAnId(members); !s.ok()) return s;
  members.newest_id = ReplicaId(in.newest_id());
  members.index = LogIndex(in.index());
  if (in.format() > static_cast<std::uint32_t>(raft::MembersFormat::kNumbered)) {
    return features::UnknownFormat("a list of members, of format " + std::to_string(in.format()) +
                                   ",");
  }
  members.format = static_cast<raft::MembersFormat>(in.format());
  members.epoch = in.epoch();
  if (members.epoch != 0 && members.format == raft::MembersFormat::kPlain) {
    return BadMembers("has an epoch, which its format does not know");
  }
  return members;
}

}  // namespace ringfort::wire
