// An ordered set of small values that takes little more memory than they do: a sorted list of sorted blocks. A node of
// std::set would take three times as much. Every change invalidates all iterators. No thread rule.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <iterator>
#include <utility>
#include <vector>

namespace weir::broker {

/// `Key` projects a value to what it is ordered and found by.
template <class T, class Key = std::identity>
class BlockSet {
  using Blocks = std::vector<std::vector<T>>;

 public:
  class Iterator {
   public:
    using iterator_category = std::bidirectional_iterator_tag;
    using value_type = T;
    using difference_type = std::ptrdiff_t;
    using pointer = const T*;
    using reference = const T&;

    Iterator() = default;
    friend bool operator==(const Iterator&, const Iterator&) = default;
    const T& operator*() const { return (*block_)[slot_]; }
    const T* operator->() const { return &**this; }
    Iterator& operator++() {
      if (++slot_ == block_->size()) { *this = Iterator(block_ + 1, 0); }
      return *this;
    }
    Iterator& operator--() {
      if (slot_ == 0) { slot_ = (--block_)->size(); }
      --slot_;
      return *this;
    }

   private:
    friend class BlockSet;
    Iterator(typename Blocks::const_iterator block, std::size_t slot) : block_(block), slot_(slot) {}

    typename Blocks::const_iterator block_;
    std::size_t slot_ = 0;
  };

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] Iterator begin() const { return {blocks_.begin(), 0}; }
  [[nodiscard]] Iterator end() const { return {blocks_.end(), 0}; }
  [[nodiscard]] const T& back() const { return blocks_.back().back(); }

  [[nodiscard]] Iterator lower_bound(const auto& key) const {
    return first_not([&key](const T& value) { return Key{}(value) < key; });
  }
  [[nodiscard]] Iterator upper_bound(const auto& key) const {
    return first_not([&key](const T& value) { return Key{}(value) <= key; });
  }
  [[nodiscard]] Iterator find(const auto& key) const {
    const Iterator place = lower_bound(key);
    return place != end() && Key{}(*place) == key ? place : end();
  }

  /// How many values there are from `place` on. It visits each block from there, so its cost is at most block_count().
  [[nodiscard]] std::size_t count_from(Iterator place) const {
    std::size_t count = 0;
    for (auto block = place.block_; block != blocks_.end(); ++block) { count += block->size(); }
    return count - place.slot_;
  }
  [[nodiscard]] std::size_t block_count() const { return blocks_.size(); }

  /// Replaces a value with the same key.
  void put(const T& value) {
    Iterator place = lower_bound(Key{}(value));
    if (place == end()) {
      if (blocks_.empty()) { blocks_.emplace_back(); }
      place = {blocks_.cend() - 1, blocks_.back().size()};
    }
    const auto block = block_of(place);
    if (place.slot_ < block->size() && Key{}(*place) == Key{}(value)) {
      (*block)[place.slot_] = value;
      return;
    }
    if (block->size() == block->capacity()) { block->reserve(block->size() + kSpare); }
    block->insert(block->begin() + static_cast<std::ptrdiff_t>(place.slot_), value);
    ++size_;
    if (block->size() == kBlockMax) { split(block); }
  }

  /// Does nothing if no value has its key.
  void erase(const T& value) {
    const Iterator place = find(Key{}(value));
    if (place == end()) { return; }
    const auto block = block_of(place);
    block->erase(block->begin() + static_cast<std::ptrdiff_t>(place.slot_));
    --size_;
    if (block->empty()) {
      blocks_.erase(block);
    } else if (block->capacity() > (2 * block->size()) + kSpare) {
      block->shrink_to_fit();
    }
  }

 private:
  /// A change moves half a block, and now and then half of the list.
  static constexpr std::size_t kBlockMax = 128;
  static constexpr std::size_t kSpare = 16;

  [[nodiscard]] Iterator first_not(auto is_before) const {
    const auto block = std::ranges::partition_point(blocks_, [&](const auto& each) { return is_before(each.back()); });
    if (block == blocks_.end()) { return end(); }
    return {block, static_cast<std::size_t>(std::ranges::partition_point(*block, is_before) - block->begin())};
  }

  [[nodiscard]] typename Blocks::iterator block_of(Iterator place) {
    return blocks_.begin() + (place.block_ - blocks_.cbegin());
  }

  void split(typename Blocks::iterator block) {
    std::vector<T> upper(block->begin() + (kBlockMax / 2), block->end());
    block->resize(kBlockMax / 2);
    block->shrink_to_fit();
    blocks_.insert(block + 1, std::move(upper));
  }

  Blocks blocks_;  ///< none is empty
  std::size_t size_ = 0;
};

}  // namespace weir::broker
