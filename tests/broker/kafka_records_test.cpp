// Records as events and back. tests/kafka has the real clients.
#include <gtest/gtest.h>

#include "broker/kafka/records/batch_reader.hpp"
#include "broker/kafka/records/batch_writer.hpp"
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

TEST(KafkaRecords, ARecordComesBackAsItWas) {
  const std::vector<RecordHeader> headers{{"A", "1"},        {"A", "\xff\0"sv},    {"", ""},        {"null", {}},
                                          {"$created", "x"}, {"$null:a", "b"},     {"$:", {}},      {"$empty-key", ""},
                                          {"weir-id", "1"},  {"weir-source", "s"}, {"weir-id", "2"}};
  for (const Record& sent : {Record{.time_ms = 0}, Record{.time_ms = INT64_MAX, .key = "", .value = ""},
                             Record{.time_ms = 5, .key = "\0\xff"sv, .value = "{} \n", .headers = headers}}) {
    const wire::PublishView request = stored(sent).value();
    Record fetched;
    to_record(request.event(0), 99, fetched);
    EXPECT_EQ(fetched, sent);
    EXPECT_EQ(request.id(0), sent.headers.empty() ? "" : "2");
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
