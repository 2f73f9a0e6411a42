#include "broker/core/reading/read_barriers.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace weir::broker {
namespace {

/// A question or its answer may be lost, or only slow. It is repeated after two heartbeat intervals, and then after
/// twice as long each time, up to a limit.
constexpr std::uint64_t kAskAgainUs = 100'000;
constexpr std::uint64_t kAskAgainUsMax = 1'000'000;

}  // namespace

void ReadBarriers::add(std::uint64_t deadline_us, Done done) {
  Barrier barrier;
  barrier.deadline_us = deadline_us;
  barrier.done = std::move(done);
  deadline_us_ = barriers_.empty() ? deadline_us : std::min(deadline_us_, deadline_us);
  ask_at_us_ = 0;
  barriers_.emplace(++last_barrier_, std::move(barrier));
}

std::optional<raft::ReadContext> ReadBarriers::ask(std::uint64_t now_us) {
  if (now_us < ask_at_us_) { return std::nullopt; }
  bool any = false;
  ask_at_us_ = UINT64_MAX;
  for (auto& [number, barrier] : barriers_) {
    if (!barrier.index && now_us >= barrier.ask_at_us) {
      barrier.sequence = barrier.sequence == 0 ? last_sequence_ + 1 : barrier.sequence;
      barrier.pause_us = std::clamp(2 * barrier.pause_us, kAskAgainUs, kAskAgainUsMax);
      barrier.ask_at_us = now_us + barrier.pause_us;
      any = true;
    }
    if (!barrier.index) { ask_at_us_ = std::min(ask_at_us_, barrier.ask_at_us); }
  }
  if (!any) { return std::nullopt; }
  return raft::ReadContext{.node = self_, .boot_nonce = boot_nonce_, .sequence = ++last_sequence_};
}

void ReadBarriers::ask_anew() {
  ask_at_us_ = 0;
  for (auto& [number, barrier] : barriers_) { barrier.ask_at_us = barrier.pause_us = 0; }
}

void ReadBarriers::confirmed(const raft::ReadContext& context, raft::Index index) {
  for (auto& [number, barrier] : barriers_) {
    const bool asked = barrier.sequence != 0 && barrier.sequence <= context.sequence;
    if (!barrier.index && asked) {
      barrier.index = index;
      first_index_ = std::min(first_index_.value_or(index), index);
    }
  }
}

void ReadBarriers::settle(raft::Index applied, std::uint64_t now_us) {
  const bool any_reached = first_index_ && applied >= *first_index_;
  if (barriers_.empty() || (!any_reached && now_us < deadline_us_)) { return; }
  std::vector<std::pair<Done, bool>> answers;
  deadline_us_ = UINT64_MAX;
  first_index_.reset();
  for (auto place = barriers_.begin(); place != barriers_.end();) {
    Barrier& barrier = place->second;
    const bool reached = barrier.index && applied >= *barrier.index;
    if (reached || barrier.deadline_us <= now_us) {
      answers.emplace_back(std::move(barrier.done), reached);
      place = barriers_.erase(place);
      continue;
    }
    deadline_us_ = std::min(deadline_us_, barrier.deadline_us);
    if (barrier.index) { first_index_ = std::min(first_index_.value_or(*barrier.index), *barrier.index); }
    ++place;
  }
  for (auto& [done, reached] : answers) { done(reached); }
}

void ReadBarriers::abandon() {
  for (auto& [number, barrier] : std::exchange(barriers_, {})) { barrier.done(false); }
}

}  // namespace weir::broker
