// What admin tools do with topics. The changes of one request are made one after the other, each on its own.
#include <algorithm>
#include <utility>

#include "broker/kafka/apis/handlers.hpp"
#include "broker/kafka/apis/topic_configs.hpp"
#include "broker/kafka/apis/topic_ids.hpp"
#include "broker/service/read/kafka_name.hpp"
#include "values/partition_name.hpp"

namespace weir::broker::kafka {

namespace asio = boost::asio;

namespace {

/// What a config takes in memory and in a response, besides its value.
constexpr std::size_t kReportedConfigBytes = 512;

[[nodiscard]] std::unexpected<Refusal> no_leader_confirmed() {
  return refused(Error::not_controller, "no leader has confirmed what this node knows");
}

/// The topic as it is now. A missing one is an error, or else has only its name.
enum class IfMissing : std::uint8_t { refuse = 1, expect = 2 };
using FoundTopic = std::expected<TopicInfo, Refusal>;
asio::awaitable<FoundTopic> find_topic(Call call, std::string kafka_topic, std::optional<wire::Verb> verb,
                                       IfMissing if_missing) {
  const auto name = topic_for(call, kafka_topic, verb);
  if (!name) { co_return std::unexpected(name.error()); }
  if (call.connection->is_leaving()) { co_return no_leader_confirmed(); }
  const bool is_current = co_await catch_up(call);
  if (!is_current) { co_return no_leader_confirmed(); }
  std::optional<TopicInfo> topic = co_await call.gateway().call(&Node::topic, *name);
  if (if_missing == IfMissing::refuse) {
    if (topic) { co_return *std::move(topic); }
    co_return refused(Error::unknown_topic_or_partition, "topic '" + kafka_topic + "' not found");
  }
  if (topic) { co_return refused(Error::topic_already_exists, "topic '" + kafka_topic + "' exists"); }
  TopicInfo expected;
  expected.name = *name;
  co_return expected;
}

asio::awaitable<Refusal> make_change(Call call, WriteRequest request) {
  const Changed changed = co_await write_change(call, std::move(request), Asked::admin);
  co_return changed ? Refusal() : changed.error();
}

asio::awaitable<std::size_t> count_voters(Call call) {
  const auto status = co_await call.thread().status();
  co_return static_cast<std::size_t>(std::ranges::count(status->members, wire::MemberKind::voter, &MemberStatus::kind));
}

[[nodiscard]] std::vector<ConfigEdit> edits_of(const std::vector<ConfigValue>& configs) {
  std::vector<ConfigEdit> edits;
  edits.reserve(configs.size());
  for (const ConfigValue& config : configs) { edits.push_back({.config = config}); }
  return edits;
}

/// For the audit trail.
[[nodiscard]] std::string edits_text(const std::vector<ConfigEdit>& edits) {
  std::string text;
  for (const ConfigEdit& edit : edits) {
    text += (text.empty() ? "" : " ") + edit.config.name;
    if (edit.operation == ConfigEdit::kAppend) { text += '+'; }
    if (edit.operation == ConfigEdit::kSubtract) { text += '-'; }
    text += edit.operation == ConfigEdit::kDelete ? ":deleted" : '=' + edit.config.value.value_or("");
  }
  return text;
}

[[nodiscard]] Refusal too_many_partitions(std::size_t least) {
  return {.error = Error::invalid_partitions,
          .text = "the topic can have " + std::to_string(least) + " to " + std::to_string(values::kPartitionsMax) +
                  " partitions"};
}

[[nodiscard]] std::int32_t partitions_of(const CreateTopicsRequest::Topic& topic, const HttpLimits& limits) {
  if (!topic.assignments.empty()) { return static_cast<std::int32_t>(topic.assignments.size()); }
  return topic.partitions == -1 ? static_cast<std::int32_t>(limits.kafka_partitions) : topic.partitions;
}

/// Any replication factor is accepted: each member has all events.
asio::awaitable<Refusal> create_topic(Call call, CreateTopicsRequest::Topic asked, bool only_validates) {
  const FoundTopic topic = co_await find_topic(call, asked.name, wire::Verb::topic, IfMissing::expect);
  if (!topic) { co_return topic.error(); }
  const std::int32_t partitions = partitions_of(asked, call.thread().limits());
  if (partitions < 1 || std::cmp_greater(partitions, values::kPartitionsMax)) { co_return too_many_partitions(1); }
  const std::size_t voters = co_await count_voters(call);
  auto change = change_configs(*topic, edits_of(asked.configs), Others::go, call.thread().limits(), voters);
  if (!change || only_validates) { co_return change ? Refusal() : change.error(); }
  wire::TopicChange& settings = *change->settings;
  settings.settings = settings.applied_to({});
  settings.action = wire::TopicAction::create;
  settings.unsets_compact = false;
  settings.partitions = static_cast<std::uint16_t>(partitions);
  WriteRequest joined(change->joined());
  co_return co_await make_change(call, std::move(joined));
}

asio::awaitable<Refusal> add_partitions(Call call, CreatePartitionsRequest::Topic asked, bool only_validates) {
  const FoundTopic topic = co_await find_topic(call, asked.name, wire::Verb::topic, IfMissing::refuse);
  if (!topic) { co_return topic.error(); }
  const std::size_t least = std::max<std::size_t>(1, topic->partitions.size()) + 1;
  if (std::cmp_less(asked.count, least) || std::cmp_greater(asked.count, values::kPartitionsMax)) {
    co_return too_many_partitions(least);
  }
  if (only_validates) { co_return Refusal(); }
  WriteRequest change(wire::TopicChange{.topic = topic->name,
                                        .action = wire::TopicAction::change,
                                        .settings = wire::kAllKept,
                                        .partitions = static_cast<std::uint16_t>(asked.count)});
  Refusal refusal = co_await make_change(call, std::move(change));
  if (refusal.error == Error::topic_already_exists) { refusal.error = Error::invalid_partitions; }
  co_return refusal;
}

asio::awaitable<Refusal> alter_topic(Call call, ResourceWith<ConfigEdit> asked, Others others, bool only_validates) {
  if (asked.kind != kTopicResource) {
    co_return refused(Error::invalid_request, "only topics have configs; a broker has its file of settings").error();
  }
  const FoundTopic topic = co_await find_topic(call, asked.name, wire::Verb::topic, IfMissing::refuse);
  if (!topic) { co_return topic.error(); }
  const std::size_t voters = co_await count_voters(call);
  auto change = change_configs(*topic, asked.configs, others, call.thread().limits(), voters);
  if (!change || only_validates) { co_return change ? Refusal() : change.error(); }
  WriteRequest joined(change->joined());
  co_return co_await make_change(call, std::move(joined));
}

Served alter_topics(Call call, IncrementalAlterConfigsRequest request, Others others) {
  AlterConfigsResponse response;
  for (const ResourceWith<ConfigEdit>& asked : request.resources) {
    Refusal refusal = co_await alter_topic(call, asked, others, request.only_validates);
    if (!request.only_validates) {
      const std::string rest = others == Others::go ? " others:deleted" : "";
      audit_change(call, AlterConfigsRequest::kApi.name, asked.name, refusal, edits_text(asked.configs) + rest);
    }
    response.resources.push_back({refusal.error, std::move(refusal.text), asked.kind, asked.name});
  }
  call.respond(response);
}

asio::awaitable<std::expected<Configs, Refusal>> configs_of(Call call, std::int8_t kind, std::string name) {
  const std::size_t voters = co_await count_voters(call);
  if (kind == kBrokerResource) { co_return broker_configs(call.thread().limits(), voters); }
  if (kind != kTopicResource) { co_return refused(Error::invalid_request, "only topics and brokers have configs"); }
  const FoundTopic topic = co_await find_topic(call, std::move(name), std::nullopt, IfMissing::refuse);
  if (!topic) { co_return std::unexpected(topic.error()); }
  co_return topic_configs(*topic, call.thread().limits(), voters);
}

}  // namespace

Served serve(Call call, CreateTopicsRequest request) {
  const auto status = co_await call.thread().status();
  CreateTopicsResponse response;
  for (const CreateTopicsRequest::Topic& asked : request.topics) {
    Refusal refusal = co_await create_topic(call, asked, request.only_validates);
    if (!request.only_validates) {
      std::vector<ConfigEdit> edits = edits_of(asked.configs);
      edits.push_back({.config = {"partitions", std::to_string(partitions_of(asked, call.thread().limits()))}});
      audit_change(call, CreateTopicsRequest::kApi.name, asked.name, refusal, edits_text(edits));
    }
    CreateTopicsResponse::Topic& result = response.topics.emplace_back(asked.name);
    result.error = refusal.error;
    result.text = std::move(refusal.text);
    if (refusal.error != Error::none) { continue; }
    if (!request.only_validates) {
      result.id = co_await id_of_topic(call, topic_of_kafka_name(asked.name).value_or(""));
    }
    result.partitions = partitions_of(asked, call.thread().limits());
    result.replication_factor = static_cast<std::int16_t>(status->members.size());
    for (const ConfigValue& config : asked.configs) {
      result.configs.push_back({.config = as_reported(config, call.thread().limits())});
    }
  }
  call.respond(response);
}

Served serve(Call call, DeleteTopicsRequest request) {
  for (std::string& name : request.names) { request.topics.push_back({.name = std::move(name)}); }
  DeleteTopicsResponse response;
  for (const DeleteTopicsRequest::Topic& asked : request.topics) {
    if (call.connection->is_leaving()) { co_return; }
    NamedTopic topic = topic_for(call, asked.name.value_or(""), wire::Verb::topic);
    if (!asked.name) {
      std::vector<Uuid> id(1, asked.id);
      std::vector<NamedTopic> found = co_await topics_by_id(call, std::move(id), wire::Verb::topic);
      topic = std::move(found.front());
    }
    Refusal refusal = topic ? Refusal() : topic.error();
    if (refusal.error == Error::none) {
      WriteRequest removal(wire::TopicChange{.topic = *topic, .action = wire::TopicAction::remove, .settings = {}});
      refusal = co_await make_change(call, std::move(removal));
    }
    audit_change(call, DeleteTopicsRequest::kApi.name, topic ? *topic : asked.name.value_or(""), refusal);
    response.topics.push_back(
        {topic ? kafka_name(*topic) : asked.name, refusal.error, std::move(refusal.text), asked.id});
  }
  call.respond(response);
}

Served serve(Call call, CreatePartitionsRequest request) {
  CreatePartitionsResponse response;
  for (const CreatePartitionsRequest::Topic& asked : request.topics) {
    Refusal refusal = co_await add_partitions(call, asked, request.only_validates);
    if (!request.only_validates) {
      audit_change(call, CreatePartitionsRequest::kApi.name, asked.name, refusal, std::to_string(asked.count));
    }
    response.topics.push_back({asked.name, refusal.error, std::move(refusal.text)});
  }
  call.respond(response);
}

Served serve(Call call, DeleteRecordsRequest request) {
  const bool is_current = co_await catch_up(call);
  const Places places = co_await look_up(call, places_of(call, request.topics, wire::Verb::topic));
  DeleteRecordsResponse response;
  response.topics = results_for<DeleteRecordsResponse::Partition>(request.topics, places.all);
  const auto asked = in_a_row(request.topics);
  const auto results = in_a_row(response.topics);
  for (std::size_t i = 0; i < results.size(); ++i) {
    const Place& place = places.all[i];
    Error& error = results[i]->error;
    const Offset before = asked[i]->before == DeleteRecordsRequest::kAll
                              ? place.info.next_offset
                              : Offset{static_cast<std::uint64_t>(asked[i]->before)};
    if (error == Error::none && (!is_current || call.connection->is_leaving())) {
      error = Error::not_leader_or_follower;
    }
    if (error == Error::none && before > place.info.next_offset) { error = Error::offset_out_of_range; }
    if (error != Error::none) { continue; }
    wire::KafkaChange change{.action = wire::KafkaAction::truncate,
                             .name = std::string(values::whole_topic(place.name))};
    change.offsets.push_back({.partition = place.name, .offset = before});
    const Changed changed = co_await write_change(call, std::move(change), Asked::admin);
    audit_change(call, DeleteRecordsRequest::kApi.name, place.name, changed ? Refusal() : changed.error(),
                 "before " + std::to_string(before.value));
    if (changed) {
      results[i]->first_offset = static_cast<std::int64_t>(std::get<wire::KafkaChanged>(*changed).number);
    } else {
      error = changed.error().error == Error::not_controller ? Error::not_leader_or_follower : changed.error().error;
    }
  }
  call.respond(response);
}

Served serve(Call call, DescribeConfigsRequest request) {
  DescribeConfigsResponse response;
  for (DescribeConfigsRequest::Resource& asked : request.resources) {
    auto configs = co_await configs_of(call, asked.kind, asked.name);
    const Refusal refusal = configs ? Refusal() : configs.error();
    response.resources.push_back({refusal.error, refusal.text, asked.kind, std::move(asked.name)});
    const std::vector<std::string> wanted = std::move(asked.configs).value_or(std::vector<std::string>());
    for (DescribeConfigsResponse::Config& each : std::move(configs).value_or(Configs())) {
      if (!wanted.empty() && std::ranges::find(wanted, each.config.name) == wanted.end()) { continue; }
      if (!call.reserve(kReportedConfigBytes + (2 * each.config.value->size()))) { co_return; }
      response.resources.back().configs.push_back(std::move(each));
    }
  }
  call.respond(response);
}

Served serve(Call call, AlterConfigsRequest request) {
  IncrementalAlterConfigsRequest edits;
  edits.only_validates = request.only_validates;
  for (ResourceWith<ConfigValue>& each : request.resources) {
    edits.resources.push_back({each.kind, std::move(each.name), edits_of(each.configs)});
  }
  return alter_topics(std::move(call), std::move(edits), Others::go);
}

Served serve(Call call, IncrementalAlterConfigsRequest request) {
  return alter_topics(std::move(call), std::move(request), Others::stay);
}

}  // namespace weir::broker::kafka
