// Finds out whether a forward read is due a gap (docs/design/reading.md#gaps).
// Runs on the core strand. The state and the selector outlive it.
#pragma once

#include <cstddef>
#include <optional>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/query/loss_search.hpp"

namespace weir::broker {

class GapSearch {
 public:
  GapSearch(const StateView& state, const Selector& selector) : state_(state), selector_(selector) {}

  /// Call it in each turn of the read, as retention continues. False: `looks` did not suffice.
  [[nodiscard]] bool go_on(const ReadState& reader, std::size_t looks);
  /// Valid once go_on() has returned true.
  [[nodiscard]] const std::optional<RemovedRange>& gap() const { return gap_; }

 private:
  [[nodiscard]] RemovedRange range_of(const ReadState& reader, const LossSearch& search, Position to) const;

  const StateView& state_;
  const Selector& selector_;
  std::optional<LossSearch> search_;
  raft::Index last_loss_;        ///< that of the state when the search began
  std::uint64_t forgotten_ = 0;  ///< likewise ForgottenTopics::count
  int searches_ = 0;
  bool is_nothing_removed_ = false;  ///< valid for last_loss_
  std::optional<RemovedRange> gap_;
};

}  // namespace weir::broker
