#include "broker/core/features/archive/tier/eviction.hpp"

#include <utility>

#include "broker/core/names/internal_topics.hpp"

namespace weir::broker {
namespace {

constexpr std::uint64_t kPassPauseUs = 200'000;
/// A pass that opens no file then takes about a hundredth of a processor.
constexpr std::uint64_t kPassPauseUsPerPack = 100;

}  // namespace

void Eviction::tick() {
  if (node_.life.only_replays() || jobs_ > 0 || node_.clock.steady_us() < pass_at_us_) { return; }
  const bool has_bucket = node_.disk.bucket() != nullptr;
  if (!has_bucket && totals_.evicted == 0 && node_.state.packs().stored().empty()) { return; }
  jobs_ = 1;
  in_lane(node_.disk, has_bucket ? Lane::transfers : Lane::building,
          EvictionPass(node_.disk.bucket(), node_.state.shelf(), rules(), std::exchange(seen_, {})),
          scope().guard([this, losses = node_.link.health().losses()](PackResult<EvictionPass::Result> result) {
            --jobs_;
            if (!result) { return; }
            if (result->outage) { node_.link.health().failed(BucketUse::reading, *result->outage); }
            if (node_.link.health().losses() != losses) { result->files.clear(); }
            passed(*std::move(result));
          }));
}

EvictionPass::Rules Eviction::rules() const {
  const std::uint64_t now_ms = node_.log_time.now(node_.state.time_ms(), node_.clock);
  const BucketLimits& limits = node_.link.limits();
  const auto envelopes = is_last_resort_ ? std::nullopt : node_.state.topics().find(kScheduleTopic);
  const auto& staged = node_.state.tables().staged_batches.rows();
  return {.keys = node_.link.keys(),
          .stored = node_.state.packs().stored(),
          .may_evict = !node_.link.is_read_only(),
          .is_bucket_down = node_.link.health().is_down() || node_.disk.bucket() == nullptr,
          .listed = census_.listed(),
          .before_ms = now_ms + 1 - std::min(now_ms, limits.keep_local_ms),
          .envelopes_from = envelopes ? std::optional(node_.state.topics()[*envelopes].first_offset) : std::nullopt,
          .staged_from = is_last_resort_ || staged.empty() ? std::nullopt : std::optional(staged.begin()->first),
          .damaged = node_.healing.without_copy(),
          .suspected = node_.link.bad_objects().suspected()};
}

void Eviction::passed(EvictionPass::Result result) {
  seen_ = std::move(result.seen);
  totals_ = result.totals;
  if (node_.disk.bucket() == nullptr && totals_.evicted > 0 && !std::exchange(has_lacked_bucket_, true)) {
    node_.life.notice(std::string(kNoBucketText));
  }
  is_last_resort_ = result.is_filling_up && result.files.empty();
  const bool has_more = !result.files.empty();
  pass_at_us_ = node_.clock.steady_us() + kPassPauseUs + (has_more ? 0 : seen_.size() * kPassPauseUsPerPack);
  for (const wire::CopyMessage& bad : result.bad) {
    node_.link.bad_objects().suspect(bad.copy.pack, bad.copy.key, bad.why);
  }
  for (EvictionPass::NewFile& file : result.files) {
    if (may_store(file)) { store(std::move(file)); }
  }
}

bool Eviction::may_store(const EvictionPass::NewFile& file) const {
  // A pack that was erased must not come back.
  if (node_.state.shelf()->packs.find(file.number) == nullptr) { return false; }
  if (file.evicts_to.empty()) { return true; }
  const StoredPack* const stored = node_.state.packs().stored().find(file.number);
  return stored != nullptr && stored->copy.key == file.evicts_to && !node_.link.is_read_only() &&
         !node_.link.bad_objects().is_suspected(file.number);
}

void Eviction::store(EvictionPass::NewFile file) {
  ++jobs_;
  in_lane(
      node_.disk, Lane::building,
      [store = node_.disk.packs(), file = std::move(file)] {
        auto put = store->put(file.number, file.bytes);
        return put ? PackResult<storage::PackFilePtr>(*std::move(put)) : failed_in(nullptr, std::move(put.error()));
      },
      scope().guard([this](const PackResult<storage::PackFilePtr>& put) {
        --jobs_;
        if (!put && !has_warned_ && put.error().error.code != storage::Errc::gone) {
          node_.life.notice("a pack was not evicted, it is tried again: " + put.error().error.text);
        }
        has_warned_ = !put;
        if (!put) { return; }
        node_.state.take_pack_file(*put);
        node_.checkpoints.take_pack_file(*put);
        node_.trimming.trim();  // the pack may have been replaced while it was written
      }));
}

}  // namespace weir::broker
