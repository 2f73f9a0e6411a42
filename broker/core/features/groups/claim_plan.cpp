#include "broker/core/features/groups/claim_plan.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

/// Of so many ranges that are due, the lowest come first. No ordered group has more.
constexpr std::size_t kDueRangesSeen = wire::kLanesMax;
/// From this many on, retries take turns with new events.
constexpr std::size_t kManyRetries = 64;
/// A read ends where the cache or a pack does, so a claim may take several. An ordered group reads much more than it
/// hands out, and must not keep the lanes that are ready waiting.
constexpr std::size_t kReadsPerPlan = 64;
constexpr std::size_t kReadsPerOrderedPlan = 8;
/// A read takes a fraction of a millisecond.
constexpr std::size_t kEventsPerRead = 4096;
constexpr std::size_t kBytesPerRead = std::size_t{4} << 20U;
/// An ordered group reads ahead, so that a claim finds several events in a lane and leaves the other lanes to others.
constexpr std::size_t kOrderedEventsPerReadMin = 1024;
constexpr std::size_t kOrderedReadAhead = 4;

}  // namespace

ClaimPlan::ClaimPlan(const Groups& groups, const Group& group, Groups::Now now, Turn turn)
    : order_(group.order), known_losses_(group.known_losses) {
  const bool may_split = groups.has_room(group, Groups::Growth::split, now.level);
  std::vector<const GroupRange*> due;
  std::size_t seen = 0;
  std::uint64_t retries = 0;  // the claims that they take
  for (const auto& [key, range] : group.ranges.due()) {
    if (key.first > now.time_ms || seen++ == kDueRangesSeen) { break; }
    if (!may_split && range->events() > 1) { continue; }
    due.push_back(range);
    retries += Group::comes_singly(*range, now.level) ? range->events() : 1;
  }
  std::ranges::sort(due, {}, [](const GroupRange* range) { return std::pair(range->from, range->lane); });
  puts_new_first_ = !is_ordered() && turn == Turn::new_events && retries >= kManyRetries &&
                    groups.has_room(group, Groups::Growth::new_events, now.level);
  has_all_ranges_ = is_ordered() || due.size() <= kWantsPerPlan;
  if (!has_all_ranges_) { due.resize(kWantsPerPlan); }
  if (is_ordered()) {
    for (const auto& [key, head] : group.ranges.heads()) { lanes_.emplace(head->lane, std::nullopt); }
  }
  for (const GroupRange* range : due) {
    if (is_ordered()) { lanes_[range->lane] = sources_.size(); }
    sources_.push_back({.lane = range->lane,
                        .from = range->from,
                        .to = range->to,
                        .read_to = range->from,
                        .is_single = Group::comes_singly(*range, now.level)});
  }
  new_events_ = sources_.size();
  sources_.push_back({.from = group.frontier, .to = Position{kNumberLimit}, .read_to = group.frontier});
}

std::size_t ClaimPlan::in_turn(std::size_t n) const {
  return puts_new_first_ ? (n + new_events_) % sources_.size() : n;
}

bool ClaimPlan::is_read(std::size_t source) const {
  return source == new_events_ ? is_at_end_ : sources_[source].read_to >= sources_[source].to;
}

bool ClaimPlan::is_complete() const {
  for (std::size_t source = 0; source < sources_.size(); ++source) {
    if (!is_read(source)) { return false; }
  }
  return has_all_ranges_;
}

// --- reading

std::optional<ClaimPlan::Read> ClaimPlan::next_read(std::span<const wire::Want> wants) {
  const std::vector<Claim> so_far = claims(wants);
  std::size_t events = 0;
  for (std::size_t i = 0; i < wants.size(); ++i) {
    events += i < so_far.size() && so_far[i].is_full ? 0 : wants[i].events_max;
  }
  if (events == 0 || reads_ == (is_ordered() ? kReadsPerOrderedPlan : kReadsPerPlan)) { return std::nullopt; }
  // The source that was read least comes next, so that a lane far behind does not take all reads.
  const Source* next = nullptr;
  for (std::size_t n = 0; n < sources_.size(); ++n) {
    const Source& source = sources_[in_turn(n)];
    const bool has_enough = is_ordered() && source.is_single && !source.events.empty();
    if (!is_read(in_turn(n)) && !has_enough && (next == nullptr || source.reads < next->reads)) { next = &source; }
  }
  if (next == nullptr) { return std::nullopt; }
  ++reads_;
  reading_after_ = next->read_to;
  if (is_ordered()) { events = std::max(events * kOrderedReadAhead, kOrderedEventsPerReadMin); }
  Read read{.from = {}, .limits = {.events_max = std::min(events, kEventsPerRead), .bytes_max = kBytesPerRead}};
  read.from.after = reading_after_;
  read.from.known_losses = known_losses_;
  return read;
}

void ClaimPlan::take(const ReadBatch& batch) {
  if (batch.removed) {
    lost_to_ = std::max(lost_to_, batch.removed->to);
    known_losses_ = batch.next.known_losses;
    return;
  }
  for (const ReadEvent& event : batch.events) { add(event); }
  const Position reached = batch.up_to_date ? std::max(batch.next.after, batch.applied) : batch.next.after;
  for (Source& source : sources_) {
    if (source.read_to < reading_after_ || source.read_to >= reached) { continue; }
    source.read_to = std::min(reached, source.to);
    ++source.reads;
  }
  is_at_end_ = is_at_end_ || (batch.up_to_date && sources_[new_events_].read_to >= reading_after_);
}

/// A source takes an event only if the read continues where its own reading has ended.
void ClaimPlan::add(const ReadEvent& event) {
  const Seen seen{.position = event.position, .bytes = event.body_bytes};
  const auto continues = [&](const Source& source) {
    return source.read_to >= reading_after_ && seen.position > source.read_to && seen.position <= source.to;
  };
  if (!is_ordered()) {
    Source& source = *std::ranges::lower_bound(sources_, seen.position, {}, &Source::to);
    if (continues(source)) { source.events.push_back(seen); }
    return;
  }
  const std::uint32_t lane = lane_of(order_, event);
  if (continues(sources_[new_events_])) {
    add_new_to_lane(lane, seen);
  } else if (const auto known = lanes_.find(lane); known != lanes_.end() && known->second) {
    if (Source& source = sources_[*known->second]; continues(source)) { source.events.push_back(seen); }
  }
}

void ClaimPlan::add_new_to_lane(std::uint32_t lane, Seen seen) {
  const wire::GroupPart first{.lane = lane, .count = 0, .from = seen.position.prev(), .to = {}};
  wire::GroupPart& queued = queued_.try_emplace(lane, first).first->second;
  ++queued.count;
  queued.to = seen.position;
  const auto [known, was_empty] = lanes_.try_emplace(lane, sources_.size());
  if (was_empty) { sources_.push_back({.lane = lane, .from = queued.from, .to = {}, .read_to = {}}); }
  // A lane that had ranges offers its new events to the next plan.
  if (known->second <= new_events_) { return; }
  Source& source = sources_[*known->second];
  source.events.push_back(seen);
  source.to = source.read_to = seen.position;
}

// --- what follows from it

std::optional<wire::GroupChange> ClaimPlan::queue() const {
  if (!is_ordered()) { return std::nullopt; }
  const Source& fresh = sources_[new_events_];
  wire::GroupChange change{
      .group = {}, .action = wire::GroupAction::queue, .from = fresh.from, .to = fresh.from, .order = order_};
  for (const Source& source : std::span(sources_).first(new_events_)) {
    if (source.events.empty() && source.read_to > source.from && source.read_to < source.to && !has_loss(source)) {
      change.parts.push_back({.lane = source.lane, .count = 0, .from = source.from, .to = source.read_to});
    }
  }
  std::map<std::uint32_t, wire::GroupPart> queued = queued_;
  // Nobody knows the lanes of events that are gone. The worker that gets the first lane is told of the gap.
  if (has_loss(fresh) && fresh.read_to > fresh.from) {
    queued[0].from = fresh.from;
    queued[0].to = std::max(queued[0].to, std::min(lost_to_, fresh.read_to));
  }
  for (const auto& [lane, part] : queued) {
    change.parts.push_back(part);
    change.to = std::max(change.to, part.to);
  }
  std::ranges::sort(change.parts, {}, [](const wire::GroupPart& part) { return std::pair(part.lane, part.from); });
  return change.parts.empty() ? std::nullopt : std::optional(std::move(change));
}

std::vector<ClaimPlan::Claim> ClaimPlan::claims(std::span<const wire::Want> wants) const {
  std::vector<Rest> rests;
  rests.reserve(sources_.size());
  for (const Source& source : sources_) {
    // queue() lets that lane begin earlier.
    const bool tells_of_gap = rests.size() > new_events_ && source.lane == 0 && has_loss(sources_[new_events_]);
    rests.push_back({.from = source.from, .is_used_up = tells_of_gap});
  }
  rests[new_events_].is_used_up = is_ordered();
  std::vector<Claim> claims;
  std::size_t first = 0;
  for (const wire::Want& want : wants) {
    while (first < rests.size() && rests[in_turn(first)].is_used_up) { ++first; }
    Claim claim = claim_for(want, rests, first);
    if (claim.parts.empty()) { break; }
    std::ranges::sort(claim.parts, {}, &wire::GroupPart::lane);
    claims.push_back(std::move(claim));
  }
  return claims;
}

ClaimPlan::Claim ClaimPlan::claim_for(const wire::Want& want, std::vector<Rest>& rests, std::size_t first) const {
  Claim claim;
  Room room{.events = want.events_max, .bytes = std::max<std::int64_t>(want.bytes_max, 1)};
  for (std::size_t n = first; n < sources_.size() && !claim.is_full; ++n) {
    const std::size_t number = in_turn(n);
    const Source& source = sources_[number];
    if (rests[number].is_used_up || (source.is_single && !claim.parts.empty())) { continue; }
    const auto part = cut(number, rests[number], room);
    rests[number].is_used_up = !part || is_ordered() || part->to == source.to;
    if (!part) { continue; }
    claim.parts.push_back(*part);
    claim.kind = source.is_single ? wire::ClaimKind::single : wire::ClaimKind::events;
    claim.is_full = source.is_single || !room.is_left() || (!is_ordered() && part->to == source.to);
    if (!is_ordered()) { break; }
  }
  return claim;
}

std::optional<wire::GroupPart> ClaimPlan::cut(std::size_t number, Rest& rest, Room& room) const {
  const Source& source = sources_[number];
  wire::GroupPart part{.lane = source.lane, .count = 0, .from = rest.from, .to = rest.from};
  while (rest.next < source.events.size() && room.is_left() && !(source.is_single && part.count == 1)) {
    const Seen& seen = source.events[rest.next++];
    part.to = seen.position;
    ++part.count;
    --room.events;
    room.bytes -= seen.bytes;
  }
  // A range without events goes to a worker all the same, which sees the gap if they were removed. A redelivery ends at
  // its event, where a dead letter is looked for.
  const bool may_take_rest = rest.next == source.events.size() && !(source.is_single && part.count == 1);
  if (may_take_rest && number != new_events_ && is_read(number)) {
    part.to = source.to;
  } else if (source.events.empty() && has_loss(source)) {
    part.to = std::max(part.from, std::min(lost_to_, source.read_to));
  }
  rest.from = part.to;
  return part.to > part.from ? std::optional(part) : std::nullopt;
}

}  // namespace weir::broker
