#include "broker/app/stand_in_packs.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "broker/app/given_up_packs.hpp"
#include "broker/core/state/tables/ids/known_ids.hpp"
#include "raft/check.hpp"
#include "storage/packs/pack_in_memory.hpp"

namespace weir::broker {

StandInPacks::~StandInPacks() {
  if (lacks_keys_) { store_->forget_runs_behind(raft::Index{}); }
}

std::expected<void, storage::Error> StandInPacks::stand_in_for(const PackRow& row) {
  auto bytes = empty_pack(row);
  if (!bytes) { return std::unexpected(std::move(bytes.error())); }
  stand_ins_.put(row.number, storage::pack_in_memory(row.number, *std::move(bytes)));
  return {};
}

bool StandInPacks::may_have_had(const Shelf& shelf, std::span<const PackedName> names) const {
  const auto is_lost = [&](const storage::KeyedPlace& found) {
    const std::size_t pack = shelf.holding(found.place.log_index);
    return pack < shelf.packs.size() && stand_ins_.find(shelf.packs[pack].row.number) != nullptr;
  };
  return lacks_keys_ || std::ranges::any_of(names, [&](const PackedName& name) {
           const auto places = storage::find_ids(shelf.runs, {key_of(name.hash)});
           return !places || std::ranges::any_of(*places, is_lost);
         });
}

storage::PackFileMap StandInPacks::files() const {
  storage::PackFileMap all = store_->files();
  for (const storage::PackFilePtr& file : stand_ins_) { all.put(file->number(), file); }
  return all;
}

storage::PackFilePtr StandInPacks::find(std::uint64_t number) const {
  const storage::PackFilePtr* const stand_in = stand_ins_.find(number);
  return stand_in == nullptr ? store_->find(number) : *stand_in;
}

std::expected<storage::PackFilePtr, storage::Error> StandInPacks::put_checked(const storage::packs::CheckedPack& pack) {
  WEIR_CHECK(stand_ins_.find(pack.number()) == nullptr, pack.number());
  return store_->put_checked(pack);
}

void StandInPacks::remove(std::span<const std::uint64_t> numbers) {
  WEIR_CHECK(numbers.empty(), numbers.size());
}

std::expected<storage::IdRuns, storage::Error> StandInPacks::index(std::span<const storage::IndexedPack> packs,
                                                                   const storage::KeysOf& keys_of,
                                                                   storage::OldKeys old_keys) {
  const auto watched = [&](const storage::PackFilePtr& file, std::vector<storage::KeyedPlace>& keys) {
    lacks_keys_ = lacks_keys_ || stand_ins_.find(file->number()) != nullptr;
    return keys_of(file, keys);
  };
  return store_->index(packs, watched, old_keys);
}

}  // namespace weir::broker
