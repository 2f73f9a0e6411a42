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
/// Longer than a round trip within a data centre. Between distant members, no read waits for two questions in a row.
constexpr std::uint64_t kQuestionHoldUs = 1'000;

}  // namespace

void ReadBarriers::add(std::uint64_t deadline_us, Done done) {
  Barrier barrier;
  barrier.deadline_us = deadline_us;
  barrier.done = std::move(done);
  barriers_.emplace(++last_barrier_, std::move(barrier));
  by_deadline_.emplace(deadline_us, last_barrier_);
  by_ask_time_.emplace(0, last_barrier_);
}

std::uint64_t ReadBarriers::hold_us(std::uint64_t now_us) const {
  const bool is_due = !by_ask_time_.empty() && by_ask_time_.begin()->first <= now_us;
  return is_due && now_us < hold_until_us_ ? hold_until_us_ - now_us : 0;
}

std::optional<raft::ReadContext> ReadBarriers::ask(std::uint64_t now_us) {
  bool any = false;
  while (!by_ask_time_.empty() && by_ask_time_.begin()->first <= now_us) {
    auto due = by_ask_time_.extract(by_ask_time_.begin());
    Barrier& barrier = barriers_.at(due.value().second);
    barrier.sequence = barrier.sequence == 0 ? last_sequence_ + 1 : barrier.sequence;
    barrier.pause_us = std::clamp(2 * barrier.pause_us, kAskAgainUs, kAskAgainUsMax);
    due.value().first = barrier.ask_at_us = now_us + barrier.pause_us;
    by_ask_time_.insert(std::move(due));
    any = true;
  }
  if (!any) { return std::nullopt; }
  hold_until_us_ = now_us + kQuestionHoldUs;
  return raft::ReadContext{.node = self_, .boot_nonce = boot_nonce_, .sequence = ++last_sequence_};
}

void ReadBarriers::ask_anew() {
  hold_until_us_ = 0;
  for (const auto& [at_us, number] : std::exchange(by_ask_time_, {})) {
    Barrier& barrier = barriers_.at(number);
    barrier.ask_at_us = barrier.pause_us = 0;
    by_ask_time_.emplace(0, number);
  }
}

void ReadBarriers::confirmed(const raft::ReadContext& context, raft::Index index) {
  if (context.sequence == last_sequence_) { hold_until_us_ = 0; }
  for (auto place = barriers_.upper_bound(last_confirmed_); place != barriers_.end(); ++place) {
    auto& [number, barrier] = *place;
    const bool asked = barrier.sequence != 0 && barrier.sequence <= context.sequence;
    if (!asked) { break; }
    barrier.index = index;
    by_ask_time_.erase({barrier.ask_at_us, number});
    by_index_.emplace(index, number);
    last_confirmed_ = number;
  }
}

void ReadBarriers::settle(raft::Index applied, std::uint64_t now_us) {
  std::map<std::uint64_t, bool> ended;  // whether each was reached, in order of arrival
  for (const auto& [index, number] : by_index_) {
    if (index > applied) { break; }
    ended.emplace(number, true);
  }
  for (const auto& [deadline_us, number] : by_deadline_) {
    if (deadline_us > now_us) { break; }
    ended.emplace(number, false);
  }
  std::vector<std::pair<Done, bool>> answers;
  answers.reserve(ended.size());
  for (const auto& [number, reached] : ended) { answers.emplace_back(remove(number), reached); }
  for (auto& [done, reached] : answers) { done(reached); }
}

void ReadBarriers::abandon() {
  by_deadline_.clear();
  by_ask_time_.clear();
  by_index_.clear();
  for (auto& [number, barrier] : std::exchange(barriers_, {})) { barrier.done(false); }
}

ReadBarriers::Done ReadBarriers::remove(std::uint64_t number) {
  Barrier barrier = std::move(barriers_.extract(number).mapped());
  by_deadline_.erase({barrier.deadline_us, number});
  by_ask_time_.erase({barrier.ask_at_us, number});
  if (barrier.index) { by_index_.erase({*barrier.index, number}); }
  return std::move(barrier.done);
}

}  // namespace weir::broker
