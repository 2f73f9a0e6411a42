// The keys of the newest packs, which wait in memory until they make a run of a useful size. That spares each key two
// merges, and each look-up the filters of the small runs. It never changes, so any thread may use it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <vector>

#include "storage/ids/id_buckets.hpp"
#include "storage/ids/id_filter.hpp"
#include "storage/ids/id_run.hpp"

namespace weir::storage {

class PendingRun final : public IdRun {
 public:
  /// An empty one that begins at this entry. Its filter is made for `keys_max` keys.
  PendingRun(raft::Index first, std::uint64_t keys_max) : first_(first), last_(first.prev()), filter_(keys_max) {}
  /// `earlier` and the keys of the entries up to `last`, in any order.
  PendingRun(const PendingRun& earlier, raft::Index last, const std::vector<KeyedPlace>& keys);

  [[nodiscard]] raft::Index first_index() const override { return first_; }
  [[nodiscard]] raft::Index last_index() const override { return last_; }
  [[nodiscard]] std::uint64_t size() const override { return keys_.size(); }
  [[nodiscard]] std::size_t memory_bytes() const override {
    return filter_.memory_bytes() + (size() * sizeof(IdRecord));
  }
  [[nodiscard]] bool may_contain(IdKey key) const override { return filter_.may_contain(key); }
  void add_candidates(std::span<const IdKey> keys, std::vector<std::uint32_t>& numbers) const override {
    filter_.add_candidates(keys, numbers);
  }
  [[nodiscard]] std::expected<void, Error> find(IdKey key, std::vector<IdPlace>& places) const override;

  [[nodiscard]] const IdBuckets& keys() const { return keys_; }

 private:
  raft::Index first_;
  raft::Index last_;
  IdFilter filter_;
  IdBuckets keys_;
};

}  // namespace weir::storage
