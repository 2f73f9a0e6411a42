// A SavedTable with an index that follows from its rows. An Index has `add` and `remove`, each for a key and a row.
// Runs on the core strand. Deterministic.
#pragma once

#include <utility>

#include "broker/core/state/saving/saved_table.hpp"

namespace weir::broker {

template <class Key, class Row, class Index>
class IndexedTable : SavedTable<Key, Row> {
  using Table = SavedTable<Key, Row>;

 public:
  using Table::begin_saving;
  using Table::digest;
  using Table::find;
  using Table::go_on_saving;
  using Table::rows;
  using Table::save;
  using Table::saved_bytes;

  [[nodiscard]] const Index& index() const { return index_; }

  /// In both, `key` must refer neither to the row itself nor into the index.
  void put(const Key& key, Row row) {
    erase(key);
    index_.add(key, row);
    Table::put(key, std::move(row));
  }
  void erase(const Key& key) {
    if (const Row* const row = find(key)) { index_.remove(key, *row); }
    Table::erase(key);
  }

  [[nodiscard]] bool restore(ImageReader& image) {
    if (!Table::restore(image)) { return false; }
    for (const auto& [key, row] : rows()) { index_.add(key, row); }
    return true;
  }

 private:
  Index index_;
};

}  // namespace weir::broker
