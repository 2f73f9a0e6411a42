#include "broker/core/history/packer/pack_survey.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <span>
#include <utility>

#include "broker/core/history/shelf/open_pack.hpp"
#include "broker/core/history/shelf/pack_keys.hpp"

namespace weir::broker {
namespace {

/// Fewer forgotten ids take too little memory to copy a pack for.
constexpr std::uint64_t kIdsWorthFreeing = 1024;
/// On a full disk, a pack is rewritten if this part of it is gone. That copies at most seven bytes for each that it
/// frees, and frees most of a third that was removed, however that is spread over the packs.
constexpr std::uint64_t kGoneShareOnFullDisk = 8;
/// Packs are joined if there are this many, and none is larger than the others together. So an event is copied at most
/// once for each doubling of its pack.
constexpr std::size_t kJoinedMin = 4;
/// The most packs of one merge or drop, so that its entry is applied quickly.
constexpr std::size_t kChangedMax = 64;

}  // namespace

std::optional<PackResult<SurveyResult>> PackSurvey::step() {
  if (copy_) { rules_ = std::make_unique<const PackRules>(*std::exchange(copy_, std::nullopt)); }
  const std::uint64_t read_before = result_.rows;
  while (remains_.size() < count_) {
    if (result_.rows > read_before) { return std::nullopt; }
    if (unbuilt_.contains(rows_[remains_.size()].number)) {
      remains_.push_back({.weight = limits_.pack_bytes + 1, .is_empty = false, .has_only_keys = false});
      continue;
    }
    const std::size_t pack = shelf_->holding(rows_[remains_.size()].first_index);
    const auto remains = pack < shelf_->packs.size() ? look_at(shelf_->packs[pack]) : Remains{};
    if (!remains) { return std::unexpected(remains.error()); }
    const bool has_removed = !remains->is_empty && !removed_in(remains_.size(), 1).empty();
    remains_.push_back(*remains);
    remains_.back().is_worth_rewriting = remains->is_worth_rewriting || has_removed;
  }
  decide();
  return std::move(result_);
}

PackResult<PackSurvey::Remains> PackSurvey::look_at(const BuiltPack& pack) {
  const PackFacts& facts = pack.facts;
  if (facts.events == 0 && facts.ids == 0) { return Remains{}; }  // a restore has given it up
  const std::uint64_t ids_alone = facts.other_ids + facts.loose_ids;
  if (rules_->is_empty() && ids_alone == 0) {
    return Remains{.weight = facts.weight, .is_empty = false, .has_only_keys = false};
  }
  const auto open = OpenPack::open(pack);
  if (!open) { return std::unexpected(open.error()); }
  const auto slices = open->all_slices();
  if (!slices) { return std::unexpected(slices.error()); }
  result_.rows += kRowsToOpen + slices->rows.size();
  const KeptEvents events = count_events(slices->rows);
  const bool has_ids_left = ids_alone > 0 || (facts.ids > 0 && (events.count > 0 || events.ids_may_outlive));
  PackResult<IdCounts> ids = IdCounts{.kept = has_ids_left ? facts.ids : 0};
  if (has_ids_left && (ids_alone > 0 || events.ids_may_be_gone)) { ids = count_ids(pack); }
  if (!ids) { return std::unexpected(ids.error()); }
  // Ids leave their window in the order of the log, and replaced events are the older ones.
  const std::uint64_t kept_loose = facts.loose_ids - std::min(facts.loose_ids, facts.ids - ids->kept);
  const std::uint64_t all = events.all_weight + (ids_alone * kRowWeight);
  const std::uint64_t kept = events.weight + ((ids->kept_others + kept_loose) * kRowWeight);
  const std::uint64_t ids_gone = facts.ids - ids->kept;
  // Version 1 has the texts of claims and of the ids of removed events, where version 2 has digests.
  const bool has_plain_ids = open->version() < version_ && (facts.loose_ids > 0 || facts.last_claim_ms != 0);
  const bool is_any_gone = has_plain_ids || events.count < facts.events || ids->kept_others < facts.other_ids ||
                           kept_loose < facts.loose_ids;
  // The events of an evicted pack take no room.
  const bool makes_room = !open->eviction() && (kGoneShareOnFullDisk * (all - std::min(all, kept)) >= all ||
                                                kGoneShareOnFullDisk * events.gone_bytes >= pack.file->size());
  return Remains{.weight = facts.weight * kept / all,
                 .gone = facts.weight * (all - std::min(all, kept)) / all,
                 .is_empty = events.count == 0 && ids->kept == 0,
                 .has_only_keys = events.count == 0 && ids->kept == ids->loose_keys,
                 .is_worth_rewriting = 2 * kept <= all || ids_gone >= std::max(ids->kept, kIdsWorthFreeing) ||
                                       (rewrite_ == Rewrite::any_gone && is_any_gone) ||
                                       (rewrite_ == Rewrite::eighth_gone && makes_room)};
}

PackSurvey::KeptEvents PackSurvey::count_events(std::span<const storage::packs::Slice> slices) const {
  KeptEvents kept;
  for (const storage::packs::Slice& slice : slices) {
    const Offset first = std::max(slice.first_offset, rules_->first_offset(slice));
    // Holes hide how many events lie below the floor, but the first one does.
    const std::uint64_t count_max = slice.count - (first > slice.first_offset ? 1 : 0);
    const std::uint64_t count = first > slice.last_offset ? 0 : std::min(count_max, slice.last_offset - first + 1);
    const std::uint64_t weight = slice.body_bytes + (slice.count * kRowWeight);
    const std::uint64_t gone_bodies = slice.body_bytes * (slice.count - count) / slice.count;
    kept.all_weight += weight;
    kept.weight += weight * count / slice.count;
    kept.count += count;
    kept.gone_bytes += gone_bodies * slice.block.stored_size / std::max<std::uint64_t>(slice.block.raw_size, 1);
    const TopicRule& rule = rules_->rule(slice.topic);
    kept.ids_may_outlive = kept.ids_may_outlive || (rule.outlived != 0 && slice.last_offset >= rule.first_id_offset());
    kept.ids_may_be_gone =
        kept.ids_may_be_gone || count < slice.count || slice.first_time_ms < rules_->ids_from(slice.topic);
  }
  return kept;
}

PackResult<PackSurvey::IdCounts> PackSurvey::count_ids(const BuiltPack& pack) {
  using storage::packs::IdKind;
  const auto reader = open_built(pack);
  if (!reader) { return std::unexpected(reader.error()); }
  IdCounts counts;
  auto counted = each_sorted_id(*reader, [&](const storage::packs::Rows<storage::packs::Id>& block, IdForm /*form*/) {
    result_.rows += block.rows.size();
    for (const storage::packs::Id& id : block.rows) {
      if (!rules_->keeps(id)) { continue; }
      ++counts.kept;
      counts.kept_others += id.kind == IdKind::event ? 0 : 1;
      counts.loose_keys += id.kind == IdKind::batch_key && rules_->is_loose_key(id) ? 1 : 0;
    }
  });
  if (counted) {
    counted = each_id_slice(*reader, [&](const storage::packs::IdSlice& slice) -> std::expected<void, storage::Error> {
      const auto kept = count_kept(*reader, slice);
      if (!kept) { return std::unexpected(kept.error()); }
      counts.kept += *kept;
      return {};
    });
  }
  if (!counted) { return failed_in(pack.file, std::move(counted.error())); }
  return counts;
}

/// The ids of a topic go in the order of the log.
std::expected<std::uint64_t, storage::Error> PackSurvey::count_kept(const storage::packs::PackReader& pack,
                                                                    const storage::packs::IdSlice& slice) {
  const auto keeps = [this, &slice](raft::Index index, Offset offset, std::uint64_t time_ms) {
    return rules_->keeps({.topic = slice.topic, .log_index = index, .offset = offset, .time_ms = time_ms});
  };
  ++result_.rows;
  if (keeps(slice.first_index, slice.first_offset, slice.first_time_ms)) { return slice.count; }
  if (!keeps(slice.last_index, slice.last_offset, slice.last_time_ms)) { return 0; }
  result_.rows += kRowsToOpen;
  const auto block = pack.id_block(slice);
  if (!block) { return std::unexpected(block.error()); }
  const auto ids = ids_in(block->rows, slice);
  if (!ids) { return std::unexpected(ids.error()); }
  const auto kept =
      std::ranges::partition_point(*ids, [this](const storage::packs::Id& id) { return !rules_->keeps(id); });
  return static_cast<std::uint64_t>(ids->end() - kept);
}

std::span<const Position> PackSurvey::removed_in(std::size_t first, std::size_t count) const {
  return {std::ranges::upper_bound(removed_, rows_[first].after),
          std::ranges::upper_bound(removed_, rows_[first + count - 1].last_position)};
}

std::size_t PackSurvey::merge_length(std::size_t first) const {
  std::size_t length = remains_[first].is_worth_rewriting ? 1 : 0;
  std::uint64_t total = 0;
  std::uint64_t largest = 0;
  std::size_t packs = 0;
  const std::size_t end = limits_.merges ? std::min(remains_.size(), first + kChangedMax) : first;
  for (std::size_t last = first; last < end; ++last) {
    if (remains_[last].is_empty) { continue; }
    total += remains_[last].weight;
    largest = std::max(largest, remains_[last].weight);
    if (total > limits_.pack_bytes) { break; }
    ++packs;
    if (packs >= kJoinedMin && 2 * largest <= total) { length = last - first + 1; }
  }
  return length;
}

void PackSurvey::decide() {
  std::multimap<std::uint64_t, wire::PackEntry, std::greater<>> merges;  // by what they free on a full disk
  const auto change = [this](wire::PackAction action, std::size_t first, std::size_t count) {
    return wire::PackEntry{
        .action = action, .first = rows_[first].first_index, .last = rows_[first + count - 1].last_index};
  };
  for (std::size_t first = 0; first < count_;) {
    const auto goes = [first](const Remains& remains) { return first == 0 ? remains.has_only_keys : remains.is_empty; };
    const auto from = remains_.begin() + static_cast<std::ptrdiff_t>(first);
    auto dropped = static_cast<std::size_t>(std::find_if_not(from, remains_.end(), goes) - from);
    // Without any pack, apply takes the floors for where the log begins. They may lie in holes.
    if (dropped > 0 && first + dropped == rows_.size() && rules_->has_holes()) {
      --dropped;
      const PackRow& newest = rows_.back();
      result_.waits_for_cut = newest.last_position > newest.after || shelf_->packs.find(newest.number) != nullptr;
    }
    const std::size_t merged = dropped > 0 ? 0 : merge_length(first);
    for (std::size_t done = 0; done < dropped; done += kChangedMax) {
      result_.changes.push_back(change(wire::PackAction::drop, first + done, std::min(dropped - done, kChangedMax)));
    }
    if (merged > 0) {
      std::uint64_t gone = 0;
      for (const Remains& each : std::span(remains_).subspan(first, merged)) { gone += each.gone; }
      const std::span<const Position> removed = removed_in(first, merged);
      wire::PackEntry merge = change(wire::PackAction::merge, first, merged);
      merge.compaction.events = wire::PositionSet(std::vector(removed.begin(), removed.end()));
      merges.emplace(rewrite_ == Rewrite::eighth_gone ? gone : 0, std::move(merge));
    }
    first += std::max<std::size_t>(dropped + merged, 1);
  }
  // Drops need no room on the disk, and make some. Leadership moves while disks are full, and each leader begins anew.
  for (const auto& [gone, merge] : merges) { result_.changes.push_back(merge); }
}

}  // namespace weir::broker
