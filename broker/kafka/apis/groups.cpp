// The committed offsets of groups, and what operators do with groups.
#include <algorithm>
#include <map>
#include <utility>

#include "broker/core/features/kafka/kafka.hpp"
#include "broker/kafka/apis/handlers.hpp"
#include "broker/kafka/apis/operations.hpp"
#include "broker/kafka/apis/transactions.hpp"
#include "broker/service/kafka_queries.hpp"
#include "broker/service/read/kafka_name.hpp"
#include "values/partition_name.hpp"

namespace weir::broker::kafka {

namespace asio = boost::asio;

namespace {

/// From this version on, one request asks for several groups.
constexpr int kOffsetFetchInBatches = 8;
/// What an offset takes in memory and in a response, besides its texts.
constexpr std::size_t kFetchedOffsetBytes = 256;
/// For one turn of the core strand. Their metadata has 2 MiB at most, and is charged to the budget after each turn.
constexpr std::size_t kOffsetsPerTurn = 512;

[[nodiscard]] Error error_of(const Changed& changed) {
  if (!changed) { return changed.error().error; }
  switch (std::get<wire::KafkaChanged>(*changed).result) {
    case wire::KafkaResult::done:
      return Error::none;
    case wire::KafkaResult::unknown_member:
      return Error::unknown_member_id;
    case wire::KafkaResult::fenced_instance:
      return Error::fenced_instance_id;
    case wire::KafkaResult::old_generation:
      return Error::illegal_generation;
    case wire::KafkaResult::rebalancing:
      return Error::rebalance_in_progress;
    case wire::KafkaResult::has_members:
      return Error::non_empty_group;
    case wire::KafkaResult::deposed:
      break;
  }
  return Error::not_coordinator;
}

asio::awaitable<Error> change_group(Call call, wire::KafkaChange change) {
  WriteRequest request(std::move(change));
  const Changed changed = co_await write_change(call, std::move(request), Asked::group);
  if (!changed && changed.error().error == Error::invalid_commit_offset_size) {
    call.connection->session().report(Limit::kafka_groups, changed.error().text.value_or(""));
  }
  co_return error_of(changed);
}

asio::awaitable<std::vector<Place>> look_up_for_group(const Call& call, std::string_view group,
                                                      std::vector<Place> places) {
  if (!call.authorizes(wire::Verb::group, group)) {
    for (Place& place : places) { place.error = Error::group_authorization_failed; }
  }
  return look_up_as_coordinator(call, std::move(places));
}

/// The offsets of the places that have no error. `request`: OffsetCommit or TxnOffsetCommit.
[[nodiscard]] wire::KafkaChange commit_of(wire::KafkaAction action, auto& request, std::vector<Place>& places) {
  wire::KafkaChange commit{.action = action, .name = request.group};
  commit.committer = {request.generation, request.member_id, request.instance_id.value_or("")};
  auto place = places.begin();
  for (auto* partition : in_a_row(request.topics)) {
    if (place->error == Error::none && partition->metadata.size() > wire::kKafkaNoteBytesMax) {
      place->error = Error::offset_metadata_too_large;
    }
    if (place->error == Error::none) {
      commit.offsets.push_back({.partition = place->name,
                                .offset = Offset{static_cast<std::uint64_t>(partition->offset)},
                                .metadata = std::move(partition->metadata),
                                .leader_epoch = partition->leader_epoch});
    }
    ++place;
  }
  return commit;
}

/// Whether a newer connection has committed one of these offsets: for the same client, or after this one was closed.
[[nodiscard]] bool is_overtaken(const Call& call, const OffsetCommitRequest& commit, const std::vector<Place>& places) {
  bool by_same_client = false;
  bool by_any = false;
  for (const Place& place : places) {
    if (place.error != Error::none) { continue; }
    Connection& connection = *call.connection;
    by_same_client |= !connection.is_newest_for({commit.group, place.name, commit.member_id, call.header.client_id});
    by_any |= !connection.is_newest_for({commit.group, place.name});
  }
  return by_same_client || (by_any && call.connection->has_hung_up());
}

/// As in Kafka, a commit counts as a heartbeat: the member's own may wait behind many commits on the same connection.
void extend_session(const Call& call, const OffsetCommitRequest& commit) {
  ConsumerCall heartbeat{.action = ConsumerAction::heartbeat, .group = commit.group};
  heartbeat.member.id = commit.member_id;
  heartbeat.member.instance_id = commit.instance_id.value_or("");
  heartbeat.generation = commit.generation;
  call.gateway().post(&Kafka::coordinate, std::move(heartbeat), [](const ConsumerReply& /*reply*/) {});
}

/// `is_current`: this node has caught up.
[[nodiscard]] Error check_group_query(const Call& call, const std::string& group, bool is_current) {
  if (!call.authorizes(wire::Verb::group, group)) { return Error::group_authorization_failed; }
  return is_current && !call.connection->is_leaving() ? Error::none : Error::not_coordinator;
}

using FoundGroup = std::expected<std::optional<KafkaGroupInfo>, Error>;
asio::awaitable<FoundGroup> find_group(Call call, std::string name, bool is_current) {
  if (const Error error = check_group_query(call, name, is_current); error != Error::none) {
    co_return std::unexpected(error);
  }
  std::optional<KafkaGroupInfo> group = co_await call.gateway().call(&Kafka::group, std::move(name), Lags::omitted);
  if (!group) { co_return group; }
  std::size_t bytes = 0;
  for (const wire::KafkaMember& member : group->generation.members) { bytes += 2 * member.bytes(); }
  if (!call.reserve(bytes)) { co_return std::unexpected(Error::coordinator_not_available); }
  co_return group;
}

/// By the names of their partitions.
using GroupOffsets = std::map<std::string, FoundOffset>;

/// Adds those of the partitions that have an offset, in one turn. Without memory, the connection ends.
asio::awaitable<void> add_offsets(Call call, const OffsetFetchRequest& request, std::string group,
                                  std::vector<std::string> partitions, GroupOffsets& offsets) {
  std::vector<FoundOffset> found = co_await call.gateway().call(&Kafka::offsets, std::move(group), partitions);
  for (std::size_t i = 0; i < found.size(); ++i) {
    FoundOffset& each = found[i];
    each.is_unstable = each.is_unstable && request.wants_stable;
    if (!each.commit && !each.is_unstable) { continue; }
    const std::size_t text_bytes = partitions[i].size() + (each.commit ? each.commit->metadata.size() : 0);
    if (!call.reserve(kFetchedOffsetBytes + (2 * text_bytes))) { break; }
    offsets.emplace(std::move(partitions[i]), std::move(each));
  }
}

asio::awaitable<GroupOffsets> named_offsets(Call call, const OffsetFetchRequest& request, std::string group,
                                            const std::vector<Place>& places) {
  GroupOffsets offsets;
  for (auto place = places.begin(); place != places.end() && !call.connection->is_leaving();) {
    std::vector<std::string> partitions;
    for (; place != places.end() && partitions.size() < kOffsetsPerTurn; ++place) {
      if (place->error == Error::none) { partitions.push_back(place->name); }
    }
    co_await add_offsets(call, request, group, std::move(partitions), offsets);
  }
  co_return offsets;
}

asio::awaitable<GroupOffsets> all_offsets(Call call, const OffsetFetchRequest& request, std::string group) {
  GroupOffsets offsets;
  for (std::string after; !call.connection->is_leaving();) {
    std::vector<std::string> partitions =
        co_await call.gateway().call(&Kafka::offset_partitions, group, after, kOffsetsPerTurn);
    if (partitions.empty()) { break; }
    after = partitions.back();
    co_await add_offsets(call, request, group, std::move(partitions), offsets);
  }
  co_return offsets;
}

[[nodiscard]] Topics<std::int32_t> visible_topics_of(const Call& call, const GroupOffsets& offsets) {
  Topics<std::int32_t> topics;
  for (const auto& [partition, offset] : offsets) {
    const auto [topic, number] = values::split_partition(partition);
    auto name = call.may_see(topic) ? kafka_name(topic) : std::nullopt;
    if (!name) { continue; }
    if (topics.empty() || topics.back().name != *name) { topics.push_back({.name = *std::move(name)}); }
    topics.back().partitions.push_back(number);
  }
  return topics;
}

void fill_in(const Call& call, OffsetFetchResponse::Partition& result, const FoundOffset& found) {
  if (found.is_unstable) {
    result.error = Error::unstable_offset_commit;
  } else if (call.reserve(2 * found.commit->metadata.size())) {
    result.offset = static_cast<std::int64_t>(found.commit->offset.value);
    result.leader_epoch = found.commit->leader_epoch;
    result.metadata = found.commit->metadata;
  }
}

/// A group that does not exist has no offsets.
asio::awaitable<OffsetFetchResponse::Group> offsets_of(Call call, const OffsetFetchRequest& request,
                                                       const OffsetFetchRequest::Group& asked, bool is_current) {
  const Error error = check_group_query(call, asked.name, is_current);
  GroupOffsets offsets;
  if (error == Error::none && !asked.topics) { offsets = co_await all_offsets(call, request, asked.name); }
  const Topics<std::int32_t> topics = asked.topics ? *asked.topics : visible_topics_of(call, offsets);
  const std::vector<Place> places = places_of(call, topics, std::nullopt);
  if (error == Error::none && asked.topics) { offsets = co_await named_offsets(call, request, asked.name, places); }
  OffsetFetchResponse::Group result{
      .name = asked.name, .topics = results_for<OffsetFetchResponse::Partition>(topics, places), .error = error};
  auto place = places.begin();
  for (OffsetFetchResponse::Partition* partition : in_a_row(result.topics)) {
    // Versions 0 and 1 have no error for the whole group.
    if (error != Error::none) { partition->error = error; }
    if (const auto found = offsets.find((place++)->name); found != offsets.end()) {
      fill_in(call, *partition, found->second);
    }
  }
  co_return result;
}

[[nodiscard]] DescribeGroupsResponse::Group description_of(std::string name, FoundGroup found) {
  if (!found) { return {.error = found.error(), .name = std::move(name)}; }
  if (!*found) { return {.name = std::move(name), .state = "Dead"}; }
  wire::KafkaGeneration& generation = (*found)->generation;
  DescribeGroupsResponse::Group group{.name = std::move(name),
                                      .state = std::string(to_string((*found)->phase)),
                                      .protocol_type = generation.protocol_type,
                                      .protocol = generation.protocol};
  for (wire::KafkaMember& member : generation.members) {
    const auto chosen = std::ranges::find(member.protocols, generation.protocol, &wire::NamedBytes::name);
    group.members.push_back({.id = member.id,
                             .instance_id = unless_empty(member.instance_id),
                             .client_id = member.client_id,
                             .client_host = member.client_host,
                             .metadata = {chosen == member.protocols.end() ? std::string() : std::move(chosen->bytes)},
                             .assignment = {std::move(member.assignment)}});
  }
  return group;
}

}  // namespace

/// A commit may have waited in its connection through an election, while its client has committed a later offset
/// elsewhere. Nothing tells it from a fresh one, so the client needs a new connection.
Served serve(Call call, OffsetCommitRequest request) {
  const NodeStatus status = co_await call.gateway().call(&Node::status);
  std::vector<Place> places =
      co_await look_up_for_group(call, request.group, places_of(call, request.topics, wire::Verb::subscribe));
  const bool may_be_late =
      status.term > call.connection->state().coordinator_term || is_overtaken(call, request, places);
  if (may_be_late) { fail_remaining(places, Error::not_coordinator); }
  wire::KafkaChange commit = commit_of(wire::KafkaAction::commit, request, places);
  commit.term = status.term;
  Error error = Error::none;
  const bool is_of_member = !commit.offsets.empty() && !request.member_id.empty();
  if (!commit.offsets.empty()) { error = co_await change_group(call, std::move(commit)); }
  if (is_of_member && error == Error::none) { extend_session(call, request); }
  fail_remaining(places, error);
  OffsetCommitResponse response;
  response.topics = results_for<PartitionError>(request.topics, places);
  call.respond(response);
  // FindCoordinator would lead the client back to this connection.
  if (may_be_late && status.role == raft::Role::leader) { call.connection->leave(); }
}

Served serve(Call call, TxnOffsetCommitRequest request) {
  std::vector<Place> places =
      co_await look_up_for_group(call, request.group, places_of(call, request.topics, wire::Verb::subscribe));
  wire::KafkaChange commit = commit_of(wire::KafkaAction::stage_offsets, request, places);
  if (!commit.offsets.empty()) {
    const Changed changed = co_await change_transaction(call, request.producer, std::move(commit));
    const Error error = error_of(changed);
    // Java's producer aborts at ILLEGAL_GENERATION, and takes the other code for fatal.
    fail_remaining(places, error == Error::rebalance_in_progress ? Error::illegal_generation : error);
  }
  TxnPartitionsResponse response;
  response.topics = results_for<PartitionError>(request.topics, places);
  call.respond(response);
}

/// An old offset would make a consumer read again, and none would make it start anew. So the node catches up first.
Served serve(Call call, OffsetFetchRequest request) {
  const bool is_current = co_await catch_up(call);
  if (call.version() < kOffsetFetchInBatches) { request.all.push_back(request.one); }
  OffsetFetchResponse response;
  for (const OffsetFetchRequest::Group& asked : request.all) {
    OffsetFetchResponse::Group group = co_await offsets_of(call, request, asked, is_current);
    response.all.push_back(std::move(group));
  }
  // Without memory, some offsets may be missing.
  if (call.connection->is_leaving()) { co_return; }
  if (call.version() < kOffsetFetchInBatches) { response.one = std::move(response.all.front()); }
  call.respond(response);
}

/// Assignments are opaque, so nothing is deleted while the group has members.
Served serve(Call call, OffsetDeleteRequest request) {
  const std::vector<Place> places =
      co_await look_up_for_group(call, request.group, places_of(call, request.topics, wire::Verb::subscribe));
  wire::KafkaChange forget{.action = wire::KafkaAction::forget_offsets, .name = request.group};
  std::string partitions;
  for (const Place& place : places) {
    if (place.error != Error::none) { continue; }
    forget.offsets.push_back({.partition = place.name});
    partitions += (partitions.empty() ? "" : " ") + place.name;
  }
  OffsetDeleteResponse response;
  response.error = co_await change_group(call, std::move(forget));
  audit_change(call, OffsetDeleteRequest::kApi.name, request.group, {.error = response.error}, partitions);
  if (response.error == Error::none) { response.topics = results_for<PartitionError>(request.topics, places); }
  call.respond(response);
}

Served serve(Call call, DescribeGroupsRequest request) {
  const bool is_current = co_await catch_up(call);
  DescribeGroupsResponse response;
  for (const std::string& name : request.groups) {
    FoundGroup group = co_await find_group(call, name, is_current);
    response.groups.push_back(description_of(name, std::move(group)));
    if (request.wants_operations) { response.groups.back().operations = group_operations(call, name); }
  }
  call.respond(response);
}

/// Clients ask every broker and join the lists, so only the coordinator has one.
Served serve(Call call, ListGroupsRequest request) {
  ListGroupsResponse response;
  const bool is_current = co_await catch_up(call);
  const NodeStatus status = co_await call.gateway().call(&Node::status);
  if (!is_current) { response.error = Error::coordinator_not_available; }
  if (!is_current || status.role != raft::Role::leader) { co_return call.respond(response); }
  const KafkaGroupQuery without_lags{.lags = Lags::omitted};
  std::vector<KafkaGroupInfo> groups = co_await query_kafka_groups(&call.gateway(), without_lags);
  std::ranges::sort(request.states);
  for (KafkaGroupInfo& group : groups) {
    std::string state(to_string(group.phase));
    const bool is_wanted = request.states.empty() || std::ranges::binary_search(request.states, state);
    if (is_wanted && call.allows(wire::Verb::group, group.name)) {
      response.groups.push_back({std::move(group.name), std::move(group.generation.protocol_type), std::move(state)});
    }
  }
  call.respond(response);
}

Served serve(Call call, DeleteGroupsRequest request) {
  DeleteGroupsResponse response;
  for (const std::string& name : request.groups) {
    if (call.connection->is_leaving()) { co_return; }
    wire::KafkaChange removal{.action = wire::KafkaAction::remove_group, .name = name};
    const Error error = co_await change_group(call, std::move(removal));
    audit_change(call, DeleteGroupsRequest::kApi.name, name, {.error = error});
    response.groups.push_back({name, error});
  }
  call.respond(response);
}

}  // namespace weir::broker::kafka
