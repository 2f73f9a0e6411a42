#include "broker/service/session/certain_refusal.hpp"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "broker/core/state/query/id_search.hpp"
#include "broker/core/state/query/same_content.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "raft/check.hpp"
#include "wire/dedup_entry.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

namespace asio = boost::asio;

namespace {

Failure refusal_of_kind(wire::RefusalKind kind, Offset offset, std::string detail = {}) {
  return failure_of({.kind = kind, .event = 0, .offset = offset, .detail = std::move(detail)}, Retry::safe);
}

/// Only a certain difference counts: the leader ignores line breaks in JSON, and may equate media types.
bool is_other_event(const wire::EventView& stored, const wire::EventView& now) {
  const auto without_breaks = [](std::string_view body) {
    std::string text(body);
    std::erase_if(text, [](char c) { return c == '\r' || c == '\n'; });
    return text;
  };
  return stored.key != now.key || without_breaks(stored.body) != without_breaks(now.body);
}

std::shared_ptr<const Selector> partition_selector(std::string_view topic, std::uint16_t partition) {
  return std::make_shared<const Selector>(Selector{{Pattern::partition(topic, partition)}});
}

asio::awaitable<std::optional<ReadEvent>> event_at(std::shared_ptr<NetThread> thread,
                                                   std::shared_ptr<const Selector> selector, Offset offset) {
  const auto start = co_await thread->gateway().call(&Node::start_read, *selector, FromOffset{offset});
  if (!start) { co_return std::nullopt; }
  const ReadLimits one{.events_max = 1};
  auto batch = co_await result_of(thread->gateway(), &Gateway::read, selector, start->state, one, thread->executor());
  if (!batch || batch->events.empty() || batch->events.front().offset != offset) { co_return std::nullopt; }
  co_return std::move(batch->events.front());
}

}  // namespace

asio::awaitable<std::optional<Failure>> certain_refusal(std::shared_ptr<NetThread> thread,
                                                        UnacknowledgedPublish publish) {
  if (!publish.lone_event && !publish.expected_next) { co_return std::nullopt; }
  if (publish.expected_next) {
    const auto selector = partition_selector(publish.topic, publish.expected_partition);
    const auto start = co_await thread->gateway().call(&Node::start_read, *selector, FromLatest{});
    // Requests in progress may still advance the topic to the expected offset, but nothing moves it back.
    const bool passed = start && start->next_offset > *publish.expected_next;
    if (passed) { co_return refusal_of_kind(wire::RefusalKind::expectation_failed, start->next_offset); }
  }
  if (!publish.lone_event) { co_return std::nullopt; }
  const auto view = wire::PublishView::verify(*publish.lone_event);
  WEIR_CHECK(view.has_value());
  const wire::EventView event = view->event(0);
  wire::IdClaim id{.topic = publish.topic, .source = std::string(event.source), .id = std::string(event.id)};
  const auto found = co_await thread->gateway().call(&Node::find_id, std::move(id));
  if (!found || !*found) { co_return std::nullopt; }
  const std::uint64_t now_ms = wall_clock_ms();
  if (is_over(**found, now_ms)) { co_return std::nullopt; }
  if ((*found)->original.is_scheduled()) { co_return std::nullopt; }
  if ((*found)->state != wire::ClaimState::published_before) {
    co_return refusal_of_kind(wire::RefusalKind::id_claimed, {}, claimed_text(**found, now_ms));
  }
  const Offset offset = (*found)->original.offset;
  const auto selector = partition_selector(publish.topic, (*found)->original.partition);
  const auto stored = co_await event_at(thread, selector, offset);
  if (stored && is_other_event(stored->view(), event)) {
    std::string detail = "this id was stored with " + difference(stored->view(), event);
    detail += " at offset " + std::to_string(offset.value);
    const wire::Refused reuse{.kind = wire::RefusalKind::id_reuse,
                              .offset = offset,
                              .detail = std::move(detail),
                              .partition = (*found)->original.partition,
                              .has_partitions = stored->has_partitions};
    co_return failure_of(reuse, Retry::safe);
  }
  co_return std::nullopt;
}

}  // namespace weir::broker
