#include "broker/service/groups/lease_events.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/tables/groups/dead_letter.hpp"
#include "broker/core/state/tables/groups/group.hpp"
#include "broker/runtime/decimal.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/service/session/barrier.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// In an ordered group, most events between those of a lease are of other lanes.
constexpr std::size_t kLaneEventsPerRead = 4096;

/// The position after which the parts continue; nothing if they all end at or before `after`.
[[nodiscard]] std::optional<Position> next_stretch(const std::vector<wire::GroupPart>& parts, Position after) {
  std::optional<Position> next;
  for (const wire::GroupPart& part : parts) {
    if (part.to > after) { next = std::min(next.value_or(part.to), std::max(part.from, after)); }
  }
  return next;
}

[[nodiscard]] bool is_handed_out(const wire::HandedOut& lease, const ReadEvent& event) {
  const auto spans = [&event](const wire::GroupPart& part) {
    return part.from < event.position && event.position <= part.to;
  };
  if (std::ranges::none_of(lease.parts, spans)) { return false; }
  const auto part = std::ranges::find(lease.parts, lane_of(lease.order, event), &wire::GroupPart::lane);
  return part != lease.parts.end() && spans(*part);
}

/// A replayed dead letter becomes its original, at the letter's place in the log.
[[nodiscard]] ReadEvent for_worker(ReadEvent event) {
  if (!replayed_group(event.entry->topics()[event.entry->topic_number(event.ordinal)])) { return event; }
  const wire::EventView letter = event.view();
  PublishedEvent original = as_published(letter, event.offset);
  const std::uint64_t partition = parse_unsigned(header_of(letter, kLetterPartition)).value_or(0);
  const std::string name = values::partition_name(
      original.event.topic, partition < values::kPartitionsMax ? static_cast<std::uint32_t>(partition) : 0);
  original.event.topic = name;
  wire::PublishBuilder builder;
  builder.add(original.event);
  if (const auto bytes = builder.finish()) {
    event.offset = original.offset;
    event.has_partitions = !header_of(letter, kLetterPartition).empty();
    event.ordinal = 0;
    event.entry = std::make_shared<const wire::PublishView>(wire::PublishView::verify(*bytes).value());
  }
  return event;
}

/// True: the range has as many events as it may.
bool take_leased(Claimable& range, ReadBatch batch, const LeaseRead& asked) {
  if (batch.removed) {
    const Position from = range.gap ? std::min(range.gap->from, batch.removed->from) : batch.removed->from;
    if (!range.gap || batch.removed->to > range.gap->to) { range.gap = batch.removed; }
    range.gap->from = from;
  }
  for (ReadEvent& event : batch.events) {
    if (!is_handed_out(asked.events, event)) { continue; }
    if (range.events.size() == asked.events_max) {
      range.to = range.events.back().position;
      return true;
    }
    range.events.push_back(for_worker(std::move(event)));
  }
  return false;
}

}  // namespace

boost::asio::awaitable<std::expected<Claimable, Failure>> read_lease(std::shared_ptr<NetThread> thread,
                                                                     LeaseRead asked) {
  const wire::HandedOut& lease = asked.events;
  const auto selector =
      std::make_shared<const Selector>(group_selector(asked.group, lease.patterns, lease.dead_letter_topic));
  const Position end = std::ranges::max_element(lease.parts, {}, &wire::GroupPart::to)->to;
  Claimable range{.to = end, .events = {}, .gap = {}};
  ReadState state;
  state.known_losses = lease.known_losses;
  while (const auto next = next_stretch(lease.parts, state.after)) {
    state.after = *next;
    const std::size_t wanted = lease.order.lanes > 1 ? kLaneEventsPerRead : asked.events_max + 1 - range.events.size();
    const ReadLimits limits{.events_max = std::min<std::size_t>(wanted, end - state.after)};
    auto batch = co_await result_of(thread->gateway(), &Gateway::read, selector, state, limits, thread->executor());
    if (!batch) { co_return std::unexpected(failure_of(batch.error())); }
    if (batch->applied < end) {
      const bool has_applied = co_await thread->gateway().call(&Node::wait_applied, end, asked.timeout_ms);
      if (!has_applied) { co_return std::unexpected(behind("this node lacks the claimed events; ask another node")); }
      continue;
    }
    // This node still has events of which the group expects none, such as values whose tombstones it will not get.
    if (batch->last_loss < lease.known_losses.as_of) {
      auto passed = co_await pass_barrier(thread, asked.timeout_ms);
      if (!passed) { co_return std::unexpected(std::move(passed.error())); }
      continue;
    }
    state = batch->next;
    const bool is_at_end = batch->up_to_date;
    if (take_leased(range, *std::move(batch), asked) || is_at_end) { break; }
  }
  co_return range;
}

LeaseRead first_event_read(const GroupInfo& group, const WaitingRange& waiting) {
  return {.group = group.name,
          .events = {.parts = {waiting.part},
                     .patterns = group.patterns,
                     .dead_letter_topic = group.dead_letters.topic,
                     .order = group.order,
                     .known_losses = group.known_losses},
          .events_max = 1};
}

boost::asio::awaitable<std::vector<std::optional<ReadEvent>>> read_waiting(std::shared_ptr<NetThread> thread,
                                                                           GroupInfo group) {
  std::vector<std::optional<ReadEvent>> firsts;
  for (const WaitingRange& waiting : group.oldest_waiting) {
    const LeaseRead asked = first_event_read(group, waiting);
    const auto range = co_await read_lease(thread, asked);
    firsts.emplace_back();
    if (range && !range->events.empty()) { firsts.back() = range->events.front(); }
  }
  co_return firsts;
}

}  // namespace weir::broker
