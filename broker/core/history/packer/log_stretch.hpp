// Turns a stretch of the log into the rows of a pack. The entries have the events; the deltas of checkpoints say what
// apply made of them: which were stored, at which offsets, and which ids and claims count.
// Any thread but the core strand.
#pragma once

#include <cstdint>
#include <expected>

#include "broker/core/history/packer/pack_content.hpp"
#include "storage/log_store.hpp"

namespace weir::broker {

/// How the events of the log reach a pack.
enum class Grouping : std::uint8_t {
  /// As those of other packs do. A merge must come out the same whether a member has its inputs as packs or in the log.
  single_events = 1,
  spans = 2,  ///< for a cut of version 2, which copies frames
};

/// Returns about how many bytes of the log the stretch has. Requires a durable checkpoint at or behind its end.
[[nodiscard]] std::expected<std::uint64_t, storage::Error> add_stretch(const storage::LogStore& store,
                                                                       const PackRow& row, Grouping grouping,
                                                                       PackContent& content);

/// What a cut may take.
struct CutLimits {
  raft::Index first;
  raft::Index last;
  std::uint64_t before_ms = UINT64_MAX;  ///< no entry of this log time, or a later one
  std::uint64_t weight = 0;              ///< the cut ends with the entry that reaches it
};
/// The last entry of the longest cut within the limits; first.prev() if there is none.
[[nodiscard]] std::expected<raft::Index, storage::Error> measure_cut(const storage::LogStore& store,
                                                                     const CutLimits& limits);

}  // namespace weir::broker
