#include "storage/ids/id_buckets.hpp"

#include <array>
#include <numeric>

namespace weir::storage {

class IdBuckets::Part {
 public:
  [[nodiscard]] static std::size_t bucket_of(IdKey key) { return key.value >> (IdKey::kBits - kBits); }

  explicit Part(std::span<const KeyedPlace> ids) : records_(ids.size()) {
    for (const KeyedPlace& id : ids) { ++begins_[bucket_of(id.key) + 1]; }
    std::partial_sum(begins_.begin(), begins_.end(), begins_.begin());
    auto next = begins_;
    for (const KeyedPlace& id : ids) { records_[next[bucket_of(id.key)]++] = IdRecord::of(id); }
  }

  [[nodiscard]] std::span<const IdRecord> all() const { return records_; }
  [[nodiscard]] std::span<const IdRecord> bucket(std::size_t number) const {
    return all().subspan(begins_[number], begins_[number + 1] - begins_[number]);
  }

 private:
  std::vector<IdRecord> records_;
  std::array<std::size_t, kCount + 1> begins_{};  ///< of each bucket, and then the end of the last
};

std::span<const IdRecord> IdBuckets::add(std::span<const KeyedPlace> ids) {
  size_ += ids.size();
  return parts_.emplace_back(std::make_shared<const Part>(ids))->all();
}

void IdBuckets::find(IdKey key, std::vector<IdPlace>& places) const {
  for (const auto& part : parts_) {
    for (const IdRecord& record : part->bucket(Part::bucket_of(key))) {
      if (record.key() == key) { places.push_back(record.place()); }
    }
  }
}

void IdBuckets::copy_bucket(std::size_t number, std::vector<IdRecord>& records) const {
  for (const auto& part : parts_) { records.append_range(part->bucket(number)); }
}

}  // namespace weir::storage
