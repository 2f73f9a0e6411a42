// Decides what a plain mirror does with an event whose id its target knows (docs/guides/mirror.md#known-ids). Errors
// are the target's. One thread at a time.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "clients/cli/mirror/mirror_source.hpp"
#include "clients/cli/mirror/mirror_target.hpp"

namespace weir::cli {

class MirrorKnownIds {
 public:
  using Steps = std::span<MirrorBatch::Step>;

  /// Both outlive it.
  MirrorKnownIds(MirrorTarget& target, const MirrorRules& rules) : target_(target), rules_(rules) {}

  /// Sets MirrorBatch::Step::id_use of the steps that the target has reported on, up to the first that repeats an id
  /// of theirs. `next`: the checkpoint that they would be stored with.
  [[nodiscard]] client::Result<void> decide(Steps steps, std::span<const KnownId> known, const MirrorCheckpoint& next);
  /// For MirrorRules::restores: leaves out the events whose keys have a later one at the target, and counts them.
  [[nodiscard]] client::Result<std::uint64_t> skip_replaced(Steps steps);

 private:
  using IdUse = MirrorBatch::IdUse;
  /// Log time, then position: a restored backup has those of its cluster.
  using Moment = std::pair<std::uint64_t, std::uint64_t>;
  /// The target's positions from `asked` to `checkpoint`, of which this mirror has stored those from `first` on.
  struct OwnBatch {
    std::uint64_t asked = 0;
    std::uint64_t first = 0;
    std::uint64_t checkpoint = 0;
  };

  [[nodiscard]] client::Result<IdUse> use_of(const MirrorBatch::Step& step, const KnownId& known,
                                             const MirrorCheckpoint& next);
  [[nodiscard]] client::Result<bool> has_stored(std::uint64_t position);
  [[nodiscard]] client::Result<IdUse> use_in_overlap(const MirrorBatch::Step& step, const KnownId& known);
  [[nodiscard]] client::Result<void> read_keys(std::string_view source_epoch);

  MirrorTarget& target_;
  const MirrorRules& rules_;
  OwnBatch own_;                                      // the last that was looked up
  std::unordered_map<std::uint64_t, Moment> latest_;  // by the hash of topic and key, without this mirror's copies
  std::uint64_t keys_read_to_ = 0;                    // a position of the target
};

}  // namespace weir::cli
