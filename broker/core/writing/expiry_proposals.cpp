#include "broker/core/writing/expiry_proposals.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/state/apply/topic_lifecycle.hpp"

namespace weir::broker {
namespace {

/// Publishers can create topics faster than one entry at a time would end them.
constexpr int kExpiryEntriesAtOnce = 8;
/// No event was stored while there was no leader. So a new one waits for a topic's `expire`, or this long.
constexpr std::uint64_t kWriterGraceMs = 60'000;

}  // namespace

void ExpiryProposals::reset() {
  leads_since_us_.reset();
  next_ = {};
  proposed_ = {};
  is_behind_ = false;
}

void ExpiryProposals::tick() {
  if (!replica_.leads() || state_.applied_index() < proposed_ || !replica_.is_in_own_term(state_.applied_index())) {
    return;
  }
  if (settings_.is_retention_paused()) { return reset(); }
  if (!leads_since_us_) { leads_since_us_ = clock_.steady_us(); }
  const std::uint64_t now_ms = log_time_.now(state_.time_ms(), clock_);
  Topics::Timed next_forgotten;
  for (int i = 0; i < kExpiryEntriesAtOnce; ++i) {
    is_behind_ = false;
    wire::RetainEntry entry;
    if (i == 0 || next_ != Topics::Timed{}) { entry.expired = to_expire(now_ms); }
    entry.forgotten = to_forget(now_ms, next_forgotten);
    if (entry.expired.empty() && entry.forgotten.empty()) { return; }
    log_time_.at_least(now_ms, clock_.steady_us());
    entry.time_ms = log_time_.next(clock_.wall_ms(), clock_.steady_us());
    // If it is refused, a later tick finds these topics again.
    proposed_ = replica_.propose(raft::Command::retain, wire::encode(entry)).value_or(proposed_);
  }
}

std::vector<std::uint32_t> ExpiryProposals::to_expire(std::uint64_t now_ms) {
  const Topics& topics = state_.topics();
  const std::vector<TimeLeap> leaps = log_time_.leaps();
  const std::uint64_t led_ms = (clock_.steady_us() - leads_since_us_.value_or(0)) / 1000;
  std::vector<std::uint32_t> found;
  std::size_t looks = wire::kFloorsMax;
  for (auto each = topics.expiring().lower_bound(std::exchange(next_, {}));
       each != topics.expiring().end() && each->first <= now_ms; ++each) {
    if (looks-- == 0) {
      next_ = *each;
      is_behind_ = true;
      break;
    }
    const Topic topic = topics[each->second];
    if (led_ms < std::min(topic.expire_ms(), kWriterGraceMs)) { continue; }
    const bool is_idle = now_ms - topic.idle_since_ms() >= age_in_log_time(topic.expire_ms(), leaps);
    if (is_idle && !is_kept_alive(state_.tables(), each->second, now_ms)) {
      found.push_back(static_cast<std::uint32_t>(each->second.value));
    }
  }
  return found;
}

std::vector<std::uint32_t> ExpiryProposals::to_forget(std::uint64_t now_ms, Topics::Timed& next) {
  const auto limits = settings_.retention();
  if (!limits) { return {}; }
  const auto& expired = state_.topics().expired();
  const std::uint64_t to_ms = now_ms - std::min(now_ms, age_in_log_time(limits->remember_ms, log_time_.leaps()));
  std::vector<std::uint32_t> found;
  for (auto each = expired.lower_bound(next); each != expired.end() && each->first <= to_ms; ++each) {
    if (found.size() == wire::kFloorsMax) {
      is_behind_ = true;
      break;
    }
    found.push_back(static_cast<std::uint32_t>(each->second.value));
    next = {each->first, each->second.next()};
  }
  return found;
}

}  // namespace weir::broker
