#include "broker/kafka/apis/producing.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/tables/kafka/producers.hpp"
#include "broker/kafka/apis/transactions.hpp"
#include "broker/kafka/records/batch_reader.hpp"

namespace weir::broker::kafka {
namespace {

/// About 100 KiB. A connection that has more when a batch is refused ends, and its client retries on a new one.
constexpr std::size_t kUnconfirmedRowsMax = 1024;
/// The first version of Produce whose response has texts.
constexpr int kProduceWithTexts = 8;

/// About what the response takes until it is complete, with a text for each partition.
[[nodiscard]] std::size_t response_bytes(const ProduceRequest& request) {
  constexpr std::size_t kBytesPerResult = 256;
  std::size_t bytes = 0;
  for (const auto& topic : request.topics) {
    bytes += topic.name.size() + ((1 + topic.partitions.size()) * kBytesPerResult);
  }
  return bytes;
}

/// What the cluster has refused, with the records that are at fault.
[[nodiscard]] Refusal refusal_of_batch(const wire::PublishView& batch, const Written& written) {
  Refusal refusal = refusal_of(written, Asked::produce);
  const auto& by_cluster = std::get<wire::Refused>(*written);
  if (by_cluster.kind == wire::RefusalKind::id_reuse || by_cluster.kind == wire::RefusalKind::id_claimed) {
    refusal.records.push_back({.index = static_cast<std::int32_t>(by_cluster.event), .text = refusal.text});
  } else if (by_cluster.kind == wire::RefusalKind::malformed) {
    // Of the batches that this port has read, apply calls only those malformed that a compacted topic cannot take.
    refusal.records = records_without_key(batch);
  } else if (by_cluster.kind == wire::RefusalKind::level_too_low && batch.topics().front() == kStagingTopic) {
    refusal = no_transactions_yet();
  } else if (by_cluster.kind == wire::RefusalKind::level_too_low && batch.event_count() > wire::kBatchEventsMax) {
    refusal.error = Error::message_too_large;
  }
  return refusal;
}

}  // namespace

Producing::Producing(Call call, const ProduceRequest& request, const std::vector<Place>& places, Tickets tickets)
    : call_(std::move(call)),
      slot_(call_.connection->expect_response(response_bytes(request))),
      is_answered_(request.acks != 0),
      response_{.topics = results_for<ProduceResponse::Partition>(request.topics, places)},
      results_(in_a_row(response_.topics)),
      tickets_(std::move(tickets)),
      open_(results_.size()) {
  if (open_ == 0) { respond(); }
}

void Producing::refuse(std::size_t number, Refusal refusal) {
  if (const auto& ticket = tickets_[number]) { call_.connection->state().unconfirmed.refused(ticket->order); }
  report(number, std::move(refusal));
}

void Producing::written(std::size_t number, const wire::PublishView& batch, const Written& written) {
  if (!written) { return refuse(number, refusal_of(written, Asked::produce)); }
  const auto& ticket = tickets_[number];
  const bool is_staged = ticket && ticket->stamp;
  if (is_staged) { call_.connection->state().stamps.answered(*ticket->stamp, *written); }
  if (ticket && call_.connection->state().unconfirmed.answered(ticket->order, *written)) {
    return report(number, {.error = Error::not_enough_replicas,
                           .text = "an earlier batch of this producer and partition is not stored; retry in order"});
  }
  ProduceResponse::Partition& result = *results_[number];
  if (const auto* const by_cluster = std::get_if<wire::Refused>(&*written)) {
    // Without it, Java's producer retries in the same epoch until it gives the records up.
    if (by_cluster->kind == wire::RefusalKind::unknown_producer) {
      result.log_start_offset = static_cast<std::int64_t>(by_cluster->offset.value);
    }
    return report(number, refusal_of_batch(batch, written));
  }
  const auto& published = std::get<wire::Published>(*written);
  const auto base = base_offset(published.results, static_cast<std::uint16_t>(result.index));
  if (base) { result.base_offset = static_cast<std::int64_t>(base->value); }
  // librdkafka counts up from any base offset, even from -1. This way no record gets one that exists.
  if (is_staged && (!base || published.has_other_writer)) { result.base_offset = -ticket->records; }
  result.log_start_offset = static_cast<std::int64_t>(published.first_offset.value);
  // Staged records get their time when they are published.
  if (!is_staged) {
    result.log_append_ms = append_time(call_.thread().kafka_configs()->of(batch.topics().front()), published.results);
  }
  one_is_done();
}

void Producing::report(std::size_t number, Refusal refusal) {
  if (refusal.error == Error::invalid_record || refusal.error == Error::message_too_large) {
    log_invalid(number, refusal);
  }
  keep_record_errors(refusal, record_errors_left_);
  results_[number]->error = refusal.error;
  results_[number]->record_errors = std::move(refusal.records);
  results_[number]->text = std::move(refusal.text);
  // Closing is the only way to tell a client that waits for no response. If this node is cut off, it also spares the
  // client's further requests the same wait, and a pipeline that is cut takes no more batches anyway.
  const bool is_cut_off = refusal.error == Error::not_leader_or_follower || refusal.error == Error::request_timed_out;
  const bool has_too_many = call_.connection->state().unconfirmed.size() > kUnconfirmedRowsMax;
  if (!is_answered_ || is_cut_off || has_too_many) { call_.connection->leave(); }
  one_is_done();
}

void Producing::log_invalid(std::size_t number, const Refusal& refusal) {
  const Log* const log = call_.thread().log();
  if (log == nullptr || (is_answered_ && call_.version() >= kProduceWithTexts) ||
      std::exchange(call_.connection->state().has_logged_refusal, true)) {
    return;
  }
  auto topic = response_.topics.begin();
  for (; number >= topic->partitions.size(); ++topic) { number -= topic->partitions.size(); }
  log->warn("refused the records of a Kafka client, which cannot be told why",
            {{"topic", topic->name}, {"host", call_.connection->host()}, {"why", refusal.text.value_or("")}});
}

void Producing::one_is_done() {
  call_.connection->wake();
  if (--open_ == 0) { respond(); }
}

void Producing::respond() {
  call_.thread().metrics().publish_took(SteadyClock::now() - began_);
  call_.connection->respond(slot_, is_answered_ ? encode_response(call_.header, response_) : std::string());
}

}  // namespace weir::broker::kafka
