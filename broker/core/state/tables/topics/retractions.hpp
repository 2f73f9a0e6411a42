// The recent removals of events and topics, for readers that follow them (docs/design/reading.md#following-removals).
// Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <ranges>
#include <string_view>

#include "broker/core/ports/retraction.hpp"
#include "broker/core/state/saving/saved_table.hpp"

namespace weir::broker {

/// A reader may be away for a week.
inline constexpr std::uint64_t kRetractionsKeptMs = std::uint64_t{7} * 24 * 3600 * 1000;
/// Of SavedTable::saved_bytes: half a million events, or about 60,000 removals of one event or topic. Members must
/// agree on it.
inline constexpr std::size_t kRetractionsBytesMax = std::size_t{8} << 20U;

struct RetractionRow : Retraction {
  raft::Index index = {};  ///< the entry that made it
  std::uint64_t time_ms = 0;

  void compared(ImageWriter& image, std::uint64_t number) const;
  void save(ImageWriter& image, std::uint64_t number) const;
  std::uint64_t restore(ImageReader& image);
};
/// By number, without holes.
using Retractions = SavedTable<std::uint64_t, RetractionRow>;

/// The last record that was dropped, of the topics in one bucket.
struct DroppedRetraction {
  RetractionMark mark;

  void compared(ImageWriter& image, std::uint32_t bucket) const;
  void save(ImageWriter& image, std::uint32_t bucket) const;
  std::uint32_t restore(ImageReader& image);
};
/// By bucket, so that one application's removals seldom cause a gap for the readers of another.
using DroppedRetractions = SavedTable<std::uint32_t, DroppedRetraction>;

/// Has every topic.
inline constexpr std::uint32_t kBucketOfAllTopics = 0;
/// The bucket of the topics that a name or pattern can match, by its first level.
[[nodiscard]] std::uint32_t retraction_bucket(std::string_view pattern);

/// Zero if the bucket has lost nothing.
[[nodiscard]] RetractionMark last_dropped(const DroppedRetractions& dropped, std::uint32_t bucket = kBucketOfAllTopics);
/// Of the newest record, kept or not. Zero if there never was one.
[[nodiscard]] RetractionMark last_retraction(const Retractions& kept, const DroppedRetractions& dropped);

/// The records of the entry that was applied last, newest first.
[[nodiscard]] inline auto retractions_of(const Retractions& kept, raft::Index last) {
  return kept.rows() | std::views::reverse | std::views::values |
         std::views::take_while([last](const RetractionRow& row) { return row.index == last; });
}

}  // namespace weir::broker
