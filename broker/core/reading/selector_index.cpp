#include "broker/core/reading/selector_index.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <functional>

#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// The hashes of a name's levels. The broker's own topics may be deeper than others: their last one is of the rest.
class LevelHashes {
 public:
  explicit LevelHashes(std::string_view name) {
    for (std::size_t slash = 0; slash != std::string_view::npos; name.remove_prefix(slash + 1)) {
      slash = count_ + 1 == hashes_.size() ? std::string_view::npos : name.find('/');
      hashes_.at(count_++) = std::hash<std::string_view>{}(name.substr(0, slash));
    }
  }
  [[nodiscard]] std::span<const std::uint64_t> all() const { return std::span(hashes_).first(count_); }

 private:
  std::array<std::uint64_t, kTopicLevelsMax + 1> hashes_{};
  std::size_t count_ = 0;
};

}  // namespace

std::uint64_t SelectorIndex::Shape::hash_of(std::span<const std::uint64_t> levels) const {
  constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  std::uint64_t hash = 0;
  for (std::size_t level = 0; level < depth; ++level) {
    if ((any_mask >> level & 1U) == 0) { hash = (std::rotl(hash, 31) ^ levels[level]) * kGoldenRatio; }
  }
  return hash;
}

std::pair<SelectorIndex::Shape, SelectorIndex::Row> SelectorIndex::place_of(const Pattern& pattern,
                                                                            std::uint64_t number) {
  const LevelHashes hashes(values::whole_topic(pattern.text()));
  Shape shape{.depth = hashes.all().size()};
  if (!pattern.is_topic()) {
    const auto levels = pattern.levels();
    shape.has_rest = Pattern::is_rest(levels.back());
    shape.depth -= shape.has_rest ? 1 : 0;
    for (std::size_t level = 0; level < shape.depth; ++level) {
      if (Pattern::is_any(levels[level])) { shape.any_mask |= 1U << level; }
    }
  }
  return {shape, Row{shape.hash_of(hashes.all()), number}};
}

void SelectorIndex::add(const Selector& selector, std::uint64_t number) {
  for (const Pattern& pattern : selector.patterns) {
    const auto [shape, row] = place_of(pattern, number);
    shapes_[shape].put(row);
  }
}

void SelectorIndex::remove(const Selector& selector, std::uint64_t number) {
  for (const Pattern& pattern : selector.patterns) {
    const auto [shape, row] = place_of(pattern, number);
    const auto rows = shapes_.find(shape);
    if (rows == shapes_.end()) { continue; }  // two of its patterns have shared a row
    rows->second.erase(row);
    if (rows->second.empty()) { shapes_.erase(rows); }
  }
}

void SelectorIndex::find(std::string_view whole_topic, std::vector<std::uint64_t>& found) const {
  found.clear();
  const LevelHashes hashes(whole_topic);
  const std::size_t depth = hashes.all().size();
  const auto search = [&](const Shape& from, const Shape& end) {
    for (auto each = shapes_.lower_bound(from); each != shapes_.end() && each->first < end; ++each) {
      const std::uint64_t hash = each->first.hash_of(hashes.all());
      const BlockSet<Row>& rows = each->second;
      for (auto row = rows.lower_bound(Row{hash, 0}); row != rows.end() && row->first == hash; ++row) {
        found.push_back(row->second);
      }
    }
  };
  search({.depth = depth}, {.depth = depth + 1});
  search({.has_rest = true}, {.has_rest = true, .depth = depth});
  std::ranges::sort(found);
  found.erase(std::ranges::unique(found).begin(), found.end());
}

}  // namespace weir::broker
