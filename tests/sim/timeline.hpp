// Virtual time: the tasks to run and when. Tasks for the same moment run in the order of their addition. One thread.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <queue>
#include <vector>

namespace weir::sim {

inline constexpr std::uint64_t kMillisecond = 1'000;
inline constexpr std::uint64_t kSecond = 1'000'000;

class Timeline {
 public:
  using Task = std::move_only_function<void()>;

  [[nodiscard]] std::uint64_t now_us() const { return now_us_; }
  void after(std::uint64_t delay_us, Task task);
  /// Advances to the next task and runs it. Returns false if there is none.
  bool run_next();
  [[nodiscard]] std::uint64_t tasks_run() const { return tasks_run_; }

 private:
  struct Entry {
    std::uint64_t at_us = 0;
    std::uint64_t number = 0;
    std::size_t slot = 0;  ///< in tasks_, so that the heap moves no task
    friend auto operator<=>(const Entry&, const Entry&) = default;
  };

  std::priority_queue<Entry, std::vector<Entry>, std::greater<>> queue_;
  std::vector<Task> tasks_;
  std::vector<std::size_t> free_slots_;
  std::uint64_t now_us_ = 0;
  std::uint64_t last_number_ = 0;
  std::uint64_t tasks_run_ = 0;
};

}  // namespace weir::sim
