// Where events are: position -> log entry and (topic, offset) -> log entry. Derived from the log by apply; in memory.
// Runs on the state machine's strand.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "broker/core/state/tables/topics/grow_vector.hpp"
#include "broker/core/state/tables/topics/topic_map.hpp"
#include "raft/types.hpp"

namespace weir::broker {

/// One topic's part of one log entry.
struct TopicPart {
  TopicId topic;
  Offset first_offset;
  std::uint32_t count = 0;  ///< events stored; never 0
  std::uint32_t bytes = 0;  ///< total size of their bodies
  std::uint32_t last = 0;   ///< distance of its last event from the row's first position
  friend bool operator==(const TopicPart&, const TopicPart&) = default;
};

/// The same, with details of the row that it is in.
struct PlacedPart {
  raft::Index log_index;
  Position first_position;  ///< of the row
  std::uint64_t time_ms = 0;
  TopicPart part;
  bool is_alone = true;  ///< the row has no other topic
};

/// One PUBLISH entry as apply decided it. Event k of the entry (its ordinal) was stored unless it is in `skipped`; the
/// stored ones get positions and offsets in order of their ordinals.
struct EntryRow {
  raft::Index log_index;
  Position first_position;
  std::uint32_t stored_count = 0;
  std::uint64_t time_ms = 0;
  std::vector<std::uint32_t> skipped;  ///< ascending: duplicates and events of refused requests
  std::vector<TopicPart> topics;       ///< ascending by topic in rows that the index returns
  friend bool operator==(const EntryRow&, const EntryRow&) = default;

  /// Requires a row that the index returned. Null if nothing of this topic was stored.
  [[nodiscard]] const TopicPart* part_of(TopicId topic) const;
};

/// One row per entry that stored anything; 48 bytes for an entry of one topic without duplicates. Grows without moving
/// its rows.
class EventIndex {
 public:
  /// Requires rows in log order, positions and offsets that continue where the last row ended, stored_count > 0.
  void add(const EntryRow& row);
  /// Allocates what the topic's part of the next row needs. A row of 65,536 topics is then added in milliseconds.
  void make_room(TopicId topic);
  /// Which of those rules the row breaks; empty = none, and the row may be added.
  [[nodiscard]] std::string_view defect_of(const EntryRow& row) const;

  /// For an empty index: everything up to these places has been assigned. The rows added next are old ones that are
  /// still needed, without gaps and up to these places; is_whole() says whether all have been added.
  void resume(Position last_position);
  void resume(TopicId topic, Offset next_offset) { idle_.set(topic, next_offset.value); }
  /// Call this before a row is added that has a part of a forgotten topic.
  void resume_forgotten(const TopicPart& part);
  [[nodiscard]] bool is_whole() const;
  /// Nothing is left of the topic once its rows are dropped. Requires a floor above all its events.
  void forget(TopicId topic);
  /// How many forgotten topics still have rows.
  [[nodiscard]] std::size_t forgotten_count() const { return forgotten_count_; }

  /// Drops the oldest rows of entries before `index`: at most `rows_max`, and none after those that had `parts_max`
  /// topics together. The remaining ones begin at first_index().
  void drop_before(raft::Index index, std::size_t rows_max, std::size_t parts_max);
  /// The log index of the oldest row; empty if there is none.
  [[nodiscard]] std::optional<raft::Index> first_index() const;
  /// The log index of the oldest row with an event at or above its topic's floor; empty if there is none.
  [[nodiscard]] std::optional<raft::Index> first_kept() const;

  [[nodiscard]] Position last_position() const;  ///< 0 = no event yet
  [[nodiscard]] std::size_t row_count() const;   ///< rows that are kept

  /// The size of the bodies in the rows behind this entry, less up to 64 KiB.
  [[nodiscard]] std::uint64_t body_bytes_after(raft::Index index) const;
  /// The same of all rows that were ever added to this object.
  [[nodiscard]] std::uint64_t body_bytes_added() const { return body_bytes_; }

  /// The offset the topic's next event gets; 0 for a topic without events.
  [[nodiscard]] Offset next_offset(TopicId topic) const;

  /// The total size of the topic's bodies in these rows from its floor on, counting whole parts.
  [[nodiscard]] std::uint64_t kept_bytes(TopicId topic) const;
  /// What kept_bytes() would be after raise_floor(), at the same cost.
  [[nodiscard]] std::uint64_t bytes_from(TopicId topic, Offset first_offset) const;
  /// The offset where the topic must begin so that kept_bytes() <= `bytes`, or as near to it as 4,096 parts reach.
  [[nodiscard]] Offset first_offset_within(TopicId topic, std::uint64_t bytes) const;
  /// Retention: events below the floor no longer count. The floor never falls. The cost grows with the topic's parts
  /// that stay or those that go, whichever are fewer.
  void raise_floor(TopicId topic, Offset first_offset);

  // --- places of one topic: entries with many topics do not make these slower
  /// The part that holds this offset; empty if there is none, or it was dropped.
  [[nodiscard]] std::optional<PlacedPart> part_at(TopicId topic, Offset offset) const;
  /// The topic's part of an entry; empty if the entry stored nothing of it, or was dropped.
  [[nodiscard]] std::optional<PlacedPart> part_in(raft::Index log_index, TopicId topic) const;
  /// The log index of the entry that holds `position`; empty as for find().
  [[nodiscard]] std::optional<raft::Index> index_of(Position position) const;
  /// Log time of this entry's row; empty if it has none.
  [[nodiscard]] std::optional<std::uint64_t> time_of(raft::Index log_index) const;
  /// The first part at or above the floor in a row that reaches beyond `after`. Only the entry itself knows how the
  /// events of several topics alternate in it. So the part in the row that holds `after` is returned even if all of its
  /// events may lie before.
  [[nodiscard]] std::optional<PlacedPart> next_part(TopicId topic, Position after) const;

  // --- many rows, part by part (broker/core/state/query/topic_search.hpp). Rows have numbers, which rise with
  // positions and are never used again: those from first_row() up to end_row() are kept.
  [[nodiscard]] std::size_t first_row() const { return rows_.first(); }
  [[nodiscard]] std::size_t end_row() const { return rows_.size(); }
  /// The row that holds `position`, or the oldest if that one was dropped; end_row() beyond the last.
  [[nodiscard]] std::size_t row_at(Position position) const;
  [[nodiscard]] Position first_position(std::size_t row) const;  ///< for end_row(): the next position
  [[nodiscard]] std::size_t part_count(std::size_t row) const;
  [[nodiscard]] TopicId topic_of(std::size_t row, std::size_t part) const;
  [[nodiscard]] TopicPart part_of(std::size_t row, std::size_t part) const;
  /// Calls `found` with the number of each row of the topic from `row` on, until it returns false.
  template <class Found>
  void each_row(TopicId topic, std::size_t row, Found found) const;

  /// The row that holds `position`; empty beyond the last, and for what was dropped.
  [[nodiscard]] std::optional<EntryRow> find(Position position) const;
  [[nodiscard]] std::optional<EntryRow> find(raft::Index log_index) const;
  /// Like find(), but without the row's topics, of which there may be 65,536.
  [[nodiscard]] std::optional<EntryRow> find_head(Position position) const;
  /// Rows of entries [first, end), in order, at most rows_max. Fewer, but at least one, if they have over 65,536 parts.
  [[nodiscard]] std::vector<EntryRow> rows(raft::Index first, raft::Index end, std::size_t rows_max) const;
  /// The last position of the entries before `index`, as far as they are known.
  [[nodiscard]] Position position_before(raft::Index index) const;
  /// Position of the first event whose log time is >= time_ms (log time never falls); last_position().next() if none.
  [[nodiscard]] Position first_at(std::uint64_t time_ms) const;

 private:
  // 32 bytes per entry, and a Part of 16 for each of its topics: 48 for an entry of one topic.
  struct Row {
    std::uint64_t log_index;
    std::uint64_t first_position;
    std::uint64_t time_ms;
    std::uint32_t topic;  ///< or kSeveralTopics
    std::uint32_t part;   ///< its number in the topic's parts; for kSeveralTopics, where its list begins in several_
  };
  struct Part {
    std::uint32_t offset_high;  ///< first offset, in halves: a multiple of 4 bytes needs no padding
    std::uint32_t offset_low;
    std::uint32_t row;
    std::uint32_t bytes;
    [[nodiscard]] std::uint64_t first_offset() const { return std::uint64_t{offset_high} << 32U | offset_low; }
  };
  struct Topic {
    GrowVector<Part> parts;
    std::uint64_t next_offset = 0;
    std::uint64_t added_to = 0;  ///< end of the last part: next_offset, except while old rows are added
    std::size_t kept_from = 0;   ///< parts before this one lie below the floor; parts.size(): all of them
    std::uint64_t kept_bytes = 0;
    bool is_forgotten = false;
  };
  /// One topic's part in a row of several topics.
  struct PartRef {
    std::uint32_t topic;
    std::uint32_t part;
    std::uint32_t last;
  };
  struct SkippedRun {
    std::uint32_t row;
    std::uint32_t count;
    std::uint64_t first;  ///< in skipped_
  };
  struct ByteMark {
    std::uint64_t log_index;
    std::uint64_t bytes_before;  ///< body_bytes_ before its row was added
  };
  static constexpr std::uint32_t kSeveralTopics = ~std::uint32_t{0};

  // Numbers of rows and parts are kept in 32 bits. There are never 2^32 of them at a time, so the upper half follows
  // from the number of the first.
  [[nodiscard]] static std::size_t widen(std::uint32_t low, std::size_t first) {
    return first + (low - static_cast<std::uint32_t>(first));
  }

  [[nodiscard]] static std::uint64_t part_end(const Topic& topic, std::size_t part);
  /// The number of the first part that has an event at or above this offset.
  [[nodiscard]] static std::size_t part_from(const Topic& topic, Offset offset);
  [[nodiscard]] bool goes_on(const TopicPart& part) const;
  std::uint32_t add_part(const TopicPart& part);
  void drop_parts(const Row& row);
  void keep_from(Topic& topic, std::size_t part);
  [[nodiscard]] const Topic* topic(TopicId id) const;
  [[nodiscard]] Topic& with_parts(TopicId id);
  [[nodiscard]] std::size_t row_of(const Part& part) const { return widen(part.row, rows_.first()); }
  [[nodiscard]] std::size_t list_of(const Row& row) const { return widen(row.part, several_.first()); }
  /// The number of this entry's row; rows_.size() if it has none.
  [[nodiscard]] std::size_t row_in(raft::Index log_index) const;
  /// For a row of several topics: the last one in its list that is not after `topic`, or the first if all are.
  [[nodiscard]] const PartRef& ref_in(const Row& row, std::uint32_t topic) const;
  [[nodiscard]] std::uint32_t last_in(std::size_t row, std::uint32_t topic) const;
  [[nodiscard]] PlacedPart placed(TopicId id, std::size_t part) const;
  [[nodiscard]] TopicPart topic_part(PartRef ref) const;
  [[nodiscard]] std::optional<EntryRow> row(std::size_t number) const;
  [[nodiscard]] EntryRow head(std::size_t number) const;

  GrowVector<Row> rows_;                     ///< ascending in every field except the last two
  TopicMap<std::unique_ptr<Topic>> topics_;  ///< those that have parts
  TopicMap<std::uint64_t> idle_;             ///< the next offsets of the others
  GrowVector<PartRef> several_;              ///< lists of parts: {number of parts, 0, 0}, then that many, by topic
  GrowVector<SkippedRun> skipped_runs_;      ///< for rows with skipped events, ascending
  GrowVector<std::uint32_t> skipped_;
  GrowVector<ByteMark> byte_marks_;  ///< for some rows, ascending
  std::uint64_t body_bytes_ = 0;
  /// By row: how many topics have their oldest kept part there.
  std::map<std::size_t, std::size_t> kept_rows_;
  std::size_t forgotten_count_ = 0;
  std::uint64_t last_position_ = 0;
  std::uint64_t added_to_ = 0;  ///< the last position of the last row: last_position_, except while old rows are added
};

template <class Found>
void EventIndex::each_row(TopicId id, std::size_t row, Found found) const {
  const Topic* known = topic(id);
  if (known == nullptr) { return; }
  const auto first = known->parts.first_where([&](const Part& part) { return row_of(part) >= row; });
  for (std::size_t part = std::max(first, known->kept_from); part < known->parts.size(); ++part) {
    if (!found(row_of(known->parts[part]))) { return; }
  }
}

}  // namespace weir::broker
