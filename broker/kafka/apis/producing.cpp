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
/// About what a topic or a partition takes until the response is complete, with a text.
constexpr std::size_t kBytesPerResult = 256;

/// What the cluster has refused, with the records that are at fault.
[[nodiscard]] Refusal refusal_of_batch(const wire::PublishView& batch, const Written& written) {
  Refusal refusal = refusal_of(written, Asked::produce);
  const auto& by_cluster = std::get<wire::Refused>(*written);
  if (by_cluster.kind == wire::RefusalKind::id_reuse || by_cluster.kind == wire::RefusalKind::id_claimed) {
    refusal.records.push_back({.index = static_cast<std::int32_t>(by_cluster.event), .text = refusal.text});
  } else if (by_cluster.kind == wire::RefusalKind::malformed) {
    // Of the batches that this port has read, apply calls only those malformed that a compacted topic cannot take.
    refusal.records = records_without_key(batch);
  }
  return refusal;
}

}  // namespace

Producing::Producing(Call call, std::int16_t acks)
    : call_(std::move(call)), slot_(call_.connection->expect_response()), is_answered_(acks != 0) {}

std::size_t Producing::add(const Topics<ProduceRequest::Partition>& topics, const Tickets& tickets) {
  const std::size_t first = batches_.size();
  std::size_t bytes = tickets.size() * kBytesPerResult;
  for (const auto& topic : topics) {
    const bool continues = first > 0 && response_.topics.back().name == topic.name;
    if (!continues) {
      response_.topics.push_back({.name = topic.name});
      bytes += topic.name.size() + kBytesPerResult;
    }
    auto& results = response_.topics.back().partitions;
    for (const ProduceRequest::Partition& partition : topic.partitions) {
      batches_.push_back({.topic = static_cast<std::uint32_t>(response_.topics.size() - 1),
                          .partition = static_cast<std::uint32_t>(results.size()),
                          .ticket = tickets[batches_.size() - first]});
      results.push_back({.index = partition.index});
    }
  }
  open_ += tickets.size();
  call_.connection->expect_more(slot_, bytes);
  return first;
}

void Producing::abandon() {
  is_answered_ = false;
  call_.connection->stop_reading();
  finish();
}

ProduceResponse::Partition& Producing::result_of_batch(std::size_t number) {
  return response_.topics[batches_[number].topic].partitions[batches_[number].partition];
}

void Producing::refuse(std::size_t number, Refusal refusal) {
  if (const auto& ticket = batches_[number].ticket) { call_.connection->state().unconfirmed.refused(ticket->order); }
  ClientSession& session = call_.connection->session();
  if (refusal.error == Error::message_too_large) { session.report(too_large(refusal.text.value_or(""))); }
  if (refusal.error == Error::invalid_record) {
    session.report(bad_request({refusal.reason, refusal.text.value_or("")}));
  }
  report(number, std::move(refusal));
}

void Producing::written(std::size_t number, const wire::PublishView& batch, const Written& written) {
  if (!written) { return refuse(number, refusal_of(written, Asked::produce)); }
  const auto& ticket = batches_[number].ticket;
  const bool is_staged = ticket && ticket->stamp;
  if (is_staged) { call_.connection->state().stamps.answered(*ticket->stamp, *written); }
  if (ticket && call_.connection->state().unconfirmed.answered(ticket->order, *written)) {
    return report(number, {.error = Error::not_enough_replicas,
                           .text = "an earlier batch of this producer and partition is not stored; retry in order"});
  }
  ProduceResponse::Partition& result = result_of_batch(number);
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
  if (!is_answered_ || refusal.error == Error::invalid_record || refusal.error == Error::message_too_large) {
    log_untold(number, refusal);
  }
  keep_record_errors(refusal, record_errors_left_);
  ProduceResponse::Partition& result = result_of_batch(number);
  result.error = refusal.error;
  result.record_errors = std::move(refusal.records);
  result.text = std::move(refusal.text);
  // Closing is the only way to tell a client that waits for no response. If this node is cut off, it also spares the
  // client's further requests the same wait, and a pipeline that is cut takes no more batches anyway.
  is_cut_off_ =
      is_cut_off_ || refusal.error == Error::not_leader_or_follower || refusal.error == Error::request_timed_out;
  const bool has_too_many = call_.connection->state().unconfirmed.size() > kUnconfirmedRowsMax;
  if (has_too_many && !call_.connection->is_leaving()) { call_.connection->session().report(Limit::kafka_unconfirmed); }
  if (!is_answered_ || is_cut_off_ || has_too_many) { call_.connection->leave(); }
  one_is_done();
}

void Producing::log_untold(std::size_t number, const Refusal& refusal) {
  if ((is_answered_ && call_.version() >= kProduceWithTexts) ||
      std::exchange(call_.connection->state().has_logged_refusal, true)) {
    return;
  }
  const Log* const log = call_.thread().log();
  const auto left_out = log == nullptr ? std::nullopt : call_.connection->port().refusals.admit();
  if (!left_out) { return; }
  const std::string& topic = response_.topics[batches_[number].topic].name;
  log->warn("refused the records of a Kafka client, which cannot be told why", {{"topic", topic},
                                                                                {"host", call_.connection->host()},
                                                                                {"why", refusal.text.value_or("")},
                                                                                {"lines_left_out", *left_out}});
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
