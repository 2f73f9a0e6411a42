// What a stream that follows removals is told (docs/design/reading.md#following-removals). Values only: no thread rule.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "raft/types.hpp"

namespace weir::broker {

/// Whether a reader is told of removals.
enum class Removals : std::uint8_t { ignored = 1, followed = 2 };

/// The place of a record among the others, and in the log.
struct RetractionMark {
  std::uint64_t number = 0;  ///< records count from 1
  Position at = {};          ///< the end of the log when it was made

  friend bool operator==(const RetractionMark&, const RetractionMark&) = default;
};

/// The record of one removal. It has nothing of an event's content.
struct Retraction {
  /// Numbers are saved: never re-used.
  enum class Kind : std::uint8_t { events = 1, deleted_topic = 2, expired_topic = 3 };

  Kind kind = Kind::events;
  std::string topic = {};  ///< for events: values::partition_name
  std::vector<std::uint64_t> offsets = {};
  std::vector<std::uint64_t> positions = {};  ///< one for each offset
  RetractionMark mark = {};
  bool has_partitions = false;  ///< only in what a reader gets: the topic has several now
};

}  // namespace weir::broker
