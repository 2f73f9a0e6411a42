// On the leader, proposes which stretches of the log become packs, and which packs are merged and dropped.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/history/packer/compaction_survey.hpp"
#include "broker/core/history/packer/lag_watch.hpp"
#include "broker/core/history/packer/log_stretch.hpp"
#include "broker/core/history/packer/pack_survey.hpp"
#include "broker/core/history/packer/packer.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/tasks/task.hpp"
#include "broker/core/tasks/turns.hpp"

namespace weir::broker {

class PackProposals : public Task {
 public:
  PackProposals(const PackLimits& limits, const LocalState& state, Replica& replica, LogTime& log_time, Disk& disk,
                BucketLink& bucket, const Packer& packer, Turns& turns, const Clock& clock, Life& life,
                PackTrouble trouble);

  void tick() override;
  /// All wishes are forgotten.
  void reset() override;
  /// More cuts may be due. Meanwhile, call tick() with every tick: each cut takes two calls.
  [[nodiscard]] bool is_cutting() const { return cutting_.is_on; }

  // --- wishes of members. They are granted by later calls of tick(), and have no effect on a follower.
  /// Cuts the log up to this entry, whatever its age.
  void cut_to(raft::Index index) { wanted_.cut_to = std::max(wanted_.cut_to, index); }
  /// Adds an entry behind this one, if there is none: a member cannot take two checkpoints at the same entry.
  void go_beyond(raft::Index index) { wanted_.beyond = std::max(wanted_.beyond, index); }
  /// A disk is nearly full: cuts and looks for what can go, without waiting for it to be due.
  void make_room() { wanted_.room = true; }
  /// Cuts the log up to this entry, rewrites every pack that holds something that was removed by then, and proposes an
  /// ERASE entry. It is done when PackTable::erase_to() has reached it.
  void erase_to(raft::Index index);

  /// A purge still compacts.
  void pause_compaction(bool is_paused) { next_compaction_.is_paused = is_paused; }
  /// Replaces PackLimits::tombstones_ms.
  void keep_tombstones_for(std::uint64_t ms) {
    if (std::exchange(limits_.tombstones_ms, ms) != ms) { compacted_.due_ms = 0; }
  }

  /// A quota is full, so these topics are packed up to their positions, and lose all that is replaced.
  void hasten_compaction(TopicPositions topics) { wanted_.pressed.merge(topics); }

  // --- for retention
  /// Packs the log as far as each topic needs, and removes the values that its tombstones delete in other partitions.
  void clear_deletes(TopicPositions held) { wanted_.held.merge(held); }
  /// How far that has come for each (RetentionWatch::cleared). A topic that needs more must ask again.
  [[nodiscard]] TopicPositions take_cleared() { return std::exchange(cleared_, {}); }

 private:
  struct Wanted {
    raft::Index cut_to;
    raft::Index beyond;
    raft::Index erase_to;
    std::uint64_t later_removals_ms = 0;  ///< for the ERASE entry
    bool room = false;
    TopicPositions held = {};
    TopicPositions pressed = {};
  };
  /// All that the result of a survey depends on.
  struct Surveyed {
    std::weak_ptr<const Shelf> shelf;
    std::uint64_t removals = 0;
    Horizon horizon;
    Rewrite rewrite = Rewrite::half_gone;
  };
  /// The same for compaction.
  struct Compacted {
    raft::Index packed_to;  ///< the end of the shelf
    std::uint64_t settings = 0;
    std::shared_ptr<const KafkaConfigTable> configs = nullptr;
    std::uint64_t due_ms = 0;
    raft::Index erase_to;                      ///< the erasure that it has served
    std::uint64_t erased_keys = 0;             ///< their digest
    std::optional<std::uint64_t> floors = {};  ///< recounted_floors()
    TopicPositions pressed = {};
    /// If it has left out events: unreadable_packs() at the time.
    std::set<std::uint64_t> left_out = {};
  };
  struct Cutting {
    bool is_on = false;
    bool is_measuring = false;
    std::optional<raft::Index> measured = {};  ///< where the next cut ends
  };
  struct NextCompaction {
    std::uint64_t at_us = 0;
    bool follows_failure = false;
    bool is_paused = false;
  };
  struct MadeRoom {
    std::uint64_t again_at_us = 0;
    std::uint64_t removals = 0;  ///< Topics::removal_count() when packs were last ordered again
  };

  /// Each returns true if it has proposed something.
  bool propose(wire::PackEntry entry);
  bool propose_change();

  void begin_to_make_room();
  /// Which packs are rewritten without an erasure. More are while a member's disk is full.
  [[nodiscard]] Rewrite usual_rewrite() const;
  [[nodiscard]] std::uint64_t now_ms() const;
  [[nodiscard]] std::optional<CutLimits> cut_due() const;
  [[nodiscard]] std::optional<std::uint64_t> oldest_unpacked_ms(raft::Index first) const;
  void measure(const CutLimits& limits);
  /// Whether all that a purge waits for is built, so that its survey can begin.
  [[nodiscard]] bool is_erasure_due() const;
  [[nodiscard]] bool is_survey_due() const;
  void survey(Rewrite rewrite);
  void surveyed(PackResult<SurveyResult> result, std::optional<wire::PackEntry> erasure);
  /// Runs `survey` once the copy is complete.
  void with_rules(RuleCopy copy, std::move_only_function<void(RuleCopy)> survey);
  /// Returns the pause after a survey that has read so many rows.
  [[nodiscard]] std::uint64_t pause_us(std::uint64_t rows) const;
  /// Whether no merge is being built: each one that is left waits for room or for the bucket.
  [[nodiscard]] bool are_merges_idle() const;
  /// The packs whose objects may be bad, and the inputs of merges.
  [[nodiscard]] std::set<std::uint64_t> unreadable_packs() const;
  /// Whether a pack that cannot be rewritten now may hold something that was removed.
  [[nodiscard]] bool is_erasure_hindered() const;
  void begin_survey();
  [[nodiscard]] bool is_compaction_due() const;
  /// The topics for which retention waits, and whose events in question are in packs.
  [[nodiscard]] std::vector<std::string> held_in_packs() const;
  [[nodiscard]] TopicPositions pressed_in_packs() const;
  /// Topics::compacted_floors(), if surveys recount usage.
  [[nodiscard]] std::optional<std::uint64_t> recounted_floors() const;
  void cut_for_compaction();
  void compact(Rewrite rewrite);
  void compacted(PackResult<CompactionResult> result, Compacted looked_at);

  PackLimits limits_;
  const LocalState& state_;
  Replica& replica_;
  LogTime& log_time_;
  Disk& disk_;
  BucketLink& bucket_;
  const Packer& packer_;
  Turns& turns_;
  const Clock& clock_;
  Life& life_;
  PackTrouble trouble_;
  Wanted wanted_;
  raft::Index proposed_;  ///< the next entry is proposed once this one is applied
  Cutting cutting_;
  bool is_surveying_ = false;
  Surveyed surveyed_;
  std::uint64_t survey_at_us_ = 0;
  raft::Index rewritten_to_;  ///< the hindered erasure for which the other packs were surveyed
  Compacted compacted_;
  std::shared_ptr<const TombstoneWaits> tombstone_waits_ = std::make_shared<const TombstoneWaits>();
  LagWatch lags_;
  TopicPositions cleared_;
  NextCompaction next_compaction_;
  MadeRoom made_room_;
  std::deque<wire::PackEntry> changes_;  ///< that the last survey has found, and that are not proposed yet
};

/// The size of the log's files that have entries behind `packed_to`, or of the bodies there if frames make those
/// larger.
[[nodiscard]] std::uint64_t unpacked_bytes(const Disk& disk, const EventIndex& events, raft::Index packed_to);

}  // namespace weir::broker
