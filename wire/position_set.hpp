// A set of positions, as a bitmap without its empty words. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "raft/types.hpp"

namespace weir::wire {

class PositionSet {
 public:
  /// Bit n stands for position 64 × number + n.
  struct Word {
    std::uint64_t number = 0;
    std::uint64_t bits = 0;
    friend bool operator==(const Word&, const Word&) = default;
  };

  PositionSet() = default;
  /// In any order.
  explicit PositionSet(std::vector<Position> positions);
  /// Empty unless the numbers rise and no word is 0.
  [[nodiscard]] static std::optional<PositionSet> of_words(std::vector<Word> words);

  void add(const PositionSet& other);
  [[nodiscard]] bool contains(Position position) const;
  [[nodiscard]] bool empty() const { return words_.empty(); }
  [[nodiscard]] const std::vector<Word>& words() const { return words_; }
  friend bool operator==(const PositionSet&, const PositionSet&) = default;

 private:
  /// Requires a number that is at least that of the last word.
  void append(Word word);

  std::vector<Word> words_;
};

}  // namespace weir::wire
