// Lists the delayed events that wait for a topic (docs/api/publishing.md#delayed-events).
#include <algorithm>
#include <utility>

#include "broker/core/features/standby/standby_feed.hpp"
#include "broker/core/names/topic.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/http/api/event_json.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/consistency.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "values/quantity.hpp"

namespace weir::broker::http {

namespace {

/// A screenful or two, and at most as many as a list of topics has.
constexpr auto kDelayedLimit = in::page_size(10'000).otherwise(100);
constexpr auto kDelayedAfter = in::page_start("after", "4");
/// A page ends with the event that takes it beyond this size.
constexpr std::size_t kDelayedPageBytes = std::size_t{1} << 20U;

/// A page while it is filled.
struct DelayedPage {
  Position after = {};  ///< envelopes up to here are dealt with
  std::uint64_t events_left = 0;
  std::string events = {};
  bool has_more = false;

  void add(const StandbyPage& found) {
    for (const StandbyPage::Waiting& waiting : found.waiting) {
      if (waiting.position <= after) { continue; }
      has_more = events_left == 0 || events.size() >= kDelayedPageBytes;
      if (has_more) { return; }
      if (!events.empty()) { events += ','; }
      append_waiting_json(events, open_envelope(waiting.envelope.event(0), 0).value().event, waiting.key.due_ms,
                          DataForm::natural);
      after = waiting.position;
      --events_left;
    }
    after = std::max(after, found.next.scanned);
  }
};

std::expected<DelayedPage, Failure> parse_delayed(const Request& request, std::string_view topic) {
  if (const auto checked = check_topic(topic); !checked) { return refuse(checked.error()); }
  const auto after = parse_unsigned(request.inputs[kDelayedAfter].value_or("0"));
  if (!after) { return invalid_value("after", "the 'next' of this route's last response"); }
  return DelayedPage{.after = Position{*after}, .events_left = request.inputs[kDelayedLimit]};
}

/// The first read starts at the beginning whatever is asked, and gives the index that the later ones need.
boost::asio::awaitable<std::expected<DelayedPage, Failure>> fill_delayed(std::shared_ptr<NetThread> thread,
                                                                         std::string topic, DelayedPage page) {
  const Pattern pattern = Pattern::parse(topic).value();
  std::optional<StandbyCursor> cursor;
  while (true) {
    const auto found = co_await thread->gateway().call(&StandbyFeed::read, pattern, cursor);
    if (!found) { co_return std::unexpected(failure_of(found.error(), Retry::safe)); }
    page.add(*found);
    if (page.has_more || page.after >= found->position) { co_return page; }
    cursor = StandbyCursor{.index = found->next.index, .scanned = page.after};
  }
}

Answer delayed_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string topic) {
  const auto& thread = connection->thread_ptr();
  auto page = parse_delayed(*request, topic);
  if (!page) { co_return to_response(page.error()); }
  const auto passed = co_await confirm_read(connection, request);
  if (!passed) { co_return to_response(passed.error()); }
  const auto known = co_await thread->gateway().call(&Node::topic, topic);
  const std::uint64_t count = known ? known->delayed : 0;
  if (count != 0) { page = co_await fill_delayed(thread, topic, *page); }
  if (!page) { co_return to_response(page.error()); }
  if (!connection->queued().admits(page->events.size())) {
    co_return to_response(overloaded("too many answers wait for clients that do not read them"));
  }
  std::string json;
  JsonObject object(json);
  object.number("count", count).raw("events", '[' + page->events + ']');
  if (page->has_more) { object.text("next", std::to_string(page->after.value)); }
  object.end();
  co_return json_response(std::move(json) + '\n');
}

}  // namespace

constexpr Operation kDelayedOperation{
    .handle = delayed_route,
    .inputs = {kDelayedAfter, kDelayedLimit, in::kConsistency, in::kTimeout},
    .description = R"json({
  "summary": "List the delayed events that wait for a topic",
  "responses": {"200": {"description": "A page, in the order in which they are stored.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/DelayedPage"}}}}}
})json",
};

}  // namespace weir::broker::http
