// Groups as bytes, for the saved state (state_image.hpp) and for the digest.
#include <algorithm>
#include <array>

#include "broker/core/state/tables/groups/groups.hpp"
#include "broker/core/state/tables/old_formats/whole_groups.hpp"
#include "values/checksum.hpp"

namespace weir::broker {
namespace {

/// The smallest sizes, against which counts are checked: a group without its name, a pattern, a commit.
constexpr std::size_t kGroupBytesMin = 2 + 4 + 3 * 8 + 4 + 4;
constexpr std::size_t kPatternBytesMin = 2;
constexpr std::size_t kCommitBytes = 8 + 8;
/// The same for the second table: a group without its name, and a range without its reason.
constexpr std::size_t kDeliveriesBytesMin = 2 + 4;
constexpr std::size_t kRangeBytesMin = 2 + 1 + 4 + 4 + 6 * 8 + 2;
/// And for the third: a group without its name.
constexpr std::size_t kLossDateBytesMin = 2 + 8;
/// What one look (Turns) saves.
constexpr std::size_t kCommitsPerLook = 8;

/// What both forms begin with. `position`: the committed one of a whole group, or else the frontier.
void save_beginning(ImageWriter& image, const std::string& name, const Group& group, Position position) {
  image.sized_text(name);
  image.number(static_cast<std::uint32_t>(group.patterns.size()));
  for (const auto& pattern : group.patterns) { image.sized_text(pattern); }
  image.number(position.value);
  image.number(group.known_losses.to.value);
  image.number(group.generation);
}

/// A group without its ranges and commits, from Level::dispatch on.
void save_head(ImageWriter& image, const std::string& name, const Group& group) {
  save_beginning(image, name, group, group.frontier);
  image.number(group.last_commit_ms);
  image.number(static_cast<std::uint8_t>(group.order.by));
  image.number(group.order.lanes);
  image.number(group.dead_letters.max_deliveries);
  image.sized_text(group.dead_letters.topic);
}

/// False = they make no sense.
[[nodiscard]] bool restore_settings(ImageReader& image, Group& group) {
  group.last_commit_ms = image.u64();
  group.order.by = static_cast<wire::OrderBy>(image.u8());
  group.order.lanes = image.u32();
  group.dead_letters.max_deliveries = image.u32();
  group.dead_letters.topic = image.text(image.u16());
  group.follow_settings();
  return group.order.by <= wire::OrderBy::topic && group.order.lanes <= wire::kLanesMax &&
         group.is_ordered() == (group.order.lanes != 0) &&
         (group.dead_letters.max_deliveries == 0) == group.dead_letters.topic.empty();
}

[[nodiscard]] bool restore_group(ImageReader& image, Group& group) {
  for (std::uint32_t left = image.count(kPatternBytesMin); left > 0 && !image.at_end(); --left) {
    group.patterns.emplace_back(image.text(image.u16()));
  }
  group.frontier = Position{image.u64()};
  group.known_losses.to = Position{image.u64()};
  group.generation = image.u64();
  const bool has_rows = image.version() >= kVersionWithPacks;
  if (!(has_rows ? restore_settings(image, group) : restore_whole_ranges(image, group))) { return false; }
  const std::uint32_t commits = image.count(kCommitBytes);
  for (std::uint32_t left = commits; left > 0; --left) {
    const std::uint64_t lease = image.u64();
    group.commits.add({.lease = lease, .to = Position{image.u64()}}, commits);
  }
  return !group.patterns.empty() && group.patterns.size() <= wire::kGroupPatternsMax &&
         commits <= commits_remembered(has_rows ? wire::Level::dispatch : wire::Level::first);
}

[[nodiscard]] bool restore_ranges(ImageReader& image, Group& group) {
  for (std::uint32_t left = image.count(kRangeBytesMin); left > 0; --left) {
    using enum GroupRange::State;
    GroupRange range = GroupRange::restore(image);
    const GroupRange* const before = group.ranges.last(range.lane);
    const bool is_known = range.state == held || range.state == failed || range.state == queued;
    if (!is_known || range.lane >= std::max(group.order.lanes, 1U) || range.to <= range.from ||
        range.to > group.frontier || (before != nullptr && before->to > range.from)) {
      return false;
    }
    group.ranges.put(std::move(range));
  }
  return true;
}

}  // namespace

void Groups::save_group(ImageWriter& image, const std::string& name, const Group& group, Form form) {
  if (form == Form::rows) {
    save_head(image, name, group);
  } else {
    save_beginning(image, name, group, group.committed());
    save_whole_ranges(image, group);
  }
  image.number(static_cast<std::uint32_t>(group.commits.all().size()));
  for (const auto& commit : group.commits.all()) {
    image.number(commit.lease);
    image.number(commit.to.value);
  }
}

void Groups::save(ImageWriter& image) const {
  image.number(last_lease_);
  image.number(static_cast<std::uint32_t>(groups_.size()));
  for (const auto& [name, group] : groups_) { save_group(image, name, group, Form::rows); }
}

void Groups::begin_saving() {
  std::string last_lease;
  little_endian::append(last_lease, last_lease_);
  saving_.begin(groups_.size(), last_lease);
}

bool Groups::go_on_saving(std::size_t& looks, ImageWriter& image) {
  return saving_.go_on(groups_, looks, image, [](ImageWriter& to, const auto& row) {
    const Group& group = row.second;
    save_group(to, row.first, group, Form::rows);
    return 1 + (group.commits.all().size() / kCommitsPerLook);
  });
}

bool Groups::restore(ImageReader& image) {
  form_ = image.version() >= kVersionWithPacks ? Form::rows : Form::whole;
  last_lease_ = image.u64();
  for (std::uint32_t left = image.count(kGroupBytesMin); left > 0 && !image.at_end(); --left) {
    const auto [place, is_new] = groups_.emplace(image.text(image.u16()), Group{});
    if (!is_new || !restore_group(image, place->second)) { return false; }
    add(place->first, place->second);
    index_dead_letters(place->first, place->second);
  }
  return groups_.size() <= kGroupsMax;
}

// --- the second table

Groups::RangeSaving Groups::range_saving() const {
  RangeSaving saving;
  for (const auto& [name, group] : groups_) {
    if (!group.ranges.empty()) { saving.groups.emplace_back(name, group.ranges.rows()); }
  }
  return saving;
}

bool Groups::RangeSaving::go_on(std::size_t& looks, ImageWriter& image) {
  if (!std::exchange(has_count, true)) { image.number(static_cast<std::uint32_t>(groups.size())); }
  for (; !groups.empty() && looks > 0; --looks) {
    const auto& [name, rows] = groups.front();
    if (next == 0) {
      image.sized_text(name);
      image.number(static_cast<std::uint32_t>(rows.size()));
    }
    rows[next]->save(image);
    if (++next == rows.size()) {
      next = 0;
      groups.pop_front();
    }
  }
  return groups.empty();
}

void Groups::save_deliveries(ImageWriter& image) const {
  std::size_t looks = SIZE_MAX;
  static_cast<void>(range_saving().go_on(looks, image));
}

void Groups::begin_saving_deliveries() {
  saving_ranges_ = range_saving();
}

bool Groups::go_on_saving_deliveries(std::size_t& looks, ImageWriter& image) {
  if (saving_ranges_ && !saving_ranges_->go_on(looks, image)) { return false; }
  saving_ranges_.reset();
  return true;
}

bool Groups::restore_deliveries(ImageReader& image) {
  bool fits = true;
  for (std::uint32_t left = image.count(kDeliveriesBytesMin); fits && left > 0; --left) {
    const auto place = groups_.find(image.text(image.u16()));
    if (place == groups_.end()) { return false; }
    alter(place, [&](Group& group) {
      fits = form_ == Form::rows ? restore_ranges(image, group) : restore_deliveries_of(image, group);
    });
    index_dead_letters(place->first, place->second);
  }
  return fits;
}

// --- the third table

void Groups::save_loss_dates(ImageWriter& image) const {
  const auto is_dated = [](const auto& row) { return row.second.known_losses.as_of != raft::Index{}; };
  image.number(static_cast<std::uint32_t>(std::ranges::count_if(groups_, is_dated)));
  for (const auto& row : groups_) {
    if (!is_dated(row)) { continue; }
    image.sized_text(row.first);
    image.number(row.second.known_losses.as_of.value);
  }
}

bool Groups::restore_loss_dates(ImageReader& image) {
  for (std::uint32_t left = image.count(kLossDateBytesMin); left > 0; --left) {
    const auto place = groups_.find(image.text(image.u16()));
    if (place == groups_.end()) { return false; }
    alter(place, [&image](Group& group) { group.known_losses.as_of = raft::Index{image.u64()}; });
  }
  return true;
}

// --- totals

void Groups::take_out(const std::string& name, const Group& group) {
  saving_.before_change(name, [&](ImageWriter& image) { save_group(image, name, group, Form::rows); });
  const Totals share = totals_of(name, group);
  totals_.digest ^= share.digest;
  totals_.bytes -= share.bytes;
  totals_.ranges -= share.ranges;
  totals_.commits -= share.commits;
}

void Groups::add(const std::string& name, const Group& group) {
  const Totals share = totals_of(name, group);
  totals_.digest ^= share.digest;
  totals_.bytes += share.bytes;
  totals_.ranges += share.ranges;
  totals_.commits += share.commits;
  if (group.ranges.dying().empty()) {
    at_limit_.erase(name);
  } else {
    at_limit_.insert(name);
  }
}

Groups::Totals Groups::totals_of(const std::string& name, const Group& group) const {
  ImageWriter image;
  if (form_ == Form::rows) {
    save_head(image, name, group);
    image.number(group.commits.digest());
    image.number(group.ranges.totals().digest());
    // Below Level::dated_losses there is no date, and the digest is that of the earlier release.
    if (group.known_losses.as_of != raft::Index{}) { image.number(group.known_losses.as_of.value); }
    const std::size_t rest = name.size() + group.ranges.totals().bytes() + (group.commits.all().size() * kCommitBytes);
    return {.digest = xxh3(image.content()),
            .bytes = image.content().size() + rest,
            .ranges = group.ranges.size(),
            .commits = group.commits.all().size()};
  }
  save_group(image, name, group, form_);
  const std::size_t group_bytes = image.content().size();
  // Members compare the result, so the version in it must never change.
  const std::string bytes = image.finish("WGRP", kVersionOfFirstLevel);
  // Nothing is added for a group without deliveries: its digest is that of the first release.
  ImageWriter deliveries;
  save_deliveries_of(deliveries, name, group);
  const std::array<std::string_view, 2> parts{bytes, deliveries.content()};
  return {.digest = xxh3(parts), .bytes = group_bytes + deliveries.content().size(), .ranges = group.ranges.size()};
}

}  // namespace weir::broker
