// Takes the events of stored packs off this node's disk (docs/design/packs.md#eviction). Each member decides alone.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "broker/core/features/archive/tier/eviction_pass.hpp"
#include "broker/core/history/objects/bucket_link.hpp"
#include "broker/core/history/repair/pack_healing.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

inline constexpr std::string_view kNoBucketText = "this node has evicted packs, but bucket.url is not set";

class Eviction : public Task {
 public:
  struct Uses {
    LocalState& state;
    Checkpoints& checkpoints;
    LogTrimming& trimming;
    const PackHealing& healing;
    BucketLink& link;
    Disk& disk;
    const LogTime& log_time;
    const Clock& clock;
    Life& life;
  };
  explicit Eviction(const Uses& uses) : node_(uses), census_(uses.state, uses.link, uses.disk, uses.clock) {}

  /// Without a bucket, it only counts.
  void tick() override;
  void reset() override { jobs_ = 0; }
  /// As of the last pass.
  [[nodiscard]] const PackTotals& totals() const { return totals_; }
  /// This node has no bucket, but has had evicted packs since its start.
  [[nodiscard]] bool has_lacked_bucket() const { return has_lacked_bucket_; }
  [[nodiscard]] CopyCensus& census() { return census_; }

 private:
  [[nodiscard]] EvictionPass::Rules rules() const;
  void passed(EvictionPass::Result result);
  /// A pass takes time. False if what it has relied on no longer holds.
  [[nodiscard]] bool may_store(const EvictionPass::NewFile& file) const;
  void store(EvictionPass::NewFile file);

  Uses node_;
  CopyCensus census_;
  std::size_t jobs_ = 0;  ///< a pass, or the files that it has made
  std::uint64_t pass_at_us_ = 0;
  bool is_last_resort_ = false;  ///< the disk fills up, and the last pass found nothing that could go
  bool has_warned_ = false;
  bool has_lacked_bucket_ = false;
  SeenPacks seen_;
  PackTotals totals_;
};

}  // namespace weir::broker
