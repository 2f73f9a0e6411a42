#pragma once

#include <string>
#include <string_view>

#include "clients/cpp/event.hpp"

/// Converts between the JSON of docs/api/reading.md and the values of event.hpp.
namespace weir::client {

/// As a broker decides it: the case of a media type does not matter (RFC 9110 §8.3.1).
[[nodiscard]] bool is_json_type(std::string_view content_type);

/// Returns one ndjson line with its line break. The data keeps every byte: what a line cannot carry as it is goes as
/// `data_base64`.
[[nodiscard]] Result<std::string> encode_line(const OutgoingEvent& event);

/// Returns the content type that the event asks for: its own, which may be empty, or that of a tombstone.
[[nodiscard]] inline std::string_view stated_type(const OutgoingEvent& event) {
  return event.tombstone ? kTombstoneType : event.content_type;
}

/// Returns its delay, time of delivery, `ttl`, `replace` and `last` as the query of a URL; empty if it has none.
[[nodiscard]] Result<std::string> schedule_query(const OutgoingEvent& event);

/// Decodes the answer to a single publish.
[[nodiscard]] Result<Published> decode_published(std::string_view body);

/// Decodes the answer to a batch. `topic`: of results that name none.
[[nodiscard]] Result<BatchPublished> decode_batch(std::string_view body, std::string_view topic);
/// The same for a request that a broker has accepted: without `expected` results, its outcome is unknown.
[[nodiscard]] Result<BatchPublished> decode_batch(std::string_view body, std::string_view topic, std::size_t expected);

/// Decodes one line of a read, or one `event` frame (whose `op` and `sid` are left out of `json`).
[[nodiscard]] Result<ReceivedEvent> decode_event(std::string_view line);
/// Decodes the array `events` of a page or a claim.
[[nodiscard]] Result<std::vector<ReceivedEvent>> decode_events(std::string_view body);
/// Like decode_event, for a delayed event that waits, and so has no offset.
[[nodiscard]] Result<ReceivedEvent> decode_waiting_event(std::string_view line);

/// Decodes an answer that is not a success. If the body cannot be read, the Problem has only the status.
[[nodiscard]] Problem decode_problem(unsigned status, std::string_view retry_after, std::string_view body);

}  // namespace weir::client
