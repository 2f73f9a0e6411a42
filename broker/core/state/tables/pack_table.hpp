// What the log says is packed: one row for each pack. It is the same on all members, whether they have built the packs
// or not (docs/design/packs.md).
// Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "broker/core/state/saving/row_saving.hpp"
#include "broker/core/state/saving/row_totals.hpp"
#include "broker/core/state/saving/state_image.hpp"
#include "raft/entry.hpp"
#include "values/number.hpp"
#include "values/shared_map.hpp"
#include "wire/pack_copy.hpp"

namespace weir::broker {

struct PackRow {
  std::uint64_t number = 0;  ///< the index of the entry that cut or merged it
  raft::Index first_index;   ///< the stretch of the log that its content comes from
  raft::Index last_index;
  Position after;  ///< that stretch stored the events after this position, up to last_position
  Position last_position;
  std::uint64_t last_time_ms = 0;  ///< of the last event that was stored up to its end
  friend bool operator==(const PackRow&, const PackRow&) = default;

  [[nodiscard]] bool lies_in(raft::Index first, raft::Index last) const {
    return first_index >= first && last_index <= last;
  }
  void save(ImageWriter& image) const;
  [[nodiscard]] static PackRow restore(ImageReader& image);
  static constexpr std::size_t kSavedBytes = 6 * sizeof(std::uint64_t);
};

/// By the first index.
using PackRows = values::SharedMap<PackRow>;

/// A pack's verified copy in the bucket.
struct StoredPack {
  wire::PackCopy copy;
  raft::Index stored_at;  ///< the entry that recorded it
  friend bool operator==(const StoredPack&, const StoredPack&) = default;

  void save(ImageWriter& image) const;
  [[nodiscard]] static StoredPack restore(ImageReader& image);
};

/// By the number of the pack.
using StoredPacks = values::SharedMap<StoredPack>;

class PackTable {
 public:
  /// In log order. Between them lie stretches of which nothing is retained.
  [[nodiscard]] const PackRows& rows() const { return rows_; }
  /// Of those rows that have a copy.
  [[nodiscard]] const StoredPacks& stored() const { return stored_; }
  /// Entries up to this one have been cut; 0 = none.
  [[nodiscard]] raft::Index packed_to() const { return packed_to_; }
  /// The last position of those entries.
  [[nodiscard]] Position last_position() const { return last_position_; }
  /// The first pack whose stretch has an event at or after this log time; null if there is none.
  [[nodiscard]] const PackRow* first_at(std::uint64_t time_ms) const;
  /// How many rows end before this entry.
  [[nodiscard]] std::size_t count_before(raft::Index index) const;
  /// 0 until the first cut.
  [[nodiscard]] std::uint64_t digest() const;

  // --- erasure (docs/design/packs.md#erasure)
  /// What was removed up to this entry must leave all disks; 0 = nothing yet.
  [[nodiscard]] raft::Index erase_to() const { return erase_to_; }
  /// The ERASE entry that said so. The cuts and merges that it needs come before it.
  [[nodiscard]] raft::Index erase_entry() const { return erase_entry_; }
  /// The log time since which removals have waited for an ERASE entry; 0 = none waits.
  [[nodiscard]] std::uint64_t unerased_since_ms() const { return unerased_since_ms_; }
  [[nodiscard]] raft::Index last_removal() const { return last_removal_; }

  // --- compaction (docs/design/state.md#compaction)
  /// Every event that it has removed was replaced up to here.
  [[nodiscard]] Position replaced_to() const { return replaced_to_; }
  /// Keys that were deleted up to here have no older event left.
  [[nodiscard]] Position cleaned_to() const { return cleaned_to_; }

  // --- changes, made by apply
  /// Requires a stretch behind packed_to(). An empty one, of which nothing is retained, gets no row.
  void cut(PackRow row);
  /// Replaces the rows from `first` to `last` by one, and returns it. Empty if no rows begin and end there.
  std::optional<PackRow> merge(std::uint64_t number, raft::Index first, raft::Index last);
  /// A merge has left out events.
  void compact(Position cleaned_to);
  /// Returns their whole stretch; nothing if no rows begin and end there.
  std::optional<PackRow> drop(raft::Index first, raft::Index last);
  /// Ignored unless the pack begins at `first`, and the upload was ordered after its last copy was recorded. A sweep
  /// relies on that.
  void store(raft::Index first, const StoredPack& stored);
  /// The entry at `index` has removed events or claims.
  void note_removal(raft::Index index, std::uint64_t time_ms);
  /// Removals behind `last` count as waiting since `later_removals_ms`.
  void erase(raft::Index last, raft::Index index, std::uint64_t later_removals_ms);

  // --- checkpoints
  [[nodiscard]] RowSaving begin_saving() const;
  /// Requires an empty object. False = what was saved makes no sense.
  [[nodiscard]] bool restore(ImageReader& image);

 private:
  /// What stands before the rows.
  void save_head(ImageWriter& image) const;
  void insert(const PackRow& row);
  void insert(const StoredPack& stored);
  void forget_copy(std::uint64_t number);
  /// Removes the rows from `first` to `last`, and returns what they covered together.
  std::optional<PackRow> take_out(raft::Index first, raft::Index last);

  PackRows rows_;
  RowTotals totals_;
  StoredPacks stored_;
  RowTotals stored_totals_;
  raft::Index packed_to_;
  Position last_position_;
  std::uint64_t last_time_ms_ = 0;
  raft::Index erase_to_;
  raft::Index erase_entry_;
  raft::Index last_removal_;
  std::uint64_t unerased_since_ms_ = 0;
  Position replaced_to_;
  Position cleaned_to_;
};

}  // namespace weir::broker
