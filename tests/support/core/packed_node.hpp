// A cluster of one Node over a store in memory. Its disk does one task after the other whenever the test lets time
// pass, so that packs are built, merged and read without anybody's help. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/core/node.hpp"
#include "broker/core/state/query/group_info.hpp"
#include "tests/sim/memory_bucket.hpp"
#include "tests/sim/sim_log_store.hpp"
#include "tests/support/core/fakes.hpp"
#include "tests/support/core/samples.hpp"

namespace weir::broker::test {

class PackedNode {
 public:
  /// Packs after a second. `adapt` has the last word on the configuration.
  explicit PackedNode(std::function<void(NodeConfig&)> adapt = nullptr,
                      std::shared_ptr<sim::MemoryBucket> own_bucket = nullptr);
  PackedNode(const PackedNode&) = delete;
  PackedNode& operator=(const PackedNode&) = delete;
  ~PackedNode();

  /// Ends the process at once, and starts it again.
  void restart();
  /// Starts over with a directory in which a release of level 8 has left these entries, from index 3 on.
  void restart_on_old_log(std::vector<raft::Entry> entries);
  void pass_ms(std::uint64_t ms);
  /// Does all work that waits, without time passing.
  void settle();
  /// Lets time pass until all events are on the shelf, and no job is left.
  void pack_all();

  wire::Outcome write(WriteRequest request);
  /// The outcome, as text_of says it.
  std::string publish(const Request& request) { return text_of(write(view_of(request))); }
  /// A line for each event and each gap, to the end of the log.
  [[nodiscard]] std::vector<std::string> read(const std::vector<std::string>& patterns,
                                              const From& from = FromEarliest{}, ReadLimits limits = {});
  [[nodiscard]] std::vector<GroupInfo> groups();
  [[nodiscard]] std::string find_id(const wire::IdClaim& id);

  [[nodiscard]] const LocalState& state() const { return node->state(); }
  [[nodiscard]] const Shelf& shelf() const { return *state().shelf(); }
  [[nodiscard]] const sim::SimLogStore& store() const { return *store_; }
  /// Valid until the next restart.
  [[nodiscard]] Disk& disk();

  sim::SimDisk image{"n1", 1};
  FakeClock clock;
  const std::shared_ptr<sim::MemoryBucket> bucket;  ///< null = it has none
  bool fetches = true;                              ///< false: the lane of fetches stands still
  bool builds = true;                               ///< false: the lanes of drafting and building stand still
  bool holds_drafts = false;  ///< true: steps of drafting wait in held_drafts for the test to run them
  std::deque<std::move_only_function<void()>> held_drafts;
  std::size_t pack_reads = 0;   ///< steps in the lane of reads
  std::uint64_t log_bytes = 0;  ///< the size that the disk reports
  std::vector<std::string> notices;
  std::unique_ptr<Node> node;

 private:
  class QueuedDisk;

  void create_cluster();

  std::function<void(NodeConfig&)> adapt_;
  FakeNetwork network_;
  std::unique_ptr<sim::SimLogStore> store_;
  std::unique_ptr<QueuedDisk> disk_;
  std::deque<std::move_only_function<void()>> tasks_;
  std::deque<std::move_only_function<void()>> building_;
  std::deque<std::move_only_function<void()>> fetching_;
  bool wants_turn_ = false;
};

}  // namespace weir::broker::test
