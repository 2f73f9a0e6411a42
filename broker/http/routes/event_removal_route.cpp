// DELETE /v1/events/{topic} (docs/api/topics.md#removing-events). Runs on the connection's net thread.
#include <algorithm>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/names/topic.hpp"
#include "broker/core/state/query/partitioning.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/api/read_query.hpp"
#include "broker/http/api/record_fields.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/http/routes/topic_dry_run.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/read/cursor.hpp"
#include "broker/service/session/barrier.hpp"
#include "broker/service/session/event_removal.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

constexpr auto kRemovedOffset = in::number("offset", {}, "0", "Remove the event at this offset.");
constexpr auto kKeepCurrent =
    in::flag("keep_current",
             "List the keys whose latest event must stay, and remove the other events, instead of responding with 409.")
        .otherwise(false);
constexpr auto kRemovalAfter = in::page_start("after", "e22qpnbaw.0.1");

/// How many numbers follow the epoch tells the stage: `AFTER.LAST` for originals, one more for delayed events, and
/// `AFTER.LAST.FROM.TO.PLACE.IS_LAST` for copies. PLACE is counted from 1.
[[nodiscard]] std::string removal_cursor_text(const RemovalCursor& cursor) {
  std::vector<std::uint64_t> numbers{cursor.after.value, cursor.last.value};
  const RemovalCursor::Round& round = cursor.round;
  if (cursor.stage == RemovalCursor::Stage::delayed) { numbers.push_back(0); }
  if (cursor.stage == RemovalCursor::Stage::copies) {
    const std::uint64_t place = round.place ? round.place->value + 1 : 0;
    numbers.insert(numbers.end(), {round.from.value, round.to.value, place, std::uint64_t{round.is_last ? 1U : 0U}});
  }
  std::string text = cursor.epoch;
  for (const std::uint64_t number : numbers) { text += '.' + std::to_string(number); }
  return text;
}

[[nodiscard]] std::optional<RemovalCursor> parse_removal_cursor(std::string_view text) {
  const std::string_view epoch = text.substr(0, text.find('.'));
  if (epoch == text || !is_epoch(epoch)) { return std::nullopt; }
  std::vector<std::uint64_t> numbers;
  for (const auto part : std::views::split(text.substr(epoch.size() + 1), '.')) {
    const auto number = parse_unsigned(std::string_view(part.begin(), part.end()));
    if (!number || *number >= kNumberLimit) { return std::nullopt; }
    numbers.push_back(*number);
  }
  if (numbers.size() < 2) { return std::nullopt; }
  RemovalCursor cursor{.epoch = std::string(epoch), .after = Position{numbers[0]}, .last = Position{numbers[1]}};
  if (numbers.size() == 3) { cursor.stage = RemovalCursor::Stage::delayed; }
  if (numbers.size() == 6 && numbers[4] <= UINT32_MAX) {
    cursor.stage = RemovalCursor::Stage::copies;
    cursor.round = {.from = Position{numbers[2]}, .to = Position{numbers[3]}, .is_last = numbers[5] != 0};
    if (numbers[4] != 0) { cursor.round.place = TopicId{numbers[4] - 1}; }
  }
  return removal_cursor_text(cursor) == text ? std::optional(cursor) : std::nullopt;
}

[[nodiscard]] std::expected<RemovalQuery, Failure> removal_by_offset(const Inputs& given, const Pattern& topic) {
  if (!topic.is_topic()) { return refuse("offsets count within one topic; name it without a wildcard"); }
  const RemovalQuery::ByOffset place{Offset{*given[kRemovedOffset]}, given[in::kPartition].value_or(0)};
  return RemovalQuery{.topic = topic.text(), .events = place};
}

/// An empty value is what an unset variable of a script gives, and would select events that nobody has meant.
[[nodiscard]] std::expected<RemovalQuery, Failure> removal_by_filter(const Inputs& given, const Pattern& topics,
                                                                     EventFilter filter) {
  if (given.has(in::kPartition)) { return refuse("partition goes with offset; a filter covers all partitions"); }
  if (filter.keys.contains("")) { return refuse("key must not be empty; remove an event without a key by its offset"); }
  const auto has_empty_value = [](const EventFilter::Headers::value_type& header) {
    return header.second.contains("");
  };
  if (filter.sources.contains("") || std::ranges::any_of(filter.headers, has_empty_value)) {
    return refuse("neither a source nor the value of a header may be empty in a removal");
  }
  return RemovalQuery{.topic = topics.text(), .events = std::move(filter)};
}

struct AskedRemoval {
  RemovalRequest request;
  bool lacks_partition = false;  ///< it has an offset alone
};

[[nodiscard]] std::expected<AskedRemoval, Failure> parse_event_removal(const Request& request, const std::string& topic,
                                                                       const HttpLimits& limits) {
  const auto topics = Pattern::parse(topic);
  if (!topics) { return refuse(topics.error()); }
  const Inputs& given = request.inputs;
  auto filter = filter_of(given);
  if (!filter) { return std::unexpected(std::move(filter.error())); }
  if (given.has(kRemovedOffset) != filter->is_empty()) {
    return refuse("name the events to remove by either offset or key, header and source");
  }
  auto events =
      filter->is_empty() ? removal_by_offset(given, *topics) : removal_by_filter(given, *topics, *std::move(filter));
  if (!events) { return std::unexpected(std::move(events.error())); }
  events->is_dry_run = given[in::kDryRun];
  if (const auto after = given[kRemovalAfter]) {
    events->rest = parse_removal_cursor(*after);
    if (!events->rest) { return invalid_value("after", "the `next` of this route's last response"); }
  }
  return AskedRemoval{.request = {.query = *std::move(events),
                                  .timeout_ms = timeout_ms_of(given, limits),
                                  .keeps_current = given[kKeepCurrent]},
                      .lacks_partition = given.has(kRemovedOffset) && !given.has(in::kPartition)};
}

[[nodiscard]] std::string current_keys_json(const std::vector<CurrentKey>& keys) {
  std::string json;
  JsonArray elements(json);
  for (const CurrentKey& current : keys) {
    JsonObject object(elements.next());
    append_bytes(object.text("topic", current.topic), "key", current.key);
    object.end();
  }
  elements.end();
  return json;
}

boost::asio::awaitable<Decision> require_one_partition(std::shared_ptr<NetThread> thread, std::string topic,
                                                       std::uint32_t timeout_ms) {
  const auto passed = co_await pass_barrier(thread, timeout_ms);
  if (!passed) { co_return passed; }
  const bool is_partitioned = co_await thread->gateway().call(&Node::has_partitions, topic);
  if (!is_partitioned) { co_return Decision{}; }
  co_return std::unexpected(failure_of(needs_partition(topic), Retry::unsafe));
}

Answer events_remove_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string topic) {
  const auto asked = parse_event_removal(*request, topic, connection->thread().limits());
  if (!asked) { co_return to_response(asked.error()); }
  if (asked->lacks_partition) {
    const Decision is_clear =
        co_await require_one_partition(connection->thread_ptr(), topic, asked->request.timeout_ms);
    if (!is_clear) { co_return to_response(is_clear.error()); }
  }
  const auto removed = co_await remove_events(connection->session(), asked->request);
  if (!removed) { co_return to_response(removed.error()); }
  Response response = json_response({});
  response.is_dry_run = asked->request.query.is_dry_run;
  response.outcome = "removed " + std::to_string(removed->count) + " events";
  if (removed->copy_count > 0) { response.outcome += " and " + std::to_string(removed->copy_count) + " copies"; }
  JsonObject object(response.body);
  object.text("topic", topic).number("removed", removed->count).number("copies", removed->copy_count);
  if (!removed->current.empty()) { object.raw("current", current_keys_json(removed->current)); }
  if (asked->request.query.is_dry_run) { object.raw("dry_run", "true"); }
  if (removed->next) { object.text("next", removal_cursor_text(*removed->next)); }
  object.end();
  response.body += '\n';
  if (!asked->request.query.is_dry_run) {
    const auto status = co_await connection->thread().status();
    add_write_headers(response, *status);
  }
  co_return response;
}

}  // namespace

constexpr Operation kEventsRemoveOperation{
    .handle = events_remove_route,
    .inputs = {kRemovedOffset, in::kPartition, in::kKeys.like("ann"), in::kHeaders.like("subject:ann"),
               in::kSources.like("ann"), kKeepCurrent, kRemovalAfter,
               in::kDryRun.about("Count the events and remove none.").like("true"), in::kTimeout},
    .description = R"json({
  "summary": "Remove an event, or the events that a filter selects",
  "description": "Takes either `offset`, or a filter and then also a pattern. Dead letters, replayed copies and delayed events go too. Repeat it with `after` while the response has `next`. A compacted topic keeps the latest event of each key.",
  "headers": ["Weir-Durability"],
  "responses": {"200": {"description": "How many events and copies were removed. Both are 0 if none was left.", "content": {"application/json": {"schema": {"type": "object", "required": ["topic", "removed", "copies"], "properties": {"topic": {"type": "string"}, "removed": {"type": "integer"}, "copies": {"type": "integer"},
    "current": {"type": "array", "items": {"type": "object", "required": ["topic"], "properties": {"topic": {"type": "string"}, "key": {"type": "string"}, "key_base64": {"$ref": "#/components/schemas/KeyBytes"}}}},
    "dry_run": {"const": true}, "next": {"type": "string"}}}}}}},
  "problems": [404, 409, 504, 507]
})json",
};

}  // namespace weir::broker::http
