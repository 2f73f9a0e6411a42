// What the core hands to live subscribers after it has applied entries (docs/design/reading.md#live-delivery).
// Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/ports/reading.hpp"

namespace weir::broker {

/// One topic of an entry, right after the entry was applied.
struct AppliedTopic {
  bool has_events = false;  ///< false: all its events were duplicates or refused, and the rest is not set
  bool has_holes = false;
  bool has_partitions = false;
  Offset first_offset = {};  ///< of its first stored event in the entry
  TopicLifecycle lifecycle = {};
};

/// An entry that has stored events, or removed events or topics.
struct AppliedEntry {
  std::optional<wire::PublishView> events = {};
  Position first_position = {};
  std::uint32_t stored_count = 0;
  std::uint64_t time_ms = 0;
  std::vector<std::uint32_t> skipped = {};  ///< ordinals of the events that were not stored, ascending
  std::vector<AppliedTopic> topics = {};    ///< as in PublishView::topics()
  std::vector<std::string> removed = {};    ///< deleted or expired
  std::vector<std::string> retracted = {};  ///< the partitions that have lost single events
};

/// Consecutive entries, without those that concern no reader.
struct AppliedRun {
  std::vector<AppliedEntry> entries = {};
  raft::Index last_index = {};
  /// Something is missing, such as the entries that a snapshot replaces. Readers must find it by cursor.
  bool is_incomplete = false;
  Position stale_before = {};  ///< as in ReadBatch
  std::size_t bytes = 0;       ///< the memory that the run keeps alive
};

/// Called on the core strand. It must not call the node.
class RunListener {
 public:
  virtual ~RunListener() = default;
  /// While no listener has subscribers, the core prepares nothing.
  [[nodiscard]] virtual bool has_subscribers() const = 0;
  virtual void applied(std::shared_ptr<const AppliedRun> run) = 0;
};

}  // namespace weir::broker
