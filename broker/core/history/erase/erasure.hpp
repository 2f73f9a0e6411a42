// A member's part of an erasure: after an ERASE entry, removes every file that holds something from before it
// (docs/design/packs.md#erasure). Each step follows from what is on disk, so a restart continues where it was.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/core/consensus/life.hpp"
#include "broker/core/history/checkpoints/checkpoints.hpp"
#include "broker/core/history/checkpoints/log_trimming.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/ports/node_config.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class Erasure : public Task {
 public:
  Erasure(const PackLimits& limits, const LocalState& state, Checkpoints& checkpoints, LogTrimming& trimming,
          Disk& disk, const Clock& clock, Life& life);

  void tick() override;
  /// Nothing is known about the files that a snapshot brings.
  void reset() override;

  /// This node's files hold nothing that was removed up to this entry.
  [[nodiscard]] raft::Index erased_to() const { return erased_to_; }
  /// It cannot continue until the log is packed up to this entry; 0 = it can.
  [[nodiscard]] raft::Index needs_cut_to() const { return needs_cut_to_; }
  /// For how long it has been at work on one erasure; 0 = it is not. While it is late because of a backup, this
  /// includes the time that the removal had waited for the leader.
  [[nodiscard]] std::uint64_t busy_ms() const;
  /// It waits for a backup, and has used up its half of PackLimits::erase_within_ms.
  [[nodiscard]] bool is_late_for_backup() const { return round_ && round_->is_late_for_backup; }
  /// False while it would cut a new backup off, or backups that follow each other would keep it waiting for ever.
  [[nodiscard]] bool admits_backup() const { return !round_ || clock_.steady_us() >= round_->no_backups_until_us; }

 private:
  /// The work for one ERASE entry. It is finished before that for a later one begins, however many follow.
  struct Round {
    raft::Index erase_to;
    raft::Index entry;
    std::uint64_t begun_us = 0;
    /// The packs that entries up to `entry` have replaced, and that are still in the store. Empty = not known yet.
    std::optional<std::vector<std::uint64_t>> replaced = std::nullopt;
    bool waits_for_backup = false;
    bool is_late_for_backup = false;
    bool is_finishing = false;
    std::uint64_t no_backups_until_us = 0;
  };

  /// What is left to do, in this order.
  enum class Step : std::uint8_t {
    end_file,    ///< the log file with the last delta is still in use
    pack,        ///< the state needs entries of that file
    wait,        ///< for packs to be built, or for a backup
    drop_files,  ///< log files, checkpoints or replaced packs are left
    finish,      ///< only dropped files may be
  };

  /// `log_from` is the first entry behind the file of `last_delta`; empty while that is in use.
  [[nodiscard]] Step next_step(raft::Index last_delta, std::optional<raft::Index> log_from) const;
  /// Whether all files that this node uses were written without what was removed.
  [[nodiscard]] bool uses_only_clean_files(raft::Index last_delta) const;
  /// The last checkpoint whose delta may hold what was removed. Empty: it is yet to be taken.
  [[nodiscard]] std::optional<raft::Index> last_delta();
  /// The first entry behind the file that has this one. Empty: the file is still in use.
  [[nodiscard]] std::optional<raft::Index> end_of_file(raft::Index index) const;
  /// Sets Round::replaced, once all packs that were ordered before the ERASE entry are built.
  void find_replaced_packs();
  [[nodiscard]] bool has_replaced_packs() const;
  void watch_backups();
  void drop_files(raft::Index last_delta, raft::Index log_from);
  void finish(raft::Index last_delta);

  std::uint64_t allowed_ms_;
  const LocalState& state_;
  Checkpoints& checkpoints_;
  LogTrimming& trimming_;
  Disk& disk_;
  const Clock& clock_;
  Life& life_;
  std::optional<Round> round_;
  raft::Index erased_to_;
  raft::Index needs_cut_to_;
  bool waits_for_disk_ = false;
};

}  // namespace weir::broker
