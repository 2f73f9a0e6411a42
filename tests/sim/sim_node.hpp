// One broker of a simulated cluster: the production Node on a simulated disk, network and clock. It can crash, restart,
// be paused and lose its disk. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/core/node.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/sim_clock.hpp"
#include "tests/sim/sim_disk_thread.hpp"
#include "tests/sim/sim_log_store.hpp"
#include "tests/sim/sim_network.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

/// Entries between two digests: few, so that there is always something to compare.
inline constexpr std::uint64_t kDigestEvery = 16;

/// The part of broker::NodeStatus that is cheap enough to look at after every step.
struct RaftStatus {
  raft::Role role = raft::Role::follower;
  raft::Term term = {};
  raft::Index commit_index = {};
  raft::Index applied_index = {};
  raft::Index durable_index = {};
};

class SimNode {
 public:
  /// `peers` are the names it is started with, including its own.
  SimNode(World& world, std::size_t place, std::string name, std::vector<std::string> peers, Dice dice);

  // --- the process
  void start();
  /// Simulates kill -9 or a power cut: the write under way is torn.
  void crash();
  [[nodiscard]] bool running() const { return node_ != nullptr; }
  /// Simulates SIGSTOP, and SIGCONT after `us`. What would happen during the pause happens then.
  void pause(std::uint64_t us);
  void resume();
  [[nodiscard]] bool paused() const { return paused_; }
  /// The number of starts, by which callbacks of an earlier process are recognised.
  [[nodiscard]] std::uint64_t boot() const { return boot_; }

  // --- the machine
  /// Erases the disk. Requires that the process is not running.
  void wipe();
  /// The node has lost its disk, and has not been a member since.
  [[nodiscard]] bool wiped() const { return !lost_.empty() && is_empty(); }
  [[nodiscard]] bool knows_of_loss() const { return image_->identity().lost_data; }
  [[nodiscard]] bool is_empty() const { return image_->identity().cluster_id.empty(); }
  /// Returns the disk of this incarnation, lost or not, with what was durable on it. Null if there was none.
  [[nodiscard]] const SimDisk* disk_of(std::uint64_t incarnation) const;
  [[nodiscard]] std::uint64_t incarnation() const { return image_->identity().incarnation; }
  [[nodiscard]] SimClock& clock() { return clock_; }
  [[nodiscard]] SimDiskThread& disk() { return *disk_; }
  [[nodiscard]] const SimDisk& image() const { return *image_; }
  void set_entries_in_use(std::uint64_t count) { image_->set_entries_in_use(count); }
  void set_disk_size(const DiskSize& size) { image_->set_size(size); }
  /// Replaces the disk by an older copy or by a changed one. Requires that the process is not running.
  void put_back(const SimDisk& image);

  // --- who it is
  [[nodiscard]] std::size_t place() const { return place_; }
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] raft::NodeId id() const { return id_; }
  [[nodiscard]] const std::vector<std::string>& peers() const { return peers_; }
  /// Lists them with the addresses that they have now. Takes effect at the next start.
  void set_peers(std::vector<std::string> peers);
  [[nodiscard]] const std::map<std::string, std::string>& peer_addresses() const { return peer_addresses_; }
  [[nodiscard]] const std::string& address() const { return address_; }
  /// Requires that the process is not running.
  void move_to(const std::string& address);
  /// Sets the feature level that the node's weir supports; takes effect at the next start.
  void set_level(wire::Level level) { level_ = level; }
  [[nodiscard]] wire::Level level() const { return level_; }

  /// A simplified /readyz, as clients use it: the node is a member that has heard of a leader lately.
  [[nodiscard]] bool ready() const;
  /// Requires running().
  [[nodiscard]] RaftStatus raft_status() const;
  /// Requires running(). Call it through later(), so that the checkers see what it did.
  [[nodiscard]] broker::Node& node() { return *node_; }
  /// Node::read, with the check that holds for every kind of read.
  using BatchDone = std::move_only_function<void(std::expected<broker::ReadBatch, broker::ReadError>)>;
  void read(const broker::Selector& selector, const broker::ReadState& from, broker::ReadLimits limits, BatchDone done);
  /// Runs a task on the node's core strand after `delay_us`, unless the process has ended by then.
  void later(std::uint64_t delay_us, Timeline::Task task);

 private:
  void beware_of(const std::string& text);
  void raise_alarm(const std::string& text);
  void run(Timeline::Task task);
  void take_turn();
  void count_task();
  void tick();
  [[nodiscard]] broker::NodeConfig config();
  void draw_small_limits(broker::NodeConfig& config);
  [[nodiscard]] broker::NodeEvents events();
  [[nodiscard]] SimDiskThread::Hooks disk_hooks();

  World& world_;
  std::size_t place_;
  std::string name_;
  raft::NodeId id_;
  std::vector<std::string> peers_;  ///< sorted
  std::map<std::string, std::string> peer_addresses_;
  std::string address_;
  wire::Level level_ = wire::kLevelKnown;
  std::uint64_t counted_second_ = 0;
  std::uint64_t tasks_in_second_ = 0;
  std::uint64_t short_turns_in_second_ = 0;
  bool has_short_turns_ = false;
  bool took_short_turn_ = false;  ///< in the task that is running
  Dice dice_;
  SimClock clock_;
  SimPort port_;
  std::unique_ptr<SimDisk> image_;
  std::unique_ptr<SimLogStore> store_;
  std::unique_ptr<SimDiskThread> disk_;
  std::unique_ptr<broker::Node> node_;
  std::uint64_t boot_ = 0;
  std::vector<std::unique_ptr<SimDisk>> lost_;  ///< disks that it has lost, oldest first
  bool paused_ = false;
  std::uint64_t pause_number_ = 0;
  std::deque<Timeline::Task> backlog_;  ///< tasks that arrived while it was paused
};

}  // namespace weir::sim
