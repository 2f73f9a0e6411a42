#include "broker/http/routes/event_removal_route.hpp"

#include <string>
#include <utility>

#include "broker/core/names/topic.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/message/query.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/http/routes/topic_dry_run.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/read/cursor.hpp"
#include "broker/service/session/barrier.hpp"
#include "broker/service/session/event_removal.hpp"

namespace weir::broker::http {

namespace {

/// `EPOCH.AFTER.LAST`
[[nodiscard]] std::string removal_cursor_text(const RemovalCursor& cursor) {
  return cursor.epoch + '.' + std::to_string(cursor.after.value) + '.' + std::to_string(cursor.last.value);
}

[[nodiscard]] std::optional<RemovalCursor> parse_removal_cursor(std::string_view text) {
  const std::size_t first = text.find('.');
  const std::size_t second = text.rfind('.');
  if (first == second || !is_epoch(text.substr(0, first))) { return std::nullopt; }
  const auto after = parse_unsigned(text.substr(first + 1, second - first - 1));
  const auto last = parse_unsigned(text.substr(second + 1));
  if (!after || !last || *after >= kNumberLimit) { return std::nullopt; }
  return RemovalCursor{.epoch = std::string(text.substr(0, first)), .after = Position{*after}, .last = Position{*last}};
}

[[nodiscard]] std::expected<RemovalQuery, Failure> removal_by_offset(const Query& query, std::string topic) {
  if (query.get("after")) { return refuse("after goes with key, not with offset"); }
  const auto offset = parse_unsigned(*query.get("offset"));
  if (!offset) { return refuse("offset must be a whole number"); }
  const auto partition = parse_partition(query.get("partition").value_or("0"));
  if (!partition) { return refuse(partition.error()); }
  return RemovalQuery{.topic = std::move(topic), .events = RemovalQuery::ByOffset{Offset{*offset}, *partition}};
}

[[nodiscard]] std::expected<RemovalQuery, Failure> removal_by_key(const Query& query, std::string topic) {
  if (query.get("partition")) { return refuse("partition goes with offset; a key is removed from all partitions"); }
  RemovalQuery::ByKey asked{.key = std::string(*query.get_text("key"))};
  if (asked.key.empty()) { return refuse("key must not be empty; remove an event without a key by its offset"); }
  if (const auto after = query.get("after")) {
    asked.rest = parse_removal_cursor(*after);
    if (!asked.rest) { return refuse("after must be the `next` of this route's last response"); }
  }
  return RemovalQuery{.topic = std::move(topic), .events = std::move(asked)};
}

struct AskedRemoval {
  RemovalRequest request;
  bool lacks_partition = false;  ///< it has an offset alone
};

[[nodiscard]] std::expected<AskedRemoval, Failure> parse_event_removal(const Request& request, const std::string& topic,
                                                                       const HttpLimits& limits) {
  if (const auto checked = check_topic(topic); !checked) { return refuse(checked.error()); }
  if (!request.body.empty()) { return refuse("this route takes no body"); }
  const auto query = Query::parse(request.query, {"offset", "partition", "key", "after", "dry_run", "timeout"});
  if (!query) { return refuse(query.error()); }
  if (query->get("offset").has_value() == query->get("key").has_value()) {
    return refuse("name the events to remove by either offset or key");
  }
  const auto options = change_options(*query, limits);
  if (!options) { return std::unexpected(options.error()); }
  auto events = query->get("key") ? removal_by_key(*query, topic) : removal_by_offset(*query, topic);
  if (!events) { return std::unexpected(std::move(events.error())); }
  return AskedRemoval{
      .request = {.query = *std::move(events), .timeout_ms = options->timeout_ms, .is_dry_run = options->is_dry_run},
      .lacks_partition = query->get("offset") && !query->get("partition")};
}

boost::asio::awaitable<Decision> require_one_partition(std::shared_ptr<NetThread> thread, std::string topic,
                                                       std::uint32_t timeout_ms) {
  const auto passed = co_await pass_barrier(thread, timeout_ms);
  if (!passed) { co_return passed; }
  const auto known = co_await thread->gateway().call(&Node::topic, topic);
  if (!known || known->partitions.size() <= 1) { co_return Decision{}; }
  co_return refuse("topic '" + topic + "' has several partitions, each with its own offsets; name the partition");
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
  response.is_dry_run = asked->request.is_dry_run;
  response.outcome = "removed " + std::to_string(removed->count) + " events";
  JsonObject object(response.body);
  object.text("topic", topic).number("removed", removed->count);
  if (asked->request.is_dry_run) { object.raw("dry_run", "true"); }
  if (removed->next) { object.text("next", removal_cursor_text(*removed->next)); }
  object.end();
  response.body += '\n';
  if (!asked->request.is_dry_run) {
    const auto status = co_await connection->thread().status();
    add_write_headers(response, *status);
  }
  co_return response;
}

}  // namespace

constexpr Operation kEventsRemoveOperation{
    .handle = events_remove_route,
    .description = R"json({
  "summary": "Remove an event, or the events of a key",
  "description": "Takes either `offset` or `key`. Repeat it with `after` while the response has `next`. A compacted topic keeps the latest event of each key.",
  "parameters": ["removal_offset", "removal_partition", "removal_key", "removal_after", "removal_dry_run", "timeout"],
  "headers": ["Weir-Durability"],
  "responses": {"200": {"description": "How many events were removed. It is 0 if none was left.", "content": {"application/json": {"schema": {"type": "object", "required": ["topic", "removed"], "properties": {"topic": {"type": "string"}, "removed": {"type": "integer"}, "dry_run": {"const": true}, "next": {"type": "string"}}}}}}},
  "problems": [404, 409, 504, 507]
})json",
};

}  // namespace weir::broker::http
