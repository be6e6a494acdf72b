#include "tests/golden/samples.h"

#include <utility>

#include "raft/members.h"
#include "replica/sessions.h"
#include "replica/write_hash.h"
#include "ringfort/client.pb.h"
#include "ringfort/disk.pb.h"
#include "ringfort/meta.pb.h"
#include "ringfort/peer.pb.h"
#include "storage/encoding.h"
#include "wal/format.h"
#include "wal/synced_note.h"
#include "wire/frame.h"

namespace ringfort::golden {
namespace {

const std::string kId(16, '\x07');

Status Differs() {
  return {Code::kInternal, "what was read encodes to other bytes"};
}

Status Same(std::string_view a, std::string_view b) {
  return a == b ? Status() : Differs();
}

// Messages of protobuf.

template <typename Message>
Status CheckMessage(std::string_view bytes) {
  Message message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return {Code::kCorruption, "it cannot be parsed"};
  }
  return Same(message.SerializeAsString(), bytes);
}

template <typename Message>
void Add(std::vector<Sample>* out, std::string name, const Message& message) {
  out->push_back({std::move(name), message.SerializeAsString(), CheckMessage<Message>});
}

proto::Member SomeMember(std::uint32_t id) {
  proto::Member member;
  member.set_replica(id);
  member.set_node(id + 10);
  member.set_incarnation(kId);
  member.set_promote(id == 3);
  return member;
}

proto::Members SomeMembers() {
  proto::Members members;
  *members.add_voters() = SomeMember(1);
  *members.add_outgoing() = SomeMember(2);
  *members.add_learners() = SomeMember(3);
  members.set_newest_id(9);
  members.set_index(17);
  return members;
}

proto::MapNode SomeNode() {
  proto::MapNode node;
  node.set_id(3);
  node.set_address("host:7101");
  node.set_zone("zone");
  node.set_weight(2);
  node.set_state(proto::DRAINING);
  node.set_incarnation(kId);
  node.set_lost(true);
  node.set_removing(true);
  return node;
}

proto::MapShard SomeShard() {
  proto::MapShard shard;
  shard.add_replicas(1);
  shard.add_replicas(2);
  shard.set_primary_hint(2);
  shard.add_moving_to(3);
  shard.set_move_cause(proto::REPAIR);
  return shard;
}

proto::ClusterMap SomeMap() {
  proto::ClusterMap map;
  map.set_version(5);
  map.set_cluster_name("cluster");
  map.set_cluster_id(kId);
  *map.add_nodes() = SomeNode();
  *map.add_shards() = SomeShard();
  *map.mutable_meta() = SomeShard();
  map.set_replicas(3);
  return map;
}

proto::BootstrapRecord SomeRecord() {
  proto::BootstrapRecord record;
  record.set_cluster_id(kId);
  record.set_cluster_name("cluster");
  proto::RecordNode* node = record.add_nodes();
  node->set_node(1);
  node->set_incarnation(kId);
  node->set_address("host:7101");
  node->set_zone("zone");
  node->set_weight(1);
  *record.add_shards()->add_members() = SomeMember(1);
  record.set_longest_promise_ms(200);
  record.set_replicas(3);
  *record.mutable_meta()->add_members() = SomeMember(2);
  return record;
}

proto::Write SomeWrite() {
  proto::Write write;
  write.set_session(12);
  write.set_sequence(3);
  write.set_first_unanswered(2);
  proto::Operation* put = write.add_operations();
  put->mutable_key()->set_shard_key("shard key");
  put->mutable_key()->set_sort_key("sort key");
  put->set_value(std::string("\x00\xffvalue", 7));
  put->mutable_condition()->set_kind(proto::Condition::IF_VERSION);
  put->mutable_condition()->set_version(8);
  proto::Operation* remove = write.add_operations();
  remove->set_kind(proto::Operation::DELETE);
  remove->mutable_key()->set_shard_key("shard key");
  return write;
}

void AddDisk(std::vector<Sample>* out) {
  proto::Command command;
  command.set_session_time_us(77);
  *command.mutable_write() = SomeWrite();
  Add(out, "command/write", command);
  command.mutable_open_session();
  Add(out, "command/open_session", command);
  command.mutable_keep_session()->set_session(12);
  command.mutable_keep_session()->set_first_unanswered(4);
  Add(out, "command/keep_session", command);
  command.mutable_verify();
  Add(out, "command/verify", command);

  proto::Identity identity;
  identity.set_node(2);
  identity.set_incarnation(kId);
  identity.set_boot(5);
  identity.set_cluster_name("cluster");
  *identity.mutable_record() = SomeRecord();
  identity.set_log_batches(99);
  identity.set_replicas_made(true);
  identity.set_quarantining(4);
  *identity.mutable_map() = SomeMap();
  Add(out, "identity", identity);

  proto::SnapshotManifest manifest;
  manifest.set_format(1);
  proto::SnapshotManifest::Table* table = manifest.add_tables();
  table->set_level(6);
  table->set_smallest_sequence(1);
  table->set_largest_sequence(9);
  table->set_smallest_key("a");
  table->set_largest_key("z");
  Add(out, "snapshot/manifest", manifest);

  proto::MetaCluster cluster;
  cluster.set_version(5);
  cluster.set_cluster_name("cluster");
  cluster.set_cluster_id(kId);
  cluster.set_shards(64);
  cluster.set_replicas(3);
  cluster.set_paused(true);
  cluster.set_next_event(8);
  Add(out, "meta/cluster", cluster);
  Add(out, "meta/node", SomeNode());
  Add(out, "meta/shard", SomeShard());
  proto::MetaEvent event;
  event.set_number(7);
  event.set_at_unix_ms(1'700'000'000'000);
  event.set_who("operator");
  event.set_what("node 3 is drained");
  Add(out, "meta/event", event);
}

// Raw bytes.

replica::Session SomeSession() {
  replica::Session session;
  session.last_used = replica::SessionTime(77);
  session.first_unanswered = Sequence(3);
  session.outcomes.emplace(Sequence(3), replica::Outcome{Code::kOk, LogIndex(40)});
  session.outcomes.emplace(Sequence(5), replica::Outcome{Code::kConditionFailed, LogIndex(41)});
  return session;
}

void AddSession(std::vector<Sample>* out, std::string name, const replica::Session& session) {
  out->push_back({std::move(name), replica::EncodeSession(session), [](std::string_view bytes) {
                    const auto read = replica::DecodeSession(bytes);
                    return read.ok() ? Same(replica::EncodeSession(*read), bytes) : read.status();
                  }});
}

void AddStored(std::vector<Sample>* out) {
  const std::string zeros{'a', '\x0b', '\0'};
  out->push_back(
      {"storage/data_key", storage::EncodeDataKey(zeros, "sort"), [](std::string_view bytes) {
         const auto key = storage::DecodeDataKey(bytes);
         if (!key.ok()) return key.status();
         return Same(storage::EncodeDataKey(key->shard_key, key->sort_key), bytes);
       }});
  out->push_back({"storage/value", storage::EncodeValue(LogIndex(42), "user's bytes"),
                  [](std::string_view bytes) {
                    const auto value = storage::DecodeValue(bytes);
                    if (!value.ok()) return value.status();
                    return Same(storage::EncodeValue(value->version, value->user), bytes);
                  }});
  out->push_back(
      {"storage/session_key", storage::EncodeSessionKey(SessionId(12)), [](std::string_view bytes) {
         const auto id = storage::DecodeSessionKey(bytes);
         return id.ok() ? Same(storage::EncodeSessionKey(*id), bytes) : id.status();
       }});
  out->push_back({"storage/applied_key", storage::AppliedKey(),
                  [](std::string_view bytes) { return Same(storage::AppliedKey(), bytes); }});
  out->push_back({"storage/applied", storage::EncodeApplied({LogIndex(42), Term(3)}),
                  [](std::string_view bytes) {
                    const auto applied = storage::DecodeApplied(bytes);
                    if (!applied.ok()) return applied.status();
                    return Same(storage::EncodeApplied(*applied), bytes);
                  }});
  AddSession(out, "storage/session", SomeSession());
}

// The log.

constexpr std::uint64_t kSeed = 77;

raft::Members RawMembers() {
  raft::Members members;
  members.voters = {{ReplicaId(1), NodeId(2), {3, 4}}, {ReplicaId(5), NodeId(6), {7, 8}}};
  members.outgoing = {{ReplicaId(9), NodeId(10), {11, 12}}};
  members.learners = {{ReplicaId(13), NodeId(14), {15, 16}, true}};
  members.newest_id = ReplicaId(17);
  members.index = LogIndex(18);
  return members;
}

Status CheckRecord(std::string_view bytes) {
  const auto record = wal::DecodeRecord(bytes, kSeed);
  if (!record) return {Code::kCorruption, "it is no record"};
  if (record->type == wal::RecordType::kBase) {
    const auto payload = wal::DecodeBasePayload(record->payload);
    std::string again;
    wal::AppendBasePayload(payload.value(), &again);
    if (again != record->payload) return Differs();
  }
  if (record->type == wal::RecordType::kState) {
    const auto payload = wal::DecodeStatePayload(*record);
    std::string again;
    wal::AppendStatePayload(payload.value(), &again);
    if (again != record->payload) return Differs();
  }
  if (record->type == wal::RecordType::kHardState) {
    std::string again;
    wal::AppendHardStatePayload(wal::DecodeHardState(*record).value(), &again);
    if (again != record->payload) return Differs();
  }
  std::string again;
  wal::AppendRecord(*record, kSeed, &again);
  return Same(again, bytes);
}

void AddRecord(std::vector<Sample>* out, const std::string& name, wal::RecordType type,
               raft::EntryKind kind, const std::string& payload) {
  wal::Record record;
  record.type = type;
  record.kind = kind;
  record.shard = ShardId(4);
  record.term = Term(5);
  record.index = LogIndex(6);
  record.payload = payload;
  std::string bytes;
  wal::AppendRecord(record, kSeed, &bytes);
  out->push_back({"wal/record/" + name, bytes, CheckRecord});
}

std::string AddMembers(std::vector<Sample>* out, const std::string& name,
                       const raft::Members& members) {
  std::string bytes;
  raft::AppendMembers(members, &bytes);
  out->push_back({name, bytes, [](std::string_view raw) {
                    const auto read = raft::DecodeMembers(raw);
                    if (!read.ok()) return read.status();
                    std::string again;
                    raft::AppendMembers(*read, &again);
                    return Same(again, raw);
                  }});
  return bytes;
}

void AddSegmentHeader(std::vector<Sample>* out, const std::string& name,
                      const wal::SegmentHeader& header) {
  // The rest of the block is zeros.
  const std::size_t size = header.format < wal::kSaltedFormat ? 64 : 80;
  out->push_back(
      {name, wal::EncodeSegmentHeader(header).substr(0, size), [size](std::string_view bytes) {
         std::string block(bytes);
         block.resize(wal::kSegmentHeaderBytes);
         const auto read = wal::DecodeSegmentHeader(block);
         if (!read.ok()) return read.status();
         return Same(wal::EncodeSegmentHeader(*read).substr(0, size), bytes);
       }});
}

void AddBatch(std::vector<Sample>* out, const std::string& name, const wal::SegmentHeader& header) {
  std::string batch(wal::kBatchHeaderBytes, '\0');
  batch += "the records of a batch  ";
  wal::BatchHeader batch_header;
  batch_header.segment = 3;
  batch_header.number = 9;
  batch_header.synced_through = 8;
  batch_header.records = 1;
  wal::SealBatch(batch_header, header.seed(), &batch);
  out->push_back({name, batch, [header](std::string_view bytes) {
                    const auto read = wal::DecodeBatchHeader(bytes, header, header.seed());
                    if (!read) return Status(Code::kCorruption, "it is no batch");
                    std::string again(bytes);
                    wal::SealBatch(*read, header.seed(), &again);
                    return Same(again, bytes);
                  }});
}

void AddLog(std::vector<Sample>* out) {
  const std::string members = AddMembers(out, "raft/members", RawMembers());
  wal::SegmentHeader header;
  header.incarnation = {1, 2};
  header.sequence = 3;
  header.first_batch = 4;
  header.segment_bytes = 65536;
  AddSegmentHeader(out, "wal/segment_header", header);
  AddRecord(out, "entry/noop", wal::RecordType::kEntry, raft::EntryKind::kNoop, "");
  AddRecord(out, "entry/command", wal::RecordType::kEntry, raft::EntryKind::kCommand, "command");
  AddRecord(out, "entry/members", wal::RecordType::kEntry, raft::EntryKind::kMembers, members);
  std::string payload;
  const raft::HardState hard_state{Term(5), ReplicaId(2), true, ReplicaId(7)};
  wal::AppendHardStatePayload(hard_state, &payload);
  AddRecord(out, "hard_state", wal::RecordType::kHardState, {}, payload);
  payload.clear();
  wal::AppendBasePayload({storage::Generation(8), RawMembers()}, &payload);
  AddRecord(out, "base", wal::RecordType::kBase, {}, payload);
  AddRecord(out, "cut", wal::RecordType::kTruncatePrefix, {}, members);
  payload.clear();
  wal::AppendStatePayload(
      {hard_state, storage::Generation(8), {LogIndex(3), Term(2), RawMembers()}}, &payload);
  AddRecord(out, "state", wal::RecordType::kState, {}, payload);
  AddBatch(out, "wal/batch", header);
}

// The wire.

Status CheckFrame(std::string_view bytes) {
  const wire::DecodedFrame decoded = wire::DecodeFrame(bytes, bytes.size());
  if (decoded.state != wire::DecodedFrame::State::kFrame) {
    return {Code::kCorruption, "it is no frame"};
  }
  std::string again;
  wire::AppendFrame(&again, decoded.frame.type, decoded.frame.request_id, decoded.frame.payload);
  return Same(again, bytes);
}

void AddFrames(std::vector<Sample>* out) {
  using Type = wire::FrameType;
  for (const Type type : {Type::kHello, Type::kHelloReply, Type::kGoodbye, Type::kRequest,
                          Type::kResponse, Type::kPeer}) {
    std::string bytes;
    wire::AppendFrame(&bytes, type, 42, "payload");
    out->push_back({"frame/" + std::string(wire::FrameTypeName(type)), bytes, CheckFrame});
  }
}

void AddClient(std::vector<Sample>* out) {
  proto::Hello hello;
  hello.set_role(proto::Hello::PEER);
  hello.set_cluster_name("cluster");
  hello.set_cluster_id(kId);
  hello.set_node(2);
  hello.set_incarnation(kId);
  hello.set_boot(5);
  hello.set_expected_node(3);
  hello.set_lane(1);
  hello.set_has_record(true);
  Add(out, "hello/peer", hello);
  proto::HelloReply reply;
  reply.set_cluster_name("cluster");
  reply.set_cluster_id(kId);
  reply.set_node(3);
  reply.set_incarnation(kId);
  reply.set_boot(6);
  reply.set_has_record(true);
  reply.set_frame_bytes_max(16 << 20);
  Add(out, "hello/reply", reply);
  proto::Goodbye goodbye;
  goodbye.mutable_error()->set_code(3);
  goodbye.mutable_error()->set_message("why");
  Add(out, "hello/goodbye", goodbye);

  proto::Request request;
  request.set_map_version(5);
  request.set_shard(4);
  request.set_timeout_ms(1000);
  *request.mutable_write() = SomeWrite();
  Add(out, "request/write", request);
  request.mutable_open_session();
  Add(out, "request/open_session", request);
  request.mutable_keep_session()->set_session(12);
  Add(out, "request/keep_session", request);
  request.mutable_get()->add_keys()->set_shard_key("key");
  request.mutable_get()->set_consistency(proto::Get::ANY_REPLICA);
  Add(out, "request/get", request);
  proto::Scan* scan = request.mutable_scan();
  scan->set_shard_key("key");
  scan->set_begin("a");
  scan->set_end("z");
  scan->set_reverse(true);
  scan->set_entries_max(10);
  scan->set_whole_shard(true);
  scan->mutable_resume_after()->set_shard_key("key");
  Add(out, "request/scan", request);
  request.mutable_get_map();
  Add(out, "request/get_map", request);
  request.mutable_get_node_status()->set_hot_keys(true);
  Add(out, "request/get_node_status", request);
  request.mutable_verify_shard();
  Add(out, "request/verify_shard", request);
  proto::MetaRequest* meta = request.mutable_meta();
  meta->set_who("operator");
  meta->mutable_join()->set_node(4);
  Add(out, "request/meta/join", request);
  meta->mutable_change_node()->set_kind(proto::ChangeNode::REMOVE);
  Add(out, "request/meta/change_node", request);
  meta->mutable_rebalance()->set_kind(proto::Rebalance::CANCEL);
  Add(out, "request/meta/rebalance", request);
  meta->mutable_transfer()->set_to(2);
  Add(out, "request/meta/transfer", request);

  proto::Response response;
  response.mutable_session_opened()->set_session(12);
  Add(out, "response/session_opened", response);
  proto::Entry* entry = response.mutable_got()->add_entries();
  entry->set_found(true);
  entry->set_value("value");
  entry->set_version(8);
  Add(out, "response/got", response);
  response.mutable_written()->set_version(9);
  Add(out, "response/written", response);
  response.mutable_scan_page()->set_more(true);
  Add(out, "response/scan_page", response);
  *response.mutable_map() = SomeMap();
  Add(out, "response/map", response);
  response.mutable_verify_started()->set_index(4);
  Add(out, "response/verify_started", response);
}

void AddRaft(std::vector<Sample>* out) {
  proto::PeerMessage peer;
  proto::RaftMessage* message = peer.mutable_raft()->add_messages();
  message->set_shard(4);
  message->set_from(1);
  message->set_to(2);
  message->set_term(7);
  proto::VoteRequest* vote = message->mutable_vote_request();
  vote->set_pre_vote(true);
  vote->set_last_index(9);
  vote->set_last_term(6);
  vote->set_transfer_from(3);
  Add(out, "raft/vote_request", peer);
  message->mutable_vote_reply()->set_granted(true);
  message->mutable_vote_reply()->set_suspect(true);
  message->mutable_vote_reply()->set_lockout_left_ns(123);
  Add(out, "raft/vote_reply", peer);
  proto::AppendRequest* append = message->mutable_append_request();
  append->set_previous_index(8);
  append->set_previous_term(6);
  append->set_commit(7);
  append->set_primary_last(9);
  append->set_replicated_to_all(5);
  proto::LogEntry* entry = append->add_entries();
  entry->set_term(7);
  entry->set_index(9);
  entry->set_kind(1);
  entry->set_data("command");
  Add(out, "raft/append_request", peer);
  proto::AppendReply* reply = message->mutable_append_reply();
  reply->set_accepted(true);
  reply->set_match(9);
  reply->set_hint_term(6);
  reply->set_last_index(9);
  reply->set_suspect(true);
  reply->set_refused_index(4);
  reply->set_commit(8);
  reply->set_diverged(true);
  Add(out, "raft/append_reply", peer);
  message->mutable_read_probe()->set_round(3);
  Add(out, "raft/read_probe", peer);
  message->mutable_read_probe_reply()->set_round(3);
  Add(out, "raft/read_probe_reply", peer);
  message->mutable_timeout_now();
  Add(out, "raft/timeout_now", peer);
}

void AddSnapshots(std::vector<Sample>* out) {
  proto::PeerMessage peer;
  proto::SnapshotMessage* message = peer.mutable_snapshot();
  message->set_shard(4);
  message->set_from(1);
  message->set_to(2);
  message->set_term(7);
  message->set_transfer(99);
  message->set_attempt(2);
  proto::SnapshotBegin* begin = message->mutable_begin();
  begin->set_base_index(30);
  begin->set_base_term(6);
  *begin->mutable_members() = SomeMembers();
  begin->add_files()->set_bytes(100);
  begin->set_creates(true);
  Add(out, "snapshot/begin", peer);
  message->mutable_chunk()->set_file(1);
  message->mutable_chunk()->set_offset(64);
  message->mutable_chunk()->set_data("bytes");
  message->mutable_chunk()->set_checksum(5);
  Add(out, "snapshot/chunk", peer);
  message->mutable_ack()->set_file(1);
  message->mutable_ack()->set_installed(true);
  message->mutable_ack()->set_refused("why");
  Add(out, "snapshot/ack", peer);
}

void AddPeers(std::vector<Sample>* out) {
  proto::PeerMessage peer;
  proto::Heartbeat* heartbeat = peer.mutable_heartbeat();
  heartbeat->set_sequence(3);
  heartbeat->set_promise_ms(200);
  heartbeat->set_list_version(4);
  heartbeat->set_has_list(true);
  heartbeat->add_leads()->set_shard(5);
  heartbeat->set_shutting_down(true);
  heartbeat->set_disk_room(1);
  Add(out, "peer/heartbeat", peer);
  proto::HeartbeatAck* ack = peer.mutable_heartbeat_ack();
  ack->set_sequence(3);
  ack->set_list_version(4);
  ack->set_needs_list(true);
  ack->add_not_followed()->set_replica(7);
  ack->set_boot(5);
  Add(out, "peer/heartbeat_ack", peer);
  peer.mutable_bootstrap_question();
  Add(out, "peer/creation_question", peer);
  peer.mutable_bootstrap_answer()->set_empty(true);
  Add(out, "peer/creation_answer", peer);
  *peer.mutable_bootstrap_record() = SomeRecord();
  Add(out, "peer/creation_record", peer);
  peer.mutable_stale_replica_question()->set_shard(4);
  peer.mutable_stale_replica_question()->set_replica(7);
  Add(out, "peer/orphan_question", peer);
  peer.mutable_stale_replica_answer()->set_replica(7);
  Add(out, "peer/orphan_answer", peer);
  peer.mutable_leave_question()->set_round(2);
  Add(out, "peer/leave_question", peer);
  peer.mutable_leave_answer()->set_needed_by(3);
  Add(out, "peer/leave_answer", peer);
  peer.mutable_meta_heartbeat()->set_term(4);
  peer.mutable_meta_heartbeat()->set_address("host:1");
  Add(out, "peer/meta_pulse", peer);
  proto::NodeReport* report = peer.mutable_node_report();
  report->set_term(4);
  report->set_sequence(6);
  proto::LedReport* led = report->add_led();
  led->set_shard(4);
  *led->mutable_members() = SomeMembers();
  led->add_followers()->set_caught_up(true);
  report->add_no_longer_led(8);
  Add(out, "peer/node_report", peer);
  proto::ShardOrder* order = peer.mutable_shard_order();
  order->set_shard(4);
  order->set_members_index(17);
  order->mutable_change()->add_voters(2);
  order->mutable_change()->add_learners()->set_incarnation(kId);
  Add(out, "peer/shard_order", peer);
  peer.mutable_map_question()->set_newer_than(5);
  Add(out, "peer/map_question", peer);
  peer.mutable_map_answer()->set_map(SomeMap().SerializeAsString());
  Add(out, "peer/map_answer", peer);
}

// What level 1, or a program that knows it, adds to messages and to what is on disk.

proto::Lineage SomeLineage() {
  proto::Lineage lineage;
  lineage.add_lives()->set_boot(4);
  lineage.add_lives()->set_nonce(77);
  lineage.set_refused_by(3);
  return lineage;
}

proto::Members EpochMembers() {
  proto::Members members = SomeMembers();
  members.set_format(1);
  members.set_epoch(7);
  return members;
}

proto::MapShard EpochShard() {
  proto::MapShard shard = SomeShard();
  shard.set_epoch(7);
  return shard;
}

void AddStarts(std::vector<Sample>* out) {
  proto::Hello hello;
  hello.set_dial(9);
  hello.set_release("0.2.0");
  hello.set_knows_level(1);
  hello.set_cluster_level(1);
  *hello.add_lives() = SomeLineage().lives(1);
  hello.set_cluster_release("0.2.0");
  Add(out, "hello/peer/1", hello);
  proto::HelloReply reply;
  reply.set_release("0.2.0");
  reply.set_knows_level(1);
  reply.set_cluster_level(1);
  reply.set_cluster_release("0.2.0");
  *reply.add_lives() = SomeLineage().lives(1);
  Add(out, "hello/reply/1", reply);
  proto::Identity identity;
  *identity.mutable_lineage() = SomeLineage();
  proto::SeenLife* seen = identity.add_seen();
  seen->set_node(3);
  seen->set_incarnation(kId);
  seen->mutable_life()->set_nonce(5);
  proto::Quarantined* aside = identity.add_quarantined();
  aside->set_number(6);
  aside->set_incarnation(kId);
  aside->set_log_batches(99);
  identity.set_bringing_back(6);
  proto::ShardEpoch* epoch = identity.add_epochs();
  epoch->set_shard(4);
  epoch->set_epoch(7);
  proto::KeptData* kept = identity.add_kept();
  kept->set_shard(4);
  kept->set_generation(1);
  kept->set_replica(2);
  kept->set_epoch(6);
  kept->set_last_index(9);
  kept->set_last_term(5);
  Add(out, "identity/1", identity);
}

void AddSessions(std::vector<Sample>* out) {
  proto::Command command;
  command.set_session_time_us(77);
  command.set_level(1);
  command.mutable_open_session();
  command.set_drawn_session(0x9d1f03a755c2e810);
  Add(out, "command/open_session/1", command);
  replica::Session session = SomeSession();
  for (auto& [sequence, outcome] : session.outcomes)
    outcome.write = replica::HashOf(wire::ViewOf(SomeWrite()));
  AddSession(out, "storage/session/1", session);
  proto::PeerMessage peer;
  peer.mutable_snapshot()->mutable_begin()->set_level(1);
  Add(out, "snapshot/begin/1", peer);
}

void AddBatches(std::vector<Sample>* out) {
  proto::Request request;
  request.set_shard(4);
  proto::Write* write = request.mutable_write();
  write->set_session(0x9d1f03a755c2e810);
  write->set_sequence(3);
  proto::Operation* counts = write->add_operations();
  counts->set_kind(proto::Operation::INCREMENT);
  counts->mutable_key()->set_shard_key("user:17");
  counts->mutable_increment()->set_by(-5);
  counts->mutable_increment()->set_initial(9);
  counts->mutable_increment()->set_floor(0);
  counts->mutable_increment()->set_ceiling(10);
  proto::Operation* checks = write->add_operations();
  checks->set_kind(proto::Operation::CHECK);
  checks->mutable_key()->set_shard_key("user:17");
  checks->mutable_condition()->set_kind(proto::Condition::IF_PRESENT);
  Add(out, "request/batch/1", request);
  proto::Command command;
  command.set_level(1);
  *command.mutable_write() = *write;
  Add(out, "command/batch/1", command);
  proto::Response response;
  response.mutable_written()->set_version(8);
  response.mutable_written()->add_counters(-4);
  Add(out, "response/batch/1", response);
  replica::Session session = SomeSession();
  session.outcomes.begin()->second.numbers = {4, -4};
  AddSession(out, "storage/session/2", session);
}

void AddRecovery(std::vector<Sample>* out) {
  proto::PeerMessage peer;
  proto::RaftMessage* message = peer.mutable_raft()->add_messages();
  message->mutable_timeout_now();
  message->set_epoch(7);
  Add(out, "raft/epoch/1", peer);
  peer.mutable_stale_replica_question()->set_epoch(7);
  Add(out, "peer/orphan_question/1", peer);
  peer.mutable_node_report()->set_load_ns(12);
  peer.mutable_node_report()->add_unheard_peers(3);
  peer.mutable_node_report()->set_log_stalled_ms(1200);
  Add(out, "peer/node_report_figures/1", peer);
  proto::MovedNode* moved = peer.mutable_map_question()->add_moved();
  moved->set_node(3);
  moved->set_address("c:7000");
  Add(out, "peer/map_question/1", peer);
  peer.mutable_node_report()->add_void_shards(4);
  Add(out, "peer/node_report/1", peer);
  proto::EpochMessage* epoch = peer.mutable_epoch();
  epoch->set_shard(4);
  epoch->set_question(2);
  Add(out, "peer/epoch/question/1", peer);
  epoch->set_epoch(7);
  Add(out, "peer/epoch/epoch/1", peer);
  epoch->mutable_answer()->set_question(2);
  proto::ShardCopy* copy = epoch->mutable_answer()->mutable_copy();
  copy->set_node(3);
  copy->set_incarnation(kId);
  copy->set_replica(2);
  copy->set_term(5);
  copy->set_last_index(9);
  copy->set_last_term(5);
  copy->set_applied(8);
  *copy->mutable_members() = EpochMembers();
  copy->set_suspect(true);
  copy->set_damage("why");
  copy->set_has_primary(true);
  copy->set_known_epoch(8);
  copy->set_data_bytes(100);
  Add(out, "peer/epoch/answer/1", peer);
  Add(out, "meta/shard/1", EpochShard());

  proto::Request request;
  request.set_shard(4);
  request.mutable_recover_shard()->set_dry_run(true);
  request.mutable_recover_shard()->set_accept_loss(true);
  Add(out, "request/recover_shard/1", request);
  request.mutable_discard_void();
  Add(out, "request/discard_void/1", request);
  proto::Response response;
  proto::ShardRecovery* recovery = response.mutable_shard_recovery();
  *recovery->add_copies() = *copy;
  recovery->add_unresponsive(1);
  recovery->set_newest(3);
  recovery->set_refused("why");
  recovery->set_epoch(7);
  recovery->set_replica(70000);
  recovery->set_term(1 << 20);
  recovery->set_index(std::uint64_t{1} << 33);
  recovery->set_unconfirmed(2);
  recovery->set_can_have_primary(true);
  Add(out, "response/shard_recovery/1", response);
  proto::MetaCluster cluster;
  cluster.set_feature_level(1);
  cluster.set_feature_release("0.2.0");
  cluster.set_operator_events(3);
  cluster.set_cluster_events(4);
  Add(out, "meta/cluster/1", cluster);
  request.mutable_meta()->mutable_finalize_upgrade()->set_dry_run(true);
  Add(out, "request/meta/finalize_upgrade/1", request);
  response.mutable_void_discarded()->set_copies(2);
  Add(out, "response/void_discarded/1", response);
}

}  // namespace

std::vector<Sample> LevelZero() {
  std::vector<Sample> samples;
  AddDisk(&samples);
  AddStored(&samples);
  AddLog(&samples);
  AddFrames(&samples);
  AddClient(&samples);
  AddRaft(&samples);
  AddSnapshots(&samples);
  AddPeers(&samples);
  return samples;
}

std::vector<Sample> LevelTwo() {
  std::vector<Sample> samples;
  samples.push_back(
      {"storage/value/2",
       storage::EncodeValue(LogIndex(42), "user's bytes", ShardTime(1'700'000'000)),
       [](std::string_view bytes) {
         const auto value = storage::DecodeValue(bytes);
         if (!value.ok()) return value.status();
         return Same(storage::EncodeValue(value->version, value->user, value->expires_at), bytes);
       }});
  samples.push_back({"storage/shard_time_key/2", storage::ShardTimeKey(),
                     [](std::string_view bytes) { return Same(storage::ShardTimeKey(), bytes); }});
  samples.push_back({"storage/shard_time/2", storage::EncodeShardTime(ShardTime(1'700'000'000)),
                     [](std::string_view bytes) {
                       const auto time = storage::DecodeShardTime(bytes);
                       return time.ok() ? Same(storage::EncodeShardTime(*time), bytes)
                                        : time.status();
                     }});

  proto::Request request;
  request.set_shard(4);
  proto::Write* write = request.mutable_write();
  write->set_session(0x9d1f03a755c2e810);
  write->set_sequence(3);
  proto::Operation* put = write->add_operations();
  put->mutable_key()->set_shard_key("user:17");
  put->set_value("value");
  put->mutable_expiry()->set_ttl_ms(1'800'000);
  put->mutable_expiry()->set_keep(true);
  proto::Operation* touch = write->add_operations();
  touch->set_kind(proto::Operation::TOUCH);
  touch->mutable_key()->set_shard_key("user:17");
  touch->mutable_expiry()->set_ttl_ms(1);
  Add(&samples, "request/expiry/2", request);
  proto::Command command;
  command.set_session_time_us(77);
  command.set_level(2);
  command.set_shard_time_us(1'700'000'000'000'000);
  *command.mutable_write() = *write;
  Add(&samples, "command/expiry/2", command);
  command.mutable_move_time();
  Add(&samples, "command/move_time/2", command);
  proto::Response response;
  proto::Entry* entry = response.mutable_got()->add_entries();
  entry->set_found(true);
  entry->set_ttl_ms(5);
  Add(&samples, "response/expiry/2", response);
  proto::PeerMessage peer;
  peer.mutable_heartbeat()->set_wall_us(1'700'000'000'000'000);
  Add(&samples, "peer/heartbeat/2", peer);
  return samples;
}

std::vector<Sample> LevelThree() {
  std::vector<Sample> samples;
  proto::Request request;
  request.set_shard(4);
  proto::Write* write = request.mutable_write();
  write->set_session(0x9d1f03a755c2e810);
  write->set_sequence(3);
  for (const bool has_end : {true, false}) {
    proto::Operation* range = write->add_operations();
    range->set_kind(proto::Operation::DELETE_RANGE);
    range->mutable_key()->set_shard_key("user:17");
    range->mutable_key()->set_sort_key("order/");
    if (has_end) range->set_end("order0");
  }
  write->set_return_previous(true);
  Add(&samples, "request/delete_range/3", request);
  proto::Response response;
  response.mutable_written()->set_version(9);
  response.mutable_written()->add_previous()->set_value("value");
  Add(&samples, "response/previous/3", response);
  proto::Command command;
  command.set_session_time_us(77);
  command.set_level(3);
  command.set_shard_time_us(1'700'000'000'000'000);
  *command.mutable_write() = *write;
  Add(&samples, "command/delete_range/3", command);
  request.mutable_get()->add_keys()->set_shard_key("user:17");
  request.mutable_get()->set_consistency(proto::Get::BOUNDED);
  request.mutable_get()->set_max_age_ms(100);
  Add(&samples, "request/bounded_get/3", request);
  proto::PeerMessage peer;
  proto::ReadIndexRequest* question = peer.mutable_read_index_request();
  question->set_shard(4);
  question->set_term(5);
  question->set_epoch(7);
  question->set_number(6);
  Add(&samples, "peer/read_index_request/3", peer);
  proto::ReadIndexReply* reply = peer.mutable_read_index_reply();
  reply->set_shard(4);
  reply->set_term(5);
  reply->set_number(6);
  reply->set_index(99);
  reply->set_refused(true);
  Add(&samples, "peer/read_index_reply/3", peer);
  return samples;
}

std::vector<Sample> LevelFour() {
  std::vector<Sample> samples;
  replica::Session session = SomeSession();
  session.owner = 0x5eed;
  AddSession(&samples, "storage/session/4", session);
  proto::Command command;
  command.set_session_time_us(77);
  command.set_level(4);
  command.set_shard_time_us(1'700'000'000'000'000);
  command.set_drawn_session(0x9d1f03a755c2e810);
  command.set_session_owner(0x5eed);
  command.mutable_open_session();
  Add(&samples, "command/open_session/4", command);
  proto::Grantee grantee;
  grantee.set_name("@billing");
  proto::Grant* grant = grantee.add_grants();
  grant->set_role("readwrite");
  grant->set_prefix("bill/");
  Add(&samples, "meta/grantee/4", grantee);
  proto::MetaCluster cluster;
  cluster.set_version(9);
  cluster.set_only_granted(true);
  Add(&samples, "meta/cluster/4", cluster);
  proto::ClusterMap map;
  map.set_version(9);
  *map.mutable_access()->add_grantees() = grantee;
  map.mutable_access()->set_only_granted(true);
  Add(&samples, "map/access/4", map);
  proto::Request request;
  request.mutable_meta()->mutable_get_access();
  Add(&samples, "request/get_access/4", request);
  proto::ChangeAccess* change = request.mutable_meta()->mutable_change_access();
  change->set_kind(proto::ChangeAccess::REVOKE);
  change->set_name("ada");
  change->set_role("operator");
  change->set_prefix("");
  Add(&samples, "request/change_access/4", request);
  return samples;
}

std::vector<Sample> LevelFive() {
  std::vector<Sample> samples;
  proto::MetaCluster cluster;
  cluster.set_protection(2);
  Add(&samples, "meta/cluster/5", cluster);
  proto::ClusterMap map;
  map.set_protection(2);
  Add(&samples, "map/protection/5", map);
  proto::PeerMessage peer;
  peer.mutable_node_report()->set_protection(1);
  Add(&samples, "peer/node_report/5", peer);
  return samples;
}

namespace {

std::vector<Sample> HoldsTokensAndOperators() {
  std::vector<Sample> samples;
  proto::PeerMessage peer;
  peer.mutable_heartbeat()->set_hold_max_ms(50);
  Add(&samples, "peer/heartbeat/hold", peer);
  peer.mutable_heartbeat_ack()->set_held_us(30'000);
  Add(&samples, "peer/heartbeat_ack/hold", peer);
  peer.mutable_node_report()->set_tokens(2);
  peer.mutable_node_report()->set_tokens_last("cart");
  Add(&samples, "peer/node_report/tokens", peer);
  peer.mutable_bootstrap_record()->add_operators("admin");
  Add(&samples, "peer/bootstrap_record/operators", peer);
  return samples;
}

std::vector<Sample> ProtectedByDefault() {
  std::vector<Sample> samples;
  proto::Identity identity;
  identity.set_protected_by_default(true);
  Add(&samples, "identity/protected", identity);
  return samples;
}

std::vector<Sample> NewerMapsOnly() {
  std::vector<Sample> samples;
  proto::Request request;
  request.mutable_get_map()->set_newer_than(7);
  Add(&samples, "request/get_map/newer_than", request);
  return samples;
}

std::vector<Sample> BoundedFinalize() {
  std::vector<Sample> samples;
  proto::Request request;
  request.mutable_meta()->mutable_finalize_upgrade()->set_to_level(5);
  Add(&samples, "request/meta/finalize_upgrade/to_level", request);
  return samples;
}

std::vector<Sample> BoundedOutcomes() {
  std::vector<Sample> samples;
  proto::Command command;
  command.set_session_time_us(77);
  command.set_level(6);
  command.set_shard_time_us(1'700'000'000'000'000);
  proto::Write* write = command.mutable_write();
  write->set_session(0x9d1f03a755c2e810);
  write->set_sequence(9);
  write->set_first_unanswered(5);
  proto::Operation* put = write->add_operations();
  put->mutable_key()->set_shard_key("cart");
  put->set_value("full");
  Add(&samples, "command/write/6", command);
  return samples;
}

std::vector<Sample> SaltedSegments() {
  std::vector<Sample> samples;
  const wal::SegmentHeader header{{1, 2}, 3, 4, 65536, wal::kSaltedFormat, 0x9d1f03a755c2e810};
  AddSegmentHeader(&samples, "wal/segment_header/4", header);
  AddBatch(&samples, "wal/batch/4", header);
  return samples;
}

Sample EnvelopeOf(const std::string& name, const wire::Command& command) {
  return {"command/" + name + "/" + std::to_string(command.level.value()),
          std::string(wire::EncodeCommand(command).view()), [](std::string_view bytes) {
            const auto read = wire::DecodeCommand(bytes);
            if (!read) return Status(Code::kCorruption, "it is no command");
            return Same(std::string(wire::EncodeCommand(*read).view()), bytes);
          }};
}

std::vector<Sample> Envelopes() {
  std::vector<Sample> samples;
  wire::Command command;
  const auto add = [&](const std::string& name, proto::Command::BodyCase body) {
    command.body = body;
    samples.push_back(EnvelopeOf(name, command));
  };
  command.level = FeatureLevel(8);
  command.session_time_us = 77;
  command.shard_time = ShardTime(1'700'000'000'000'000);
  add("verify", proto::Command::kVerify);
  add("move_time", proto::Command::kMoveTime);
  command.drawn_session = SessionId(0x9d1f03a755c2e810);
  command.session_owner = 6;
  add("open_session", proto::Command::kOpenSession);
  command.write.session = SessionId(12);
  command.write.first_unanswered = Sequence(4);
  add("keep_session", proto::Command::kKeepSession);
  command.write.sequence = Sequence(5);
  command.write.return_previous = true;
  command.write.operations = {
      {proto::Operation::PUT,
       "user:17",
       "name",
       "Ada",
       {proto::Condition::IF_VERSION, 9},
       {},
       {},
       {}},
      {proto::Operation::INCREMENT,
       "user:17",
       "n",
       "",
       {},
       wire::Increment{-1, 2, -3, 4},
       wire::Expiry{500, true},
       {}},
      {proto::Operation::DELETE_RANGE, "user:17", "a", "", {}, {}, {}, "b"}};
  add("write", proto::Command::kWrite);
  return samples;
}

std::vector<Sample> ApplyBacklog() {
  std::vector<Sample> samples;
  proto::PeerMessage peer;
  peer.mutable_raft()->add_messages()->mutable_append_reply()->set_apply_backlog(true);
  Add(&samples, "raft/append_reply/backlog", peer);
  return samples;
}

std::vector<Sample> SessionGrace() {
  wire::Command command;
  command.body = proto::Command::kOpenSession;
  command.level = FeatureLevel(9);
  command.session_time_us = 77;
  command.drawn_session = SessionId(0x9d1f03a755c2e810);
  command.session_owner = 6;
  return {EnvelopeOf("open_session", command)};
}

std::vector<Sample> BadDisks() {
  std::vector<Sample> samples;
  proto::PeerMessage peer;
  for (const std::uint32_t mean : {100'000, 0, 300})
    peer.mutable_node_report()->add_log_sync_us(mean);
  Add(&samples, "peer/node_report/syncs", peer);
  proto::NodeSummary node;
  node.set_log_stalled_ms(4000);
  node.set_slow_sync_ms(100);
  Add(&samples, "meta/node_summary/disk", node);
  return samples;
}

std::vector<Sample> LogWait() {
  std::vector<Sample> samples;
  proto::PeerMessage peer;
  peer.mutable_heartbeat()->set_log_wait_ms(700);
  Add(&samples, "peer/heartbeat/log_wait", peer);
  return samples;
}

std::vector<Sample> SpareRoom() {
  std::vector<Sample> samples;
  proto::PeerMessage peer;
  peer.mutable_node_report()->set_disk_spare_bytes(700);
  Add(&samples, "peer/node_report/spare_room", peer);
  return samples;
}

std::vector<Sample> FlagsOfAJoin() {
  std::vector<Sample> samples;
  proto::Request request;
  request.mutable_meta()->mutable_join()->set_lease_ms(200);
  Add(&samples, "request/meta/join/lease", request);
  request.mutable_meta()->mutable_join()->mutable_secret()->set_proof("proof");
  request.mutable_meta()->mutable_join()->mutable_secret()->set_is_required(true);
  Add(&samples, "request/meta/join/secret", request);
  return samples;
}

/// The first two are as old as the log.
std::vector<Sample> Notes() {
  std::vector<Sample> samples;
  const auto add = [&samples](const std::string& name, const wal::Note& note) {
    samples.push_back(
        {"wal/note/" + name, wal::EncodeNoteSlot({note, 5}), [note](std::string_view bytes) {
           const std::optional<wal::NoteSlot> read = wal::DecodeNoteSlot(bytes);
           if (!read || read->note != note) return Status(Code::kCorruption, "it is another note");
           return Same(wal::EncodeNoteSlot(*read), bytes);
         }});
  };
  add("whole", {.incarnation = {1, 2}, .synced_through = 9});
  add("torn", {.incarnation = {1, 2}, .synced_through = 9, .torn = true});
  add("relaxed", {.incarnation = {1, 2}, .synced_through = 9, .relaxed_in_boot = 0xb007});
  return samples;
}

}  // namespace

std::vector<Release> Releases() {
  return {{"0.2.0", LevelOne()},
          {"0.3.0", LevelTwo()},
          {"0.4.0", LevelThree()},
          {"0.5.0", LevelFour()},
          {"0.6.0", LevelFive()},
          {"0.6.1", HoldsTokensAndOperators()},
          {"0.6.2", ProtectedByDefault()},
          {"0.6.3", NewerMapsOnly()},
          {"0.6.4", BoundedFinalize()},
          {"0.7.0", BoundedOutcomes()},
          {"0.8.0", SaltedSegments()},
          {"0.9.0", Envelopes()},
          {"0.9.1", ApplyBacklog()},
          {"0.10.0", SessionGrace()},
          {"0.11.0", BadDisks()},
          {"0.11.1", LogWait()},
          {"0.11.2", Notes()},
          {"0.11.3", SpareRoom()},
          {"0.11.4", FlagsOfAJoin()}};
}

std::vector<Sample> LevelOne() {
  std::vector<Sample> samples;
  raft::Members members = RawMembers();
  members.format = raft::MembersFormat::kNumbered;
  members.epoch = 7;
  AddMembers(&samples, "raft/members/1", members);
  wal::SegmentHeader header;
  header.incarnation = {1, 2};
  header.sequence = 3;
  header.first_batch = 4;
  header.segment_bytes = 65536;
  header.format = 3;
  AddSegmentHeader(&samples, "wal/segment_header/3", header);
  AddStarts(&samples);
  AddRecovery(&samples);
  AddSessions(&samples);
  AddBatches(&samples);
  return samples;
}

}  // namespace ringfort::golden
