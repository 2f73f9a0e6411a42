#include "broker/http/api/read_query.hpp"

#include <algorithm>

#include "broker/http/api/group_request.hpp"
#include "broker/runtime/time_text.hpp"
#include "broker/service/read/cursor.hpp"
#include "values/base64.hpp"
#include "values/quantity.hpp"
#include "values/time.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

constexpr std::string_view kFromForms =
    "from must be earliest, latest, state, an offset below 2^53, -N (the last N), a time (2026-11-20T08:00:00Z or 1h), "
    "after:<cursor> or group:<name>, not ";

constexpr std::string_view kBefore = "before:";

/// Parses a time, or a duration, which means that long ago.
std::optional<std::uint64_t> parse_moment(std::string_view text, std::uint64_t now_ms) {
  if (const auto ago = values::parse_span_ms(text)) { return now_ms - std::min(now_ms, *ago); }
  return values::parse_time(text);
}

using Taken = std::expected<void, Failure>;

/// Offsets and `last` need a single topic.
Taken check_range(const From& from, const Until& until, const Selector& selector) {
  const bool by_offset = std::holds_alternative<FromOffset>(from) || std::holds_alternative<Offset>(until);
  if (by_offset && !selector.single_topic()) {
    return refuse("offsets count within one topic; for several topics, use a cursor or a time");
  }
  const bool until_last = std::holds_alternative<UntilLast>(until);
  if (until_last && !selector.single_topic()) {
    return refuse("until=last ends where one topic is closed; name one, without a wildcard");
  }
  if (std::holds_alternative<FromState>(from) && !until_last && !std::holds_alternative<std::monostate>(until)) {
    return refuse("from=state is the state of now, so it cannot be combined with until");
  }
  return {};
}

Taken take_selector(ReadQuery& plan, const Inputs& given, std::string_view name) {
  const std::vector<std::string> topics = given[in::kTopics];
  std::vector<std::string_view> patterns(topics.begin(), topics.end());
  if (!name.empty() && !patterns.empty()) { return refuse("name the topic in the path or in topic=, not in both"); }
  if (!name.empty()) { patterns.push_back(name); }
  if (patterns.empty()) {
    Failure missing = missing_value(in::kTopics).error();
    missing.detail = "name a topic or pattern: /v1/events/orders/**, or one or more in topic";
    return std::unexpected(std::move(missing));
  }
  auto selector = parse_selector(patterns);
  if (!selector) { return refuse(std::move(selector.error())); }
  plan.selector = std::move(*selector);
  const auto partition = given[in::kReadPartition];
  if (!partition) { return {}; }
  const auto topic = plan.single_topic();
  if (!topic) { return refuse("partitions belong to one topic; name it without a wildcard"); }
  plan.selector = std::make_shared<const Selector>(Selector{{Pattern::partition(*topic, *partition)}});
  return {};
}

Taken take_mode(ReadQuery& plan, const Request& request, const Inputs& given) {
  if (given.has(in::kCredit)) { return refuse("credit is for a WebSocket"); }
  const auto format = negotiate(request.list("accept").value_or(""));
  if (!format) { return std::unexpected(not_acceptable(format.error())); }
  plan.format = *format;
  if (plan.format == Format::sse || given[in::kFollow]) { plan.mode = Mode::stream; }
  // In ndjson only on request: programs take the last line of a bounded stream for an event.
  const bool is_ndjson_stream = plan.format == Format::ndjson && plan.mode == Mode::stream;
  plan.says_finished = plan.format == Format::sse || (is_ndjson_stream && request.has_token("prefer", "finished"));
  const bool can_stream = plan.format == Format::ndjson || plan.format == Format::sse || plan.format == Format::text;
  if (plan.mode == Mode::stream && !can_stream) {
    return refuse("a stream can be application/x-ndjson, text/event-stream or text/plain; " +
                  std::string(content_type_of(plan.format)) + " cannot be streamed");
  }
  if (const auto wait_ms = given[in::kWait]) {
    plan.wait_ms = *wait_ms;
    if (plan.mode == Mode::pull) { plan.mode = Mode::long_poll; }
  }
  plan.implies_until_last = plan.format == Format::sse || plan.mode == Mode::long_poll;
  const bool has_lines = plan.format == Format::ndjson || plan.format == Format::text;
  const bool has_pages = given.has(in::kLimit) || given.has(in::kMaxBytes);
  if (plan.mode == Mode::pull && has_lines && !has_pages) { plan.mode = Mode::replay; }
  return {};
}

/// The last id that an EventSource received. Browsers send it in a header, and polyfills, which cannot, in the URL.
std::string_view last_event_id_of(const Request& request, const Inputs& given) {
  if (const auto header = request.field("last-event-id"); header && !header->empty()) { return *header; }
  for (const auto& spelling : in::kLastEventIds) {
    if (const auto value = given[spelling]; value && !value->empty()) { return *value; }
  }
  return {};
}

Taken take_order(ReadQuery& plan, const Inputs& given) {
  if (given[in::kDirection] != "desc") { return {}; }
  // With min_position, `wait` is the time that a node has to reach it.
  if (plan.mode == Mode::stream || (plan.mode == Mode::long_poll && !given.has(in::kMinPosition))) {
    return refuse("order=desc returns one page of stored events; it cannot be streamed or wait for new ones");
  }
  plan.mode = Mode::pull;
  plan.direction = Direction::backward;
  return {};
}

Taken take_backward_range(ReadQuery& plan, const Inputs& given, std::uint64_t now_ms) {
  if (given.has(in::kUntil)) { return refuse("order=desc takes no until: it begins at from, and ends at limit"); }
  plan.from = FromLatest{};
  const std::string_view start = given[in::kFrom].value_or("latest");
  if (const std::string_view text = values::trim(start); text.starts_with(kBefore)) {
    const auto cursor = parse_cursor(text.substr(kBefore.size()));
    if (!cursor) { return refuse("the text after 'before:' is not a valid cursor"); }
    plan.until = UntilCursor{.epoch = cursor->epoch, .position = std::max(cursor->position, Position{1}).prev()};
    return {};
  }
  const From from = parse_from(start, now_ms).value_or(FromEarliest{});
  if (const auto* at = std::get_if<FromOffset>(&from)) {
    plan.until = at->offset;
  } else if (const auto* time = std::get_if<FromTime>(&from)) {
    plan.until = UntilTime{time->time_ms};
  } else if (!std::holds_alternative<FromLatest>(from)) {
    return refuse("with order=desc, from must be latest, before:<cursor>, an offset or a time, not " +
                  values::quoted_time(start));
  }
  return check_range(plan.from, plan.until, *plan.selector);
}

Taken take_range(ReadQuery& plan, const Request& request, const Inputs& given, std::uint64_t now_ms) {
  if (plan.is_backward()) {
    if (!last_event_id_of(request, given).empty()) {
      return refuse("order=desc takes no Last-Event-ID: continue with from=before:CURSOR");
    }
    return take_backward_range(plan, given, now_ms);
  }
  plan.from = plan.mode == Mode::stream ? From(FromLatest{}) : From(FromEarliest{});
  // Last-Event-ID overrides `from`, because an EventSource always repeats its original URL.
  const std::string_view last_event_id = last_event_id_of(request, given);
  const auto from = given[in::kFrom];
  if (last_event_id == kNoMoreId) {
    plan.left = 0;
  } else if (!last_event_id.empty()) {
    const auto cursor = parse_cursor(last_event_id);
    if (!cursor) {
      return refuse("Last-Event-ID '" + std::string(last_event_id) + "' is not a cursor that weir has issued");
    }
    plan.from = from_cursor(*cursor);
    plan.left = cursor->left;
  } else if (from) {
    auto parsed = parse_from(*from, now_ms);
    if (!parsed) { return refuse(std::move(parsed.error())); }
    plan.from = std::move(*parsed);
  }
  if (const auto until = given[in::kUntil]) {
    auto parsed = parse_until(*until, now_ms);
    if (!parsed) { return refuse(std::move(parsed.error())); }
    plan.until = std::move(*parsed);
  }
  return check_range(plan.from, plan.until, *plan.selector);
}

Taken take_removals(ReadQuery& plan, const Inputs& given) {
  if (!given[in::kRemovals]) { return {}; }
  if (plan.mode != Mode::stream || plan.format == Format::text) {
    return refuse("removals=1 needs a stream with control messages: follow=1 in ndjson, SSE or a WebSocket");
  }
  plan.removals = Removals::followed;
  return {};
}

Taken take_sizes(ReadQuery& plan, const Inputs& given) {
  const bool is_endless = plan.mode == Mode::stream || plan.mode == Mode::replay;
  plan.limit = given[in::kLimit].value_or(is_endless ? kNoLimit : kPullEventsDefault);
  plan.bytes_max = std::max<std::size_t>(given[in::kMaxBytes], 1);
  if (is_for_one(plan.format) && plan.limit != 1) {
    return refuse(std::string(content_type_of(plan.format)) + " returns one event: add limit=1");
  }
  plan.limit = std::min(plan.limit, plan.left.value_or(kNoLimit));
  return {};
}

void take_choices(ReadQuery& plan, const Inputs& given, const HttpLimits& limits) {
  if (given.has(in::kData)) { plan.data = DataForm::base64; }
  if (given[in::kConsistency] == "stale") { plan.consistency = Consistency::stale; }
  if (given[in::kMissing] == "empty") { plan.missing = Missing::empty; }
  if (const auto position = given[in::kMinPosition]) { plan.min_position = Position{*position}; }
  plan.timeout_ms = timeout_ms_of(given, limits);
  const bool several =
      !plan.single_topic() || plan.mode == Mode::stream || std::holds_alternative<FromState>(plan.from);
  const bool needs_cursors = several || plan.is_backward() || plan.prefers_cursors;
  if (needs_cursors && plan.format != Format::sse) { plan.cursor = ShowCursor::yes; }
}

/// Requires the plan's `from`.
Taken take_filter(ReadPlan& plan, const Inputs& given) {
  auto filter = filter_of(given);
  if (!filter) { return std::unexpected(std::move(filter.error())); }
  if (filter->is_empty()) { return {}; }
  if ((!filter->headers.empty() || !filter->sources.empty()) && std::holds_alternative<FromState>(plan.from)) {
    return refuse("from=state takes no header or source: the filter would hide later values and deletes of a key");
  }
  if (!filter->single_key() && std::holds_alternative<FromLast>(plan.from)) {
    return refuse("from=-N takes one key and no header or source; for the last matches of a filter, use order=desc");
  }
  plan.filter = std::make_shared<const EventFilter>(*std::move(filter));
  return {};
}

std::expected<ReadQuery, Failure> read_of(const Inputs& given, const Request& request, std::string_view name,
                                          const HttpLimits& limits, std::uint64_t now_ms, Transport transport) {
  ReadQuery plan;
  if (transport == Transport::websocket) { plan.mode = Mode::stream; }
  Taken taken = take_selector(plan, given, name);
  if (taken && transport == Transport::http) { taken = take_mode(plan, request, given); }
  if (taken) { taken = take_order(plan, given); }
  if (taken) { taken = take_range(plan, request, given, now_ms); }
  if (taken) { taken = take_removals(plan, given); }
  if (taken) { taken = take_sizes(plan, given); }
  if (taken) { taken = take_filter(plan, given); }
  if (!taken) { return std::unexpected(std::move(taken.error())); }
  // Every cursor is full. The preference only gives each event one.
  plan.prefers_cursors = given.has(in::kPrefer) || request.has_token("prefer", in::kPrefer.form);
  take_choices(plan, given, limits);
  return plan;
}

}  // namespace

std::expected<From, std::string> parse_from(std::string_view given, std::uint64_t now_ms) {
  const std::string_view text = values::trim(given);
  const std::string word = values::word(text);
  if (word == "earliest") { return FromEarliest{}; }
  if (word == "latest") { return FromLatest{}; }
  if (word == "state") { return FromState{}; }
  if (text.starts_with("after:")) {
    const auto cursor = parse_cursor(text.substr(6));
    if (!cursor) { return std::unexpected("the text after 'after:' is not a valid cursor"); }
    return from_cursor(*cursor);
  }
  if (text.starts_with(kBefore)) { return std::unexpected("before:<cursor> needs a page with order=desc"); }
  if (text.starts_with("group:")) {
    const std::string_view name = text.substr(6);
    if (auto checked = check_group(name); !checked) { return std::unexpected(std::move(checked.error())); }
    return FromGroup{std::string(name)};
  }
  if (text.starts_with('-')) {
    if (const auto count = parse_unsigned(text.substr(1))) { return FromLast{*count}; }
    // Other tools write an hour ago as -1h.
    if (const auto ago = values::parse_span_ms(text.substr(1))) { return FromTime{now_ms - std::min(now_ms, *ago)}; }
  } else if (const auto offset = parse_unsigned(text)) {
    return FromOffset{Offset{*offset}};
  } else if (const auto moment = parse_moment(text, now_ms)) {
    return FromTime{*moment};
  }
  return std::unexpected(std::string(kFromForms) + values::quoted_time(given));
}

std::expected<Until, std::string> parse_until(std::string_view text, std::uint64_t now_ms) {
  if (values::word(text) == "last") { return UntilLast{}; }
  if (const auto offset = parse_unsigned(text)) { return Offset{*offset}; }
  if (const auto cursor = parse_cursor(text)) { return UntilCursor{cursor->epoch, cursor->position}; }
  if (const auto moment = parse_moment(text, now_ms)) { return UntilTime{*moment}; }
  return std::unexpected(
      "until must be the last offset, cursor or time to read (2026-11-20T08:00:00Z or 1h), or last, not " +
      values::quoted_time(text));
}

std::expected<EventFilter, Failure> filter_of(const Inputs& given) {
  std::vector<std::string> keys = given[in::kKeys];
  for (const std::string& encoded : given[in::kEncodedKeys]) {
    auto key = values::decode_base64(encoded);
    if (!key) { return invalid_value(in::kEncodedKeys.name, "base64"); }
    keys.push_back(*std::move(key));
  }
  const std::vector<std::string> headers = given[in::kHeaders];
  const std::vector<std::string> sources = given[in::kSources];
  if (keys.size() > kFilterKeysMax || headers.size() > kFilterHeadersMax || sources.size() > kFilterSourcesMax) {
    return refuse(values::over_limit("a filter has at most " + std::to_string(kFilterKeysMax) + " keys and " +
                                     std::to_string(kFilterHeadersMax) + " headers, and " +
                                     std::to_string(kFilterSourcesMax) + " sources"));
  }
  EventFilter filter{.keys = {keys.begin(), keys.end()}, .sources = {sources.begin(), sources.end()}};
  for (const std::string_view term : headers) {
    const std::string_view name = term.substr(0, term.find(':'));
    if (name == term || !is_token(name)) {
      // The term is not quoted, as the audit trail has this text.
      return invalid_value(in::kHeaders.name, "NAME:VALUE, with an HTTP token as its name");
    }
    filter.headers[to_lower(name)].emplace(term.substr(name.size() + 1));
  }
  return filter;
}

std::expected<ReadQuery, Failure> parse_read(const Request& request, std::string_view name, const HttpLimits& limits,
                                             std::uint64_t now_ms) {
  const auto given = request.read(kReadInputs);
  if (!given) { return std::unexpected(given.error()); }
  return read_of(*given, request, name, limits, now_ms, Transport::http);
}

std::expected<ReadQuery, Failure> subscription_of(const Inputs& given, const Request& request, std::string_view name,
                                                  const HttpLimits& limits, std::uint64_t now_ms) {
  return read_of(given, request, name, limits, now_ms, Transport::websocket);
}

std::expected<ReadQuery, Failure> key_read_of(const Inputs& given, std::string_view topic, const HttpLimits& limits) {
  if (auto checked = check_topic(topic); !checked) { return refuse(std::move(checked.error())); }
  ReadQuery plan;
  if (Taken taken = take_selector(plan, given, topic); !taken) { return std::unexpected(std::move(taken.error())); }
  take_choices(plan, given, limits);
  const std::string key(given[in::kCurrentKey].value_or(""));
  plan.filter = std::make_shared<const EventFilter>(EventFilter{.keys = {key}});
  plan.from = FromKey{.key = key, .count = 1, .wants_tombstone = false};
  plan.limit = 1;
  return plan;
}

}  // namespace weir::broker::http
