#include "broker/core/history/checkpoints/log_trimming.hpp"

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "raft/check.hpp"

namespace weir::broker {
namespace {

/// What packs have replaced is worth a checkpoint and a new file if it has this size, and has waited this long.
constexpr std::uint64_t kPackedBytesToFree = std::uint64_t{1} << 20U;
constexpr std::uint64_t kPackedWaitUs = 1'000'000;
/// A log that grows by this much in that time gets its next checkpoint and its next file soon enough.
constexpr std::uint64_t kBusyLogBytes = std::uint64_t{4} << 20U;

/// Whether such a command may have removed something from the log.
[[nodiscard]] bool frees(raft::Command command) {
  return command == raft::Command::retain || command == raft::Command::topic || command == raft::Command::group ||
         command == raft::Command::token || command == raft::Command::pack;
}

}  // namespace

/// The store has all packs of the shelf. So its files have, up to each number, as many more as are not needed, and a
/// bisection finds the next of those.
std::vector<storage::PackFilePtr> packs_beyond(const storage::PackStore& store, const StateNeeds& needs) {
  const BuiltPacks& needed = needs.shelf->packs;
  const storage::PackFileMap files = store.files();
  std::vector<storage::PackFilePtr> beyond;
  for (std::size_t found = 0;; ++found) {
    const auto is_passed = [&](std::size_t place) {
      return place < found + needed.count_below(files[place]->number() + 1);
    };
    const auto places = std::views::iota(std::size_t{0}, files.size());
    const auto place = std::ranges::partition_point(places, is_passed);
    if (place == places.end() || files[*place]->number() > needs.built_to) { return beyond; }
    if (needed.find(files[*place]->number()) == nullptr) { beyond.push_back(files[*place]); }
  }
}

LogTrimming::LogTrimming(const Self& self, const LocalState& state, Checkpoints& checkpoints, Replica& replica,
                         Disk& disk, const Clock& clock, Life& life)
    : self_(self),
      checkpoints_(checkpoints),
      replica_(replica),
      disk_(disk),
      clock_(clock),
      life_(life),
      state_(state) {}

void LogTrimming::applied(const DecodedEntry& entry) {
  // What was removed before this start may still be on disk.
  const bool is_mark = entry.pack() != nullptr && entry.pack()->action == wire::PackAction::mark;
  if ((frees(entry.command) && !is_mark) || freed_index_ == raft::Index{}) { freed_index_ = entry.index; }
}

/// What the newest checkpoint covers may go. It leaves the disk once nothing refers to it. Raft stops offering it to
/// followers, because so many entries would take a follower longer than a snapshot.
void LogTrimming::trim() {
  const raft::Index newest = checkpoints_.newest();
  if (!replica_.has_begun() || life_.has_failed() || newest == raft::Index{}) { return; }
  // Raft must offer the entries behind the newest snapshot that can be sent. Otherwise a follower that has received
  // this snapshot would receive it again.
  const std::uint64_t kept = std::min(self_.config().log_entries_kept, newest.value);
  const raft::Index offered_behind = std::min(raft::Index{newest.value - kept}, disk_.snapshot_index());
  replica_.compact(std::max(not_offered(), offered_behind));
  trimmed_for_ = disk_.snapshot_index();
  const StateNeeds* const needs = checkpoints_.needs(trimmed_for_);
  if (needs == nullptr) { return; }
  checkpoints_.forget_old_needs();
  remove_packs(*needs);
  const raft::Index needed = first_to_keep(*needs);
  kept_from_ = needed;
  if (needed <= disk_.first_index()) { return; }
  WEIR_CHECK(needed <= state_.first_needed() && needed <= trimmed_for_.next(), needed, state_.first_needed(),
             trimmed_for_);
  if (dropping_) {
    has_more_to_drop_ = true;
  } else {
    dropping_ = true;
    disk_.drop_before(needed,
                      writes_.guard([this](const std::expected<void, storage::Error>& result) { dropped(result); }));
  }
}

std::shared_ptr<const raft::Index> LogTrimming::hold() {
  return holds_.hold(disk_.snapshot_index().next());
}

std::shared_ptr<const raft::Index> LogTrimming::hold_for_download() {
  return holds_.hold_for_download(disk_.snapshot_index().next(), clock_.steady_us());
}

bool LogTrimming::serves_download() const {
  return holds_.has_moving_download(clock_.steady_us()) && has_room_for_holds();
}

/// Holds give way while there is still room for another file, so that no publisher is refused for their sake.
bool LogTrimming::has_room_for_holds() const {
  return disk_.space(self_.config().packs.segment_bytes) == storage::DiskSpace::enough;
}

void LogTrimming::tick() {
  check_holds();
  free_packed();
  is_space_wanted_ = false;
}

void LogTrimming::check_holds() {
  const StateNeeds* const needs = checkpoints_.needs(disk_.snapshot_index());
  if (needs != nullptr && first_to_keep(*needs) > kept_from_) { trim(); }
}

raft::Index LogTrimming::first_to_keep(const StateNeeds& needs) {
  holds_.follow(replica_.raft().progress(), {.first = disk_.first_index(), .needed = needs.first_index},
                clock_.steady_us());
  if (!has_room_for_holds()) { holds_.break_before(needs.first_index); }
  return std::min(needs.first_index, holds_.first_held().value_or(needs.first_index));
}

void LogTrimming::dropped(const std::expected<void, storage::Error>& result) {
  dropping_ = false;
  if (!result) {
    life_.fail(result.error());
    return;
  }
  if (!life_.has_failed()) { replica_.compact(not_offered()); }
  if (std::exchange(has_more_to_drop_, false)) { trim(); }
}

raft::Index LogTrimming::not_offered() const {
  return std::max(disk_.first_index().prev(), disk_.hollow_to());
}

void LogTrimming::remove_packs(const StateNeeds& needs) {
  const auto store = disk_.packs();
  if (store == nullptr) { return; }
  std::vector<std::uint64_t> numbers;
  for (const storage::PackFilePtr& file : packs_beyond(*store, needs)) { numbers.push_back(file->number()); }
  for (const std::uint64_t number : numbers) { check_is_unused(number); }
  if (!numbers.empty()) { store->remove(numbers); }
}

/// A start begins with the newest checkpoint, and a follower with the one that can be sent.
void LogTrimming::check_is_unused(std::uint64_t pack) const {
  WEIR_CHECK(state_.shelf()->packs.find(pack) == nullptr && state_.local_packs().job(pack) == nullptr, pack);
  for (const raft::Index checkpoint : {trimmed_for_, checkpoints_.newest()}) {
    const StateNeeds* const needs = checkpoints_.needs(checkpoint);
    WEIR_CHECK(needs == nullptr || needs->shelf->packs.find(pack) == nullptr, pack, checkpoint);
  }
}

std::uint64_t LogTrimming::bytes_beyond(const StateNeeds& needs) const {
  std::uint64_t bytes = 0;
  for (const storage::LogFile& file : disk_.log_files()) { bytes += file.end <= needs.first_index ? file.bytes : 0; }
  // However small its file is, a pack that was evicted must leave the snapshot before its object is deleted.
  const std::uint64_t least = disk_.bucket() == nullptr ? 0 : kPackedBytesToFree;
  for (const storage::PackFilePtr& file : packs_beyond(*disk_.packs(), needs)) {
    bytes += std::max(file->size(), least);
  }
  return bytes;
}

/// Such files stay for the deltas of ids that outlive their events, and go when those ids were written again.
std::optional<raft::Index> LogTrimming::end_of_packed_files(const StateNeeds& needs) const {
  std::uint64_t bytes = 0;
  raft::Index end;
  for (const storage::LogFile& file : disk_.log_files()) {
    if (file.end <= needs.first_index || file.end > state_.first_needed()) { continue; }
    bytes += file.bytes;
    end = file.end;
  }
  const std::uint64_t worth = std::max(self_.config().packs.idle_log_bytes(), state_.ids().forever().bytes() / 2);
  return bytes >= worth ? std::optional(end) : std::nullopt;
}

/// Files go when the checkpoint that can be sent does not need them. That takes a checkpoint, and then a new file.
void LogTrimming::free_packed() {
  if (rolling_ || dropping_ || state_.packs().packed_to() == raft::Index{}) { return; }
  // A file that has filled up makes a checkpoint sendable, and no other checkpoint need follow.
  if (trimmed_for_ != disk_.snapshot_index()) { trim(); }
  const std::uint64_t now_us = clock_.steady_us();
  const bool has_room = !is_space_wanted_ && disk_.space(0) == storage::DiskSpace::enough;
  if (has_room && now_us < look_at_us_) { return; }
  look_at_us_ = now_us + kPackedWaitUs;
  const std::uint64_t log_bytes = disk_.log_bytes();
  if (log_bytes >= std::exchange(log_bytes_seen_, log_bytes) + kBusyLogBytes && has_room) { return; }
  const StateNeeds wanted = state_.needs();
  shelf_seen_ = state_.shelf();
  const StateNeeds* const saved = checkpoints_.needs(checkpoints_.newest());
  const StateNeeds* const sent = checkpoints_.needs(disk_.snapshot_index());
  const auto has_all = [&](const StateNeeds* needs) {
    return needs != nullptr && needs->shelf->has_packs_of(*wanted.shelf) && (has_room || !end_of_packed_files(*needs));
  };
  const std::uint64_t bytes_min = has_room ? kPackedBytesToFree : 1;
  const bool has_waited = std::exchange(has_packed_to_free_, !has_all(sent) && bytes_beyond(wanted) >= bytes_min);
  if (has_packed_to_free_ && !has_waited) { return; }
  if (has_packed_to_free_ && saved != nullptr && saved != sent &&
      (has_all(saved) || bytes_beyond(*saved) >= bytes_min)) {
    roll();
  } else if (!has_all(saved) && !checkpoints_.is_saving()) {
    checkpoints_.hasten();  // without it, a start would also load the rows and ids of what is packed
    const auto end = has_room || saved == nullptr ? std::nullopt : end_of_packed_files(*saved);
    if (end) { checkpoints_.release_deltas_before(*end); }
  }
}

void LogTrimming::end_file() {
  if (!rolling_) { roll(); }
}

bool LogTrimming::advance_snapshot(const Suffices& suffices) {
  const auto has = [&](raft::Index checkpoint) {
    const StateNeeds* const needs = checkpoints_.needs(checkpoint);
    return needs != nullptr && suffices(checkpoint, *needs);
  };
  if (const raft::Index sendable = disk_.snapshot_index(); has(sendable)) {
    if (!serves_download()) { holds_.break_before(checkpoints_.needs(sendable)->first_index); }
    trim();
    return true;
  }
  const bool is_saved = has(checkpoints_.newest());
  if (is_saved) { end_file(); }
  return is_saved;
}

void LogTrimming::free_pack(std::uint64_t number) {
  const auto does_without = [number](raft::Index /*checkpoint*/, const StateNeeds& needs) {
    return needs.built_to >= number && needs.shelf->packs.find(number) == nullptr;
  };
  if (does_without({}, state_.needs()) && !advance_snapshot(does_without) && !checkpoints_.is_saving()) {
    checkpoints_.hasten();
  }
}

void LogTrimming::roll() {
  rolling_ = true;
  disk_.roll(writes_.guard([this](const std::expected<void, storage::Error>& result) { rolled(result); }));
}

/// A file is removed only if the newest checkpoint covers it and it is not the file in use. Without new events, neither
/// a checkpoint nor a new file would come by itself.
void LogTrimming::free_space() {
  is_space_wanted_ = true;
  free_idle_log();
  const raft::Index sendable = disk_.snapshot_index();
  if (rolling_ || sendable >= freed_index_) { return; }
  if (checkpoints_.newest() >= freed_index_) {
    roll();
  } else if (give_back_.is_over(clock_.steady_us())) {
    give_back_.fail(clock_.steady_us());
    checkpoints_.hasten();
  }
}

/// Behind a pack, entries are needed until they are cut, whatever they hold. The end of a file is known only here.
void LogTrimming::free_idle_log() {
  const std::uint64_t worth = self_.config().packs.idle_log_bytes();
  const std::uint64_t log_bytes = disk_.log_bytes();
  log_bytes_low_ = std::min(log_bytes_low_, log_bytes);
  if (log_bytes - log_bytes_low_ >= worth) {
    log_bytes_low_ = log_bytes;
    freed_index_ = state_.applied_index();
    give_back_.reset();
  }
  std::uint64_t unpacked = 0;
  for (const storage::LogFile& file : disk_.log_files()) {
    unpacked += file.end > state_.first_needed() ? file.bytes : 0;
    if (unpacked >= worth) { cut_wanted_to_ = file.end.prev(); }
  }
}

raft::Index LogTrimming::needs_cut_to() const {
  return cut_wanted_to_ >= state_.first_uncut() ? cut_wanted_to_ : raft::Index{};
}

void LogTrimming::rolled(const std::expected<void, storage::Error>& result) {
  rolling_ = false;
  if (!result && result.error().code != storage::Errc::disk_full) {
    life_.fail(result.error());
  } else {
    trim();
  }
}

}  // namespace weir::broker
