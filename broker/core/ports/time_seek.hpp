// A seek by the timestamps that Kafka's consumers get (docs/design/kafka.md#seeking-by-time).
// Values only: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>

#include "broker/core/ports/reading.hpp"

namespace weir::broker {

/// Asks for the first record of a partition whose timestamp is at least `time_ms`.
struct TimeSeek {
  std::string partition;  ///< values::partition_name
  Offset end;             ///< records from here on do not count
  /// Not negative. Empty stands for the largest timestamp that a record has.
  std::optional<std::int64_t> time_ms;
};

struct TimedOffset {
  Offset offset;
  std::int64_t time_ms = 0;
  friend bool operator==(const TimedOffset&, const TimedOffset&) = default;
};

struct SeekStep {
  bool is_last = false;                   ///< false: ask again. The node remembers how far it has come
  std::optional<TimedOffset> found = {};  ///< empty after the last step: there is no such record
};
using SeekDone = std::move_only_function<void(std::expected<SeekStep, ReadError>)>;

}  // namespace weir::broker
