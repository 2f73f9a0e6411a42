#include "tests/sim/timeline.hpp"

#include <utility>

namespace weir::sim {

void Timeline::after(std::uint64_t delay_us, Task task) {
  if (free_slots_.empty()) {
    free_slots_.push_back(tasks_.size());
    tasks_.emplace_back();
  }
  const std::size_t slot = free_slots_.back();
  free_slots_.pop_back();
  tasks_[slot] = std::move(task);
  queue_.push({.at_us = now_us_ + delay_us, .number = ++last_number_, .slot = slot});
}

bool Timeline::run_next() {
  if (queue_.empty()) { return false; }
  const Entry next = queue_.top();
  queue_.pop();
  Task task = std::exchange(tasks_[next.slot], nullptr);
  free_slots_.push_back(next.slot);
  now_us_ = next.at_us;
  ++tasks_run_;
  task();
  return true;
}

}  // namespace weir::sim
