#include "broker/core/reading/key_reads.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/core/state/query/lost_deletes.hpp"
#include "broker/core/state/query/removed_search.hpp"
#include "broker/core/tasks/lane.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// A batch is looked through in one turn, which takes about a millisecond.
constexpr ReadLimits kScanLimits{.events_max = 1024, .bytes_max = std::size_t{4} << 20U};
/// Most keys that are searched for lie near the end.
constexpr ReadLimits kSearchLimits{.events_max = 256, .bytes_max = kScanLimits.bytes_max};

/// Events that are gone need no gap: they are no part of the state.
[[nodiscard]] ReadState scan_after(Position after) {
  ReadState from;
  from.after = after;
  from.known_losses = wire::kAllLosses;
  return from;
}

[[nodiscard]] Position passed_by(const ReadBatch& batch) {
  return batch.up_to_date ? std::max(batch.next.after, batch.applied) : batch.next.after;
}

}  // namespace

/// Reads backward until it has the last events of a key.
struct KeyReads::Search {
  Selector selector;
  FromKey missing;  ///< its count falls with each event that is found
  ReadStart start;  ///< before the oldest event that was found so far
  LogReader::StartDone done;
  ReadState next = {.after = missing.up_to.value_or(start.last_position), .direction = Direction::backward};
  std::size_t reads = 0;

  /// True: the search is over, or must be asked for again.
  [[nodiscard]] bool take(const ReadBatch& batch, const Tables& tables) {
    for (const ReadEvent& event : batch.events) {
      if (missing.count == 0 || event.entry->key(event.ordinal) != missing.key) { continue; }
      if (has_erased_key(tables, event) || (!missing.wants_tombstone && may_have_lost_delete(tables, event))) {
        return true;
      }
      start.state.after = event.position.prev();
      --missing.count;
    }
    next = batch.next;
    if (missing.count == 0 || batch.up_to_date) { return true; }
    if (++reads < missing.reads_max) { return false; }
    start.rest = missing;
    start.rest->up_to = next.after;
    return true;
  }
};

KeyReads::~KeyReads() {
  for (Cached& cached : tables_) {
    for (auto& [end, done] : cached.waiting) { done(std::unexpected(ReadError::stopping)); }
    for (auto& [end, done] : cached.waiting_for_next) { done(std::unexpected(ReadError::stopping)); }
  }
}

void KeyReads::start(Selector selector, FromKey from, ReadStart start, LogReader::StartDone done) {
  const auto name = selector.single_topic();
  const auto topic = name ? state_.topics().find(*name) : std::nullopt;
  const bool has_table = topic && from.count == 1 && !from.up_to && state_.topics()[*topic].settings.compact == true;
  auto asked = std::make_unique<Search>(std::move(selector), std::move(from), std::move(start), std::move(done));
  if (!has_table) {
    search(std::move(asked));
    return;
  }
  const Search& held = *asked;
  with_table(held.selector, held.start.last_position,
             [this, asked = std::move(asked)](const std::expected<TablePtr, ReadError>& table) mutable {
               if (!table && table.error() != ReadError::too_many_keys) {
                 asked->done(std::unexpected(start_error_of(table.error())));
                 return;
               }
               const std::string own(*asked->selector.single_topic());
               const auto latest = table ? (*table)->latest(own, asked->missing.key) : std::nullopt;
               if (latest && (state_.tables().key_deletes.find(own) != nullptr || state_.topics().is_closed(own))) {
                 // The event may be no part of the state.
                 asked->next.after = *latest;
                 return search(std::move(asked));
               }
               if (latest) { asked->start.state.after = latest->prev(); }
               const bool is_known = latest || (table && !asked->missing.wants_tombstone);
               is_known ? asked->done(std::move(asked->start)) : search(std::move(asked));
             });
}

void KeyReads::search(std::unique_ptr<Search> search) {
  const Search& held = *search;
  auto take_batch = [this, token = scope_.token(),
                     search = std::move(search)](const std::expected<ReadBatch, ReadError>& batch) mutable {
    if (token.is_cancelled() || !batch) {
      search->done(std::unexpected(batch ? StartError::unreadable : start_error_of(batch.error())));
    } else if (search->take(*batch, state_.tables())) {
      search->done(std::move(search->start));
    } else {
      turns_.later(scope_.guard([this, search = std::move(search)]() mutable { this->search(std::move(search)); }));
    }
  };
  reader_.read(held.selector, held.next, kSearchLimits, std::move(take_batch));
}

void KeyReads::read_state(const Selector& selector, ReadState from, ReadLimits limits, LogReader::BatchDone done) {
  const Position as_of = from.baseline.position;
  with_table(selector, as_of,
             [this, selector, from, limits, as_of,
              done = std::move(done)](const std::expected<TablePtr, ReadError>& table) mutable {
               if (!table) {
                 done(std::unexpected(table.error()));
                 return;
               }
               from.after = (*table)->next(from.after, as_of).value_or(as_of.next()).prev();
               const bool spans_partitions = !selector.patterns.front().is_partition();
               // A batch never comes once the node is gone.
               reader_.read(selector, from, limits,
                            [this, spans_partitions, table = *table, as_of,
                             done = std::move(done)](std::expected<ReadBatch, ReadError> batch) mutable {
                              if (batch) {
                                std::erase_if(batch->events, [&](const ReadEvent& event) {
                                  return event.position <= as_of &&
                                         (!table->has(event.position, as_of) ||
                                          has_erased_key(state_.tables(), event) ||
                                          (spans_partitions && may_have_lost_delete(state_.tables(), event)));
                                });
                                batch->complete_at = std::max(batch->complete_at, table->complete_at(as_of));
                              }
                              done(std::move(batch));
                            });
             });
}

// --- tables

void KeyReads::applied(const DecodedEntry& entry) {
  if (entry.topic() == nullptr) { return; }
  std::set<std::string_view> uncovered;  // topics in which an earlier event of a key may count again
  for (const wire::TopicChange& change : entry.topic()->changes) {
    const wire::EventRemoval& removal = change.removal;
    for (const wire::EventRemoval::Event& event : removal.events) {
      const bool is_compacted = removal.has_details
                                    ? event.is_replaced && keeps_latest_events(state_, TopicId{event.topic})
                                    : removal.checks_keys;
      if (is_compacted || event.kind == wire::EventRemoval::Kind::delayed) { continue; }
      uncovered.insert(removal.has_details ? state_.topics()[TopicId{event.topic}].name
                                           : std::string_view(change.topic));
    }
  }
  if (uncovered.empty()) { return; }
  for (Cached& cached : tables_) {
    const auto own = cached.selector.single_topic();
    const auto matches = [&cached](std::string_view topic) { return cached.selector.matches(topic); };
    cached.is_stale = cached.is_stale ||
                      (own ? uncovered.contains(values::whole_topic(*own)) : std::ranges::any_of(uncovered, matches));
  }
}

void KeyReads::installed() {
  for (Cached& cached : tables_) { cached.is_stale = cached.is_stale || state_.topics().has_holes(); }
}

void KeyReads::with_table(const Selector& selector, Position end, TableDone done) {
  if (const auto known = places_.find(selector.text()); known != places_.end() && known->second->is_stale) {
    // Beginning again at each removal could starve those who wait.
    if (!known->second->waiting.empty()) {
      known->second->waiting_for_next.emplace_back(end, std::move(done));
      return;
    }
    forget(known->second);
  }
  const auto [place, is_new] = places_.try_emplace(selector.text());
  if (is_new) { place->second = tables_.insert(tables_.begin(), Cached{.selector = selector}); }
  const Place cached = place->second;
  tables_.splice(tables_.begin(), tables_, cached);
  if (!is_new && cached->table->end() >= end) {
    done(cached->table);
    return;
  }
  cached->waiting.emplace(end, std::move(done));
  if (cached->waiting.size() == 1) { fill(cached); }
}

void KeyReads::fill(Place cached) {
  reader_.read(cached->selector, scan_after(cached->table->end()), kScanLimits,
               scope_.guard([this, cached](const std::expected<ReadBatch, ReadError>& batch) { take(cached, batch); }));
}

void KeyReads::take(Place cached, const std::expected<ReadBatch, ReadError>& batch) {
  if (batch) {
    for (const ReadEvent& event : batch->events) { cached->table->add(*event.entry, event.ordinal, event.position); }
    cached->table->pass(passed_by(*batch));
  }
  const bool fits = make_room(cached);
  if (!fits && std::exchange(cached->was_used, false)) {
    destroy_in_lane(disk_, std::exchange(cached->table, std::make_shared<KeyTable>()));
  } else if (!fits || !batch) {
    auto refused = std::exchange(cached->waiting, {});
    for (auto& each : std::exchange(cached->waiting_for_next, {})) { refused.insert(std::move(each)); }
    if (!fits) { forget(cached); }
    for (auto& [end, done] : refused) { done(std::unexpected(batch ? ReadError::too_many_keys : batch.error())); }
    return;
  }
  // Those who are answered may ask again at once, and so push this table out.
  const TablePtr table = cached->table;
  std::vector<TableDone> reached;
  while (!cached->waiting.empty() && cached->waiting.begin()->first <= table->end()) {
    reached.push_back(std::move(cached->waiting.extract(cached->waiting.begin()).mapped()));
  }
  cached->was_used = cached->was_used || !reached.empty();
  if (!cached->waiting.empty()) {
    turns_.later(scope_.guard([this, cached] { fill(cached); }));
  } else if (!cached->waiting_for_next.empty()) {
    const Selector selector = cached->selector;
    for (auto& [end, done] : std::exchange(cached->waiting_for_next, {})) {
      with_table(selector, end, std::move(done));
    }
  }
  for (TableDone& done : reached) { done(table); }
}

bool KeyReads::make_room(Place cached) {
  bytes_ -= std::exchange(cached->bytes, cached->table->bytes());
  bytes_ += cached->bytes;
  for (auto other = tables_.end(); bytes_ > bytes_max_ && other != tables_.begin();) {
    const Place oldest = std::prev(other);
    if (oldest->waiting.empty()) {
      forget(oldest);
    } else {
      other = oldest;
    }
  }
  return bytes_ <= bytes_max_;
}

void KeyReads::forget(Place cached) {
  bytes_ -= cached->bytes;
  destroy_in_lane(disk_, std::move(cached->table));
  places_.erase(cached->selector.text());
  tables_.erase(cached);
}

}  // namespace weir::broker
