#include "broker/core/reading/log_cursor.hpp"

#include <algorithm>
#include <optional>
#include <ranges>
#include <span>
#include <utility>
#include <vector>

#include "raft/check.hpp"

namespace weir::broker {
namespace {

/// How many events of an entry can be passed over in the time of one look at a topic.
constexpr std::size_t kEventsPerLook = 16;

template <Direction kDirection>
[[nodiscard]] auto in_order(auto view) {
  if constexpr (kDirection == Direction::forward) {
    return view;
  } else {
    return view | std::views::reverse;
  }
}

/// The offset or position that comes so many steps later in a direction.
template <Direction kDirection, class Tag>
[[nodiscard]] constexpr Number<Tag> stepped(Number<Tag> from, std::uint64_t steps) {
  return Number<Tag>{kDirection == Direction::forward ? from.value + steps : from.value - steps};
}

/// `counted` is the frame of the event that was added before this one.
void count_frame_of(const wire::BodyColumn& bodies, std::uint32_t ordinal, wire::BodyFrame& counted, ReadPage& page) {
  if (ordinal >= counted.first && ordinal < counted.end) { return; }
  const std::uint32_t number = bodies.frame_from(ordinal);
  if (number == bodies.frame_count() || bodies.frame_first_event[number] > ordinal) { return; }
  counted = bodies.frame(number);
  page.count_frame(counted.plain_bytes);
}

/// The ordinal of the event that was stored at this distance from the row's first position.
[[nodiscard]] std::uint32_t ordinal_at(const EntryRow& stored, std::uint32_t distance) {
  std::uint32_t ordinal = distance;
  for (auto skip = stored.skipped.begin(); skip != stored.skipped.end() && *skip <= ordinal; ++skip) { ++ordinal; }
  return ordinal;
}

[[nodiscard]] Position position_in(const EntryRow& stored, std::uint32_t ordinal) {
  const auto skipped = std::ranges::lower_bound(stored.skipped, ordinal) - stored.skipped.begin();
  return stored.first_position + (ordinal - static_cast<std::uint32_t>(skipped));
}

/// The place of a reader that has passed the whole row.
[[nodiscard]] Position place_behind(const EntryRow& stored, Direction direction) {
  return stored.first_position.prev() + (direction == Direction::forward ? stored.stored_count : 0);
}

[[nodiscard]] std::optional<TopicId> only_partition(const Topics& topics, const Selector& selector) {
  const auto name = topics.names_partitions(selector) ? selector.single_topic() : std::nullopt;
  return name ? topics.find(*name) : std::nullopt;
}

}  // namespace

EventCursor::Stop LogCursor::fill(std::size_t& looks) {
  while (true) {
    if (looks == 0 && !page_.is_full()) { return Stop::needs_turn; }
    // A full page looks too, to tell its reader whether more follows.
    const RowSearch::Found found = find_row(looks);
    if (found == RowSearch::Found::not_yet) { return Stop::needs_turn; }
    if (page_.is_full()) { return found == RowSearch::Found::row ? Stop::page_full : Stop::end; }
    if (found == RowSearch::Found::nothing) {
      page_.skip_to(page_.is_forward() ? state_.last_position() : earlier_.floor());
      return Stop::end;
    }
    const DecodedEntryPtr entry = entries_.cached(row().log_index);
    if (!entry) { return Stop::needs_fetch; }
    if (page_.ends_before(row().stored_count, entry->data_bytes)) { return Stop::page_full; }
    take(entry, looks);
  }
}

void LogCursor::fetch(std::size_t looks, Fetched done) {
  const std::size_t events_max = page_.limits().events_max;
  const auto is_cached = [this](raft::Index index) { return entries_.cached(index) != nullptr; };
  entries_.fetch(page_.is_forward() ? plan_fetch(state_, later_, events_max, looks)
                                    : plan_fetch(state_, earlier_, events_max, looks, is_cached),
                 [done = std::move(done)](const std::expected<DecodedEntryPtr, ReadError>& entry) mutable {
                   // The entry is cached now. If retention has removed it, the search continues with another one.
                   entry ? done({}) : done(std::unexpected(entry.error()));
                 });
}

RowSearch::Found LogCursor::find_row(std::size_t& looks) {
  return page_.is_forward() ? later_.next(page_.place(), looks) : earlier_.next(page_.place(), looks);
}

void LogCursor::take(const DecodedEntryPtr& entry, std::size_t& looks) {
  const EntryRow& stored = row();
  // At least one look is left, so that every turn makes progress.
  looks = std::max<std::size_t>(looks, 1);
  if (entry->command == raft::Command::hollow) {
    // Nothing in this row is retained.
    page_.skip_to(place_behind(stored, page_.direction()));
  } else if (const auto topic = only_partition(state_.topics(), page_.selector())) {
    return page_.is_forward() ? follow_topic<Direction::forward>(*topic, entry, looks)
                              : follow_topic<Direction::backward>(*topic, entry, looks);
  } else {
    // Shares ownership with the decoded entry.
    const std::shared_ptr<const wire::PublishView> events(entry, entry->publish());
    WEIR_CHECK(events != nullptr);
    page_.is_forward() ? take_events<Direction::forward>(stored, events, looks)
                       : take_events<Direction::backward>(stored, events, looks);
  }
  looks -= std::min(looks, stored.stored_count / kEventsPerLook);
}

template <Direction kDirection>
void LogCursor::take_events(const EntryRow& stored, const std::shared_ptr<const wire::PublishView>& events,
                            std::size_t& looks) {
  // There may be 65,536 topics, and most of them are only passed on the way to where the reader is. So a topic takes
  // little memory here until it is looked up.
  std::vector<std::uint32_t> passed(events->topics().size());  ///< stored events, by topic
  std::vector<std::uint32_t> places(events->topics().size());  ///< in `parts`, counted from 1; 0 = not looked up yet
  std::vector<Part> parts;
  const wire::PublishColumns& columns = events->columns();
  auto skipped = in_order<kDirection>(std::span(stored.skipped));
  auto skip = skipped.begin();
  wire::BodyFrame counted;
  Position position = stored.first_position + (kDirection == Direction::forward ? 0 : stored.stored_count - 1);
  for (const std::uint32_t ordinal : in_order<kDirection>(std::views::iota(0U, events->event_count()))) {
    if (skip != skipped.end() && *skip == ordinal) {
      ++skip;
      continue;
    }
    const std::uint32_t number = columns.topic.number(ordinal);
    if (is_ahead(kDirection, page_.place(), position)) {
      if (places[number] == 0) {
        if (looks == 0) { return; }
        --looks;
        parts.push_back(look_up(events->topics()[number]));
        places[number] = static_cast<std::uint32_t>(parts.size());
        page_.expect(parts.back().count - std::min<std::size_t>(parts.back().count, passed[number]));
      }
      page_.move_to(place_past(kDirection, position));
      const Part& part = parts[places[number] - 1];
      if (part.is_wanted) {
        add(part,
            {.entry = events,
             .ordinal = ordinal,
             .offset = stepped<kDirection>(part.nearest, passed[number]),
             .position = position,
             .time_ms = stored.time_ms},
            counted);
        if (page_.is_full()) { return; }
      }
    }
    ++passed[number];
    position = stepped<kDirection>(position, 1);
  }
}

template <Direction kDirection>
void LogCursor::follow_topic(TopicId topic, DecodedEntryPtr entry, std::size_t& looks) {
  const EventIndex& index = state_.events();
  const Offset floor = state_.topics()[topic].first_offset;
  const Position log_begin = earlier_.floor();
  EntryRow stored = row();
  const auto found = index.part_in(stored.log_index, topic);
  // The topic may have been removed and created again since the row was found.
  if (!found) { return page_.skip_to(place_behind(stored, kDirection)); }
  TopicPart part = found->part;
  while (true) {
    take_part<kDirection>(stored, entry, part, looks);
    if (page_.is_full() || looks == 0 || (kDirection == Direction::backward && part.first_offset <= floor)) { return; }
    const auto next = index.part_at(
        topic, kDirection == Direction::forward ? part.first_offset + part.count : part.first_offset.prev());
    if (!next || next->first_position <= log_begin) { return; }
    entry = entries_.cached(next->log_index);
    if (!entry || entry->command == raft::Command::hollow) { return; }
    stored = index.find_head(next->first_position).value();
    if (page_.ends_before(stored.stored_count, entry->data_bytes)) { return; }
    part = next->part;
  }
}

template <Direction kDirection>
void LogCursor::take_part(const EntryRow& stored, const DecodedEntryPtr& entry, const TopicPart& in_row,
                          std::size_t& looks) {
  const std::shared_ptr<const wire::PublishView> events(entry, entry->publish());
  WEIR_CHECK(events != nullptr);
  const wire::NameColumn& topics = events->columns().topic;
  const std::uint32_t last = ordinal_at(stored, in_row.last);
  const auto is_own = [&](std::uint32_t ordinal) {
    return ordinal == last ||
           (topics.number(ordinal) == topics.number(last) && !std::ranges::binary_search(stored.skipped, ordinal));
  };
  std::uint32_t first = 0;
  if (in_row.count < stored.stored_count) {
    first = last;
    for (std::uint32_t found = 1; found < in_row.count;) { found += is_own(--first) ? 1 : 0; }
  }
  looks -= std::min(looks, 1 + ((last - first) / kEventsPerLook));

  const Part part = wanted(in_row);
  page_.expect(part.count);
  wire::BodyFrame counted;
  std::uint32_t passed = 0;
  for (const std::uint32_t ordinal : in_order<kDirection>(std::views::iota(first, last + 1))) {
    if (!is_own(ordinal)) { continue; }
    const Offset offset = stepped<kDirection>(part.nearest, passed++);
    const Position position = position_in(stored, ordinal);
    if (!is_ahead(kDirection, page_.place(), position)) { continue; }
    page_.move_to(place_past(kDirection, position));
    add(part, {.entry = events, .ordinal = ordinal, .offset = offset, .position = position, .time_ms = stored.time_ms},
        counted);
    if (page_.is_full()) { return; }
  }
  page_.skip_to(place_behind(stored, kDirection));
}

void LogCursor::add(const Part& part, ReadEvent event, wire::BodyFrame& counted) {
  const Offset offset = event.offset;
  if (offset >= part.floor) {
    const wire::BodyColumn& bodies = event.entry->columns().body;
    event.body_bytes = bodies.size(event.ordinal);
    if (bodies.frame_count() > 0) { count_frame_of(bodies, event.ordinal, counted, page_); }
    page_.add(std::move(event));
  }
}

LogCursor::Part LogCursor::wanted(const TopicPart& stored) const {
  return {.is_wanted = true,
          .count = stored.count,
          .nearest = stored.first_offset + (page_.is_forward() ? 0 : stored.count - 1),
          .floor = state_.topics()[stored.topic].first_offset};
}

LogCursor::Part LogCursor::look_up(std::string_view topic) const {
  const auto id = page_.selector().matches(topic) ? state_.topics().find(topic) : std::nullopt;
  const auto stored = id ? state_.events().part_in(row().log_index, *id) : std::nullopt;
  return stored ? wanted(stored->part) : Part{};
}

}  // namespace weir::broker
