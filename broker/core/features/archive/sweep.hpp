// Deletes the objects of a cluster that no state which stays can need (docs/design/packs.md#deleting). It decides by
// what the bucket holds, so it is right on any member and at any time.
// One thread at a time, in a lane that may wait for the bucket.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/core/features/archive/archive_format.hpp"
#include "broker/core/history/objects/listing.hpp"

namespace weir::broker {

struct Swept {
  std::uint64_t deleted = 0;
  /// When the oldest state that is younger than the base was finished; empty if there is none.
  std::optional<std::uint64_t> next_base_ms;
};

class Sweep {
 public:
  /// The base is the newest whole state that was finished by `base_ms`. The copies that are `in_use` stay whatever it
  /// says, which only matters if the cluster's disks were rolled back.
  Sweep(ObjectKeys keys, std::uint64_t base_ms, StoredPacks in_use)
      : keys_(std::move(keys)), base_ms_(base_ms), in_use_(std::move(in_use)) {}

  /// Goes through one page of keys. Empty: there are more.
  [[nodiscard]] std::optional<BucketResult<Swept>> operator()(storage::ObjectStore& bucket);

 private:
  [[nodiscard]] BucketResult<void> choose_base(storage::ObjectStore& bucket);
  [[nodiscard]] BucketResult<void> sweep_page(storage::ObjectStore& bucket);
  [[nodiscard]] bool is_obsolete(const std::string& key) const;
  /// Whether the base names the object, or it is newer, or another cluster's. No such object is obsolete.
  [[nodiscard]] bool must_stay(const std::string& key) const;

  ObjectKeys keys_;
  std::uint64_t base_ms_;
  StoredPacks in_use_;
  std::optional<StateKey> base_;
  StateManifest manifest_;          ///< of the base
  std::set<std::string> named_;     ///< the keys of the base's own objects, and of the copies in its manifest
  std::vector<StateKey> outdated_;  ///< complete states that are older than the base, ascending
  std::vector<Listing> listings_;   ///< that are left; the last one comes first
  Swept swept_;
};

}  // namespace weir::broker
