#include "broker/service/read/delivery.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

namespace weir::broker {

namespace {

Gap offsets_lost(Offset from, Offset first, const TopicLoss& loss) {
  return {.topic = loss.topic, .from = from, .to = first.prev(), .after = loss.to, .cause = loss.cause};
}

/// Estimates the size of an event as text: its payload, which may need base64, and its member names, numbers and
/// cursor.
std::size_t text_bytes(const ReadEvent& event) {
  constexpr std::size_t kMembers = 256;
  return kMembers + std::size_t{event.body_bytes} / 3 * 4;
}

}  // namespace

Delivery::Delivery(ReadPlan plan, const ReadStart& start)
    : plan_(std::move(plan)),
      state_(start.state),
      baseline_(start.state.baseline),
      known_losses_(start.state.known_losses),
      dates_losses_(start.dates_losses),
      context_at_start_(context()),
      position_(start.state.after),
      is_placed_(is_placed_at(start)),
      applied_at_start_(start.last_position),
      end_at_start_(start.next_offset),
      left_(plan_.limit),
      single_(!plan_.is_backward() && plan_.single_topic() &&
              (start.partitions == 1 || plan_.selector->patterns.front().is_partition())),
      has_holes_(baseline_.is_state) {
  if (!single_) { return; }
  if (const auto* from = std::get_if<FromOffset>(&plan_.from)) {
    next_offset_ = std::max(from->offset, start.first_offset);
    next_is_known_ = true;
    if (from->offset < start.first_offset) {
      gap_at_start_ = offsets_lost(from->offset, start.first_offset, start.loss);
      gap_at_start_->context = context_behind_gap();
    }
  } else if (std::holds_alternative<FromLatest>(plan_.from)) {
    next_offset_ = start.next_offset;
    next_is_known_ = true;
  } else {
    next_offset_ = start.first_offset;
  }
}

bool Delivery::is_placed_at(const ReadStart& start) const {
  if (const auto* from = std::get_if<FromOffset>(&plan_.from)) {
    return from->offset <= start.first_offset || from->offset == start.next_offset;
  }
  // All events of an entry have the same time, so if an entry was found, everything from it on is wanted.
  return !std::holds_alternative<FromTime>(plan_.from) || start.state.after < start.last_position;
}

CursorContext Delivery::context() const {
  // Without their date, known losses would hide later ones.
  const bool is_dated = dates_losses_ && known_losses_.as_of != raft::Index{};
  return {.baseline = baseline_, .known_losses = is_dated ? known_losses_ : wire::KnownLosses{}};
}

CursorContext Delivery::context_behind_gap() const {
  return {.baseline = baseline_,
          .known_losses = dates_losses_ ? known_losses_ : wire::KnownLosses{.to = known_losses_.to}};
}

std::optional<std::uint64_t> Delivery::left() const {
  return plan_.limit == kNoLimit ? std::nullopt : std::optional(left_);
}

ReadLimits Delivery::limits(std::uint64_t events, std::size_t bytes) const {
  // With a key, most events that are read may be skipped, so left_ does not limit how many to read.
  const std::uint64_t wanted = plan_.key ? events : std::min(events, left_);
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
  if (plan_.mode == Mode::replay && (batch.up_to_date || batch.next.after >= applied_at_start_)) { return true; }
  if (const auto* offset = std::get_if<Offset>(&plan_.until)) { return next_offset_ > *offset; }
  if (const auto* cursor = std::get_if<UntilCursor>(&plan_.until)) { return batch.next.after >= cursor->position; }
  // Once everything has been read, no event with a time in the past can follow.
  if (const auto* time = std::get_if<UntilTime>(&plan_.until)) { return batch.up_to_date && time->time_ms < now_ms; }
  return false;
}

std::optional<Gap> Delivery::gap_before(const ReadEvent& event) const {
  if (!single_ || has_holes_ || !next_is_known_ || event.offset <= next_offset_) { return std::nullopt; }
  Gap gap{std::string(*plan_.single_topic()), next_offset_, event.offset.prev()};
  gap.after = event.position.prev();
  gap.cause = LossCause::unknown;
  gap.context = context_behind_gap();
  return gap;
}

std::optional<Gap> Delivery::pass_removed(const RemovedRange& removed) {
  const bool lost_oldest = single_ && removed.last.cause != LossCause::compaction;
  if (lost_oldest && next_is_known_) {
    const Offset first = removed.last.first_offset;
    if (first <= next_offset_) { return std::nullopt; }
    // Reported at once: a deleted topic may never have another event, and the next cursor lies behind the gap.
    return offsets_lost(std::exchange(next_offset_, first), first, removed.last);
  }
  // One topic loses its oldest events first. With several, retained events may precede what others lost.
  return Gap{.topic = removed.last.topic,
             .from = {},
             .to = {},
             .positions = removed,
             .after = lost_oldest ? removed.to : position_,
             .cause = removed.last.cause};
}

Step Delivery::take(std::shared_ptr<const ReadBatch> batch, std::uint64_t now_ms, Room room) {
  Step step;
  has_holes_ = has_holes_ || batch->has_holes;
  single_ = single_ && !batch->spans_partitions;
  applied_at_start_ = std::max(applied_at_start_, batch->complete_at);
  known_losses_ = batch->next.known_losses;
  dates_losses_ = dates_losses_ || batch->dates_losses;
  if (const auto& removed = batch->removed) {
    state_ = batch->next;
    step.gap = pass_removed(*removed);
    if (step.gap) { step.gap->context = context_behind_gap(); }
    return step;
  }
  if (pass(batch->events, room, step)) {
    step.caught_up = batch->up_to_date;
    pass_end(*batch, now_ms);
  }
  step.finished = finished_;
  if (!plan_.key) {
    step.owner = std::move(batch);
    return step;
  }
  auto wanted = std::make_shared<std::vector<ReadEvent>>();
  std::ranges::copy_if(step.events, std::back_inserter(*wanted), [this](const auto& one) { return plan_.wants(one); });
  step.events = *wanted;
  step.owner = std::move(wanted);
  return step;
}

bool Delivery::pass(std::span<const ReadEvent> events, Room room, Step& step) {
  std::size_t taken = 0;
  for (const ReadEvent& event : events) {
    finished_ = finished_ || left_ == 0 || beyond_end(event);
    if (finished_) { break; }
    const bool wanted = plan_.wants(event);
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
  }
  return !finished_;
}

void Delivery::pass_end(const ReadBatch& batch, std::uint64_t now_ms) {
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
  // Readers that have come equally far share their reads if they ask for the same (Tail::read), wherever they began.
  // So what is settled is forgotten: removals that lie behind, and the floors once an event has passed them, as all
  // later ones do.
  if (state_.known_losses.to <= state_.after) { state_.known_losses = {}; }
  if (state_.baseline.position <= state_.after) { state_.baseline = {}; }
  if (!batch.events.empty()) {
    state_.offset_floor = {};
    state_.time_floor_ms = 0;
  }
}

}  // namespace weir::broker
