// An ascending list of positions that grows near its end and loses any of them. It takes a quarter of the memory of a
// std::set or less, as an erased position is only marked, until half are. Values only: no thread rule.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "raft/types.hpp"

namespace weir::broker {

class PositionList {
 public:
  /// Requires that the list never had it. Moves the positions behind it.
  void insert(Position position) {
    slots_.insert(std::ranges::upper_bound(slots_, slot_of(position)), slot_of(position));
  }

  /// Requires that the list has it.
  void erase(Position position) {
    *std::ranges::lower_bound(slots_, slot_of(position)) |= kErased;
    if (2 * ++erased_count_ <= slots_.size()) { return; }
    std::erase_if(slots_, is_erased);
    slots_.shrink_to_fit();
    erased_count_ = 0;
  }

  [[nodiscard]] std::optional<Position> first_after(Position after) const {
    const auto found = std::find_if_not(std::ranges::upper_bound(slots_, slot_of(after)), slots_.end(), is_erased);
    return found == slots_.end() ? std::nullopt : std::optional(Position{*found >> 1U});
  }

 private:
  /// The lowest bit of a slot, so that it does not change the order.
  static constexpr std::uint64_t kErased = 1;

  [[nodiscard]] static std::uint64_t slot_of(Position position) { return position.value << 1U; }
  [[nodiscard]] static bool is_erased(std::uint64_t slot) { return (slot & kErased) != 0; }

  std::vector<std::uint64_t> slots_;
  std::size_t erased_count_ = 0;
};

}  // namespace weir::broker
