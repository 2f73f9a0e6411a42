#include "broker/core/history/objects/bucket_health.hpp"

#include <algorithm>
#include <string_view>

#include "broker/core/history/objects/object_keys.hpp"

namespace weir::broker {
namespace {

constexpr std::uint64_t kProbeInOutageUs = 500'000;
constexpr std::uint64_t kProbeMaxUs = 60'000'000;

[[nodiscard]] std::string_view failure_text(BucketUse use) {
  switch (use) {
    case BucketUse::reading:
      return "the bucket is unavailable: ";
    case BucketUse::packs:
      return "a pack was not stored in the bucket: ";
    case BucketUse::log:
      return "log entries were not stored in the bucket: ";
    case BucketUse::state:
      return "the state was not stored in the bucket: ";
    case BucketUse::deleting:
      break;
  }
  return "old objects were not deleted from the bucket: ";
}

}  // namespace

void BucketHealth::tick() {
  const std::uint64_t usual_us = std::min(self_.config().packs.bucket.tail_every_ms, kProbeMaxUs / 1000) * 1000;
  const std::uint64_t pause_us = is_down() ? kProbeInOutageUs : std::max(usual_us, kProbeInOutageUs);
  if (is_probing_ || (probed_us_ && clock_.steady_us() < *probed_us_ + pause_us)) { return; }
  is_probing_ = true;
  in_lane(
      disk_, Lane::transfers,
      [prefix = ObjectKeys(self_.cluster_id()).nothing()](storage::ObjectStore& bucket) {
        return bucket.list(prefix, {});
      },
      scope().guard([this](const BucketResult<storage::ObjectPage>& listed) {
        is_probing_ = false;
        probed_us_ = clock_.steady_us();
        listed ? worked(BucketUse::reading) : failed(BucketUse::reading, listed.error());
      }));
}

void BucketHealth::worked(BucketUse use) {
  if (troubles_.erase(use) > 0 && troubles_.empty()) { life_.notice("the bucket works again"); }
}

void BucketHealth::failed(BucketUse use, const storage::Error& error) {
  const bool is_outage = error.code == storage::Errc::bucket_down;
  if (!is_outage && error.code != storage::Errc::bad_object) { return; }
  ++failures_;
  losses_ += error.outage == storage::Outage::no_bucket ? 1 : 0;
  if (use == BucketUse::reading && !is_outage) { return; }
  if (use == BucketUse::reading && !is_down()) { probed_us_ = clock_.steady_us(); }
  if (use != BucketUse::reading && is_outage && !is_down()) { probed_us_.reset(); }
  const auto [trouble, is_new] = troubles_.insert_or_assign(use, std::string(failure_text(use)) + error.text);
  if (is_new) { life_.notice(trouble->second); }
}

void BucketHealth::role_changed() {
  std::erase_if(troubles_, [](const auto& each) { return each.first != BucketUse::reading; });
}

}  // namespace weir::broker
