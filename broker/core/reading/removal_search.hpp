// Finds the events that a request removes, by linearizable reads (docs/design/state.md#removing-events).
// Runs on the core strand. Everything that it is given outlives it; open searches end as the reads of LogReader do.
#pragma once

#include <cstdint>
#include <memory>

#include "broker/core/ports/removal.hpp"
#include "broker/core/reading/reads.hpp"

namespace weir::broker {

class RemovalSearch {
 public:
  RemovalSearch(const LocalState& state, const Members& members, Reads& reads, Turns& turns, const Clock& clock)
      : state_(state), members_(members), reads_(reads), turns_(turns), clock_(clock) {}

  /// Node::plan_removal. Begins with a barrier.
  void plan(RemovalQuery query, std::uint32_t timeout_ms, RemovalDone done);

 private:
  struct Search;
  using SearchPtr = std::shared_ptr<Search>;
  /// Takes a batch, and then reads on or answers.
  using Step = void (RemovalSearch::*)(const SearchPtr&, const ReadBatch&);

  void begin(const SearchPtr& search);
  void read(const SearchPtr& search, ReadState from, std::size_t events_max, Step step);
  [[nodiscard]] bool is_erased(const Search& search) const;
  void add(Search& search, const ReadEvent& event) const;

  // --- by offset
  void begin_at(const SearchPtr& search, RemovalQuery::ByOffset asked);
  void take_event(const SearchPtr& search, const ReadBatch& batch);
  void find_replacement(const SearchPtr& search, const ReadBatch& batch);

  // --- by key
  void begin_with(const SearchPtr& search, const RemovalQuery::ByKey& asked);
  void find_tombstone(const SearchPtr& search, const ReadBatch& batch);
  void collect(const SearchPtr& search, const ReadBatch& batch);
  /// Reads on, or answers with a cursor if this request has done its share.
  void resume(const SearchPtr& search, ReadState from, Step step);

  const LocalState& state_;
  const Members& members_;
  Reads& reads_;
  Turns& turns_;
  const Clock& clock_;
  Scope scope_;
};

}  // namespace weir::broker
