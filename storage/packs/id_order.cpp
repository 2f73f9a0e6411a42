// Keys are long, begin alike, and lie scattered in memory. So they are written once, side by side, and each is
// represented by two numbers, made of the first bytes in which the keys differ. Those that these do not tell apart are
// sorted in another round, by later bytes.
#include "storage/packs/id_order.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <boost/sort/pdqsort/pdqsort.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "values/little_endian.hpp"

namespace weir::storage::packs {
namespace {

/// Up to kBytes of a key, padded with zeros, and then their number. Excerpts are in the order of their keys.
struct KeyExcerpt {
  static constexpr std::size_t kBytes = 15;
  /// In place of the number, if the key is longer.
  static constexpr std::size_t kGoesOn = kBytes + 1;

  std::uint64_t high = 0;
  std::uint64_t low = 0;
  friend bool operator==(const KeyExcerpt&, const KeyExcerpt&) = default;

  [[nodiscard]] static KeyExcerpt of(std::string_view rest) {
    std::array<char, kBytes + 1> bytes{};
    rest.copy(bytes.data(), kBytes);
    const auto big_endian = [&bytes](std::size_t at) {
      return std::byteswap(little_endian::load<std::uint64_t>(&bytes[at]));
    };
    return {.high = big_endian(0), .low = big_endian(sizeof high) | std::min(rest.size(), kGoesOn)};
  }
  [[nodiscard]] bool goes_on() const { return (low & UINT8_MAX) == kGoesOn; }
};

struct RankedId {
  KeyExcerpt excerpt;
  std::size_t number = 0;  ///< in the order given

  /// Without a branch: the processor could not predict the order of random ids.
  friend bool operator<(const RankedId& one, const RankedId& other) {
    const auto precedes = [](std::uint64_t left, std::uint64_t right, unsigned on_tie) {
      return static_cast<unsigned>(left < right) | (static_cast<unsigned>(left == right) & on_tie);
    };
    const auto by_number = static_cast<unsigned>(one.number < other.number);
    return precedes(one.excerpt.high, other.excerpt.high, precedes(one.excerpt.low, other.excerpt.low, by_number)) != 0;
  }
};

class IdRanking {
 public:
  explicit IdRanking(std::span<const Id* const> ids) {
    constexpr std::size_t kSeparators = 2;
    std::size_t bytes = 0;
    for (const Id* const id : ids) { bytes += id->topic.size() + id->source.size() + id->id.size() + kSeparators; }
    keys_.reserve(bytes);
    begins_.reserve(ids.size() + 1);
    begins_.push_back(0);
    for (const Id* const id : ids) {
      append_sort_key(keys_, *id);
      begins_.push_back(keys_.size());
    }
  }

  void sort(std::span<RankedId> all) {
    leave_unsorted(all);
    while (!unsorted_.empty()) {
      const std::span<RankedId> part = unsorted_.back();
      unsorted_.pop_back();
      const std::size_t shared = shared_bytes(part);
      for (RankedId& each : part) { each.excerpt = KeyExcerpt::of(key_of(each).substr(shared)); }
      boost::sort::pdqsort_branchless(part.begin(), part.end(), std::less<>());
      find_ties(part);
    }
  }

 private:
  [[nodiscard]] std::string_view key_of(const RankedId& ranked) const {
    return {keys_.data() + begins_[ranked.number], keys_.data() + begins_[ranked.number + 1]};
  }

  /// The size of the prefix that all these keys have.
  [[nodiscard]] std::size_t shared_bytes(std::span<const RankedId> part) const {
    std::string_view prefix = key_of(part.front());
    for (const RankedId& each : part) {
      const std::string_view key = key_of(each);
      if (!key.starts_with(prefix)) { prefix = {prefix.begin(), std::ranges::mismatch(prefix, key).in1}; }
    }
    return prefix.size();
  }

  void find_ties(std::span<RankedId> sorted) {
    for (auto begin = sorted.begin(); begin != sorted.end();) {
      const KeyExcerpt excerpt = begin->excerpt;
      const auto end = std::find_if(begin, sorted.end(), [&](const RankedId& each) { return each.excerpt != excerpt; });
      if (excerpt.goes_on()) { leave_unsorted({begin, end}); }
      begin = end;
    }
  }

  void leave_unsorted(std::span<RankedId> part) {
    if (part.size() > 1) { unsorted_.push_back(part); }
  }

  std::string keys_;
  std::vector<std::size_t> begins_;  ///< of each key, and then the end of the last
  std::vector<std::span<RankedId>> unsorted_;
};

}  // namespace

void sort_ids(std::vector<const Id*>& ids) {
  std::vector<RankedId> ranked(ids.size());
  for (std::size_t number = 0; number < ids.size(); ++number) { ranked[number].number = number; }
  IdRanking(ids).sort(ranked);
  std::vector<const Id*> sorted;
  sorted.reserve(ids.size());
  for (const RankedId& each : ranked) { sorted.push_back(ids[each.number]); }
  ids = std::move(sorted);
}

}  // namespace weir::storage::packs
