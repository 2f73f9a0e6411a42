// Sorts the records of runs (id_run.hpp), a few thousand at a time. One thread uses it.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <ranges>
#include <span>
#include <utility>
#include <vector>

#include "storage/ids/id_record.hpp"

namespace weir::storage {

/// Sorts as many records as fit into the processor's cache. Keys are spread evenly, so a key nearly gives its place.
class IdSorter {
 public:
  /// The result is valid until the next call.
  std::span<const IdRecord> sorted(std::span<const IdRecord> records) {
    if (records.empty()) { return {}; }
    const auto [least, most] = std::ranges::minmax(records | std::views::transform(&IdRecord::key_and_ordinal));
    // One or two parts for each record, of equal ranges of keys.
    const auto shift =
        std::max(std::bit_width(most - least), std::bit_width(records.size())) - std::bit_width(records.size());
    const auto part_of = [least, shift](const IdRecord& record) { return (record.key_and_ordinal - least) >> shift; };
    ends_.assign(((most - least) >> shift) + 2, 0);
    for (const IdRecord& record : records) { ++ends_[part_of(record) + 1]; }
    const bool is_even = std::ranges::max(ends_) <= kPartMax;
    std::partial_sum(ends_.begin(), ends_.end(), ends_.begin());
    sorted_.resize(records.size());
    for (const IdRecord& record : records) { sorted_[ends_[part_of(record)]++] = record; }
    if (is_even) {
      sort_by_insertion();
    } else {
      std::ranges::sort(sorted_);
    }
    return sorted_;
  }

 private:
  /// Only an id that returns again and again makes a larger part.
  static constexpr std::uint32_t kPartMax = 32;

  void sort_by_insertion() {
    for (std::size_t i = 1; i < sorted_.size(); ++i) {
      for (std::size_t at = i; at > 0 && sorted_[at] < sorted_[at - 1]; --at) {
        std::swap(sorted_[at], sorted_[at - 1]);
      }
    }
  }

  std::vector<std::uint32_t> ends_;
  std::vector<IdRecord> sorted_;
};

}  // namespace weir::storage
