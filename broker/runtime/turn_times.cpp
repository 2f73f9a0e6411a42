#include "broker/runtime/turn_times.hpp"

#include <algorithm>
#include <ctime>
#include <utility>

namespace weir::broker {
namespace {

using Clock = TurnTimes::Clock;

/// How exactly turns are known.
constexpr std::chrono::milliseconds kFresh{1};

/// The processor time of the calling thread, which excludes waiting.
[[nodiscard]] Clock::duration processor_time() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

[[nodiscard]] std::uint64_t whole_us(Clock::duration time) {
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(time).count());
}

}  // namespace

// A turn is charged with the processor time it took: while the core waits, or the machine runs somebody else, it is not
// the core that holds its strand. Asking for that time is a system call, so it is done once in kFresh and not for each
// turn. One that ends sooner after the last question is charged with its waiting, which is less than kFresh.
void TurnTimes::run(boost::asio::io_context& strand, const std::function<void()>& at_end) {
  Clock::time_point begin = Clock::now();
  Clock::time_point asked = begin;
  Clock::duration used = processor_time();
  while (strand.run_one() > 0) {
    at_end();
    const Clock::time_point end = Clock::now();
    Clock::duration turn = end - begin;
    if (end - asked >= kFresh) {
      const Clock::duration before = std::exchange(used, processor_time());
      turn = std::min(turn, used - before);
      ran(used - before, end);
      asked = end;
    }
    took(turn, end);
    begin = end;
  }
}

TurnTimes::Part& TurnTimes::part_at(Clock::time_point now) {
  const std::int64_t number = now.time_since_epoch() / kPart;
  Part& part = parts_[static_cast<std::size_t>(number) % kParts];
  if (part.number.load(std::memory_order_relaxed) != number) {
    part.longest_us.store(0, std::memory_order_relaxed);
    part.busy_us.store(0, std::memory_order_relaxed);
    part.number.store(number, std::memory_order_release);
  }
  return part;
}

std::int64_t TurnTimes::first_part(Clock::time_point now) {
  return (now.time_since_epoch() / kPart) - static_cast<std::int64_t>(kParts - 1);
}

void TurnTimes::took(Clock::duration turn, Clock::time_point end) {
  const std::uint64_t us = whole_us(turn);
  Part& part = part_at(end);
  if (us > part.longest_us.load(std::memory_order_relaxed)) { part.longest_us.store(us, std::memory_order_relaxed); }
}

void TurnTimes::ran(Clock::duration time, Clock::time_point end) {
  part_at(end).busy_us.fetch_add(whole_us(time), std::memory_order_relaxed);
  busy_us_.fetch_add(whole_us(time), std::memory_order_relaxed);
}

double TurnTimes::busy_share(Clock::time_point now) const {
  const std::int64_t first = first_part(now);
  std::uint64_t busy = 0;
  for (const Part& part : parts_) {
    if (part.number.load(std::memory_order_acquire) >= first) { busy += part.busy_us.load(std::memory_order_relaxed); }
  }
  const std::uint64_t covered = whole_us(now.time_since_epoch() - (first * kPart));
  return std::min(static_cast<double>(busy) / static_cast<double>(covered), 1.0);
}

std::uint64_t TurnTimes::longest_us(Clock::time_point now) const {
  const std::int64_t first = first_part(now);
  std::uint64_t longest = 0;
  for (const Part& part : parts_) {
    if (part.number.load(std::memory_order_acquire) < first) { continue; }
    longest = std::max(longest, part.longest_us.load(std::memory_order_relaxed));
  }
  return longest;
}

}  // namespace weir::broker
