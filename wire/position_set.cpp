#include "wire/position_set.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

namespace weir::wire {
namespace {

constexpr std::uint64_t kWordBits = 64;

[[nodiscard]] PositionSet::Word word_of(Position position) {
  return {.number = position.value / kWordBits, .bits = std::uint64_t{1} << (position.value % kWordBits)};
}

}  // namespace

PositionSet::PositionSet(std::vector<Position> positions) {
  std::ranges::sort(positions);
  for (const Position position : positions) { append(word_of(position)); }
}

std::optional<PositionSet> PositionSet::of_words(std::vector<Word> words) {
  const auto is_valid = [](const Word& word) { return word.bits != 0 && word.number < kNumberLimit / kWordBits; };
  if (!std::ranges::all_of(words, is_valid) ||
      std::ranges::adjacent_find(words, std::greater_equal{}, &Word::number) != words.end()) {
    return std::nullopt;
  }
  PositionSet set;
  set.words_ = std::move(words);
  return set;
}

void PositionSet::add(const PositionSet& other) {
  std::vector<Word> all;
  all.reserve(words_.size() + other.words_.size());
  std::ranges::merge(words_, other.words_, std::back_inserter(all), {}, &Word::number, &Word::number);
  words_.clear();
  for (const Word& word : all) { append(word); }
}

bool PositionSet::contains(Position position) const {
  const Word wanted = word_of(position);
  const auto word = std::ranges::lower_bound(words_, wanted.number, {}, &Word::number);
  return word != words_.end() && word->number == wanted.number && (word->bits & wanted.bits) != 0;
}

void PositionSet::append(Word word) {
  if (words_.empty() || words_.back().number != word.number) { words_.push_back({.number = word.number}); }
  words_.back().bits |= word.bits;
}

}  // namespace weir::wire
