#include "broker/core/consensus/slow_leader.hpp"

#include <algorithm>

#include "raft/quorum.hpp"

namespace weir::broker {
namespace {

/// So many appends, which end over so long a time, are neither a passing burst nor one stall.
constexpr std::uint64_t kStreakCountMin = 5;
constexpr std::uint64_t kStreakUsMin = 5'000'000;

/// Less is not worth an election.
constexpr std::uint64_t kDiskDelayUsMin = 50'000;
constexpr Backoff::Limits kDiskPauses{.first_us = 10'000'000, .longest_us = 600'000'000};

/// More than a busy follower lags.
constexpr std::uint64_t kLinkDelayUsMin = 500'000;
/// The fastest commit takes a round trip and a follower's fsync. TCP's slow start may take several round trips.
constexpr std::uint64_t kFastestCommitsMin = 8;
/// A few packets are not late for lack of bandwidth.
constexpr std::size_t kLinkBacklogBytesMin = std::size_t{8} << 10U;
/// A link that carries more to each follower is loaded, not thin.
constexpr std::uint64_t kThinBytesPerS = std::uint64_t{2} << 20U;
/// Publishers that have waited for their responses send again within this time.
constexpr std::uint64_t kBetweenBurstsUsMax = 1'000'000;
/// A leader cannot tell its own link from those of all others, so this hand-over is a trial, and must be rare.
constexpr Backoff::Limits kLinkPauses{.first_us = 300'000'000, .longest_us = 21'600'000'000};

/// Whether `slow_us` is three times `fast_us`, and at least `delay_us_min` more.
[[nodiscard]] bool is_far_slower(std::uint64_t slow_us, std::uint64_t fast_us, std::uint64_t delay_us_min) {
  return slow_us >= 3 * fast_us && slow_us - fast_us >= delay_us_min;
}

/// A snapshot takes what the link has, and another leader would have to send it again.
[[nodiscard]] bool receives_snapshot(const raft::ProgressView& follower) {
  return follower.state == raft::ProgressState::snapshot && follower.recently_active;
}

/// Whether the followers that are up and have reached `index` are a majority by themselves. If not, a commit waits for
/// one of them alone, and says nothing about the leader.
[[nodiscard]] bool majority_has_reached(std::span<const raft::ProgressView> followers, raft::Index index) {
  std::size_t voters = 1;
  std::size_t reached = 0;
  for (const raft::ProgressView& follower : followers) {
    if (follower.is_learner) { continue; }
    ++voters;
    reached += follower.recently_active && follower.match_index >= index ? 1 : 0;
  }
  return reached >= raft::majority(voters);
}

[[nodiscard]] std::string milliseconds_text(std::uint64_t us) {
  return std::to_string(us / 1000) + " ms";
}

}  // namespace

SlowLeader::SlowLeader() : disk_{.pause = Backoff(kDiskPauses)}, link_{.pause = Backoff(kLinkPauses)} {}

void SlowLeader::appended(raft::Term term, raft::Index last, std::size_t bytes, std::uint64_t now_us) {
  if (term != term_) {
    term_ = term;
    appends_.clear();
    written_count_ = committed_count_ = backlog_bytes_ = 0;
    fastest_commit_us_ = UINT64_MAX;
    disk_.end();
    link_.end();
    wants_transfer_ = false;
  }
  backlog_bytes_ += bytes;
  appends_.push_back({.last = last, .bytes = bytes, .backlog_bytes = backlog_bytes_, .began_us = now_us});
}

void SlowLeader::written(raft::Term term, raft::Index last, std::uint64_t now_us) {
  while (term == term_ && written_count_ < appends_.size() && appends_[written_count_].last <= last) {
    Append& append = appends_[written_count_++];
    append.write_us = now_us - append.began_us;
  }
  evaluate_finished(now_us);
}

void SlowLeader::committed(raft::Index commit_index, std::uint64_t now_us) {
  while (committed_count_ < appends_.size() && appends_[committed_count_].last <= commit_index) {
    Append& append = appends_[committed_count_++];
    append.commit_us = now_us - append.began_us;
    backlog_bytes_ -= append.bytes;
  }
  evaluate_finished(now_us);
}

void SlowLeader::evaluate_finished(std::uint64_t now_us) {
  for (; written_count_ > 0 && committed_count_ > 0; --written_count_, --committed_count_, appends_.pop_front()) {
    const Append& append = appends_.front();
    fastest_commit_us_ = std::min(fastest_commit_us_, append.commit_us);
    // Only the followers alone can commit earlier. If all disks are slow, they do not.
    const bool is_held_by_disk = is_far_slower(append.write_us, append.commit_us, kDiskDelayUsMin);
    is_held_by_disk ? disk_.extend(append, now_us) : disk_.end();
    evaluate_link(append, now_us);
  }
}

/// The first append of a burst finds even a thin link idle, and may be in time. So such an append ends a streak only if
/// it shows that the link is fast, or if none has been late for a while.
void SlowLeader::evaluate_link(const Append& append, std::uint64_t now_us) {
  const bool is_large = append.backlog_bytes >= kLinkBacklogBytesMin;
  const bool is_fast = is_large && append.backlog_bytes * 1'000'000 >= kThinBytesPerS * append.commit_us;
  const bool is_late = is_far_slower(append.commit_us, append.write_us, kLinkDelayUsMin) &&
                       append.commit_us >= kFastestCommitsMin * fastest_commit_us_;
  if (is_large && is_late && !is_fast) {
    link_.extend(append, now_us);
  } else if (is_fast || append.began_us > link_.latest_us + kBetweenBurstsUsMax) {
    link_.end();
  }
}

void SlowLeader::Streak::extend(const Append& append, std::uint64_t now_us) {
  if (count == 0) {
    since_us = now_us;
    first = append.last;
  }
  latest_us = now_us;
  // Large appends on a thin link are few, so each second counts like one more.
  count += 1 + (append.commit_us / 1'000'000);
  if (count >= kStreakCountMin && now_us - since_us >= kStreakUsMin && pause.is_over(now_us)) { proof = append; }
}

std::optional<std::string> SlowLeader::decide(std::span<const raft::ProgressView> followers, std::uint64_t now_us) {
  if (std::ranges::any_of(followers, receives_snapshot) ||
      (link_.proof && !majority_has_reached(followers, link_.first))) {
    link_.end();
  }
  Streak& streak = disk_.proof ? disk_ : link_;
  if (!streak.proof) { return std::nullopt; }
  const std::string write = milliseconds_text(streak.proof->write_us);
  const std::string commit = milliseconds_text(streak.proof->commit_us);
  std::string why = disk_.proof ? "handing leadership over, as this disk is slow: a write took " + write + ", and " +
                                      commit + " on a majority of the others"
                                : "handing leadership over, as this node's link may be slow: " +
                                      std::to_string(streak.proof->backlog_bytes >> 10U) + " KiB took " + commit +
                                      " to reach a majority, and a write here took " + write;
  streak.end();
  streak.pause.fail(now_us);
  wants_transfer_ = true;
  return why;
}

}  // namespace weir::broker
