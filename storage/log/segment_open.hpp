// Opens the segment files of a generation, and creates new ones. Used by the thread that opens the store and by its
// writing thread.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "storage/durability.hpp"
#include "storage/error.hpp"
#include "storage/log/segment.hpp"
#include "storage/log/segment_files.hpp"

namespace weir::storage {

/// How many threads can read a segment at the same time: the size of LMDB's table of readers (FAULTS 50).
inline constexpr std::uint32_t kLogReadersMax = 64;

struct SegmentOptions {
  std::uint64_t segment_bytes = 0;  ///< the size at which a file is full
  Durability durability = Durability::two_flushes;
};

/// Creates a file with this head and room for `bytes`. File and name are durable. Uses a prepared file if `files` has
/// one. After disk_full nothing is left of it.
[[nodiscard]] std::expected<std::shared_ptr<Segment>, Error> create_segment(const std::string& generation,
                                                                            const SegmentHead& head,
                                                                            std::uint64_t bytes,
                                                                            const SegmentOptions& options,
                                                                            SegmentFiles* files);

struct OpenedSegments {
  Segments segments;
  std::shared_ptr<Segment> active;  ///< the last segment, open for writing
};
/// Takes files that recover_log has accepted, and maps the last; `heads` are the ones that it found.
[[nodiscard]] std::expected<OpenedSegments, Error> open_segments(const std::string& generation,
                                                                 std::span<const SegmentRecord> records,
                                                                 std::span<const SegmentHead> heads,
                                                                 const SegmentOptions& options);
/// A segment that is no longer written to. It holds no descriptor. Its content ends where the used part of the file
/// ends.
[[nodiscard]] std::expected<std::shared_ptr<const Segment>, Error> open_rolled_segment(const std::string& generation,
                                                                                       const SegmentRecord& record,
                                                                                       const SegmentHead& head);

/// Removes LMDB's lock files, which come from a process that has exited or from another build of LMDB (FAULTS 53). The
/// folder's own lock says that nobody uses them.
[[nodiscard]] std::expected<void, Error> remove_lock_files(const std::string& generation);
/// Removes what a crash left: prepared files, and segments that are not in the list. damaged if such a segment is newer
/// than everything in the list (its sequences are above `highest_sequence`): then the list is an old copy.
[[nodiscard]] std::expected<void, Error> remove_left_over_files(const std::string& generation,
                                                                std::span<const SegmentRecord> records,
                                                                std::uint64_t highest_sequence);

}  // namespace weir::storage
