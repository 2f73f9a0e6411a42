// How long events are kept, and which have outlived that. The leader proposes to remove them, and every node applies
// the proposal alike.
// Runs on the core strand. The state machine outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/ports/retention_limits.hpp"
#include "broker/core/state/entries/time_leaps.hpp"
#include "broker/core/state/query/logged_floors.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "wire/retain_entry.hpp"

namespace weir::broker {

/// What a topic that begins in a pack has to lose. Only the pack knows which floor that makes.
struct PackedLimits {
  std::string topic;
  Offset from;                        ///< its floor
  Position removed_to;                ///< Topic::removed_to
  Offset first_kept;                  ///< events below go
  std::uint64_t before_ms = 0;        ///< older events go
  std::uint64_t excess_bytes = 0;     ///< bodies of at least this size go
  std::uint64_t hole_bytes = 0;       ///< what each event that compaction has removed counts: the topic's average
  Position cleared_to{kNumberLimit};  ///< later events go only for their age (RetentionWatch::cleared)
  Position created_after = {};        ///< Topic::created_after
  bool is_exact = false;              ///< false: the events of the same entry as `first_kept` stay, as envelopes must
  /// What the topic counts up to the position `packed_to`, with its holes. Empty if they count as `hole_bytes`.
  std::optional<std::uint64_t> packed_bytes = {};
  Position packed_to = {};
};

struct PackedFloor {
  wire::Floor floor;            ///< it is `from` if nothing goes
  std::uint64_t oldest_ms = 0;  ///< of the first event that stays; 0 = not known
  bool is_held = false;         ///< that event stays only because of PackedLimits::cleared_to
  bool is_last = false;         ///< the packs have no event of the topic from this floor on
};

/// By the name of a whole topic.
using TopicPositions = std::map<std::string, Position, std::less<>>;

/// Finds what can be removed without looking at every topic. It only needs those that got events or other settings
/// since the last look, and those whose oldest event has reached its age.
class RetentionWatch {
 public:
  RetentionWatch(const RetentionLimits& limits, const StateView& state) : limits_(limits), state_(state) {}

  /// This node has become the leader. All topics must be looked at once.
  void begin_anew();
  /// For topics without limits of their own. If they have changed, all topics are looked at again.
  void set_limits(const RetentionLimits& limits);
  /// Frees what it knows of single topics. A follower does not learn of their removal.
  void clear();
  /// This topic got events, was removed, or has other settings.
  void changed(TopicId topic);
  /// The same for all topics whose names begin so.
  void changed_under(std::string_view prefix);
  /// A quota of this topic is full. Until its floor rises, its limit of bytes counts what the quota counts.
  void trim(TopicId topic);
  /// The envelopes below this offset may go. `topic` is one of kEnvelopeTopics.
  void keep_envelopes_from(std::string_view topic, Offset offset);
  /// Events may be younger than log time says, by these. If one has gone, all topics are looked at again.
  void allow_for(std::vector<TimeLeap> leaps);

  /// What is to be removed as of log time `now_ms`; nothing if all topics that were looked at are within their limits.
  /// Names at most wire::kFloorsMax topics, so ask again once the entry is applied. Claims stay unless the broker has
  /// an age limit.
  [[nodiscard]] std::optional<wire::RetainEntry> due(std::uint64_t now_ms, std::size_t topics_max);
  /// The topics of the last due() that begin in packs and may have to lose events. Each must be passed to found().
  [[nodiscard]] std::vector<PackedLimits> take_packed() { return std::exchange(packed_, {}); }
  /// What the packs have said about such a topic. True: the floor should be proposed.
  [[nodiscard]] bool found(const PackedFloor& packed);
  /// The floors of the last due() that lie within entries, for floors_within().
  [[nodiscard]] InnerFloors take_inner() { return std::exchange(inner_, {}); }
  /// How far the log must be packed before some topic's floor can rise; 0 = not at all.
  [[nodiscard]] raft::Index take_cut() { return std::exchange(cut_to_, {}); }
  /// Whether all that a limit of count or Kafka's DeleteRecords had ended at the last begin_anew() is below the floors.
  [[nodiscard]] bool has_caught_up() const { return !next_of_all_ && owed_.empty(); }

  // --- A compacted topic with partitions keeps a tombstone beyond its limits of size until no other partition has a
  // value that it deletes (docs/design/state.md#retention-of-keys).
  /// The topics that wait for that since the last call, and how far the log must be packed to find out.
  [[nodiscard]] TopicPositions take_held() { return std::exchange(held_, {}); }
  /// No tombstone of the topic up to this position deletes a value of another partition any more.
  void cleared(const std::string& topic, Position position);
  /// Does changed() for each partition.
  void changed_whole(std::string_view topic);

  /// The last call did not look at everything that it should.
  [[nodiscard]] bool is_behind() const { return is_behind_; }
  /// How many looks at topics there were so far.
  [[nodiscard]] std::uint64_t looks() const { return looks_; }

 private:
  struct Known {
    bool queued = false;
    std::uint64_t old_at_ms = kNever;  ///< its time in by_age_
    /// What a pack has said: the event at this offset has this log time; 0 = nothing.
    Offset oldest;
    std::uint64_t oldest_ms = 0;
    std::optional<Offset> trimmed_from;  ///< its floor at the last trim()
  };
  static constexpr std::uint64_t kNever = ~std::uint64_t{0};

  [[nodiscard]] RetentionLimits limits_for(TopicId topic) const;
  /// What has an earlier log time is older than `age_ms`; 0 = nothing is.
  [[nodiscard]] std::uint64_t aged_before_ms(std::uint64_t age_ms) const;
  /// The last event that is older than `age_ms`.
  [[nodiscard]] Position too_old(std::uint64_t age_ms) const;
  void queue_old(std::uint64_t now_ms, std::size_t topics_max);
  [[nodiscard]] std::optional<TopicId> next();
  /// The offset that the topic should begin with.
  [[nodiscard]] Offset look(TopicId topic, Position old);
  /// Adds the floor to `due` or to inner_. Returns what reading its entry will cost, as a number of events.
  [[nodiscard]] std::uint64_t add_floor(TopicId topic, Offset floor, wire::RetainEntry& due);
  /// By the limit of count, and by what Kafka's clients have deleted.
  [[nodiscard]] Offset first_kept(TopicId topic, const RetentionLimits& own) const;
  void update_owed(TopicId topic);
  [[nodiscard]] Offset floor_for_size(TopicId topic, const RetentionLimits& own) const;
  /// Up to where the topic may lose events that are not too old.
  [[nodiscard]] Position cleared_to(TopicId topic) const;
  void hold(TopicId topic, Position packed_to);
  [[nodiscard]] Offset look_at_envelopes(TopicId topic);
  void look_at_packed(TopicId topic, const RetentionLimits& own);
  /// For a topic that has only holes left in the packs.
  void look_behind_holes(TopicId topic);
  /// Looks at the topic again when an event of this log time has reached its age.
  void watch_age(TopicId topic, std::uint64_t time_ms, std::uint64_t age_ms);
  [[nodiscard]] Known& known(TopicId topic);
  [[nodiscard]] std::uint64_t claims_due_ms() const;

  RetentionLimits limits_;
  const StateView& state_;
  std::deque<TopicId> queue_;                           ///< those that must be looked at
  TopicMap<std::unique_ptr<Known>> known_;              ///< none of a removed topic, once that was looked at
  std::set<std::pair<std::uint64_t, TopicId>> by_age_;  ///< when the oldest event of each will be too old
  std::optional<TopicId> next_of_all_;  ///< after begin_anew(): topics from here on must be looked at too
  std::vector<PackedLimits> packed_;
  InnerFloors inner_;
  raft::Index cut_to_;
  std::map<TopicId, Offset> owed_;  ///< the floors that has_caught_up() waits for
  TopicPositions held_;
  TopicPositions cleared_;
  std::map<std::string, Offset> envelopes_from_;
  std::vector<TimeLeap> leaps_;
  bool is_behind_ = false;
  std::uint64_t looks_ = 0;
  std::uint64_t now_ms_ = 0;  ///< of the last due()
};

}  // namespace weir::broker
