// The topics: their names and settings, where their events are, and which of those are still retained.
// Runs on the core strand. Deterministic.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/tables/topics/defaults.hpp"
#include "broker/core/state/tables/topics/event_index.hpp"
#include "broker/core/state/tables/topics/topic_rules.hpp"
#include "wire/entry.hpp"
#include "wire/outcome.hpp"
#include "wire/topic.hpp"

namespace weir::broker {

inline constexpr unsigned kCopiedIdsAreInherited = 32;

struct Topic {
  std::string name;
  std::uint64_t last_time_ms = 0;  ///< of the last event; 0 = none since the topic was created
  /// The floor, which never falls. Events below it are not found, whatever is still in memory or on disk.
  Offset first_offset;
  /// Events of this topic up to here are gone; 0 = none is. Where the entry with the first retained event has several
  /// topics, events of this one may still be retained there.
  Position removed_to;
  wire::TopicSettings settings;  ///< in force: its own, and those from defaults
  bool removed = false;
  /// Which of the settings are not its own: a bit for each of in_order(), then one for `compact`, and
  /// kCopiedIdsAreInherited.
  std::uint8_t inherited = 0;
  bool has_holes = false;        ///< it is or was compacted, so offsets may be missing
  std::uint16_t partitions = 1;  ///< a later partition is a Topic of its own from its first event on, and says 1
  raft::Index claims_before;     ///< ids that were claimed by entries before this one went with the topic
  raft::Index forever_from;      ///< ids that entries from this one on stored are remembered forever; 0 = none are
  /// removed_to when the topic last came back after a deletion. It only explains gaps, and is neither saved nor
  /// compared.
  std::optional<Position> deleted_to = {};
  Position last_position = {};    ///< of the last event, retained or not
  std::uint64_t bytes = 0;        ///< of the bodies that are retained, in packs and in the log
  std::uint64_t ids_from_ms = 0;  ///< ids from before this log time had left a window that the topic once had
  Position tombstones_to = {};    ///< the last tombstone of a deleted key that compaction has removed
  /// Read these three through the functions of Topics that have their names.
  raft::Index removed_at = {};
  raft::Index tombstones_at = {};
  Position compacted_after = {};

  [[nodiscard]] wire::TopicSettings own_settings() const;
  [[nodiscard]] TopicRule rule() const {
    return {.first_offset = first_offset,
            .claims_before = claims_before,
            .ids_from_ms = ids_from_ms,
            .dedup = settings.dedup_ms};
  }
};

/// A removed topic keeps its number, so that its offsets continue if it comes back.
class Topics {
 public:
  // --- one topic
  /// Finds removed topics too.
  [[nodiscard]] std::optional<TopicId> find(std::string_view name) const;
  [[nodiscard]] std::optional<TopicId> find_live(std::string_view name) const;
  [[nodiscard]] const Topic& operator[](TopicId topic) const { return topics_[topic.value]; }
  [[nodiscard]] TopicInfo info(TopicId topic) const;
  /// The same on all members. A topic that is removed and comes back has another.
  [[nodiscard]] TopicUuid uuid(TopicId topic) const;
  [[nodiscard]] std::optional<TopicId> find_live(TopicUuid id) const;

  // --- its partitions, by values::partition_name
  /// 0 if there is no such topic.
  [[nodiscard]] std::uint32_t partition_count(std::string_view topic) const;
  [[nodiscard]] bool has_partition(std::string_view name) const;
  /// All is 0 for one that has never had an event.
  [[nodiscard]] PartitionInfo partition(std::string_view name) const;
  /// Those that have had an event, without the first.
  [[nodiscard]] std::vector<TopicId> later_partitions(std::string_view topic) const;
  /// Whether any topic has several.
  [[nodiscard]] bool has_partitioned() const { return partitioned_count_ != 0; }
  /// Whether each pattern matches nothing but the one name that is its text.
  [[nodiscard]] bool names_partitions(const Selector& selector) const;

  // --- all topics, with those that were removed
  [[nodiscard]] std::size_t size() const { return topics_.size(); }
  [[nodiscard]] const std::map<std::string, TopicId, std::less<>>& by_name() const { return by_name_; }
  /// Without those that were removed, later partitions, and those of the broker itself.
  [[nodiscard]] std::size_t live_count() const;
  /// Covers all settings and removals; 0 while there are none.
  [[nodiscard]] std::uint64_t settings_digest() const { return settings_digest_ ^ defaults_.digest(); }
  [[nodiscard]] const Defaults& defaults() const { return defaults_; }
  [[nodiscard]] bool has_compacted() const { return compacted_count_ != 0; }
  /// Whether any topic has Topic::has_holes.
  [[nodiscard]] bool has_holes() const { return has_holes_; }

  // --- how long they remember ids (docs/design/ids.md#how-long-an-id-is-remembered)
  /// Unset for a topic that does not exist.
  [[nodiscard]] wire::Setting dedup(std::string_view name) const;
  /// The same for an id that comes now: if the topic does not exist, the setting that it will get.
  [[nodiscard]] wire::Setting dedup_of_new(std::string_view name) const;
  [[nodiscard]] bool remembers_ids(std::string_view name) const {
    return dedup_of_new(name).kind != wire::Setting::Kind::off;
  }
  /// The topic, if it remembers ids forever.
  [[nodiscard]] std::optional<TopicId> find_forever(std::string_view name) const;
  /// False = all topics remember an id as long as its event.
  [[nodiscard]] bool has_dedup_settings() const { return dedup_set_count_ != 0 || !defaults_.rows().empty(); }

  // --- their events
  [[nodiscard]] const EventIndex& events() const { return events_; }
  /// Counts the events of all topics that are not below their floors.
  [[nodiscard]] std::uint64_t kept_event_count() const { return kept_event_count_; }
  /// Whether an event of this row is not below its topic's floor.
  [[nodiscard]] bool keeps(const EntryRow& row) const;

  // --- what they have lost (topics_losses.cpp)
  using Removal = std::pair<Position, TopicId>;
  /// Topic::removed_to and Topic::tombstones_to of each topic, unless they are 0; ascending.
  [[nodiscard]] const std::set<Removal>& removals() const { return removals_; }
  /// The highest of them; 0 = there is none.
  [[nodiscard]] Position some_removed_to() const { return removals_.empty() ? Position{} : removals_.rbegin()->first; }
  /// What a reader misses that knows of the removals up to `known`.
  [[nodiscard]] TopicLoss loss(TopicId topic, Position known) const;
  /// How many events have been removed. What was found out about removals holds while this stays the same, even if a
  /// snapshot has replaced the state.
  [[nodiscard]] std::uint64_t removal_count() const;
  /// The last entry that removed events or tombstones. All that one entry removes goes in the same turn.
  [[nodiscard]] raft::Index last_loss() const { return last_loss_; }
  /// The losses up to this entry have no date of their own. They count as its losses.
  [[nodiscard]] raft::Index undated_to() const { return undated_to_; }
  /// The entry that last raised the topic's floor, and the one that last removed a tombstone of a deleted key.
  [[nodiscard]] raft::Index removed_at(TopicId topic) const { return std::max((*this)[topic].removed_at, undated_to_); }
  [[nodiscard]] raft::Index tombstones_at(TopicId topic) const {
    return std::max((*this)[topic].tombstones_at, undated_to_);
  }
  /// A cleaning round that did not know the topic as compacted has reached this position at most.
  [[nodiscard]] Position compacted_after(TopicId topic) const {
    return std::max((*this)[topic].compacted_after, undated_position_);
  }
  using DatedLoss = std::pair<raft::Index, TopicId>;
  /// The entry of each topic's latest loss; ascending. Undated ones may be missing.
  [[nodiscard]] const std::set<DatedLoss>& latest_losses() const { return latest_losses_; }

  // --- rules as of earlier entries
  /// RuleHistory::keep.
  void keep_rules(std::uint64_t oldest, std::uint64_t newest) { history_.keep(oldest, newest); }
  [[nodiscard]] TopicRule rule_as_of(std::uint64_t entry, TopicId topic) const;

  // --- changes, made by apply
  /// The entry that changes a topic.
  struct When {
    raft::Index index;
    std::uint64_t time_ms = 0;  ///< 0 below Level::packs, where a longer window brings ids back
    Position packed_to = {};    ///< PackTable::last_position
  };
  /// The topic that events for this name go to. Creates it, or brings it back, if need be.
  TopicId find_or_create(std::string_view name, raft::Index index);
  /// Does what a TOPIC entry asks.
  wire::Outcome change(const wire::TopicChange& asked, When when);
  /// All topics that exist now are to keep copied ids. follow_defaults() carries that out.
  void keep_copied_ids() { without_copied_ids_ = topics_.size(); }
  /// Gives topics the defaults that change() has set for their patterns. Calls `forever_ended` for each that no longer
  /// remembers ids forever. False: `looks` did not suffice.
  [[nodiscard]] bool follow_defaults(When when, std::size_t looks, const std::function<void(TopicId)>& forever_ended);
  /// Compaction has removed the tombstone of a deleted key.
  void lose_tombstone(TopicId topic, Position position, raft::Index index);
  /// All losses so far count as those of this entry, and compaction as turned on when the packs ended at this
  /// position. Members that have restored them from a state without dates then agree with the others.
  void date_earlier_losses(raft::Index index, Position packed_to);
  /// For events that are about to be added (EventIndex::make_room).
  void make_room(TopicId topic) { events_.make_room(topic); }
  /// An entry stored events. Requires a row that EventIndex::add accepts.
  void add(const EntryRow& row);
  /// Events below `first_offset` are no longer retained. Has no effect if the floor is as high already.
  /// Requires that the index has the rows of the events that go.
  void raise_floor(TopicId topic, Offset first_offset, raft::Index index);
  /// The same by a floor that says what it removes. Has no effect unless it begins where the topic does.
  void raise_floor(TopicId topic, const wire::Floor& floor, raft::Index index);
  /// The floor that removes the events below `first_offset`. Requires that some go, and that the index has their rows.
  [[nodiscard]] wire::Floor floor_at(TopicId topic, Offset first_offset) const;
  /// EventIndex::drop_before.
  void drop_rows_before(raft::Index index, std::size_t rows_max, std::size_t parts_max) {
    events_.drop_before(index, rows_max, parts_max);
  }

  // --- checkpoints (topics_saving.cpp)
  void save(ImageWriter& image, std::uint16_t version) const;
  /// Saves in steps, as there may be 500,000 topics. The result is that of save() at this moment, whatever changes
  /// before the last step.
  void begin_saving(ImageWriter& image, std::uint16_t version);
  /// Writes the next topics. True = nothing is left to write.
  [[nodiscard]] bool go_on_saving(std::size_t& looks, ImageWriter& image);
  /// Never less than save() writes.
  [[nodiscard]] std::size_t saved_bytes_max() const;
  /// Requires an empty object. False = what was saved makes no sense.
  [[nodiscard]] bool restore(ImageReader& image, Position last_position);
  /// Adds the rows that are still needed, in order. False = this one does not continue where the last one ended.
  [[nodiscard]] bool restore(const EntryRow& row);
  /// Requires that the rows are whole (EventIndex::is_whole).
  void finish_restore();
  /// The defaults, and the rules as of earlier entries. They are saved behind the packs.
  void save_rules(ImageWriter& image) const;
  [[nodiscard]] bool restore_rules(ImageReader& image);

 private:
  enum class Presence : std::uint8_t { live = 1, removed = 2 };
  struct Saving {
    std::size_t count = 0;  ///< of topics when saving began
    std::size_t next = 0;   ///< the topics before this one have been written
    std::uint16_t version = 0;
    /// By TopicId: the records of those that changed before they were written.
    std::unordered_map<std::size_t, std::string> kept{};
  };

  [[nodiscard]] std::optional<wire::Refused> check_partitions(const wire::TopicChange& asked) const;
  /// `partitions`: 0 = as many as it has.
  wire::TopicChanged set(TopicId topic, const wire::TopicSettings& settings, std::uint16_t partitions,
                         wire::TopicWhat what, When when);
  void set_partitions(TopicId topic, std::uint16_t partitions);
  wire::TopicChanged remove(TopicId topic, When when);
  /// False: `looks` did not suffice.
  [[nodiscard]] bool go_on_keeping_copied_ids(std::size_t& looks);
  /// Besides that, the only function that changes settings or presence, and with them what is counted over all topics.
  void amend(TopicId topic, const wire::TopicSettings& own, Presence presence, When when);
  void count_settings(const Topic& topic, std::uint64_t more);
  /// Call these before and after a change of what a topic has lost.
  void unlist_losses(TopicId topic);
  void list_losses(TopicId topic);
  /// Called before anything changes that is saved of a topic.
  void before_change(TopicId topic);
  /// The same if its rule changes too.
  void before_new_rule(TopicId topic);
  void save(TopicId topic, ImageWriter& image, std::uint16_t version) const;

  std::deque<Topic> topics_;  ///< by TopicId; a vector of 100,000 would take too long to grow
  std::map<std::string, TopicId, std::less<>> by_name_;
  EventIndex events_;
  std::set<Removal> removals_;
  std::set<DatedLoss> latest_losses_;
  raft::Index last_loss_;
  raft::Index undated_to_;
  Position undated_position_;
  std::uint64_t kept_event_count_ = 0;
  std::uint64_t settings_digest_ = 0;
  std::size_t removed_count_ = 0;
  std::size_t dedup_set_count_ = 0;
  std::size_t compacted_count_ = 0;
  std::size_t partitioned_count_ = 0;
  std::size_t later_partition_count_ = 0;  ///< without those that were removed
  bool has_holes_ = false;
  Defaults defaults_;
  /// While an entry is applied: topics whose names begin with `prefix` may lack their defaults from `next` on.
  struct Unfollowed {
    std::string prefix;
    std::string next;
  };
  std::vector<Unfollowed> unfollowed_;
  std::size_t without_copied_ids_ = 0;  ///< likewise: the topics before this one have yet to get that setting
  std::size_t name_bytes_ = 0;          ///< of all topics
  RuleHistory history_;
  bool has_totals_ = true;  ///< false while a state is restored that has no Topic::bytes and last_position
  std::optional<Saving> saving_;
};

}  // namespace weir::broker
