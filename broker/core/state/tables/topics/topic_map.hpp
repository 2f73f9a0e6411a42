// A value for some topics, by number. The numbers of forgotten topics leave holes, which take no memory here once they
// span a page. No thread rule.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "values/number.hpp"

namespace weir::broker {

/// `Slot` is a number or an owning pointer. Its default value means that the topic has none.
template <class Slot>
class TopicMap {
 public:
  [[nodiscard]] const Slot& operator[](TopicId topic) const {
    const std::size_t page = page_from(topic);
    return holds(page, topic) ? (*pages_[page].slots)[topic.value % kPageSlots] : none_;
  }

  /// Returns the value that it had.
  Slot set(TopicId topic, Slot value) {
    const std::size_t place = page_from(topic);
    auto page = pages_.begin() + static_cast<std::ptrdiff_t>(place);
    if (!holds(place, topic)) {
      if (!value) { return {}; }
      page = pages_.insert(page, Page{.number = topic.value / kPageSlots});
    }
    page->used += value ? 1 : 0;
    Slot before = std::exchange((*page->slots)[topic.value % kPageSlots], std::move(value));
    if (before && --page->used == 0) { pages_.erase(page); }
    return before;
  }
  Slot erase(TopicId topic) { return set(topic, {}); }

  /// The first topic from this number on that has a value.
  [[nodiscard]] std::optional<TopicId> first_from(TopicId from) const {
    for (std::size_t page = page_from(from); page < pages_.size(); ++page) {
      for (std::size_t slot = holds(page, from) ? from.value % kPageSlots : 0; slot < kPageSlots; ++slot) {
        if ((*pages_[page].slots)[slot]) { return TopicId{(pages_[page].number * kPageSlots) + slot}; }
      }
    }
    return std::nullopt;
  }

 private:
  /// A topic that outlives all its neighbours keeps 512 bytes.
  static constexpr std::size_t kPageSlots = 64;
  struct Page {
    std::uint64_t number = 0;
    std::size_t used = 0;
    std::unique_ptr<std::array<Slot, kPageSlots>> slots = std::make_unique<std::array<Slot, kPageSlots>>();
  };

  [[nodiscard]] bool holds(std::size_t page, TopicId topic) const {
    return page < pages_.size() && pages_[page].number == topic.value / kPageSlots;
  }
  /// Needs no search before the first hole.
  [[nodiscard]] std::size_t page_from(TopicId topic) const {
    const std::uint64_t number = topic.value / kPageSlots;
    if (holds(number, topic)) { return number; }
    return static_cast<std::size_t>(std::ranges::lower_bound(pages_, number, {}, &Page::number) - pages_.begin());
  }

  std::vector<Page> pages_;  ///< ascending
  Slot none_{};
};

}  // namespace weir::broker
