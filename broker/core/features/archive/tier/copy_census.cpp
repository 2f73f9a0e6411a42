#include "broker/core/features/archive/tier/copy_census.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "broker/core/history/objects/listing.hpp"

namespace weir::broker {
namespace {

/// A copy may be lost at any time.
constexpr std::uint64_t kCensusPauseMaxMs = std::uint64_t{60} * 60 * 1000;
/// New copies are looked for sooner, but with no more than about one request a minute.
constexpr std::uint64_t kCensusPauseMsPerCopy = 60;

[[nodiscard]] BucketResult<ListedCopies> list_copies(storage::ObjectStore& bucket, const ObjectKeys& keys,
                                                     const StoredPacks& recorded) {
  ListedCopies listed;
  ObjectSizes expected;
  for (const StoredPack& stored : recorded) {
    if (!keys.pack(stored.copy.key)) { continue; }
    expected.emplace(stored.copy.key, stored.copy.bytes);
    listed.to = std::max(listed.to, stored.stored_at);
  }
  const auto missing = missing_objects(bucket, keys.packs(), std::move(expected));
  if (!missing) { return std::unexpected(missing.error()); }
  for (const std::string& key : std::views::keys(*missing)) {
    if (const auto pack = keys.pack(key)) { listed.missing.insert(pack->number); }
  }
  return listed;
}

}  // namespace

void CopyCensus::tick() {
  if (is_listing_ || link_.health().is_down() || !is_due()) { return; }
  is_listing_ = true;
  const Begun begun{.at_us = clock_.steady_us(), .losses = link_.health().losses(), .table = state_.packs().digest()};
  in_lane(
      disk_, Lane::transfers,
      [keys = link_.keys(), recorded = state_.packs().stored()](storage::ObjectStore& bucket) {
        return list_copies(bucket, keys, recorded);
      },
      scope().guard([this, begun](BucketResult<ListedCopies> listed) {
        is_listing_ = false;
        if (listed) { return counted(begun, *std::move(listed)); }
        pause_.fail(clock_.steady_us());
        link_.health().failed(BucketUse::reading, listed.error());
      }));
}

bool CopyCensus::is_due() const {
  const PackTable& table = state_.packs();
  if (table.stored().empty() || !pause_.is_over(clock_.steady_us())) { return false; }
  if (!last_ || is_void()) { return true; }
  const std::uint64_t age_ms = (clock_.steady_us() - last_->at_us) / 1000;
  const std::uint64_t soon_ms = std::max(link_.limits().tail_every_ms, table.stored().size() * kCensusPauseMsPerCopy);
  return age_ms >= kCensusPauseMaxMs || (age_ms >= soon_ms && table.digest() != last_->table);
}

void CopyCensus::counted(const Begun& begun, ListedCopies listed) {
  pause_.reset();
  last_ = begun;
  listed_ = std::move(listed);
  for (const std::uint64_t pack : listed_.missing) {
    const StoredPack* const stored = state_.packs().stored().find(pack);
    if (stored == nullptr || stored->stored_at > listed_.to) { continue; }
    link_.bad_objects().suspect(pack, stored->copy.key, "the bucket does not list " + stored->copy.key);
  }
}

}  // namespace weir::broker
