#include "broker/core/features/removal/removal_keys.hpp"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/query/lost_deletes.hpp"
#include "broker/core/state/query/removed_search.hpp"
#include "values/event_marks.hpp"
#include "values/partition_name.hpp"
#include "values/stored_header.hpp"

namespace weir::broker {
namespace {

/// A Kafka record concerns only its own partition (docs/design/state.md#partitions).
[[nodiscard]] bool replaces_in(std::uint16_t partition, const ReadEvent& later) {
  return partition_holding(later) == partition || !later.entry->mark(later.ordinal, values::kCreatedHeader);
}

}  // namespace

std::uint16_t partition_holding(const ReadEvent& event) {
  return values::split_partition(event.entry->topic(event.ordinal)).number;
}

struct RemovalKeys::Check {
  /// The last selected event of a key, while a backward read looks for the one that would count again.
  struct Uncovering {
    std::size_t number = 0;
    bool is_latest = false;
  };
  using Keys = std::map<std::string, Uncovering, std::less<>>;

  Checked result;
  IsSelected is_selected;
  std::uint64_t pause_at_us = 0;
  Done done;
  /// The number of the last event of each topic, partition and key.
  std::map<std::tuple<std::uint32_t, std::uint16_t, std::string_view>, std::size_t> last_of_key = {};
  std::map<std::string, Keys> uncovering = {};  ///< by topic

  [[nodiscard]] SelectedEvent& current() { return result.events[result.count]; }

  /// Takes the events of a key from the newest on. True: nothing more is to be known of it.
  [[nodiscard]] bool meet(Uncovering& key, const ReadEvent& met) {
    SelectedEvent& selected = result.events[key.number];
    if (!key.is_latest) {
      key.is_latest = met.position == selected.event.position;
      return !key.is_latest;
    }
    if (is_selected(met)) { return false; }
    if (!met.entry->mark(met.ordinal, values::kTtlMark)) { return true; }
    if (selected.event.timer_due_ms == 0) {
      selected.stays = true;
    } else {
      selected.event.heir = met.position;
      selected.event.heir_partition = partition_holding(met);
    }
    return true;
  }
};

void RemovalKeys::check(std::vector<SelectedEvent> events, IsSelected is_selected, std::uint64_t pause_at_us,
                        Done done) {
  const auto check = std::make_shared<Check>(Checked{.events = std::move(events)}, std::move(is_selected), pause_at_us,
                                             std::move(done));
  for (std::size_t number = 0; const SelectedEvent& each : check->result.events) {
    if (each.event.kind != wire::EventRemoval::Kind::delayed) {
      check->last_of_key[{each.event.topic, each.event.partition, each.key}] = number;
    }
    ++number;
  }
  next_event(check);
}

void RemovalKeys::next_event(const CheckPtr& check) {
  for (std::size_t& number = check->result.count; number < check->result.events.size(); ++number) {
    SelectedEvent& selected = check->current();
    wire::EventRemoval::Event& event = selected.event;
    if (event.kind == wire::EventRemoval::Kind::delayed) { continue; }
    const TopicId topic{event.topic};
    const bool is_last = check->last_of_key.at({event.topic, event.partition, selected.key}) == number;
    if (!keeps_latest_events(state_, topic)) {
      if (is_last) { note_timer(*check); }
      continue;
    }
    // A closed topic takes no tombstone, so its erased keys lose all their events.
    event.is_replaced = !is_last || state_.tables().erased_keys.find(deleted_key(topic, selected.key)) != nullptr;
    if (event.is_replaced) { continue; }
    if (number > 0 && clock_.steady_us() >= check->pause_at_us) { break; }
    return turns_.later(scope_.guard([this, check] { check_compacted(check); }));
  }
  find_heirs(check, state_.last_position());
}

// --- compaction. An event that is replaced stays so, which is why apply need not check again.

void RemovalKeys::check_compacted(const CheckPtr& check) {
  const wire::EventRemoval::Event& event = check->current().event;
  const Topic topic = state_.topics()[TopicId{event.topic}];
  if (topic.removed) { return settle(check); }
  std::vector<Selector> selectors{selector_of(std::vector{std::string(topic.name)})};
  if (topic.partitions > 1) { selectors.push_back({{Pattern::partition(topic.name, event.partition)}}); }
  find_replacement(check, std::move(selectors));
}

void RemovalKeys::find_replacement(const CheckPtr& check, std::vector<Selector> selectors) {
  if (selectors.empty() || check->current().event.is_replaced) { return settle(check); }
  const Selector selector = std::move(selectors.back());
  selectors.pop_back();
  auto take_latest = [this, check, selectors = std::move(selectors)](const std::expected<ReadBatch, ReadError>& batch) {
    if (!batch) { return check->done(std::unexpected(start_error_of(batch.error()))); }
    SelectedEvent& selected = check->current();
    selected.event.is_replaced = std::ranges::any_of(batch->events, [&selected](const ReadEvent& later) {
      return later.position > selected.event.position && later.entry->key(later.ordinal) == selected.key &&
             replaces_in(selected.event.partition, later);
    });
    find_replacement(check, selectors);
  };
  reads_.start(selector, FromKey{.key = check->current().key},
               scope_.guard([this, check, selector,
                             take_latest = std::move(take_latest)](const std::expected<ReadStart, StartError>& start) {
                 if (!start) { return check->done(std::unexpected(start.error())); }
                 const ReadState latest{.after = std::min(start->state.after.next(), state_.last_position()),
                                        .direction = Direction::backward};
                 reads_.read(selector, latest, {.events_max = 1}, scope_.guard(take_latest));
               }));
}

void RemovalKeys::settle(const CheckPtr& check) {
  check->current().stays = !check->current().event.is_replaced;
  ++check->result.count;
  next_event(check);
}

// --- times to live

void RemovalKeys::note_timer(Check& check) const {
  SelectedEvent& selected = check.current();
  const TopicId id{selected.event.topic};
  const KeyTimers::Timer* const timer = state_.tables().key_timers.find(id, selected.key);
  const bool has_timer = timer != nullptr && timer->position == selected.event.position;
  if (has_timer) { selected.event.timer_due_ms = timer->due_ms(); }
  const Topic topic = state_.topics()[id];
  if (selected.key.empty() || topic.closed || topic.removed || is_internal(topic.name)) { return; }
  // Below level 9, nothing recorded which topics have had timers, but each has left a tombstone.
  const bool may_uncover = has_timer || (timer == nullptr && (topic.has_had_ttl || selected.is_tombstone));
  check.result.rests_on_others = check.result.rests_on_others || may_uncover || timer != nullptr;
  if (may_uncover && !selected.is_of_whole_key) {
    check.uncovering[std::string(topic.name)].insert_or_assign(selected.key,
                                                               Check::Uncovering{.number = check.result.count});
  }
}

/// One backward read serves all keys of a topic.
void RemovalKeys::find_heirs(const CheckPtr& check, Position up_to) {
  if (check->uncovering.empty()) { return check->done(std::move(check->result)); }
  auto take = [this, check](const std::expected<ReadBatch, ReadError>& batch) {
    if (!batch) { return check->done(std::unexpected(start_error_of(batch.error()))); }
    Check::Keys& keys = check->uncovering.begin()->second;
    for (const ReadEvent& event : batch->events) {
      const auto key = keys.find(event.entry->key(event.ordinal));
      if (key != keys.end() && check->meet(key->second, event)) { keys.erase(key); }
    }
    if (!keys.empty() && !batch->up_to_date) { return find_heirs(check, batch->next.after); }
    check->uncovering.erase(check->uncovering.begin());
    find_heirs(check, state_.last_position());
  };
  turns_.later(scope_.guard([this, check, up_to, take = std::move(take)] {
    reads_.read(selector_of(std::vector{check->uncovering.begin()->first}),
                {.after = up_to, .direction = Direction::backward}, kRemovalBatch, scope_.guard(take));
  }));
}

}  // namespace weir::broker
