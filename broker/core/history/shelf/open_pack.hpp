// Finds slices in the directory of a pack, and their events. It keeps the block that it has read last.
// One thread at a time, never the core strand.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "broker/core/history/shelf/decoded_blocks.hpp"
#include "broker/core/history/shelf/pack_work.hpp"
#include "broker/core/ports/reading.hpp"

namespace weir::broker {

/// What an event or an id weighs besides its texts: its rows and references while a pack is built or read.
inline constexpr std::uint64_t kRowWeight = 256;
/// To open a pack takes as long as to read this many rows.
inline constexpr std::uint64_t kRowsToOpen = 256;

[[nodiscard]] inline std::uint64_t weight_of(const storage::packs::Event& event) {
  return kRowWeight + text_bytes(event) - event.topic.size() - event.content_type.size();
}

class OpenPack {
 public:
  using Slice = storage::packs::Slice;
  using Event = storage::packs::Event;
  using Slices = storage::packs::Rows<Slice>;

  /// Checks that the file is the pack that was built. `shared` outlives the result, which takes blocks from there and
  /// adds those that others may want too.
  [[nodiscard]] static PackResult<OpenPack> open(const BuiltPack& pack, DecodedBlocks* shared = nullptr);

  /// Those of each topic stand together, in order.
  [[nodiscard]] PackResult<Slices> slices(const Selector& selector) const;
  [[nodiscard]] PackResult<Slices> slices_of(std::string_view topic) const;
  [[nodiscard]] PackResult<Slices> all_slices() const;
  [[nodiscard]] storage::packs::PackVersion version() const { return reader_.trailer().version; }
  /// Set if the events are only in the bucket.
  [[nodiscard]] const std::optional<storage::packs::EvictionNote>& eviction() const { return reader_.eviction(); }
  /// Requires an evicted pack.
  [[nodiscard]] WantedBlocks blocks_of(std::span<const Slice> slices) const;
  /// Fails with `evicted` unless the events of all these slices are at hand, so that they are fetched together.
  /// They then stay at hand for as long as this object lives.
  [[nodiscard]] PackResult<void> need(std::span<const Slice> slices);
  /// Valid until the next call. Their texts point into block(). Fails like need(). The slices of a block are read
  /// fastest in their order.
  [[nodiscard]] PackResult<std::span<const Event>> events(const Slice& slice);
  [[nodiscard]] const raft::Bytes& block() const { return block_.block(); }
  /// How many bytes of events this object has decompressed.
  [[nodiscard]] std::size_t decompressed_bytes() const { return decompressed_bytes_; }

 private:
  OpenPack(storage::PackFilePtr file, storage::packs::PackReader reader, storage::packs::SortedReader<Slice> directory,
           DecodedBlocks* shared)
      : file_(std::move(file)), reader_(std::move(reader)), directory_(std::move(directory)), shared_(shared) {}

  [[nodiscard]] PackResult<DecodedBlocks::Directory> directory_block(std::size_t number) const;
  [[nodiscard]] PackResult<raft::Bytes> event_block(const Slice& slice);

  /// Adds the slices that are wanted among those whose topics are `name`, or begin with it if it is a prefix.
  enum class Name : std::uint8_t { partition = 1, topic = 2, prefix = 3 };
  template <class Wanted>
  [[nodiscard]] PackResult<void> add_slices(std::string_view name, Name kind, Wanted wanted, Slices& found) const;

  storage::PackFilePtr file_;
  storage::packs::PackReader reader_;
  storage::packs::SortedReader<Slice> directory_;
  DecodedBlocks* shared_;
  std::size_t decompressed_bytes_ = 0;
  std::optional<storage::packs::BlockHandle> handle_;  ///< of block_
  storage::packs::EventRows block_{raft::Bytes()};
  std::map<std::uint64_t, storage::FetchedBlocks::Block> needed_;  ///< by their places
};

/// A file's content digest is not that of the pack that was built.
[[nodiscard]] storage::Error other_content();

/// Reads only the trailer, and checks that the file is the pack that was built.
[[nodiscard]] PackResult<storage::packs::PackReader> open_built(const BuiltPack& pack);

}  // namespace weir::broker
