// Parses and checks what a reader asks for: `from=`, `limit=` and the rest of docs/api.md. Pure: no thread rule.
#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/http/api/event_json.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/inputs/shared_inputs.hpp"
#include "broker/http/message/media_type.hpp"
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

/// A pull returns at most this many events, unless the request sets another limit.
inline constexpr std::uint64_t kPullEventsDefault = 1000;

namespace in {

inline constexpr auto kSid =
    json("sid", R"({"type":"integer"})", "The subscription's number, which the client chooses.")
        .at(kInMessage)
        .like("1")
        .required();
inline constexpr auto kTopics = texts("topic", "orders/new", "Topics and patterns.");
inline constexpr auto kReadPartition = kPartition.about(
    "Read only this partition of a single topic. If it has several, each offset but `from=0` needs this.");
inline constexpr auto kFrom =
    text("from", "earliest",
         "`earliest`, `latest`, `state` (the latest event of each key), an offset, `-10` (the last ten), a time, "
         "`after:CURSOR` or `group:NAME`. With `order=desc`: `latest`, an offset, a time or `before:CURSOR`.")
        .with(kOrNumber);
inline constexpr auto kUntil =
    text("until", "0", "The last offset, cursor or time to return, or `last`: the event that closes the topic.")
        .with(kOrNumber);
inline constexpr auto kDirection =
    choice("order", "asc desc", "`desc`: one page with the newest event first. An empty one is the beginning.")
        .at(kInUrl);
inline constexpr auto kLimit = number("limit", {.min = 1}, "10", "Return at most this many events.");
inline constexpr auto kFollow =
    flag("follow", "Keep the response open and stream new events.").at(kInUrl).otherwise(false);
inline constexpr auto kRemovals =
    flag("removals", "A stream also gets `retracted` and `removed` for what is removed from its topics.")
        .otherwise(false);
inline constexpr auto kKeys =
    texts("key", "A7", "Only events with one of these keys, up to 64.").bytes({0, kKeyBytesMax}).with(kSpaced);
inline constexpr auto kEncodedKeys =
    texts("key_base64", "/w==", "Further keys, which need not be UTF-8.").bytes({0, 2 * kKeyBytesMax}).at(kInMessage);
inline constexpr auto kHeaders =
    texts("header", "status:failed", "Up to 16 of `NAME:VALUE`. Only events that have one of the values of each name.")
        .bytes({0, kKeptHeaderBytesMax + 1})
        .with(kSpaced);
inline constexpr auto kSources = texts("source", "shop", "Only events from one of these sources, up to 64.")
                                     .bytes({0, kSourceBytesMax})
                                     .with(kSpaced);
inline constexpr auto kMissing =
    choice("missing", "error empty",
           "What a page of a topic that does not exist is: 404, which is the default, or empty.")
        .like("empty")
        .at(kInUrl);
inline constexpr auto kMinPosition =
    number("min_position", {}, "1", "Wait until this node has this position.").at(kInUrl);
inline constexpr auto kCredit =
    number("credit", {}, "256", "On a WebSocket: how many events may be sent before the next credit.").with(kUnlisted);
inline constexpr auto kPrefer =
    choice("prefer", "full-cursors", "The same as `Prefer: full-cursors`, for clients that cannot send headers.")
        .at(kInUrl);
/// Each polyfill of EventSource has its own spelling.
inline constexpr std::array kLastEventIds = {
    text("lastEventId", "e22qpnbaw.1", "The same as `Last-Event-ID`.").at(kInUrl),
    text("lastEventID", {}, {}).at(kInUrl).with(kUnlisted), text("Last-Event-ID", {}, {}).at(kInUrl).with(kUnlisted)};
inline constexpr auto kCurrentKey = text("key", "A7", "Without it: the events that have no key.").with(kSpaced);

}  // namespace in

/// Of a read, and of a subscription.
inline constexpr InputList kReadInputs = {
    in::kSid,
    in::kTopics,
    in::kReadPartition,
    in::kFrom,
    in::kUntil,
    in::kDirection,
    in::kLimit,
    in::kMaxBytes.at(kInUrl),
    in::kWait.at(kInUrl),
    in::kFollow,
    in::kRemovals,
    in::kKeys,
    in::kEncodedKeys,
    in::kHeaders,
    in::kSources,
    in::kData,
    in::kMissing,
    in::kConsistency,
    in::kMinPosition,
    in::kTimeout,
    in::kCredit,
    in::kPrefer,
    in::kLastEventIds[0],
    in::kLastEventIds[1],
    in::kLastEventIds[2],
    in::header("Accept", "application/json",
               "The format. Required here so that generated clients send it: without it, the response is ndjson, which "
               "no JSON parser reads. `follow` needs ndjson, server-sent events or text.")
        .with(kRequired),
    in::header("Last-Event-ID", "e22qpnbaw.1", "Where server-sent events resume. It overrides `from`."),
    in::header("Prefer", "finished",
               "`finished`: a stream of ndjson that reaches `limit` or `until` ends with the line `finished`. "
               "`full-cursors`: every event has a cursor, also in a page of one topic.")};

inline constexpr InputList kKeyInputs = {in::kCurrentKey, in::kData, in::kConsistency, in::kMinPosition, in::kTimeout};

/// Parses `from=`. `now_ms` resolves durations such as `1h`. The error is the detail of a 400 response.
[[nodiscard]] std::expected<From, std::string> parse_from(std::string_view text, std::uint64_t now_ms);
[[nodiscard]] std::expected<Until, std::string> parse_until(std::string_view text, std::uint64_t now_ms);
/// The filter of a read or a removal.
[[nodiscard]] std::expected<EventFilter, Failure> filter_of(const Inputs& given);

/// Reads the request's inputs, and plans a read over HTTP. `name`: the decoded path after /v1/events/. If it is empty,
/// `topic` names the patterns.
[[nodiscard]] std::expected<ReadQuery, Failure> parse_read(const Request& request, std::string_view name,
                                                           const HttpLimits& limits, std::uint64_t now_ms);
/// The same for a WebSocket. `request`: its handshake if the inputs are those of its URL, or else an empty one.
[[nodiscard]] std::expected<ReadQuery, Failure> subscription_of(const Inputs& given, const Request& request,
                                                                std::string_view name, const HttpLimits& limits,
                                                                std::uint64_t now_ms);
/// The same for /v1/keys/{topic}.
[[nodiscard]] std::expected<ReadQuery, Failure> key_read_of(const Inputs& given, std::string_view topic,
                                                            const HttpLimits& limits);

}  // namespace weir::broker::http
