// Restores the state from disk. At a start it uses the newest checkpoint and the configurations in the log. It does so
// again when a leader's snapshot has replaced the log.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>

#include "broker/core/applying/agreement.hpp"
#include "broker/core/applying/applier.hpp"
#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/members.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/history/checkpoints/checkpoints.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/members/levels.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/tasks/scope.hpp"

namespace weir::broker {

class Recovery {
 public:
  struct Hooks {
    /// The log has been read, and this is its latest configuration.
    std::function<void(wire::ConfigEntry config, raft::Recovered log)> started;
    /// The state is now that of a snapshot, and `config` is in force. Entries up to `reached` were never applied here.
    std::function<void(raft::Index reached, raft::Entry config)> skipped;
  };
  /// `log` is what the store held when it was opened.
  Recovery(const Self& self, Members& members, LocalState& state, Agreement& agreement, Levels& levels,
           Applier& applier, Checkpoints& checkpoints, Disk& disk, Life& life, raft::Recovered log, Hooks hooks);

  /// Loads the checkpoint again if that has found no room to index its packs. Call this every second.
  void retry_loading();

  // --- a start
  void start();
  /// Call this once Raft has begun. The state becomes that of the checkpoint, if there was one.
  void restore();

  // --- a snapshot
  /// Raft uses the snapshot from now on. The state follows once the snapshot is on disk; until then readers see the old
  /// one. Requires that the tasks were reset (TaskList::install).
  void installing(const raft::Snapshot& snapshot);
  void installed();
  [[nodiscard]] std::uint64_t snapshots_installed() const { return snapshots_installed_; }

 private:
  using Load = void (Recovery::*)();
  /// Stops the node, unless the disk is only full: `load` is then called again later.
  void loading_failed(const storage::Error& error, Load load);
  void load_snapshot();
  void begin_with(std::optional<Checkpoints::Loaded> loaded);
  [[nodiscard]] std::expected<void, std::string> begin_behind(const Checkpoints::Loaded& loaded);
  void read_configurations(std::size_t number, std::optional<wire::ConfigEntry> latest);
  void take_configuration(const raft::Entry& entry, std::optional<wire::ConfigEntry>& latest);
  void put_in_place(Checkpoints::Loaded loaded);
  void take_over(Checkpoints::Loaded loaded);

  const Self& self_;
  Members& members_;
  LocalState& state_;
  Agreement& agreement_;
  Levels& levels_;
  Applier& applier_;
  Checkpoints& checkpoints_;
  Disk& disk_;
  Life& life_;
  Hooks hooks_;
  raft::Recovered log_;                        ///< until it is passed to Hooks::started
  std::optional<Checkpoints::Loaded> loaded_;  ///< from start() to restore()
  std::uint64_t snapshots_installed_ = 0;
  Load waiting_for_room_ = nullptr;
  bool has_lacked_room_ = false;  ///< since the start, or since the last snapshot has come
  Scope scope_;
};

}  // namespace weir::broker
