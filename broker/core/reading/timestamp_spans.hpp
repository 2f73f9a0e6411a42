// What seeks have learned of one partition: its offsets, cut into spans, each with an upper bound of its timestamps.
// Events are only ever removed, so a bound stays true. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "broker/core/history/read/skim.hpp"

namespace weir::broker {

class TimestampSpans {
 public:
  /// Beyond this, neighbours are joined into spans of at most a 256th of the offsets.
  static constexpr std::size_t kCountMax = 1024;

  // --- of the offsets [from, end), none of which is forgotten
  [[nodiscard]] std::int64_t largest(Offset from, Offset end) const;
  /// The first that may have a timestamp of at least `time_ms`.
  [[nodiscard]] std::optional<Offset> first_reaching(Offset from, Offset end, std::int64_t time_ms) const;

  /// No event in [from, end) has a timestamp above `bound`.
  void lower(Offset from, Offset end, std::int64_t bound);
  void forget_before(Offset floor);
  [[nodiscard]] std::size_t count() const { return spans_.size(); }

 private:
  /// It ends where the next one begins.
  struct Span {
    Offset first;
    std::int64_t bound = kAnyTimestamp;
  };

  /// The number of the span that has this offset; 0 for one that is forgotten.
  [[nodiscard]] std::size_t holding(Offset offset) const;
  /// Makes a span begin at this offset, and returns its number.
  std::size_t split_at(Offset offset);
  void join_neighbours(Offset frontier);

  std::vector<Span> spans_ = std::vector<Span>(1);  ///< ascending; the last one has no end
};

}  // namespace weir::broker
