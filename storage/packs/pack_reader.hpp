// Reads a pack (storage/README.md#packs). Every byte is verified before it is used, so the result is an error or what
// was written. Errors: damaged; version for a pack of a later build; and those of ReadAt.
// To read a topic, find its slices in directory(), and pass each to events().
//
// Nothing is cached: the caller keeps what it needs again. Thread rule: any thread, if ReadAt allows it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/types.hpp"
#include "storage/error.hpp"
#include "storage/packs/block.hpp"
#include "storage/packs/eviction_note.hpp"
#include "storage/packs/rows.hpp"
#include "storage/packs/trailer.hpp"

namespace weir::storage::packs {

/// Fills `out` with the file's bytes from `offset` on, like File::read_at.
using ReadAt = std::function<std::expected<void, Error>(std::uint64_t offset, std::span<char> out)>;

/// Reads bytes that are in memory, and outlive the result.
[[nodiscard]] ReadAt reading(std::string_view bytes);

/// Rows, and the uncompressed blocks that their texts point into.
template <class Row>
struct Rows {
  std::vector<Row> rows;
  std::vector<raft::Bytes> blocks;
};

/// A directory or the sorted ids of a pack, with the index in memory.
template <class Row>
class SortedReader {
 public:
  /// Reads the section's index.
  [[nodiscard]] static std::expected<SortedReader, Error> open(ReadAt read_at, const Section& section);

  [[nodiscard]] std::size_t block_count() const { return index_.rows.size(); }
  /// Requires number < block_count().
  [[nodiscard]] const BlockHandle& handle(std::size_t number) const { return index_.rows[number].block; }
  /// The rows of one block, in order. Requires number < block_count().
  [[nodiscard]] std::expected<Rows<Row>, Error> block(std::size_t number) const;
  /// The first block that may hold a row with this sort_key() or a later one; block_count() if none does.
  [[nodiscard]] std::size_t block_from(std::string_view key) const;
  /// All rows with this sort_key(), in order. Reads the blocks that hold them, and at most one more.
  [[nodiscard]] std::expected<Rows<Row>, Error> find(std::string_view key) const;

 private:
  SortedReader(ReadAt read_at, const Section& section, Rows<IndexRow> index)
      : read_at_(std::move(read_at)), section_(section), index_(std::move(index)) {}

  ReadAt read_at_;
  Section section_;
  Rows<IndexRow> index_;
};

class PackReader {
 public:
  /// Reads only the trailer. The caller compares its name and digest with those that it expects.
  [[nodiscard]] static std::expected<PackReader, Error> open(ReadAt read_at, std::uint64_t file_size);

  [[nodiscard]] const Trailer& trailer() const { return trailer_; }
  /// Set if the file has no events. Reading them then fails with `evicted`.
  [[nodiscard]] const std::optional<EvictionNote>& eviction() const { return eviction_; }
  [[nodiscard]] std::expected<SortedReader<Slice>, Error> directory() const;
  [[nodiscard]] std::expected<SortedReader<Id>, Error> ids() const;
  /// Requires version 2.
  [[nodiscard]] std::expected<SortedReader<IdSlice>, Error> id_directory() const;
  /// The whole block of a slice of that directory (ids_in). An evicted pack has it too.
  [[nodiscard]] std::expected<Rows<Id>, Error> id_block(const IdSlice& slice) const;

  /// The events of one slice, with one read.
  [[nodiscard]] std::expected<Rows<Event>, Error> events(const Slice& slice) const;
  /// The whole block of a slice, for a reader that wants several of its slices (events_in).
  [[nodiscard]] std::expected<EventRows, Error> event_block(const Slice& slice) const;
  /// The same in two steps, for a block that may come from elsewhere. The bytes end with those of its ids.
  [[nodiscard]] std::expected<std::string, Error> stored_event_block(const BlockHandle& handle) const;
  [[nodiscard]] std::expected<raft::Bytes, Error> decompress_events(
      const Slice& slice, std::string_view stored, CopiedFrames copied = CopiedFrames::decompress) const;
  /// Reads a block and compares its checksum. It is decompressed only if it has copied frames, as no node has done that
  /// when it built the pack.
  [[nodiscard]] std::expected<void, Error> verify(SectionKind section, const BlockHandle& handle) const;
  [[nodiscard]] std::expected<void, Error> verify(const IdSlice& slice) const;

 private:
  PackReader(ReadAt read_at, Trailer trailer) : read_at_(std::move(read_at)), trailer_(std::move(trailer)) {}

  [[nodiscard]] static std::expected<PackReader, Error> open_evicted(ReadAt read_at, EvictionNote note);

  ReadAt read_at_;
  Trailer trailer_;
  std::optional<EvictionNote> eviction_;
};

/// The slice's events among those of its block. damaged if they are not what the slice says.
[[nodiscard]] std::expected<std::span<const Event>, Error> events_in(std::span<const Event> block, const Slice& slice);
/// The same, without decoding the others. Valid as EventRows::read.
[[nodiscard]] std::expected<std::span<const Event>, Error> events_in(EventRows& block, Slice slice);
/// Likewise for ids.
[[nodiscard]] std::expected<std::span<const Id>, Error> ids_in(std::span<const Id> block, const IdSlice& slice);

}  // namespace weir::storage::packs
