// What storage/ids/id_run.hpp declares for any kind of run.
#include <algorithm>
#include <utility>

#include "storage/ids/id_run.hpp"

namespace weir::storage {

void IdRun::add_candidates(std::span<const IdKey> keys, std::vector<std::uint32_t>& numbers) const {
  for (std::uint32_t i = 0; i < keys.size(); ++i) {
    if (may_contain(keys[i])) { numbers.push_back(i); }
  }
}

bool has_damaged(const IdRuns& runs) {
  return std::ranges::any_of(runs, [](const auto& run) { return run->is_damaged(); });
}

std::expected<std::vector<KeyedPlace>, Error> find_ids(const IdRuns& runs, const std::vector<IdKey>& keys) {
  std::vector<KeyedPlace> found;
  std::vector<IdPlace> places;
  for (const IdKey key : keys) {
    places.clear();
    for (const auto& run : runs) {
      if (!run->may_contain(key)) { continue; }
      if (auto looked = run->find(key, places); !looked) { return std::unexpected(std::move(looked.error())); }
    }
    for (const IdPlace& place : places) { found.push_back({key, place}); }
  }
  return found;
}

}  // namespace weir::storage
