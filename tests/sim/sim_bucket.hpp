// The bucket of a simulated cluster, and its faults: outages, requests that fail or return wrong bytes, objects that
// are unreadable for a while or lost for good, and an empty bucket in its place. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "tests/sim/bucket_losses.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/memory_bucket.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class SimBucket {
 public:
  SimBucket(World& world, Dice dice);

  /// What it has drawn, like text_of_settings().
  [[nodiscard]] std::string text() const;

  /// For a process that starts on this node.
  [[nodiscard]] std::shared_ptr<MemoryBucket> connect(SimNode& node);
  [[nodiscard]] const std::shared_ptr<Objects>& objects() const { return objects_; }
  [[nodiscard]] BucketLosses& losses() { return losses_; }

  /// From now on, faults happen by themselves.
  void start_faults();
  /// No more faults happen, and every object that is there can be read.
  void heal();
  /// From now on, a lost object is put back if its events are nowhere else. All others stay lost.
  void rescue_last_copies();
  /// No node reaches the bucket until heal().
  void go_down() { down_until_us_ = UINT64_MAX; }
  /// Every read of this object has this fault until heal().
  void spoil(const std::string& key, BucketFault fault) { spoilt_[key] = fault; }

 private:
  void strike();
  /// Members may all have evicted the pack, or be about to. So the object comes back after a while.
  void spoil_some_object();
  /// Calls `fault` again and again until heal(), after pauses up to this length.
  void repeat(void (SimBucket::*fault)(), std::uint32_t pause_max_ms);
  void lose_objects();
  void swap();
  [[nodiscard]] bool is_evicted_on_all_members(std::uint64_t pack) const;
  [[nodiscard]] bool is_whole_on_a_member(std::uint64_t pack) const;
  [[nodiscard]] BucketFault fault_of(const SimNode& node, const BucketRequest& request);
  [[nodiscard]] BucketFault draw_fault(const BucketRequest& request);

  World& world_;
  Dice dice_;
  std::shared_ptr<Objects> objects_ = std::make_shared<Objects>();
  BucketLosses losses_{objects_};
  std::uint64_t shuffle_ = 0;  ///< MemoryBucket::shuffle
  std::size_t page_keys_ = 1'000;
  bool has_faults_ = false;
  std::uint32_t faults_of_thousand_ = 0;  ///< requests
  std::uint64_t down_until_us_ = 0;
  std::uint64_t absent_until_us_ = 0;  ///< the server says that there is no such bucket
  std::uint64_t read_only_until_us_ = 0;
  std::map<std::size_t, std::uint64_t> cut_until_us_;  ///< by node
  std::map<std::string, BucketFault> spoilt_;          ///< by key
};

/// The same pack in other bytes, as another version of the compressor would write it. Other files stay as they are.
[[nodiscard]] std::string compress_anew(std::string_view file);

}  // namespace weir::sim
