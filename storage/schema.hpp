// Every byte that storage/ writes into its files: keys, rows and chunks (storage/README.md has pictures). Pure
// functions, safe from any thread.
//
// Numbers are little-endian, except in keys, which are big-endian so that LMDB's byte order is their order. Magic
// numbers, versions and row keys are never re-used.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raft/entry.hpp"
#include "storage/error.hpp"

namespace weir::storage {

/// The version of everything in a data folder. Older builds refuse newer versions. No release has written version 1.
/// Version 3: files can be rewritten; only the head of such a file has it, all other rows have 2.
inline constexpr std::uint16_t kFormatVersion = 3;

// --- rows of state.mdb

inline constexpr std::string_view kIdentityKey{"\x01", 1};
inline constexpr std::string_view kHardStateKey{"\x02", 1};
inline constexpr std::string_view kSegmentListKey{"\x03", 1};

struct IdentityRow {
  std::uint64_t incarnation = 0;
  std::string node;        ///< at most 255 bytes
  std::string cluster_id;  ///< at most 255 bytes; empty until the node is a member
};

/// A segment that must exist. Its part of the log ends before the first index of the next segment in the list. Entries
/// that its file has from there on were truncated.
struct SegmentRecord {
  raft::Index first_index;
  std::uint64_t segment_id = 0;  ///< random: distinguishes files that begin at the same index
  friend bool operator==(const SegmentRecord&, const SegmentRecord&) = default;
};

[[nodiscard]] std::string encode_identity(const IdentityRow& row);
[[nodiscard]] std::expected<IdentityRow, Error> decode_identity(std::string_view value);

/// `incarnation` binds the row to its folder.
[[nodiscard]] std::string encode_hard_state(const raft::HardState& state, std::uint64_t incarnation);
[[nodiscard]] std::expected<raft::HardState, Error> decode_hard_state(std::string_view value,
                                                                      std::uint64_t incarnation);

[[nodiscard]] std::string encode_segment_list(std::span<const SegmentRecord> segments);
[[nodiscard]] std::expected<std::vector<SegmentRecord>, Error> decode_segment_list(std::string_view value);

// --- rows of a segment: the head under key 0, and each chunk under its first Raft index. Keys from 2^63 on are free
// (kNumberLimit keeps indexes far below).

[[nodiscard]] std::string segment_key(raft::Index index);
[[nodiscard]] raft::Index index_of_key(std::string_view key);
[[nodiscard]] std::string segment_file_name(const SegmentRecord& record);

/// The end of the chain of chunks, which the next chunk continues.
struct ChainEnd {
  std::uint64_t sequence = 0;
  std::uint64_t checksum = 0;
  friend bool operator==(const ChainEnd&, const ChainEnd&) = default;
};

/// The end of the original file's chain, which the next file continues. The rewritten file's own chunks do not have it.
struct RewrittenEnd {
  raft::Index last_index;  ///< the rewritten file ends here too, for good
  /// The checksum of the chunk that held last_index, and the highest sequence used up to there.
  ChainEnd chain;
  friend bool operator==(const RewrittenEnd&, const RewrittenEnd&) = default;
};

struct SegmentHead {
  std::uint64_t segment_id = 0;
  raft::Index first_index;  ///< the first chunk in this segment begins here
  /// The highest sequence used before, even if a truncation has removed the chunk that had it.
  std::uint64_t sequence_floor = 0;
  std::uint64_t previous_checksum = 0;  ///< of the chunk with the entry before; 0 for the first segment
  raft::Term previous_term;             ///< of the entry before; 0 for the first segment
  std::optional<RewrittenEnd> rewritten = std::nullopt;
  friend bool operator==(const SegmentHead&, const SegmentHead&) = default;
};

[[nodiscard]] std::string encode_segment_head(const SegmentHead& head);
[[nodiscard]] std::expected<SegmentHead, Error> decode_segment_head(std::string_view value);

struct ChunkHeader {
  std::uint64_t segment_id = 0;
  std::uint64_t sequence = 0;  ///< rises with every write, across truncations
  raft::Index first_index;
  raft::Term last_term;
  std::uint32_t count = 0;
  std::uint64_t previous_checksum = 0;
};

inline constexpr std::size_t kChunkHeaderSize = 80;
inline constexpr std::size_t kRecordHeaderSize = 24;
/// A chunk gets no more entries once its records take this many bytes. So it has at most this size and one entry.
inline constexpr std::size_t kChunkBytesTarget = std::size_t{1} << 20U;
/// A larger entry is a bug of the caller, because it would not fit through a peer's frame (16 MiB).
inline constexpr std::size_t kEntryDataBytesMax = std::size_t{16} << 20U;

/// Bytes of an entry's record: header, data, padding to a multiple of 8.
[[nodiscard]] std::size_t record_size(std::size_t data_size);
/// Size of a chunk whose records take `body_size`. Large enough that LMDB never puts it into a shared leaf page.
[[nodiscard]] std::size_t chunk_size(std::size_t body_size, std::size_t page_size);

/// Fills `out` (chunk_size bytes) with `kept`, finished records of an older chunk, and a record for each of `entries`.
/// Returns the chunk's checksum.
std::uint64_t write_chunk(std::span<char> out, const ChunkHeader& header, std::string_view kept,
                          std::span<const raft::Entry* const> entries);

/// A chunk begins this far into its first page, behind LMDB's header or the journal's mark.
inline constexpr std::size_t kChunkPlaceInPage = 16;
/// What a chunk takes in the file, in the tree as in the journal.
[[nodiscard]] std::size_t bytes_in_pages(std::size_t chunk_size, std::size_t page_size);
/// The pages that hold a chunk in the journal.
[[nodiscard]] std::string journal_pages(std::string_view chunk, std::size_t page_size);
[[nodiscard]] bool is_journal_page(std::string_view page);

/// The header fields of something that looks like a chunk. They are not verified.
struct ChunkClaim {
  std::uint64_t segment_id = 0;
  std::uint64_t sequence = 0;
  raft::Index first_index;
  std::uint64_t previous_checksum = 0;
  std::uint32_t size = 0;  ///< of the whole value
};
/// Empty if `bytes` (kChunkHeaderSize of them) do not look like a chunk's header. Only for scans.
[[nodiscard]] std::optional<ChunkClaim> claim_of_chunk(std::string_view bytes);

struct RecordView {
  raft::Term term;
  raft::Command command = raft::Command::noop;
  std::uint64_t checksum = 0;
  std::string_view data;
};

/// A verified chunk, read in place. Valid as long as the bytes it was made from.
class ChunkView {
 public:
  /// damaged if any byte has changed; version if a later build wrote it.
  [[nodiscard]] static std::expected<ChunkView, Error> verify(std::string_view value);

  [[nodiscard]] const ChunkHeader& header() const { return header_; }
  [[nodiscard]] std::uint64_t checksum() const { return checksum_; }
  [[nodiscard]] ChainEnd chain_end() const { return {header_.sequence, checksum_}; }
  [[nodiscard]] raft::Index last_index() const { return header_.first_index + (header_.count - 1); }
  /// All records, one after the other.
  [[nodiscard]] std::string_view body() const { return body_; }

 private:
  ChunkView(const ChunkHeader& header, std::uint64_t checksum, std::string_view body)
      : header_(header), checksum_(checksum), body_(body) {}
  ChunkHeader header_;
  std::uint64_t checksum_;
  std::string_view body_;
};

/// The record at `offset` of a verified body. Requires that one starts there.
[[nodiscard]] RecordView record_at(std::string_view body, std::size_t offset);

}  // namespace weir::storage
