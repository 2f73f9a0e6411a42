// Finds what a request removes, by linearizable reads (docs/design/state.md#removing-events).
// Runs on the core strand. Everything that it is given outlives it; open searches end as the reads of LogReader do.
#pragma once

#include <cstdint>
#include <memory>

#include "broker/core/features/removal/removal_keys.hpp"
#include "broker/core/features/removal/removal_plan.hpp"
#include "broker/core/reading/reads.hpp"

namespace weir::broker {

class RemovalSearch {
 public:
  RemovalSearch(const LocalState& state, const Members& members, Reads& reads, Turns& turns, const Clock& clock)
      : state_(state),
        members_(members),
        reads_(reads),
        turns_(turns),
        clock_(clock),
        keys_(state, reads, turns, clock) {}

  /// Removal::plan. Begins with a barrier.
  void plan(RemovalQuery query, std::uint32_t timeout_ms, RemovalDone done);

 private:
  struct Search;
  using SearchPtr = std::shared_ptr<Search>;

  void begin(const SearchPtr& search);
  void begin_at(const SearchPtr& search, RemovalQuery::ByOffset asked);

  /// Reads on in a later turn, or ends the page if it has done its share.
  void resume(const SearchPtr& search);
  void read(const SearchPtr& search);
  void take(const SearchPtr& search, const ReadBatch& batch);
  void select(Search& search, const ReadEvent& event) const;

  // --- each moves the cursor to what is read next
  void end_reading(const SearchPtr& search);
  void begin_copies(const SearchPtr& search, Position from);
  void enter_next_place(const SearchPtr& search);
  void end_round(const SearchPtr& search);

  /// Checks the keys of what was selected, and responds.
  void end_page(const SearchPtr& search);

  const LocalState& state_;
  const Members& members_;
  Reads& reads_;
  Turns& turns_;
  const Clock& clock_;
  RemovalKeys keys_;
  Scope scope_;
};

}  // namespace weir::broker
