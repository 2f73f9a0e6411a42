// Changes of consumer groups and their results. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/types.hpp"
#include "wire/known_losses.hpp"
#include "wire/level.hpp"

namespace weir::wire {

/// A group's name follows the rules for one level of a topic's name (docs/api.md).
inline constexpr std::size_t kGroupBytesMax = 64;
/// Patterns of one group. A service that reads more topics than this can name them with `**`.
inline constexpr std::size_t kGroupPatternsMax = 16;
/// Why a worker gave events back: an error's first line. Each range of a group may have one in memory.
inline constexpr std::size_t kNackReasonBytesMax = 128;
/// The lanes of an ordered group. More lanes isolate a failing key better, and cost the leader more for each claim.
inline constexpr std::uint32_t kLanesDefault = 256;
inline constexpr std::uint32_t kLanesMax = 1024;
/// How many events one claim hands out: what a worker processes at a time.
inline constexpr std::uint32_t kClaimEventsMax = 1000;

/// Numbers are in the log: never re-used.
enum class GroupAction : std::uint8_t {
  put = 1,     ///< creates the group if needed; sets patterns and cursor if they are given
  create = 2,  ///< creates the group; if it exists, it must have exactly these patterns
  claim = 3,   ///< a new lease holds the range (from, to]
  commit = 4,  ///< finishes everything up to `to`, within a lease or, without one, while nobody holds a lease
  remove = 5,
  // --- from Level::deliveries on
  renew = 6,  ///< a lease ends `lease_ms` from here on, or later if it would have lasted longer
  nack = 7,   ///< a lease gives back what it holds; nobody gets that before `delay_ms` have passed
  // --- from Level::dispatch on
  queue = 8,  ///< the events in (from, to] of an ordered group join their lanes
  want = 9,   ///< a worker asks for events. Not in the log: the leader makes claims of it.
  // --- from Level::many_groups on: an operator resolves the waiting event at `to`. The change has the group's order,
  // and one part, which begins where the event's range does and has no other event.
  retry = 10,        ///< its range is due at once
  dead_letter = 11,  ///< it is dead, however often it was delivered
  skip = 12,         ///< it is finished
};

/// What a claim asks for. Numbers are in the log: never re-used.
enum class ClaimKind : std::uint8_t {
  events = 0,  ///< as many events as the range has
  // --- from Level::deliveries on
  single = 1,  ///< one event of a range that was lost or given back
  dead = 2,    ///< an event that was handed out as often as its group allows; only a leader claims it
};

/// Whether a nack counts the delivery that it ends.
enum class Delivered : std::uint8_t {
  counted = 0,    ///< the worker failed
  uncounted = 1,  ///< the worker stops, and the events are not at fault
};

/// Where a group's cursor starts or is moved to. Numbers are in the log: never re-used.
enum class GroupStart : std::uint8_t {
  keep = 0,      ///< unchanged; for a new group, earliest
  earliest = 1,  ///< the oldest retained event
  latest = 2,    ///< after the newest event
  position = 3,  ///< after the position `to`
  time = 4,      ///< before the first event whose log time is at or after `time_ms`
};

/// Where a group's events go that no worker can process.
struct DeadLetters {
  std::uint32_t max_deliveries = 0;  ///< 0 = events are handed out again for ever
  std::string topic = {};            ///< empty exactly if max_deliveries is 0
  friend bool operator==(const DeadLetters&, const DeadLetters&) = default;
};

/// Which events a group hands out in order. Numbers are in the log: never re-used.
enum class OrderBy : std::uint8_t {
  none = 0,
  key = 1,    ///< those of the same topic and key
  topic = 2,  ///< those of the same topic
};

struct GroupOrder {
  OrderBy by = OrderBy::none;
  std::uint32_t lanes = 0;  ///< 0 without an order. In put and create also: as many as there are, or the default.
  friend bool operator==(const GroupOrder&, const GroupOrder&) = default;
};

/// The events of one lane in (from, to]. A group without an order has only lane 0.
struct GroupPart {
  std::uint32_t lane = 0;
  std::uint32_t count = 0;  ///< as the leader has counted them
  Position from;
  Position to;
  friend bool operator==(const GroupPart&, const GroupPart&) = default;
};

/// What a worker asks for.
struct Want {
  std::uint32_t events_max = 0;  ///< 0 = it withdraws its want with the same claim id
  std::uint32_t bytes_max = 0;   ///< of bodies; a claim may always have one event
  std::uint32_t wait_ms = 0;     ///< for events, if there are none
  friend bool operator==(const Want&, const Want&) = default;
};

struct GroupChange {
  std::string group;
  GroupAction action = GroupAction::put;
  std::vector<std::string> patterns = {};  ///< for put and create
  GroupStart start = GroupStart::keep;
  Position from = {};
  Position to = {};
  std::uint64_t time_ms = 0;   ///< for GroupStart::time
  std::uint64_t lease_ms = 0;  ///< for a claim and a renewal: how long the lease lasts, by log time
  std::uint64_t lease = 0;     ///< for a commit, a renewal and a nack: the lease's number; 0 = a commit without one
  // --- from Level::deliveries on
  ClaimKind kind = ClaimKind::events;            ///< for a claim
  std::uint64_t delay_ms = 0;                    ///< for a nack
  std::string reason = {};                       ///< for a nack
  std::optional<DeadLetters> dead_letters = {};  ///< for put and create; empty = unchanged
  // --- from Level::uncounted_nack on
  Delivered delivered = Delivered::counted;  ///< for a nack
  // --- from Level::dispatch on
  /// For put and create: empty = unchanged. For claim and queue: the order that the parts were chosen for.
  std::optional<GroupOrder> order = {};
  std::vector<GroupPart> parts = {};  ///< for a claim, in place of `from` and `to`, and for queue; by ascending lane
  std::uint64_t claim_id = 0;         ///< for a claim and a want: while its lease is held, there is no second one
  Want want = {};
  // --- from Level::dated_losses on
  KnownLosses known_losses = {};  ///< for GroupStart::position: those of the cursor, if they are dated
  // --- from Level::declarations on
  bool start_if_new = false;  ///< for put: `start` counts only if the group is created
  /// For put, claim and queue: the change is refused unless the group's patterns have this digest; 0 = any.
  std::uint64_t planned_for = 0;
  /// For put with `planned_for`: the topics that it adds have no retained event up to here. It is refused if the group
  /// has passed a later one.
  Position clear_to = {};
  friend bool operator==(const GroupChange&, const GroupChange&) = default;

  [[nodiscard]] bool resolves() const { return action >= GroupAction::retry; }
  /// The level from which on all members understand the change.
  [[nodiscard]] Level level() const {
    // Below Level::dispatch, a want is not forwarded.
    if (action == GroupAction::want) { return Level::first; }
    if (start_if_new || planned_for != 0) { return Level::declarations; }
    if (resolves()) { return Level::many_groups; }
    if (known_losses != KnownLosses{}) { return Level::dated_losses; }
    if (order || !parts.empty() || claim_id != 0) { return Level::dispatch; }
    if (delivered == Delivered::uncounted) { return Level::uncounted_nack; }
    const bool is_known_to_all =
        action <= GroupAction::remove && kind == ClaimKind::events && delay_ms == 0 && reason.empty() && !dead_letters;
    return is_known_to_all ? Level::first : Level::deliveries;
  }
};

/// Numbers are on the wire: never re-used.
enum class GroupWhat : std::uint8_t {
  created = 1,
  changed = 2,
  unchanged = 3,
  removed = 4,
  claimed = 5,
  committed = 6,
  renewed = 7,
  given_back = 8,
  // --- from Level::dispatch on
  queued = 9,
  idle = 10,       ///< of a want: there was nothing to hand out in time
  withdrawn = 11,  ///< of a want: another one with the same claim id has ended it
};

/// Which events a lease holds. That is all a node needs to read them, however far it has applied the group's changes.
struct HandedOut {
  std::vector<GroupPart> parts;
  std::vector<std::string> patterns;
  std::string dead_letter_topic;
  GroupOrder order;
  KnownLosses known_losses = {};
  friend bool operator==(const HandedOut&, const HandedOut&) = default;
};

/// A group after a change.
struct GroupChanged {
  GroupWhat what = GroupWhat::changed;
  Position committed;  ///< everything up to here is finished
  std::uint64_t generation = 0;
  std::uint64_t lease = 0;       ///< for a claim
  std::uint64_t expires_ms = 0;  ///< for a claim and a renewal: the last moment of the lease, by log time
  std::uint32_t deliveries =
      0;  ///< for a claim of a single event: how often it was handed out alone, this time included
  std::optional<HandedOut> handed_out = {};  ///< for a want that got a lease
  friend bool operator==(const GroupChanged&, const GroupChanged&) = default;
};

/// "This group has finished everything up to `position`", as part of a batch.
struct GroupPosition {
  std::string_view group;
  std::uint64_t lease = 0;  ///< 0 = without one
  Position position;
  friend bool operator==(const GroupPosition&, const GroupPosition&) = default;
};

}  // namespace weir::wire
