// The row of each topic, by number and by name. The row of a removed topic is kept in a few bytes.
// Runs on the core strand. Deterministic.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/core/state/tables/topics/block_set.hpp"
#include "broker/core/state/tables/topics/topic_map.hpp"
#include "broker/core/state/tables/topics/topic_rules.hpp"
#include "wire/topic.hpp"

namespace weir::broker {

/// How long Kafka's consumers keep an expired name from being forgotten. Kafka keeps unused offsets as long.
inline constexpr std::uint64_t kUsedNameKeptMs = std::uint64_t{7} * 24 * 60 * 60 * 1000;

struct Topic {
  std::string_view name = {};      ///< valid until the topic is removed or forgotten
  std::uint64_t last_time_ms = 0;  ///< of the last event; 0 = none since the topic was created
  /// The floor, which never falls. Events below it are not found, whatever is still in memory or on disk.
  Offset first_offset = {};
  /// Events of this topic up to here are gone; 0 = none is. Where the entry with the first retained event has several
  /// topics, events of this one may still be retained there.
  Position removed_to = {};
  wire::TopicSettings settings = {};  ///< in force: its own, and those from defaults
  bool removed = false;
  std::uint8_t inherited = 0;      ///< a bit for each of settings.all() that is not its own
  bool has_holes = false;          ///< offsets may be missing: it is or was compacted, or single events were removed
  bool has_only_removals = false;  ///< it has holes, but was never compacted
  std::uint16_t partitions = 1;    ///< a later partition is a Topic of its own from its first event on, and says 1
  raft::Index claims_before = {};  ///< ids that were claimed by entries before this one went with the topic
  Position last_position = {};     ///< of the last event, retained or not
  std::uint64_t bytes = 0;         ///< of the bodies that are retained, in packs and in the log
  Position tombstones_to = {};     ///< the last tombstone of a deleted key that compaction has removed
  struct Dates {
    /// removed_to when the topic last came back after a deletion. It only explains gaps, and is neither saved nor
    /// compared.
    std::optional<Position> deleted_to = {};
    // --- Read these through the functions of Topics that have their names.
    raft::Index removed_at = {};
    raft::Index tombstones_at = {};
    Position compacted_after = {};
  };
  Dates dates = {};

  // --- from Level::expiry on (docs/design/state.md#expiry)
  /// Ids from before this entry, and events up to this position, are those of a forgotten topic of the same name.
  /// Both are 0 if it was created at an earlier level.
  raft::Index created_at = {};
  Position created_after = {};
  std::uint64_t since_ms = 0;  ///< when it was created, came back, or expired
  bool closed = false;
  bool expired = false;  ///< its last removal was an expiry
  bool pinned = false;   ///< it is never forgotten
  // --- from level 7 on
  /// Its last use without an event: while it lives, a claim of an id; once it has expired, one by Kafka's consumers.
  std::uint64_t used_ms = 0;
  /// What quotas add to `bytes`, which still count the events that were compacted or removed.
  std::int64_t usage_correction = 0;
  // --- from level 9 on
  bool has_had_ttl = false;  ///< so removing a key's latest event may uncover one with a time to live

  /// How long its ids, claims and keys of batches last, besides what `settings.dedup_ms` says.
  struct Dedup {
    std::uint64_t ids_from_ms = 0;  ///< ids from before this log time had left a window that the topic once had
    raft::Index forever_from = {};  ///< ids that entries from this one on stored have rows in ForeverIds; 0 = none do
    std::uint64_t outlived = 0;     ///< so many offsets below the floor have ids that count until their window ends
    // --- from Level::dedup_rule on
    raft::Index window_from = {};  ///< keys of batches from before this entry have left its window, whatever their age
    /// Its delayed events that were due before this log time neither wait nor are retained. 0 = no batch with a key
    /// has delayed an event for it, so nothing follows them.
    std::uint64_t delays_from_ms = 0;
    // --- from Level::lasting_ids on: what `retained` had let go when a setting changed
    Offset trimmed_to = {};             ///< the floor when it last got a window in place of that
    std::uint64_t trimmed_from_ms = 0;  ///< TopicRule::loose_from at that moment
    std::uint64_t claims_from_ms = 0;   ///< TopicRule::claims_from
  };
  Dedup dedup = {};

  [[nodiscard]] bool was_compacted() const { return has_holes && !has_only_removals; }
  /// `closed`, `expired` and `pinned` as bits.
  [[nodiscard]] unsigned end_flags() const { return (closed ? 1U : 0U) | (expired ? 2U : 0U) | (pinned ? 4U : 0U); }
  void set_end_flags(std::uint64_t flags) {
    closed = (flags & 1U) != 0;
    expired = (flags & 2U) != 0;
    pinned = (flags & 4U) != 0;
  }
  /// After how long without an event it is removed; 0 = never, also if its other settings rule that out.
  [[nodiscard]] std::uint64_t expire_ms() const;
  [[nodiscard]] std::uint64_t idle_since_ms() const {
    return std::max(last_time_ms == 0 ? since_ms : last_time_ms, used_ms);
  }
  /// Once it has expired, `expire.remember` counts from then.
  [[nodiscard]] std::uint64_t remembered_from_ms() const { return used_ms == 0 ? since_ms : used_ms + kUsedNameKeptMs; }
  [[nodiscard]] bool may_be_forgotten() const { return removed && expired && !pinned && created_at != raft::Index{}; }

  [[nodiscard]] wire::TopicSettings own_settings() const;
  /// The retention age that its claims follow under `retained`. 0 = only the broker's; kNumberLimit = they never end.
  [[nodiscard]] std::uint64_t claim_age_ms() const;
  [[nodiscard]] TopicRule rule() const {
    return {.first_offset = first_offset,
            .claims_before = claims_before,
            .ids_from_ms = dedup.ids_from_ms,
            .dedup = settings.dedup_ms,
            .created_at = created_at,
            .created_after = created_after,
            .pinned = pinned,
            .outlived = dedup.outlived,
            .window_from = dedup.window_from,
            .delays_from_ms = dedup.delays_from_ms,
            .trimmed_to = dedup.trimmed_to,
            .trimmed_from_ms = dedup.trimmed_from_ms,
            .claims_from_ms = dedup.claims_from_ms,
            .claim_age_ms = claim_age_ms()};
  }
};

class TopicRows {
 public:
  using Named = std::pair<std::string_view, TopicId>;
  struct NameOf {
    std::string_view operator()(const Named& named) const { return named.first; }
  };
  using Names = BlockSet<Named, NameOf>;

  /// A number without a row gives a removed topic without a name, whose floor is above all events.
  [[nodiscard]] Topic operator[](TopicId topic) const {
    const auto& whole = whole_[topic];
    return whole ? *whole : unpack(topic);
  }
  [[nodiscard]] bool contains(TopicId topic) const { return texts_[topic] != nullptr; }
  [[nodiscard]] std::optional<TopicId> first_from(TopicId from) const { return texts_.first_from(from); }
  [[nodiscard]] const Names& by_name() const { return by_name_; }
  [[nodiscard]] std::size_t name_bytes() const { return name_bytes_; }

  /// Copies the name. Requires that the number has no row. A row with that name is no longer found by it.
  void add(TopicId topic, const Topic& row);
  /// Requires a row. Valid until shrink() or erase().
  [[nodiscard]] Topic& change(TopicId topic);
  /// Requires a removed topic. Earlier views of its name become invalid.
  void shrink(TopicId topic);
  void erase(TopicId topic);

 private:
  // NOLINTNEXTLINE(*-avoid-c-arrays): a std::string would take 32 bytes more
  using Bytes = char[];

  [[nodiscard]] Topic unpack(TopicId topic) const;
  /// Returns the copy of the name.
  std::string_view store(TopicId topic, std::string_view name, std::string_view numbers);

  /// Of each topic: the size of its name, the name and, unless it is in `whole_`, its numbers. All as varints.
  TopicMap<std::unique_ptr<Bytes>> texts_;
  TopicMap<std::unique_ptr<Topic>> whole_;
  Names by_name_;  ///< points into texts_
  std::size_t name_bytes_ = 0;
};

}  // namespace weir::broker
