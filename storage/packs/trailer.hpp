// The end of a pack, where a reader begins: what the pack is, and where its sections lie
// (storage/README.md#the-trailer). Values and pure functions: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "raft/types.hpp"
#include "storage/error.hpp"
#include "storage/packs/block.hpp"

namespace weir::storage::packs {

/// Which pack this is. The log decides all of it.
struct PackName {
  std::uint64_t number = 0;
  raft::Index first_index;  ///< the stretch of the log that its content comes from
  raft::Index last_index;
  friend bool operator==(const PackName&, const PackName&) = default;
};

/// Numbers are on disk.
enum class PackVersion : std::uint16_t {
  rows = 1,   ///< an event has its id, and each remembered id has another row in the sorted section
  spans = 2,  ///< remembered ids lie beside their events, in the same order; all other ids are digests
};

/// A pack begins with these, in this order; one of version 1 with the first three.
enum class SectionKind : std::uint32_t {
  events = 1,
  directory = 2,
  ids = 3,        ///< sorted; in version 2, only claims, releases and keys of batches
  event_ids = 4,  ///< of the pack's events
  loose_ids = 5,  ///< of events that are gone
  id_directory = 6,
};
/// A reader refuses a pack with an unknown section below this kind, and skips one from here on.
inline constexpr std::uint32_t kRequiredSections = 128;

/// Bytes [begin, end) of the file: blocks, without gaps.
struct Section {
  SectionKind kind = SectionKind::events;
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
  std::uint64_t row_count = 0;
  std::uint64_t digest = 0;  ///< XXH3-64 of each uncompressed block but the index, seeded with the one before
  BlockHandle index{};       ///< its last block; all zero for a section that has a directory
  friend bool operator==(const Section&, const Section&) = default;
};

struct Trailer {
  PackName name;
  std::vector<Section> sections;
  PackVersion version = PackVersion::rows;

  /// Requires that the trailer has it, as one that was decoded does.
  [[nodiscard]] const Section& section(SectionKind kind) const { return sections[static_cast<std::size_t>(kind) - 1]; }
  /// Equal for packs of the same rows, however they were compressed. It leaves out the directories, which have places
  /// and sizes in the file.
  [[nodiscard]] std::uint64_t content_digest() const;
  /// Of all kinds.
  [[nodiscard]] std::uint64_t id_count() const;
  friend bool operator==(const Trailer&, const Trailer&) = default;
};

/// A file ends with the trailer's size, in this many bytes.
inline constexpr std::size_t kTrailerSizeBytes = 4;
/// Room for a thousand sections.
inline constexpr std::size_t kTrailerBytesMax = std::size_t{64} << 10U;

/// Without the size that follows it.
[[nodiscard]] std::string encode_trailer(const Trailer& trailer);
/// `place` is where it begins in the file. Errors: damaged; version for an unknown format, codec, key or section.
[[nodiscard]] std::expected<Trailer, Error> decode_trailer(std::string_view bytes, std::uint64_t place);

}  // namespace weir::storage::packs
