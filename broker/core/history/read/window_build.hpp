// Puts the matching events of one part of a pack in the order of their positions, in short steps.
// One thread at a time, never the core strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/history/read/window_entry.hpp"
#include "broker/core/history/shelf/open_pack.hpp"
#include "broker/core/ports/direction.hpp"

namespace weir::broker {

/// All matching events of one pack in (after, last].
struct PackWindow {
  /// A ReadEvent that does not own its entry, which would cost two atomic operations.
  struct Event {
    std::uint32_t entry = 0;  ///< in `entries`
    std::uint32_t ordinal = 0;
    std::uint32_t body_bytes = 0;
    Offset offset;
    Position position;
    std::uint64_t time_ms = 0;
  };

  std::uint64_t pack = 0;  ///< its number
  std::string selector;    ///< Selector::text()
  Position after;
  Position last;
  std::vector<std::shared_ptr<const wire::PublishView>> entries = {};
  std::vector<Event> events = {};
  std::size_t bytes = 0;          ///< of memory
  std::size_t fetched_bytes = 0;  ///< that were decompressed for it
  bool is_evicted = false;

  [[nodiscard]] bool has(std::uint64_t number, const std::string& text, Position position) const {
    return pack == number && selector == text && after < position && position <= last;
  }
};

class WindowBuild {
 public:
  /// Reads the directory, and decides how far the window reaches from a place. Requires a place in the pack's stretch.
  /// It takes further blocks, up to a MiB of them, to have `events_wanted`. `blocks` outlives the build.
  [[nodiscard]] static PackResult<WindowBuild> begin(const BuiltPack& pack, DecodedBlocks& blocks,
                                                     const Selector& selector, Position from, Direction direction,
                                                     std::size_t events_wanted = 1);

  /// Reads one block, or sorts, or makes one entry. True: the window is complete.
  [[nodiscard]] PackResult<bool> step();
  [[nodiscard]] const PackWindow& window() const { return window_; }
  [[nodiscard]] PackWindow take() && { return std::move(window_); }

 private:
  WindowBuild(storage::PackFilePtr file, OpenPack pack, OpenPack::Slices slices, PackWindow window)
      : file_(std::move(file)), pack_(std::move(pack)), slices_(std::move(slices)), window_(std::move(window)) {}

  [[nodiscard]] PackResult<void> read_block();
  void sort();
  [[nodiscard]] PackResult<void> add_entry();

  storage::PackFilePtr file_;
  OpenPack pack_;
  OpenPack::Slices slices_;  ///< in the order of the file
  std::size_t slices_read_ = 0;
  std::vector<raft::Bytes> blocks_;
  std::vector<OpenPack::Event> rows_;  ///< their texts point into blocks_
  std::vector<std::pair<Position, const OpenPack::Event*>> in_order_;
  WindowEntry entry_;
  PackWindow window_;
};

}  // namespace weir::broker
