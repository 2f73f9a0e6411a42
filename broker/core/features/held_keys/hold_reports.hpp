// On the leader: when each timer of a key was last reported as held. Times are those of the steady clock, so no wall
// clock can end a hold. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "broker/core/state/tables/schedule/key_timers.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

class HoldReports {
 public:
  /// Ignores timers that do not exist.
  void hear(const wire::HoldReport& report, const KeyTimers& timers, std::uint64_t now_us);
  /// Whether it was reported within its ttl.
  [[nodiscard]] bool is_held(const KeyTimers::Timer& timer, std::uint64_t now_us) const;
  /// Visits the next `budget` rows, and drops those whose timer has ended.
  void sweep(const KeyTimers& timers, std::size_t budget);
  [[nodiscard]] std::size_t size() const { return heard_us_.size(); }

 private:
  std::map<KeyTimers::Queue::key_type, std::uint64_t> heard_us_;
  KeyTimers::Queue::key_type next_;  ///< where sweep() continues
};

}  // namespace weir::broker
