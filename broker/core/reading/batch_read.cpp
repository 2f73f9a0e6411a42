#include "broker/core/reading/batch_read.hpp"

#include <algorithm>
#include <vector>

#include "raft/check.hpp"

namespace weir::broker {
namespace {

/// While retention goes on, a search for removed events may be outdated again and again. After this many, it is
/// finished in one turn.
constexpr int kRemovedSearchesMax = 3;

}  // namespace

bool BatchRead::ends_before(const EntryRow& row, const DecodedEntry& entry) const {
  if (limits.end == BatchEnd::anywhere || batch.events.empty()) { return false; }
  const std::size_t count = batch.events.size();
  const bool is_half_full = 2 * count >= limits.events_max || 2 * bytes >= limits.bytes_max;
  const bool fits = count + row.stored_count <= limits.events_max && bytes + entry.data_bytes <= limits.bytes_max;
  return is_half_full && !fits;
}

/// A result holds until retention removes more. Then the search begins again, and at last it is finished in one turn.
bool BatchRead::find_removed(std::size_t looks, std::optional<RemovedRange>& removed) {
  const Position known = std::max(batch.next.after, batch.next.gap_told);
  const bool is_same = loss_count_ == state.topics().loss_count();
  if (known >= state.topics().some_removed_to() || (is_same && is_nothing_removed_)) { return true; }
  if (!removed_search_ || !is_same) {
    removed_search_.emplace(state, selector, known, batch.next.baseline.position);
    loss_count_ = state.topics().loss_count();
    ++removed_searches_;
    is_nothing_removed_ = false;
  }
  std::size_t left = removed_searches_ > kRemovedSearchesMax ? kAllLooks : looks;
  const auto highest = removed_search_->go_on(left);
  if (!highest) { return false; }
  removed_search_.reset();
  is_nothing_removed_ = *highest <= known;
  if (is_nothing_removed_) { return true; }
  // No two topics have lost an event at the same position.
  const TopicId topic = state.topics().removals().lower_bound({*highest, TopicId{}})->second;
  removed = RemovedRange{.from = known.next(), .to = *highest, .last = state.topics().loss(topic, known)};
  if (removed->last.to != *highest) { removed->last.cause = LossCause::compaction; }
  return true;
}

BatchRead::Part BatchRead::look_up(const EntryRow& row, std::string_view topic) const {
  const auto id = selector.matches(topic) ? state.topics().find(topic) : std::nullopt;
  const auto stored = id ? state.events().part_in(row.log_index, *id) : std::nullopt;
  if (!stored) { return {}; }
  return {.wanted = true, .begin = stored->part.first_offset, .first = state.topics()[*id].first_offset};
}

void BatchRead::take(const EntryRow& row, const DecodedEntryPtr& entry, std::size_t& looks) {
  if (entry->command == raft::Command::hollow) {
    // Nothing in this row is retained, so the read moves past all of it.
    batch.next.after = std::max(batch.next.after, row.first_position + (row.stored_count - 1));
    return;
  }
  // Shares ownership with the decoded entry.
  const std::shared_ptr<const wire::PublishView> events(entry, entry->publish());
  WEIR_CHECK(events != nullptr);
  // There may be 65,536 topics, and most of them are only passed on the way to where the reader is. So a topic takes
  // little memory here until it is looked up.
  std::vector<std::uint32_t> passed(events->topics().size());  ///< stored events, by topic
  std::vector<std::uint32_t> places(events->topics().size());  ///< in `parts`, counted from 1; 0 = not looked up yet
  std::vector<Part> parts;
  auto skip = row.skipped.begin();
  Position position = row.first_position;
  for (std::uint32_t i = 0; i < events->event_count() && !full(); ++i) {
    if (skip != row.skipped.end() && *skip == i) {
      ++skip;
      continue;
    }
    const std::uint32_t number = events->topic_number(i);
    if (position > batch.next.after) {
      if (places[number] == 0) {
        if (looks == 0) { return; }
        --looks;
        parts.push_back(look_up(row, events->topics()[number]));
        places[number] = static_cast<std::uint32_t>(parts.size());
      }
      batch.next.after = position;
      const Part& part = parts[places[number] - 1];
      const Offset offset = part.begin + passed[number];
      if (part.wanted && offset >= part.first) {
        take_event(events,
                   {.entry = nullptr, .ordinal = i, .offset = offset, .position = position, .time_ms = row.time_ms});
      }
    }
    ++passed[number];
    position = position.next();
  }
}

void BatchRead::take_packed(std::size_t& looks) {
  const Topics& topics = state.topics();
  if (topics.has_holes() && !packed_from->has_packs_of(*state.shelf())) {
    // Compaction may have removed some of them, and no job says so any more.
    next_packed_ = 0;
    packed.reset();
    return;
  }
  std::string_view topic;
  Offset first;
  for (; next_packed_ < packed->events.size() && !full(); ++next_packed_) {
    const ReadEvent& event = packed->events[next_packed_];
    if (event.position <= batch.next.after) { continue; }
    // No event behind the last removed one is below a floor.
    const bool may_be_gone = event.position <= topics.some_removed_to();
    const std::string_view name = event.entry->topics()[event.entry->topic_number(event.ordinal)];
    if (may_be_gone && name != topic) {
      if (looks == 0) { return; }
      --looks;
      topic = name;
      const auto known = topics.find(name);
      first = known ? topics[*known].first_offset : Offset{};
    }
    batch.next.after = event.position;
    if (!may_be_gone || event.offset >= first) { take_event(event.entry, event); }
  }
  if (next_packed_ == packed->events.size()) { batch.next.after = std::max(batch.next.after, packed->passed); }
  next_packed_ = 0;
  packed.reset();
}

void BatchRead::take_event(const std::shared_ptr<const wire::PublishView>& events, ReadEvent event) {
  // The offset is one of the first partition, if the topic got more while it was being read.
  const auto is_of_floor = [&] {
    return selector.single_topic() == events->topics()[events->topic_number(event.ordinal)];
  };
  if ((event.offset < batch.next.offset_floor && is_of_floor()) || event.time_ms < batch.next.time_floor_ms) { return; }
  if (state.local_packs().is_compacted(event.position)) { return; }
  event.body_bytes = static_cast<std::uint32_t>(events->body_size(event.ordinal));
  bytes += event.body_bytes;
  event.entry = events;
  batch.events.push_back(std::move(event));
}

}  // namespace weir::broker
