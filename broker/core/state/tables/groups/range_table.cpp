#include "broker/core/state/tables/groups/range_table.hpp"

#include <algorithm>
#include <bit>

namespace weir::broker {
namespace {

/// The lane takes the upper bits of a key. Positions are numbers in JSON, so they stay below 2^53.
constexpr unsigned kLaneShift = 64 - std::bit_width(wire::kLanesMax);
/// In the saved byte of a range's state.
constexpr unsigned kGivenUpBit = 0x80;

[[nodiscard]] std::uint64_t range_key(std::uint32_t lane, Position to) {
  return (std::uint64_t{lane} << kLaneShift) | to.value;
}

}  // namespace

std::uint64_t GroupRange::due_ms() const {
  return state == State::held ? std::max(expires_ms + 1, not_before_ms) : not_before_ms;
}

std::uint64_t GroupRange::events() const {
  return std::min<std::uint64_t>(to - from, count == 0 ? wire::kClaimEventsMax : count);
}

std::string GroupRange::why_waiting() const {
  if (not_before_ms == 0) { return state == State::held || deliveries > 0 ? "lease expired" : "given back"; }
  return reason.empty() ? "given back" : reason;
}

void GroupRange::save(ImageWriter& image) const {
  image.number(static_cast<std::uint16_t>(lane));
  image.number(static_cast<std::uint8_t>(static_cast<unsigned>(state) | (is_given_up ? kGivenUpBit : 0U)));
  image.number(count);
  image.number(deliveries);
  for (const std::uint64_t each : {from.value, to.value, lease, expires_ms, claim_id, not_before_ms}) {
    image.number(each);
  }
  image.number(static_cast<std::uint16_t>(reason.size()));
  image.text(reason);
}

GroupRange GroupRange::restore(ImageReader& image) {
  GroupRange range;
  range.lane = image.u16();
  const unsigned saved_state = image.u8();
  range.state = static_cast<State>(saved_state & ~kGivenUpBit);
  range.is_given_up = (saved_state & kGivenUpBit) != 0;
  range.count = image.u32();
  range.deliveries = image.u32();
  for (std::uint64_t* const each :
       {&range.from.value, &range.to.value, &range.lease, &range.expires_ms, &range.claim_id, &range.not_before_ms}) {
    *each = image.u64();
  }
  range.reason = image.text(image.u16());
  return range;
}

const GroupRange* RangeTable::next(std::uint32_t lane, Position after) const {
  const std::size_t place = rows_.partition_point(
      [lane, after](const auto& range) { return std::pair(range->lane, range->to) <= std::pair(lane, after); });
  const GroupRange* const range = place < rows_.size() ? rows_[place].get() : nullptr;
  return range != nullptr && range->lane == lane ? range : nullptr;
}

const GroupRange* RangeTable::last(std::uint32_t lane) const {
  const std::size_t end = rows_.partition_point([lane](const auto& range) { return range->lane <= lane; });
  const GroupRange* const range = end > 0 ? rows_[end - 1].get() : nullptr;
  return range != nullptr && range->lane == lane ? range : nullptr;
}

std::vector<GroupRange> RangeTable::held_by(std::uint64_t lease) const {
  std::vector<GroupRange> ranges;
  for (auto place = held_.lower_bound({lease, 0}); place != held_.end() && place->first.first == lease; ++place) {
    ranges.push_back(*place->second);
  }
  return ranges;
}

bool RangeTable::has_given_back(std::uint64_t lease) const {
  const auto place = given_back_.lower_bound({lease, 0});
  return place != given_back_.end() && place->first.first == lease;
}

const GroupRange* RangeTable::claimed(std::uint64_t claim_id, std::uint64_t now_ms) const {
  for (auto place = claimed_.lower_bound({claim_id, 0}); place != claimed_.end() && place->first.first == claim_id;
       ++place) {
    if (place->second->is_held(now_ms)) { return place->second; }
  }
  return nullptr;
}

std::uint64_t RangeTable::other_events(std::uint32_t lane) const {
  const auto found = other_events_.find(lane);
  return found == other_events_.end() ? 0 : found->second;
}

void RangeTable::put(GroupRange range) {
  const auto row = std::make_shared<const GroupRange>(std::move(range));
  replace(row->lane, row->to, row);
}

void RangeTable::erase(std::uint32_t lane, Position to) {
  replace(lane, to, nullptr);
}

void RangeTable::replace(std::uint32_t lane, Position to, std::shared_ptr<const GroupRange> range) {
  const std::uint64_t key = range_key(lane, to);
  count_head(lane, Change::out);
  if (const auto* const before = rows_.find(key)) { count(**before, Change::out); }
  if (range) {
    count(*range, Change::in);
    rows_.put(key, std::move(range));
  } else {
    rows_.erase(key);
  }
  count_head(lane, Change::in);
}

void RangeTable::follow(Rules rules) {
  if (std::exchange(rules_, rules) == rules) { return; }
  due_.clear();
  dying_.clear();
  for (const auto& range : rows_) {
    if (!rules_.is_ordered || next(range->lane) == range.get()) { line_up(*range, Change::in); }
  }
}

void RangeTable::count(const GroupRange& range, Change change) {
  ImageWriter row;
  range.save(row);
  const std::uint64_t given_back = range.was_given_back() ? range.events() : 0;
  std::uint64_t& others = other_events_[range.lane];
  if (change == Change::in) {
    totals_.add(row.content());
    events_ += range.events();
    given_back_events_ += given_back;
    others += range.events() - given_back;
  } else {
    totals_.take_out(row.content());
    events_ -= range.events();
    given_back_events_ -= given_back;
    others -= range.events() - given_back;
  }
  if (others == 0) { other_events_.erase(range.lane); }
  const bool is_leased = range.state == GroupRange::State::held;
  if (range.lease != 0) { note(is_leased ? held_ : given_back_, range.lease, range, change); }
  if (range.claim_id != 0) { note(claimed_, range.claim_id, range, change); }
  if (!rules_.is_ordered) { line_up(range, change); }
}

void RangeTable::count_head(std::uint32_t lane, Change change) {
  const GroupRange* const head = next(lane);
  if (head == nullptr) { return; }
  note(heads_, head->from.value, *head, change);
  if (rules_.is_ordered) { line_up(*head, change); }
}

void RangeTable::line_up(const GroupRange& range, Change change) {
  if (is_last_delivery(range)) {
    note(dying_, range.state == GroupRange::State::held ? range.expires_ms + 1 : 0, range, change);
  } else {
    note(due_, range.due_ms(), range, change);
  }
}

void RangeTable::note(Index& index, std::uint64_t number, const GroupRange& range, Change change) {
  const std::pair key(number, range_key(range.lane, range.to));
  if (change == Change::in) {
    index.emplace(key, &range);
  } else {
    index.erase(key);
  }
}

bool operator==(const RangeTable& a, const RangeTable& b) {
  return a.rules_ == b.rules_ &&
         std::ranges::equal(a.rows_, b.rows_, [](const auto& one, const auto& other) { return *one == *other; });
}

}  // namespace weir::broker
