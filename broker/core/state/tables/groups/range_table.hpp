// The unfinished ranges of one consumer group, with the indexes that find the next one without looking at the others
// (docs/design/groups.md#ranges-and-leases).
// Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/state/saving/row_totals.hpp"
#include "broker/core/state/saving/state_image.hpp"
#include "raft/types.hpp"
#include "values/shared_map.hpp"
#include "wire/group.hpp"

namespace weir::broker {

/// The events of one lane in the positions (from, to], which are not finished.
struct GroupRange {
  /// Numbers are in the saved state: never re-used.
  enum class State : std::uint8_t {
    held = 1,    ///< by `lease`, up to and including `expires_ms`
    failed = 3,  ///< to be redelivered
    queued = 4,  ///< to be handed out like new events: they wait in their lane, or their delivery was not counted
  };
  std::uint32_t lane = 0;
  std::uint32_t count = 0;  ///< of events, as the leader has counted them; 0 = it has not
  Position from;
  Position to;
  State state = State::held;
  std::uint64_t lease = 0;  ///< of a range that is not held: the one that gave it back; 0 = none did
  std::uint64_t expires_ms = 0;
  std::uint64_t claim_id = 0;  ///< of the claim that got the lease; 0 = it had none

  // --- from Level::deliveries on: what became of the last event in the range
  std::uint32_t deliveries = 0;     ///< how often it was handed out alone, which is all that counts
  std::uint64_t not_before_ms = 0;  ///< when it may be handed out again; 0 = it was not given back
  std::string reason = {};          ///< why it was given back
  /// From Level::many_groups on: an operator has sent it to the dead-letter topic.
  bool is_given_up = false;

  [[nodiscard]] bool is_held(std::uint64_t now_ms) const { return state == State::held && now_ms <= expires_ms; }
  [[nodiscard]] bool was_given_back() const { return state == State::failed || (state == State::queued && lease != 0); }
  /// The log time from which it can be handed out, unless its lease is renewed.
  [[nodiscard]] std::uint64_t due_ms() const;
  /// Never fewer than it has. Apply reads no events, so it does not know how many a partial commit has finished.
  [[nodiscard]] std::uint64_t events() const;
  /// Why it is not finished, for people.
  [[nodiscard]] std::string why_waiting() const;
  [[nodiscard]] wire::GroupPart part() const { return {.lane = lane, .count = count, .from = from, .to = to}; }

  void save(ImageWriter& image) const;
  [[nodiscard]] static GroupRange restore(ImageReader& image);
  friend bool operator==(const GroupRange&, const GroupRange&) = default;
};

class RangeTable {
 public:
  /// The settings of the group that decide which ranges can be handed out.
  struct Rules {
    bool is_ordered = false;  ///< only the first range of each lane can
    std::uint32_t max_deliveries = 0;
    friend bool operator==(const Rules&, const Rules&) = default;
  };
  /// By lane, then by position. A copy costs nothing, and never changes.
  using Rows = values::SharedMap<std::shared_ptr<const GroupRange>>;
  /// Ranges by some number of theirs, and then as in Rows.
  using Index = std::map<std::pair<std::uint64_t, std::uint64_t>, const GroupRange*>;

  // Pointers and references to ranges are valid until the table changes.
  [[nodiscard]] const Rows& rows() const { return rows_; }
  [[nodiscard]] std::size_t size() const { return rows_.size(); }
  [[nodiscard]] bool empty() const { return rows_.empty(); }
  /// The lane's first range that ends after this position; null if there is none.
  [[nodiscard]] const GroupRange* next(std::uint32_t lane, Position after = {}) const;
  [[nodiscard]] const GroupRange* last(std::uint32_t lane) const;

  /// The first range of each lane, by `from`.
  [[nodiscard]] const Index& heads() const { return heads_; }
  /// Those that go to workers next, by due_ms(). That includes held ones, in case their lease expires.
  [[nodiscard]] const Index& due() const { return due_; }
  /// Those on or after their last delivery, by the log time from which they are dead.
  [[nodiscard]] const Index& dying() const { return dying_; }
  /// By lease, expired or not.
  [[nodiscard]] const Index& held() const { return held_; }
  [[nodiscard]] std::vector<GroupRange> held_by(std::uint64_t lease) const;
  /// Whether a range that this lease has given back is still as it left it.
  [[nodiscard]] bool has_given_back(std::uint64_t lease) const;
  /// A range that the claim with this id holds; null if it holds none.
  [[nodiscard]] const GroupRange* claimed(std::uint64_t claim_id, std::uint64_t now_ms) const;
  [[nodiscard]] bool is_last_delivery(const GroupRange& range) const {
    return rules_.max_deliveries != 0 && (range.is_given_up || range.deliveries >= rules_.max_deliveries);
  }

  /// The sums of GroupRange::events().
  [[nodiscard]] std::uint64_t events() const { return events_; }
  [[nodiscard]] std::uint64_t given_back_events() const { return given_back_events_; }
  /// Those of a lane that were not given back.
  [[nodiscard]] std::uint64_t other_events(std::uint32_t lane) const;
  [[nodiscard]] const RowTotals& totals() const { return totals_; }

  /// Adds the range, or replaces the one of the same lane and end.
  void put(GroupRange range);
  void erase(std::uint32_t lane, Position to);
  /// Looks at every range, unless the rules stay the same.
  void follow(Rules rules);

  friend bool operator==(const RangeTable& a, const RangeTable& b);

 private:
  enum class Change : std::uint8_t { in = 1, out = 2 };

  /// `range`: null to erase.
  void replace(std::uint32_t lane, Position to, std::shared_ptr<const GroupRange> range);
  void count(const GroupRange& range, Change change);
  void count_head(std::uint32_t lane, Change change);
  void line_up(const GroupRange& range, Change change);
  static void note(Index& index, std::uint64_t number, const GroupRange& range, Change change);

  Rules rules_;
  Rows rows_;
  Index heads_;
  Index due_;
  Index dying_;
  Index held_;
  Index given_back_;  ///< by lease
  Index claimed_;     ///< by claim id
  std::uint64_t events_ = 0;
  std::uint64_t given_back_events_ = 0;
  std::map<std::uint32_t, std::uint64_t> other_events_;  ///< by lane; none is 0
  RowTotals totals_;
};

}  // namespace weir::broker
