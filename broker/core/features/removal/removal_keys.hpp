// What the removal of events would do to their keys (docs/design/state.md#removing-events). A key's latest event stays
// if compaction may have dropped the ones before it, or if it alone has ended a time to live. A running timer passes to
// the event that counts again.
// Runs on the core strand. Everything that it is given outlives it; open checks end as the reads of LogReader do.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/core/features/removal/removal_plan.hpp"
#include "broker/core/reading/reads.hpp"

namespace weir::broker {

/// An event that a search has selected.
struct SelectedEvent {
  wire::EventRemoval::Event event;
  std::string key;
  bool is_tombstone = false;
  bool is_of_whole_key = false;  ///< all earlier events of its key are selected too
  RemovalCursor before;          ///< a search from here finds it first
  bool stays = false;
};

class RemovalKeys {
 public:
  struct Checked {
    std::vector<SelectedEvent> events;
    std::size_t count = 0;         ///< of the first events, which there was time for; at least 1 if there are any
    bool rests_on_others = false;  ///< another removal could make the result wrong
  };
  /// Whether the same removal takes this event, now or on another page.
  using IsSelected = std::function<bool(const ReadEvent&)>;
  using Done = std::move_only_function<void(std::expected<Checked, StartError>)>;

  RemovalKeys(const LocalState& state, Reads& reads, Turns& turns, const Clock& clock)
      : state_(state), reads_(reads), turns_(turns), clock_(clock) {}

  /// Sets SelectedEvent::stays, and what apply must know of keys and timers. The events of a topic ascend.
  void check(std::vector<SelectedEvent> events, IsSelected is_selected, std::uint64_t pause_at_us, Done done);

 private:
  struct Check;
  using CheckPtr = std::shared_ptr<Check>;

  void next_event(const CheckPtr& check);
  void check_compacted(const CheckPtr& check);
  /// Looks at the latest event of the key in each of these, from the last on.
  void find_replacement(const CheckPtr& check, std::vector<Selector> selectors);
  void settle(const CheckPtr& check);
  void note_timer(Check& check) const;
  void find_heirs(const CheckPtr& check, Position up_to);

  const LocalState& state_;
  Reads& reads_;
  Turns& turns_;
  const Clock& clock_;
  Scope scope_;
};

/// For the reads of a removal. A batch is looked through in one turn, which takes about a millisecond.
inline constexpr ReadLimits kRemovalBatch{.events_max = 1024, .bytes_max = std::size_t{4} << 20U};

[[nodiscard]] std::uint16_t partition_holding(const ReadEvent& event);

}  // namespace weir::broker
