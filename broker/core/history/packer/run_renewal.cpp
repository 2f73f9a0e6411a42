#include "broker/core/history/packer/run_renewal.hpp"

#include <utility>
#include <vector>

#include "broker/core/history/shelf/pack_keys.hpp"

namespace weir::broker {
namespace {

/// Whatever is in a later pack is in an earlier one too, unless it was cut since.
[[nodiscard]] std::vector<BuiltPack> packs_of_both(const Shelf& earlier, const Shelf& later) {
  std::vector<BuiltPack> packs(earlier.packs.begin(), earlier.packs.end());
  for (const BuiltPack& pack : later.packs) {
    if (pack.row.last_index > earlier.last_index) { packs.push_back(pack); }
  }
  return packs;
}

}  // namespace

RunRenewal::RunRenewal(LocalState& state, const Checkpoints& checkpoints, Disk& disk, const Clock& clock, Life& life,
                       std::function<bool()> is_packer_writing, PackTrouble trouble)
    : state_(state),
      checkpoints_(checkpoints),
      disk_(disk),
      clock_(clock),
      life_(life),
      is_packer_writing_(std::move(is_packer_writing)),
      trouble_(std::move(trouble)) {}

/// Keys may only go once no start can begin with a shelf that needs them, so each checkpoint may free some.
ShelfPtr RunRenewal::due_shelf() const {
  const storage::IdRuns& runs = state_.shelf()->runs;
  if (runs.empty() || checkpoints_.is_saving() || !retry_.is_over(clock_.steady_us())) { return nullptr; }
  const StateNeeds* const saved = checkpoints_.needs(checkpoints_.newest());
  const bool is_due = saved != nullptr && (storage::has_damaged(runs) || renewed_for_.lock() != saved->shelf);
  return is_due ? saved->shelf : nullptr;
}

void RunRenewal::tick() {
  if (is_running_ || state_.is_applying() || is_packer_writing_()) { return; }
  const ShelfPtr earlier = due_shelf();
  if (earlier == nullptr) { return; }
  is_running_ = true;
  renewed_for_ = earlier;
  in_lane(
      disk_, Lane::building,
      [earlier, shelf = state_.shelf(), store = disk_.packs()] {
        return index_packs(*store, packs_of_both(*earlier, *shelf), shelf->last_index, storage::OldKeys::renew);
      },
      scope().guard([this](PackResult<storage::IdRuns> runs) { renewed(std::move(runs)); }));
}

/// Runs are derived, so their own failures are never damage of the node.
void RunRenewal::renewed(PackResult<storage::IdRuns> runs) {
  is_running_ = false;
  if (!runs) {
    retry_.fail(clock_.steady_us());
    const PackError& failure = runs.error();
    const storage::Errc code = failure.error.code;
    if (failure.file != nullptr && (code == storage::Errc::damaged || code == storage::Errc::version)) {
      return trouble_(failure);
    }
    life_.notice("the index of the packs was not renewed, it is tried again: " + failure.error.text);
    return;
  }
  retry_.reset();
  if (*runs == state_.shelf()->runs) { return; }
  if (storage::has_damaged(state_.shelf()->runs)) {
    life_.notice("the index of the packs was damaged, and has been rebuilt from them");
  }
  state_.take_pack_runs(*std::move(runs));
}

}  // namespace weir::broker
