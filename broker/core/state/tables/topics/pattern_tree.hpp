// Finds the patterns that match a topic. Each is known by a number. The search goes level by level, so that it is fast
// even with 10,000 patterns.
// Runs on the core strand.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/names/topic.hpp"

namespace weir::broker {

class PatternTree {
 public:
  void add(const Pattern& pattern, std::uint64_t number);
  void remove(const Pattern& pattern, std::uint64_t number);
  /// Appends the numbers of all patterns that match. A number that has several patterns may come more than once.
  void find(std::string_view topic, std::vector<std::uint64_t>& found) const;

 private:
  struct Node {
    std::map<std::string, std::unique_ptr<Node>, std::less<>> levels;
    std::unique_ptr<Node> any_level;  ///< the level after `*`
    std::set<std::uint64_t> ending;   ///< numbers of patterns that end here
    std::set<std::uint64_t> rest;     ///< numbers of patterns that end with `**` from here on
    [[nodiscard]] bool is_empty() const {
      return levels.empty() && any_level == nullptr && ending.empty() && rest.empty();
    }
  };
  static void remove(Node& node, const std::vector<std::string_view>& levels, std::size_t level, std::uint64_t number);
  static void find(const Node& node, std::string_view topic, std::vector<std::uint64_t>& found);

  Node root_;
};

}  // namespace weir::broker
