// Readers that are caught up wait here until an event that they want is applied. Knows nothing of sockets.
// Runs on the core strand.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/tables/topics/pattern_tree.hpp"

namespace weir::broker {

class Waiters {
 public:
  using Wake = std::move_only_function<void()>;

  /// Never 0.
  std::uint64_t add(Selector selector, Wake wake);
  void cancel(std::uint64_t waiter);
  /// Marks everybody who wants one of these topics, to be woken once and then forgotten. The cost grows with their
  /// number, not with the number of all who wait.
  void advance(std::span<const std::string_view> topics);
  /// The same for a topic that was removed. That includes the readers of any one of its partitions.
  void advance_removed(std::string_view topic);
  /// Marks everybody: either it would take too long to find the right ones, or the node stops.
  void advance_all();
  /// Wakes up to `count_max` of the marked ones, in order of arrival. True: nobody is left.
  bool wake(std::size_t count_max = kWokenPerTurn);
  [[nodiscard]] std::size_t size() const { return waiters_.size(); }

  /// Each wake-up is a message to another thread. This many take a fraction of a millisecond.
  static constexpr std::size_t kWokenPerTurn = 1000;

 private:
  struct Waiter {
    Selector selector;
    Wake wake;
  };
  /// Takes the waiter out of the tree, so that it is not found again.
  void take_out(std::uint64_t number, const Waiter& waiter);

  std::map<std::uint64_t, Waiter> waiters_;
  PatternTree tree_;             ///< of those that are not marked
  std::set<std::uint64_t> due_;  ///< those that are marked
  /// Those in the tree that read one later partition, by its topic. The names point into their selectors.
  std::set<std::pair<std::string_view, std::uint64_t>> of_partitions_;
  std::uint64_t last_ = 0;
};

}  // namespace weir::broker
