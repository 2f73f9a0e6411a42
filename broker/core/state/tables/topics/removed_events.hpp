// The single events that were removed, and are still in the log or in a pack (docs/design/state.md#removing-events).
// Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/tables/topics/block_set.hpp"
#include "broker/core/state/tables/topics/event_index.hpp"
#include "wire/position_set.hpp"

namespace weir::broker {

/// They take 8 MiB of memory, or 30 MiB if each has a topic of its own, and 2 MB of a checkpoint.
inline constexpr std::size_t kRemovedEventsMax = 100'000;

class RemovedEvents {
 public:
  struct Row {
    TopicId topic;  ///< of its partition
    Offset offset;
  };
  using Rows = std::map<Position, Row>;
  /// No set is empty.
  using ByTopic = std::map<TopicId, BlockSet<Position>>;

  [[nodiscard]] const Rows& rows() const { return rows_; }
  [[nodiscard]] const ByTopic& by_topic() const { return by_topic_; }
  [[nodiscard]] bool empty() const { return rows_.empty(); }
  [[nodiscard]] bool contains(Position position) const { return rows_.contains(position); }
  /// Without the rows of deleted topics, which resume_dropping() has yet to take.
  [[nodiscard]] std::size_t live_count() const { return rows_.size() - deleted_count_; }
  /// Those in (after, last].
  [[nodiscard]] wire::PositionSet within(Position after, Position last) const;
  /// Every event that was removed from a compacted topic had been replaced up to here.
  [[nodiscard]] Position replaced_to() const { return replaced_to_; }
  /// The last entry with a removal, from Level::selected_removals on.
  [[nodiscard]] raft::Index last_entry() const { return last_entry_; }
  /// Whether every event that has gone since the removal in this entry has a row.
  [[nodiscard]] bool has_all_since(raft::Index entry) const { return entry > last_before_loss_; }

  /// Requires a position that it does not contain.
  void add(Position position, Row row);
  void note_replaced_to(Position position);
  void note_entry(raft::Index index);
  /// Events may go without getting a row, or lose their rows.
  void note_loss();

  // --- These say which rows go. resume_dropping() takes them, and must finish before the entry is applied.
  /// The floor of this partition has risen.
  void drop_before(TopicId topic, Offset floor);
  /// The partition was deleted. It gets no row in the rest of the entry.
  void drop_all(TopicId topic);
  /// The packs with (after, last] were dropped.
  void drop_within(Position after, Position last);
  /// A merge leaves these events out.
  void drop_among(const wire::PositionSet& positions);
  /// False: `budget` did not suffice.
  [[nodiscard]] bool resume_dropping(std::size_t budget);

  // --- as in SavedTable. The table is one row of the schema, which is encoded again only after a change.
  [[nodiscard]] std::uint64_t digest() const { return digest_ ^ last_entry_.value ^ (last_before_loss_.value << 1U); }
  void save(ImageWriter& image) const;
  void begin_saving();
  [[nodiscard]] std::size_t saved_bytes() const { return saved_.size(); }
  [[nodiscard]] bool go_on_saving(std::size_t& looks, ImageWriter& image);
  [[nodiscard]] bool restore(ImageReader& image);

 private:
  /// The rows in (after, last] that are yet to be dropped.
  struct Stretch {
    Position after;
    Position last;
    std::optional<wire::PositionSet> among;  ///< without it, all of them
  };

  /// Requires a position that it contains.
  void erase(Position position);
  void step_below_floor();
  void step_in_stretch();
  /// Adds the row to the digest, or takes it out.
  void toggle(Position position, Row row);

  Rows rows_;
  ByTopic by_topic_;
  Position replaced_to_;
  raft::Index last_entry_;
  raft::Index last_before_loss_;                    ///< last_entry_ at the last note_loss()
  std::vector<std::pair<TopicId, Offset>> floors_;  ///< below which rows are yet to be dropped
  std::vector<Stretch> stretches_;
  std::set<TopicId> deleted_;      ///< given to drop_all(), and not yet without rows
  std::size_t deleted_count_ = 0;  ///< their rows
  std::uint64_t digest_ = 0;
  std::string saved_;  ///< what save() wrote at the last begin_saving()
  bool is_saved_ = false;
  std::size_t written_bytes_ = 0;  ///< of saved_
};

}  // namespace weir::broker
