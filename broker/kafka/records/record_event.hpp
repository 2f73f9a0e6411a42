// How a record becomes an event, and an event a record (docs/design/kafka.md#records). Only weir's own headers may
// change on the way.
// An object belongs to one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/kafka/protocol/refusal.hpp"
#include "broker/service/limits.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker::kafka {

struct RecordHeader {
  std::string_view name;
  std::optional<std::string_view> value;
  friend bool operator==(const RecordHeader&, const RecordHeader&) = default;
};

/// All are views into bytes that are owned elsewhere.
struct Record {
  std::int64_t time_ms = -1;  ///< negative: it has none
  std::optional<std::string_view> key = {};
  std::optional<std::string_view> value = {};
  std::vector<RecordHeader> headers = {};
  bool has_append_time = false;  ///< for a fetch: no producer's timestamp was stored, so `time_ms` is the log time
  friend bool operator==(const Record&, const Record&) = default;
};

/// Leaves room for all that do not count towards kKeptHeadersMax, such as the id and the source.
inline constexpr std::size_t kRecordHeadersMax = 2 * kKeptHeadersMax;

/// Null unless the last header of this name has a value.
[[nodiscard]] const RecordHeader* last_header(const std::vector<RecordHeader>& headers, std::string_view name);

/// What a topic does with an id that a program has copied from a fetched record.
enum class CopiedIds : std::uint8_t {
  unknown = 0,  ///< the topic was not looked up: Refusal::needs_topic
  ignore = 1,
  keep = 2,
};

/// Turns the records of one batch into events, one at a time.
class RecordEvent {
 public:
  /// The first two outlive this object.
  RecordEvent(std::string_view partition, const HttpLimits& limits, CopiedIds copied_ids)
      : limits_(limits), copied_ids_(copied_ids) {
    event_.topic = partition;
  }

  [[nodiscard]] std::expected<void, Refusal> take(const Record& record);
  /// Valid until the next take(), and as long as the record is.
  [[nodiscard]] const wire::EventView& view() const { return event_; }

 private:
  [[nodiscard]] std::expected<void, Refusal> take_id(const Record& record);
  [[nodiscard]] std::expected<void, Refusal> take_headers(const Record& record);
  [[nodiscard]] std::string_view content_type(std::string_view declared) const;

  const HttpLimits& limits_;
  CopiedIds copied_ids_;
  wire::EventView event_;
  bool ignores_id_ = false;  ///< of this record
  std::int64_t created_ms_ = -1;
  std::string created_;            ///< that as text
  std::deque<std::string> names_;  ///< of headers that are stored under another name
};

/// Turns stored events into records, one at a time. It is fastest with the events of an entry in their order.
class EventRecord {
 public:
  /// For an event that was stored at log time `time_ms`. Valid until the next call, and as long as the entry is.
  [[nodiscard]] Record& of(const wire::PublishView& entry, std::uint32_t ordinal, std::uint64_t time_ms);

 private:
  /// Returns whether the event was produced as a record.
  bool take_headers(const wire::PublishColumns& columns, std::uint32_t ordinal);
  void take_created(std::string_view text);
  void parse_created(std::string_view text);
  void add_header(std::string_view name, std::string_view value);

  Record record_;
  std::uint32_t header_row_ = 0;  ///< behind those of the last event
  std::string created_;           ///< the last timestamp as text: neighbours mostly share it
  std::optional<std::int64_t> created_ms_;
};

}  // namespace weir::broker::kafka
