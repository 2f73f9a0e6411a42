// A map by name whose copies share their rows (see SharedMap). A copy costs nothing, and a change copies no row. It is
// read like a std::map. Each copy may be used by another thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "values/shared_map.hpp"

namespace weir::values {

template <class Value>
class SharedNameMap {
 public:
  using value_type = std::pair<const std::string, Value>;
  class const_iterator;

  // Iterators and references are valid until this copy changes.
  [[nodiscard]] std::size_t size() const { return rows_.size(); }
  [[nodiscard]] bool empty() const { return rows_.empty(); }
  [[nodiscard]] const_iterator begin() const { return {&rows_, 0}; }
  [[nodiscard]] const_iterator end() const { return {&rows_, size()}; }
  [[nodiscard]] bool contains(std::string_view name) const { return rows_.find(name) != nullptr; }
  /// Requires that there is such a row.
  [[nodiscard]] const Value& at(std::string_view name) const { return (*rows_.find(name))->second; }
  [[nodiscard]] const_iterator find(std::string_view name) const {
    const const_iterator found(&rows_, rows_.partition_point([name](const Row& row) { return row->first < name; }));
    return found != end() && found->first == name ? found : end();
  }
  [[nodiscard]] const_iterator upper_bound(std::string_view name) const {
    return {&rows_, rows_.partition_point([name](const Row& row) { return row->first <= name; })};
  }

  /// Adds the row, or replaces that of the same name.
  void put(std::string name, Value value) {
    Row row = std::make_shared<const value_type>(std::move(name), std::move(value));
    const std::string_view key = row->first;
    rows_.put(key, std::move(row));
  }
  void erase(std::string_view name) { rows_.erase(name); }

  friend bool operator==(const SharedNameMap& a, const SharedNameMap& b) {
    return std::equal(a.begin(), a.end(), b.begin(), b.end());
  }

 private:
  using Row = std::shared_ptr<const value_type>;
  using Rows = SharedMap<Row, std::string_view>;  ///< each key points into its row

  Rows rows_;
};

template <class Value>
class SharedNameMap<Value>::const_iterator {
 public:
  using iterator_category = std::forward_iterator_tag;
  using value_type = SharedNameMap::value_type;
  using difference_type = std::ptrdiff_t;
  using pointer = const value_type*;
  using reference = const value_type&;

  const_iterator() = default;
  const_iterator(const Rows* rows, std::size_t place)
      : rows_(rows), place_(place), row_(place < rows->size() ? (*rows)[place].get() : nullptr) {}

  reference operator*() const { return *row_; }
  pointer operator->() const { return row_; }
  const_iterator& operator++() { return *this = {rows_, place_ + 1}; }
  const_iterator operator++(int) { return std::exchange(*this, {rows_, place_ + 1}); }
  friend bool operator==(const const_iterator&, const const_iterator&) = default;

 private:
  const Rows* rows_ = nullptr;
  std::size_t place_ = 0;
  pointer row_ = nullptr;
};

}  // namespace weir::values
