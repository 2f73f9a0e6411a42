#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "clients/cpp/error.hpp"

/// What is published and what is read, as values.
namespace weir::client {

using Headers = std::vector<std::pair<std::string, std::string>>;

/// A header as Kafka's clients have them: of any bytes, in any case, repeated, or with a null value.
struct RawHeader {
  std::string name;
  std::optional<std::string> value;
  friend bool operator==(const RawHeader&, const RawHeader&) = default;
};

/// The content type of an event that deletes its key. Its payload is empty.
inline constexpr std::string_view kTombstoneType = "application/vnd.weir.tombstone";

struct OutgoingEvent {
  std::string data = {};          ///< any bytes
  std::string id = {};            ///< 1-256 bytes of UTF-8; empty: no deduplication, and no retry after a lost answer
  std::string source = {};        ///< part of the id's identity
  std::string key = {};           ///< UTF-8
  std::string content_type = {};  ///< empty: JSON if it parses, else text if it is UTF-8, else bytes
  Headers headers = {};           ///< stored with the event; names without "Weir-H-"
  /// Either of these schedules the event, up to 366 days ahead: readers get it when it is due.
  std::optional<std::chrono::milliseconds> delay = {};
  std::string deliver_at = {};  ///< RFC 3339
  bool tombstone = false;       ///< it deletes `key`, and has neither data nor a content type
  /// What a Kafka record can have besides (docs/api/senders.md#events-of-kafka-clients).
  std::string created = {};                   ///< the producer's time: RFC 3339, or ms since 1970
  std::optional<std::string> key_bytes = {};  ///< any bytes, also none; overrides `key`
  std::vector<RawHeader> raw_headers = {};    ///< stored in this order, before `headers`
  bool last = false;                          ///< it closes its topic: new events then get the problem `topic-closed`
  /// If it is still the latest event of `key` after this time, the broker publishes a tombstone.
  std::optional<std::chrono::milliseconds> ttl = {};
  bool replace = false;  ///< this delayed event replaces the one that waits with its topic, source and key
};

/// Where one event is stored.
struct Published {
  std::string topic;
  std::uint64_t offset = 0;
  std::uint64_t position = 0;
  std::string cursor;
  std::string id;
  std::string time;  ///< RFC 3339; the original's time if `duplicate`; empty if the answer has none
  bool duplicate = false;
  std::string deliver_at = {};  ///< when a scheduled event is due; empty for others
  std::uint32_t partition = 0;  ///< to which the offset belongs
  bool has_partitions = false;  ///< its topic has several, so the offset is valid only with `partition`

  /// True if the event waits for its time. It has no offset, position, cursor or time until then.
  [[nodiscard]] bool is_scheduled() const { return !deliver_at.empty(); }
};

struct BatchPublished {
  std::vector<Published> results;  ///< one per event, in order
  std::uint64_t stored = 0;
  std::uint64_t duplicates = 0;
  std::string cursor;
  std::uint64_t scheduled = 0;  ///< new delayed events; they do not count as stored

  /// Appends a result, and counts it.
  void add(Published result) {
    ++(result.duplicate ? duplicates : result.is_scheduled() ? scheduled : stored);
    results.push_back(std::move(result));
  }
};

/// How payloads travel to a reader.
enum class Payload {
  shown,  ///< JSON as JSON, text as text, the rest as bytes
  exact,  ///< every payload sent as base64, so that exactly the published bytes arrive
};

/// The place of an event in the atomic batch that stored it. A reader may get only some of a batch's events.
struct BatchPart {
  std::string id;
  std::uint64_t index = 0;  ///< from 0
  std::uint64_t size = 0;   ///< the number of its events
};

struct ReceivedEvent {
  std::string topic;
  std::uint64_t offset = 0;
  std::optional<std::uint64_t> position;
  std::string cursor;  ///< empty if the line had none
  std::optional<std::string> id;
  std::string time;
  std::string data;             ///< the payload; JSON as it was shown
  std::string json;             ///< the whole event as one JSON object, `data` byte for byte as received
  std::string key = {};         ///< empty: it has none
  bool tombstone = false;       ///< it deletes `key`; `data` is empty
  std::uint32_t partition = 0;  ///< to which the offset belongs
  std::string created = {};     ///< the producer's time: RFC 3339, or ms since 1970 if that is no time; empty: none
  /// Set if the key is empty or not UTF-8. `key` then has the same bytes.
  std::optional<std::string> key_bytes = {};
  /// All headers, if the member `headers` of `json` cannot hold them; else empty.
  std::vector<RawHeader> raw_headers = {};
  bool last = false;  ///< it has closed its topic
  std::optional<std::chrono::milliseconds> ttl = {};
  std::optional<BatchPart> batch = {};
  bool is_stale = false;        ///< of get_key: its member may lack a later event
  bool has_partitions = false;  ///< its topic has several, so the offset is valid only with `partition`
};

/// Returns the W3C trace context of an event, if it has one. An event with these `headers` continues the trace.
[[nodiscard]] Headers trace_of(const ReceivedEvent& event);

/// Returns an event with the same id, key, headers and marks. If it was read with Payload::exact, it keeps every byte.
[[nodiscard]] OutgoingEvent copy_of(const ReceivedEvent& event);

/// Returns the position in a cursor `<epoch>.<position>`. A cursor may carry more, so resume with the whole of it.
[[nodiscard]] std::optional<std::uint64_t> cursor_position(std::string_view cursor);

}  // namespace weir::client
