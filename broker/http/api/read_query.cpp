#include "broker/http/api/read_query.hpp"

#include <algorithm>

#include "broker/http/api/group_request.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/runtime/time_text.hpp"
#include "broker/service/read/cursor.hpp"
#include "values/quantity.hpp"
#include "values/time.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

constexpr std::string_view kFromForms =
    "from must be earliest, latest, state, an offset below 2^53, -N (the last N), a time (2026-11-20T08:00:00Z or 1h), "
    "after:<cursor> or group:<name>, not ";

constexpr std::string_view kFullCursors = "full-cursors";
constexpr std::string_view kBefore = "before:";

/// Parses a time, or a duration, which means that long ago.
std::optional<std::uint64_t> parse_moment(std::string_view text, std::uint64_t now_ms) {
  if (const auto ago = values::parse_span_ms(text)) { return now_ms - std::min(now_ms, *ago); }
  return values::parse_time(text);
}

using Taken = std::expected<void, Failure>;

Taken take_selector(ReadQuery& plan, const Query& query, std::string_view name) {
  std::vector<std::string_view> patterns;
  for (const Query::Parameter& parameter : query.parameters()) {
    if (parameter.name == "topic") { patterns.emplace_back(parameter.value); }
  }
  if (!name.empty() && !patterns.empty()) { return refuse("name the topic in the path or in topic=, not in both"); }
  if (!name.empty()) { patterns.push_back(name); }
  if (patterns.empty()) { return refuse("name a topic or pattern: /v1/events/orders/** or ?topic=a&topic=b/**"); }
  auto selector = parse_selector(patterns);
  if (!selector) { return refuse(std::move(selector.error())); }
  plan.selector = std::move(*selector);
  if (const auto partition = query.get("partition")) {
    if (auto taken = take_partition(plan, *partition); !taken) { return refuse(std::move(taken.error())); }
  }
  return {};
}

Taken take_mode(ReadQuery& plan, const Request& request, const Query& query, Transport transport) {
  if (transport == Transport::websocket) {
    plan.mode = Mode::stream;
    return {};
  }
  const auto format = negotiate(request.list("accept").value_or(""));
  if (!format) { return std::unexpected(not_acceptable(format.error())); }
  plan.format = *format;
  const auto said = query.get("follow");
  const auto follow = said ? values::parse_bool(*said) : false;
  if (!follow) { return refuse("follow must be " + follow.error()); }
  if (plan.format == Format::sse || *follow) { plan.mode = Mode::stream; }
  // In ndjson only on request: programs take the last line of a bounded stream for an event.
  const bool is_ndjson_stream = plan.format == Format::ndjson && plan.mode == Mode::stream;
  plan.says_finished = plan.format == Format::sse || (is_ndjson_stream && request.has_token("prefer", "finished"));
  const bool can_stream = plan.format == Format::ndjson || plan.format == Format::sse || plan.format == Format::text;
  if (plan.mode == Mode::stream && !can_stream) {
    return refuse("a stream can be application/x-ndjson, text/event-stream or text/plain; " +
                  std::string(content_type_of(plan.format)) + " cannot be streamed");
  }
  if (const auto wait = query.get("wait")) {
    const auto ms = values::parse_span_ms(*wait);
    if (!ms) {
      return refuse("wait must be a duration with its unit, such as 500ms or 20s, not " + values::quoted(*wait));
    }
    plan.wait_ms = static_cast<std::uint32_t>(std::min<std::uint64_t>(*ms, kWaitMsMax));
    if (plan.mode == Mode::pull) { plan.mode = Mode::long_poll; }
  }
  plan.implies_until_last = plan.format == Format::sse || plan.mode == Mode::long_poll;
  const bool has_lines = plan.format == Format::ndjson || plan.format == Format::text;
  const bool has_pages = query.get("limit") || query.get("max_bytes");
  if (plan.mode == Mode::pull && has_lines && !has_pages) { plan.mode = Mode::replay; }
  return {};
}

/// The last id that an EventSource received. Browsers send it in a header, and polyfills, which cannot, in the URL.
std::string_view last_event_id_of(const Request& request, const Query& query) {
  if (const auto header = request.field("last-event-id"); header && !header->empty()) { return *header; }
  for (const std::string_view name : {"lastEventId", "lastEventID", "Last-Event-ID"}) {
    if (const auto value = query.get(name); value && !value->empty()) { return *value; }
  }
  return {};
}

Taken take_order(ReadQuery& plan, const Query& query) {
  const std::string_view given = query.get("order").value_or("asc");
  const std::string order = values::word(given);
  if (order == "asc") { return {}; }
  if (order != "desc") { return refuse("order must be asc or desc, not " + values::quoted(given)); }
  // With min_position, `wait` is the time that a node has to reach it.
  if (plan.mode == Mode::stream || (plan.mode == Mode::long_poll && !query.get("min_position"))) {
    return refuse("order=desc returns one page of stored events; it cannot be streamed or wait for new ones");
  }
  plan.mode = Mode::pull;
  plan.direction = Direction::backward;
  return {};
}

Taken take_backward_range(ReadQuery& plan, const Query& query, std::uint64_t now_ms) {
  if (query.get("until")) { return refuse("order=desc takes no until: it begins at from, and ends at limit"); }
  plan.from = FromLatest{};
  const std::string_view given = query.get("from").value_or("latest");
  if (const std::string_view text = values::trim(given); text.starts_with(kBefore)) {
    const auto cursor = parse_cursor(text.substr(kBefore.size()));
    if (!cursor) { return refuse("the text after 'before:' is not a valid cursor"); }
    plan.until = UntilCursor{.epoch = cursor->epoch, .position = std::max(cursor->position, Position{1}).prev()};
    return {};
  }
  const From from = parse_from(given, now_ms).value_or(FromEarliest{});
  if (const auto* at = std::get_if<FromOffset>(&from)) {
    plan.until = at->offset;
  } else if (const auto* time = std::get_if<FromTime>(&from)) {
    plan.until = UntilTime{time->time_ms};
  } else if (!std::holds_alternative<FromLatest>(from)) {
    return refuse("with order=desc, from must be latest, before:<cursor>, an offset or a time, not " +
                  values::quoted_time(given));
  }
  auto checked = check_range(plan.from, plan.until, *plan.selector);
  return checked ? Taken{} : refuse(std::move(checked.error()));
}

Taken take_range(ReadQuery& plan, const Request& request, const Query& query, std::uint64_t now_ms) {
  if (plan.is_backward()) {
    if (!last_event_id_of(request, query).empty()) {
      return refuse("order=desc takes no Last-Event-ID: continue with from=before:CURSOR");
    }
    return take_backward_range(plan, query, now_ms);
  }
  plan.from = plan.mode == Mode::stream ? From(FromLatest{}) : From(FromEarliest{});
  // Last-Event-ID overrides `from`, because an EventSource always repeats its original URL.
  const std::string_view last_event_id = last_event_id_of(request, query);
  const auto from = query.get("from");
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
  if (const auto until = query.get("until")) {
    auto parsed = parse_until(*until, now_ms);
    if (!parsed) { return refuse(std::move(parsed.error())); }
    plan.until = std::move(*parsed);
  }
  if (auto checked = check_range(plan.from, plan.until, *plan.selector); !checked) {
    return refuse(std::move(checked.error()));
  }
  return {};
}

/// Every cursor is full. The preference only gives each event one.
Taken take_preference(ReadQuery& plan, const Request& request, const Query& query) {
  const auto preference = query.get("prefer");
  if (preference && *preference != kFullCursors) { return refuse("prefer= can only be full-cursors"); }
  plan.prefers_cursors = preference || request.has_token("prefer", kFullCursors);
  return {};
}

Taken take_removals(ReadQuery& plan, const Query& query) {
  const auto follows = values::parse_bool(query.get("removals").value_or("false"));
  if (!follows) { return refuse("removals must be " + follows.error()); }
  if (!*follows) { return {}; }
  if (plan.mode != Mode::stream || plan.format == Format::text) {
    return refuse("removals=1 needs a stream with control messages: follow=1 in ndjson, SSE or a WebSocket");
  }
  plan.removals = Removals::followed;
  return {};
}

Taken take_sizes(ReadQuery& plan, const Query& query) {
  const bool is_endless = plan.mode == Mode::stream || plan.mode == Mode::replay;
  plan.limit = is_endless ? kNoLimit : kPullEventsDefault;
  if (const auto limit = query.get("limit")) {
    const auto count = parse_unsigned(*limit);
    if (!count || *count == 0) { return refuse("limit must be a whole number above 0, not " + values::quoted(*limit)); }
    plan.limit = *count;
  }
  plan.bytes_max = kPullBytesDefault;
  if (const auto bytes = query.get("max_bytes")) {
    const auto count = parse_unsigned(*bytes);
    if (!count) { return refuse("max_bytes must be a whole number, not " + values::quoted(*bytes)); }
    plan.bytes_max = static_cast<std::size_t>(std::clamp<std::uint64_t>(*count, 1, kPullBytesMax));
  }
  if (is_for_one(plan.format) && plan.limit != 1) {
    return refuse(std::string(content_type_of(plan.format)) + " returns one event: add limit=1");
  }
  plan.limit = std::min(plan.limit, plan.left.value_or(kNoLimit));
  return {};
}

Taken take_choices(ReadQuery& plan, const Query& query, const HttpLimits& limits) {
  const auto data = query.get("data");
  if (data && *data != "base64") { return refuse("data= can only be base64"); }
  if (data) { plan.data = DataForm::base64; }
  if (const auto text = query.get("consistency")) {
    const auto consistency = parse_consistency(*text);
    if (!consistency) { return std::unexpected(consistency.error()); }
    plan.consistency = *consistency;
  }
  if (const auto text = query.get("missing")) {
    const std::string missing = values::word(*text);
    if (missing != "error" && missing != "empty") {
      return refuse("missing must be error or empty, not " + values::quoted(*text));
    }
    if (missing == "empty") { plan.missing = Missing::empty; }
  }
  if (const auto min_position = query.get("min_position")) {
    const auto position = parse_unsigned(*min_position);
    if (!position) { return refuse("min_position must be a position: a whole number below 2^53"); }
    plan.min_position = Position{*position};
  }
  const auto timeout = parse_timeout(query.get("timeout"), limits.publish_timeout_ms);
  if (!timeout) { return std::unexpected(timeout.error()); }
  plan.timeout_ms = *timeout;
  const bool several =
      !plan.single_topic() || plan.mode == Mode::stream || std::holds_alternative<FromState>(plan.from);
  const bool needs_cursors = several || plan.is_backward() || plan.prefers_cursors;
  if (needs_cursors && plan.format != Format::sse) { plan.cursor = ShowCursor::yes; }
  return {};
}

}  // namespace

std::expected<Consistency, Failure> parse_consistency(std::string_view text) {
  const std::string word = values::word(text);
  if (word == "linear") { return Consistency::linear; }
  if (word == "stale") { return Consistency::stale; }
  return refuse("consistency must be linear or stale, not " + values::quoted(text));
}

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

std::expected<void, std::string> check_range(const From& from, const Until& until, const Selector& selector) {
  const bool by_offset = std::holds_alternative<FromOffset>(from) || std::holds_alternative<Offset>(until);
  if (by_offset && !selector.single_topic()) {
    return std::unexpected("offsets count within one topic; for several topics, use a cursor or a time");
  }
  const bool until_last = std::holds_alternative<UntilLast>(until);
  if (until_last && !selector.single_topic()) {
    return std::unexpected("until=last ends where one topic is closed; name one, without a wildcard");
  }
  if (std::holds_alternative<FromState>(from) && !until_last && !std::holds_alternative<std::monostate>(until)) {
    return std::unexpected("from=state is the state of now, so it cannot be combined with until");
  }
  return {};
}

std::expected<void, std::string> take_partition(ReadPlan& plan, std::string_view text) {
  const auto topic = plan.single_topic();
  if (!topic) { return std::unexpected("partitions belong to one topic; name it without a wildcard"); }
  const auto partition = parse_partition(text);
  if (!partition) { return std::unexpected(partition.error()); }
  plan.selector = std::make_shared<const Selector>(Selector{{Pattern::partition(*topic, *partition)}});
  return {};
}

FilterTerms filter_terms(const Query& query) {
  return {.keys = query.get_texts("key"), .headers = query.get_texts("header"), .sources = query.get_texts("source")};
}

std::expected<EventFilter, values::InputError> parse_filter(const FilterTerms& terms) {
  const auto& [keys, headers, sources] = terms;
  if (keys.size() > kFilterKeysMax || headers.size() > kFilterHeadersMax || sources.size() > kFilterSourcesMax) {
    return std::unexpected(values::over_limit("a filter has at most " + std::to_string(kFilterKeysMax) + " keys and " +
                                              std::to_string(kFilterHeadersMax) + " headers, and " +
                                              std::to_string(kFilterSourcesMax) + " sources"));
  }
  EventFilter filter{.keys = {keys.begin(), keys.end()}, .sources = {sources.begin(), sources.end()}};
  for (const std::string_view term : headers) {
    const std::string_view name = term.substr(0, term.find(':'));
    if (name == term || !is_token(name)) {
      // The term is not quoted, as the audit trail has this text.
      return std::unexpected("header must be NAME:VALUE, with an HTTP token as its name");
    }
    filter.headers[to_lower(name)].emplace(term.substr(name.size() + 1));
  }
  return filter;
}

std::expected<void, values::InputError> take_filter(ReadPlan& plan, const FilterTerms& terms) {
  auto filter = parse_filter(terms);
  if (!filter) { return std::unexpected(std::move(filter.error())); }
  if (filter->is_empty()) { return {}; }
  if ((!terms.headers.empty() || !terms.sources.empty()) && std::holds_alternative<FromState>(plan.from)) {
    return std::unexpected(
        "from=state takes no header or source: the filter would hide later values and deletes of a key");
  }
  if (!filter->single_key() && std::holds_alternative<FromLast>(plan.from)) {
    return std::unexpected(
        "from=-N takes one key and no header or source; for the last matches of a filter, use order=desc");
  }
  plan.filter = std::make_shared<const EventFilter>(*std::move(filter));
  return {};
}

std::expected<ReadQuery, Failure> parse_read(const Request& request, std::string_view name, const HttpLimits& limits,
                                             std::uint64_t now_ms, Transport transport) {
  const auto query = Query::parse(
      request.query,
      {"topic",  "from",        "limit",       "max_bytes",     "wait",         "follow",  "until",     "key",
       "header", "data",        "consistency", "missing",       "min_position", "timeout", "partition", "order",
       "prefer", "lastEventId", "lastEventID", "Last-Event-ID", "removals",     "source"},
      {"topic", "key", "header", "source"});
  if (!query) { return refuse(query.error()); }
  ReadQuery plan;
  Taken taken = take_selector(plan, *query, name);
  if (taken) { taken = take_mode(plan, request, *query, transport); }
  if (taken) { taken = take_order(plan, *query); }
  if (taken) { taken = take_range(plan, request, *query, now_ms); }
  if (taken) { taken = take_preference(plan, request, *query); }
  if (taken) { taken = take_removals(plan, *query); }
  if (taken) { taken = take_sizes(plan, *query); }
  if (taken) { taken = take_choices(plan, *query, limits); }
  if (!taken) { return std::unexpected(std::move(taken.error())); }
  auto filtered = take_filter(plan, filter_terms(*query));
  if (!filtered) { return refuse(std::move(filtered.error())); }
  return plan;
}

std::expected<ReadQuery, Failure> parse_key_read(const Request& request, std::string_view topic,
                                                 const HttpLimits& limits) {
  if (auto checked = check_topic(topic); !checked) { return refuse(std::move(checked.error())); }
  const auto query = Query::parse(request.query, {"key", "data", "consistency", "min_position", "timeout"});
  if (!query) { return refuse(query.error()); }
  ReadQuery plan;
  Taken taken = take_selector(plan, *query, topic);
  if (taken) { taken = take_choices(plan, *query, limits); }
  if (!taken) { return std::unexpected(std::move(taken.error())); }
  const std::string key(query->get_text("key").value_or(""));
  plan.filter = std::make_shared<const EventFilter>(EventFilter{.keys = {key}});
  plan.from = FromKey{.key = key, .count = 1, .wants_tombstone = false};
  plan.limit = 1;
  return plan;
}

}  // namespace weir::broker::http
