// Answers `weir raft log`: shows a few entries of the log, and what became of each.
// Runs on the core strand. Everything that it is given outlives it. Reads that are open when it is destroyed end with
// ReadError::stopping.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <vector>

#include "broker/core/consensus/replica.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/ports/reading.hpp"
#include "broker/core/ports/status.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/tasks/scope.hpp"

namespace weir::broker {

class LogOutlines {
 public:
  LogOutlines(const LocalState& state, const Replica& replica, Disk& disk)
      : state_(state), replica_(replica), disk_(disk) {}

  using Done = std::move_only_function<void(std::expected<LogOutline, ReadError>)>;
  /// The same as Admin::log_outline.
  void read(raft::Index from, std::uint32_t limit, Done done);

 private:
  [[nodiscard]] LogOutline outline(const std::vector<raft::Entry>& entries) const;
  [[nodiscard]] EntryOutline outline(const raft::Entry& entry) const;
  void outline_events(const DecodedEntry& entry, EntryOutline& outline) const;

  const LocalState& state_;
  const Replica& replica_;
  Disk& disk_;
  Scope scope_;
};

}  // namespace weir::broker
