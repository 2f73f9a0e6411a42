#include "broker/kafka/apis/transactions.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <random>
#include <utility>
#include <variant>

#include "broker/core/features/kafka/kafka.hpp"
#include "broker/kafka/apis/handlers.hpp"
#include "values/partition_name.hpp"

namespace weir::broker::kafka {

namespace asio = boost::asio;

namespace {

/// Clients retry on the same connection, as ObservedStamps needs it. CONCURRENT_TRANSACTIONS has the shortest backoff,
/// but Java's producer takes it for fatal in TxnOffsetCommit.
[[nodiscard]] Error retry_here(wire::KafkaAction action) {
  const bool begins = action == wire::KafkaAction::init_transactions || action == wire::KafkaAction::extend_transaction;
  return begins ? Error::concurrent_transactions : Error::coordinator_load_in_progress;
}

[[nodiscard]] Error transaction_error(wire::RefusalKind kind, wire::KafkaAction action) {
  switch (kind) {
    case wire::RefusalKind::old_epoch:
      return Error::producer_fenced;
    case wire::RefusalKind::no_transactional_id:
      return Error::invalid_producer_id_mapping;
    case wire::RefusalKind::no_transaction:
      return Error::invalid_txn_state;
    case wire::RefusalKind::id_reuse:
    case wire::RefusalKind::topic_closed:
      // TRANSACTION_ABORTABLE needs EndTxn 4. This is the one older code at which both Java and librdkafka abort.
      return Error::unknown_producer_id;
    case wire::RefusalKind::transaction_busy:
    case wire::RefusalKind::maybe_late:
      return retry_here(action);
    case wire::RefusalKind::quota_exceeded:
    case wire::RefusalKind::too_large:
      return Error::policy_violation;
    case wire::RefusalKind::quota:
      return Error::coordinator_load_in_progress;
    case wire::RefusalKind::no_topic:
      return Error::unknown_topic_or_partition;
    case wire::RefusalKind::conflict:
    case wire::RefusalKind::malformed:
      return action == wire::KafkaAction::stage_offsets ? Error::invalid_group_id : Error::invalid_request;
    default:
      // Also for an unknown outcome: at REQUEST_TIMED_OUT, librdkafka would abort what may be committed.
      return Error::coordinator_not_available;
  }
}

[[nodiscard]] Changed transaction_outcome(const Call& call, Written written, wire::KafkaAction action) {
  if (!written) {
    const bool is_forbidden = written.error().kind == FailureKind::forbidden;
    return refused(is_forbidden ? Error::transactional_id_authorization_failed : Error::coordinator_not_available,
                   std::move(written.error().detail));
  }
  if (const auto* const by_cluster = std::get_if<wire::Refused>(&*written)) {
    if (by_cluster->kind == wire::RefusalKind::quota || by_cluster->kind == wire::RefusalKind::quota_exceeded) {
      call.connection->session().report(Limit::kafka_transactions, by_cluster->detail);
    }
    return refused(transaction_error(by_cluster->kind, action), by_cluster->detail);
  }
  return *std::move(written);
}

[[nodiscard]] bool is_possible_producer(std::int64_t id, std::int16_t epoch) {
  return id > 0 && std::cmp_less(id, kNumberLimit) && epoch >= 0;
}

/// Stands for the producer 0, which the log takes for none. As in Kafka, it gets a new transactional id, and is fenced
/// from a known one. No two are equal, or the second would count as a retry and share the epoch of the first.
[[nodiscard]] std::int64_t unused_producer_id() {
  constexpr std::int64_t kBelowAllGiven = std::int64_t{1} << 48U;
  std::random_device random;
  return std::uniform_int_distribution<std::int64_t>(1, kBelowAllGiven)(random);
}

[[nodiscard]] bool is_maybe_late(const Written& written) {
  const auto* const by_cluster = written ? std::get_if<wire::Refused>(&*written) : nullptr;
  return by_cluster != nullptr && by_cluster->kind == wire::RefusalKind::maybe_late;
}

/// A topic may have expired since the client has asked for it. Clients retry UNKNOWN_TOPIC_OR_PARTITION here until
/// their transaction times out, so a partition that cannot be made gets an error at which they abort.
asio::awaitable<std::vector<Place>> open_missing_topics(Call call, std::vector<Place> places) {
  std::map<std::string, std::expected<std::uint32_t, Error>> opened;
  for (Place& place : places) {
    if (place.has_topic || place.error != Error::unknown_topic_or_partition) { continue; }
    const std::string topic(values::whole_topic(place.name));
    if (!opened.contains(topic)) {
      auto partitions = co_await open_topic(call, topic);
      opened.emplace(topic, partitions);
    }
    const auto& partitions = opened.at(topic);
    const bool exists = partitions && values::split_partition(place.name).number < *partitions;
    const bool may_retry = !partitions && partitions.error() == Error::leader_not_available;
    const Error failure = may_retry ? Error::coordinator_not_available : Error::policy_violation;
    place.error = exists ? Error::none : failure;
  }
  co_return places;
}

[[nodiscard]] std::expected<wire::KafkaChange, Error> init_change(const Call& call,
                                                                  const InitProducerIdRequest& request) {
  wire::KafkaChange change{.action = wire::KafkaAction::init_transactions};
  wire::Transactor& by = change.transactor;
  by.id = request.transactional_id.value_or("");
  if (const Error error = check_transactional_id(call, by.id).error; error != Error::none) {
    return std::unexpected(error);
  }
  if (request.transaction_timeout_ms <= 0 ||
      std::cmp_greater(request.transaction_timeout_ms, call.thread().limits().transaction_timeout_max_ms)) {
    return std::unexpected(Error::invalid_transaction_timeout);
  }
  by.timeout_ms = static_cast<std::uint32_t>(request.transaction_timeout_ms);
  if (request.producer_id == -1 && request.epoch == -1) { return change; }
  const std::int64_t id = request.producer_id == 0 ? unused_producer_id() : request.producer_id;
  if (!is_possible_producer(id, request.epoch)) { return std::unexpected(Error::invalid_request); }
  by.producer_id = static_cast<std::uint64_t>(id);
  by.epoch = static_cast<std::uint16_t>(request.epoch);
  return change;
}

}  // namespace

Refusal check_transactional_id(const Call& call, std::string_view id) {
  if (id.empty() || id.size() > wire::kKafkaNameBytesMax || id.contains('\0')) {
    return {.error = Error::invalid_request, .text = "a transactional id has 1 to 255 bytes, and no zero byte"};
  }
  if (call.authorizes(wire::Verb::transaction, id)) { return {}; }
  return {.error = Error::transactional_id_authorization_failed,
          .text = "the token does not allow txn:" + std::string(id)};
}

asio::awaitable<Changed> change_transaction(Call call, TransactionalProducer producer, wire::KafkaChange change) {
  Refusal refusal = check_transactional_id(call, producer.transactional_id);
  if (refusal.error == Error::none && !is_possible_producer(producer.id, producer.epoch)) {
    refusal.error = Error::invalid_producer_id_mapping;
  }
  if (refusal.error != Error::none) { co_return std::unexpected(std::move(refusal)); }
  change.transactor = {.id = std::move(producer.transactional_id),
                       .producer_id = static_cast<std::uint64_t>(producer.id),
                       .epoch = static_cast<std::uint16_t>(producer.epoch)};
  ObservedStamps& stamps = call.connection->state().stamps;
  const ObservedStamps::Arrival arrival = call.connection->arrival();
  const ObservedStamps::Ticket ticket = stamps.arrived(change, arrival);
  change.transactor.observed = ticket.observed;
  WriteRequest request(change);
  Written written = co_await write_request(call, std::move(request));
  // A connection for offsets may see no abort. Its arrival has to do, unless offsets have come another way since.
  if (change.action == wire::KafkaAction::stage_offsets && is_maybe_late(written)) {
    const auto known = co_await call.gateway().call(&Kafka::transaction, change.transactor.id);
    if (known && known->sent_offsets <= ticket.observed && arrival.request.applied > ticket.observed) {
      change.transactor.observed = arrival.request.applied;
      WriteRequest again(change);
      written = co_await write_request(call, std::move(again));
    }
  }
  if (written) { stamps.answered(ticket, *written); }
  co_return transaction_outcome(call, std::move(written), change.action);
}

Served init_transactions(Call call, InitProducerIdRequest request) {
  InitProducerIdResponse response;
  auto change = init_change(call, request);
  if (!change) {
    response.error = change.error();
    co_return call.respond(response);
  }
  WriteRequest init(*std::move(change));
  Written written = co_await write_request(call, std::move(init));
  if (const Changed changed = transaction_outcome(call, std::move(written), wire::KafkaAction::init_transactions)) {
    const auto& given = std::get<wire::KafkaChanged>(*changed);
    response.producer_id = static_cast<std::int64_t>(given.number);
    response.epoch = static_cast<std::int16_t>(given.epoch);
  } else {
    response.error = changed.error().error;
  }
  call.respond(response);
}

/// Adds all partitions or none.
Served serve(Call call, AddPartitionsToTxnRequest request) {
  std::vector<Place> places = places_of(call, request.topics, wire::Verb::publish);
  fail_remaining(places, check_transactional_id(call, request.producer.transactional_id).error);
  places = co_await look_up_as_coordinator(call, std::move(places));
  places = co_await open_missing_topics(call, std::move(places));
  const bool has_stale_metadata =
      std::ranges::any_of(places, [](const Place& place) { return place.error == Error::policy_violation; });
  wire::KafkaChange extension{.action = wire::KafkaAction::extend_transaction};
  for (const Place& place : places) {
    if (place.error == Error::none) { extension.offsets.push_back({.partition = place.name}); }
  }
  if (extension.offsets.size() < places.size()) {
    fail_remaining(places, Error::operation_not_attempted);
  } else {
    const Changed changed = co_await change_transaction(call, request.producer, std::move(extension));
    if (!changed) { fail_remaining(places, changed.error().error); }
  }
  TxnPartitionsResponse response;
  response.topics = results_for<PartitionError>(request.topics, places);
  call.respond(response);
  // That makes clients ask for the topic again.
  if (has_stale_metadata) { call.connection->leave(); }
}

/// Only opens the transaction: TxnOffsetCommit names the group again.
Served serve(Call call, AddOffsetsToTxnRequest request) {
  TxnResponse response;
  if (call.authorizes(wire::Verb::group, request.group)) {
    wire::KafkaChange extension{.action = wire::KafkaAction::extend_transaction};
    const Changed changed = co_await change_transaction(call, request.producer, std::move(extension));
    if (!changed) { response.error = changed.error().error; }
  } else {
    response.error = Error::group_authorization_failed;
  }
  call.respond(response);
}

Served serve(Call call, EndTxnRequest request) {
  wire::KafkaChange decision{.action = request.commits ? wire::KafkaAction::commit_transaction
                                                       : wire::KafkaAction::abort_transaction};
  const Changed changed = co_await change_transaction(call, request.producer, std::move(decision));
  TxnResponse response;
  if (!changed) { response.error = changed.error().error; }
  if (response.error == Error::unknown_producer_id) {
    call.connection->log_refusal("refused the commit of a Kafka transaction", request.producer.transactional_id,
                                 changed.error().text.value_or(""));
  }
  call.respond(response);
}

}  // namespace weir::broker::kafka
