// Chooses the events for the workers that wait at a group (docs/design/groups.md#the-leader-hands-out-claims). It
// starts from the group as it is at one moment, says what it must read, and makes claims of what it was given. Runs on
// the core strand. Deterministic. Refers to no state, so the group may change meanwhile: apply checks each claim.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/tables/groups/groups.hpp"

namespace weir::broker {

/// How many wants one plan serves. Their claims share a log entry.
inline constexpr std::size_t kWantsPerPlan = 256;

class ClaimPlan {
 public:
  /// Whose turn it is when so many retries are due that new events would hardly get one.
  enum class Turn : std::uint8_t { retries = 1, new_events = 2 };
  struct Read {
    ReadState from;
    ReadLimits limits;
  };
  struct Claim {
    wire::ClaimKind kind = wire::ClaimKind::events;
    std::vector<wire::GroupPart> parts = {};
    bool is_full = false;  ///< further reads would add nothing to it
  };

  ClaimPlan(const Groups& groups, const Group& group, Groups::Now now, Turn turn);

  /// The read that these wants need next. Nothing: they have enough, there is no more, or this plan has read enough.
  [[nodiscard]] std::optional<Read> next_read(std::span<const wire::Want> wants);
  /// The result of that read.
  void take(const ReadBatch& batch);

  /// A claim for each of the first wants, as far as the events go.
  [[nodiscard]] std::vector<Claim> claims(std::span<const wire::Want> wants) const;
  /// For an ordered group: the change that must come before the claims, without the group's name.
  [[nodiscard]] std::optional<wire::GroupChange> queue() const;
  /// Whether it has seen every event that could be handed out.
  [[nodiscard]] bool is_complete() const;
  /// No new event up to here is unknown to it.
  [[nodiscard]] Position reached() const { return sources_[new_events_].read_to; }
  [[nodiscard]] const wire::GroupOrder& order() const { return order_; }

 private:
  struct Seen {
    Position position;
    std::uint32_t bytes = 0;
  };
  /// Where events can come from: a range that is due, or the log behind the frontier.
  struct Source {
    std::uint32_t lane = 0;
    Position from;
    Position to;
    Position read_to;
    bool is_single = false;
    std::size_t reads = 0;
    std::vector<Seen> events = {};
  };
  /// What the claims so far have left of a source.
  struct Rest {
    Position from;
    std::size_t next = 0;
    bool is_used_up = false;
  };
  /// What a want can still take.
  struct Room {
    std::uint32_t events = 0;
    std::int64_t bytes = 0;
    [[nodiscard]] bool is_left() const { return events > 0 && bytes > 0; }
  };

  [[nodiscard]] bool is_ordered() const { return order_.by != wire::OrderBy::none; }
  /// The number of the source that has the nth turn.
  [[nodiscard]] std::size_t in_turn(std::size_t n) const;
  [[nodiscard]] bool is_read(std::size_t source) const;
  [[nodiscard]] bool has_loss(const Source& source) const { return lost_to_ > source.from; }
  void add(const ReadEvent& event);
  void add_new_to_lane(std::uint32_t lane, Seen seen);
  [[nodiscard]] Claim claim_for(const wire::Want& want, std::vector<Rest>& rests, std::size_t first) const;
  /// Takes what fits from a source; nothing if it has nothing to hand out.
  [[nodiscard]] std::optional<wire::GroupPart> cut(std::size_t number, Rest& rest, Room& room) const;

  wire::GroupOrder order_;
  wire::KnownLosses known_losses_;  ///< those of the group, and those up to lost_to_
  Position lost_to_;                ///< up to here, reads have found events removed
  /// The ranges by position, then the new events, and in an ordered group those of the lanes that were empty.
  std::vector<Source> sources_;
  std::size_t new_events_ = 0;  ///< the number of that source
  bool is_at_end_ = false;      ///< of the new events
  bool has_all_ranges_ = true;
  bool puts_new_first_ = false;
  std::map<std::uint32_t, std::optional<std::size_t>> lanes_;  ///< those with ranges, and their source if it is due
  std::map<std::uint32_t, wire::GroupPart> queued_;            ///< new events, by lane
  Position reading_after_;
  std::size_t reads_ = 0;
};

}  // namespace weir::broker
