// Builds one pack, in steps: the part of its stretch that is on the shelf comes from those packs, and the rest from the
// log. One thread at a time: the lane of building.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "broker/core/history/build/pack_content.hpp"
#include "broker/core/history/build/pack_room.hpp"

namespace weir::broker {

/// What a job has left for the shelf.
struct FinishedJob {
  std::uint64_t number = 0;
  std::optional<BuiltPack> pack;  ///< empty if nothing was retained
  storage::IdRuns runs;
};

class PackBuild {
 public:
  /// What the bucket can do for a disk that fills up.
  enum class Relief : std::uint8_t {
    none = 1,
    eviction = 2,  ///< it will take the pack's events, so the pack may use the room that is kept for freeing space
    copy = 3,      ///< it has the pack already, so the first step fails with `evicted`
  };
  PackBuild(PackRow row, ShelfPtr shelf, RuleCopy rules, std::shared_ptr<storage::PackStore> store, Relief relief)
      : row_(row), shelf_(std::move(shelf)), copy_(std::move(rules)), store_(std::move(store)), relief_(relief) {}

  /// Adds one pack, or all that is left. Empty: there is more. It can be called again after `evicted`.
  [[nodiscard]] std::optional<PackResult<FinishedJob>> operator()(const storage::LogStore& log);

 private:
  [[nodiscard]] PackResult<FinishedJob> finish(const storage::LogStore& log);

  PackRow row_;
  ShelfPtr shelf_;
  std::optional<RuleCopy> copy_;
  std::shared_ptr<storage::PackStore> store_;
  Relief relief_;
  // Made by the first step:
  std::unique_ptr<const PackRules> rules_;
  std::unique_ptr<PackContent> content_;
  std::size_t next_input_ = 0;
  PackInputs inputs_;
};

/// Finishes a job with a file that was made from the copy of its pack in the bucket.
[[nodiscard]] PackResult<FinishedJob> adopt_pack(const PackRow& row, const PackFacts& facts, std::string_view file,
                                                 const Shelf& shelf, storage::PackStore& store);

}  // namespace weir::broker
