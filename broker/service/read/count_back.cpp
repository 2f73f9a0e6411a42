#include "broker/service/read/count_back.hpp"

#include <algorithm>
#include <utility>

#include "broker/runtime/hop.hpp"

namespace weir::broker {

namespace asio = boost::asio;

namespace {

/// A client that has only closed its sending side looks as if it had left. It is served if so many reads suffice.
constexpr std::uint64_t kUnwatchedReadsMax = 64;

/// Removed events are not counted, and so are no gap.
asio::awaitable<std::expected<ReadBatch, ReadError>> read_retained(std::shared_ptr<NetThread> thread,
                                                                   std::shared_ptr<const Selector> selector,
                                                                   ReadState from, std::uint64_t count) {
  const ReadTurns::Place turn = co_await ReadTurns::take(thread->turns(), ReadTurn::disk);
  from.known_losses = wire::kAllLosses;
  ReadLimits limits;
  limits.events_max = std::min<std::uint64_t>(limits.events_max, count);
  auto batch = co_await result_of(thread->gateway(), &Gateway::read, selector, from, limits, thread->executor());
  co_return batch;
}

/// The place behind the last event that `until` includes.
asio::awaitable<std::expected<Position, Failure>> place_of_until(std::shared_ptr<NetThread> thread, ReadPlan plan) {
  if (const auto* cursor = std::get_if<UntilCursor>(&plan.until)) { co_return cursor->position; }
  const auto* const offset = std::get_if<Offset>(&plan.until);
  const From beyond = offset != nullptr ? From(FromOffset{offset->next()})
                                        : From(FromTime{std::get<UntilTime>(plan.until).time_ms + 1});
  const auto start = co_await thread->gateway().call(&Node::start_read, *plan.selector, beyond);
  if (!start) { co_return std::unexpected(failure_of(start.error())); }
  // A start lies before a whole entry, so only the first event beyond tells the place.
  const auto next = co_await read_retained(thread, plan.selector, start->state, 1);
  if (!next) { co_return std::unexpected(failure_of(next.error())); }
  co_return next->events.empty() ? start->last_position : next->events.front().position.prev();
}

}  // namespace

asio::awaitable<std::expected<Position, Failure>> count_back(std::shared_ptr<NetThread> thread, ReadPlan plan,
                                                             Position applied, std::uint64_t count, HasLeft has_left) {
  auto place = co_await place_of_until(thread, plan);
  if (!place) { co_return place; }
  *place = std::min(*place, applied);
  if (count >= place->value) { co_return Position{}; }
  std::uint64_t reads = 0;
  for (ReadState from{.after = *place, .direction = Direction::backward}; count > 0;) {
    const bool is_abandoned = ++reads > kUnwatchedReadsMax && has_left && has_left();
    if (is_abandoned || thread->draining()) { co_return std::unexpected(failure_of(ReadError::stopping)); }
    const std::uint64_t wanted = plan.filter ? kNoLimit : count;
    const auto batch = co_await read_retained(thread, plan.selector, from, wanted);
    if (!batch) { co_return std::unexpected(failure_of(batch.error())); }
    for (const ReadEvent& event : batch->events) {
      if (count == 0 || !plan.wants(event)) { continue; }
      *place = event.position.prev();
      --count;
    }
    if (batch->up_to_date) { break; }
    from = batch->next;
  }
  co_return place;
}

}  // namespace weir::broker
