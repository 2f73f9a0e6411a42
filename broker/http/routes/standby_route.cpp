// The feed for standbys (docs/api/cluster.md#the-feed-for-standbys). Runs on the connection's net thread.
#include <algorithm>
#include <utility>

#include "broker/core/features/standby/standby_feed.hpp"
#include "broker/core/names/topic.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/http/api/event_json.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker::http {

namespace {

constexpr auto kStandbyAfter = in::text("after", "e22qpnbaw.9.4", "`next_after` of the page before.");

/// "EPOCH.INDEX.POSITION". One of another epoch is like none, as a restore gives both numbers to other entries.
std::expected<std::optional<StandbyCursor>, Failure> parse_standby_cursor(std::optional<std::string_view> text,
                                                                          std::string_view epoch) {
  if (!text) { return std::nullopt; }
  if (std::ranges::count(*text, '.') == 2) {
    const std::size_t first = text->find('.');
    const std::size_t last = text->rfind('.');
    const auto index = parse_unsigned(text->substr(first + 1, last - first - 1));
    const auto scanned = parse_unsigned(text->substr(last + 1));
    if (index && scanned && text->substr(0, first) != epoch) { return std::nullopt; }
    if (index && scanned) { return StandbyCursor{.index = raft::Index{*index}, .scanned = Position{*scanned}}; }
  }
  return std::unexpected(bad_request("after must be the 'next_after' of this route's last response"));
}

void append_waiting(std::string& json, const StandbyPage::Waiting& waiting) {
  JsonObject object(json);
  object.number("due_ms", waiting.key.due_ms).number("number", waiting.key.number.value).raw("event", "");
  append_delayed_json(json, open_envelope(waiting.envelope.event(0), 0).value().event, waiting.key.due_ms);
  object.end();
}

void append_ended(std::string& json, const DelayKey& key) {
  JsonObject(json).number("due_ms", key.due_ms).number("number", key.number.value).end();
}

std::string standby_json(const StandbyPage& page, const std::string& epoch) {
  std::string json;
  JsonObject object(json);
  object.raw("reset", page.is_reset ? "true" : "false").raw("up_to_date", page.up_to_date ? "true" : "false");
  object.number("position", page.position.value).number("time_ms", page.time_ms);
  object.number("listed_to", page.next.scanned.value).number("tombstones_to", page.tombstones_to.value);
  object.text("next_after",
              epoch + '.' + std::to_string(page.next.index.value) + '.' + std::to_string(page.next.scanned.value));
  JsonArray ended = object.texts("changed", page.changed).array("ended");
  for (const DelayKey& key : page.ended) { append_ended(ended.next(), key); }
  ended.end();
  JsonArray waiting = object.array("waiting");
  for (const StandbyPage::Waiting& each : page.waiting) { append_waiting(waiting.next(), each); }
  waiting.end();
  object.end();
  json += '\n';
  return json;
}

Answer standby_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string name) {
  const auto& thread = connection->thread_ptr();
  const auto pattern = Pattern::parse(name);
  if (!pattern) { co_return to_response(bad_request(pattern.error())); }
  const auto allowed = authorize(request->caller, wire::Verb::subscribe, name);
  if (!allowed) { co_return to_response(allowed.error()); }
  // An event that is listed as waiting must not have been delivered to the reader by another member.
  const auto passed = co_await pass_barrier(thread, thread->limits().publish_timeout_ms);
  if (!passed) { co_return to_response(passed.error()); }
  const auto status = co_await thread->status();
  const auto after = parse_standby_cursor(request->inputs[kStandbyAfter], status->epoch);
  if (!after) { co_return to_response(after.error()); }
  const auto page = co_await thread->gateway().call(&StandbyFeed::read, *pattern, *after);
  if (!page) { co_return to_response(failure_of(page.error(), Retry::safe)); }
  std::string json = standby_json(*page, status->epoch);
  if (!connection->queued().admits(json.size())) {
    co_return to_response(overloaded("too many answers wait for clients that do not read them"));
  }
  co_return json_response(std::move(json));
}

}  // namespace

constexpr Operation kStandbyOperation{
    .handle = standby_route,
    .inputs = {kStandbyAfter},
    .description = R"json({
  "summary": "Follow the delayed events and the changes of settings, for a standby",
  "responses": {"200": {"description": "A page.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/StandbyPage"}}}}}
})json",
};

}  // namespace weir::broker::http
