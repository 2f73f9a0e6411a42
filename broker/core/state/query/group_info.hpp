// A consumer group as one node sees it. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "raft/types.hpp"
#include "wire/group.hpp"

namespace weir::broker {

struct Group;

/// What somebody holds. In an ordered group, that is the events of some lanes between the two positions.
struct GroupLease {
  std::uint64_t lease = 0;
  Position from;
  Position to;
  std::uint64_t expires_ms = 0;  ///< in log time
  std::uint32_t deliveries = 0;  ///< GroupRange::deliveries
  std::uint64_t events = 0;
};

/// A range that waits for a redelivery, or for its dead letter.
struct WaitingRange {
  wire::GroupPart part;
  std::uint64_t events = 0;
  std::uint32_t deliveries = 0;
  std::string reason;
  std::optional<std::uint64_t> due_ms;  ///< in log time; empty = it is dead
  std::uint64_t blocked = 0;            ///< events that are queued behind it
};

struct GroupInfo {
  std::string name;
  std::vector<std::string> patterns;
  Position committed;
  Position frontier = {};
  wire::KnownLosses known_losses = {};
  std::uint64_t generation = 0;
  std::vector<GroupLease> leases;  ///< of workers, in order of position; without those that have expired
  wire::DeadLetters dead_letters = {};
  wire::GroupOrder order = {};
  std::uint64_t last_commit_ms = 0;  ///< 0 = unknown

  /// Events that were handed out as often as the group allows, and are not in the dead-letter topic yet.
  std::uint64_t dead = 0;
  std::uint64_t waiting = 0;  ///< events that were given back or lost, and are not dead
  std::uint64_t blocked = 0;  ///< events that are queued in a lane behind one of those
  std::vector<WaitingRange> oldest_waiting = {};

  /// The retained events that match after `committed`, if they were counted (Listings::groups). If one entry holds
  /// several topics, some events before `committed` may be counted too.
  std::uint64_t lag = 0;
  /// Those of them that are not finished. Without the count: only those up to the frontier.
  std::uint64_t unfinished = 0;
  /// Log time of the first of them; empty if there is none, or if they were not counted.
  std::optional<std::uint64_t> oldest_ms = {};
};

enum class GroupDetail : std::uint8_t {
  settings = 1,  ///< and the cursor; takes constant time
  ranges = 2,    ///< also its leases, and what waits or is dead
};

/// Which groups a listing measures, in order of name.
struct GroupQuery {
  std::string from = {};
  std::optional<std::string> last = {};
  std::size_t count_max = SIZE_MAX;
  /// The list ends early once counting events has examined so many topics and parts of rows.
  std::size_t looks_max = SIZE_MAX;
  std::function<bool(std::string_view name)> includes = nullptr;  ///< runs on the core strand; null = all
};

/// All that needs no count of events in the log.
[[nodiscard]] GroupInfo describe(std::string name, const Group& group, GroupDetail detail, std::uint64_t now_ms);

/// The topics that a group reads (group_selector).
[[nodiscard]] Selector selector_of(const GroupInfo& group);

}  // namespace weir::broker
