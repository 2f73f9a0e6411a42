// Finds the selectors that may want a topic. Each is known by a number. A search costs one lookup for the selectors
// that name the topic, and one walk down a trie for those with wildcards. Deterministic; one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/tables/topics/pattern_tree.hpp"

namespace weir::broker {

class SelectorIndex {
 public:
  void add(const Selector& selector, std::uint64_t number);
  void remove(const Selector& selector, std::uint64_t number);
  /// Replaces `found` by the selectors that match this topic or any of its partitions, each once and ascending.
  void find(std::string_view whole_topic, std::vector<std::uint64_t>& found) const;

 private:
  struct NameHash : std::hash<std::string_view> {
    using is_transparent = void;
  };

  /// Most subscriptions name their topic, and a row here takes a fraction of the memory of a branch in the trie.
  std::unordered_map<std::string, std::set<std::uint64_t>, NameHash, std::equal_to<>> by_name_;
  PatternTree wildcards_;
};

}  // namespace weir::broker
