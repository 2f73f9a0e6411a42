#include "storage/checkpoints/snapshots.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "raft/check.hpp"
#include "storage/thread_start.hpp"

namespace weir::storage {
namespace {

/// How many snapshots can be sent at the same time: one for each follower that needs one and for each backup, and a few
/// more.
constexpr std::size_t kSendingMax = 6;
/// On a full disk, a snapshot whose reader has paused for so long gives up the files that were dropped.
constexpr std::chrono::seconds kIdleOnFullDisk{1};

}  // namespace

std::expected<void, Error> Snapshots::save(const Checkpoint& checkpoint) {
  forget_unused();
  const std::scoped_lock lock(saving_mutex_);
  const auto checkpoints = files_.checkpoints();
  auto saved = checkpoints->save(checkpoint);
  if (!saved && saved.error().code == Errc::disk_full) {
    const SegmentFiles::ReserveUse use(files_.segment_files());
    saved = checkpoints->save(checkpoint);
  }
  if (!saved) { return saved; }
  files_.segment_files()->checkpoint_took(checkpoints->records().back().file_bytes);
  files_.forget_checkpoints();
  strip_states();  // on a full disk too, where each step of freeing space takes a checkpoint
  return saved;
}

// The files of a snapshot that is being sent must not change. The lock keeps another from beginning meanwhile.
void Snapshots::strip_states() {
  const std::scoped_lock lock(sending_mutex_);
  raft::Index being_sent;
  for (const Sending& each : sending_) { being_sent = std::max(being_sent, each.source->snapshot().index); }
  files_.checkpoints()->strip_states(being_sent, first_index_of(files_.segments()->back()));
}

std::expected<SnapshotData, Error> Snapshots::read(std::uint64_t number, std::uint64_t offset, std::size_t bytes_max) {
  const std::scoped_lock lock(sending_mutex_);
  const auto with_number = [this](std::uint64_t wanted) {
    return std::ranges::find(sending_, wanted, [](const Sending& each) { return each.source->snapshot().number; });
  };
  auto found = with_number(number);
  // Its reader has no use for another.
  if (number == begun_ && found == sending_.end()) { return SnapshotData{}; }
  // The pack that was dropped may be the damaged one for which this snapshot was refused.
  const auto is_outdated = [&](const SnapshotSource& source) {
    return number != begun_ && (offset == 0 || source.has_bad_pack()) && source.has_dropped_pack();
  };
  if (found == sending_.end() || offset > found->source->snapshot().size || is_outdated(*found->source)) {
    auto made = SnapshotSource::make(files_, incarnation_);
    if (!made) { return std::unexpected(std::move(made.error())); }
    if (*made == nullptr) { return SnapshotData{}; }
    if ((*made)->snapshot().number != number || offset > (*made)->snapshot().size) { offset = 0; }
    found = with_number((*made)->snapshot().number);
    if (found == sending_.end()) {
      if (sending_.size() == kSendingMax) { sending_.erase(sending_.begin()); }
      sending_.push_back({*std::move(made), {}});
      found = std::prev(sending_.end());
    }
  }
  found->last_used = std::chrono::steady_clock::now();
  auto data = found->source->read(offset, bytes_max);
  if (!data) { return std::unexpected(std::move(data.error())); }
  return SnapshotData{.snapshot = found->source->snapshot(), .offset = offset, .data = *std::move(data)};
}

std::expected<raft::Snapshot, Error> Snapshots::begin(std::span<const std::uint64_t> packs) {
  end();
  const std::scoped_lock lock(sending_mutex_);
  // Even with all packs it has a number of its own, so that end() takes no snapshot from a follower.
  auto made = SnapshotSource::make(files_, ~incarnation_, packs);
  if (!made) { return std::unexpected(std::move(made.error())); }
  if (*made == nullptr) { return raft::Snapshot{}; }
  raft::Snapshot snapshot = (*made)->snapshot();
  begun_ = snapshot.number;
  if (sending_.size() == kSendingMax) { sending_.erase(sending_.begin()); }
  sending_.push_back({*std::move(made), std::chrono::steady_clock::now()});
  return snapshot;
}

void Snapshots::end() {
  const std::scoped_lock lock(sending_mutex_);
  std::erase_if(sending_, [this](const Sending& each) { return each.source->snapshot().number == begun_; });
}

void Snapshots::forget_unused() {
  const std::unique_lock lock(sending_mutex_, std::try_to_lock);
  if (!lock) { return; }
  const auto now = std::chrono::steady_clock::now();
  const bool is_full = files_.segment_files()->space(0) != DiskSpace::enough;
  std::erase_if(sending_, [&](const Sending& each) {
    const auto unused = now - each.last_used;
    return unused >= idle_ || (is_full && unused >= kIdleOnFullDisk && each.source->has_dropped_file());
  });
}

bool Snapshots::release_dropped() {
  const std::unique_lock lock(sending_mutex_, std::try_to_lock);
  if (!lock) { return false; }
  std::erase_if(sending_, [](const Sending& each) { return each.source->has_dropped_file(); });
  return true;
}

// A whole snapshot may be about to be installed, unless the node has applied and saved all that it covers.
bool Snapshots::release_received() {
  if (!inbox_) { return true; }
  const std::vector<CheckpointRecord> saved = files_.checkpoints()->records();
  const bool is_outdated = !saved.empty() && inbox_->snapshot().index <= saved.back().index;
  const bool is_abandoned = !inbox_->whole() && std::chrono::steady_clock::now() - last_received_ >= idle_;
  if (is_outdated || is_abandoned) { inbox_.reset(); }
  return !inbox_;
}

bool Snapshots::erase_old_states() {
  if (is_erasing_) { return false; }
  if (files_.checkpoints()->with_old_state(first_index_of(files_.segments()->back())).empty()) { return true; }
  is_erasing_ = true;
  eraser_ = std::jthread([this](const std::stop_token& stop) {
    begin_thread("weir-erase");
    while (!stop.stop_requested() && strip_oldest_state()) {}
    is_erasing_ = false;
  });
  return false;
}

bool Snapshots::strip_oldest_state() {
  const std::scoped_lock saving(saving_mutex_);
  const std::scoped_lock sending(sending_mutex_);
  const auto checkpoints = files_.checkpoints();
  const std::vector<CheckpointRecord> old = checkpoints->with_old_state(first_index_of(files_.segments()->back()));
  if (old.empty()) { return false; }
  std::erase_if(sending_, [&](const Sending& each) { return each.source->snapshot().index >= old.front().index; });
  const auto stripped = checkpoints->strip_state(old.front());
  if (stripped || stripped.error().code != Errc::disk_full) { return stripped.has_value(); }
  const SegmentFiles::ReserveUse use(files_.segment_files());
  return checkpoints->strip_state(old.front()).has_value();
}

std::expected<PieceAnswer, Error> Snapshots::receive(const raft::SnapshotPiece& piece) {
  last_received_ = std::chrono::steady_clock::now();
  if (piece.offset == 0) {
    inbox_.reset();
    auto inbox = SnapshotInbox::begin(folder_, piece.snapshot);
    if (!inbox) { return std::unexpected(std::move(inbox.error())); }
    inbox_ = std::make_unique<SnapshotInbox>(*std::move(inbox));
  }
  if (!inbox_) { return PieceAnswer::refused; }
  auto answer = inbox_->take(piece);
  // An install cannot be retried.
  if (answer && *answer == PieceAnswer::whole && !files_.segment_files()->has_room_to_install()) {
    answer = std::unexpected(Error{Errc::disk_full, "the disk has no room to install it"});
  }
  if (answer && *answer != PieceAnswer::refused) { return answer; }
  inbox_.reset();
  // The first error is the cause. What cannot be removed now goes when the next snapshot begins.
  if (auto removed = folder_.remove_other_generations(); !removed && answer) {
    return std::unexpected(std::move(removed.error()));
  }
  return answer;
}

std::unique_ptr<SnapshotInbox> Snapshots::take_received(const raft::Snapshot& snapshot) {
  WEIR_CHECK(inbox_ && inbox_->whole() && inbox_->snapshot() == snapshot, snapshot.index);
  return std::exchange(inbox_, nullptr);
}

GenerationFiles Snapshots::switch_to(GenerationFiles next) {
  // Held until the files are switched, so that read() does not begin to send the old ones again.
  const std::scoped_lock lock(sending_mutex_);
  sending_.clear();
  return files_.switch_to(std::move(next));
}

}  // namespace weir::storage
