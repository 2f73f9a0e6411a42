#include "broker/http/routes/topic_delayed_route.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/features/standby/standby_feed.hpp"
#include "broker/core/names/topic.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/http/api/event_json.hpp"
#include "broker/http/message/query.hpp"
#include "broker/http/routes/consistency.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "values/quantity.hpp"

namespace weir::broker::http {

namespace {

/// A screenful or two, and at most as many as a list of topics has.
constexpr std::uint64_t kDelayedLimitDefault = 100;
constexpr std::uint64_t kDelayedLimitMax = 10'000;
/// A page ends with the event that takes it beyond this size.
constexpr std::size_t kDelayedPageBytes = std::size_t{1} << 20U;

/// A page while it is filled.
struct DelayedPage {
  Position after = {};  ///< envelopes up to here are dealt with
  std::uint64_t events_left = kDelayedLimitDefault;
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
  const auto query = Query::parse(request.query, {"after", "limit", "timeout"});
  if (!query) { return refuse(query.error()); }
  const auto after = parse_unsigned(query->get("after").value_or("0"));
  if (!after) { return refuse("after must be the 'next' of this route's last response"); }
  DelayedPage page{.after = Position{*after}};
  if (const auto limit = query->get("limit")) {
    const auto count = values::parse_count(*limit, 1, kDelayedLimitMax);
    if (!count) { return refuse("limit must be " + count.error()); }
    page.events_left = *count;
  }
  return page;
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
    .description = R"json({
  "summary": "List the delayed events that wait for a topic",
  "parameters": ["delayed_after", "topics_limit"],
  "responses": {"200": {"description": "A page, in the order in which they are stored.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/DelayedPage"}}}}}
})json",
};

}  // namespace weir::broker::http
