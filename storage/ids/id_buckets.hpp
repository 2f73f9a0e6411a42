// Ids on their way into a run, in buckets by the upper bits of their keys. A bucket is small enough to be scanned for a
// key, and to be sorted within the processor's cache. Copies share their ids, and any thread may read one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "storage/ids/id_record.hpp"
#include "storage/ids/id_run.hpp"

namespace weir::storage {

class IdBuckets {
 public:
  /// A full pack has about a hundred keys in each bucket.
  static constexpr unsigned kBits = 10;
  static constexpr std::size_t kCount = std::size_t{1} << kBits;

  IdBuckets() = default;
  explicit IdBuckets(std::span<const KeyedPlace> ids) { add(ids); }

  /// Takes ids in any order, and returns them in that of the buckets. Each call costs every later use a little, so
  /// give it many at a time.
  std::span<const IdRecord> add(std::span<const KeyedPlace> ids);

  [[nodiscard]] std::uint64_t size() const { return size_; }
  /// Appends every place of this key.
  void find(IdKey key, std::vector<IdPlace>& places) const;
  /// Appends the records of a bucket, in any order. Their keys are less than those of the next.
  void copy_bucket(std::size_t number, std::vector<IdRecord>& records) const;

 private:
  /// The ids of one call of add().
  class Part;

  std::vector<std::shared_ptr<const Part>> parts_;
  std::uint64_t size_ = 0;
};

}  // namespace weir::storage
