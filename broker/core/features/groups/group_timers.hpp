// At most one timer for each group, so that a tick costs nothing for the groups that are not due.
// Runs on the core strand. Deterministic. The caller chooses the clock and its unit.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace weir::broker {

class GroupTimers {
 public:
  /// The group is due at this time, unless it is due earlier already.
  void set(const std::string& group, std::uint64_t time) {
    if (const auto known = times_.find(group); known != times_.end() && known->second <= time) { return; }
    cancel(group);
    times_.emplace(group, time);
    queue_.emplace(time, group);
  }

  void cancel(const std::string& group) {
    if (const auto known = times_.extract(group)) { queue_.erase(std::pair(known.mapped(), group)); }
  }

  /// Ends the timers that are due, and returns their groups.
  [[nodiscard]] std::vector<std::string> take_due(std::uint64_t now) {
    std::vector<std::string> due;
    while (!queue_.empty() && queue_.begin()->first <= now) {
      due.push_back(queue_.begin()->second);
      cancel(due.back());
    }
    return due;
  }

 private:
  std::map<std::string, std::uint64_t> times_;
  std::set<std::pair<std::uint64_t, std::string>> queue_;
};

}  // namespace weir::broker
