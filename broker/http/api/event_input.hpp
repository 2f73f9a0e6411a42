// Reads and checks one event, sent as a request, a JSON line or a WebSocket frame. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/http/api/mark_input.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/api/sender_options.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/message/request.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/limits.hpp"
#include "values/input_error.hpp"
#include "wire/event.hpp"

namespace weir::broker::http {

struct EventInput {
  std::string topic;
  std::string id;  ///< empty = none
  std::string source;
  std::string key;
  std::string content_type;  ///< never empty
  std::vector<std::pair<std::string, std::string>> headers;
  std::string_view body;  ///< of the request's bytes, or of own_body
  std::string own_body;   ///< decoded from base64 or a JSON string
  bool body_is_own = false;
  std::string due;                              ///< parse_due(); empty = the event is not delayed
  bool may_differ = false;                      ///< as in wire::EventView
  std::optional<std::uint16_t> partition = {};  ///< that the client has chosen; only in an atomic batch
  MarkInput marks = {};

  /// The view points into this object and into the request's bytes. Of a delayed event, it is the envelope.
  [[nodiscard]] wire::EventView view() const;
};

[[nodiscard]] inline std::expected<void, std::string> check_marks(const EventInput& event) {
  return event.marks.any() ? check_marks(event.view()) : std::expected<void, std::string>();
}

/// Caches the last content type that was checked: events of one request nearly always share it.
struct CheckedType {
  std::string text;
  bool is_json = false;
};
/// Checks an event that the client encoded itself: id, source, key, content type, headers, and that a JSON payload is
/// valid JSON. Key and headers may be any bytes. Does not check the topic or the payload's size. The error is the
/// detail of a 400 response.
[[nodiscard]] std::expected<void, values::InputError> check_event(const wire::EventView& event, CheckedType& type,
                                                                  const HttpLimits& limits);

/// Reads an event's fields from the headers and the parameters id, source and key of a request that publishes one
/// event. Does not read the body. `id`: the event's id if it is known already; empty: the request may name one.
[[nodiscard]] std::expected<EventInput, values::InputError> event_fields(const Request& request, const Inputs& given,
                                                                         const HttpLimits& limits,
                                                                         const SenderOptions& senders = {},
                                                                         std::string id = {});
/// Reads what a request of several events says of each of them: source, key, headers, a delay and marks, but no id.
/// The caller moves `last` to the final event.
[[nodiscard]] std::expected<EventInput, values::InputError> shared_fields(const Request& request, const Inputs& given,
                                                                          const HttpLimits& limits,
                                                                          const SenderOptions& senders = {});
/// Determines the type of `body` (docs/api.md) and stores both in `event`. The error is the detail of a 400 response.
[[nodiscard]] std::expected<void, values::InputError> take_body(EventInput& event, std::string_view content_type,
                                                                std::string_view body, std::size_t json_depth_max);

/// Readers' output has control messages between its events, and may be published again: these lines are skipped.
enum class LineKind : std::uint8_t { event = 1, control = 2 };
struct JsonEvent {
  LineKind kind = LineKind::event;
  EventInput event;
};
inline const EventInput kNothingShared{};
/// Reads an event from a checked JSON object: `{"id":…,"key":…,"headers":{…},"data":…}`. Skips what only the broker
/// sets, such as `offset`. `shared`: shared_fields() of the request, which hold unless the object says otherwise. The
/// caller checks the topic.
[[nodiscard]] std::expected<JsonEvent, Failure> event_from_json(std::string_view object, const HttpLimits& limits,
                                                                const EventInput& shared = kNothingShared);
/// The same for an object that is taken apart already. Also skips the members that `others` names.
[[nodiscard]] std::expected<JsonEvent, Failure> event_from_members(std::span<const JsonMember> members,
                                                                   const HttpLimits& limits,
                                                                   std::span<const std::string_view> others,
                                                                   const EventInput& shared = kNothingShared);

/// The payload of an event in JSON: either `data`, a checked value, or `data_base64`. Without a type, the first is
/// JSON.
struct JsonPayload {
  std::optional<std::string_view> data;
  std::optional<std::string> base64;
  std::string content_type;
  bool is_tombstone = false;
  bool data_is_json = false;  ///< `data` is stored as JSON text, whatever the type
};
/// Decodes and checks the payload, and the rest of the event.
[[nodiscard]] std::expected<void, Failure> complete_event(EventInput& event, const JsonPayload& payload,
                                                          const HttpLimits& limits);
/// Adds a header that is stored with the event. `name`: in lower case.
[[nodiscard]] std::expected<void, values::InputError> add_header(EventInput& event, std::string name,
                                                                 std::string value);

/// The key in an Idempotency-Key header. A quoted string (RFC 8941) loses its quotes and the parameters after it;
/// anything else is returned unchanged.
[[nodiscard]] std::string unquoted_key(std::string_view value);

}  // namespace weir::broker::http
