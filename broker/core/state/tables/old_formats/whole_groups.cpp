#include "broker/core/state/tables/old_formats/whole_groups.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/core/state/tables/groups/groups.hpp"

namespace weir::broker {
namespace {

/// The state of a stretch between two ranges, or behind the last one.
constexpr auto kFinished = static_cast<GroupRange::State>(2);
/// The smallest sizes, against which counts are checked: a range, and its deliveries without the reason.
constexpr std::size_t kWholeRangeBytes = 8 + 1 + 8 + 8;
constexpr std::size_t kDeliveryBytesMin = 4 + 4 + 8 + 2;

/// All from the committed position to the frontier, without holes.
[[nodiscard]] std::vector<GroupRange> whole_ranges(const Group& group) {
  std::vector<GroupRange> whole;
  Position reached = group.committed();
  const auto finish_to = [&](Position to) {
    if (to > reached) { whole.push_back({.from = reached, .to = to, .state = kFinished}); }
  };
  for (const auto& range : group.ranges.rows()) {
    finish_to(range->from);
    whole.push_back(*range);
    reached = range->to;
  }
  finish_to(group.frontier);
  return whole;
}

[[nodiscard]] bool was_delivered(const GroupRange& range) {
  return range.deliveries != 0 || range.not_before_ms != 0;
}

}  // namespace

std::size_t whole_range_count(const Group& group) {
  return whole_ranges(group).size();
}

void save_whole_ranges(ImageWriter& image, const Group& group) {
  const std::vector<GroupRange> whole = whole_ranges(group);
  image.number(static_cast<std::uint32_t>(whole.size()));
  for (const GroupRange& range : whole) {
    image.number(range.to.value);
    image.number(static_cast<std::uint8_t>(range.state));
    image.number(range.lease);
    image.number(range.expires_ms);
  }
}

bool restore_whole_ranges(ImageReader& image, Group& group) {
  const std::uint32_t count = image.count(kWholeRangeBytes);
  for (std::uint32_t left = count; left > 0; --left) {
    GroupRange range{.from = group.frontier, .to = Position{image.u64()}};
    range.state = static_cast<GroupRange::State>(image.u8());
    range.lease = image.u64();
    range.expires_ms = image.u64();
    if (range.state < GroupRange::State::held || range.state > GroupRange::State::failed || range.to <= range.from) {
      return false;
    }
    group.frontier = range.to;
    if (range.state != kFinished) { group.ranges.put(std::move(range)); }
  }
  return count <= 2 * (kGroupLeasesMax + 1);
}

void save_deliveries_of(ImageWriter& image, const std::string& name, const Group& group) {
  const std::vector<GroupRange> whole = whole_ranges(group);
  const auto count = static_cast<std::uint32_t>(std::ranges::count_if(whole, was_delivered));
  if (count == 0 && group.dead_letters.max_deliveries == 0) { return; }
  image.sized_text(name);
  image.number(group.dead_letters.max_deliveries);
  image.sized_text(group.dead_letters.topic);
  image.number(count);
  for (std::uint32_t i = 0; i < whole.size(); ++i) {
    if (!was_delivered(whole[i])) { continue; }
    image.number(i);
    image.number(whole[i].deliveries);
    image.number(whole[i].not_before_ms);
    image.sized_text(whole[i].reason);
  }
}

bool restore_deliveries_of(ImageReader& image, Group& group) {
  group.dead_letters.max_deliveries = image.u32();
  group.dead_letters.topic = image.text(image.u16());
  group.follow_settings();
  std::vector<GroupRange> whole = whole_ranges(group);
  for (std::uint32_t left = image.count(kDeliveryBytesMin); left > 0 && !image.at_end(); --left) {
    const std::uint32_t number = image.u32();
    if (number >= whole.size() || whole[number].state == kFinished) { return false; }
    GroupRange& range = whole[number];
    range.deliveries = image.u32();
    range.not_before_ms = image.u64();
    range.reason = image.text(image.u16());
    group.ranges.put(range);
  }
  return (group.dead_letters.max_deliveries == 0) == group.dead_letters.topic.empty();
}

}  // namespace weir::broker
