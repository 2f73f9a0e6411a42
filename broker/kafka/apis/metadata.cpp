// The cluster as Kafka's clients see it: the Raft leader leads all partitions, and is controller and coordinator.
#include <algorithm>
#include <utility>

#include "broker/kafka/apis/handlers.hpp"
#include "broker/kafka/apis/operations.hpp"
#include "broker/kafka/apis/topic_ids.hpp"
#include "broker/kafka/apis/transactions.hpp"
#include "broker/runtime/endpoint.hpp"
#include "broker/service/kafka_queries.hpp"
#include "broker/service/read/kafka_name.hpp"
#include "broker/service/session/offload.hpp"

namespace weir::broker::kafka {

namespace asio = boost::asio;

namespace {

/// A broker's id follows from its name. Its first byte is 0: librdkafka takes the controller's for the end
/// of the cluster's id, which stands before it.
constexpr std::uint64_t kBrokerIds = std::uint64_t{1} << 24;
/// About what they take in memory and in a response, besides a topic's name and the lists of replicas.
constexpr std::size_t kListedTopicBytes = 128;
constexpr std::size_t kListedPartitionBytes = 32;
/// Each is a write of its own. A client that names more new topics asks again.
constexpr std::size_t kCreatedPerRequest = 64;
/// From this version on, a request may name a topic by its id alone.
constexpr int kMetadataByIds = 12;

struct Cluster {
  std::string id;
  std::vector<Broker> brokers;  ///< this node and its connected peers, if they have a Kafka port
  Broker coordinator;           ///< the leader, if it is among them
  /// The same. If the leader has no Kafka port, it is this node: any node serves writes and reads.
  Broker leader;
  Replicas replicas;
  std::int32_t operations = kOperationsOmitted;
};

[[nodiscard]] std::int32_t broker_id(const MemberStatus& member) {
  return static_cast<std::int32_t>(member.node.value % kBrokerIds);
}

/// The leader knows who responds, and who needs a snapshot. Other nodes know only whom they are connected to.
[[nodiscard]] bool is_in_sync(const MemberStatus& member, const NodeStatus& status) {
  return member.connected.value_or(true) && member.healthy.value_or(true) &&
         (!member.match_index || member.match_index->next() >= status.first_index);
}

/// The voters, so that a partition is below min.insync.replicas exactly when there is no majority. The leader of the
/// partitions comes first, whatever it is.
[[nodiscard]] Replicas replicas_of(const NodeStatus& status, std::int32_t leader) {
  Replicas replicas;
  for (const MemberStatus& member : status.members) {
    const std::int32_t id = broker_id(member);
    if (id != leader && member.kind != wire::MemberKind::voter) { continue; }
    const auto add = [id, leader](std::vector<std::int32_t>& to) {
      to.insert(id == leader ? to.begin() : to.end(), id);
    };
    add(replicas.all);
    if (id == leader || is_in_sync(member, status)) { add(replicas.in_sync); }
    if (!member.connected.value_or(true)) { add(replicas.offline); }
  }
  return replicas;
}

[[nodiscard]] Cluster cluster_of(const NodeStatus& status) {
  Cluster cluster;
  cluster.id = status.cluster_id;
  Broker self;
  bool has_leader = false;
  for (const MemberStatus& member : status.members) {
    const bool leads = member.name == status.leader;
    has_leader = has_leader || (leads && member.connected.value_or(true));
    const auto address = values::parse_address(member.kafka_address);
    if (!address) { continue; }
    cluster.brokers.push_back({broker_id(member), address->host, address->port});
    if (leads) { cluster.coordinator = cluster.brokers.back(); }
    if (member.node == status.node) { self = cluster.brokers.back(); }
  }
  if (has_leader) { cluster.leader = cluster.coordinator.id < 0 ? self : cluster.coordinator; }
  cluster.replicas = replicas_of(status, cluster.leader.id);
  return cluster;
}

struct ListedTopic {
  NullableText name;
  Uuid id = {};
  Error error = Error::none;
  std::uint32_t partitions = 0;
  std::int32_t operations = kOperationsOmitted;
};
using Listed = std::vector<ListedTopic>;

/// Has one for each topic of the request, whether that has a name or only an id.
asio::awaitable<std::vector<NamedTopic>> asked_topics(Call call, const MetadataRequest& request) {
  std::vector<Uuid> ids;
  for (const MetadataRequest::Topic& asked : *request.topics) {
    if (!asked.name) { ids.push_back(asked.id); }
  }
  std::vector<NamedTopic> by_id = co_await topics_by_id(call, std::move(ids), std::nullopt);
  auto next = by_id.begin();
  std::vector<NamedTopic> topics;
  for (const MetadataRequest::Topic& asked : *request.topics) {
    topics.push_back(asked.name ? topic_for(call, *asked.name, std::nullopt) : std::move(*next++));
  }
  co_return topics;
}

asio::awaitable<Listed> list_named(Call call, const MetadataRequest& request) {
  const std::vector<NamedTopic> topics = co_await asked_topics(call, request);
  Listed listed;
  std::vector<std::string> names;
  for (const MetadataRequest::Topic& asked : *request.topics) {
    const NamedTopic& topic = topics[listed.size()];
    listed.push_back({.name = topic ? kafka_name(*topic) : asked.name,
                      .id = asked.name ? Uuid{} : asked.id,
                      .error = topic ? Error::none : topic.error().error});
    if (!listed.back().name && call.version() < kMetadataByIds) { listed.back().name = ""; }
    names.push_back(topic.value_or(""));
  }
  const FoundPartitions found = co_await query_partitions(&call.gateway(), names);
  co_await keep_names(call, names, found);
  std::size_t creations_left = kCreatedPerRequest;
  for (std::size_t i = 0; i < listed.size(); ++i) {
    ListedTopic& topic = listed[i];
    topic.partitions = found.partitions[i].count;
    if (topic.partitions > 0) { topic.id = uuid_of(found.partitions[i].topic); }
    if (topic.error != Error::none || topic.partitions > 0) { continue; }
    const bool creates = request.may_create && (*request.topics)[i].name && call.allows(wire::Verb::publish, names[i]);
    topic.error = creates ? Error::leader_not_available : Error::unknown_topic_or_partition;
    if (!creates || creations_left == 0) { continue; }
    const auto opened = co_await open_topic(call, names[i]);
    topic.error = opened ? Error::none : opened.error();
    // In Metadata, clients give up at no other code.
    if (topic.error == Error::policy_violation) { topic.error = Error::invalid_topic; }
    topic.partitions = opened.value_or(0);
    if (opened) { topic.id = co_await id_of_topic(call, names[i]); }
    creations_left = topic.error == Error::leader_not_available ? 0 : creations_left - 1;
  }
  co_return listed;
}

asio::awaitable<Listed> list_all(Call call) {
  Listed listed;
  TopicVisit add = [&](std::string name, const TopicInfo& topic) {
    const auto partitions = static_cast<std::uint32_t>(std::max<std::size_t>(1, topic.partitions.size()));
    listed.push_back({.name = std::move(name), .id = uuid_of(topic.uuid), .partitions = partitions});
    return call.reserve(kListedTopicBytes + topic.name.size());
  };
  co_await visit_topics(call, std::move(add));
  co_return listed;
}

[[nodiscard]] std::string encode_metadata(const RequestHeader& header, const Cluster& cluster, const Listed& listed) {
  MetadataResponse response;
  Replicas replicas = cluster.replicas;
  for (const Broker& broker : cluster.brokers) { response.nodes.push_back({.broker = broker}); }
  response.cluster_id = cluster.id;
  response.controller = cluster.leader.id;
  response.operations = cluster.operations;
  const auto partition = [&](std::size_t index) {
    return MetadataResponse::Partition{.error = cluster.leader.id < 0 ? Error::leader_not_available : Error::none,
                                       .index = static_cast<std::int32_t>(index),
                                       .leader = cluster.leader.id,
                                       .replicas = &replicas};
  };
  response.topics = {listed.size(), [&](std::size_t i) {
                       return MetadataResponse::Topic{.error = listed[i].error,
                                                      .name = listed[i].name,
                                                      .partitions = {listed[i].partitions, partition},
                                                      .id = listed[i].id,
                                                      .operations = listed[i].operations};
                     }};
  return encode_response(header, response);
}

[[nodiscard]] Refusal check_coordinator_key(const Call& call, std::int8_t kind, const std::string& key) {
  if (kind == FindCoordinatorRequest::kOfGroup) {
    return {.error = call.authorizes(wire::Verb::group, key) ? Error::none : Error::group_authorization_failed};
  }
  if (kind != FindCoordinatorRequest::kOfTransaction) {
    return {.error = Error::invalid_request, .text = "only groups and transactions have coordinators"};
  }
  Refusal refusal = check_transactional_id(call, key);
  // librdkafka retries all but failed authorizations, and Java's client shows the text only with this one.
  if (refusal.error == Error::invalid_request) { refusal.error = Error::cluster_authorization_failed; }
  return refusal;
}

[[nodiscard]] FindCoordinatorResponse::Found coordinator_for(const Cluster& cluster, const std::string& key,
                                                             Refusal refusal) {
  if (refusal.error != Error::none) { return {.key = key, .error = refusal.error, .text = std::move(refusal.text)}; }
  if (cluster.coordinator.id >= 0) { return {.key = key, .broker = cluster.coordinator}; }
  return {
      .key = key,
      .error = Error::coordinator_not_available,
      .text = cluster.leader.id < 0 ? "there is no leader" : "the leader has no Kafka port; open it on all members"};
}

}  // namespace

/// A node that is cut off closes the connection. If it responded, clients would never ask another one.
Served serve(Call call, MetadataRequest request) {
  const bool is_current = co_await catch_up(call);
  if (!is_current) { co_return call.connection->leave(); }
  const bool wants_all = !request.topics || (call.version() == 0 && request.topics->empty());
  Listed listed;
  if (wants_all) {
    listed = co_await list_all(call);
  } else {
    listed = co_await list_named(call, request);
  }
  if (request.wants_topic_operations) {
    for (ListedTopic& topic : listed) { topic.operations = topic_operations(call, topic.name.value_or("")); }
  }
  const auto status = co_await call.thread().status();
  Cluster cluster = cluster_of(*status);
  if (request.wants_cluster_operations) { cluster.operations = cluster_operations(); }
  if (cluster.brokers.empty()) { co_return call.connection->leave(); }
  std::size_t partitions = 0;
  for (const ListedTopic& topic : listed) { partitions += topic.partitions; }
  const std::size_t bytes =
      partitions * (kListedPartitionBytes + (2 * sizeof(std::int32_t) * cluster.replicas.all.size()));
  if (call.connection->is_leaving() || !call.reserve(bytes)) { co_return; }
  if (bytes < kLongTextBytes) { co_return call.respond_with(encode_metadata(call.header, cluster, listed)); }
  auto encode = [&] { return encode_metadata(call.header, cluster, std::exchange(listed, {})); };
  std::string frame = co_await offload<std::string>(call.thread(), std::move(encode));
  call.respond_with(std::move(frame));
}

Served serve(Call call, FindCoordinatorRequest request) {
  const bool is_current = co_await catch_up(call);
  if (!is_current) { co_return call.connection->leave(); }
  const NodeStatus status = co_await call.gateway().call(&Node::status);
  const Cluster cluster = cluster_of(status);
  const auto find = [&](const std::string& key) {
    return coordinator_for(cluster, key, check_coordinator_key(call, request.kind, key));
  };
  FindCoordinatorResponse response;
  response.one = find(request.key);
  for (const std::string& key : request.keys) { response.all.push_back(find(key)); }
  call.respond(response);
}

Served serve(Call call, DescribeClusterRequest request) {
  const auto status = co_await call.thread().status();
  const Cluster cluster = cluster_of(*status);
  DescribeClusterResponse response;
  if (request.endpoint_type != DescribeClusterRequest::kBrokers) {
    response.error = Error::mismatched_endpoint_type;
    response.text = "weir has no controllers of their own; use bootstrap.servers";
    co_return call.respond(response);
  }
  if (request.wants_operations) { response.operations = cluster_operations(); }
  response.cluster_id = cluster.id;
  response.controller = cluster.leader.id;
  for (const Broker& broker : cluster.brokers) { response.nodes.push_back({.broker = broker}); }
  call.respond(response);
}

/// Sizes are those of the retained payloads, which all members have alike.
Served serve(Call call, DescribeLogDirsRequest request) {
  DescribeLogDirsResponse response;
  if (!call.authorizes(wire::Verb::metrics, {})) {
    response.error = Error::cluster_authorization_failed;
    co_return call.respond(response);
  }
  DescribeLogDirsResponse::Directory& directory = response.directories.emplace_back();
  directory.path = call.thread().server().config.data;
  if (request.topics) {
    const Places places = co_await look_up(call, places_of(call, *request.topics, std::nullopt));
    auto place = places.all.begin();
    for (const TopicOf<std::int32_t>& topic : *request.topics) {
      directory.topics.push_back({.name = topic.name});
      for (const std::int32_t index : topic.partitions) {
        const auto bytes = static_cast<std::int64_t>(place->info.bytes);
        if ((place++)->error == Error::none) { directory.topics.back().partitions.push_back({index, bytes}); }
      }
    }
    co_return call.respond(response);
  }
  TopicVisit add = [&](std::string name, const TopicInfo& topic) {
    auto& sizes = directory.topics.emplace_back(std::move(name)).partitions;
    if (topic.partitions.empty()) { sizes.push_back({0, static_cast<std::int64_t>(topic.bytes)}); }
    for (const PartitionInfo& each : topic.partitions) {
      sizes.push_back({static_cast<std::int32_t>(sizes.size()), static_cast<std::int64_t>(each.bytes)});
    }
    return call.reserve(2 * (kListedTopicBytes + topic.name.size() + (sizes.size() * kListedPartitionBytes)));
  };
  co_await visit_topics(call, std::move(add));
  if (call.connection->is_leaving()) { co_return; }
  auto encode = [&] { return encode_response(call.header, response); };
  std::string frame = co_await offload<std::string>(call.thread(), std::move(encode));
  call.respond_with(std::move(frame));
}

Served serve(Call call, DescribeAclsRequest /*request*/) {
  DescribeAclsResponse response;
  response.error = Error::security_disabled;
  response.text = "weir has no ACLs: rights belong to tokens (weir token ls)";
  co_return call.respond(response);
}

}  // namespace weir::broker::kafka
