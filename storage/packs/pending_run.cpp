#include "storage/packs/pending_run.hpp"

#include <numeric>

namespace weir::storage {

struct PendingRun::Part {
  /// A full pack has about a hundred keys in each bucket.
  static constexpr unsigned kBucketBits = 10;
  [[nodiscard]] static std::size_t bucket_of(IdKey key) { return key.value >> (IdKey::kBits - kBucketBits); }

  explicit Part(const std::vector<KeyedPlace>& unsorted)
      : keys(unsorted.size()), begins((std::size_t{1} << kBucketBits) + 1) {
    for (const KeyedPlace& each : unsorted) { ++begins[bucket_of(each.key) + 1]; }
    std::partial_sum(begins.begin(), begins.end(), begins.begin());
    std::vector<std::size_t> next = begins;
    for (const KeyedPlace& each : unsorted) { keys[next[bucket_of(each.key)]++] = each; }
  }

  std::vector<KeyedPlace> keys;
  std::vector<std::size_t> begins;  ///< of each bucket, and then the end of the last
};

PendingRun::PendingRun(const PendingRun& earlier, raft::Index last, const std::vector<KeyedPlace>& keys)
    : first_(earlier.first_),
      last_(last),
      size_(earlier.size_ + keys.size()),
      filter_(earlier.filter_),
      parts_(earlier.parts_) {
  parts_.push_back(std::make_shared<const Part>(keys));
  for (const KeyedPlace& each : parts_.back()->keys) { filter_.add(each.key); }
}

std::expected<void, Error> PendingRun::find(IdKey key, std::vector<IdPlace>& places) const {
  const std::size_t bucket = Part::bucket_of(key);
  for (const auto& part : parts_) {
    for (std::size_t at = part->begins[bucket]; at < part->begins[bucket + 1]; ++at) {
      if (part->keys[at].key == key) { places.push_back(part->keys[at].place); }
    }
  }
  return {};
}

void PendingRun::copy_to(std::vector<KeyedPlace>& keys) const {
  keys.reserve(keys.size() + size_);
  for (const auto& part : parts_) { keys.insert(keys.end(), part->keys.begin(), part->keys.end()); }
}

}  // namespace weir::storage
