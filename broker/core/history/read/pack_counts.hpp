// Counts the packed events of a selector's topics: for the lag of a group, and to find the last N. The counts of whole
// packs are remembered, because a group that is far behind is asked about again and again.
// One thread at a time: the lane of reads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>

#include "broker/core/history/shelf/open_pack.hpp"

namespace weir::broker {

/// The matching topics that have lost events in the packs that are counted.
struct TopicFloors {
  struct Floor {
    Offset first_offset;
    Position created_after;
  };
  std::map<std::string, Floor, std::less<>> floors;
  Position forgotten_to;  ///< unless it is 0, `floors` has all that match, and other names retain nothing up to here
  Position removed_to;    ///< the highest of them
};

struct PackedCount {
  std::uint64_t events = 0;
  std::uint64_t oldest_ms = UINT64_MAX;  ///< log time of the first of them

  void add(const PackedCount& more);
};

class PackCounts {
 public:
  struct Question {
    ShelfPtr shelf;
    Selector selector;
    TopicFloors floors;
  };
  /// How far an answer has come. It begins at {}.
  struct Progress {
    std::size_t packs = 0;
    PackedCount count;
  };

  // --- Each does a fair amount of work. Empty: call it again.
  /// The retained events after a position.
  [[nodiscard]] std::optional<PackResult<PackedCount>> count(const Question& question, Position after,
                                                             Progress& progress);
  /// The position before the last `count` retained events of the shelf.
  [[nodiscard]] std::optional<PackResult<Position>> last(const Question& question, std::uint64_t count,
                                                         Progress& progress);

 private:
  /// Counts in `opened` if it has to read the pack.
  [[nodiscard]] PackResult<PackedCount> count_in(const BuiltPack& pack, const Question& question,
                                                 const std::string& text, Position after, std::size_t& opened);

  std::map<std::string, std::unordered_map<std::uint64_t, PackedCount>> whole_;  ///< by selector and number of the pack
  std::size_t remembered_ = 0;
};

}  // namespace weir::broker
