// What a Kafka record has beyond the usual members of an event: a producer's time, keys of any bytes, and headers of
// any form (docs/api/senders.md#events-of-kafka-clients). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/http/api/shown_marks.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/failure.hpp"
#include "values/partition_name.hpp"
#include "wire/event.hpp"

namespace weir::broker::http {

/// Whether a value can stand in an HTTP header: it is UTF-8 without control characters.
[[nodiscard]] bool is_plain_value(std::string_view value);

/// A stored event as HTTP shows it.
struct ShownEvent {
  /// Its topic has no partition. Of its headers, the last of each name is left, if that is a token in lower case with a
  /// plain value.
  wire::EventView view;
  std::optional<std::uint16_t> partition = {};  ///< see shown_partition()
  std::string created = {};  ///< a time, or milliseconds if they are none; empty = no producer has set one
  bool has_empty_key = false;
  bool lacks_headers = false;  ///< some are left out
  ShownMarks marks = {};
};
[[nodiscard]] ShownEvent shown_event(wire::EventView stored);
[[nodiscard]] ShownEvent shown_event(const ReadEvent& event);

/// The partition that a response names beside an offset: none if the topic has only one.
/// `of`: a ReadEvent, an EventResult or the like, which tells whether its topic has several.
template <class Placed>
[[nodiscard]] std::optional<std::uint16_t> shown_partition(std::uint16_t number, const Placed& of) {
  return number != 0 || of.has_partitions ? std::optional(number) : std::nullopt;
}

/// Writes `topic` and, unless it is 0, `partition`. `name`: values::partition_name.
void append_topic(JsonObject& object, std::string_view name);
void append_partition(JsonObject& object, std::optional<std::uint16_t> partition);
/// Writes `topic`, and `partition` as shown_partition() decides.
template <class Placed>
void append_topic(JsonObject& object, std::string_view name, const Placed& of) {
  const values::PartitionName split = values::split_partition(name);
  append_partition(object.text("topic", split.topic), shown_partition(split.number, of));
}
[[nodiscard]] Failure no_partition(std::string_view name);

/// Writes the member `name` if the bytes are UTF-8, else `name`_base64.
void append_bytes(JsonObject& object, std::string_view name, std::string_view bytes);
/// The value of `raw_headers`.
[[nodiscard]] std::string raw_headers_json(const std::vector<wire::Header>& stored);

/// Headers under the names with which they are stored.
using StoredHeaders = std::vector<std::pair<std::string, std::string>>;

/// The members of an event that only a Kafka record needs.
struct RecordInput {
  std::optional<std::string> created;  ///< as it is stored
  std::optional<std::string> key;
  std::optional<StoredHeaders> headers;
};

[[nodiscard]] bool is_record_member(std::string_view name);
/// Reads them from the members of a checked object. The error is the detail of a 400 response.
[[nodiscard]] std::expected<RecordInput, std::string> record_input(std::span<const JsonMember> members);

/// Each of `plain` replaces the value that shown_event() would show under its name, or else is appended.
void merge_headers(StoredHeaders& raw, StoredHeaders plain);

}  // namespace weir::broker::http
