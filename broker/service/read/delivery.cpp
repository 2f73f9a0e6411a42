#include "broker/service/read/delivery.hpp"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <utility>
#include <vector>

#include "values/event_marks.hpp"

namespace weir::broker {

namespace {

/// Estimates the size of an event as text: its payload, which may need base64, and its member names, numbers and
/// cursor.
std::size_t text_bytes(const ReadEvent& event) {
  constexpr std::size_t kMembers = 256;
  return kMembers + std::size_t{event.body_bytes} / 3 * 4;
}

/// Whether the event's atomic batch has later events, as far as a reader can tell. The mark is "ID INDEX SIZE".
bool leaves_batch_open(const ReadEvent& event) {
  const auto mark = event.entry->mark(event.ordinal, values::kBatchMark);
  if (!mark) { return false; }
  const auto number_after = [&mark](std::size_t space) {
    const std::string_view rest = mark->substr(space + 1);
    std::uint64_t number = 0;
    std::from_chars(rest.begin(), rest.end(), number);
    return number;
  };
  return number_after(mark->find(' ')) + 1 < number_after(mark->rfind(' '));
}

void drop_rejected(const EventFilter& filter, Step& step) {
  const auto is_wanted = [&filter](const ReadEvent& event) { return filter.matches(event); };
  if (std::ranges::all_of(step.events, is_wanted)) { return; }
  auto wanted = std::make_shared<std::vector<ReadEvent>>();
  std::ranges::copy_if(step.events, std::back_inserter(*wanted), is_wanted);
  step.events = *wanted;
  step.owner = std::move(wanted);
}

bool is_placed_at(const From& from, const ReadStart& start) {
  if (const auto* at = std::get_if<FromOffset>(&from)) {
    return at->offset <= start.first_offset || at->offset == start.next_offset;
  }
  // All events of an entry have the same time, so if an entry was found, everything from it on is wanted.
  return !std::holds_alternative<FromTime>(from) || start.state.after < start.last_position;
}

}  // namespace

Delivery::Delivery(const ReadPlan& plan, const ReadStart& start)
    : plan_(static_cast<const ReadScope&>(plan)),
      state_(start.state),
      baseline_(start.state.baseline),
      known_losses_(start.state.known_losses),
      position_(start.state.after),
      applied_at_start_(start.last_position),
      end_at_start_(start.next_offset),
      left_(plan_.limit),
      lifecycle_(start.lifecycle),
      client_position_(start.last_position),
      is_placed_(is_placed_at(plan.from, start)),
      has_resumed_(std::holds_alternative<FromCursor>(plan.from)),
      has_one_topic_(plan.single_topic().has_value()),
      has_partitions_(start.partitions > 1),
      single_(!plan_.is_backward() && plan_.single_topic() &&
              (start.partitions == 1 || plan_.selector->patterns.front().is_partition())),
      has_holes_(baseline_.is_state) {
  if (plan_.removals == Removals::followed) { state_.told = start.told; }
  if (!has_resumed_) {
    wanted_after_ = lifecycle_.created_after;
  } else if (plan_.ends_with_topic() && lifecycle_.is_known && !lifecycle_.is_live) {
    // The reader may have been away at the removal, and waits for an end that will not come.
    removal_ = lifecycle_.removal;
  }
  if (!single_) { return; }
  if (const auto* from = std::get_if<FromOffset>(&plan.from)) {
    next_offset_ = std::max(from->offset, start.first_offset);
    next_is_known_ = true;
    if (from->offset < start.first_offset) {
      gap_at_start_ = std::make_unique<Gap>(offsets_lost(from->offset, start.first_offset, start.loss));
      gap_at_start_->context = context_behind_gap();
    }
  } else if (std::holds_alternative<FromLatest>(plan.from)) {
    next_offset_ = start.next_offset;
    next_is_known_ = true;
  } else {
    next_offset_ = start.first_offset;
  }
}

CursorContext Delivery::context() const {
  // Without their date, known losses would hide later ones.
  const bool is_dated = known_losses_.as_of != raft::Index{};
  return {.baseline = baseline_,
          .known_losses = is_dated ? known_losses_ : wire::KnownLosses{},
          .told = state_.told.value_or(RetractionMark{})};
}

CursorContext Delivery::context_behind_gap() const {
  return {.baseline = baseline_, .known_losses = known_losses_, .told = state_.told.value_or(RetractionMark{})};
}

std::optional<std::uint64_t> Delivery::left() const {
  return plan_.limit == kNoLimit ? std::nullopt : std::optional(left_);
}

ReadLimits Delivery::limits(std::uint64_t events, std::size_t bytes, std::uint64_t credit) const {
  // One event beyond the credit shows whether the reader has caught up.
  const std::uint64_t needed = credit < events ? credit + 1 : events;
  // With a filter, most events may be skipped. So reads grow for as long as the reader passes all that they return.
  const std::uint64_t wanted =
      plan_.filter ? std::clamp(std::uint64_t{2} * passed_count_, needed, events) : std::min(needed, left_);
  return {.events_max = static_cast<std::size_t>(wanted), .bytes_max = bytes};
}

bool Delivery::beyond_end(const ReadEvent& event) const {
  if (plan_.mode == Mode::replay && event.position > applied_at_start_) { return true; }
  if (const auto* offset = std::get_if<Offset>(&plan_.until)) { return event.offset > *offset; }
  if (const auto* cursor = std::get_if<UntilCursor>(&plan_.until)) { return event.position > cursor->position; }
  if (const auto* time = std::get_if<UntilTime>(&plan_.until)) { return event.time_ms > time->time_ms; }
  return false;
}

bool Delivery::end_reached(const ReadBatch& batch, std::uint64_t now_ms) const {
  if (plan_.is_backward()) { return batch.up_to_date; }
  if (is_closed() && plan_.ends_with_topic() && batch.next.after >= lifecycle_.closed_at) { return true; }
  if (plan_.mode == Mode::replay && (batch.up_to_date || batch.next.after >= applied_at_start_)) { return true; }
  if (const auto* offset = std::get_if<Offset>(&plan_.until)) { return next_offset_ > *offset; }
  if (const auto* cursor = std::get_if<UntilCursor>(&plan_.until)) { return batch.next.after >= cursor->position; }
  // Once everything has been read, no event with a time in the past can follow.
  if (const auto* time = std::get_if<UntilTime>(&plan_.until)) { return batch.up_to_date && time->time_ms < now_ms; }
  return false;
}

Gap Delivery::offsets_lost(Offset from, Offset first, const TopicLoss& loss) const {
  return {.topic = loss.topic,
          .from = from,
          .to = first.prev(),
          .after = loss.to,
          .cause = loss.cause,
          .has_partitions = has_partitions_};
}

std::optional<Gap> Delivery::gap_before(const ReadEvent& event) const {
  if (!single_ || has_holes_ || !next_is_known_ || event.offset <= next_offset_) { return std::nullopt; }
  Gap gap{std::string(*plan_.single_topic()), next_offset_, event.offset.prev()};
  gap.after = event.position.prev();
  gap.cause = LossCause::unknown;
  gap.has_partitions = has_partitions_;
  gap.context = context_behind_gap();
  return gap;
}

std::optional<Gap> Delivery::gap_below(const ReadBatch& batch) const {
  const bool has_begun = left_ < plan_.limit || std::holds_alternative<UntilCursor>(plan_.until);
  const bool is_cut_off = batch.events.empty() ? has_begun && state_.after < batch.expired_to
                                               : batch.events.front().position <= batch.expired_to;
  if (!is_cut_off || state_.after == Position{}) { return std::nullopt; }
  const TopicLoss loss{.topic = std::string(*plan_.single_topic()), .cause = LossCause::expired};
  return Gap{.topic = loss.topic,
             .from = {},
             .to = {},
             .positions = RemovedRange{.from = Position{1}, .to = state_.after, .last = loss},
             .after = {},
             .cause = loss.cause};
}

std::optional<Gap> Delivery::pass_removed(const RemovedRange& removed) {
  if (removed.last.is_forgotten && removed.to <= wanted_after_) { return std::nullopt; }
  const bool lost_oldest = single_ && !removed.last.is_forgotten && removed.last.cause != LossCause::compaction &&
                           removed.last.cause != LossCause::removals;
  if (lost_oldest && next_is_known_) {
    const Offset first = removed.last.first_offset;
    if (first <= next_offset_) { return std::nullopt; }
    // Reported at once: a deleted topic may never have another event, and the next cursor lies behind the gap.
    return offsets_lost(std::exchange(next_offset_, first), first, removed.last);
  }
  if (lost_oldest) { next_offset_ = std::max(next_offset_, removed.last.first_offset); }
  // One topic loses its oldest events first. With several, retained events may precede what others lost.
  return Gap{.topic = removed.last.topic,
             .from = {},
             .to = {},
             .positions = removed,
             .after = lost_oldest ? removed.to : position_,
             .cause = removed.last.cause};
}

bool Delivery::follow_lifecycle(const ReadBatch& batch, std::span<const ReadEvent> events) {
  const TopicLifecycle before = std::exchange(lifecycle_, batch.lifecycle);
  const bool is_forgotten = before.is_known && (!lifecycle_.is_known || lifecycle_.created_at != before.created_at);
  const bool is_removed = lifecycle_.removed_at > before.removed_at;
  if (plan_.is_backward() || (!is_forgotten && !is_removed)) { return true; }
  if (is_removed) {
    removal_ = lifecycle_.removal;
  } else if (before.is_live) {
    removal_ = LossCause::expired;
  }
  const bool had_stale_floor = is_forgotten && state_.offset_floor != Offset{};
  if (is_forgotten) { reset_offsets(); }
  // A read takes several turns, so its events may be from both sides of the removal.
  return events.empty() && !had_stale_floor;
}

void Delivery::take_retractions(const ReadBatch& batch, Step& step) {
  if (batch.is_removal_recorded) { removal_.reset(); }
  for (const Retraction& retraction : batch.retractions) {
    state_.told = retraction.mark;
    step.notices.push_back({.what = retraction, .after = position(), .context = context()});
  }
  state_.told = batch.next.told;
}

void Delivery::reset_offsets() {
  state_.offset_floor = {};
  next_offset_ = {};
  end_at_start_ = {};
  next_is_known_ = false;
}

Step Delivery::take(std::shared_ptr<const ReadBatch> batch, std::uint64_t now_ms, Room room, std::uint64_t credit) {
  const Offer offer{.events = batch->events, .filter = plan_.filter.get(), .room = room, .credit = credit};
  Step step = advance(*batch, offer, now_ms);
  if (!step.owner) { step.owner = std::move(batch); }
  return step;
}

/// A read would have returned the same: no gap, as the reader has missed nothing, and the topic as its last event left
/// it.
Step Delivery::take(const Pushed& pushed, std::uint64_t now_ms, Room room) {
  const auto is_below_floor = [this](const ReadEvent& event) {
    return event.offset < state_.offset_floor || event.time_ms < state_.time_floor_ms;
  };
  if (std::ranges::any_of(pushed.events, is_below_floor)) { return {}; }
  ReadBatch batch;
  batch.next = state_;
  batch.next.after = pushed.to;
  batch.up_to_date = !pushed.has_more && !pushed.is_last;
  batch.stale_before = pushed.stale_before;
  batch.lifecycle = lifecycle_;
  if (pushed.topic != nullptr && has_one_topic_) {
    batch.lifecycle = pushed.topic->lifecycle;
    batch.has_holes = pushed.topic->has_holes;
    batch.spans_partitions = pushed.topic->has_partitions && !plan_.selector->patterns.front().is_partition();
  }
  batch.has_holes = batch.has_holes || plan_.filter != nullptr;  // the offsets of rejected events pass unseen
  return advance(batch, {.events = pushed.events, .room = room}, now_ms);
}

void Delivery::pass_to(Position position, Position last_match) {
  if (plan_.filter) {
    has_holes_ = true;
    // Unless the filter has rejected it, the client has got it or is about to.
    if (last_match <= position) { filtered_to_ = std::max(filtered_to_, last_match); }
  }
  // An old cursor gets a gap once the records behind it are dropped, even if none of them concerned its reader.
  if (state_.told) { filtered_to_ = std::max(filtered_to_, position); }
  state_.after = std::max(state_.after, position);
  position_ = std::max(position_, position);
}

bool Delivery::take_renewal() {
  if (filtered_to_ <= client_position_ || !is_placed_) { return false; }
  client_position_ = position_;
  return true;
}

Step Delivery::advance(const ReadBatch& batch, const Offer& offer, std::uint64_t now_ms) {
  Step step;
  if (!follow_lifecycle(batch, offer.events)) { return step; }
  if (state_.told) { take_retractions(batch, step); }
  step.gap = gap_below(batch);
  if (step.gap) { return step; }
  has_holes_ = has_holes_ || batch.has_holes;
  single_ = single_ && !batch.spans_partitions;
  applied_at_start_ = std::max(applied_at_start_, batch.complete_at);
  known_losses_ = batch.next.known_losses;
  if (const auto& removed = batch.removed) {
    state_ = batch.next;
    step.gap = pass_removed(*removed);
    if (step.gap) { step.gap->context = context_behind_gap(); }
    return step;
  }
  if (plan_.mode == Mode::stream) { step.removal = std::exchange(removal_, std::nullopt); }
  if (pass(offer, step)) {
    step.caught_up = batch.up_to_date;
    pass_end(batch, offer.events, now_ms);
  }
  step.finished = finished_;
  passed_count_ = static_cast<std::uint32_t>(step.events.size());
  if (offer.filter != nullptr) { drop_rejected(*offer.filter, step); }
  renew_cursor(batch.stale_before, step);
  return step;
}

void Delivery::renew_cursor(Position stale_before, Step& step) {
  if (!step.events.empty()) { client_position_ = std::max(client_position_, step.events.back().position); }
  // The gaps of a topic that exists are exact from its creation on.
  const bool is_exact = lifecycle_.is_live && client_position_ >= lifecycle_.created_after;
  const bool is_stale = !is_exact && client_position_ < stale_before;
  // If the rest of a batch is not for this reader, only `caught-up` shows that the batch has ended.
  step.renews_cursor = step.caught_up && (is_stale || (!step.events.empty() && leaves_batch_open(step.events.back())));
  if (step.renews_cursor) { client_position_ = position_; }
}

bool Delivery::pass(const Offer& offer, Step& step) {
  auto [events, filter, room, credit] = offer;
  std::size_t taken = 0;
  for (const ReadEvent& event : events) {
    finished_ = finished_ || left_ == 0 || beyond_end(event);
    if (finished_) { break; }
    const bool wanted = filter == nullptr || filter->matches(event);
    step.needs_credit = wanted && credit == 0;
    if (step.needs_credit) { return false; }
    const std::size_t size = wanted ? text_bytes(event) : 0;
    step.full = taken + size > std::max(room.bytes, taken == 0 ? room.first : 0);
    if (step.full) { return false; }
    if (auto gap = gap_before(event)) {
      // Report the gap where it occurs: first deliver the events before it, then read this event again.
      if (taken > 0) { return false; }
      step.gap = std::move(gap);
    }
    state_.after = place_past(plan_.direction, event.position);
    position_ = event.position;
    is_placed_ = true;
    next_offset_ = event.offset.next();
    next_is_known_ = true;
    step.events = events.first(step.events.size() + 1);
    taken += size;
    left_ -= wanted ? 1 : 0;
    credit -= wanted ? 1 : 0;
    if (!wanted) { filtered_to_ = event.position; }
  }
  return !finished_;
}

void Delivery::pass_end(const ReadBatch& batch, std::span<const ReadEvent> events, std::uint64_t now_ms) {
  state_ = batch.next;
  position_ = std::max(position_, batch.next.after);
  // Everything from here on is wanted, unless the read waits for a future offset or time.
  const bool waits = state_.offset_floor > end_at_start_ || state_.time_floor_ms > now_ms;
  is_placed_ = is_placed_ || (batch.up_to_date && !waits);
  if (batch.up_to_date && (!next_is_known_ || has_holes_)) {
    // No event is left, so reading continues at the end. A time floor may hold events back: then report no gap.
    next_offset_ = std::max(next_offset_, end_at_start_);
    next_is_known_ = next_is_known_ || state_.time_floor_ms == 0;
  }
  finished_ = left_ == 0 || end_reached(batch, now_ms);
  // What is settled is forgotten: removals that lie behind, and the floors once an event
  // has passed them, as all later ones do.
  if (state_.known_losses.to <= state_.after) { state_.known_losses = {}; }
  if (state_.baseline.position <= state_.after) { state_.baseline = {}; }
  if (!events.empty()) {
    state_.offset_floor = {};
    state_.time_floor_ms = 0;
  }
}

}  // namespace weir::broker
