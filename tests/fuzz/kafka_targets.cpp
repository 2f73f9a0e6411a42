#include <algorithm>
#include <array>
#include <optional>

#include "broker/core/state/tables/transactions/staging.hpp"
#include "broker/kafka/api_table.hpp"
#include "broker/kafka/protocol/admin_messages.hpp"
#include "broker/kafka/protocol/connection_messages.hpp"
#include "broker/kafka/protocol/group_messages.hpp"
#include "broker/kafka/protocol/record_messages.hpp"
#include "broker/kafka/protocol/transaction_messages.hpp"
#include "broker/kafka/records/batch_format.hpp"
#include "broker/kafka/records/batch_reader.hpp"
#include "broker/kafka/records/batch_writer.hpp"
#include "tests/fuzz/targets.hpp"
#include "tests/wire/samples.hpp"
#include "values/compression/crc32c.hpp"
#include "wire/kafka_entry.hpp"

namespace weir::fuzz {
namespace {

namespace kafka = broker::kafka;
using namespace std::string_literals;

/// Decodes the body of a request and encodes it again. Empty: it is malformed.
template <class Request>
std::optional<std::string> rewritten(kafka::Version version, std::string_view body) {
  // Arrays nest three deep, each may claim an element for every byte, and none is charged more than 512 bytes for one.
  constexpr std::size_t kChargedPerByteMax = std::size_t{3} * 512;
  std::size_t charged = 0;
  const auto charge = [&charged](std::size_t bytes) {
    charged += bytes;
    return true;
  };
  Request request;
  const bool is_intact = kafka::Fields(version, body, charge).message(request);
  promise(charged <= kChargedPerByteMax * body.size(), "a request takes memory only in proportion to its size");
  if (!is_intact) { return std::nullopt; }
  std::string again;
  kafka::Fields(version, again).message(request);
  return again;
}

struct RequestCodec {
  std::int16_t key = 0;
  std::optional<std::string> (*rewrite)(kafka::Version, std::string_view) = nullptr;
};

template <class... Requests>
constexpr std::array kCodecsOf{RequestCodec{Requests::kApi.key, rewritten<Requests>}...};

constexpr auto kRequestCodecs =
    kCodecsOf<kafka::ApiVersionsRequest, kafka::SaslHandshakeRequest, kafka::SaslAuthenticateRequest,
              kafka::MetadataRequest, kafka::FindCoordinatorRequest, kafka::InitProducerIdRequest,
              kafka::ProduceRequest, kafka::FetchRequest, kafka::ListOffsetsRequest, kafka::JoinGroupRequest,
              kafka::SyncGroupRequest, kafka::HeartbeatRequest, kafka::LeaveGroupRequest, kafka::OffsetCommitRequest,
              kafka::OffsetFetchRequest, kafka::OffsetDeleteRequest, kafka::DescribeGroupsRequest,
              kafka::ListGroupsRequest, kafka::DeleteGroupsRequest, kafka::CreateTopicsRequest,
              kafka::DeleteTopicsRequest, kafka::CreatePartitionsRequest, kafka::DeleteRecordsRequest,
              kafka::DescribeConfigsRequest, kafka::AlterConfigsRequest, kafka::IncrementalAlterConfigsRequest,
              kafka::DescribeClusterRequest, kafka::DescribeLogDirsRequest, kafka::DescribeAclsRequest,
              kafka::ConsumerGroupHeartbeatRequest, kafka::AddPartitionsToTxnRequest, kafka::AddOffsetsToTxnRequest,
              kafka::TxnOffsetCommitRequest, kafka::EndTxnRequest, kafka::DescribeTransactionsRequest,
              kafka::ListTransactionsRequest>;

std::optional<std::string> rewritten_as(const kafka::Api& api, std::int16_t version, std::string_view body) {
  const auto* const codec = std::ranges::find(kRequestCodecs, api.key, &RequestCodec::key);
  promise(codec != kRequestCodecs.end(), "every request that is served is fuzzed");
  return codec->rewrite({.number = version, .is_flexible = version >= api.flexible}, body);
}

/// A body with an element in each array and a byte in each text. It starts from zeros, and keeps each change of a byte
/// that makes the request longer.
std::string grown_body(const kafka::Api& api, std::int16_t version) {
  const std::string zeros(64, '\0');
  const char one = version >= api.flexible ? '\2' : '\1';
  std::string body = rewritten_as(api, version, zeros).value_or("");
  for (std::size_t at = 0; at < body.size(); ++at) {
    const auto grown =
        rewritten_as(api, version, body.substr(0, at) + one + std::string(body.size() - at, '\0') + zeros);
    if (grown && grown->size() > body.size()) { body = *grown; }
  }
  return body;
}

/// A fuzzer does not guess sizes and checksums: they are made right, so that it gets past them.
std::string sealed_batch(std::string_view bytes) {
  std::string batch(bytes);
  if (batch.size() < kafka::kBatchHeadBytes) { return batch; }
  kafka::store_number(batch, kafka::kBatchSizeAt, static_cast<std::int32_t>(batch.size() - kafka::kBatchRestAt));
  kafka::store_number(batch, kafka::kBatchChecksumAt, values::crc32c(bytes.substr(kafka::kBatchCheckedAt)));
  return batch;
}

/// They point into `events`.
std::vector<kafka::Record> records_of(const wire::PublishView& events) {
  std::vector<kafka::Record> records(events.event_count());
  kafka::EventRecord fetched;
  for (std::uint32_t i = 0; i < events.event_count(); ++i) {
    records[i] = fetched.of(events, i, kNowMs);
    records[i].has_append_time = false;  // no producer can say that
  }
  return records;
}

std::string batch_of(const std::vector<kafka::Record>& records) {
  std::string batch;
  kafka::BatchWriter writer(batch);
  Offset offset;
  for (const kafka::Record& record : records) {
    promise(writer.add(offset, record, SIZE_MAX), "without a limit, every record is added");
    offset = offset.next();
  }
  writer.finish();
  return batch;
}

/// The batch as snappy (a block, and Java's stream), lz4 and zstd have it when they cannot compress it. Its records
/// take at most 255 bytes.
std::vector<std::string> wrapped_batches(const std::string& batch) {
  const std::string records = batch.substr(kafka::kBatchHeadBytes);
  const auto size = static_cast<std::uint32_t>(records.size());
  std::string block;
  values::append_varint(block, size);
  block += "\xf0"s + static_cast<char>(size - 1) + records;
  std::string java = "\x82SNAPPY\0\0\0\0\1\0\0\0\1"s;
  kafka::append_number(java, static_cast<std::uint32_t>(block.size()));
  const std::string lz4 =
      "\x04\x22\x4d\x18\x60\x40\x82"s + static_cast<char>(size) + "\0\0\x80"s + records + "\0\0\0\0"s;
  const std::string zstd =
      "\x28\xb5\x2f\xfd\0\0"s + static_cast<char>(size << 3U | 1U) + static_cast<char>(size >> 5U) + '\0' + records;
  std::vector<std::string> batches;
  for (const auto& [codec, packed] : {std::pair(2, block), {2, java + block}, {3, lz4}, {4, zstd}}) {
    batches.push_back(batch.substr(0, kafka::kBatchHeadBytes) + packed);
    kafka::store_number(batches.back(), kafka::kBatchCheckedAt, static_cast<std::int16_t>(codec));
  }
  return batches;
}

/// The request that stages the batch, as if it were a transaction's.
std::expected<wire::PublishView, kafka::Refusal> staged_from(std::string batch) {
  batch.at(kafka::kBatchAttributesAt + 1) |= '\x10';
  return kafka::read_batch(sealed_batch(batch), "orders$1", broker::HttpLimits{}, {},
                           {.transactional_id = "app", .observed = 9});
}

}  // namespace

void run_kafka_request(std::string_view bytes) {
  const raft::Bytes exact = wire::test::tight(bytes);
  std::string_view body = exact.view();
  const auto header = kafka::take_header(body);
  const kafka::ApiRow* const row = header ? kafka::find_api(header->key) : nullptr;
  if (row == nullptr || !row->has(header->version.number)) { return; }
  const auto once = rewritten_as(row->api, header->version.number, body);
  if (!once) { return; }
  promise(rewritten_as(row->api, header->version.number, *once) == once, "a request survives encoding");
}

std::vector<std::string> kafka_request_seeds() {
  std::vector<std::string> seeds;
  for (const kafka::ApiRow& row : kafka::api_table()) {
    for (std::int16_t version = row.api.oldest; version <= row.api.newest; ++version) {
      const std::string body = grown_body(row.api, version);
      promise(rewritten_as(row.api, version, body) == body, "the seed of each request is decoded");
      std::string& frame = seeds.emplace_back();
      kafka::append_number(frame, row.api.key);
      kafka::append_number(frame, version);
      frame += "\0\0\0\7\0\1c"s + body;
    }
  }
  return seeds;
}

void run_kafka_batch(std::string_view bytes) {
  broker::HttpLimits small;
  small.batch_bytes_max = std::size_t{64} << 10U;
  const raft::Bytes exact = wire::test::tight(sealed_batch(bytes));
  const auto events = kafka::read_batch(exact.view(), "orders$1", small, {});
  if (!events) { return; }
  const std::vector<kafka::Record> records = records_of(*events);
  if (const auto staging = staged_from(std::string(bytes))) {
    const auto staged = broker::open_staged(staging->event(0));
    promise(staged && records_of(staged->records) == records, "a transaction stages the same records");
  }
  const auto again = kafka::read_batch(batch_of(records), "orders$1", broker::HttpLimits{}, {});
  promise(again.has_value(), "what a fetch returns can be produced again");
  promise(records_of(*again) == records, "and gives the same records");
  for (std::uint32_t i = 0; i < events->event_count(); ++i) {
    const wire::EventView first = events->event(i);
    const wire::EventView second = again->event(i);
    promise(first.id == second.id && first.source == second.source && first.content_type == second.content_type,
            "and events with the same id, source and content type");
  }
}

std::vector<std::string> kafka_batch_seeds() {
  const std::string plain = batch_of({
      {.time_ms = 7, .key = "k", .value = R"({"a":1})", .headers = {{"content-type", "application/json"}}},
      {.time_ms = 5, .key = "", .value = std::nullopt, .headers = {{"n", std::nullopt}, {"$created", "1"}}},
      {.time_ms = 9, .value = "\xff", .headers = {{"weir-id", "1"}, {"weir-source", "s"}, {"weir-id", "2"}}},
  });
  std::vector<std::string> seeds = wrapped_batches(plain);
  seeds.push_back(plain);
  // The producer's id, epoch and sequence number stand before the count.
  const std::string producer = "\0\0\0\0\0\0\0\7\0\1\0\0\0\5"s;
  seeds.emplace_back(plain).replace(kafka::kBatchCountAt - producer.size(), producer.size(), producer);
  for (const std::string& seed : seeds) {
    promise(kafka::read_batch(sealed_batch(seed), "orders", broker::HttpLimits{}, {}).has_value(), "each seed is read");
  }
  return seeds;
}

void run_kafka_entry(std::string_view bytes) {
  const auto entry = wire::decode_kafka(wire::test::tight(bytes));
  if (!entry) { return; }
  const auto again = wire::decode_kafka(wire::encode(*entry));
  promise(again && *again == *entry, "a KAFKA entry survives encoding");
}

std::vector<std::string> kafka_entry_seeds() {
  using wire::KafkaAction;
  const wire::KafkaMember member{"m1", "static", "client", "/127.0.0.1", 6000, 9000, {{"range", "meta"}}, "all"};
  const wire::Transactor by{.id = "app", .producer_id = 7, .epoch = 2, .observed = 9};
  const std::vector<wire::KafkaChange> changes{
      {.action = KafkaAction::new_producer},
      {.action = KafkaAction::rebalance,
       .name = "billing",
       .term = raft::Term{3},
       .generation = {2, "consumer", "range", "m1", {member}}},
      {.action = KafkaAction::commit,
       .name = "billing",
       .committer = {2, "m1", "static"},
       .offsets = {{"orders$1", Offset{9}, "note"}}},
      {.action = KafkaAction::configure, .name = "orders", .configs = {{"segment.ms", "1"}}},
      {.action = KafkaAction::truncate, .name = "orders", .offsets = {{"orders", Offset{4}}}},
      {.action = KafkaAction::init_transactions, .transactor = {.id = "app", .timeout_ms = 60'000}},
      {.action = KafkaAction::extend_transaction, .offsets = {{.partition = "orders$1"}}, .transactor = by},
      {.action = KafkaAction::stage_offsets, .name = "billing", .offsets = {{"orders", Offset{4}}}, .transactor = by},
      {.action = KafkaAction::commit_transaction, .transactor = by},
      {.action = KafkaAction::abort_transaction, .transactor = by},
      {.action = KafkaAction::cancel_transaction, .transactor = {.id = "app", .observed = 9}}};
  std::vector<std::string> seeds{std::string(wire::encode(wire::KafkaEntry{7, changes}).view())};
  for (const wire::KafkaChange& change : changes) {
    seeds.emplace_back(wire::encode(wire::KafkaEntry{7, {change}}).view());
  }
  return seeds;
}

void run_kafka_staged(std::string_view bytes) {
  const auto request = wire::PublishView::verify(wire::test::tight(bytes));
  if (!request || request->event_count() == 0) { return; }
  const auto staged = broker::open_staged(request->event(0));
  if (!staged) { return; }
  const broker::TakenBatch taken{.position = Position{5}, .records = staged->records};
  const wire::PublishView published = broker::publishing_request({&taken, 1});
  promise(published.event_count() == staged->records.event_count(), "each staged record is published");
  for (std::uint32_t i = 0; i < published.event_count(); ++i) {
    const wire::EventView before = staged->records.event(i);
    const wire::EventView after = published.event(i);
    promise(
        before.topic == after.topic && before.id == after.id && before.key == after.key && before.body == after.body,
        "with the same topic, id, key and body");
  }
}

std::vector<std::string> kafka_staged_seeds() {
  return {std::string(staged_from(kafka_batch_seeds().back()).value().bytes().view())};
}

}  // namespace weir::fuzz
