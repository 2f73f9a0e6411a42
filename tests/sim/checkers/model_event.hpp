// An event as the model keeps it. Values only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "raft/types.hpp"

namespace weir::sim {

struct ModelEvent {
  std::string topic;
  std::string source;
  std::string id;
  std::string key;
  std::string body;
  std::uint64_t offset = 0;
  std::uint64_t position = 0;
  std::uint64_t time_ms = 0;
  raft::Index log_index;
  std::optional<raft::Index> removed_by = {};
  bool is_tombstone = false;
  bool is_compacted = false;  ///< that is what has removed it
  bool is_needed = true;      ///< a reader that misses it must be told

  /// Returns whether it had been removed when this entry was applied.
  [[nodiscard]] bool is_gone(raft::Index as_of) const { return removed_by && *removed_by <= as_of; }
  [[nodiscard]] bool is_retained(raft::Index as_of) const { return log_index <= as_of && !is_gone(as_of); }
};

}  // namespace weir::sim
