#include "broker/core/reading/removal_search.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/state/query/lost_deletes.hpp"
#include "values/partition_name.hpp"
#include "values/stored_header.hpp"

namespace weir::broker {
namespace {

/// A batch is looked through in one turn, which takes about a millisecond.
constexpr std::size_t kRemovalBatchEvents = 1024;
constexpr std::size_t kRemovalBatchBytes = std::size_t{4} << 20U;

/// Events that are gone need no removal, and so are no gap.
[[nodiscard]] ReadState without_gaps(ReadState from) {
  from.known_losses = wire::kAllLosses;
  return from;
}

[[nodiscard]] std::uint16_t partition_holding(const ReadEvent& event) {
  return values::split_partition(event.entry->topics()[event.entry->topic_number(event.ordinal)]).number;
}

/// A Kafka record concerns only its own partition (docs/design/state.md#partitions).
[[nodiscard]] bool replaces_in(std::uint16_t partition, const ReadEvent& later) {
  return partition_holding(later) == partition ||
         std::ranges::count(later.view().headers, values::kCreatedHeader, &wire::Header::name) == 0;
}

}  // namespace

struct RemovalSearch::Search {
  RemovalQuery query;
  std::uint64_t pause_at_us = 0;  ///< a search by key leaves the rest of its time to the write
  std::uint64_t deadline_us = 0;
  RemovalDone done;
  wire::TopicChange change = {.topic = query.topic, .action = wire::TopicAction::remove_events, .settings = {}};
  Selector selector = selector_of(std::vector{query.topic});
  std::string key = {};
  RemovalCursor rest = {};  ///< the stretch that is left to search
  Position tombstone = {};  ///< the key's last one, which stays in a compacted topic
  std::size_t events_max = 1;
  std::size_t scans_left = 0;

  [[nodiscard]] bool has_key(const ReadEvent& event) const { return event.entry->key(event.ordinal) == key; }
  void finish(std::optional<RemovalCursor> next = {}) {
    done(RemovalPlan{.change = std::move(change), .next = std::move(next)});
  }
  void refuse(wire::RefusalKind kind, std::string why) { done(std::unexpected(wire::refusal(kind, std::move(why)))); }
  void refuse_unreadable(StartError error) {
    refuse(error == StartError::bucket_unavailable ? wire::RefusalKind::bucket_unavailable : wire::RefusalKind::unfit,
           "the topic's events cannot be read at the moment; nothing was removed, try again");
  }
  /// The text must not quote the key, as the audit trail has it.
  void refuse_latest() {
    done(std::unexpected(wire::refusal(wire::RefusalKind::conflict,
                                       "topic '" + query.topic +
                                           "' is or was compacted, and keeps the latest event of a key; replace or "
                                           "delete the key first",
                                       values::Reason::latest_of_key)));
  }
};

void RemovalSearch::plan(RemovalQuery query, std::uint32_t timeout_ms, RemovalDone done) {
  auto search = std::make_shared<Search>(std::move(query), clock_.deadline_us(timeout_ms / 2),
                                         clock_.deadline_us(timeout_ms), std::move(done));
  reads_.barrier(search->deadline_us, scope_.guard([this, search](bool has_caught_up) {
    if (has_caught_up) { return begin(search); }
    search->refuse(wire::RefusalKind::no_leader, "no leader confirmed in time what is committed; nothing was removed");
  }));
}

void RemovalSearch::begin(const SearchPtr& search) {
  const auto topic = state_.topics().find_live(search->query.topic);
  if (!topic) { return search->refuse(wire::RefusalKind::no_topic, "topic '" + search->query.topic + "' not found"); }
  search->change.removal.checks_keys = state_.topics()[*topic].was_compacted();
  search->rest = {.epoch = members_.epoch(), .after = {}, .last = state_.last_position()};
  if (const auto* const at = std::get_if<RemovalQuery::ByOffset>(&search->query.events)) {
    begin_at(search, *at);
  } else {
    begin_with(search, std::get<RemovalQuery::ByKey>(search->query.events));
  }
}

void RemovalSearch::read(const SearchPtr& search, ReadState from, std::size_t events_max, Step step) {
  turns_.later(scope_.guard([this, search, from, events_max, step] {
    // A batch never comes once the node is gone.
    reads_.read(search->selector, without_gaps(from), {.events_max = events_max, .bytes_max = kRemovalBatchBytes},
                [this, search, step](const std::expected<ReadBatch, ReadError>& batch) {
                  batch ? (this->*step)(search, *batch) : search->refuse_unreadable(start_error_of(batch.error()));
                });
  }));
}

/// A closed topic takes no tombstone, so its erased keys lose all their events.
bool RemovalSearch::is_erased(const Search& search) const {
  const auto topic = state_.topics().find(search.query.topic);
  return topic && state_.tables().erased_keys.find(deleted_key(*topic, search.key)) != nullptr;
}

void RemovalSearch::add(Search& search, const ReadEvent& event) const {
  wire::EventRemoval& removal = search.change.removal;
  removal.events.push_back({.position = event.position, .offset = event.offset, .partition = partition_holding(event)});
  const auto topic = state_.topics().find(search.query.topic);
  const KeyTimers::Timer* const timer = topic ? state_.tables().key_timers.find(*topic, search.key) : nullptr;
  if (timer != nullptr && timer->position == event.position) { removal.timer_due_ms = timer->due_ms(); }
}

// --- by offset

void RemovalSearch::begin_at(const SearchPtr& search, RemovalQuery::ByOffset asked) {
  const std::string& topic = search->query.topic;
  if (asked.partition >= state_.topics().partition_count(topic)) {
    return search->refuse(wire::RefusalKind::no_topic,
                          "topic '" + topic + "' has no partition " + std::to_string(asked.partition));
  }
  const PartitionInfo partition = state_.topics().partition(values::partition_name(topic, asked.partition));
  if (asked.offset >= partition.next_offset) {
    return search->refuse(wire::RefusalKind::no_topic,
                          "topic '" + topic + "' has no offset " + std::to_string(asked.offset.value) + " yet");
  }
  if (asked.offset < partition.first_offset) { return search->finish(); }
  search->selector = {{Pattern::partition(topic, asked.partition)}};
  reads_.start(search->selector, FromOffset{asked.offset},
               [this, search](const std::expected<ReadStart, StartError>& start) {
                 if (!start) { return search->refuse_unreadable(start.error()); }
                 read(search, start->state, 1, &RemovalSearch::take_event);
               });
}

void RemovalSearch::take_event(const SearchPtr& search, const ReadBatch& batch) {
  const Offset wanted = std::get<RemovalQuery::ByOffset>(search->query.events).offset;
  if (batch.events.empty() && !batch.up_to_date) { return read(search, batch.next, 1, &RemovalSearch::take_event); }
  if (batch.events.empty() || batch.events.front().offset != wanted) { return search->finish(); }
  const ReadEvent& event = batch.events.front();
  search->key = event.entry->key(event.ordinal);
  add(*search, event);
  if (!search->change.removal.checks_keys || is_erased(*search)) { return search->finish(); }
  search->selector = selector_of(std::vector{search->query.topic});
  read(search, {.after = event.position}, kRemovalBatchEvents, &RemovalSearch::find_replacement);
}

/// An event that is replaced stays so, which is why apply need not check again.
void RemovalSearch::find_replacement(const SearchPtr& search, const ReadBatch& batch) {
  const std::uint16_t partition = search->change.removal.events.front().partition;
  const auto replaces = [&](const ReadEvent& event) { return search->has_key(event) && replaces_in(partition, event); };
  if (std::ranges::any_of(batch.events, replaces)) { return search->finish(); }
  if (batch.up_to_date || batch.next.after >= search->rest.last) { return search->refuse_latest(); }
  if (clock_.steady_us() >= search->deadline_us) {
    return search->refuse(wire::RefusalKind::overloaded,
                          "no later event of its key was found in time; nothing was removed: raise the timeout");
  }
  read(search, batch.next, kRemovalBatchEvents, &RemovalSearch::find_replacement);
}

// --- by key

void RemovalSearch::begin_with(const SearchPtr& search, const RemovalQuery::ByKey& asked) {
  if (asked.rest && (asked.rest->epoch != search->rest.epoch || asked.rest->last > search->rest.last)) {
    return search->refuse(wire::RefusalKind::malformed, "`after` is of another log; begin again without it");
  }
  search->rest = asked.rest.value_or(search->rest);
  search->key = asked.key;
  // The table fills up to its last row. Once it is full, apply refuses the next event.
  const std::size_t room = kRemovedEventsMax - state_.tables().removed_events.rows().size();
  search->events_max = std::clamp<std::size_t>(room, 1, asked.events_max);
  search->scans_left = asked.scan_max;
  const std::size_t count = std::min(asked.scan_max, kRemovalBatchEvents);
  if (search->change.removal.checks_keys && !is_erased(*search)) {
    // A cursor is the client's word, so each request finds the tombstone. That is its first event, if the cursor is
    // true.
    read(search, {.after = search->rest.last, .direction = Direction::backward}, count, &RemovalSearch::find_tombstone);
  } else {
    read(search, {.after = search->rest.after}, count, &RemovalSearch::collect);
  }
}

void RemovalSearch::find_tombstone(const SearchPtr& search, const ReadBatch& batch) {
  for (const ReadEvent& event : batch.events) {
    if (event.position <= search->rest.after) { return search->finish(); }
    if (!search->has_key(event)) { continue; }
    if (!wire::is_tombstone(event.view().content_type, event.view().body)) { return search->refuse_latest(); }
    search->rest.last = search->tombstone = event.position;
    search->scans_left -= static_cast<std::size_t>(&event - batch.events.data());
    return read(search, {.after = search->rest.after}, std::min(search->scans_left, kRemovalBatchEvents),
                &RemovalSearch::collect);
  }
  if (batch.up_to_date) { return search->finish(); }
  search->rest.last = batch.next.after;
  search->scans_left -= batch.events.size();
  resume(search, batch.next, &RemovalSearch::find_tombstone);
}

void RemovalSearch::collect(const SearchPtr& search, const ReadBatch& batch) {
  for (const ReadEvent& event : batch.events) {
    if (event.position > search->rest.last || event.position == search->tombstone) { return search->finish(); }
    if (!search->has_key(event)) { continue; }
    if (search->change.removal.events.size() == search->events_max) {
      search->rest.after = event.position.prev();
      return search->finish(search->rest);
    }
    add(*search, event);
  }
  if (batch.up_to_date || batch.next.after >= search->rest.last) { return search->finish(); }
  search->rest.after = batch.next.after;
  search->scans_left -= batch.events.size();
  resume(search, batch.next, &RemovalSearch::collect);
}

void RemovalSearch::resume(const SearchPtr& search, ReadState from, Step step) {
  if (search->scans_left == 0 || clock_.steady_us() >= search->pause_at_us) { return search->finish(search->rest); }
  read(search, from, std::min(search->scans_left, kRemovalBatchEvents), step);
}

}  // namespace weir::broker
