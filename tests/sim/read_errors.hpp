// The life of a cluster in which the reads of any set of members fail for a while, although no byte is harmed. This
// class plays the part of broker/app: it repeats a failed read, sets the disk aside, and takes the steps of
// broker::Quarantine. Besides the usual checks, the cluster must return by itself with all that it has acknowledged,
// and no node may go back to a copy that lacks what it has stored since. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/members/quarantine.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/script.hpp"

namespace weir::sim {

class ReadErrors {
 public:
  struct Counts {
    std::size_t passed = 0;  ///< errors that were over when the read was repeated
    std::size_t taken_back = 0;
    std::size_t too_late = 0;  ///< copies that were taken back, and set aside again
  };

  explicit ReadErrors(const Settings& settings);
  /// Returns the first violation; empty = there was none.
  [[nodiscard]] std::string run();
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  struct Machine {
    std::uint64_t fails_from_us = 0;
    std::uint64_t fails_until_us = 0;
    std::optional<SimDisk> set_aside;
    std::optional<broker::Quarantine> quarantine;
  };

  // --- the chapters
  void suffer_outage();
  void expect_everything();
  void publish_for(std::uint64_t us);

  // --- what the app does
  /// Repeats itself.
  void supervise();
  void supervise(SimNode& node);
  void read_again(SimNode& node, int count);
  void verify(SimNode& node);
  void set_aside(SimNode& node);
  void take_back(SimNode& node);

  [[nodiscard]] bool reads_fail(const SimNode& node) const;
  [[nodiscard]] bool is_whole(SimNode& node) const;
  [[nodiscard]] bool holds() const { return script_.world.checkers->verdict.holds(); }
  void fail(const std::string& what) { script_.world.checkers->verdict.fail("read errors: " + what); }
  [[nodiscard]] std::uint64_t now_us() const { return script_.world.timeline.now_us(); }

  Dice dice_;
  Script script_;
  std::vector<Machine> machines_;                          ///< of each node
  std::vector<std::pair<std::string, Answer>> published_;  ///< with their bodies
  Counts counts_;
};

}  // namespace weir::sim
