// What all parts of a node need that read from the bucket.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include "broker/core/history/objects/block_fetches.hpp"
#include "broker/core/history/objects/object_keys.hpp"

namespace weir::broker {

class BucketLink {
 public:
  BucketLink(const Self& self, const LocalState& state, Disk& disk, const Clock& clock, Life& life)
      : self_(self),
        state_(state),
        health_(self, disk, clock, life),
        bad_objects_(state, health_, disk, clock, life),
        fetches_(self.config().packs.bucket.cache_bytes, health_, bad_objects_, disk) {}

  [[nodiscard]] const BucketLimits& limits() const { return limits_; }
  void keep_objects_for(std::uint64_t ms) { limits_.delete_after_ms = ms; }
  [[nodiscard]] ObjectKeys keys() const { return ObjectKeys(self_.cluster_id()); }
  /// The topic whose existence records that the bucket has another history under this cluster's id
  /// (docs/design/packs.md#copied-disks).
  [[nodiscard]] std::string fence_topic() const { return "$fenced/" + self_.cluster_id(); }
  [[nodiscard]] bool is_fenced() const { return state_.topics().find_live(fence_topic()).has_value(); }
  /// Nothing may be uploaded, evicted or deleted.
  [[nodiscard]] bool is_read_only() const { return limits().is_read_only || is_fenced(); }
  /// Differs between calls, members and starts.
  [[nodiscard]] std::uint64_t draw_nonce() { return self_.config().random.boot_nonce + ++nonces_; }

  [[nodiscard]] BucketHealth& health() { return health_; }
  [[nodiscard]] BadObjects& bad_objects() { return bad_objects_; }
  [[nodiscard]] BlockFetches& fetches() { return fetches_; }

 private:
  const Self& self_;
  BucketLimits limits_ = self_.config().packs.bucket;
  const LocalState& state_;
  BucketHealth health_;
  BadObjects bad_objects_;
  BlockFetches fetches_;
  std::uint64_t nonces_ = 0;
};

}  // namespace weir::broker
