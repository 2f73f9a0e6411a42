// How far the forgotten topics under each parent had events, so that one user's expired topics are no gap for another
// (docs/design/state.md#forgetting). The parents of `a/b/c` are `a/` and `a/b/`. Runs on the core strand.
// Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string_view>
#include <utility>

#include "broker/core/names/topic.hpp"
#include "broker/core/state/saving/indexed_table.hpp"
#include "raft/types.hpp"
#include "values/number.hpp"

namespace weir::broker {

/// Room for 100,000 users and their parents. The rows take about 20 MiB. Members must agree on it.
inline constexpr std::size_t kForgottenParentsMax = 131'072;

/// Upper bounds for some forgotten topics.
struct ForgottenLoss {
  Position to = {};     ///< the last event of any
  raft::Index at = {};  ///< the last entry that removed one

  void compared(ImageWriter& image, std::uint64_t hash) const;
  void save(ImageWriter& image, std::uint64_t hash) const;
  std::uint64_t restore(ImageReader& image);
};

struct ParentsByPosition {
  std::set<std::pair<Position, std::uint64_t>> hashes;

  void add(std::uint64_t hash, const ForgottenLoss& loss);
  void remove(std::uint64_t hash, const ForgottenLoss& loss) { hashes.erase({loss.to, hash}); }
};

/// By the hash of the parent. One more row stands for all parents that have none, and a full table folds its oldest row
/// into that. So a bound may be too high, but never too low.
class ForgottenParents : public IndexedTable<std::uint64_t, ForgottenLoss, ParentsByPosition> {
 public:
  /// Of the topics that the pattern can match; kNumberLimit unless it begins with a parent.
  [[nodiscard]] ForgottenLoss loss_of(const Pattern& pattern) const;

  void add(std::string_view topic, ForgottenLoss loss);
  /// For topics whose parents have no rows.
  void add_unknown(ForgottenLoss loss);

 private:
  [[nodiscard]] ForgottenLoss loss_of(std::uint64_t hash) const;
  void raise(std::uint64_t hash, ForgottenLoss loss);
};

}  // namespace weir::broker
