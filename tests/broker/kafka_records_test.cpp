// Records as events and back. tests/kafka has the real clients.
#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>

#include "broker/kafka/protocol/frame.hpp"
#include "broker/kafka/protocol/record_messages.hpp"
#include "broker/kafka/protocol/transaction_messages.hpp"
#include "broker/kafka/records/batch_reader.hpp"
#include "broker/kafka/records/batch_writer.hpp"
#include "broker/kafka/records/copied_id.hpp"
#include "broker/service/read/kafka_name.hpp"

namespace weir::broker::kafka {
namespace {

using namespace std::string_view_literals;

std::expected<wire::PublishView, Refusal> stored(const Record& record) {
  std::string batch;
  BatchWriter writer(batch);
  EXPECT_TRUE(writer.add(Offset{0}, record, SIZE_MAX));
  writer.finish();
  return read_batch(batch, "t", {}, {});
}

std::string type_of(std::string_view value, std::optional<std::string_view> declared = {}) {
  return std::string(stored({.value = value, .headers = {{"content-type", declared}}}).value().event(0).content_type);
}

/// The code as the response to this request has it on the wire.
int code_sent(const Api& api, std::int16_t version, Error error) {
  std::string request;
  append_number(request, api.key);
  append_number(request, version);
  request.append(6, '\0');
  std::string_view frame = request;
  TxnResponse response{.error = error};
  const std::string sent = encode_response(take_header(frame).value(), response);
  return ByteReader(std::string_view(sent).substr(sent.size() - 2)).number<std::int16_t>();
}

TEST(KafkaErrors, AVersionGetsNoCodeAtWhichItsClientsWouldNotRetryOrAbort) {
  const auto around = [](const Api& api, std::int16_t first, Error error) {
    return std::pair(code_sent(api, static_cast<std::int16_t>(first - 1), error), code_sent(api, first, error));
  };
  EXPECT_EQ(around(ProduceRequest::kApi, 4, Error::kafka_storage_error), std::pair(6, 56));
  EXPECT_EQ(around(FetchRequest::kApi, 6, Error::kafka_storage_error), std::pair(6, 56));
  EXPECT_EQ(around(ListOffsetsRequest::kApi, 5, Error::offset_not_available), std::pair(5, 78));
  EXPECT_EQ(around(ProduceRequest::kApi, 5, Error::unknown_producer_id), std::pair(45, 59));
  EXPECT_EQ(around(EndTxnRequest::kApi, 1, Error::unknown_producer_id), std::pair(49, 59));
  EXPECT_EQ(around(InitProducerIdRequest::kApi, 4, Error::producer_fenced), std::pair(47, 90));
  EXPECT_EQ(around(EndTxnRequest::kApi, 2, Error::producer_fenced), std::pair(47, 90));
  EXPECT_EQ(around(TxnOffsetCommitRequest::kApi, 3, Error::producer_fenced), std::pair(47, 47));
  EXPECT_EQ(around(OffsetCommitRequest::kApi, 8, Error::group_id_not_found), std::pair(22, 22));
  EXPECT_EQ(around(DeleteGroupsRequest::kApi, 1, Error::group_id_not_found), std::pair(69, 69));
  EXPECT_EQ(around(ProduceRequest::kApi, 8, Error::invalid_record), std::pair(87, 87));
}

TEST(KafkaRecords, ARecordComesBackAsItWas) {
  const std::vector<RecordHeader> headers{{"A", "1"},        {"A", "\xff\0"sv},    {"", ""},        {"null", {}},
                                          {"$created", "x"}, {"$null:a", "b"},     {"$:", {}},      {"$empty-key", ""},
                                          {"weir-id", "1"},  {"weir-source", "s"}, {"weir-id", "2"}};
  for (const Record& sent : {Record{.time_ms = 0}, Record{.time_ms = INT64_MAX, .key = "", .value = ""},
                             Record{.time_ms = 5, .key = "\0\xff"sv, .value = "{} \n", .headers = headers}}) {
    const wire::PublishView request = stored(sent).value();
    EXPECT_EQ(EventRecord().of(request, 0, 99), sent);
    EXPECT_EQ(request.id(0), sent.headers.empty() ? "" : "2");
  }
}

wire::PublishView entry_of_events(std::vector<wire::EventView> events) {
  wire::PublishBuilder builder;
  for (wire::EventView& event : events) {
    event.topic = "t";
    builder.add(event);
  }
  return wire::PublishView::verify(builder.finish().value()).value();
}

TEST(KafkaRecords, ARecordHasNothingOfThoseThatWereMadeBeforeIt) {
  const wire::PublishView entry = entry_of_events({
      {.key = "k",
       .content_type = "text/plain",
       .headers = {{"a", "1"}, {"$created", "7"}, {"$null:n", ""}},
       .body = "x"},
      {.id = "i", .content_type = "text/plain", .body = "y"},
      {.headers = {{"$created", ""}, {"$empty-key", ""}}},
      {.content_type = wire::kTombstoneType, .headers = {{"$created", "7"}}},
      {.headers = {{"$created", "soon"}}},
  });
  const wire::PublishView other = entry_of_events({{.headers = {{"b", "2"}}}});
  const std::vector<Record> expected{
      {.time_ms = 7, .key = "k", .value = "x", .headers = {{"a", "1"}, {"n", {}}}},
      {.time_ms = 99, .value = "y", .headers = {{"content-type", "text/plain"}, {"weir-id", "i"}}},
      {.time_ms = 99, .key = "", .value = "", .has_append_time = true},
      {.time_ms = 7},
      {.time_ms = 99, .value = ""},
  };
  EventRecord records;
  for (std::uint32_t first = 0; first < expected.size(); ++first) {
    for (std::uint32_t second = 0; second < expected.size(); ++second) {
      EXPECT_EQ(records.of(entry, first, 99), expected[first]) << first;
      EXPECT_EQ(records.of(entry, second, 99), expected[second]) << first << ' ' << second;
      EXPECT_EQ(records.of(other, 0, 5), (Record{.time_ms = 5, .value = "", .headers = {{"b", "2"}}}));
    }
  }
}

TEST(KafkaFetch, LargeRecordsAreMovedIntoTheResponseAndItsBytesStayTheSame) {
  const std::string large(Blob::kLargeBytesMin, 'L');
  for (const Version version : {Version{.number = 11}, Version{.number = 12, .is_flexible = true}}) {
    const RequestHeader header{.key = FetchRequest::kApi.key, .version = version, .correlation = 3, .client_id = {}};
    FetchResponse response;
    auto& partitions = response.topics.emplace_back().partitions;
    partitions = {{.records = {large}}, {.records = {"small"}}, {.records = {large}}};
    const std::string whole = encode_response(header, response);
    const void* const place = partitions.front().records.bytes.data();
    const std::vector<std::string> pieces = encode_in_pieces(header, response, 100);
    ASSERT_EQ(pieces.size(), version.is_flexible ? 5U : 4U);
    EXPECT_EQ(static_cast<const void*>(pieces[1].data()), place);
    std::string joined;
    for (const std::string& piece : pieces) { joined += piece; }
    EXPECT_TRUE(joined == whole);
  }
}

TEST(KafkaRecords, ADeclaredTypeHoldsUnlessItIsUnsafe) {
  EXPECT_EQ(type_of("[1]"), "application/json");
  EXPECT_EQ(type_of("[1"), "text/plain");
  EXPECT_EQ(type_of("\xff"), "application/octet-stream");
  EXPECT_EQ(type_of("[1]", "text/csv; charset=utf-8"), "text/csv; charset=utf-8");
  EXPECT_EQ(type_of("[1]", "application/geo+json"), "application/geo+json");
  EXPECT_EQ(type_of("1,\"x\":2", "Application/JSON"), "text/plain");
  EXPECT_EQ(type_of("a", "text/html\r\nSet-Cookie: a"), "text/plain");
  EXPECT_EQ(type_of("", wire::kTombstoneType), "text/plain");
}

TEST(KafkaRecords, WhatNoEventCanHaveIsRefused) {
  const std::string long_key(kKeyBytesMax + 1, 'k');
  EXPECT_EQ(stored({.key = long_key}).error().error, Error::invalid_record);
  EXPECT_EQ(stored({.headers = std::vector<RecordHeader>(1000, {"a", "b"})}).error().error, Error::invalid_record);
  EXPECT_EQ(stored({.headers = {{"weir-id", "\xff"}}}).error().error, Error::invalid_record);
}

std::string batch_of_records(const std::vector<Record>& records) {
  std::string batch;
  BatchWriter writer(batch);
  for (std::size_t i = 0; i < records.size(); ++i) { EXPECT_TRUE(writer.add(Offset{i}, records[i], SIZE_MAX)); }
  writer.finish();
  return batch;
}

std::vector<std::int32_t> indexes_of(const std::vector<RecordError>& errors) {
  std::vector<std::int32_t> indexes;
  std::ranges::transform(errors, std::back_inserter(indexes), &RecordError::index);
  return indexes;
}

TEST(KafkaRecords, EachInvalidRecordOfABatchIsNamed) {
  const std::string long_key(kKeyBytesMax + 1, 'k');
  const Record crowded{.headers = std::vector<RecordHeader>(1000, {"a", "b"})};
  const Refusal refusal = read_batch(batch_of_records({{}, {.key = long_key}, {}, crowded}), "t", {}, {}).error();
  EXPECT_EQ(refusal.text, "record 1: a key has at most 1024 bytes, not 1025");
  ASSERT_EQ(indexes_of(refusal.records), (std::vector{1, 3}));
  EXPECT_EQ(refusal.records[1].text, "a record has at most 64 headers, together 16384 bytes");
  const std::vector<Record> many(2 * kRecordErrorsMax, {.key = long_key});
  EXPECT_EQ(read_batch(batch_of_records(many), "t", {}, {}).error().records.size(), kRecordErrorsMax);
}

TEST(KafkaRecords, OnlyANullKeyIsMissing) {
  const auto batch = read_batch(batch_of_records({{.key = "k"}, {}, {.key = ""}, {}}), "t", {}, {});
  EXPECT_EQ(indexes_of(records_without_key(batch.value())), (std::vector{1, 3}));
}

TEST(KafkaRecords, AMebibyteOfTheSmallestRecordsIsOneRequest) {
  const std::string batch = batch_of_records(std::vector<Record>((std::size_t{1} << 20U) / 7, {.time_ms = 1}));
  EXPECT_EQ(read_batch(batch, "t", {}, {}).value().event_count(), (1U << 20U) / 7);
  HttpLimits lowered;
  lowered.batch_events_max = 1000;
  EXPECT_EQ(read_batch(batch, "t", lowered, {}).error().error, Error::message_too_large);
}

/// A record as a fetch gives it, of an event with an id and a source.
class CopiedRecord : public testing::Test {
 protected:
  CopiedRecord() { fetch({.id = "e-1", .source = "shop", .headers = {{"trace", "t"}}, .body = "b"}); }

  void fetch(const wire::EventView& event) {
    entry = entry_of_events({event});
    record = EventRecord().of(*entry, 0, 1);
    mark.add_to(record);
  }
  /// "source/id", and the names of the stored headers.
  [[nodiscard]] std::string produced(CopiedIds copied_ids = CopiedIds::ignore) const {
    const auto batch = read_batch(batch_of_records({record}), "t", {}, {}, {.copied_ids = copied_ids});
    if (!batch) { return batch.error().needs_topic ? "needs its topic" : "refused"; }
    const wire::EventView event = batch->event(0);
    std::string text = std::string(event.source).append("/").append(event.id);
    for (const wire::Header& header : event.headers) { text.append(" ").append(header.name); }
    return text;
  }

  std::optional<wire::PublishView> entry;
  CopyMark mark;
  Record record;
};

TEST_F(CopiedRecord, HasAnIdOnlyInATopicThatKeepsThose) {
  EXPECT_EQ(produced(), "/ trace $created");
  EXPECT_EQ(produced(CopiedIds::keep), "shop/e-1 trace $created");
  EXPECT_EQ(produced(CopiedIds::unknown), "needs its topic");
}

TEST_F(CopiedRecord, HasAMarkThatNeverChanges) {
  EXPECT_EQ(record.headers.back(), (RecordHeader{"weir-copy", "880d32f9a50f1d1f"}));
}

TEST_F(CopiedRecord, KeepsAnIdOrSourceThatItsProgramHasSet) {
  record.headers.push_back({"weir-id", "own"});
  EXPECT_EQ(produced(CopiedIds::unknown), "shop/own trace weir-id $created");
  record.headers.back() = {"weir-source", "own"};
  EXPECT_EQ(produced(CopiedIds::unknown), "own/e-1 trace weir-source $created");
  record.headers.resize(record.headers.size() - 2);
  EXPECT_EQ(produced(CopiedIds::unknown), "shop/e-1 trace $created") << "without the mark";
}

TEST_F(CopiedRecord, WithTheHeadersOfTwoInputsKeepsNoIdOfEither) {
  record.headers.insert(record.headers.begin(), {{"weir-id", "other"}, {"weir-copy", "0123456789abcdef"}});
  EXPECT_EQ(produced(), "/ trace $created");
}

TEST_F(CopiedRecord, HasNoMarkWithoutAnId) {
  fetch({.source = "shop", .body = "b"});
  EXPECT_EQ(record.headers, (std::vector<RecordHeader>{{"weir-source", "shop"}}));
}

TEST_F(CopiedRecord, LosesTheRouteOfAMirror) {
  fetch({.headers = {{"weir-mirrored-from", "e22qpnbaw"}, {"created", "c"}}, .body = "b"});
  EXPECT_EQ(produced(), "/ created $created");
}

TEST_F(CopiedRecord, LosesWhatEndsTheCopyOfAStandby) {
  fetch({.headers = {{"weir-mirrored-at", "e22qpnbaw.7"}, {"weir-mirrored-ttl", "1h"}, {"created", "c"}}, .body = "b"});
  EXPECT_EQ(produced(), "/ created $created");
}

TEST_F(CopiedRecord, IsTakenEvenIfItsEventHasAllTheHeadersThatItCan) {
  const std::string value((kKeptHeaderBytesMax / kKeptHeadersMax) - 1, 'v');
  wire::EventView event{.id = "i", .source = "s", .content_type = "text/plain", .body = "b"};
  event.headers.assign(kKeptHeadersMax, {"h", value});
  event.headers.insert(event.headers.end(),
                       {{"weir-ce-types", "n=integer"}, {"created", "c"}, {"weir-mirrored-from", "e"}});
  fetch(event);
  EXPECT_TRUE(produced(CopiedIds::keep).starts_with("s/i h h"));
  record.headers.push_back({"one", "more"});
  EXPECT_EQ(produced(), "refused");
}

TEST(KafkaNames, DotsAreSlashes) {
  EXPECT_EQ(topic_of_kafka_name("orders.new_1-a"), "orders/new_1-a");
  for (const char* name : {"", ".", "a..b", ".a", "a/b", "a$1", "a*"}) {
    EXPECT_FALSE(topic_of_kafka_name(name)) << name;
  }
  EXPECT_EQ(kafka_name("orders/new"), "orders.new");
  for (const char* topic : {"a.b", "a@b", "é"}) { EXPECT_FALSE(kafka_name(topic)) << topic; }
}

}  // namespace
}  // namespace weir::broker::kafka
