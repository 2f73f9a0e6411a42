// CloudEvents 1.0.2: from clients, and back to them (docs/api/senders.md). Their id and source tell events apart,
// their partitionkey is the key, and their other attributes are stored as headers that begin with `ce-`. Pure: no
// thread rule.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "broker/core/ports/reading.hpp"
#include "broker/http/api/cloud_attribute.hpp"
#include "broker/http/api/event_input.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/limits.hpp"
#include "broker/service/read/cursor.hpp"
#include "values/input_error.hpp"

namespace weir::broker::http {

/// The type of an event that was not published as a CloudEvent.
inline constexpr std::string_view kCloudTypeDefault = "weir.event";

/// Reads a checked JSON value that must be a CloudEvent. `shared`: as for event_from_json(). `id`: replaces its id,
/// which is then stored as a header; may be empty. The event's topic is its attribute `weirtopic`, or empty.
[[nodiscard]] std::expected<EventInput, Failure> event_from_cloud(std::string_view value, const HttpLimits& limits,
                                                                  EventInput shared = {}, std::string id = {});

/// True if the headers say that the body is the data of one CloudEvent (HTTP binding §3.1).
[[nodiscard]] bool is_binary_cloud_event(const Request& request);
/// Notes in the headers of such an event what its stored type and payload, which must be set, do not say of its data.
[[nodiscard]] std::expected<void, values::InputError> note_binary_data(EventInput& event, std::string_view sent_type);

/// Appends the members of a valid CloudEvent, however the event was published, on one line and without the braces.
void append_cloud_members(JsonObject& object, std::string& out, const ReadEvent& event, std::string_view epoch,
                          const CursorContext& context);
void append_cloud_event(std::string& out, const ReadEvent& event, std::string_view epoch,
                        const CursorContext& context = {});

}  // namespace weir::broker::http
