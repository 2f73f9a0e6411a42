// Parses and checks what a reader asks for: `from=`, `limit=` and the rest of docs/api.md. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/http/api/event_json.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/message/media_type.hpp"
#include "broker/http/message/query.hpp"
#include "broker/http/message/request.hpp"
#include "broker/service/limits.hpp"
#include "broker/service/read/read_plan.hpp"
#include "values/input_error.hpp"

namespace weir::broker::http {

/// A WebSocket is always a stream, whatever Accept says.
enum class Transport : std::uint8_t { http = 1, websocket = 2 };

/// How events are written for an HTTP or WebSocket reader.
struct Rendering {
  Format format = Format::ndjson;
  DataForm data = DataForm::natural;
  ShowCursor cursor = ShowCursor::no;
  bool says_finished = false;  ///< a stream that reaches its `limit` or `until` ends with `finished`
};

/// A read as its client asked for it.
struct ReadQuery : ReadPlan, Rendering {
  bool prefers_cursors = false;       ///< `Prefer: full-cursors`, or the same in the URL
  std::optional<std::uint64_t> left;  ///< the rest of `limit`, from the last event's id
};

/// The id of a stream's last event if reconnecting would be useless. An EventSource that reconnects with it is answered
/// 204 and stops.
inline constexpr std::string_view kNoMoreId = "end";

/// A pull returns at most this many events, and this many bytes of payload, unless the request sets other limits.
inline constexpr std::uint64_t kPullEventsDefault = 1000;
inline constexpr std::size_t kPullBytesDefault = std::size_t{1} << 20U;
inline constexpr std::size_t kPullBytesMax = std::size_t{8} << 20U;
/// The longest `wait=`. Proxies cut silent requests after a minute or more.
inline constexpr std::uint32_t kWaitMsMax = 300'000;

/// Parses `from=`. `now_ms` resolves durations such as `1h`. The error is the detail of a 400 response.
[[nodiscard]] std::expected<From, std::string> parse_from(std::string_view text, std::uint64_t now_ms);
[[nodiscard]] std::expected<Until, std::string> parse_until(std::string_view text, std::uint64_t now_ms);
/// Checks that `from` and `until` suit the selector: offsets and `last` need a single topic.
[[nodiscard]] std::expected<void, std::string> check_range(const From& from, const Until& until,
                                                           const Selector& selector);

/// Restricts a read of one topic to the partition whose number is `text`.
[[nodiscard]] std::expected<void, std::string> take_partition(ReadPlan& plan, std::string_view text);

/// A filter as a client writes it, for a read or a removal. Each of `headers` is NAME:VALUE.
struct FilterTerms {
  std::vector<std::string> keys;
  std::vector<std::string> headers;
  std::vector<std::string> sources;
};
[[nodiscard]] FilterTerms filter_terms(const Query& query);
[[nodiscard]] std::expected<EventFilter, values::InputError> parse_filter(const FilterTerms& terms);
/// Sets the filter of a plan that has its `from`, unless there are no terms.
[[nodiscard]] std::expected<void, values::InputError> take_filter(ReadPlan& plan, const FilterTerms& terms);

/// `name`: the decoded path after /v1/events/. If it is empty, `topic=` parameters name the patterns.
[[nodiscard]] std::expected<ReadQuery, Failure> parse_read(const Request& request, std::string_view name,
                                                           const HttpLimits& limits, std::uint64_t now_ms,
                                                           Transport transport = Transport::http);
/// The same for /v1/keys/{topic}.
[[nodiscard]] std::expected<ReadQuery, Failure> parse_key_read(const Request& request, std::string_view topic,
                                                               const HttpLimits& limits);

[[nodiscard]] std::expected<Consistency, Failure> parse_consistency(std::string_view text);

}  // namespace weir::broker::http
