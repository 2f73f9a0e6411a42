#include "broker/core/writing/full_disk_growth.hpp"

#include <algorithm>

namespace weir::broker {
namespace {

/// The log may grow by so many steps. After the first, the node begins to free it.
constexpr std::uint64_t kGrowthSteps = 2;

}  // namespace

void FullDiskGrowth::observe(storage::DiskSpace space) {
  if (space == storage::DiskSpace::enough) { return lowest_.reset(); }
  const Sizes now = sizes();
  const Sizes before = lowest_.value_or(now);
  lowest_ = Sizes{.log = std::min(before.log, now.log), .state = std::min(before.state, now.state)};
}

/// Urgent requests have one step more than the others.
bool FullDiskGrowth::admits(DiskUse use, std::uint64_t pending_bytes) const {
  if (!lowest_ || use == DiskUse::removal) { return true; }
  const std::uint64_t extra = use == DiskUse::urgent ? step_bytes_ : 0;
  const Sizes now = sizes();
  return now.log + pending_bytes < lowest_->log + (kGrowthSteps * step_bytes_) + extra &&
         now.state < lowest_->state + step_bytes_ + extra;
}

FullDiskGrowth::Sizes FullDiskGrowth::sizes() const {
  const Tables& tables = state_.tables();
  const std::size_t transactions = tables.transactional_ids.saved_bytes() +
                                   tables.transaction_partitions.saved_bytes() + tables.staged_offsets.saved_bytes();
  return {.log = disk_.log_bytes(),
          .state = state_.topics().saved_bytes_max() + state_.groups().saved_bytes() + state_.kafka().saved_bytes() +
                   transactions};
}

}  // namespace weir::broker
