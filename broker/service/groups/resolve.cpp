#include "broker/service/groups/resolve.hpp"

#include <string>
#include <utility>

#include "broker/core/features/groups/consumer_groups.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] std::unexpected<Failure> cannot_resolve(std::string why) {
  return std::unexpected(Failure{.kind = FailureKind::conflict, .detail = std::move(why)});
}

/// `first`: the beginning of `range`, with at most one event.
[[nodiscard]] std::expected<Resolution, Failure> resolution_of(wire::GroupChange change, wire::GroupPart range,
                                                               const Claimable& first) {
  const bool is_retry = change.action == wire::GroupAction::retry;
  // If the range's own cursor stood for its first event, a duplicate request would hit the next one.
  if (change.to > first.to && !is_retry) {
    return cannot_resolve(
        "this is the cursor of the last of several events that wait together; name the first of them, by "
        "`first_cursor`");
  }
  if (first.events.empty() && change.action == wire::GroupAction::dead_letter) {
    return cannot_resolve("the event is gone, so it can have no dead letter; skip it");
  }
  change.to = first.events.empty() ? first.to : first.events.front().position;
  change.parts.push_back({.lane = range.lane, .count = 1, .from = range.from, .to = first.to});
  return Resolution{.change = std::move(change), .gap = is_retry ? std::nullopt : first.gap};
}

}  // namespace

boost::asio::awaitable<std::expected<Resolution, Failure>> plan_resolution(std::shared_ptr<NetThread> thread,
                                                                           wire::GroupChange asked,
                                                                           std::uint32_t timeout_ms) {
  auto passed = co_await pass_barrier(thread, timeout_ms);
  if (!passed) { co_return std::unexpected(std::move(passed.error())); }
  const auto group = co_await thread->gateway().call(&ConsumerGroups::group, asked.group, GroupDetail::ranges);
  if (!group) { co_return std::unexpected(no_group(asked.group)); }
  asked.order = group->order;
  std::expected<Resolution, Failure> found = cannot_resolve(
      "group '" + asked.group + "' lists no waiting event with this cursor; a worker may hold it, or it is finished");
  for (const WaitingRange& waiting : group->oldest_waiting) {
    if (asked.to <= waiting.part.from || asked.to > waiting.part.to) { continue; }
    LeaseRead reading = first_event_read(*group, waiting);
    reading.timeout_ms = timeout_ms;
    const auto first = co_await read_lease(thread, reading);
    if (!first) { co_return std::unexpected(first.error()); }
    if (!first->events.empty() && first->events.front().position == asked.to) {
      co_return resolution_of(asked, waiting.part, *first);
    }
    // The ranges of lanes overlap, so a later one may still begin with an event at this very position.
    if (asked.to == waiting.part.to) { found = resolution_of(asked, waiting.part, *first); }
  }
  co_return found;
}

}  // namespace weir::broker
