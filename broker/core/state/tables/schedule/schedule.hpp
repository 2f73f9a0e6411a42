// The delayed events that wait: when each is due, its id, and where its envelope is
// (docs/design/groups.md#delayed-events). Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/state/saving/row_totals.hpp"
#include "broker/core/state/saving/table_saving.hpp"
#include "broker/core/state/tables/ids/forever_ids.hpp"
#include "broker/core/state/tables/schedule/position_list.hpp"
#include "raft/types.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// What delayed events take.
struct ScheduleBytes {
  std::uint64_t memory = 0;
  std::uint64_t payload = 0;
};
/// All nodes decide by these, so they cannot be settings of a node. The first holds 1.3 million events whose ids are
/// UUIDs. The second bounds what a purge may have to copy.
inline constexpr ScheduleBytes kScheduleBytesMax{.memory = std::uint64_t{384} << 20U,
                                                 .payload = std::uint64_t{4} << 30U};

struct ScheduledEvent {
  std::uint64_t due_ms = 0;
  Position number;              ///< where its first envelope was: the order of events that are due at the same time
  Offset offset;                ///< of its envelope
  std::uint64_t stored_ms = 0;  ///< the log time of its envelope
  wire::Hash128 content;
  std::uint32_t topic = 0;  ///< a TopicId
  std::uint32_t payload_bytes = 0;
  std::string name;        ///< Schedule::name_of its id; empty if it has none, or its topic ignores ids
  wire::Hash128 key = {};  ///< Schedule::key_of; 0 if it has no key, or is from before Level::marks
  bool is_timed = false;   ///< from Level::dated_lead on: it is due at a time of day, and not after a delay

  /// For a publish with its id.
  [[nodiscard]] wire::EventResult result(wire::Storing storing) const {
    return {.offset = {}, .position = {}, .time_ms = due_ms, .storing = storing};
  }
};

class Schedule {
 public:
  /// By the position of their envelopes.
  using Rows = std::map<Position, ScheduledEvent>;
  using Row = Rows::value_type;
  /// By due time and number.
  using Queue = std::map<std::pair<std::uint64_t, Position>, const Row*>;

  /// An event that was delivered or cancelled.
  struct Ended {
    std::uint64_t due_ms = 0;
    Position number;
    std::uint32_t topic = 0;  ///< a TopicId
  };

  explicit Schedule(ScheduleBytes bytes_max = kScheduleBytesMax) : bytes_max_(bytes_max) {}

  /// Source and id in one text.
  [[nodiscard]] static std::string name_of(const EventId& id);
  /// The reverse. It points into `name`.
  [[nodiscard]] static EventId id_in(std::string_view name);
  /// What `replace` goes by; 0 for an event without a key.
  [[nodiscard]] static wire::Hash128 key_of(const wire::EventView& event) {
    return event.key.empty() ? wire::Hash128{} : wire::id_hash(event.topic, event.source, event.key);
  }
  /// What such a key adds to memory_of().
  static constexpr std::uint64_t kKeyBytes = 64;
  /// What an event counts towards the limit of memory, which is about what it costs.
  [[nodiscard]] static std::uint64_t memory_of(const EventId& id) {
    return kRowBytes + id.source.size() + id.id.size();
  }

  /// Both may have events of removed topics, which are no longer scheduled, until drop_cancelled() has reached them.
  [[nodiscard]] const Rows& rows() const { return rows_; }
  [[nodiscard]] const Queue& queue() const { return queue_; }
  /// Those of queue() that are due by log time, whatever the clocks show.
  [[nodiscard]] const Queue& untimed() const { return untimed_; }
  [[nodiscard]] bool is_cancelled(const Row& row) const;
  [[nodiscard]] bool has_cancelled() const { return cancelled_ != 0; }
  /// Null if no event is scheduled there, or with this id.
  [[nodiscard]] const Row* find(Position position) const;
  [[nodiscard]] const Row* find(TopicId topic, const EventId& id) const;
  /// The one that was scheduled last with this key.
  [[nodiscard]] const Row* find(wire::Hash128 key) const;
  /// The first row of a topic after this position, or the end of rows(). Looks at no other topic's.
  [[nodiscard]] Rows::const_iterator next_of(TopicId topic, Position after) const;
  /// How many events of a topic wait, and the size of their payloads.
  [[nodiscard]] std::size_t count_of(TopicId topic) const;
  [[nodiscard]] std::uint64_t payload_of(TopicId topic) const;

  [[nodiscard]] std::size_t size() const { return rows_.size() - cancelled_; }
  [[nodiscard]] bool has_ids() const { return !ids_.empty(); }
  [[nodiscard]] const ScheduleBytes& bytes() const { return bytes_; }
  /// Why so much more does not fit; nothing if it does.
  [[nodiscard]] std::optional<wire::Refused> refuse(ScheduleBytes more) const;
  /// 0 while there are no rows.
  [[nodiscard]] std::uint64_t digest() const { return rows_.empty() ? 0 : totals_.digest() ^ next_to_drop_.value; }

  void add(Position position, ScheduledEvent event);
  /// Both require a row at this position. After the second, the event is added again.
  ScheduledEvent take(Position position);
  ScheduledEvent take_to_move(Position position);
  /// What has ended since the last call. It is no part of the state.
  [[nodiscard]] std::vector<Ended> take_ended() { return std::exchange(ended_, {}); }
  /// Cancels the topic's events, all of which are at or before `last`. Takes the same time however many they are.
  void cancel(TopicId topic, Position last);
  /// Looks at so many rows, and drops those that were cancelled with their topic.
  void drop_cancelled(std::size_t looks);

  // --- checkpoints
  void save(ImageWriter& image) const;
  /// Saves in steps. The result is that of save() at this moment, whatever changes before the last step.
  void begin_saving() { saving_.begin(rows_.size(), cancellations()); }
  /// True = nothing is left to write.
  [[nodiscard]] bool go_on_saving(std::size_t& looks, ImageWriter& image);
  /// Never less than save() writes.
  [[nodiscard]] std::size_t saved_bytes() const;
  /// Requires an empty object. False = what was saved makes no sense.
  [[nodiscard]] bool restore(ImageReader& image, std::size_t topic_count);

 private:
  /// A node of each of the maps, and the allocator's rounding of the name.
  static constexpr std::uint64_t kRowBytes = 256;

  /// The rows of one topic.
  struct Share {
    std::size_t rows = 0;
    std::size_t cancelled = 0;  ///< those up to `cancelled_to`
    Position cancelled_to;
    std::uint64_t payload = 0;  ///< of the others
    PositionList positions;
  };

  [[nodiscard]] static ScheduleBytes bytes_of(const ScheduledEvent& event);
  /// What is saved before the rows.
  [[nodiscard]] std::string cancellations() const;

  ScheduleBytes bytes_max_;
  Rows rows_;
  Queue queue_;
  Queue untimed_;
  std::set<std::pair<std::uint64_t, Position>> ids_;               ///< by the hash of topic and name
  std::map<std::uint32_t, Share> shares_;                          ///< of topics that have rows
  std::map<std::pair<wire::Hash128, Position>, const Row*> keys_;  ///< by key and number
  std::size_t cancelled_ = 0;
  Position next_to_drop_;  ///< where drop_cancelled() continues
  std::vector<Ended> ended_;
  ScheduleBytes bytes_;
  RowTotals totals_;
  TableSaving<Position> saving_;
};

}  // namespace weir::broker
