// Finds out how much of each pack is still retained, and which packs should be dropped, rewritten or joined.
// One thread at a time, never the core strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "broker/core/history/shelf/pack_rules.hpp"
#include "broker/core/history/shelf/pack_work.hpp"
#include "broker/core/ports/node_config.hpp"
#include "wire/pack_entry.hpp"

namespace weir::broker {

/// Which packs are rewritten.
enum class Rewrite : std::uint8_t {
  half_gone = 1,    ///< so that no more is copied than is freed
  any_gone = 2,     ///< all that hold a removed event or claim
  eighth_gone = 3,  ///< for a full disk
};

struct SurveyResult {
  std::vector<wire::PackEntry> changes;  ///< drops and merges, without their times
  std::uint64_t rows = 0;                ///< what it has cost, as a number of rows that were read
  /// The newest pack retains nothing, and can be dropped once there is a later one. Until then the bucket keeps its
  /// object, or those of its inputs.
  bool waits_for_cut = false;
};

class PackSurvey {
 public:
  /// Looks at the first `count` rows of the table. These are on `shelf` unless they are empty or `unbuilt`. The
  /// unbuilt ones stay as they are. The packs that have one of the ascending positions `removed` are merged without it.
  /// `version` is the one that a merge would have.
  PackSurvey(PackRows rows, std::size_t count, std::set<std::uint64_t> unbuilt, ShelfPtr shelf, RuleCopy rules,
             std::vector<Position> removed, PackLimits limits, Rewrite rewrite, storage::packs::PackVersion version)
      : rows_(std::move(rows)),
        count_(count),
        unbuilt_(std::move(unbuilt)),
        shelf_(std::move(shelf)),
        copy_(std::move(rules)),
        removed_(std::move(removed)),
        limits_(limits),
        rewrite_(rewrite),
        version_(version) {}

  /// Looks at one pack. Empty: there are more.
  [[nodiscard]] std::optional<PackResult<SurveyResult>> step();

 private:
  struct Remains {
    std::uint64_t weight = 0;  ///< of what is retained
    std::uint64_t gone = 0;    ///< the weight of the rest
    bool is_empty = true;
    /// It retains no more than keys of batches that stored nothing. They last while anything before them does.
    bool has_only_keys = true;
    bool is_worth_rewriting = false;
  };

  [[nodiscard]] PackResult<Remains> look_at(const BuiltPack& pack);
  /// What is retained of a pack's events.
  struct KeptEvents {
    std::uint64_t all_weight = 0;
    std::uint64_t weight = 0;
    std::uint64_t count = 0;
    std::uint64_t gone_bytes = 0;  ///< about what the others take in the file
    bool ids_may_be_gone = false;
    bool ids_may_outlive = false;  ///< their events
  };
  [[nodiscard]] KeptEvents count_events(std::span<const storage::packs::Slice> slices) const;
  struct IdCounts {
    std::uint64_t kept = 0;
    std::uint64_t kept_others = 0;  ///< of claims and batches
    std::uint64_t loose_keys = 0;   ///< of batches that stored nothing
  };
  [[nodiscard]] PackResult<IdCounts> count_ids(const BuiltPack& pack);
  /// Reads rows only if some of them are kept and others not.
  [[nodiscard]] std::expected<std::uint64_t, storage::Error> count_kept(const storage::packs::PackReader& pack,
                                                                        const storage::packs::IdSlice& slice);
  /// Those of `removed_` in so many rows from this one on.
  [[nodiscard]] std::span<const Position> removed_in(std::size_t first, std::size_t count) const;
  /// How many packs from this one on should become one; 0 = it stays as it is.
  [[nodiscard]] std::size_t merge_length(std::size_t first) const;
  void decide();

  PackRows rows_;
  std::size_t count_;
  std::set<std::uint64_t> unbuilt_;  ///< numbers
  ShelfPtr shelf_;
  std::optional<RuleCopy> copy_;
  std::unique_ptr<const PackRules> rules_;  ///< made of copy_ by the first step
  std::vector<Position> removed_;
  PackLimits limits_;
  Rewrite rewrite_;
  storage::packs::PackVersion version_;
  std::vector<Remains> remains_;  ///< of the rows that were looked at
  SurveyResult result_;
};

}  // namespace weir::broker
