// The topics: their names and settings, where their events are, and which of those are still retained.
// Runs on the core strand. Deterministic.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/tables/topics/defaults.hpp"
#include "broker/core/state/tables/topics/event_index.hpp"
#include "broker/core/state/tables/topics/forgotten_parents.hpp"
#include "broker/core/state/tables/topics/forgotten_topics.hpp"
#include "broker/core/state/tables/topics/topic_rows.hpp"
#include "broker/core/state/tables/topics/topic_rules.hpp"
#include "wire/level.hpp"
#include "wire/outcome.hpp"
#include "wire/pack_entry.hpp"
#include "wire/retain_entry.hpp"
#include "wire/topic.hpp"

namespace weir::broker {

struct TopicRecord;

/// A removed topic keeps its number, so that its offsets continue if it comes back. One that has expired is
/// forgotten after a while.
class Topics {
 public:
  // --- one topic
  /// Finds removed topics too.
  [[nodiscard]] std::optional<TopicId> find(std::string_view name) const;
  [[nodiscard]] std::optional<TopicId> find_live(std::string_view name) const;
  /// One that has expired, and has neither come back nor been forgotten.
  [[nodiscard]] std::optional<TopicId> find_expired(std::string_view name) const;
  /// TopicRows::operator[].
  [[nodiscard]] Topic operator[](TopicId topic) const { return rows_[topic]; }
  /// The topic in which this entry has stored events under that name; nothing if it is forgotten.
  [[nodiscard]] std::optional<TopicId> find_as_of(raft::Index index, std::string_view name) const;
  /// Whether an event that was stored there is not removed.
  [[nodiscard]] bool retains(std::string_view name, Offset offset, Position position) const;
  /// Topic::created_after; the last position for a name without a row.
  [[nodiscard]] Position created_after(std::string_view name) const;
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
  [[nodiscard]] bool has_partitioned() const { return counts_.partitioned != 0; }
  /// Whether each pattern matches nothing but the one name that is its text.
  [[nodiscard]] bool names_partitions(const Selector& selector) const;

  // --- all topics, with those that were removed
  [[nodiscard]] std::size_t size() const { return by_name().size(); }
  [[nodiscard]] const TopicRows::Names& by_name() const { return rows_.by_name(); }
  /// The lowest number in use from this one on.
  [[nodiscard]] std::optional<TopicId> first_from(TopicId from) const { return rows_.first_from(from); }
  /// Without those that were removed, later partitions, and those of the broker itself.
  [[nodiscard]] std::size_t live_count() const;
  [[nodiscard]] std::size_t removed_count() const { return counts_.removed; }
  /// Covers all settings and removals; 0 while there are none.
  [[nodiscard]] std::uint64_t settings_digest() const { return settings_digest_ ^ defaults_.digest(); }
  [[nodiscard]] const Defaults& defaults() const { return defaults_; }
  [[nodiscard]] bool has_compacted() const { return counts_.compacted != 0; }
  /// Changes whenever retention removes a part of a topic that is compacted, or has a correction of its usage. It
  /// differs between members.
  [[nodiscard]] std::uint64_t compacted_floors() const { return compacted_floors_; }
  /// Whether any topic has Topic::has_holes.
  [[nodiscard]] bool has_holes() const { return has_holes_; }

  // --- how long they remember ids (topics_ends.cpp)
  /// Unset for a topic that does not exist.
  [[nodiscard]] wire::Setting dedup(std::string_view name) const;
  /// The same for an id that comes now: if the topic does not exist, the setting that it will get.
  [[nodiscard]] wire::Setting dedup_of_new(std::string_view name) const;
  [[nodiscard]] bool remembers_ids(std::string_view name) const {
    return dedup_of_new(name).kind != wire::Setting::Kind::off;
  }
  /// The topic, if it remembers ids forever.
  [[nodiscard]] std::optional<TopicId> find_forever(std::string_view name) const;
  /// False = all topics have the default window.
  [[nodiscard]] bool has_dedup_settings() const { return counts_.dedup_set != 0 || !defaults_.empty(); }

  /// Whether retention has removed events whose ids, or keys of batches, may still count.
  [[nodiscard]] bool has_outlived_ids() const { return counts_.outlived != 0; }
  /// The entry that raised the level to Level::lasting_ids; later than every entry if none has.
  [[nodiscard]] raft::Index lasting_from() const { return lasting_from_; }
  /// From that level on: the broker's own retention has passed what has an earlier log time.
  [[nodiscard]] std::uint64_t aged_before_ms() const { return now_.aged_before_ms; }

  // --- their events
  [[nodiscard]] const EventIndex& events() const { return events_; }
  /// Counts the events of all topics that are not below their floors.
  [[nodiscard]] std::uint64_t kept_event_count() const { return kept_event_count_; }
  /// Whether an event of this row is not below its topic's floor.
  [[nodiscard]] bool keeps(const EntryRow& row) const;

  // --- what they have lost (topics_ends.cpp)
  using Removal = std::pair<Position, TopicId>;
  /// Topic::removed_to and Topic::tombstones_to of each topic, unless they are 0; ascending.
  [[nodiscard]] const BlockSet<Removal>& removals() const { return removals_; }
  /// The highest of them, or of forgotten topics; 0 = there is none.
  [[nodiscard]] Position some_removed_to() const {
    return std::max(forgotten_.to(), removals_.empty() ? Position{} : removals_.back().first);
  }
  /// The highest Topic::tombstones_to.
  [[nodiscard]] Position tombstones_to() const { return losses_.tombstones_to; }
  /// What a reader misses that knows of the removals up to `known`.
  [[nodiscard]] TopicLoss loss(TopicId topic, Position known) const;
  /// How many events have been removed. What was found out about removals holds while this stays the same, even if a
  /// snapshot has replaced the state.
  [[nodiscard]] std::uint64_t removal_count() const;
  /// The last entry that removed events or tombstones. All that one entry removes goes in the same turn.
  [[nodiscard]] raft::Index last_loss() const { return losses_.last; }
  /// The losses up to this entry have no date of their own. They count as its losses.
  [[nodiscard]] raft::Index undated_to() const { return losses_.undated_to; }
  /// The entry that last raised the topic's floor, and the one that last removed a tombstone of a deleted key.
  [[nodiscard]] raft::Index removed_at(TopicId topic) const {
    return std::max((*this)[topic].dates.removed_at, losses_.undated_to);
  }
  [[nodiscard]] raft::Index tombstones_at(TopicId topic) const {
    return std::max((*this)[topic].dates.tombstones_at, losses_.undated_to);
  }
  /// A cleaning round that did not know the topic as compacted has reached this position at most.
  [[nodiscard]] Position compacted_after(TopicId topic) const {
    return std::max((*this)[topic].dates.compacted_after, losses_.undated_position);
  }
  using DatedLoss = std::pair<raft::Index, TopicId>;
  /// The entry of each topic's latest loss; ascending. Undated ones may be missing.
  [[nodiscard]] const BlockSet<DatedLoss>& latest_losses() const { return latest_losses_; }

  // --- how they end (topics_ends.cpp)
  using Timed = std::pair<std::uint64_t, TopicId>;
  /// By the log time at which each expires unless it gets an event.
  [[nodiscard]] const BlockSet<Timed>& expiring() const { return expiring_; }
  /// Those that may be forgotten, by Topic::remembered_from_ms.
  [[nodiscard]] const BlockSet<Timed>& expired() const { return expired_; }
  [[nodiscard]] const ForgottenTopics& forgotten() const { return forgotten_; }
  [[nodiscard]] bool is_closed(std::string_view name) const;
  [[nodiscard]] bool has_closed() const { return counts_.closed != 0; }
  /// From this entry on, a claim of an id gives its name a row, and is gone if that is forgotten.
  [[nodiscard]] raft::Index rows_from() const { return rows_from_; }
  /// Whether such a claim creates the topic, as a default holds only for one that exists.
  [[nodiscard]] bool is_created_by_claim(std::string_view name) const;

  // --- rules as of earlier entries
  /// RuleHistory::keep.
  void keep_rules(std::uint64_t oldest, std::uint64_t newest) { history_.keep(oldest, newest); }
  [[nodiscard]] TopicRule rule_as_of(std::uint64_t entry, TopicId topic) const;
  [[nodiscard]] const RuleHistory& rule_history() const { return history_; }

  // --- changes, made by apply
  /// The entry that changes a topic.
  struct When {
    raft::Index index;
    std::uint64_t time_ms = 0;  ///< 0 below Level::packs, where a longer window brings ids back
    Position packed_to = {};    ///< PackTable::last_position
  };
  /// The log time of the entry that is being applied, and the leaps before it.
  void set_time(std::uint64_t time_ms, std::vector<TimeLeap> leaps = {}) {
    now_.time_ms = time_ms;
    now_.leaps = std::move(leaps);
  }
  void set_level(wire::Level level) { level_ = level; }
  /// This entry has raised the level to Level::expiry.
  void allow_expiry(raft::Index index) { rows_from_ = index; }
  /// The same for Level::lasting_ids.
  void let_ids_last(raft::Index index) { lasting_from_ = index; }
  void age_before(std::uint64_t time_ms) { now_.aged_before_ms = std::max(now_.aged_before_ms, time_ms); }
  void close(TopicId topic);
  /// Requires a live topic.
  void expire(TopicId topic, When when) { static_cast<void>(remove(topic, Presence::expired, when)); }
  /// Requires Topic::may_be_forgotten. Returns what its readers have lost.
  ForgottenLoss forget(TopicId topic);
  /// This entry claims an id of that name without a lease.
  void note_claim(std::string_view name, raft::Index index);
  /// Raises Topic::Dedup::delays_from_ms.
  void follow_delays_from(TopicId id, std::uint64_t due_ms);
  /// Sets Topic::used_ms.
  void note_use(TopicId id);
  /// The topics whose size or presence may have changed since the last call, while a pattern has a quota.
  [[nodiscard]] std::vector<TopicId> take_touched() { return std::exchange(touched_, {}); }
  /// The topic that events for this name go to. Creates it, or brings it back, if need be.
  TopicId find_or_create(std::string_view name, raft::Index index);
  /// Does what a TOPIC entry asks.
  wire::Outcome change(const wire::TopicChange& asked, When when);
  /// All topics that exist now are to keep copied ids. follow_defaults() carries that out.
  void keep_copied_ids() { without_copied_ids_ = size(); }
  /// Gives topics the defaults that change() has set for their patterns. Calls `forever_ended` for each that no longer
  /// remembers ids forever. False: `looks` did not suffice.
  [[nodiscard]] bool follow_defaults(When when, std::size_t looks, const std::function<void(TopicId)>& forever_ended);
  /// A single event of this partition was removed.
  void note_hole(TopicId id);
  /// Sets Topic::has_had_ttl.
  void note_ttl(TopicId id);
  /// Compaction has removed the tombstone of a deleted key.
  void lose_tombstone(TopicId topic, Position position, raft::Index index);
  /// Sets Topic::usage_correction to what a survey has found that began at this entry.
  void correct_usage(const wire::Recount& recount, raft::Index surveyed_at);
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
  void save(ImageWriter& image) const;
  /// Saves in steps, as there may be 500,000 topics. The result is that of save() at this moment, whatever changes
  /// before the last step.
  void begin_saving(ImageWriter& image);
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
  [[nodiscard]] RowSaving begin_saving_rules() const;
  [[nodiscard]] bool restore_rules(ImageReader& image);

  /// Why change() would refuse these partitions, or this expiry, under these defaults.
  [[nodiscard]] std::optional<wire::Refused> check_settings(const wire::TopicChange& asked,
                                                            const Defaults& defaults) const;

 private:
  enum class Presence : std::uint8_t { live = 1, removed = 2, expired = 3 };
  /// How many topics have each property.
  struct Counts {
    std::size_t removed = 0;
    std::size_t closed = 0;
    std::size_t dedup_set = 0;
    std::size_t outlived = 0;
    std::size_t compacted = 0;
    std::size_t partitioned = 0;
    std::size_t later_partition = 0;  ///< without those that were removed
    std::size_t internal = 0;         ///< likewise
  };
  /// The latest of each kind.
  struct Losses {
    raft::Index last;
    Position tombstones_to;
    raft::Index undated_to;
    Position undated_position;
  };
  /// What ages are measured by.
  struct Now {
    std::uint64_t time_ms = 0;
    std::vector<TimeLeap> leaps;
    std::uint64_t aged_before_ms = 0;
  };
  struct Saving {
    TopicId end;        ///< no topic had this number or a higher one when saving began
    TopicId next = {};  ///< the topics before this one have been written
    /// The records of those that changed before they were written; empty = there was none.
    std::map<TopicId, std::string> kept{};
  };

  [[nodiscard]] std::optional<wire::Refused> check_partitions(const wire::TopicChange& asked) const;
  /// `partitions`: 0 = as many as it has.
  wire::TopicChanged set(TopicId topic, const wire::TopicSettings& settings, std::uint16_t partitions,
                         wire::TopicWhat what, When when);
  void set_partitions(TopicId topic, std::uint16_t partitions);
  wire::TopicChanged remove(TopicId topic, Presence presence, When when);
  [[nodiscard]] std::optional<wire::Refused> check_ends(const wire::TopicChange& asked, const Defaults& defaults) const;
  /// Adds a live row without settings.
  TopicId create(std::string_view name, raft::Index index);
  /// Call these before and after a change of when a topic expires or may be forgotten.
  void unlist_end(TopicId id, const Topic& topic);
  void list_end(TopicId id, const Topic& topic);
  /// Changes flags that count in the digest.
  void set_flag(TopicId id, bool Topic::* flag);
  /// What stands before the records.
  void save_head(ImageWriter& image) const;
  [[nodiscard]] bool restore_record(const TopicRecord& record);
  /// False: `looks` did not suffice.
  [[nodiscard]] bool go_on_keeping_copied_ids(std::size_t& looks);
  /// Besides that, the only function that changes settings or presence, and with them what is counted over all topics.
  void amend(TopicId topic, const wire::TopicSettings& own, Presence presence, When when);
  void count_settings(const Topic& topic, std::uint64_t more);
  /// Call this when the topic has got other settings than those of this rule.
  void change_window(Topic& topic, const TopicRule& before, When when) const;
  /// Whether its ids may last longer than retention keeps their events.
  [[nodiscard]] bool ids_outlive_events(const Topic& topic) const;
  /// Call these before and after a change of what a topic has lost.
  void unlist_losses(TopicId topic);
  void list_losses(TopicId topic);
  /// Called before anything changes that is saved of a topic.
  void before_change(TopicId topic);
  /// The same if its rule changes too.
  void before_new_rule(TopicId topic);
  void save(TopicId topic, ImageWriter& image) const;

  TopicRows rows_;
  std::uint64_t numbers_used_ = 0;  ///< how many were given out or passed over
  ForgottenTopics forgotten_;
  BlockSet<Timed> expiring_;
  BlockSet<Timed> expired_;
  raft::Index rows_from_{kNumberLimit};
  raft::Index lasting_from_{kNumberLimit};
  Now now_;
  wire::Level level_ = wire::Level::first;
  std::vector<TopicId> touched_;
  EventIndex events_;
  BlockSet<Removal> removals_;
  BlockSet<DatedLoss> latest_losses_;
  Losses losses_;
  std::uint64_t kept_event_count_ = 0;
  std::uint64_t compacted_floors_ = 0;
  std::uint64_t settings_digest_ = 0;
  Counts counts_;
  bool has_holes_ = false;
  Defaults defaults_;
  /// While an entry is applied: topics whose names begin with `prefix` may lack their defaults from `next` on.
  struct Unfollowed {
    std::string prefix;
    std::string next;
  };
  std::vector<Unfollowed> unfollowed_;
  std::size_t without_copied_ids_ = 0;  ///< likewise: the topics before this one have yet to get that setting
  RuleHistory history_;
  bool has_totals_ = true;  ///< false while a state is restored that has no Topic::bytes and last_position
  std::optional<Saving> saving_;
};

}  // namespace weir::broker
