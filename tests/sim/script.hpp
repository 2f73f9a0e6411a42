// A simulated cluster that a test drives by hand. Only the test causes faults. The checkers run as usual. One
// thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_network.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

/// "stored 0" or "duplicate 0" with the offset, "unknown", "refused"; empty while there is no answer.
using Answer = std::shared_ptr<std::string>;

class Script {
 public:
  enum class Bucket : std::uint8_t { none = 1, shared = 2 };
  using Adapt = std::function<void(broker::NodeConfig&)>;

  /// `adapt` adjusts the configuration of the nodes. The test must readmit members that lose their disk.
  explicit Script(std::size_t founder_count = 3, Adapt adapt = nullptr, std::size_t spare_count = 0,
                  Bucket bucket = Bucket::none);
  /// Nodes with default settings but for `adapt`, whose chances come from this seed.
  Script(const Settings& settings, std::size_t founder_count, Adapt adapt, std::size_t spare_count = 0);

  void run_for(std::uint64_t us);
  /// Returns false if the condition did not become true within `us`.
  [[nodiscard]] bool run_until(const std::function<bool()>& condition, std::uint64_t us = 10 * kSecond);
  [[nodiscard]] SimNode& node(std::size_t place) { return *world.nodes[place]; }
  /// Returns the latest leader that has applied its whole log; waits for one.
  [[nodiscard]] SimNode& leader();
  [[nodiscard]] SimNode& follower();
  [[nodiscard]] SimNode& other_follower();

  Answer publish(SimNode& at, const std::string& id, const std::string& body, std::uint32_t timeout_ms = 1'000);
  /// Like publish, but waits for the answer.
  std::string ask(SimNode& at, const std::string& id, const std::string& body, std::uint32_t timeout_ms = 1'000);
  /// Reads on this node. Returns the bodies of all events after `cursor`, and moves `cursor` behind them.
  std::vector<std::string> read(SimNode& at, Position& cursor);
  std::vector<std::string> read(SimNode& at);

  /// Changes the members; returns "done", or why that failed.
  std::string change(SimNode& at, broker::MemberAction action, const SimNode& node);
  /// Returns the kind of a member in the committed configuration; unset for a node that is not a member.
  [[nodiscard]] std::optional<wire::MemberKind> kind_of(const SimNode& node) const;
  [[nodiscard]] bool becomes(const SimNode& node, std::optional<wire::MemberKind> kind,
                             std::uint64_t us = 10 * kSecond);

  void isolate(const SimNode& node);
  void crash_and_start(SimNode& node);
  /// Waits until all running nodes have the same log; returns a checker's objection, or what is missing.
  [[nodiscard]] std::string converge();

  World world;
};

}  // namespace weir::sim
