// Notices that a leader's own disk holds the cluster up: a majority of the others has each entry long before it. If all
// disks are slow, that never happens, so leadership stays where it is. Runs on the core strand.
#pragma once

#include <cstdint>

#include "broker/core/tasks/backoff.hpp"

namespace weir::broker {

class SlowLeader {
 public:
  /// A write of the leader has ended after `took_us`, of which `late_us` passed after its entries were committed.
  /// True: hand leadership over now.
  [[nodiscard]] bool written(std::uint64_t took_us, std::uint64_t late_us, std::uint64_t now_us) {
    if (late_us < kLateUsMin || 3 * late_us < 2 * took_us) {
      late_count_ = 0;
      return false;
    }
    if (late_count_++ == 0) { late_since_us_ = now_us; }
    if (late_count_ < kLateCountMin || now_us - late_since_us_ < kLateForUs || !pause_.is_over(now_us)) {
      return false;
    }
    late_count_ = 0;
    pause_.fail(now_us);
    return true;
  }

 private:
  /// Less is not worth an election.
  static constexpr std::uint64_t kLateUsMin = 50'000;
  /// So many writes in a row, for so long, are no passing burst.
  static constexpr std::uint64_t kLateCountMin = 5;
  static constexpr std::uint64_t kLateForUs = 5'000'000;

  std::uint64_t late_count_ = 0;
  std::uint64_t late_since_us_ = 0;
  /// Leadership may come back, for example from a member that is drained.
  Backoff pause_{Backoff::Limits{.first_us = 10'000'000, .longest_us = 600'000'000}};
};

}  // namespace weir::broker
