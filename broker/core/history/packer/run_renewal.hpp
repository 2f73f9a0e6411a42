// Keeps the shelf's runs free of damage and of keys that are gone. It takes turns with the packer, which adds to them.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <functional>
#include <memory>

#include "broker/core/consensus/life.hpp"
#include "broker/core/history/checkpoints/checkpoints.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/history/shelf/pack_work.hpp"
#include "broker/core/tasks/backoff.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class RunRenewal : public Task {
 public:
  /// `is_packer_writing`: Packer::is_writing.
  RunRenewal(LocalState& state, const Checkpoints& checkpoints, Disk& disk, const Clock& clock, Life& life,
             std::function<bool()> is_packer_writing, PackTrouble trouble);

  void tick() override;
  void reset() override { is_running_ = false; }

  /// No pack should be written meanwhile.
  [[nodiscard]] bool is_due_or_running() const { return is_running_ || due_shelf() != nullptr; }

 private:
  /// The shelf of the newest checkpoint, if a renewal can and should begin; otherwise null.
  [[nodiscard]] ShelfPtr due_shelf() const;
  void renewed(PackResult<storage::IdRuns> runs);

  LocalState& state_;
  const Checkpoints& checkpoints_;
  Disk& disk_;
  const Clock& clock_;
  Life& life_;
  std::function<bool()> is_packer_writing_;
  PackTrouble trouble_;
  bool is_running_ = false;
  Backoff retry_{Backoff::Limits{.first_us = 250'000, .longest_us = 4'000'000}};
  std::weak_ptr<const Shelf> renewed_for_;  ///< the saved shelf at the last renewal
};

}  // namespace weir::broker
