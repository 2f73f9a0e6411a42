#include "broker/core/history/erase/envelope_sweep.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

/// An envelope that keeps unused ones on the disks moves after this time, or after a quarter of `pack.erase_within`.
/// Half of that setting passes before an erasure begins.
constexpr std::uint64_t kMoveAfterMsMax = std::uint64_t{6} * 3'600'000;
constexpr std::uint64_t kMovesPerErasure = 4;
/// An unused envelope stays for one or two of these shares of that time, 5 to 10 minutes by default: below
/// Level::dedup_rule the key of a batch goes with its envelopes, and a retry may come after a short delay has passed.
constexpr std::uint64_t kRisesPerMove = 72;
/// Every record of a transaction leaves an unused envelope. So one that stays open moves sooner if it keeps this much.
constexpr std::uint64_t kUnusedStagedBytes = std::uint64_t{64} << 20U;
/// Most transactions have ended by then.
constexpr std::uint64_t kMoveStagedAfterMs = 10'000;

}  // namespace

EnvelopeSweep::EnvelopeSweep(std::string_view topic, const PackLimits& limits, const LocalState& state,
                             const Clock& clock)
    : topic_(topic),
      state_(state),
      clock_(clock),
      move_after_ms_(std::min(limits.erase_within_ms / kMovesPerErasure, kMoveAfterMsMax)) {}

void EnvelopeSweep::reset() {
  current_.reset();
  last_.reset();
}

std::optional<EnvelopeSweep::Envelopes> EnvelopeSweep::envelopes() const {
  const auto topic = state_.topics().find(topic_);
  if (!topic) { return std::nullopt; }
  const Offset next = state_.events().next_offset(*topic);
  Envelopes all{.first = state_.topics()[*topic].first_offset, .first_waiting = next, .next = next};
  if (topic_ == kScheduleTopic) {
    const Schedule& schedule = state_.schedule();
    if (!schedule.rows().empty()) { all.first_waiting = schedule.rows().begin()->second.offset; }
    all.waiting = schedule.size();
  } else if (const StagedBatches& staged = state_.tables().staged_batches; !staged.rows().empty()) {
    const std::uint64_t used = staged.index().bytes;
    all.first_waiting = staged.rows().begin()->second.offset;
    all.waiting = staged.rows().size();
    all.is_mostly_unused = state_.topics()[*topic].bytes > used + std::max(used, kUnusedStagedBytes);
  }
  all.has_unused = next - all.first > all.waiting;
  return all;
}

Offset EnvelopeSweep::keep_from() {
  const auto all = state_.is_applying() ? std::nullopt : envelopes();
  if (all && clock_.steady_us() >= next_rise_us_) {
    next_rise_us_ = clock_.steady_us() + (topic_ == kScheduleTopic ? move_after_ms_ * 1000 / kRisesPerMove : 0);
    is_floor_held_ = all->first < keep_from_;
    keep_from_ = std::max(keep_from_, std::exchange(next_keep_from_, all->first_waiting));
  }
  if (all && current_) { keep_from_ = all->first_waiting; }
  return keep_from_;
}

EnvelopeSweep::Moves EnvelopeSweep::moves(std::uint64_t now_ms) const {
  const auto all = envelopes();
  if (!all || !all->has_unused) { return {}; }
  // The floor usually removes those before the first that waits. If they counted, each move would call for the next.
  const bool holds_unused = is_floor_held_ || all->next - all->first_waiting > all->waiting;
  const std::uint64_t after_ms = all->is_mostly_unused ? std::min(move_after_ms_, kMoveStagedAfterMs) : move_after_ms_;
  return {.before = current_ ? current_->to : Offset{},
          .before_ms = holds_unused ? now_ms - std::min(now_ms, after_ms) : 0};
}

std::optional<raft::Index> EnvelopeSweep::erase_to(raft::Index index) {
  if (state_.applied_index() < index || state_.is_applying()) { return std::nullopt; }
  const auto all = envelopes();
  if (!all) { return index; }
  if (!current_ && (!last_ || last_->begun < index)) {
    current_ = Sweep{.begun = state_.applied_index(), .to = all->next};
  }
  if (current_ && (all->first >= current_->to || !all->has_unused)) {
    last_ = std::exchange(current_, std::nullopt);
    last_->ended = state_.applied_index();
  }
  return last_ && last_->begun >= index ? std::optional(last_->ended) : std::nullopt;
}

}  // namespace weir::broker
