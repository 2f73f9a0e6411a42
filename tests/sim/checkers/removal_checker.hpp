// Compares the steps of a removal with the model: a node finds the events that were named and no others, an
// acknowledged removal has taken them, and a finished purge has erased every copy. Call each method when the model has
// what the response speaks of. One thread.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "broker/core/features/removal/removal_plan.hpp"
#include "tests/sim/checkers/model.hpp"

namespace weir::sim {

/// What a client has asked for, over all its pages.
struct Removal {
  broker::RemovalQuery query;          ///< of the current page
  std::uint64_t target = 0;            ///< the position of an event that it names; 0 = it names none
  raft::Index begun_at = {};           ///< the last committed entry before the first page
  raft::Index asked_at = {};           ///< and before the current one
  bool reaches_copies = false;         ///< the level was high enough before the first page
  std::set<std::uint64_t> found = {};  ///< positions
};

class RemovalChecker {
 public:
  RemovalChecker(Verdict& verdict, const Model& model, Coverage& coverage)
      : verdict_(verdict), model_(model), coverage_(coverage) {}

  /// Adds the plan's events to Removal::found.
  void planned(Removal& removal, const broker::RemovalPlan& plan);
  void refused(const Removal& removal, const wire::Refused& refused);
  void written(const wire::TopicChange& change, const wire::Outcome& outcome);
  /// A purge up to `index` has ended. Returns the entry up to which all that was removed must be erased: the floors for
  /// DeleteRecords, and for the envelopes of withdrawn events, may have come later.
  [[nodiscard]] raft::Index purged(raft::Index index);

 private:
  /// `topic` is that of the event, or the one that it waits for.
  [[nodiscard]] static bool is_named(const Removal& removal, const ModelEvent& event, std::string_view topic);
  [[nodiscard]] bool may_take(const Removal& removal, const wire::EventRemoval::Event& found) const;
  /// Whether it is the latest event of a key in its partition, and either compaction or a time to live keeps it.
  [[nodiscard]] bool may_stay(const Removal& removal, const ModelEvent& event) const;
  void check_complete(const Removal& removal);
  void check_copies(const Removal& removal);
  void fail(const Removal& removal, const std::string& what);

  Verdict& verdict_;
  const Model& model_;
  Coverage& coverage_;
};

}  // namespace weir::sim
