#include "broker/kafka/records/batch_reader.hpp"

#include <array>
#include <optional>
#include <string>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/tables/transactions/staging.hpp"
#include "broker/kafka/records/batch_format.hpp"
#include "values/compression/crc32c.hpp"

namespace weir::broker::kafka {
namespace {

constexpr unsigned kCodecBits = 0x07;
/// By their numbers, from 1 on.
constexpr std::array kCodecs{values::Compression::gzip, values::Compression::java_snappy, values::Compression::lz4,
                             values::Compression::zstd};

struct BatchHead {
  unsigned codec = 0;
  std::int64_t base_time_ms = 0;
  wire::ProducerBatch producer;
  std::int32_t count = 0;
  bool is_transactional = false;
};

/// Requires a whole head, like the next.
[[nodiscard]] std::int32_t count_in(std::string_view batch) {
  return ByteReader(batch.substr(kBatchCountAt)).number<std::int32_t>();
}

/// Empty if it is out of range.
[[nodiscard]] std::optional<wire::ProducerBatch> producer_in(std::string_view batch) {
  ByteReader in(batch.substr(kBatchProducerAt));
  const auto id = in.number<std::int64_t>();
  const auto epoch = in.number<std::int16_t>();
  const auto sequence = in.number<std::int32_t>();
  if (id < 0) { return wire::ProducerBatch{}; }
  if (id == 0 || std::cmp_greater_equal(id, kNumberLimit) || epoch < 0 || sequence < 0) { return std::nullopt; }
  return wire::ProducerBatch{.id = static_cast<std::uint64_t>(id),
                             .epoch = static_cast<std::uint16_t>(epoch),
                             .sequence = static_cast<std::uint32_t>(sequence)};
}

[[nodiscard]] std::expected<BatchHead, Refusal> read_head(std::string_view batch) {
  if (batch.size() > kBatchVersionAt && batch[kBatchVersionAt] != kBatchVersion) {
    return refused(Error::unsupported_for_message_format, "only record batches of version 2 (Kafka 0.11) are taken");
  }
  if (batch.size() < kBatchHeadBytes) { return refused(Error::invalid_record, "the record batch is cut short"); }
  if (std::cmp_not_equal(ByteReader(batch.substr(kBatchSizeAt)).number<std::int32_t>(), batch.size() - kBatchRestAt)) {
    return refused(Error::invalid_record, "a partition takes exactly one record batch in a request");
  }
  ByteReader in(batch.substr(kBatchChecksumAt));
  if (in.number<std::uint32_t>() != values::crc32c(batch.substr(kBatchCheckedAt))) {
    return refused(Error::corrupt_message, "the checksum of the record batch is wrong");
  }
  const unsigned attributes = in.number<std::uint16_t>();
  if ((attributes & kControlBit) != 0) {
    return refused(Error::invalid_record, "clients cannot write control batches");
  }
  BatchHead head;
  head.is_transactional = (attributes & kTransactionalBit) != 0;
  head.codec = attributes & kCodecBits;
  if (head.codec > kCodecs.size()) { return refused(Error::unsupported_compression_type, "the codec is not known"); }
  const auto last_delta = in.number<std::int32_t>();
  head.base_time_ms = in.number<std::int64_t>();
  head.count = count_in(batch);
  if (head.count <= 0 || last_delta != head.count - 1) {
    return refused(Error::invalid_record, "a record batch has at least one record, and no holes");
  }
  const auto producer = producer_in(batch);
  if (!producer) {
    return refused(Error::invalid_record, "the producer's id, epoch or sequence number is out of range");
  }
  if (head.is_transactional && producer->id == 0) {
    return refused(Error::invalid_record, "a transactional batch needs a producer id");
  }
  head.producer = *producer;
  return head;
}

[[nodiscard]] std::optional<std::string_view> take_nullable(ByteReader& in) {
  const std::int64_t size = in.varint();
  if (size == -1) { return std::nullopt; }
  return in.take(static_cast<std::uint64_t>(size));
}

/// False if it is malformed. Reads one header more than an event may have, and no further.
[[nodiscard]] bool take_record(ByteReader& records, std::int64_t base_time_ms, Record& record) {
  ByteReader in(records.take(static_cast<std::uint64_t>(records.varint())));
  static_cast<void>(in.number<std::int8_t>());
  record.time_ms =
      static_cast<std::int64_t>(static_cast<std::uint64_t>(base_time_ms) + static_cast<std::uint64_t>(in.varint()));
  static_cast<void>(in.varint());
  record.key = take_nullable(in);
  record.value = take_nullable(in);
  record.headers.clear();
  std::int64_t left = in.varint();
  for (; left > 0 && in.intact(); --left) {
    if (record.headers.size() > kRecordHeadersMax) { return true; }
    const std::string_view name = in.take(static_cast<std::uint64_t>(in.varint()));
    record.headers.push_back({.name = name, .value = take_nullable(in)});
  }
  return left == 0 && in.intact() && in.rest().empty();
}

/// A limit that an operator has lowered holds for record batches too.
[[nodiscard]] std::size_t records_max(const HttpLimits& limits) {
  return limits.batch_events_max < wire::kBatchEventsMax ? limits.batch_events_max : wire::kRecordBatchEventsMax;
}

[[nodiscard]] std::unexpected<Refusal> batch_too_large(const HttpLimits& limits) {
  return refused(Error::message_too_large, "a record batch has at most " + std::to_string(records_max(limits)) +
                                               " records and " + std::to_string(limits.batch_bytes_max) +
                                               " bytes, decompressed");
}

[[nodiscard]] std::string record_text(std::int32_t index, const NullableText& why) {
  return "record " + std::to_string(index) + ": " + why.value_or("");
}

/// Goes on behind an invalid record, to name the others as well.
[[nodiscard]] std::expected<wire::PublishView, Refusal> read_records(std::string_view records, const BatchHead& head,
                                                                     RecordEvent& event, const HttpLimits& limits,
                                                                     const BatchContext& context) {
  wire::PublishBuilder builder;
  builder.set_producer(head.producer);
  ByteReader in(records);
  Record record;
  std::vector<RecordError> invalid;
  values::Reason first_reason = values::Reason::none;
  for (std::int32_t i = 0; i < head.count && invalid.size() < kRecordErrorsMax; ++i) {
    if (!take_record(in, head.base_time_ms, record)) {
      return refused(Error::invalid_record, "record " + std::to_string(i) + " is malformed");
    }
    auto taken = context.configs.settle_time(record.time_ms);
    if (taken) { taken = event.take(record); }
    if (taken) {
      builder.add(event.view());
    } else if (taken.error().error == Error::invalid_record) {
      if (invalid.empty()) { first_reason = taken.error().reason; }
      invalid.push_back({.index = i, .text = std::move(taken.error().text)});
    } else {
      taken.error().text = record_text(i, taken.error().text);
      return std::unexpected(std::move(taken.error()));
    }
  }
  if (!invalid.empty()) {
    std::string text = record_text(invalid.front().index, invalid.front().text);
    return std::unexpected(Refusal{.error = Error::invalid_record,
                                   .text = std::move(text),
                                   .records = std::move(invalid),
                                   .reason = first_reason});
  }
  if (!in.rest().empty()) { return refused(Error::invalid_record, "the batch has more records than it says"); }
  auto request = builder.finish();
  if (!request) { return batch_too_large(limits); }
  wire::PublishView events = *wire::PublishView::verify(*std::move(request));
  if (!head.is_transactional) { return events; }
  auto staging = staging_request(events, context.transactional_id, context.observed);
  if (!staging) { return batch_too_large(limits); }
  return *std::move(staging);
}

}  // namespace

bool is_compressed(std::string_view batch) {
  return batch.size() >= kBatchHeadBytes &&
         (ByteReader(batch.substr(kBatchCheckedAt)).number<std::uint16_t>() & kCodecBits) != 0;
}

BatchClaims claims_of(std::string_view batch) {
  if (batch.size() < kBatchHeadBytes || batch[kBatchVersionAt] != kBatchVersion) { return {}; }
  const auto count = static_cast<std::uint32_t>(count_in(batch));
  return {.producer = producer_in(batch).value_or(wire::ProducerBatch{}),
          .count = count <= wire::kRecordBatchEventsMax ? count : 0};
}

std::expected<wire::PublishView, Refusal> read_batch(std::string_view batch, std::string_view partition,
                                                     const HttpLimits& limits, const values::ReserveOutput& reserve,
                                                     const BatchContext& context) {
  auto head = read_head(batch);
  if (!head) { return std::unexpected(head.error()); }
  if (head->is_transactional == context.transactional_id.empty()) {
    return refused(Error::invalid_record, "a batch is transactional if and only if its request has a transactional id");
  }
  if (auto fits = context.configs.check_batch(batch.size()); !fits) { return std::unexpected(std::move(fits.error())); }
  head->producer.follows = context.follows;
  const std::string_view records = batch.substr(kBatchHeadBytes);
  if (std::cmp_greater(head->count, records_max(limits)) || records.size() > limits.batch_bytes_max) {
    return batch_too_large(limits);
  }
  RecordEvent event(partition, limits, context.copied_ids);
  if (head->codec == 0) { return read_records(records, *head, event, limits, context); }
  const values::Compression codec = kCodecs.at(head->codec - 1);
  const auto plain = values::decompress(codec, records, limits.batch_bytes_max, reserve);
  if (plain) { return read_records(*plain, *head, event, limits, context); }
  if (plain.error() == values::DecompressError::too_long) { return batch_too_large(limits); }
  return refused(
      plain.error() == values::DecompressError::no_memory ? Error::not_enough_replicas : Error::invalid_record,
      "the " + std::string(values::name_of(codec)) + " data " + std::string(values::describe(plain.error())));
}

std::vector<RecordError> records_without_key(const wire::PublishView& request) {
  const auto staged = request.topics().front() == kStagingTopic ? open_staged(request.event(0)) : std::nullopt;
  const wire::PublishView& batch = staged ? staged->records : request;
  std::vector<RecordError> errors;
  for (std::uint32_t i = 0; i < batch.event_count() && errors.size() < kRecordErrorsMax; ++i) {
    if (!batch.key(i).empty() || batch.has_empty_key(i)) { continue; }
    errors.push_back({.index = static_cast<std::int32_t>(i), .text = "a record of a compacted topic needs a key"});
  }
  return errors;
}

}  // namespace weir::broker::kafka
