// LogReader: where a read begins.
#include <algorithm>
#include <deque>
#include <utility>

#include "broker/core/reading/log_reader.hpp"
#include "broker/core/reading/read_page.hpp"
#include "broker/core/reading/retraction_reads.hpp"
#include "broker/core/state/query/loss_search.hpp"
#include "broker/core/state/query/removed_search.hpp"
#include "broker/core/state/query/topic_search.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {

/// A read that is about to begin.
struct LogReader::Starting {
  Starting(const LocalState& state, Selector wanted, From asked)
      : selector(std::move(wanted)),
        from(std::move(asked)),
        losses(state, selector, {.baseline = {.position = state.packs().cleaned_to()}}),
        last_loss(state.topics().last_loss()),
        shelf(state.shelf()) {
    if (const auto* of = std::get_if<FromLast>(&from)) { last.emplace(state, selector, of->count); }
  }

  Selector selector;
  From from;
  std::string epoch;
  StartDone done;
  LossSearch losses;
  raft::Index last_loss;  ///< the reader begins here, however long the searches take
  RetractionMark told;    ///< likewise
  std::optional<Position> lost_to;
  ShelfPtr shelf;  ///< as it was when `last` began
  std::optional<LastSearch> last;
  LastStart last_start;
  TopicWalk walk;
  bool meets_holes = false;  ///< a topic matches that is or was compacted

  /// Only such readers get a baseline, which released C++ clients cannot read. False: `looks` did not suffice.
  [[nodiscard]] bool look_for_holes(const LocalState& state, std::size_t& looks) {
    const bool needs_none = std::holds_alternative<FromCursor>(from) || std::holds_alternative<FromState>(from) ||
                            std::holds_alternative<FromLatest>(from) || state.packs().cleaned_to() == Position{};
    const auto look = [&](TopicId topic) { meets_holes = meets_holes || state.topics()[topic].was_compacted(); };
    return needs_none || meets_holes || walk.go_on(state, selector, looks, look) || meets_holes;
  }
};

/// A search for the last events of one row. It reads them, because a number of events to skip would be wrong as soon as
/// retention took one of those.
struct LogReader::RowTail {
  Selector selector;
  ReadState from;
  Position end;
  std::uint64_t count = 0;
  PositionDone done;
  std::deque<Position> last = {};
};

/// A search for the last events that reads backward. The indexes of the log and of packs count removed events too.
struct LogReader::CountBack {
  Selector selector;
  std::uint64_t missing = 0;
  ReadStart start;
  StartDone done;
  ReadState from = {.after = start.last_position, .direction = Direction::backward};
};

void LogReader::start(Selector selector, From from, const std::string& epoch, StartDone done) {
  if (const auto* cursor = std::get_if<FromCursor>(&from)) {
    if (cursor->epoch != epoch) {
      done(std::unexpected(StartError::epoch_changed));
      return;
    }
    if (std::max(cursor->position, cursor->baseline.position) > state_.last_position() ||
        cursor->known_losses.as_of > state_.topics().last_loss()) {
      done(std::unexpected(StartError::beyond_log));
      return;
    }
  }
  const auto told = told_at_start(state_.tables(), from);
  if (!told) { return done(std::unexpected(StartError::beyond_log)); }
  auto starting = std::make_unique<Starting>(state_, std::move(selector), std::move(from));
  starting->told = *told;
  starting->done = std::move(done);
  turns_.begin(
      scope_.guard_step([this, starting = std::move(starting)](std::size_t looks) { return go_on(*starting, looks); }));
}

bool LogReader::go_on(Starting& starting, std::size_t looks) {
  // A cursor itself says which losses the reader knows of, and the baseline of a state covers them all.
  const bool knows_losses =
      std::holds_alternative<FromCursor>(starting.from) || std::holds_alternative<FromState>(starting.from);
  if (!knows_losses && !starting.lost_to) {
    starting.lost_to = starting.losses.go_on(looks);
    if (!starting.lost_to) { return false; }
  }
  if (!starting.look_for_holes(state_, looks)) { return false; }
  if (starting.last) {
    if (starting.shelf->last_position != state_.shelf()->last_position) {
      // Rows that were not counted yet may be gone.
      starting.shelf = state_.shelf();
      starting.last.emplace(state_, starting.selector, std::get<FromLast>(starting.from).count);
    }
    const auto found = starting.last->go_on(looks);
    if (!found) { return false; }
    starting.last_start = *found;
    if (!state_.tables().removed_events.empty()) { starting.done = minding_removed(starting); }
  }
  finish(starting, started(starting));
  return true;
}

void LogReader::finish(Starting& starting, ReadStart start) {
  const auto* const at = std::get_if<FromOffset>(&starting.from);
  const auto* const time = std::get_if<FromTime>(&starting.from);
  const auto name = starting.selector.single_topic();
  const bool is_packed_offset = at != nullptr && name && at->offset >= start.first_offset &&
                                at->offset < start.next_offset &&
                                !state_.events().part_at(*state_.topics().find(*name), at->offset);
  const bool is_packed_time = time != nullptr && state_.shelf()->reaches(time->time_ms);
  const bool is_packed_last = starting.last && starting.last->missing() > 0 && !starting.shelf->packs.empty();
  const LastStart last = starting.last_start;
  if (!is_packed_offset && !is_packed_time && !is_packed_last && last.of_row == 0) {
    starting.done(std::move(start));
    return;
  }
  auto begin_behind = [start = std::move(start),
                       done = std::move(starting.done)](const std::expected<Position, ReadError>& after) mutable {
    if (!after) {
      done(std::unexpected(start_error_of(after.error())));
      return;
    }
    start.state.after = *after;
    done(std::move(start));
  };
  if (last.of_row > 0) {
    ReadState from;
    from.after = last.after;
    from.known_losses = wire::kAllLosses;
    find_tail(std::make_shared<RowTail>(starting.selector, from, starting.last->row_end(), last.of_row,
                                        std::move(begin_behind)));
    return;
  }
  if (is_packed_last) {
    packs_.last(starting.shelf, starting.selector, starting.last->missing(), std::move(begin_behind));
    return;
  }
  auto begin_at = [begin_behind = std::move(begin_behind)](const std::expected<Position, ReadError>& first) mutable {
    begin_behind(first ? std::expected<Position, ReadError>(first->prev()) : first);
  };
  if (is_packed_time) {
    packs_.position_at(time->time_ms, std::move(begin_at));
  } else {
    packs_.position_of(std::string(*name), at->offset, std::move(begin_at));
  }
}

LogReader::StartDone LogReader::minding_removed(Starting& starting) {
  // If the events begin within a row, all of that row was counted.
  const Position row = starting.last_start.of_row > 0 ? starting.last_start.after : Position{kNumberLimit};
  return [this, selector = starting.selector, count = std::get<FromLast>(starting.from).count, row,
          done = std::move(starting.done)](std::expected<ReadStart, StartError> start) mutable {
    // A start never comes once this reader is gone.
    const Position after = start ? std::min(row, start->state.after) : Position{};
    if (!start || count == 0 || start->state.after == Position{} || !may_have_removed(state_, selector, after)) {
      return done(std::move(start));
    }
    count_back(std::make_shared<CountBack>(std::move(selector), count, *std::move(start), std::move(done)));
  };
}

void LogReader::count_back(const std::shared_ptr<CountBack>& search) {
  ReadLimits limits;
  limits.events_max = std::min<std::uint64_t>(limits.events_max, search->missing);
  read(search->selector, search->from, limits, [this, search](const std::expected<ReadBatch, ReadError>& batch) {
    if (!batch) { return search->done(std::unexpected(start_error_of(batch.error()))); }
    if (!batch->events.empty()) { search->start.state.after = batch->events.back().position.prev(); }
    search->missing -= batch->events.size();
    search->from = batch->next;
    if (search->missing == 0 || batch->up_to_date) { return search->done(std::move(search->start)); }
    turns_.later(scope_.guard([this, search] { count_back(search); }));
  });
}

void LogReader::find_tail(const std::shared_ptr<RowTail>& tail) {
  // A batch never comes once this reader is gone.
  read(tail->selector, tail->from, {}, [this, tail](const std::expected<ReadBatch, ReadError>& batch) {
    if (!batch) { return tail->done(std::unexpected(batch.error())); }
    for (const ReadEvent& event : batch->events) {
      if (event.position < tail->end) { tail->last.push_back(event.position); }
      if (tail->last.size() > tail->count) { tail->last.pop_front(); }
    }
    tail->from = batch->next;
    if (!batch->up_to_date && batch->next.after.next() < tail->end) { return find_tail(tail); }
    tail->done((tail->last.empty() ? tail->end : tail->last.front()).prev());
  });
}

ReadStart LogReader::started(const Starting& starting) const {
  ReadStart start;
  start.last_position = state_.last_position();
  start.told = starting.told;
  start.lifecycle = lifecycle_of(state_.topics(), starting.selector);
  std::optional<TopicId> topic;
  if (const auto name = starting.selector.single_topic()) {
    topic = state_.topics().find(*name);
    const PartitionInfo info = state_.topics().partition(*name);
    start.incarnation = state_.incarnation(values::whole_topic(*name));
    start.topic_exists = state_.topics().has_partition(*name);
    start.first_offset = info.first_offset;
    start.next_offset = info.next_offset;
    start.partitions = std::max(1U, state_.topics().partition_count(values::whole_topic(*name)));
  }
  const From& from = starting.from;
  if (std::holds_alternative<FromLatest>(from)) {
    start.state.after = state_.last_position();
  } else if (const auto* at = std::get_if<FromOffset>(&from)) {
    start.state = start_at_offset(topic, at->offset);
    if (topic && at->offset < start.first_offset) { start.loss = state_.topics().loss(*topic, {}); }
  } else if (std::holds_alternative<FromLast>(from)) {
    start.state.after = starting.last_start.after;
  } else if (const auto* time = std::get_if<FromTime>(&from)) {
    start.state.after = state_.events().first_at(time->time_ms).prev();
    start.state.time_floor_ms = time->time_ms;
  } else if (const auto* cursor = std::get_if<FromCursor>(&from)) {
    start.state.after = cursor->position;
    start.state.known_losses = cursor->known_losses;
    start.state.baseline = cursor->baseline;
    // This node may still have values of deleted keys that the node where the read began had lost.
    if (!cursor->baseline.is_state) {
      start.state.baseline.position = std::min(cursor->baseline.position, state_.packs().cleaned_to());
    }
    return start;
  }
  if (std::holds_alternative<FromState>(from)) {
    start.state.baseline = {.position = state_.last_position(), .is_state = true};
  } else if (starting.meets_holes) {
    start.state.baseline = {.position = state_.packs().cleaned_to()};
  }
  // Removed events are a gap only for a reader that asked for them, which means by a cursor or by an offset below the
  // first.
  const auto* offset = std::get_if<FromOffset>(&from);
  const Position lost_to = starting.lost_to.value_or(Position{});
  if (lost_to != Position{} && (offset == nullptr || offset->offset >= start.first_offset)) {
    start.state.known_losses = {.to = lost_to, .as_of = starting.last_loss};
  }
  // What was lost before the topic was created belongs to forgotten ones.
  const bool follows_forgotten =
      lost_to != Position{} && (!start.lifecycle.is_known || lost_to <= start.lifecycle.created_after);
  start.may_be_stale_offset = follows_forgotten && offset != nullptr && offset->offset > start.next_offset;
  return start;
}

ReadState LogReader::start_at_offset(std::optional<TopicId> topic, Offset offset) const {
  if (topic && offset < state_.topics()[*topic].first_offset) { return {.offset_floor = offset}; }
  const auto row = topic ? state_.events().part_at(*topic, offset) : std::nullopt;
  // If the offset does not exist yet, the reader waits for it. It never gets anything older instead (FAULTS 68).
  return {.after = row ? row->first_position.prev() : state_.last_position(), .offset_floor = offset};
}

}  // namespace weir::broker
