// How large entries of the log, batches and events may be.
#pragma once

#include <cstddef>

namespace weir::wire {

/// docs/design/publishing.md#sizes
inline constexpr std::size_t kEntryBytesMax = std::size_t{12} << 20U;
inline constexpr std::size_t kBatchEventsMax = 65'536;
/// For a record batch, from Level::large_batches on. Kafka's largest has 1 MiB, and a record takes 7 bytes or
/// more. Merged entries have always had so many events.
inline constexpr std::size_t kRecordBatchEventsMax = 4 * kBatchEventsMax;
inline constexpr std::size_t kBatchBytesMax = std::size_t{8} << 20U;
inline constexpr std::size_t kEventBytesMax = std::size_t{1} << 20U;
/// The names of headers in a client's request, each counted for every event that has it. An entry stores a name once,
/// and a pack with each event.
inline constexpr std::size_t kHeaderNameBytesMax = std::size_t{16} << 20U;
/// The most that PublishView::verify accepts: as much as a frame can carry. A merged entry may be larger than the sum
/// of its requests (PublishView::merged_bytes_max), and what is in the log must never be refused for its size.
inline constexpr std::size_t kMergedBytesMax = std::size_t{16} << 20U;

}  // namespace weir::wire
