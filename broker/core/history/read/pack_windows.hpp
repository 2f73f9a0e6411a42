// Reads packed events in the order of their positions, or in reverse. A pack is sorted by topic, so they are put in
// order window by window, and recent windows are kept (docs/design/packs.md#reading).
// One thread at a time: the lane of reads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "broker/core/history/read/window_build.hpp"

namespace weir::broker {

struct PackQuery {
  Selector selector;
  Position from;  ///< a place on the shelf
  ReadLimits limits;
  Direction direction = Direction::forward;
  /// If not empty, a pack that has none of these topics is of no interest.
  std::vector<std::string> topics = {};
};

struct PackedEvents {
  std::vector<ReadEvent> events;  ///< in the query's direction; some may have been removed since they were packed
  Position passed;                ///< no others match as far as this place
  std::size_t fetched_bytes = 0;  ///< that were decompressed
  bool are_evicted = false;       ///< some of the packs that it has passed
};

/// How far windows are to be built for a forward reader, and how far that has come.
struct LookAhead {
  Selector selector;
  Position from;
  std::size_t events = 0;   ///< that are still wanted behind `from`
  std::size_t windows = 0;  ///< that were passed or begun
  std::size_t bytes = 0;    ///< of those that were passed
};

class PackWindows {
 public:
  /// Windows and blocks share `bytes_max`: whichever take more make way. The newest window stays, even if it is larger
  /// than `bytes_max`.
  explicit PackWindows(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  /// Returns the next matching events, until the limits are reached or it has done a fair amount of work.
  [[nodiscard]] PackResult<PackedEvents> read(const Shelf& shelf, const PackQuery& query);
  /// One short step toward what a reader will ask for next. True: nothing is left to do. An error ends the work; the
  /// read itself will report that. Requires that the look-ahead before has ended.
  [[nodiscard]] bool build_ahead(const Shelf& shelf, LookAhead& look);

 private:
  /// The pack, the selector and the last position of a window. No window lies within another.
  using Key = std::tuple<std::uint64_t, std::string, Position>;
  using Place = std::list<PackWindow>::iterator;

  /// The window with which the query continues from this place. Valid until the next call.
  [[nodiscard]] PackResult<const PackWindow*> window(const BuiltPack& pack, const PackQuery& query, Position from,
                                                     std::size_t& fetched_bytes);
  /// Passes the windows that are kept, and begins the first that is not. False: none is wanted.
  [[nodiscard]] bool begin_ahead(const Shelf& shelf, LookAhead& look);
  /// The kept window that has this position; the end if there is none.
  [[nodiscard]] Place find(std::uint64_t pack, const std::string& selector, Position position);
  void keep(PackWindow window);

  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::list<PackWindow> windows_;  ///< most recently used first
  std::map<Key, Place> places_;
  std::unique_ptr<DecodedBlocks> blocks_ = std::make_unique<DecodedBlocks>();
  std::optional<WindowBuild> ahead_;  ///< points to `blocks_`
};

}  // namespace weir::broker
