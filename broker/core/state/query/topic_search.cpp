#include "broker/core/state/query/topic_search.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] bool matches(const StateView& state, const Selector& selector, TopicId topic) {
  return selector.matches(state.topics()[topic].name);
}

/// How many events of this part are not below their topic's floor.
[[nodiscard]] std::uint64_t kept_of(const StateView& state, const TopicPart& part) {
  const Offset end = part.first_offset + part.count;
  const Offset begin = std::max(part.first_offset, state.topics()[part.topic].first_offset);
  return end > begin ? end - begin : 0;
}

}  // namespace

// --- the next rows

RowSearch::Found RowSearch::next(Position after, std::size_t& looks) {
  passed_ = std::max(passed_, after);
  if (state_.topics().names_partitions(selector_)) { return next_of_named(); }
  const EventIndex& events = state_.events();
  while (true) {
    for (; passed_ < known_to_ && !ahead_.empty(); ahead_.pop_front()) {
      if (take(ahead_.front())) { return Found::row; }
    }
    passed_ = std::max(passed_, known_to_);
    if (passed_ >= events.last_position()) { return Found::nothing; }
    const bool at_end = ways_.go_on(
        looks, [this](std::size_t& some) { return walk_rows(some); },
        [this](std::size_t& some) { return collect(some); });
    if (!at_end) { return Found::not_yet; }
    if (const auto begin = std::exchange(found_, std::nullopt); begin && take(*begin)) {
      ways_ = {};
      return Found::row;
    }
  }
}

/// False if the row that began there is gone, or was passed already.
bool RowSearch::take(Position begin) {
  const EventIndex& events = state_.events();
  const std::size_t row = events.row_at(begin);
  if (events.first_position(row) != begin || events.first_position(row + 1) <= passed_.next()) { return false; }
  if (row_.first_position != begin) { row_ = *events.find_head(begin); }
  return true;
}

RowSearch::Found RowSearch::next_of_named() {
  const EventIndex& events = state_.events();
  std::optional<Position> nearest;
  for (const Pattern& pattern : selector_.patterns) {
    const auto topic = state_.topics().find(pattern.text());
    const auto next = topic ? events.next_part(*topic, passed_) : std::nullopt;
    if (next && (!nearest || next->first_position < *nearest)) { nearest = next->first_position; }
  }
  return nearest && take(*nearest) ? Found::row : Found::nothing;
}

bool RowSearch::walk_rows(std::size_t& looks) {
  const EventIndex& events = state_.events();
  for (std::size_t row = events.row_at(passed_.next()); row < events.end_row(); ++row) {
    const Position begin = events.first_position(row);
    const std::size_t count = events.part_count(row);
    next_part_ = std::exchange(row_begun_, begin) == begin ? next_part_ : 0;
    for (; next_part_ < count; ++next_part_) {
      if (looks == 0) { return false; }
      --looks;
      if (matches(state_, selector_, events.topic_of(row, next_part_)) &&
          kept_of(state_, events.part_of(row, next_part_)) > 0) {
        found_ = begin;
        return true;
      }
    }
    passed_ = std::max(passed_, events.first_position(row + 1).prev());
  }
  passed_ = std::max(passed_, events.last_position());
  return true;
}

bool RowSearch::collect(std::size_t& looks) {
  if (!collecting_ || collecting_->as_of <= passed_) {
    collecting_ = Collecting{.from = passed_, .as_of = state_.last_position(), .walk = {}, .nearest = {}};
  }
  Collecting& collecting = *collecting_;
  const bool at_end = collecting.walk.go_on(state_, selector_, looks, [&](TopicId topic) {
    const std::size_t rows = collect(topic, collecting);
    looks -= std::min(looks, rows);
  });
  if (!at_end) { return false; }
  ahead_.assign(collecting.nearest.begin(), collecting.nearest.end());
  known_to_ = collecting.as_of;
  if (collecting.is_cut) {
    // There was not room for all rows. After the last one that was kept, others may be missing.
    known_to_ = ahead_.back().prev();
    ahead_.pop_back();
  }
  collecting_.reset();
  return true;
}

std::size_t RowSearch::collect(TopicId topic, Collecting& collecting) const {
  const EventIndex& events = state_.events();
  std::size_t rows = 0;
  events.each_row(topic, events.row_at(collecting.from.next()), [&](std::size_t row) {
    const Position begin = events.first_position(row);
    const bool is_full = collecting.nearest.size() >= kCollectedMax;
    if (begin > collecting.as_of || (is_full && begin > *collecting.nearest.rbegin())) {
      collecting.is_cut = collecting.is_cut || begin <= collecting.as_of;
      return false;
    }
    ++rows;
    if (collecting.nearest.insert(begin).second && is_full) {
      collecting.nearest.erase(std::prev(collecting.nearest.end()));
      collecting.is_cut = true;
    }
    return true;
  });
  return rows;
}

// --- the rows before

Position ReverseRowSearch::floor() const {
  const EventIndex& events = state_.events();
  return std::max(
      {state_.built().last_position(), state_.removed_to(), events.first_position(events.first_row()).prev()});
}

RowSearch::Found ReverseRowSearch::next(Position up_to, std::size_t& looks) {
  up_to_ = std::min(up_to_, up_to);
  while (!found_ || *found_ > up_to_) {
    if (up_to_ <= floor()) { return RowSearch::Found::nothing; }
    const bool at_end = has_all_heads_ ? follow_heads(looks)
                                       : ways_.go_on(
                                             looks, [this](std::size_t& some) { return walk_rows(some); },
                                             [this](std::size_t& some) { return collect_heads(some); });
    if (!at_end) { return RowSearch::Found::not_yet; }
  }
  if (*found_ <= floor()) { return RowSearch::Found::nothing; }
  if (row_.first_position != *found_) { row_ = *state_.events().find_head(*found_); }
  ways_ = {};
  return RowSearch::Found::row;
}

bool ReverseRowSearch::walk_rows(std::size_t& looks) {
  const EventIndex& events = state_.events();
  const Position end = floor();
  for (std::size_t row = events.row_at(up_to_); up_to_ > end; --row) {
    const Position begin = events.first_position(row);
    const std::size_t count = events.part_count(row);
    next_part_ = std::exchange(row_begun_, begin) == begin ? next_part_ : 0;
    for (; next_part_ < count; ++next_part_) {
      if (looks == 0) { return false; }
      --looks;
      if (matches(state_, selector_, events.topic_of(row, next_part_)) &&
          kept_of(state_, events.part_of(row, next_part_)) > 0) {
        found_ = begin;
        return true;
      }
    }
    up_to_ = begin.prev();
  }
  return true;
}

bool ReverseRowSearch::collect_heads(std::size_t& looks) {
  has_all_heads_ = walk_.go_on(state_, selector_, looks, [this](TopicId topic) { add_head(topic); });
  return has_all_heads_;
}

bool ReverseRowSearch::follow_heads(std::size_t& looks) {
  if (left_out_ > up_to_) {
    // The next row may be one of a topic that was left out.
    heads_.clear();
    left_out_ = {};
    walk_ = {};
    has_all_heads_ = false;
    return true;
  }
  while (!heads_.empty() && heads_.rbegin()->first > up_to_) {
    if (looks == 0) { return false; }
    --looks;
    add_head(heads_.extract(std::prev(heads_.end())).value().second);
  }
  // Without any head this is 0, which is not above the floor.
  found_ = std::max(left_out_, heads_.empty() ? Position{} : heads_.rbegin()->first);
  return true;
}

void ReverseRowSearch::add_head(TopicId topic) {
  const EventIndex& events = state_.events();
  const auto later = events.next_part(topic, events.first_position(events.row_at(up_to_) + 1).prev());
  const Offset end = later ? later->part.first_offset : events.next_offset(topic);
  const auto head = end > state_.topics()[topic].first_offset ? events.part_at(topic, end.prev()) : std::nullopt;
  if (!head) { return; }
  heads_.emplace(head->first_position, topic);
  if (heads_.size() > kHeadsMax) { left_out_ = std::max(left_out_, heads_.extract(heads_.begin()).value().first); }
}

// --- the last events

LastSearch::LastSearch(const StateView& state, const Selector& selector, std::uint64_t count)
    : state_(state),
      selector_(selector),
      count_(count),
      packed_(state.built().last_position()),
      as_of_(state.last_position()),
      end_(as_of_.next()) {
  if (count == 0) {
    start_ = LastStart{.after = as_of_};
  } else if (count >= as_of_.value) {
    start_ = LastStart{};
  }
}

std::optional<LastStart> LastSearch::go_on(std::size_t& looks) {
  if (!start_) {
    ways_.go_on(
        looks, [this](std::size_t& some) { return walk_rows(some); },
        [this](std::size_t& some) { return walk_topics(some); });
  }
  return start_;
}

bool LastSearch::walk_rows(std::size_t& looks) {
  const EventIndex& events = state_.events();
  while (end_ > std::max(events.first_position(events.first_row()), packed_.next())) {
    const std::size_t row = events.row_at(end_.prev());
    const std::size_t count = events.part_count(row);
    for (; next_part_ < count; ++next_part_) {
      if (looks == 0) { return false; }
      --looks;
      if (matches(state_, selector_, events.topic_of(row, next_part_))) {
        in_row_ += kept_of(state_, events.part_of(row, next_part_));
      }
    }
    next_part_ = 0;
    const Position row_end = std::exchange(end_, events.first_position(row));
    const std::uint64_t in_row = std::exchange(in_row_, 0);
    found_ += in_row;
    if (found_ >= count_) {
      begin_in(end_, row_end, in_row, found_);
      return true;
    }
  }
  start_ = LastStart{};
  missing_ = count_ - found_;
  return true;
}

bool LastSearch::walk_topics(std::size_t& looks) {
  if (by_row_.size() > kRowsMax) { return false; }
  count_back(looks);
  const bool at_end = walk_.go_on(state_, selector_, looks, [&](TopicId topic) {
    counting_ = Counting{.topic = topic, .end = state_.events().next_offset(topic)};
    count_back(looks);
  });
  if (!at_end || counting_) { return false; }
  if (in_rows_ < count_) {
    start_ = LastStart{};
    missing_ = count_ - in_rows_;
  } else {
    const auto first = by_row_.begin();
    begin_in(first->first, by_row_.size() > 1 ? std::next(first)->first : as_of_.next(), first->second, in_rows_);
  }
  return true;
}

void LastSearch::begin_in(Position row, Position row_end, std::uint64_t in_row, std::uint64_t total) {
  start_ = LastStart{.after = row.prev(), .of_row = total > count_ ? in_row - (total - count_) : 0};
  row_end_ = row_end;
}

/// Counts until `looks` are used up, or until nothing is left in this topic that may be among the last events.
void LastSearch::count_back(std::size_t& looks) {
  for (; counting_ && looks > 0; --looks) {
    const Offset first = state_.topics()[counting_->topic].first_offset;
    const auto stored =
        counting_->end > first ? state_.events().part_at(counting_->topic, counting_->end.prev()) : std::nullopt;
    if (!stored || stored->first_position <= packed_ ||
        (in_rows_ >= count_ && stored->first_position < by_row_.begin()->first)) {
      counting_.reset();
      return;
    }
    const Offset begin = std::max(first, stored->part.first_offset);
    if (stored->first_position <= as_of_) { count(stored->first_position, counting_->end - begin); }
    counting_->end = begin;
  }
}

void LastSearch::count(Position row, std::uint64_t events) {
  by_row_[row] += events;
  in_rows_ += events;
  while (in_rows_ - by_row_.begin()->second >= count_) {
    in_rows_ -= by_row_.begin()->second;
    by_row_.erase(by_row_.begin());
  }
}

// --- counting

CountSearch::CountSearch(const StateView& state, const Selector& selector, Position after)
    : state_(state), selector_(selector), after_(after), passed_(std::max(after, state.removed_to())) {}

std::optional<std::uint64_t> CountSearch::go_on(std::size_t& looks) {
  ways_.go_on(
      looks, [this](std::size_t& some) { return walk_rows(some); },
      [this](std::size_t& some) { return walk_topics(some); });
  return count_;
}

bool CountSearch::walk_rows(std::size_t& looks) {
  const EventIndex& events = state_.events();
  for (std::size_t row = events.row_at(passed_.next()); row < events.end_row(); ++row) {
    const std::size_t count = events.part_count(row);
    for (; next_part_ < count; ++next_part_) {
      if (looks == 0) { return false; }
      --looks;
      if (matches(state_, selector_, events.topic_of(row, next_part_))) {
        const TopicPart part = events.part_of(row, next_part_);
        along_rows_ += behind({.log_index = {},
                               .first_position = events.first_position(row),
                               .time_ms = 0,
                               .part = part,
                               .is_alone = count == 1},
                              part.first_offset + part.count);
      }
    }
    next_part_ = 0;
    passed_ = events.first_position(row + 1).prev();
  }
  count_ = along_rows_;
  return true;
}

bool CountSearch::walk_topics(std::size_t& looks) {
  const EventIndex& events = state_.events();
  const bool at_end = walk_.go_on(state_, selector_, looks, [&](TopicId topic) {
    const auto next = events.next_part(topic, std::max(after_, state_.removed_to()));
    along_topics_ += next ? behind(*next, events.next_offset(topic)) : 0;
  });
  if (at_end) { count_ = along_topics_; }
  return at_end;
}

std::uint64_t CountSearch::behind(const PlacedPart& stored, Offset end) const {
  Offset begin = stored.part.first_offset;
  if (stored.first_position + stored.part.last <= after_) {
    begin = begin + stored.part.count;
  } else if (stored.first_position <= after_ && stored.is_alone) {
    begin = begin + (after_ - stored.first_position + 1);
  }
  begin = std::max(begin, state_.topics()[stored.part.topic].first_offset);
  return end > begin ? end - begin : 0;
}

}  // namespace weir::broker
