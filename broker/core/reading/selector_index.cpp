#include "broker/core/reading/selector_index.hpp"

#include <algorithm>

#include "values/partition_name.hpp"

namespace weir::broker {

void SelectorIndex::add(const Selector& selector, std::uint64_t number) {
  for (const Pattern& pattern : selector.patterns) {
    if (pattern.is_topic()) {
      by_name_[std::string(values::whole_topic(pattern.text()))].insert(number);
    } else {
      wildcards_.add(pattern, number);
    }
  }
}

void SelectorIndex::remove(const Selector& selector, std::uint64_t number) {
  for (const Pattern& pattern : selector.patterns) {
    if (!pattern.is_topic()) {
      wildcards_.remove(pattern, number);
    } else if (const auto row = by_name_.find(values::whole_topic(pattern.text())); row != by_name_.end()) {
      row->second.erase(number);
      if (row->second.empty()) { by_name_.erase(row); }
    }
  }
}

void SelectorIndex::find(std::string_view whole_topic, std::vector<std::uint64_t>& found) const {
  found.clear();
  wildcards_.find(whole_topic, found);
  if (const auto row = by_name_.find(whole_topic); row != by_name_.end()) {
    found.insert(found.end(), row->second.begin(), row->second.end());
  }
  std::ranges::sort(found);
  found.erase(std::ranges::unique(found).begin(), found.end());
}

}  // namespace weir::broker
