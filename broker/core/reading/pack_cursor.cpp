#include "broker/core/reading/pack_cursor.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "broker/core/state/query/topic_search.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {
namespace {

/// A reader that takes this many packed events at once is likely to want the next ones.
constexpr std::size_t kEventsToGoOn = 64;
/// So many reads are prepared for it. With one, it would wait for each that is a little larger than the last.
constexpr std::size_t kReadsAhead = 2;
/// The packs of so many topics are looked up in about the time that it takes to open a few packs.
constexpr std::size_t kListedTopicsMax = 256;

/// No pack has a retained event of the topic up to this place.
[[nodiscard]] Position packed_after(const LocalState& state, TopicId id) {
  const Shelf& shelf = *state.shelf();
  const Topic& topic = state.topics()[id];
  if (topic.first_offset >= state.events().next_offset(id)) { return shelf.last_position; }
  // A floor from before there were packs may lie within an entry, whose other events are then before removed_to.
  const std::size_t pack =
      shelf.first_after(topic.removed_to == Position{} ? topic.created_after : topic.removed_to.prev());
  return pack < shelf.packs.size() ? shelf.packs[pack].row.after : shelf.last_position;
}

/// Empty if there are too many.
[[nodiscard]] std::optional<std::vector<TopicId>> matching_topics(const StateView& state, const Selector& selector) {
  std::vector<TopicId> topics;
  std::size_t looks = kListedTopicsMax;
  const bool are_all = TopicWalk().go_on(state, selector, looks, [&topics](TopicId id) { topics.push_back(id); });
  return are_all ? std::optional(std::move(topics)) : std::nullopt;
}

}  // namespace

Position skip_packs(const LocalState& state, const Selector& selector, Position after) {
  const Shelf& shelf = *state.shelf();
  after = std::max(after, state.removed_to());
  if (after >= shelf.last_position) { return after; }
  if (shelf.first_after(after) == shelf.packs.size()) { return shelf.last_position; }
  if (!state.topics().names_partitions(selector)) { return after; }
  Position passed = shelf.last_position;
  for (const Pattern& pattern : selector.patterns) {
    const auto id = state.topics().find(pattern.text());
    if (id && state.topics()[*id].last_position > after) { passed = std::min(passed, packed_after(state, *id)); }
  }
  return std::max(after, passed);
}

Position PackCursor::skip_packs_backward() {
  const Shelf& shelf = *state_.shelf();
  const Position place = std::min(page_.place(), shelf.last_position);
  if (place <= state_.removed_to() || shelf.packs.empty() || place <= shelf.packs[0].row.after) { return {}; }
  if (!std::exchange(has_looked_for_topics_, true)) { topics_ = matching_topics(state_, page_.selector()); }
  if (!topics_) { return place; }
  Position latest;
  for (const TopicId id : *topics_) {
    if (packed_after(state_, id) < place) { latest = std::max(latest, state_.topics()[id].last_position); }
  }
  return std::min(place, latest);
}

EventCursor::Stop PackCursor::fill(std::size_t& looks) {
  if (page_.is_forward()) { page_.skip_to(state_.removed_to()); }
  if (held_ && !take(*held_, looks)) { return Stop::needs_turn; }
  held_.reset();
  page_.skip_to(page_.is_forward() ? skip_packs(state_, page_.selector(), page_.place()) : skip_packs_backward());
  if (page_.is_forward() ? page_.place() >= state_.shelf()->last_position : page_.place() == Position{}) {
    return Stop::end;
  }
  return page_.is_full() ? Stop::page_full : Stop::needs_fetch;
}

bool PackCursor::take(Held& held, std::size_t& looks) {
  const Topics& topics = state_.topics();
  // Compaction may have removed some of them, and no job says so any more. They are fetched again.
  if (topics.has_holes() && !held.shelf->has_packs_of(*state_.shelf())) { return true; }
  std::vector<ReadEvent>& events = held.packed.events;
  page_.expect(events.size() - held.taken);
  std::string topic;  // a copy, as its entry goes with an event that the page drops
  TopicRule floor;
  const auto is_gone = [&floor](const ReadEvent& event) {
    return event.offset < floor.first_offset || event.position <= floor.created_after;
  };
  for (; held.taken < events.size() && !page_.is_full(); ++held.taken) {
    ReadEvent& event = events[held.taken];
    if (!is_ahead(page_.direction(), page_.place(), event.position)) { continue; }
    // No event after the last removed one is below a floor.
    const bool may_be_gone = event.position <= topics.some_removed_to();
    const std::string_view name = may_be_gone ? event.entry->columns().topic.at(event.ordinal) : std::string_view();
    if (may_be_gone && name != topic) {
      if (looks == 0) { return false; }
      --looks;
      topic = name;
      const auto known = topics.find(name);
      floor = known ? topics[*known].rule() : TopicRule{.created_after = Position{kNumberLimit}};
      // Its older events are gone too.
      if (topics_ && known && is_gone(event)) { std::erase(*topics_, *known); }
    }
    page_.move_to(place_past(page_.direction(), event.position));
    if (!may_be_gone || !is_gone(event)) { page_.add(std::move(event)); }
  }
  if (held.taken == events.size()) { page_.skip_to(held.packed.passed); }
  return true;
}

void PackCursor::fetch(std::size_t /*looks*/, Fetched done) {
  pace_.ask([this, done = std::move(done)]() mutable {
    packs_.events(query_from(page_.place()), [this, shelf = state_.shelf(), done = std::move(done)](
                                                 std::expected<PackedEvents, ReadError> packed) mutable {
      if (!packed) { return done(std::unexpected(packed.error())); }
      hold(*std::move(packed), std::move(shelf));
      done({});
    });
  });
}

void PackCursor::hold(PackedEvents packed, ShelfPtr shelf) {
  pace_.unpacked(packed.fetched_bytes);
  // A reader that catches up sends these while the next are decompressed.
  if (page_.is_forward() && packed.events.size() >= kEventsToGoOn && !pace_.is_busy()) {
    packs_.prepare({.selector = page_.selector(), .from = packed.passed, .events = kReadsAhead * packed.events.size()});
  }
  held_ = Held{.packed = std::move(packed), .shelf = std::move(shelf)};
}

PackQuery PackCursor::query_from(Position place) const {
  PackQuery query{
      .selector = page_.selector(), .from = place, .limits = page_.limits(), .direction = page_.direction()};
  if (topics_) {
    for (const TopicId id : *topics_) { query.topics.emplace_back(state_.topics()[id].name); }
  }
  return query;
}

}  // namespace weir::broker
