// The members of groups. The core's Coordinator decides; only the leader has one at work.
#include <algorithm>
#include <utility>

#include "broker/core/features/kafka/kafka.hpp"
#include "broker/kafka/apis/handlers.hpp"

namespace weir::broker::kafka {

namespace asio = boost::asio;

namespace {

/// From these versions on, a client takes its id first, and can be told to keep all assignments.
constexpr int kJoinWithIdFirst = 4;
constexpr int kJoinWithSkip = 9;
/// From this version on, one request removes several members.
constexpr int kLeaveInBatches = 3;

[[nodiscard]] Error error_of(ConsumerError error) {
  switch (error) {
    case ConsumerError::none:
      return Error::none;
    case ConsumerError::not_coordinator:
      return Error::not_coordinator;
    case ConsumerError::unknown_member:
      return Error::unknown_member_id;
    case ConsumerError::id_required:
      return Error::member_id_required;
    case ConsumerError::old_generation:
      return Error::illegal_generation;
    case ConsumerError::rebalancing:
      return Error::rebalance_in_progress;
    case ConsumerError::other_protocol:
      return Error::inconsistent_group_protocol;
    case ConsumerError::invalid_timeout:
      return Error::invalid_session_timeout;
    case ConsumerError::fenced_instance:
      return Error::fenced_instance_id;
    case ConsumerError::full:
    case ConsumerError::table_full:
      return Error::group_max_size_reached;
    case ConsumerError::invalid_name:
      return Error::invalid_group_id;
    case ConsumerError::unavailable:
      break;
  }
  return Error::coordinator_not_available;
}

struct Coordinated {
  Error error = Error::not_coordinator;
  ConsumerReply reply = {};
};

asio::awaitable<Coordinated> coordinate(Call call, ConsumerCall asked) {
  Coordinated result;
  if (!call.authorizes(wire::Verb::group, asked.group)) {
    result.error = Error::group_authorization_failed;
    co_return result;
  }
  const std::string group = asked.group;
  const auto reply = std::make_shared<std::optional<ConsumerReply>>();
  auto keep = [reply, waiting = std::weak_ptr(call.connection)](ConsumerReply given) {
    *reply = std::move(given);
    if (const auto connection = waiting.lock()) { connection->wake(); }
  };
  call.gateway().post(&Kafka::coordinate, std::move(asked), reply_on(call.thread().executor(), std::move(keep)));
  while (!*reply && !call.connection->is_leaving()) { co_await call.connection->wait(); }
  if (*reply) {
    ClientSession& session = call.connection->session();
    if ((*reply)->error == ConsumerError::full) { session.report(Limit::kafka_group_members, group); }
    if ((*reply)->error == ConsumerError::table_full) { session.report(Limit::kafka_groups, group); }
    result.error = error_of((*reply)->error);
    result.reply = std::move(**reply);
  }
  co_return result;
}

/// The request has `group`, `member_id` and `instance_id`.
[[nodiscard]] ConsumerCall call_of(ConsumerAction action, const auto& request) {
  return {.action = action,
          .group = request.group,
          .member = {.id = request.member_id, .instance_id = request.instance_id.value_or("")}};
}

[[nodiscard]] std::vector<wire::NamedBytes> named_bytes(std::vector<NamedBlob> blobs) {
  std::vector<wire::NamedBytes> all;
  all.reserve(blobs.size());
  for (NamedBlob& each : blobs) { all.push_back({std::move(each.name), std::move(each.blob.bytes)}); }
  return all;
}

}  // namespace

Served serve(Call call, JoinGroupRequest request) {
  ConsumerCall join = call_of(ConsumerAction::join, request);
  join.member.client_id =
      call.header.client_id.substr(0, std::min(call.header.client_id.find('\0'), wire::kKafkaNameBytesMax));
  join.member.client_host = call.connection->host();
  join.member.session_ms = static_cast<std::uint32_t>(request.session_ms);
  join.member.rebalance_ms =
      static_cast<std::uint32_t>(request.rebalance_ms < 0 ? request.session_ms : request.rebalance_ms);
  join.member.protocols = named_bytes(std::move(request.protocols));
  join.protocol_type = std::move(request.protocol_type);
  join.takes_id_first = call.version() >= kJoinWithIdFirst;
  Coordinated joined = co_await coordinate(call, std::move(join));
  wire::KafkaGeneration& generation = joined.reply.generation;
  const bool is_leader = !generation.members.empty();
  if (is_leader && joined.reply.keeps_assignments && call.version() < kJoinWithSkip) {
    // A client that takes another member for the leader assigns nothing.
    generation.leader += "-before";
    generation.members.clear();
  }
  JoinGroupResponse response;
  response.error = joined.error;
  response.generation = generation.number;
  response.protocol_type = std::move(generation.protocol_type);
  response.protocol = std::move(generation.protocol);
  response.leader = std::move(generation.leader);
  response.skips_assignment = is_leader && joined.reply.keeps_assignments;
  response.member_id = joined.reply.member_id.empty() ? request.member_id : joined.reply.member_id;
  for (wire::KafkaMember& member : generation.members) {
    response.members.push_back({std::move(member.id),
                                unless_empty(std::move(member.instance_id)),
                                {std::move(member.protocols.front().bytes)}});
  }
  call.respond(response);
}

Served serve(Call call, SyncGroupRequest request) {
  ConsumerCall sync = call_of(ConsumerAction::sync, request);
  sync.generation = request.generation;
  sync.assignments = named_bytes(std::move(request.assignments));
  Coordinated synced = co_await coordinate(call, std::move(sync));
  SyncGroupResponse response;
  response.error = synced.error;
  response.protocol_type = unless_empty(std::move(synced.reply.generation.protocol_type));
  response.protocol = unless_empty(std::move(synced.reply.generation.protocol));
  response.assignment.bytes = std::move(synced.reply.assignment);
  call.respond(response);
}

Served serve(Call call, HeartbeatRequest request) {
  ConsumerCall heartbeat = call_of(ConsumerAction::heartbeat, request);
  heartbeat.generation = request.generation;
  const Coordinated heard = co_await coordinate(call, std::move(heartbeat));
  HeartbeatResponse response;
  response.error = heard.error;
  call.respond(response);
}

Served serve(Call call, LeaveGroupRequest request) {
  if (call.version() < kLeaveInBatches) { request.members.push_back({.id = request.member_id}); }
  LeaveGroupResponse response;
  for (const LeaveGroupRequest::Member& member : request.members) {
    ConsumerCall leave{.action = ConsumerAction::leave, .group = request.group};
    leave.member.id = member.id;
    leave.member.instance_id = member.instance_id.value_or("");
    const Coordinated left = co_await coordinate(call, std::move(leave));
    response.members.push_back({member.id, member.instance_id, left.error});
    const bool is_of_member = left.error == Error::unknown_member_id || left.error == Error::fenced_instance_id;
    if (!is_of_member || call.version() < kLeaveInBatches) { response.error = left.error; }
    if (response.error != Error::none) {
      response.members.clear();
      break;
    }
  }
  call.respond(response);
}

/// With the code of a Kafka that has this protocol turned off.
Served serve(Call call, ConsumerGroupHeartbeatRequest /*request*/) {
  ConsumerGroupHeartbeatResponse response;
  response.error = Error::unsupported_version;
  response.text = "weir has only the classic protocol of consumer groups; set group.protocol=classic";
  // Clients end without showing the text.
  call.connection->log_refusal("refused a Kafka consumer", ConsumerGroupHeartbeatRequest::kApi.name, *response.text);
  co_return call.respond(response);
}

}  // namespace weir::broker::kafka
