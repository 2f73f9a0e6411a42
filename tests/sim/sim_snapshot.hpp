// The content of a simulated store's snapshot, as bytes that can be cut into pieces and are checked when they are put
// together again. Pure functions: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/log_store.hpp"
#include "tests/sim/sim_pack_store.hpp"

namespace weir::sim {

/// The log up to and including the newest checkpoint, and all packs.
struct SnapshotContent {
  std::vector<storage::Checkpoint> checkpoints;  ///< oldest first
  raft::Index first_index{1};
  raft::Term prev_term;  ///< of the entry before first_index
  std::vector<raft::Entry> entries;
  PackDisk::Files packs{};

  [[nodiscard]] raft::Index last_index() const { return first_index.prev() + entries.size(); }
};

/// Encodes the content. The last eight bytes are a checksum of all others.
[[nodiscard]] std::string encode(const SnapshotContent& content);
/// Returns nullopt if any bit is wrong, or if this is not the content of `snapshot`.
[[nodiscard]] std::optional<SnapshotContent> decode(std::string_view bytes, const raft::Snapshot& snapshot);
/// It can be decoded, and none of its packs was damaged before it was encoded.
[[nodiscard]] bool is_intact(std::string_view bytes, const raft::Snapshot& snapshot);

}  // namespace weir::sim
