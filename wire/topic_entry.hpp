// TOPIC entries of the log, and their codec (wire/entry.fbs). Values only; any thread.
#pragma once

#include <cstdint>
#include <expected>
#include <vector>

#include "raft/entry.hpp"
#include "wire/error.hpp"
#include "wire/topic.hpp"

namespace weir::wire {

/// TOPIC: settings of topics, and topics that are removed.
struct TopicEntry {
  std::uint64_t time_ms = 0;
  std::vector<TopicChange> changes;  ///< each a request of its own
  friend bool operator==(const TopicEntry&, const TopicEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const TopicEntry& entry);
[[nodiscard]] std::expected<TopicEntry, Error> decode_topic(const raft::Bytes& data);

}  // namespace weir::wire
