// Finds an id that stands twice in one request or entry. No thread rule.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <vector>

namespace weir::broker {

/// Ordinals by the hash of their id, in one array that all requests of an entry use in turn: no allocation per event.
class SiblingIds {
 public:
  /// Forgets everything; makes room for `count` events.
  void begin(std::size_t count) {
    // At most half full, so that a search is short.
    slots_.assign(std::bit_ceil(2 * count), kFree);
  }

  /// The ordinal of an earlier event for which `same` holds; else remembers this one. Equal ids have equal hashes.
  template <class Same>
  std::optional<std::uint32_t> find_or_add(std::uint64_t hash, std::uint32_t ordinal, const Same& same) {
    std::uint32_t& slot = slots_[slot_of(hash, same)];
    if (slot != kFree) { return slot; }
    slot = ordinal;
    return std::nullopt;
  }
  /// The same, but remembers nothing.
  template <class Same>
  [[nodiscard]] std::optional<std::uint32_t> find(std::uint64_t hash, const Same& same) const {
    const std::uint32_t slot = slots_[slot_of(hash, same)];
    return slot == kFree ? std::nullopt : std::optional(slot);
  }

 private:
  template <class Same>
  [[nodiscard]] std::size_t slot_of(std::uint64_t hash, const Same& same) const {
    const std::size_t mask = slots_.size() - 1;
    std::size_t slot = static_cast<std::size_t>(hash) & mask;
    while (slots_[slot] != kFree && !same(slots_[slot])) { slot = (slot + 1) & mask; }
    return slot;
  }

  static constexpr std::uint32_t kFree = std::numeric_limits<std::uint32_t>::max();
  std::vector<std::uint32_t> slots_;  ///< a power of two of them, at least half of them free
};

}  // namespace weir::broker
