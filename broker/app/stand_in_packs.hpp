// The packs of a store, with empty ones in the place of those that are lost. These are only in memory, so a replay can
// show what giving them up would lose, and change nothing (docs/design/packs.md#damage). One thread.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/state/tables/ids/packed_ids.hpp"
#include "storage/packs/pack_store.hpp"

namespace weir::broker {

class StandInPacks final : public storage::PackStore {
 public:
  explicit StandInPacks(std::shared_ptr<storage::PackStore> store) : store_(std::move(store)) {}
  /// Removes the runs that were made without the keys of a lost pack, as its file may still be put back.
  ~StandInPacks() override;

  [[nodiscard]] std::expected<void, storage::Error> stand_in_for(const PackRow& row);
  /// Whether a lost pack may have had one of these ids.
  [[nodiscard]] bool may_have_had(const Shelf& shelf, std::span<const PackedName> names) const;

  // --- PackStore, as far as a replay needs it
  [[nodiscard]] storage::PackFileMap files() const override;
  [[nodiscard]] std::uint64_t bytes() const override { return store_->bytes(); }
  [[nodiscard]] storage::PackFilePtr find(std::uint64_t number) const override;
  [[nodiscard]] std::expected<storage::PackFilePtr, storage::Error> put_checked(
      const storage::packs::CheckedPack& pack) override;
  void remove(std::span<const std::uint64_t> numbers) override;
  [[nodiscard]] std::expected<storage::IdRuns, storage::Error> index(std::span<const storage::IndexedPack> packs,
                                                                     const storage::KeysOf& keys_of,
                                                                     storage::OldKeys old_keys) override;
  void forget_runs_behind(raft::Index index) override { store_->forget_runs_behind(index); }

 private:
  std::shared_ptr<storage::PackStore> store_;
  storage::PackFileMap stand_ins_;
  bool lacks_keys_ = false;  ///< the runs did not have those of a lost pack
};

}  // namespace weir::broker
