// Gives the disks a size. During the faults, an operator removes topics or enlarges a disk when one is full.
// Afterwards, a trial checks that publishing resumes once enough is removed. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

/// PackLimits::segment_bytes on such disks.
inline constexpr std::uint64_t kSmallSegmentBytes = std::uint64_t{64} << 10U;

class SmallDisks {
 public:
  SmallDisks(World& world, Dice dice);

  /// What it has drawn, like text_of_settings().
  [[nodiscard]] std::string text() const;
  void start();
  /// The disks no longer fill up.
  void heal();
  /// Fills the disks of a healed cluster with one topic, and removes it. Its events share packs with all others. Lets
  /// time pass until that is over.
  void fill_and_empty();

 private:
  void watch();
  void set_sizes(std::uint64_t bytes, std::uint64_t spare_bytes);
  /// Returns whether events are refused permanently.
  [[nodiscard]] bool fill();
  /// Calls `step` again and again, until `is_done` or for `us`. Returns is_done().
  [[nodiscard]] bool repeat_until(const std::function<bool()>& is_done, std::uint64_t us,
                                  const std::function<void()>& step);
  void publish_bulk();
  /// To any node that is ready. Nobody waits for the outcome.
  void send(broker::WriteRequest request);

  World& world_;
  Dice dice_;
  std::uint64_t bytes_;  ///< of each disk at the start
  bool is_healed_ = false;
  std::uint64_t refused_us_ = 0;  ///< when a request was last refused for a full disk
};

}  // namespace weir::sim
