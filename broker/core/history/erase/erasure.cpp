#include "broker/core/history/erase/erasure.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/core/tasks/lane.hpp"
#include "raft/check.hpp"

namespace weir::broker {
namespace {

/// More than the last steps of an erasure usually take. If they are stuck, backups must still be possible.
constexpr std::uint64_t kNoBackupsUs = 30'000'000;

/// A merge that an erasure has ordered may have given way to a later one before this node has built it.
[[nodiscard]] bool waits_for_merge_of_older(const LocalState& state, raft::Index entry) {
  const BuiltPacks& packs = state.shelf()->packs;
  for (const PackJob& job : state.local_packs().jobs()) {
    for (std::size_t place = packs.first_with(&PackRow::first_index, job.row.first_index);
         place < packs.size() && packs[place].row.last_index <= job.row.last_index; ++place) {
      if (packs[place].row.number < entry.value) { return true; }
    }
  }
  return false;
}

}  // namespace

Erasure::Erasure(const PackLimits& limits, const LocalState& state, Checkpoints& checkpoints, LogTrimming& trimming,
                 Disk& disk, const Clock& clock, Life& life)
    : allowed_ms_(limits.erase_within_ms / 2),
      state_(state),
      checkpoints_(checkpoints),
      trimming_(trimming),
      disk_(disk),
      clock_(clock),
      life_(life) {}

void Erasure::reset() {
  round_.reset();
  erased_to_ = {};
  needs_cut_to_ = {};
  waits_for_disk_ = false;
}

void Erasure::tick() {
  const PackTable& table = state_.packs();
  if (waits_for_disk_ || table.erase_to() <= erased_to_ || disk_.packs() == nullptr) { return; }
  if (!round_) {
    round_ = Round{.erase_to = table.erase_to(), .entry = table.erase_entry(), .begun_us = clock_.steady_us()};
  }
  needs_cut_to_ = {};
  watch_backups();
  find_replaced_packs();
  const auto last = last_delta();
  if (!last) { return; }
  const auto log_from = disk_.first_index() > *last ? disk_.first_index() : end_of_file(*last);
  switch (next_step(*last, log_from)) {
    case Step::end_file:
      return trimming_.end_file();
    case Step::pack:
      needs_cut_to_ = log_from.value().prev();
      return;
    case Step::wait:
      return;
    case Step::drop_files:
      return drop_files(*last, log_from.value());
    case Step::finish:
      return finish(*last);
  }
}

/// A checkpoint goes with the file of its entry, and a file goes only when all of it is packed. Packing goes on during
/// a backup. Only the removal of files would cut that off.
Erasure::Step Erasure::next_step(raft::Index last_delta, std::optional<raft::Index> log_from) const {
  if (!log_from) { return Step::end_file; }
  if (state_.first_needed() < *log_from) { return Step::pack; }
  if (!round_->replaced || round_->waits_for_backup) { return Step::wait; }
  return uses_only_clean_files(last_delta) ? Step::finish : Step::drop_files;
}

bool Erasure::uses_only_clean_files(raft::Index last_delta) const {
  // The states of checkpoints before the ERASE entry have the reasons that it has erased.
  const bool is_snapshot_clean = disk_.snapshot_index() >= std::max(last_delta.next(), round_->entry);
  return disk_.first_index() > last_delta && is_snapshot_clean && !has_replaced_packs();
}

std::uint64_t Erasure::busy_ms() const {
  if (!round_) { return 0; }
  return ((clock_.steady_us() - round_->begun_us) / 1000) + (round_->is_late_for_backup ? allowed_ms_ : 0);
}

void Erasure::watch_backups() {
  Round& round = *round_;
  round.waits_for_backup = trimming_.serves_download();
  const bool is_late = round.waits_for_backup && (clock_.steady_us() - round.begun_us) / 1000 > allowed_ms_;
  if (is_late) { round.no_backups_until_us = clock_.steady_us() + kNoBackupsUs; }
  if (!std::exchange(round.is_late_for_backup, is_late) && is_late) {
    life_.notice(std::string(kErasureLateForBackup));
  }
}

/// Once that checkpoint is gone, the next one would be taken for it. So later checkpoints remember which it was.
std::optional<raft::Index> Erasure::last_delta() {
  if (checkpoints_.erasure().erase_to != round_->erase_to) {
    const std::vector<raft::Index> indexes = disk_.checkpoints();
    const auto first = std::ranges::lower_bound(indexes, round_->erase_to);
    if (first == indexes.end()) {
      checkpoints_.cover(round_->erase_to);
      return std::nullopt;
    }
    checkpoints_.note_erasure({.erase_to = round_->erase_to, .last_delta = *first});
  }
  return checkpoints_.erasure().last_delta;
}

std::optional<raft::Index> Erasure::end_of_file(raft::Index index) const {
  const std::vector<storage::LogFile> files = disk_.log_files();
  const auto file = std::ranges::upper_bound(files, index, {}, &storage::LogFile::end);
  return file == files.end() ? std::nullopt : std::optional(file->end);
}

/// A pack that is no longer wanted may still be on its way into the store. So this waits for its turn in that lane.
void Erasure::find_replaced_packs() {
  if (round_->replaced) { return; }
  if (state_.needs().built_to < round_->entry.value || waits_for_merge_of_older(state_, round_->entry)) { return; }
  waits_for_disk_ = true;
  in_lane(
      disk_, Lane::building, [] { return std::expected<void, storage::Error>(); },
      scope().guard([this](const std::expected<void, storage::Error>& /*result*/) {
        waits_for_disk_ = false;
        Round& round = *round_;
        round.replaced.emplace();
        for (const storage::PackFilePtr& file : packs_beyond(*disk_.packs(), state_.needs())) {
          if (file->number() < round.entry.value) { round.replaced->push_back(file->number()); }
        }
      }));
}

bool Erasure::has_replaced_packs() const {
  const auto store = disk_.packs();
  return std::ranges::any_of(*round_->replaced,
                             [&store](std::uint64_t number) { return store->find(number) != nullptr; });
}

void Erasure::drop_files(raft::Index last_delta, raft::Index log_from) {
  const auto suffices = [&](raft::Index checkpoint, const StateNeeds& needs) {
    const auto is_needed = [&needs](std::uint64_t number) { return needs.shelf->packs.find(number) != nullptr; };
    return checkpoint > last_delta && needs.first_index >= log_from && needs.built_to >= round_->entry.value &&
           std::ranges::none_of(*round_->replaced, is_needed);
  };
  if (!trimming_.advance_snapshot(suffices)) { checkpoints_.release_deltas_before(log_from); }
}

void Erasure::finish(raft::Index last_delta) {
  if (!std::exchange(round_->is_finishing, true)) { round_->no_backups_until_us = clock_.steady_us() + kNoBackupsUs; }
  waits_for_disk_ = true;
  disk_.erase_dropped(scope().guard([this, last_delta](const std::expected<bool, storage::Error>& erased) {
    waits_for_disk_ = false;
    if (erased && *erased) {
      WEIR_CHECK(last_delta >= round_->erase_to && round_->erase_to > erased_to_, last_delta, round_->erase_to);
      WEIR_CHECK(uses_only_clean_files(last_delta), last_delta, disk_.first_index(), disk_.snapshot_index());
      erased_to_ = std::exchange(round_, std::nullopt)->erase_to;
      life_.progress("what was removed up to log entry " + std::to_string(erased_to_.value) +
                     " is erased from this node's disk");
    } else if (!erased && erased.error().code != storage::Errc::disk_full) {
      life_.fail(erased.error());
    }
  }));
}

}  // namespace weir::broker
