#include "broker/core/members/stale_watch.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

constexpr std::uint32_t kProbeEveryMs = 500;
/// Further marks replace the last one, which only makes the lag look longer.
constexpr std::size_t kMarksMax = 1024;
/// A member that makes progress may be behind by this many times the threshold.
constexpr std::uint64_t kLagFactor = 3;

}  // namespace

void StaleWatch::pass(std::uint32_t ms, raft::Index applied) {
  now_ms_ += ms;
  if (std::exchange(applied_, applied) < applied) { moved(); }
  for (; !marks_.empty() && marks_.front().index <= applied; marks_.pop_front()) {
    current_ms_ = std::max(current_ms_, marks_.front().asked_ms);
  }
  staleness_ = judge();
}

Staleness StaleWatch::judge() const {
  if (stale_after_ms_ == 0 || lag_ms() < stale_after_ms_) { return Staleness::none; }
  if (now_ms_ - moved_ms_ >= stale_after_ms_) { return Staleness::stale; }
  const bool lags = staleness_ != Staleness::none || lag_ms() >= kLagFactor * stale_after_ms_;
  return lags ? Staleness::lagging : Staleness::none;
}

bool StaleWatch::take_probe() {
  const std::uint32_t every_ms = stale_after_ms_ == 0 ? kProbeEveryMs : std::min(kProbeEveryMs, stale_after_ms_ / 4);
  if (now_ms_ - probed_ms_ < every_ms) { return false; }
  probed_ms_ = now_ms_;
  return true;
}

void StaleWatch::confirmed(std::uint64_t asked_ms, raft::Index index) {
  if (!marks_.empty() && asked_ms <= marks_.back().asked_ms) { return; }
  if (!marks_.empty() && (marks_.back().index == index || marks_.size() == kMarksMax)) { marks_.pop_back(); }
  marks_.push_back({.asked_ms = asked_ms, .index = index});
}

}  // namespace weir::broker
