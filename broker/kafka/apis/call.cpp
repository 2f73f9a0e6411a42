#include "broker/kafka/apis/call.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/runtime/hop.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/access/visible_topics.hpp"
#include "broker/service/kafka_queries.hpp"
#include "broker/service/read/kafka_name.hpp"
#include "broker/service/session/audit.hpp"
#include "values/partition_name.hpp"

namespace weir::broker::kafka {

namespace asio = boost::asio;

namespace {

/// Monitors read these. An empty one would make them report that all is well.
constexpr std::array<std::string_view, 5> kInternalToKafka{
    "__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata", "__remote_log_metadata"};

[[nodiscard]] Error produce_error(FailureKind kind, Error otherwise) {
  switch (kind) {
    case FailureKind::unauthenticated:
    case FailureKind::forbidden:
      return Error::topic_authorization_failed;
    case FailureKind::no_topic:
      return Error::unknown_topic_or_partition;
    case FailureKind::too_large:
      return Error::message_too_large;
    case FailureKind::no_leader:
    case FailureKind::draining:
    case FailureKind::behind:
    case FailureKind::unfit:
      return Error::not_leader_or_follower;
    case FailureKind::topic_closed:
    case FailureKind::quota_exceeded:
      return Error::policy_violation;
    case FailureKind::quota:
    case FailureKind::above_share:
    case FailureKind::rate_limited:
    case FailureKind::overloaded:
    case FailureKind::older_members:
      return Error::not_enough_replicas;
    case FailureKind::disk_full:
    case FailureKind::bucket_unavailable:
      return Error::kafka_storage_error;
    case FailureKind::outcome_unknown:
      return Error::request_timed_out;
    default:
      return otherwise;
  }
}

[[nodiscard]] Error group_error(FailureKind kind) {
  switch (kind) {
    case FailureKind::unauthenticated:
    case FailureKind::forbidden:
      return Error::group_authorization_failed;
    case FailureKind::no_group:
      return Error::group_id_not_found;
    case FailureKind::conflict:
    case FailureKind::bad_request:
      return Error::invalid_group_id;
    case FailureKind::quota:
      return Error::invalid_commit_offset_size;
    default:
      return Error::coordinator_not_available;
  }
}

[[nodiscard]] Error admin_error(const Failure& failure) {
  switch (failure.kind) {
    case FailureKind::expectation_failed:
      return Error::offset_out_of_range;
    case FailureKind::conflict:
      return Error::topic_already_exists;
    case FailureKind::quota:
    case FailureKind::older_members:
      return Error::policy_violation;
    case FailureKind::bad_request:
      return Error::invalid_request;
    default:
      return failure.is_transient() ? Error::not_controller : produce_error(failure.kind, Error::invalid_request);
  }
}

[[nodiscard]] std::optional<Error> producer_error(wire::RefusalKind kind) {
  switch (kind) {
    case wire::RefusalKind::out_of_sequence:
      return Error::out_of_order_sequence_number;
    case wire::RefusalKind::old_epoch:
      return Error::invalid_producer_epoch;
    case wire::RefusalKind::unknown_producer:
      return Error::unknown_producer_id;
    case wire::RefusalKind::no_transactional_id:
      return Error::invalid_producer_id_mapping;
    case wire::RefusalKind::no_transaction:
      return Error::invalid_txn_state;
    case wire::RefusalKind::transaction_busy:
    case wire::RefusalKind::maybe_late:
      return Error::not_enough_replicas;
    default:
      return std::nullopt;
  }
}

[[nodiscard]] std::vector<std::string> names_of(const std::vector<Place>& places) {
  std::vector<std::string> names;
  for (const Place& place : places) {
    if (place.error == Error::none) { names.push_back(place.name); }
  }
  return names;
}

void audit_kafka_denial(const Call& call, const Failure& failure) {
  audit_if_denied(call.connection->session(), "Kafka API " + std::to_string(call.header.key), failure);
}

}  // namespace

bool Call::authorizes(wire::Verb verb, std::string_view what) const {
  const Decision allowed = authorize(caller(), verb, what);
  if (!allowed) { audit_kafka_denial(*this, allowed.error()); }
  return allowed.has_value();
}

bool Call::allows(wire::Verb verb, std::string_view what) const {
  return broker::allows(caller(), verb, what);
}

bool Call::may_see(std::string_view topic) const {
  return authorize_topic(caller(), topic).has_value();
}

void Call::respond_with(std::string frame) const {
  std::vector<std::string> pieces;
  pieces.push_back(std::move(frame));
  respond_in_pieces(std::move(pieces));
}

void Call::respond_in_pieces(std::vector<std::string> pieces) const {
  if (!connection->session().visitor().is_admitted()) {
    connection->leave();
  } else if (const std::size_t bytes = size_of(pieces); !connection->make_room_for(bytes)) {
    connection->close_at(Limit::buffer_memory, "a response of " + std::to_string(bytes) + " bytes");
  } else {
    for (std::string& piece : pieces) { connection->respond(connection->expect_response(), std::move(piece)); }
  }
}

bool Call::reserve(std::size_t bytes) const {
  if (connection->reserve(bytes)) { return true; }
  connection->close_at(Limit::buffer_memory, "the response to Kafka API " + std::to_string(header.key));
  return false;
}

Refusal refusal_of(const Written& refused, Asked asked) {
  const wire::Refused* const by_cluster = refused ? &std::get<wire::Refused>(*refused) : nullptr;
  Failure failure = by_cluster == nullptr ? refused.error() : failure_of(*by_cluster, Retry::unsafe);
  Error error = asked == Asked::group ? group_error(failure.kind) : admin_error(failure);
  if (asked == Asked::produce) {
    error = (by_cluster == nullptr ? std::nullopt : producer_error(by_cluster->kind))
                .value_or(produce_error(failure.kind, Error::invalid_record));
  }
  return {.error = error, .text = std::move(failure.detail), .reason = failure.reason};
}

asio::awaitable<Written> write_request(Call call, WriteRequest request) {
  const WriteOptions options{.timeout_ms = call.thread().limits().publish_timeout_ms};
  WriteContent content(std::move(request));
  Written written = co_await result_of(call.connection->session(), &ClientSession::write, std::move(content), options);
  if (!written) { audit_kafka_denial(call, written.error()); }
  co_return written;
}

asio::awaitable<Changed> write_change(Call call, WriteRequest request, Asked asked) {
  Written written = co_await write_request(call, std::move(request));
  if (written && !std::holds_alternative<wire::Refused>(*written)) { co_return *std::move(written); }
  co_return std::unexpected(refusal_of(written, asked));
}

void audit_change(const Call& call, std::string_view request, std::string_view what, const Refusal& outcome,
                  std::string_view details) {
  // A denial has its line already.
  if (outcome.error == Error::topic_authorization_failed || outcome.error == Error::group_authorization_failed) {
    return;
  }
  const std::string target = std::string(request) + ' ' + std::string(what);
  const std::string status = std::to_string(std::to_underlying(outcome.error));
  const std::string text = outcome.text.value_or("");
  const Audited line{.request = target, .status = status, .body = details, .outcome = text};
  ClientSession& session = call.connection->session();
  // These codes also stand for an unknown outcome, whose line must never be left out.
  const bool may_be_done = outcome.error == Error::none || outcome.error == Error::request_timed_out ||
                           outcome.error == Error::not_controller || outcome.error == Error::coordinator_not_available;
  may_be_done ? audit_done(session, kChangedForClient, line) : audit_failure(session, line);
}

asio::awaitable<bool> catch_up(const Call& call) {
  return call.gateway().call(&Node::barrier, kCatchUpMs);
}

std::expected<std::string, Refusal> topic_for(const Call& call, std::string_view kafka_topic,
                                              std::optional<wire::Verb> verb) {
  auto topic = topic_of_kafka_name(kafka_topic);
  if (!topic) {
    return refused(Error::invalid_topic,
                   "a topic's name has 1 to 16 levels of A-Z a-z 0-9 _ -, split by single dots, and 249 bytes at most");
  }
  Decision allowed = verb ? authorize(call.caller(), *verb, *topic) : authorize_topic(call.caller(), *topic);
  if (allowed) { return *std::move(topic); }
  audit_kafka_denial(call, allowed.error());
  return refused(Error::topic_authorization_failed, std::move(allowed.error().detail));
}

Place place_of(const std::expected<std::string, Refusal>& topic, std::int32_t index) {
  if (!topic) { return {.error = topic.error().error}; }
  const auto number = static_cast<std::uint32_t>(index);
  if (number >= values::kPartitionsMax) { return {.error = Error::unknown_topic_or_partition}; }
  return {.name = values::partition_name(*topic, number)};
}

asio::awaitable<void> keep_names(Call call, const std::vector<std::string>& names, const FoundPartitions& found) {
  constexpr std::uint64_t kRenewalMs = std::uint64_t{24} * 60 * 60 * 1000;
  // Clients ask again and again, so the rest follows.
  std::size_t writes_left = 16;
  for (std::size_t i = 0; i < names.size() && writes_left > 0; ++i) {
    const std::optional<std::uint64_t> kept_ms = found.partitions[i].name_kept_ms;
    if (!kept_ms || *kept_ms + kRenewalMs > wall_clock_ms()) { continue; }
    WriteRequest request(wire::KafkaChange{.action = wire::KafkaAction::keep_name, .name = names[i]});
    const Written written = co_await write_request(call, std::move(request));
    writes_left = written && std::holds_alternative<wire::KafkaChanged>(*written) ? writes_left - 1 : 0;
  }
}

asio::awaitable<Places> look_up(Call call, std::vector<Place> places) {
  FoundPartitions found = co_await query_partitions(&call.gateway(), names_of(places));
  bool is_current = true;
  if (!std::ranges::all_of(found.partitions, &FoundPartition::exists)) {
    is_current = co_await catch_up(call);
    const std::vector<std::string> names = names_of(places);
    found = co_await query_partitions(&call.gateway(), names);
    co_await keep_names(call, names, found);
  }
  auto next = found.partitions.begin();
  for (Place& place : places) {
    if (place.error != Error::none) { continue; }
    if (!next->exists) { place.error = is_current ? Error::unknown_topic_or_partition : Error::not_leader_or_follower; }
    place.keeps_copied_ids = next->keeps_copied_ids;
    place.is_compacted = next->is_compacted;
    place.has_topic = next->count > 0;
    place.info = (next++)->info;
  }
  Places all{.all = std::move(places), .applied = found.applied};
  co_return all;
}

asio::awaitable<std::vector<Place>> look_up_as_coordinator(Call call, std::vector<Place> places) {
  Places found = co_await look_up(call, std::move(places));
  for (Place& place : found.all) {
    if (place.error == Error::not_leader_or_follower) { place.error = Error::coordinator_not_available; }
  }
  co_return std::move(found.all);
}

asio::awaitable<std::expected<std::uint32_t, Error>> open_topic(Call call, std::string topic) {
  if (std::ranges::find(kInternalToKafka, topic) != kInternalToKafka.end()) {
    call.connection->log_refusal("did not create a topic for a Kafka client", topic,
                                 "weir has no such internal topic; ask for the offsets of groups with OffsetFetch");
    co_return std::unexpected(Error::unknown_topic_or_partition);
  }
  wire::KafkaChange change{.action = wire::KafkaAction::open_topic, .name = topic};
  const std::size_t partitions = call.thread().limits().kafka_partitions;
  if (partitions > 1) { change.partitions = static_cast<std::uint16_t>(partitions); }
  WriteRequest request(std::move(change));
  const Written written = co_await write_request(call, std::move(request));
  const auto* const by_cluster = written ? std::get_if<wire::Refused>(&*written) : nullptr;
  if (written && by_cluster == nullptr) {
    co_return std::max(1U, static_cast<std::uint32_t>(std::get<wire::KafkaChanged>(*written).number));
  }
  const Failure failure = written ? failure_of(*by_cluster, Retry::unsafe) : written.error();
  if (failure.kind == FailureKind::no_topic) { co_return std::unexpected(Error::unknown_topic_or_partition); }
  if (failure.kind >= FailureKind::rate_limited) { co_return std::unexpected(Error::leader_not_available); }
  call.connection->log_refusal("did not create a topic for a Kafka client", topic, failure.detail);
  co_return std::unexpected(Error::policy_violation);
}

void fail_remaining(std::vector<Place>& places, Error error) {
  for (Place& place : places) {
    if (place.error == Error::none) { place.error = error; }
  }
}

asio::awaitable<void> visit_topics(Call call, TopicVisit visit) {
  const VisibleTopics visible(call.caller(), {});
  for (const std::string& prefix : visible.prefixes()) {
    TopicQuery query{.prefix = prefix};
    do {
      TopicPage page = co_await call.gateway().call(&Node::topics, query);
      for (const TopicInfo& topic : page.topics) {
        auto name = visible.contain(topic.name) ? kafka_name(topic.name) : std::nullopt;
        if (name && !visit(*std::move(name), topic)) { co_return; }
      }
      query.after = std::move(page.next_after);
    } while (!query.after.empty());
  }
}

}  // namespace weir::broker::kafka
