// An ordered table of the replicated state that keeps its own digest and size, and can be saved in steps. A Row has
// `void save(ImageWriter&, const Key&) const`, whose bytes members compare, and `Key restore(ImageReader&)`. If it is
// saved as a FlatBuffer, whose bytes may differ between builds, it has `compared` for the former, with the same
// parameters. Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "broker/core/state/saving/row_totals.hpp"
#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/saving/table_saving.hpp"

namespace weir::broker {

template <class Key, class Row>
class SavedTable {
 public:
  using Rows = std::map<Key, Row, std::less<>>;

  [[nodiscard]] const Rows& rows() const { return rows_; }
  /// Null if there is none. Valid until that row changes.
  [[nodiscard]] const Row* find(const auto& key) const {
    const auto row = rows_.find(key);
    return row == rows_.end() ? nullptr : &row->second;
  }
  /// 0 while it is empty.
  [[nodiscard]] std::uint64_t digest() const { return totals_.digest(); }
  /// What save() writes, without the count. For FlatBuffers, never less than that.
  [[nodiscard]] std::size_t saved_bytes() const {
    return totals_.bytes() + (kHasSchema ? rows_.size() * kSchemaBytesMax : 0);
  }

  void put(const Key& key, Row row) {
    erase(key);
    totals_.add(saved(key, row).content());
    saving_.before_adding(key);
    rows_.emplace(key, std::move(row));
  }
  /// `key` must not refer to the row itself.
  void erase(const Key& key) {
    const auto row = rows_.find(key);
    if (row == rows_.end()) { return; }
    totals_.take_out(saved(key, row->second).content());
    saving_.before_change(key, [&](ImageWriter& image) { row->second.save(image, key); });
    saving_.removed(key);
    rows_.erase(row);
  }

  // --- checkpoints
  void save(ImageWriter& image) const {
    image.number(static_cast<std::uint32_t>(rows_.size()));
    for (const auto& [key, row] : rows_) { row.save(image, key); }
  }
  /// Saves in steps. The result is that of save() at this moment, whatever changes before the last step.
  void begin_saving() { saving_.begin(rows_.size()); }
  /// True = nothing is left to write.
  [[nodiscard]] bool go_on_saving(std::size_t& looks, ImageWriter& image) {
    return saving_.go_on(rows_, looks, image, [](ImageWriter& to, const typename Rows::value_type& row) {
      const std::size_t before = to.content().size();
      row.second.save(to, row.first);
      return 1 + ((to.content().size() - before) / kKeptBytesPerLook);
    });
  }
  /// Requires an empty table. False = what was saved makes no sense.
  [[nodiscard]] bool restore(ImageReader& image) {
    const std::uint32_t count = image.count(1);
    for (std::uint32_t left = count; left > 0 && !image.at_end(); --left) {
      Row row;
      const Key key = row.restore(image);
      put(key, std::move(row));
    }
    return rows_.size() == count;
  }

 private:
  static constexpr bool kHasSchema =
      requires(const Row& row, ImageWriter& image, const Key& key) { row.compared(image, key); };
  /// Sizes, offsets and padding of a row.
  static constexpr std::size_t kSchemaBytesMax = 64;

  [[nodiscard]] static ImageWriter saved(const Key& key, const Row& row) {
    ImageWriter image;
    if constexpr (kHasSchema) {
      row.compared(image, key);
    } else {
      row.save(image, key);
    }
    return image;
  }

  Rows rows_;
  RowTotals totals_;
  TableSaving<Key> saving_;
};

}  // namespace weir::broker
