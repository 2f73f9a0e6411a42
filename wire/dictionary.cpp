#include "wire/dictionary.hpp"

#include <algorithm>
#include <bit>
#include <functional>
#include <limits>

namespace weir::wire {
namespace {

[[nodiscard]] bool distinct_when_sorted(std::vector<std::string_view> names) {
  std::ranges::sort(names);
  return std::ranges::adjacent_find(names) == names.end();
}

/// The names that were met, by their hashes.
class MetNames {
 public:
  enum class Answer : std::uint8_t { is_new, met, too_many_collisions };

  explicit MetNames(const std::vector<std::string_view>& names)
      // At most half full, so that a search is short.
      : names_(names), slots_(std::bit_ceil(2 * names.size())) {}

  [[nodiscard]] Answer add(std::uint32_t number) {
    constexpr int kTriesMax = 128;
    // The client library has this file, but not the hashes of hash.hpp.
    const std::uint64_t hash = std::hash<std::string_view>{}(names_[number]);
    const auto tag = static_cast<std::uint32_t>(hash >> 32U);
    std::size_t place = static_cast<std::size_t>(hash) & (slots_.size() - 1);
    for (int tries = 0; tries < kTriesMax; ++tries) {
      Slot& slot = slots_[place];
      if (slot.number == kFree) {
        slot = {.tag = tag, .number = number};
        return Answer::is_new;
      }
      if (slot.tag == tag && names_[slot.number] == names_[number]) { return Answer::met; }
      place = (place + 1) & (slots_.size() - 1);
    }
    return Answer::too_many_collisions;
  }

 private:
  static constexpr std::uint32_t kFree = std::numeric_limits<std::uint32_t>::max();
  struct Slot {
    std::uint32_t tag = 0;
    std::uint32_t number = kFree;
  };

  const std::vector<std::string_view>& names_;
  std::vector<Slot> slots_;
};

}  // namespace

std::uint32_t Dictionary::find(std::string_view name) const {
  if (!numbers_.empty()) {
    const auto found = numbers_.find(name);
    return found == numbers_.end() ? kAbsent : found->second;
  }
  const auto found = std::ranges::find(names_, name);
  return found == names_.end() ? kAbsent : static_cast<std::uint32_t>(found - names_.begin());
}

std::uint32_t Dictionary::add(std::string_view name) {
  if (const auto known = find(name); known != kAbsent) { return known; }
  const auto number = static_cast<std::uint32_t>(names_.size());
  names_.push_back(name);
  if (!numbers_.empty()) {
    numbers_.emplace(name, number);
  } else if (names_.size() > kFew) {
    for (std::uint32_t n = 0; n < names_.size(); ++n) { numbers_.emplace(names_[n], n); }
  }
  return number;
}

bool distinct(const std::vector<std::string_view>& names) {
  constexpr std::size_t kFew = 32;
  if (names.size() < 2) { return true; }
  if (names.size() <= kFew) { return distinct_when_sorted(names); }
  MetNames met(names);
  for (std::uint32_t number = 0; number < names.size(); ++number) {
    switch (met.add(number)) {
      case MetNames::Answer::is_new:
        break;
      case MetNames::Answer::met:
        return false;
      case MetNames::Answer::too_many_collisions:
        return distinct_when_sorted(names);
    }
  }
  return true;
}

}  // namespace weir::wire
