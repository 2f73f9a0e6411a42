// Writes a pack from front to back: events sorted by topic, their directory, ids, and the trailer
// (storage/README.md#packs). It neither opens nor flushes a file.
// The caller adds all events, then the sorted ids, and finishes.
//
// It holds one block, an index, and compressed, the directory and the ids of events.
// Thread rule: one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/error.hpp"
#include "storage/packs/block.hpp"
#include "storage/packs/columns.hpp"
#include "storage/packs/rows.hpp"
#include "storage/packs/trailer.hpp"

namespace weir::storage::packs {

/// The uncompressed size of a block, unless it has a single larger row. Larger blocks of events would compress a few
/// per cent better, and slow down the read of one event. The content digest depends on both sizes.
inline constexpr std::size_t kEventBlockBytes = std::size_t{256} << 10U;
/// Ids and the directory are read for single rows.
inline constexpr std::size_t kSortedBlockBytes = std::size_t{32} << 10U;
/// A look-up decodes all ids of a block of events, so that block also ends when they reach this size.
inline constexpr std::size_t kEventIdBlockBytes = std::size_t{64} << 10U;
/// A block cannot end within a copied frame, and must stay far below its limit of rows.
inline constexpr std::uint32_t kSpanEventsMax = 4096;
/// zstd's default, which compresses hundreds of MB a second.
inline constexpr int kZstdLevel = 3;
/// For a node that is behind. Lower levels save little more time, and leave random ids twice as large.
inline constexpr int kLightZstdLevel = 1;

/// After an error, the object must not be used again, and what was appended is no pack.
class PackWriter {
 public:
  using Done = std::expected<void, Error>;
  /// Takes the next bytes of the file.
  using Append = std::function<Done(std::string_view bytes)>;

  PackWriter(PackName name, Append append, int zstd_level = kZstdLevel, PackVersion version = PackVersion::rows);

  /// Requires the bytewise order of topics, and within a topic Slice::precedes. No sorted id may have been added.
  /// Only for version 1.
  [[nodiscard]] Done add(const Event& event);
  /// The same for version 2. Neither a span nor a frame has more than kSpanEventsMax events. The bytes of a frame must
  /// stay in place until finish().
  [[nodiscard]] Done add(const EventSpan& span);
  /// The id of an event that the pack does not have. Only for version 2, at any time, in the order of the events.
  [[nodiscard]] Done add_loose(const Id& id);
  /// Requires the order of sort_key(). Ids with the same key keep their order.
  [[nodiscard]] Done add(const Id& id);
  /// Call once. Error: setup if the pack has more blocks than an index can list (16 GiB of ids).
  [[nodiscard]] std::expected<Trailer, Error> finish();

 private:
  /// A section whose rows are in the order of a key.
  struct SortedSection {
    struct Block {
      std::string last_key;
      std::string stored;
      std::uint64_t raw_size = 0;
    };
    Section section;
    ColumnWriter block{};
    std::string last_key{};
    std::vector<Block> unwritten{};  ///< the directory's blocks wait here until the events end
    ColumnWriter index{};
  };

  /// A section of ids that the directory of ids lists. It waits here until the sorted ids end.
  struct IdSection {
    Section section;  ///< it begins at 0 meanwhile
    ColumnWriter block{};
    std::vector<std::string> unwritten{};
    std::vector<std::pair<std::string, IdSlice>> slices{};  ///< each with its topic's name
    std::size_t placed = 0;                                 ///< so many slices have their handles

    /// Extends the slices. Call it before the rows are written.
    void note(const Id& first, std::uint64_t count);
  };

  [[nodiscard]] std::expected<BlockHandle, Error> append_block(std::string_view stored, std::uint64_t raw_size);
  [[nodiscard]] std::expected<BlockHandle, Error> compress_and_append(const RawBlock& raw);

  void check_order(const Event& next) const;
  [[nodiscard]] bool continues_slice(std::string_view topic) const;
  /// The slice that the topic's next event continues or begins.
  [[nodiscard]] Slice& slice_of(std::string_view topic);
  [[nodiscard]] bool is_full_before(const EventSpan& span) const;
  [[nodiscard]] std::expected<BlockHandle, Error> append_event_block();
  [[nodiscard]] Done end_event_block();
  /// Writes the last events and the directory, unless that is done.
  [[nodiscard]] Done end_events();

  /// All zero if the block is empty.
  [[nodiscard]] std::expected<BlockHandle, Error> end_id_block(IdSection& ids);
  /// Writes both sections and their directory, and adds them to the trailer.
  [[nodiscard]] Done end_id_sections(Trailer& trailer);

  template <class Row>
  [[nodiscard]] Done add_sorted(SortedSection& sorted, const Row& row);
  [[nodiscard]] Done end_block(SortedSection& sorted);
  [[nodiscard]] Done write_blocks(SortedSection& sorted);
  [[nodiscard]] Done end_section(SortedSection& sorted);

  PackName name_;
  PackVersion version_;
  Append append_;
  BlockCompressor compressor_;
  std::uint64_t size_ = 0;  ///< of what was appended

  Section events_{.kind = SectionKind::events};
  ColumnWriter event_block_;
  /// The slices of that block, each with its topic's name. They enter the directory when the block has its handle.
  std::vector<std::pair<std::string, Slice>> slices_;
  std::vector<std::string_view> frames_;  ///< that are copied behind that block
  std::uint64_t framed_bytes_ = 0;        ///< of their bodies
  /// That block began within a topic. It ends with it, so that a read of the next topic need not decompress it.
  bool is_block_a_tail_ = false;
  bool have_events_ended_ = false;

  IdSection event_ids_{.section = {.kind = SectionKind::event_ids}};
  IdSection loose_ids_{.section = {.kind = SectionKind::loose_ids}};

  SortedSection directory_{.section = {.kind = SectionKind::directory}};
  SortedSection ids_{.section = {.kind = SectionKind::ids}};
  std::string key_;  ///< of the row that is being added
};

}  // namespace weir::storage::packs
