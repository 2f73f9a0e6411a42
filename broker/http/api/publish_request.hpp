// Parses and checks publish requests, and encodes them for the log (docs/api.md). This runs on the thread that received
// the bytes, so that the core only has to concatenate. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/http/api/event_input.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/api/publish_inputs.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/message/request.hpp"
#include "broker/service/limits.hpp"
#include "broker/service/write/event_outcome.hpp"
#include "raft/types.hpp"
#include "wire/publish_entry.hpp"
#include "wire/topic.hpp"

namespace weir::broker::http {

enum class Shape : std::uint8_t { single = 1, batch = 2 };
enum class Ack : std::uint8_t { quorum = 1, none = 2 };
/// `lazy`: a single event stays as it is if ClientSession::publish() can take it.
enum class Encoding : std::uint8_t { eager = 1, lazy = 2 };

struct PublishRequest {
  std::optional<wire::PublishView> events;  ///< the valid ones, if there are any
  std::unique_ptr<EventInput> event;        ///< with Encoding::lazy, in their place; it points into the request
  std::string topic;
  std::vector<std::string> ids;      ///< one per event; empty = none
  std::vector<std::uint32_t> lines;  ///< of a batch: the line of each event, from 1
  InvalidEvents invalid;             ///< with Atomic::no; they count in `ids` and `lines`, and are not in `events`
  Shape shape = Shape::single;
  Atomic atomic = Atomic::yes;
  Ack ack = Ack::quorum;
  std::optional<Offset> expected_next;
  std::optional<std::uint16_t> expected_partition;
  std::uint32_t timeout_ms = 0;
  bool wants_200 = false;  ///< in place of any other status of success

  /// True if repeating the request cannot store anything twice.
  [[nodiscard]] bool every_event_has_id() const;
};

/// The largest body that this request may have. A longer one is refused without being read. `of_topic`: what the topic
/// says of lines.
[[nodiscard]] std::size_t publish_body_bytes_max(const Request& request, const HttpLimits& limits,
                                                 wire::LineForm of_topic = wire::LineForm::events);

/// `topic`: decoded, not checked yet. `epoch`: this log's, for If-Match. `plus`: in the parameters id and source.
/// `of_topic`: the topic's settings for senders.
[[nodiscard]] std::expected<PublishRequest, Failure> parse_publish(const Request& request, std::string_view topic,
                                                                   std::string_view epoch, const HttpLimits& limits,
                                                                   Plus plus = Plus::blank,
                                                                   const wire::SenderSettings& of_topic = {},
                                                                   Encoding encoding = Encoding::eager);

/// With `atomic=false`, refuses an Idempotency-Key, which stands for a whole request.
[[nodiscard]] std::expected<Atomic, Failure> parse_atomic(const Request& request, const Inputs& given);

/// The longest body of a batch. The limit is on payloads, and base64 makes them a third longer; the rest is for ids and
/// names.
[[nodiscard]] inline std::size_t batch_body_bytes_max(const HttpLimits& limits) {
  return limits.batch_bytes_max + limits.batch_bytes_max / 2;
}
/// The detail of the 413 for a batch whose payloads exceed the limit.
[[nodiscard]] inline std::string batch_too_large(const HttpLimits& limits) {
  return "a batch holds at most " + std::to_string(limits.batch_bytes_max) + " bytes of payload";
}

}  // namespace weir::broker::http
