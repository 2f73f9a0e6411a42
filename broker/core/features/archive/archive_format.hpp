// The content of the objects from which a cluster can be restored: manifests and tails (storage/README.md#objects), and
// how to find them. Blocks: only in a lane that may wait for the bucket, or offline.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/core/history/objects/object_keys.hpp"
#include "broker/core/state/tables/pack_table.hpp"
#include "broker/core/tasks/lane.hpp"

namespace weir::broker {

/// Completes a state, whose parts are a backup without the packs that have a copy.
struct StateManifest {
  struct Pack {
    PackRow row;
    std::optional<StoredPack> stored;  ///< only a copy of this cluster's own
    bool is_left_out = false;          ///< the state's snapshot needs it, and does not have it
  };
  std::vector<std::uint64_t> part_bytes;
  raft::Index erased_to;    ///< it has nothing that was removed up to this entry
  std::vector<Pack> packs;  ///< the table as of the state's last entry

  [[nodiscard]] std::uint64_t bytes() const;
  /// Whether nothing needs this object from the state's last entry, `index`, on. That never changes again.
  [[nodiscard]] bool is_obsolete(const PackKey& key, const std::string& text, raft::Index index) const;
};

[[nodiscard]] std::string encode(const StateManifest& manifest);
[[nodiscard]] BucketResult<StateManifest> read_manifest(storage::ObjectStore& bucket,
                                                        const storage::ObjectInfo& object);

/// What decides when the next state is due.
struct StoredState {
  ManifestKey key;
  std::uint64_t bytes = 0;
  raft::Index erased_to;
};

struct ListedState {
  ManifestKey key;
  storage::ObjectInfo manifest;
};
/// The states that have a manifest, oldest first.
[[nodiscard]] BucketResult<std::vector<ListedState>> list_states(storage::ObjectStore& bucket, const ObjectKeys& keys);

/// Whether the bucket lists all parts of the state, with the sizes in its manifest.
[[nodiscard]] BucketResult<bool> has_all_parts(storage::ObjectStore& bucket, const ObjectKeys& keys,
                                               const StateKey& state, const StateManifest& manifest);

/// Committed log entries.
struct TailContent {
  std::vector<raft::Entry> entries;
  std::optional<std::uint64_t> digest;  ///< of the state after the last one, if the leader knew it
};

[[nodiscard]] std::string encode(const TailContent& tail);
[[nodiscard]] BucketResult<TailContent> read_tail(storage::ObjectStore& bucket, const storage::ObjectInfo& object);

struct TailChain {
  std::vector<storage::ObjectInfo> objects;  ///< they may overlap
  raft::Index last;
  bool has_gap = false;  ///< there are later entries, but not the next one
};
/// The tails that continue the log behind `after`.
[[nodiscard]] BucketResult<TailChain> list_tails(storage::ObjectStore& bucket, const ObjectKeys& keys,
                                                 raft::Index after);

}  // namespace weir::broker
