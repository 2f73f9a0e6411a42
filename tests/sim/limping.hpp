// The life of a cluster whose hardware limps (docs/concepts.md#slow-and-broken-members). A seed draws each disk's
// latency and each link's delay and bandwidth, and later a one-way fault. All of them last to the end. Timeouts are the
// default ones. Besides the usual checks, the cluster must make progress, send what is needed only once, keep its
// leader, and call no member ready that is not current. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "tests/sim/dice.hpp"
#include "tests/sim/script.hpp"

namespace weir::sim {

class Limping {
 public:
  explicit Limping(const Settings& settings);
  /// Returns the first violation; empty = there was none.
  [[nodiscard]] std::string run();

 private:
  struct Moment {
    std::uint64_t at_us = 0;
    std::size_t committed = 0;
    std::vector<raft::Index> applied = {};  ///< of each node
  };

  void draw_hardware();
  void start(SimNode& node);
  void slow_down(SimNode& node);

  // --- the chapters
  void publish_steadily();
  void catch_up();
  void lose_leader();
  void fail_one_way();
  void rest();

  /// Stores one more event through a member that has no fault. Progress: that must not take long.
  void store(std::size_t bytes);
  /// The member that leads the latest term, once there is one.
  [[nodiscard]] SimNode& leader();
  [[nodiscard]] bool has_faster_majority(const SimNode& node);
  [[nodiscard]] static bool is_ready(SimNode& node) { return node.running() && node.node().status().is_ready(); }
  /// Ready means current. Repeats itself.
  void watch_readiness();
  void fail(const std::string& what);
  [[nodiscard]] std::uint64_t now_us() const { return script_.world.timeline.now_us(); }

  Dice dice_;
  Script script_;
  std::vector<std::uint32_t> flush_us_;  ///< of each node: a flush takes once to twice as long
  std::string hardware_;                 ///< for people
  const SimNode* victim_ = nullptr;      ///< of the one-way fault
  std::size_t elections_ = 0;
  std::size_t events_ = 0;
  std::deque<Moment> moments_;  ///< of the last seconds, oldest first
};

}  // namespace weir::sim
