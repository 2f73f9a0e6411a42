// The log as a chain of files, and what can be said about it without reading them. Safe from any thread.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "raft/types.hpp"
#include "storage/lmdb/env.hpp"
#include "storage/lmdb/page_file.hpp"
#include "storage/log/journal.hpp"
#include "storage/log_store.hpp"
#include "storage/schema.hpp"
#include "storage/shared_file.hpp"

namespace weir::storage {

/// One file of the log. Only the newest is written to, and only that one is kept open.
struct Segment {
  SegmentRecord record;
  SegmentHead head;  ///< as it was when the segment was created or opened
  std::shared_ptr<SharedFile> file;
  std::shared_ptr<Env> env = nullptr;                              ///< null once the segment has rolled
  std::uint64_t rolled_bytes = 0;                                  ///< the size of its content once it has rolled
  std::unique_ptr<Journal> journal = std::make_unique<Journal>();  ///< empty once the segment has rolled

  [[nodiscard]] const std::string& path() const { return file->path(); }
  [[nodiscard]] std::uint64_t used_bytes() const { return env ? env->used_bytes() : rolled_bytes; }

  /// Whether pages that are not in memory are read together with those that follow.
  enum class ReadAhead : std::uint8_t { on = 1, off = 2 };
  /// The rows of a segment that has rolled, from the one that has this entry. Mapping the file for that would stall
  /// other threads (docs/design/limits.md#scheduling).
  [[nodiscard]] std::expected<void, Error> read_rolled(raft::Index from, ReadAhead read_ahead,
                                                       const RowReader& reader) const;
};
/// All files of the log in the order of their indexes; at least one. The last one is in use, the others have rolled.
using Segments = std::vector<std::shared_ptr<const Segment>>;

/// A file of the log that has rolled, so it never changes again.
struct RolledFile {
  std::string generation;  ///< the folder that it is in
  SegmentRecord record;
  raft::Index end;  ///< the index after the last entry that counts
  friend bool operator==(const RolledFile&, const RolledFile&) = default;
};

[[nodiscard]] raft::Index first_index_of(const std::shared_ptr<const Segment>& segment);
/// The list that state.mdb has of them.
[[nodiscard]] std::vector<SegmentRecord> records_of(const Segments& segments);
[[nodiscard]] std::vector<std::string> paths_of(const Segments& segments);

/// All but the last, as the scrub needs them.
[[nodiscard]] std::vector<RolledFile> rolled_files(const Segments& segments);
/// See LogStore::log_files.
[[nodiscard]] std::vector<LogFile> log_files(const Segments& segments);
/// See LogStore::log_bytes.
[[nodiscard]] std::uint64_t log_bytes(const Segments& segments);
/// See LogStore::hollow_to.
[[nodiscard]] raft::Index hollow_to(const Segments& segments);

}  // namespace weir::storage
