#include "storage/packs/pending_run.hpp"

namespace weir::storage {

PendingRun::PendingRun(const PendingRun& earlier, raft::Index last, const std::vector<KeyedPlace>& keys)
    : first_(earlier.first_), last_(last), filter_(earlier.filter_), keys_(earlier.keys_) {
  for (const IdRecord& each : keys_.add(keys)) { filter_.add(each.key()); }
}

std::expected<void, Error> PendingRun::find(IdKey key, std::vector<IdPlace>& places) const {
  keys_.find(key, places);
  return {};
}

}  // namespace weir::storage
