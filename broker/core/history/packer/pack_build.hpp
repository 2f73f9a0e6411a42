// The two stages of building a pack. A draft is made in memory and changes nothing, so several can be made side by
// side. Writing it makes it durable and adds its keys to the runs, for one pack at a time.
// Each object is used by one thread at a time, and only constructed on the core strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "broker/core/history/packer/log_stretch.hpp"
#include "broker/core/history/packer/pack_content.hpp"
#include "storage/packs/pack_check.hpp"

namespace weir::broker {

/// What the bucket can do for a disk that fills up.
enum class Relief : std::uint8_t {
  none = 1,
  eviction = 2,  ///< it will take the pack's events, so the pack may use the room that is kept for freeing space
  copy = 3,      ///< it has the pack already
};

struct PackDraft {
  PackRow row;
  Relief relief = Relief::none;
  PackFacts facts{};
  std::optional<storage::packs::CheckedPack> file{};  ///< empty if nothing was retained
  std::vector<storage::KeyedPlace> keys{};            ///< if there are none, the runs take them from the file
  // As in PackInputs:
  std::uint64_t input_pack_bytes = 0;
  std::uint64_t logged_bytes = 0;
};

/// How a pack is written. Only the level of compression may differ between members.
struct PackFormat {
  storage::packs::PackVersion version = storage::packs::PackVersion::rows;
  Grouping grouping = Grouping::single_events;
  int zstd_level = storage::packs::kZstdLevel;
};
/// The version follows the feature level at the entry that ordered the pack, however late it is built.
[[nodiscard]] storage::packs::PackVersion pack_version_at(const StateView& state, raft::Index index);

/// Makes a draft, in steps: the part of its stretch that is on the shelf comes from those packs, and the rest from the
/// log.
class PackDrafting {
 public:
  PackDrafting(const PackRow& row, const Shelf& shelf, RuleCopy rules, Relief relief, PackFormat format);

  /// Adds one pack, or all that is left. Empty: there is more. It can be called again after `evicted`.
  [[nodiscard]] std::optional<PackResult<PackDraft>> operator()(const storage::LogStore& log);

 private:
  [[nodiscard]] PackResult<PackDraft> finish(const storage::LogStore& log);

  PackDraft draft_;
  std::vector<BuiltPack> inputs_;
  std::optional<PackRow> in_log_;  ///< the part of the stretch behind the shelf
  std::optional<RuleCopy> copy_;
  PackFormat format_;
  // Made by the first step:
  std::unique_ptr<const PackRules> rules_;
  std::unique_ptr<PackContent> content_;
  std::size_t next_input_ = 0;
};

/// The pack is not worth building: its inputs are evicted, or it would be evicted at once.
struct TakeCopy {};
using DraftOrCopy = std::variant<PackDraft, TakeCopy>;

/// Drafts a pack that has a copy in the bucket.
class DraftingUnlessCopied {
 public:
  explicit DraftingUnlessCopied(PackDrafting drafting) : drafting_(std::move(drafting)) {}

  /// As PackDrafting, but it never fails with `evicted`.
  [[nodiscard]] std::optional<PackResult<DraftOrCopy>> operator()(const storage::LogStore& log);

 private:
  PackDrafting drafting_;
  bool has_begun_ = false;
};

/// A draft of the directory and the ids of the pack's copy in the bucket. Waits for the bucket.
[[nodiscard]] PackResult<PackDraft> draft_from_copy(storage::ObjectStore& bucket, const PackRow& row,
                                                    const wire::PackCopy& copy);

/// What a job has left for the shelf.
struct FinishedJob {
  std::optional<BuiltPack> pack;  ///< empty if nothing was retained
  storage::IdRuns runs;
};

/// Requires a shelf that reaches the draft's stretch (LocalPacks::can_build).
[[nodiscard]] PackResult<FinishedJob> write_draft(const PackDraft& draft, const Shelf& shelf,
                                                  const storage::LogStore& log, storage::PackStore& store);

}  // namespace weir::broker
