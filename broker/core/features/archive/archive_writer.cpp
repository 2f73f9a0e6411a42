#include "broker/core/features/archive/archive_writer.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/features/archive/sweep.hpp"

namespace weir::broker {
namespace {

/// A state follows once the log behind the last one is this many times its size. That bounds what a restore replays.
constexpr std::uint64_t kLogPerState = 2;
/// Objects go by states, so there are so many within bucket.delete_after, if anything changes.
constexpr std::uint64_t kStatesPerDelay = 4;
/// Objects may be lost at any time, or may have been on their way during the last sweep.
constexpr std::uint64_t kSweepPauseMaxMs = std::uint64_t{60} * 60 * 1000;
/// A sweep lists all packs, so there are no more than this many within bucket.delete_after.
constexpr std::uint64_t kSweepsPerDelay = 24;

}  // namespace

void ArchiveWriter::poll() {
  if (has_other_history_) { return; }
  const bool is_down = node_.link.health().is_down();
  if (tail_ && node_.terms.may_upload()) {
    follow_tail();
    follow_distrusted();
    const bool may_begin = !is_down && pause_.is_over(node_.clock.steady_us()) && !node_.state.is_applying();
    if (upload_ && upload_->result()) {
      end_state();
    } else if (!upload_ && may_begin && is_state_due()) {
      begin_state();
    }
  }
  if (is_restorable()) { restorable_at_us_ = safe_at_us_; }
  if (!is_down) { check_if_due(); }
}

void ArchiveWriter::applied(std::size_t entry_bytes) {
  bytes_since_state_ += entry_bytes;
  if (tail_) { tail_->applied(entry_bytes); }
}

std::uint64_t ArchiveWriter::state_pause_ms(const BucketLimits& limits) {
  return std::max(limits.delete_after_ms / kStatesPerDelay, limits.tail_every_ms);
}

std::uint64_t ArchiveWriter::safe_age_ms() const {
  if (safe_index() >= node_.state.applied_index()) { return 0; }
  return (node_.clock.steady_us() - (is_restorable() ? safe_at_us_ : restorable_at_us_)) / 1000;
}

bool ArchiveWriter::is_restorable() const {
  return newest_ && newest_->key.state.index >= state_needed_at_ && distrusted_.empty() && is_audited();
}

// --- the audit

void ArchiveWriter::check_if_due() {
  if (check_ == Check::auditing || check_ == Check::sweeping || !check_pause_.is_over(node_.clock.steady_us())) {
    return;
  }
  if (!is_audited() || node_.now_ms() >= check_at_ms_) {
    audit();
  } else if (check_ == Check::sweep_due) {
    sweep();
  }
}

void ArchiveWriter::audit() {
  check_ = Check::auditing;
  check_at_ms_ = node_.now_ms() + kSweepPauseMaxMs;
  const Begun begun{.safe_index = safe_index_, .losses = node_.link.health().losses()};
  in_lane(
      node_.disk, Lane::transfers,
      [keys = node_.link.keys(), recorded = node_.state.packs().stored()](storage::ObjectStore& bucket) {
        return audit_bucket(bucket, keys, recorded);
      },
      scope_.guard([this, begun](const BucketResult<Audit>& found) {
        if (found) { return compare_history(begun, *found); }
        check_ = Check::waiting;
        check_at_ms_ = 0;
        check_pause_.fail(node_.clock.steady_us());
        node_.link.health().failed(BucketUse::reading, found.error());
      }));
}

/// The bucket has only committed entries. For one that the log no longer has, the bound must suffice.
void ArchiveWriter::compare_history(const Begun& begun, const Audit& found) {
  if (!node_.terms.may_have_uploaded(found.last)) { return stop_for_other_history(); }
  if (!found.last_entry || found.last_entry->index != found.last) { return audited(begun, found); }
  node_.read_entries(
      found.last, found.last, scope_,
      [this, begun, found, theirs = *found.last_entry](const BucketResult<std::vector<raft::Entry>>& own) {
        const bool differs = own && (own->front().term != theirs.term || own->front().checksum != theirs.checksum);
        differs ? stop_for_other_history() : audited(begun, found);
      });
}

void ArchiveWriter::stop_for_other_history() {
  has_other_history_ = true;
  upload_.reset();
  tail_.reset();
  newest_.reset();
}

void ArchiveWriter::audited(const Begun& begun, const Audit& found) {
  check_ = Check::sweep_due;
  check_pause_.reset();
  node_.terms.begin_uploads();
  audited_losses_ = begun.losses;
  for (const wire::PackCopy& copy : found.missing) {
    const StoredPack* const stored = node_.state.packs().stored().find(copy.pack);
    if (stored != nullptr && stored->copy.key == copy.key) {
      node_.link.bad_objects().suspect(copy.pack, copy.key, "the bucket does not list " + copy.key);
      distrust(copy.pack);
    } else {
      distrust_states_before(node_.state.applied_index());
    }
  }
  if (!tail_) { return take_over(found); }
  if (begun.safe_index <= (found.newest ? found.last : raft::Index{})) { return; }
  node_.life.notice("the bucket has lost objects that a restore needs; a new state is being stored");
  upload_.reset();
  newest_.reset();
  safe_index_ = {};
}

/// Continues where the last leader has stopped.
void ArchiveWriter::take_over(const Audit& found) {
  newest_ = found.newest;
  safe_index_ = newest_ ? found.last : raft::Index{};
  tail_.emplace(node_, newest_ ? found.last : node_.state.applied_index());
  // Otherwise leaders that change often would never store a state.
  const std::uint64_t entries = newest_ ? found.last - newest_->key.state.index : 0;
  const std::uint64_t in_log = node_.state.applied_index().next() - node_.disk.first_index();
  bytes_since_state_ += entries * (node_.disk.log_bytes() / std::max<std::uint64_t>(in_log, 1));
}

// --- states and tails

void ArchiveWriter::distrust(std::uint64_t pack) {
  const StoredPack* const stored = node_.state.packs().stored().find(pack);
  if (stored == nullptr) { return; }
  // The copy that was distrusted may have been replaced since follow_distrusted() last looked at it.
  const std::string before = std::exchange(distrusted_[pack], stored->copy.key);
  if (!before.empty() && before != stored->copy.key) { distrust_states_before(node_.state.applied_index()); }
}

/// Looks at one with each tick.
void ArchiveWriter::follow_distrusted() {
  if (distrusted_.empty()) { return; }
  auto next = distrusted_.upper_bound(looked_at_);
  if (next == distrusted_.end()) { next = distrusted_.begin(); }
  looked_at_ = next->first;
  const StoredPack* const stored = node_.state.packs().stored().find(next->first);
  const bool is_recorded = stored != nullptr && stored->copy.key == next->second;
  if (is_recorded && node_.link.bad_objects().is_suspected(next->first)) { return; }
  distrusted_.erase(next);
  if (!is_recorded) { distrust_states_before(node_.state.applied_index()); }
}

void ArchiveWriter::follow_tail() {
  if (tail_->has_lost_track()) { tail_.emplace(node_, node_.state.applied_index()); }
  tail_->poll();
  if (newest_ && tail_->after() <= safe_index_ && tail_->stored_to() >= safe_index_) {
    safe_index_ = tail_->stored_to();
    safe_at_us_ = std::max(safe_at_us_, tail_->complete_at_us().value_or(0));
  }
  if (safe_index_ >= node_.state.applied_index()) { safe_at_us_ = node_.clock.steady_us(); }
}

bool ArchiveWriter::is_state_due() const {
  if (!newest_ || tail_->after() > safe_index_ || node_.erasure.erased_to() > newest_->erased_to) { return true; }
  if (newest_->key.state.index < state_needed_at_) { return node_.state.applied_index() >= state_needed_at_; }
  const std::uint64_t pause_ms = state_pause_ms(node_.link.limits());
  return node_.state.applied_index() > newest_->key.state.index &&
         (node_.now_ms() >= newest_->key.finished_ms + pause_ms ||
          bytes_since_state_ >= std::max(kLogPerState * newest_->bytes, node_.self.config().packs.log_bytes));
}

/// No tail then has entries from both sides of the state, so all before it can be deleted.
void ArchiveWriter::begin_state() {
  auto head = node_.backup.head();
  if (!head) { return; }
  if (pause_.failures() == 0) { tail_->flush(); }
  upload_begun_us_ = node_.clock.steady_us();
  bytes_at_upload_ = bytes_since_state_;
  upload_.emplace(node_, *std::move(head));
}

void ArchiveWriter::end_state() {
  const BucketResult<StoredState> stored = *upload_->result();
  upload_.reset();
  if (!stored) {
    pause_.fail(node_.clock.steady_us());
    return node_.link.health().failed(BucketUse::state, stored.error());
  }
  node_.link.health().worked(BucketUse::state);
  // An attempt that was repeated has not ended the tail.
  if (pause_.failures() > 0 && !node_.state.is_applying()) { tail_->flush(); }
  pause_.reset();
  newest_ = *stored;
  bytes_since_state_ -= bytes_at_upload_;
  safe_index_ = std::max(safe_index_, stored->key.state.index);
  safe_at_us_ = std::max(safe_at_us_, upload_begun_us_);
  check_at_ms_ = std::min(check_at_ms_, stored->key.finished_ms + node_.link.limits().delete_after_ms);
}

// --- the sweep

void ArchiveWriter::sweep() {
  const std::uint64_t delay_ms = node_.link.limits().delete_after_ms;
  const std::uint64_t now_ms = node_.now_ms();
  const std::uint64_t age_ms = age_in_log_time(delay_ms, node_.log_time.leaps());
  check_ = Check::sweeping;
  in_lane(node_.disk, Lane::transfers,
          Sweep(node_.link.keys(), now_ms - std::min(now_ms, age_ms), node_.state.packs().stored()),
          scope_.guard([this, delay_ms, now_ms](const BucketResult<Swept>& swept) {
            check_ = swept ? Check::waiting : Check::sweep_due;
            if (!swept) {
              check_pause_.fail(node_.clock.steady_us());
              return node_.link.health().failed(BucketUse::deleting, swept.error());
            }
            node_.link.health().worked(BucketUse::deleting);
            check_pause_.reset();
            ++node_.counts.sweeps;
            node_.counts.deleted_objects += swept->deleted;
            if (!swept->next_base_ms) { return; }
            const std::uint64_t earliest_ms = now_ms + (delay_ms / kSweepsPerDelay);
            check_at_ms_ = std::min(check_at_ms_, std::max(*swept->next_base_ms + delay_ms, earliest_ms));
          }));
}

}  // namespace weir::broker
