#include "broker/core/reading/filter_index.hpp"

#include <algorithm>
#include <utility>

#include "raft/check.hpp"

namespace weir::broker {

void FilterIndex::add(std::uint64_t scope, const EventFilter& filter, Owner& owner) {
  WEIR_CHECK(!filter.keys.empty() || !filter.headers.empty());
  Row row{.owner = &owner, .filter = &filter};
  if (!filter.headers.empty()) {
    row.result = &results_[filter.headers];
    ++row.result->filter_count;
  }
  for (const std::string& key : filter.keys) { rows_[Term{scope, "", key}].push_back(row); }
  if (!filter.keys.empty()) { return; }
  const auto& [name, wanted] = rarest_header(scope, filter);
  for (const std::string& value : wanted) { rows_[Term{scope, name, value}].push_back(row); }
}

const EventFilter::Headers::value_type& FilterIndex::rarest_header(std::uint64_t scope,
                                                                   const EventFilter& filter) const {
  const auto row_count = [&](const EventFilter::Headers::value_type& header) {
    std::size_t count = 0;
    for (const std::string& value : header.second) {
      const auto rows = rows_.find(TermView{scope, header.first, value});
      count += rows == rows_.end() ? 0 : rows->second.size();
    }
    return count;
  };
  return *std::ranges::min_element(filter.headers, {}, row_count);
}

void FilterIndex::remove(std::uint64_t scope, const EventFilter& filter, const Owner& owner) {
  for (const std::string& key : filter.keys) { unlist({scope, "", key}, owner); }
  for (const auto& [name, wanted] : filter.headers) {
    for (const std::string& value : wanted) { unlist({scope, name, value}, owner); }
  }
  const auto result = results_.find(filter.headers);
  if (result != results_.end() && --result->second.filter_count == 0) { results_.erase(result); }
}

void FilterIndex::unlist(const TermView& term, const Owner& owner) {
  const auto rows = rows_.find(term);
  if (rows == rows_.end()) { return; }
  std::erase_if(rows->second, [&owner](const Row& row) { return row.owner == &owner; });
  if (rows->second.empty()) { rows_.erase(rows); }
}

void FilterIndex::find(std::uint64_t scope, const ReadEvent& event, std::vector<Owner*>& found) {
  found.clear();
  visit({scope, "", event.entry->key(event.ordinal)}, event, found);
  if (results_.empty()) { return; }
  if (std::exchange(names_of_, event.position) != event.position) { find_header_names(event, names_); }
  for (const std::string& name : names_) {
    if (const auto value = header_value(event, name)) { visit({scope, name, *value}, event, found); }
  }
}

void FilterIndex::visit(const TermView& term, const ReadEvent& event, std::vector<Owner*>& found) {
  const auto rows = rows_.find(term);
  if (rows == rows_.end()) { return; }
  counts_.visits += rows->second.size();
  for (const Row& row : rows->second) {
    if (row.result == nullptr || matches_headers(row, event)) { found.push_back(row.owner); }
  }
}

bool FilterIndex::matches_headers(const Row& row, const ReadEvent& event) {
  Result& result = *row.result;
  if (result.of != event.position) {
    ++counts_.evaluations;
    result.of = event.position;
    result.matches = row.filter->matches_headers(event);
  }
  return result.matches;
}

}  // namespace weir::broker
