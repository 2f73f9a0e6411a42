// What a removal reaches (docs/design/state.md#removing-events). A new kind of copy belongs here.
//
//   originals   the events that a read with the same topics and filter returns, or the one at an offset
//   delayed     the events that wait for those topics, and match the filter
//   letters     the dead letters of such events, in any topic that is or was a group's, and their replayed copies
//
// Apply then takes each out of the tables (state/apply/event_removal.cpp), and an erasure off the disks.
// Runs on the core strand. The state and the query outlive it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/core/features/removal/removal_plan.hpp"
#include "broker/core/state/query/state_view.hpp"

namespace weir::broker {

class RemovalReach {
 public:
  RemovalReach(const StateView& state, const RemovalQuery& query);

  [[nodiscard]] const Selector& topics() const { return topics_; }
  /// Whether it has all events of some keys, and no others.
  [[nodiscard]] bool takes_whole_keys() const;

  // --- `last` is RemovalCursor::last
  [[nodiscard]] bool is_original(const ReadEvent& event, Position last) const;
  [[nodiscard]] bool is_delayed(const ReadEvent& envelope, Position last) const;
  /// False for a letter that is an original itself.
  [[nodiscard]] bool is_letter(const ReadEvent& event, Position last) const;

  /// The position of the next envelope that may be of a delayed event of its topics.
  [[nodiscard]] std::optional<Position> next_envelope(Position after) const;
  /// Whether this topic may hold letters.
  [[nodiscard]] bool is_place(std::string_view topic) const;
  /// The next such topic, by name. It need not exist.
  [[nodiscard]] std::optional<std::string> next_place(std::string_view after) const;

 private:
  [[nodiscard]] bool matches_copy(const ReadEvent& copy, std::string_view source) const;

  const StateView& state_;
  const RemovalQuery::ByOffset* at_;  ///< one of these two is null
  const EventFilter* filter_;
  Selector topics_;
};

}  // namespace weir::broker
