// Frees the disk: removes the entries and packs that no checkpoint needs any more. It hurries when packs have replaced
// much of them, and when the disk is nearly full.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/history/checkpoints/checkpoints.hpp"
#include "broker/core/history/checkpoints/log_holds.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/tasks/backoff.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

/// The packs in the store that no start with these needs, or with later ones, will use. Ascending by number.
[[nodiscard]] std::vector<storage::PackFilePtr> packs_beyond(const storage::PackStore& store, const StateNeeds& needs);

class LogTrimming : public Task {
 public:
  LogTrimming(const Self& self, const LocalState& state, Checkpoints& checkpoints, Replica& replica, Disk& disk,
              const Clock& clock, Life& life);

  /// An entry was applied. It may have removed something from the log.
  void applied(const DecodedEntry& entry);
  /// Call this after each checkpoint.
  void trim();
  /// Keeps the entries behind the newest snapshot while the result lives.
  [[nodiscard]] std::shared_ptr<const raft::Index> hold();
  /// The same for the entries from this one on.
  [[nodiscard]] std::shared_ptr<const raft::Index> hold_from(raft::Index first) { return holds_.hold(first); }
  // The same for a backup that a client downloads.
  [[nodiscard]] std::shared_ptr<const raft::Index> hold_for_download();
  void download_moved() { holds_.download_moved(clock_.steady_us()); }
  /// Such a backup makes progress, and the disk has room to keep its files.
  [[nodiscard]] bool serves_download() const;

  void tick() override;
  /// Files that packs have replaced are still on disk, or tick() has yet to look: several packs fit between two ticks.
  [[nodiscard]] bool may_have_packed_to_free() const {
    return has_packed_to_free_ || shelf_seen_.lock() != state_.shelf();
  }
  /// The disk has little room. Frees what retention and removals have taken now, and not only with the next file. Also
  /// frees the entries without events that are written meanwhile. Call it before each tick() while that lasts.
  void free_space();
  /// free_space() cannot continue until the log is packed up to this entry; 0 = it can.
  [[nodiscard]] raft::Index needs_cut_to() const;
  /// The disk has room again, or has run out of it again. The next free_space() does not wait.
  void free_space_anew() { give_back_.reset(); }

  // --- for those who need certain files gone. Each call takes one step.
  /// Continues the log in a new file.
  void end_file();
  using Suffices = std::function<bool(raft::Index checkpoint, const StateNeeds& needs)>;
  /// Makes a checkpoint that suffices the one that can be sent, and removes what it does not need. False: there is no
  /// such checkpoint yet.
  [[nodiscard]] bool advance_snapshot(const Suffices& suffices);
  /// Removes this pack soon, unless the state needs it.
  void free_pack(std::uint64_t number);

 private:
  [[nodiscard]] bool has_room_for_holds() const;
  /// Frees what was kept for holds that have ended.
  void check_holds();
  /// Frees what packs have replaced, unless the next checkpoint and the next file come soon by themselves.
  void free_packed();
  /// Brings the holds up to date, and returns the first entry that must stay.
  [[nodiscard]] raft::Index first_to_keep(const StateNeeds& needs);
  void remove_packs(const StateNeeds& needs);
  void check_is_unused(std::uint64_t pack) const;
  /// The size of the files that a start with these needs could do without.
  [[nodiscard]] std::uint64_t bytes_beyond(const StateNeeds& needs) const;
  /// The end of the log files that are packed, but that a start with these needs uses, if they are worth freeing.
  [[nodiscard]] std::optional<raft::Index> end_of_packed_files(const StateNeeds& needs) const;
  void free_idle_log();
  void roll();
  void dropped(const std::expected<void, storage::Error>& result);
  void rolled(const std::expected<void, storage::Error>& result);
  /// Entries up to this one may be hollow or dropped, so Raft no longer offers them.
  [[nodiscard]] raft::Index not_offered() const;

  const Self& self_;
  Checkpoints& checkpoints_;
  Replica& replica_;
  Disk& disk_;
  const Clock& clock_;
  Life& life_;
  const LocalState& state_;
  // When free_packed() last looked.
  std::uint64_t log_bytes_seen_ = 0;
  std::weak_ptr<const Shelf> shelf_seen_;
  LogHolds holds_;
  raft::Index kept_from_;  ///< what first_to_keep() said when trim() last ran
  bool has_packed_to_free_ = false;
  std::uint64_t look_at_us_ = 0;   ///< when free_packed() looks again
  raft::Index trimmed_for_;        ///< the checkpoint that could be sent when trim() last ran
  bool dropping_ = false;          ///< the front of the log is being removed from disk
  bool has_more_to_drop_ = false;  ///< trim() found more meanwhile
  bool rolling_ = false;           ///< the file in use is being ended
  raft::Index freed_index_;        ///< the latest entry that may have removed something from the log
  bool is_space_wanted_ = false;   ///< free_space() was called since the last tick
  /// The smallest size that free_space() has seen, since it last ended a file because the log had grown.
  std::uint64_t log_bytes_low_ = UINT64_MAX;
  raft::Index cut_wanted_to_;
  /// Between two attempts to free space: each costs a checkpoint and a file, and retention may remove a little every
  /// second.
  Backoff give_back_{Backoff::Limits{.first_us = 1'000'000, .longest_us = 64'000'000}};
  /// Outlasts an install: a write that fails must stop the node, and each clears its flag.
  Scope writes_;
};

}  // namespace weir::broker
