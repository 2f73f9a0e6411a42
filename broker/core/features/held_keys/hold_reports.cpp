#include "broker/core/features/held_keys/hold_reports.hpp"

#include <iterator>

namespace weir::broker {

void HoldReports::hear(const wire::HoldReport& report, const KeyTimers& timers, std::uint64_t now_us) {
  const std::size_t size_before = size();
  for (const auto& timer : report.timers) {
    if (const auto known = heard_us_.find(timer); known != heard_us_.end()) {
      known->second = now_us;
    } else if (timers.queue().contains(timer)) {
      heard_us_.emplace(timer, now_us);
    }
  }
  // So the rows of ended timers cannot pile up, however fast keys are updated.
  sweep(timers, 2 * (size() - size_before));
}

bool HoldReports::is_held(const KeyTimers::Timer& timer, std::uint64_t now_us) const {
  const auto heard = heard_us_.find({timer.due_ms(), timer.position});
  return heard != heard_us_.end() && (now_us - heard->second) / 1000 < timer.ttl_ms;
}

void HoldReports::sweep(const KeyTimers& timers, std::size_t budget) {
  auto each = heard_us_.lower_bound(next_);
  for (; each != heard_us_.end() && budget > 0; --budget) {
    each = timers.queue().contains(each->first) ? std::next(each) : heard_us_.erase(each);
  }
  next_ = each == heard_us_.end() ? KeyTimers::Queue::key_type{} : each->first;
}

}  // namespace weir::broker
