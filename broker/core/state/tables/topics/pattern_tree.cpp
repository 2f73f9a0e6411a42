#include "broker/core/state/tables/topics/pattern_tree.hpp"

#include <algorithm>

namespace weir::broker {

void PatternTree::add(const Pattern& pattern, std::uint64_t number) {
  Node* node = &root_;
  for (const std::string_view level : pattern.levels()) {
    if (Pattern::is_rest(level)) {
      node->rest.insert(number);
      return;
    }
    auto& next = Pattern::is_any(level) ? node->any_level : node->levels[std::string(level)];
    if (next == nullptr) { next = std::make_unique<Node>(); }
    node = next.get();
  }
  node->ending.insert(number);
}

void PatternTree::remove(const Pattern& pattern, std::uint64_t number) {
  remove(root_, pattern.levels(), 0, number);
}

/// Also removes tree nodes that nobody needs any more. The recursion ends after at most 16 levels.
void PatternTree::remove(Node& node, const std::vector<std::string_view>& levels, std::size_t level,
                         std::uint64_t number) {
  if (level == levels.size()) {
    node.ending.erase(number);
  } else if (Pattern::is_rest(levels[level])) {
    node.rest.erase(number);
  } else if (Pattern::is_any(levels[level])) {
    if (node.any_level != nullptr) {
      remove(*node.any_level, levels, level + 1, number);
      if (node.any_level->is_empty()) { node.any_level.reset(); }
    }
  } else if (const auto next = node.levels.find(levels[level]); next != node.levels.end()) {
    remove(*next->second, levels, level + 1, number);
    if (next->second->is_empty()) { node.levels.erase(next); }
  }
}

void PatternTree::find(std::string_view topic, std::vector<std::uint64_t>& found) const {
  find(root_, topic, found);
}

void PatternTree::find(const Node& node, std::string_view topic, std::vector<std::uint64_t>& found) {
  found.insert(found.end(), node.rest.begin(), node.rest.end());
  const std::size_t end = std::min(topic.find('/'), topic.size());
  const auto go_on = [&](const Node& next) {
    if (end == topic.size()) {
      found.insert(found.end(), next.ending.begin(), next.ending.end());
    } else {
      find(next, topic.substr(end + 1), found);
    }
  };
  if (const auto level = node.levels.find(topic.substr(0, end)); level != node.levels.end()) { go_on(*level->second); }
  if (node.any_level != nullptr) { go_on(*node.any_level); }
}

}  // namespace weir::broker
