// Finds the selectors that may want a topic. Each is known by a number. Patterns are grouped by their shape, which says
// where their wildcards are, and known there by the hash of their other levels. So a pattern takes about 18 bytes, and
// a search one lookup for each shape that fits the topic's depth. Deterministic; one thread at a time.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/tables/topics/block_set.hpp"

namespace weir::broker {

class SelectorIndex {
 public:
  void add(const Selector& selector, std::uint64_t number);
  void remove(const Selector& selector, std::uint64_t number);
  /// Replaces `found` by the selectors that match this topic or any of its partitions, each once and ascending. Hashes
  /// may collide, so there may be others among them.
  void find(std::string_view whole_topic, std::vector<std::uint64_t>& found) const;

 private:
  struct Shape {
    bool has_rest = false;       ///< `**` follows the levels
    std::size_t depth = 0;       ///< the number of levels, without that
    std::uint32_t any_mask = 0;  ///< a bit for each `*`
    friend std::strong_ordering operator<=>(const Shape&, const Shape&) = default;

    /// `levels`: the hash of each; at least `depth`.
    [[nodiscard]] std::uint64_t hash_of(std::span<const std::uint64_t> levels) const;
  };
  using Row = std::pair<std::uint64_t, std::uint64_t>;  ///< the hash of a pattern, and its selector

  [[nodiscard]] static std::pair<Shape, Row> place_of(const Pattern& pattern, std::uint64_t number);

  std::map<Shape, BlockSet<Row>> shapes_;
};

}  // namespace weir::broker
