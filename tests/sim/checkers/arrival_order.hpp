// Writes that one leader takes from its own clients are stored in the order of their arrival, whatever their kinds. A
// connection relies on that to keep its writes in order. One thread.
#pragma once

#include <cstdint>
#include <iterator>
#include <map>

#include "raft/types.hpp"

namespace weir::sim {

class ArrivalOrder {
 public:
  /// The number of a write that arrives now.
  [[nodiscard]] std::uint64_t arrive() { return ++arrivals_; }

  /// The leader of `term` has taken this write and stored it. False: it has overtaken another, or was overtaken.
  [[nodiscard]] bool stored(raft::Term term, std::uint64_t arrival, Position position) {
    auto& positions = positions_[term];
    const auto own = positions.emplace(arrival, position).first;
    const auto later = std::next(own);
    return (own == positions.begin() || std::prev(own)->second < position) &&
           (later == positions.end() || position < later->second);
  }

 private:
  std::uint64_t arrivals_ = 0;
  std::map<raft::Term, std::map<std::uint64_t, Position>> positions_;  ///< by arrival
};

}  // namespace weir::sim
