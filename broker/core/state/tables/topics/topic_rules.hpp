// What a topic retains, now and as of earlier entries. The content of a pack follows from the rules as of the entry
// that ordered it, however much later a member builds it.
// Runs on the core strand.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/state/entries/time_leaps.hpp"
#include "broker/core/state/saving/state_image.hpp"
#include "raft/entry.hpp"
#include "values/number.hpp"
#include "wire/topic.hpp"

namespace weir::broker {

/// The shortest window of `dedup: retained`. It covers the retries of clients, and a failover or a restart among them.
inline constexpr std::uint64_t kRetainedWindowMsMin = 300'000;

/// What it has let go never comes back, whatever changes later. Its fields are those of Topic.
struct TopicRule {
  Offset first_offset = {};
  raft::Index claims_before = {};
  std::uint64_t ids_from_ms = 0;
  wire::Setting dedup = {};
  raft::Index created_at = {};
  Position created_after = {};
  bool pinned = false;
  std::uint64_t outlived = 0;
  raft::Index window_from = {};
  std::uint64_t delays_from_ms = 0;
  Offset trimmed_to = {};
  std::uint64_t trimmed_from_ms = 0;
  std::uint64_t claims_from_ms = 0;
  std::uint64_t claim_age_ms = 0;
  friend bool operator==(const TopicRule&, const TopicRule&) = default;

  /// Whether ids last for a time, whatever happens to their events. `forever` is the longest.
  [[nodiscard]] bool has_window() const {
    return dedup.kind == wire::Setting::Kind::value || dedup.kind == wire::Setting::Kind::forever;
  }
  /// Whether ids last as long as their events: `retained`, which is the default.
  [[nodiscard]] bool follows_events() const { return !has_window() && dedup.kind != wire::Setting::Kind::off; }

  // --- At log time `now_ms`, what is older than these times is forgotten.
  /// Everything.
  [[nodiscard]] std::uint64_t ids_from(std::uint64_t now_ms, std::span<const TimeLeap> leaps) const;
  /// What no retained event keeps known.
  [[nodiscard]] std::uint64_t loose_from(std::uint64_t now_ms, std::span<const TimeLeap> leaps) const;
  /// Claims and releases. The broker's own retention has passed what is older than `aged_before_ms`.
  [[nodiscard]] std::uint64_t claims_from(std::uint64_t now_ms, std::span<const TimeLeap> leaps,
                                          std::uint64_t aged_before_ms) const;

  /// The ids of events below this offset are gone, whatever their window.
  [[nodiscard]] Offset first_id_offset() const { return Offset{first_offset.value - outlived}; }
  /// Whether the id of an event that was stored at `stored_ms` counts. If so, the ids of all later events do.
  [[nodiscard]] bool knows_id(Offset offset, std::uint64_t stored_ms, std::uint64_t now_ms,
                              std::span<const TimeLeap> leaps) const;
  /// Whether such an event is retained, or is removed and still recognises its retry.
  [[nodiscard]] bool knows_event(Offset offset, std::uint64_t stored_ms, std::uint64_t now_ms,
                                 std::span<const TimeLeap> leaps) const {
    return offset >= first_offset || knows_id(offset, stored_ms, now_ms, leaps);
  }
  /// Whether the id of a delayed event counts that this entry has recorded as replaced.
  [[nodiscard]] bool knows_replaced(raft::Index index, std::uint64_t time_ms, std::uint64_t now_ms,
                                    std::span<const TimeLeap> leaps) const {
    return index >= created_at && index >= claims_before && time_ms >= loose_from(now_ms, leaps);
  }
};

/// Holds the earlier rules of those topics that have changed since an entry that is still of interest.
class RuleHistory {
 public:
  /// Rules are needed as of some entries from `oldest` to `newest`, which is at most the last applied one; 0 = none.
  void keep(std::uint64_t oldest, std::uint64_t newest);
  /// Call this before a topic's rule changes.
  void before_change(TopicId topic, const TopicRule& rule);
  /// Requires an entry that was `newest` once, and is still kept. Null if the rule has not changed since.
  [[nodiscard]] const TopicRule* as_of(std::uint64_t entry, TopicId topic) const;

  /// Call this behind before_change() if the topic loses its row.
  void forget(TopicId topic, std::string_view name);
  /// The names of the forgotten topics that have earlier rules.
  [[nodiscard]] const std::map<TopicId, std::string>& forgotten() const { return forgotten_; }

  void save(ImageWriter& image) const;
  void restore(ImageReader& image);

 private:
  /// The rule as of `entry`, and of earlier entries back to the record before.
  struct Record {
    std::uint64_t entry = 0;
    TopicRule rule;
  };

  static void save(const Record& record, ImageWriter& image);
  [[nodiscard]] static Record restore_record(ImageReader& image);

  std::map<TopicId, std::vector<Record>> records_;  ///< ascending
  std::map<TopicId, std::string> forgotten_;
  std::uint64_t oldest_ = 0;
  std::uint64_t newest_ = 0;
};

}  // namespace weir::broker
