#include "tests/sim/setup.hpp"

#include <array>
#include <cstdint>
#include <string_view>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/small_disks.hpp"

namespace weir::sim {
namespace {

/// Draws small limits, so that many events are removed while readers still want them.
[[nodiscard]] broker::RetentionLimits draw_retention(Dice& dice) {
  broker::RetentionLimits limits;
  while (limits.none()) {
    limits = {.age_ms = dice.chance(1, 2) ? dice.between(1'000, 15'000) : 0U,
              .bytes = dice.chance(1, 3) ? dice.between(2'000, 40'000) : 0U,
              .count = dice.chance(1, 2) ? dice.between(20, 800) : 0U};
  }
  return limits;
}

/// Draws small limits, so that a run has dozens of packs.
[[nodiscard]] broker::PackLimits draw_packs(Dice& dice) {
  broker::PackLimits limits;
  if (dice.chance(3, 4)) { limits.after_ms = dice.between(300, 8'000); }
  if (dice.chance(1, 2) || limits.after_ms == broker::PackLimits{}.after_ms) {
    limits.log_bytes = dice.between(10'000, 100'000);
  }
  if (dice.chance(1, 2)) { limits.erase_within_ms = dice.between(2'000, 20'000); }
  limits.pack_bytes = dice.chance(1, 2) ? dice.between(30'000, 100'000) : dice.between(100'000, 1'000'000);
  limits.merges = dice.chance(7, 8);
  return limits;
}

void draw_compaction(broker::PackLimits& limits, Dice& dice) {
  limits.tombstones_ms = dice.between(200, 8'000);
  // The least is too little for most tables and for one pass of a survey, and the next for all tables at once.
  constexpr std::array<std::size_t, 4> kKeyBytes{8'000, 20'000, 1'000'000, 1'000'000};
  limits.key_bytes = kKeyBytes[dice.below(kKeyBytes.size())];
}

[[nodiscard]] broker::BucketLimits draw_bucket_limits(Dice& dice) {
  return {.keep_local_ms = dice.chance(1, 3) ? 0 : dice.between(1'000, 15'000),
          .tail_every_ms = dice.between(200, 3'000),
          .delete_after_ms = dice.between(3'000, 25'000),
          .object_bytes = dice.chance(1, 3) ? dice.between(5'000, 30'000) : dice.between(30'000, 500'000)};
}

}  // namespace

std::size_t draw_founder_count(Dice& dice) {
  constexpr std::array<std::size_t, 10> kCounts{3, 3, 3, 3, 3, 5, 5, 7, 2, 1};
  return kCounts[dice.below(kCounts.size())];
}

std::size_t spare_count_of(std::size_t founder_count) {
  return founder_count < 3 ? 3 : founder_count < 7 ? 2 : 1;
}

void draw_settings(World& world, Dice dice) {
  const Features& features = world.features;
  world.readmission =
      features.has(Feature::manual_readmission) ? broker::Readmission::by_hand : broker::Readmission::automatic;
  world.has_kafka = features.has(Feature::kafka);
  if (features.has(Feature::retention)) { world.retention = draw_retention(dice); }
  if (features.has(Feature::early_packs)) { world.packs = draw_packs(dice); }
  if (features.has(Feature::compaction)) { draw_compaction(world.packs, dice); }
  if (features.has(Feature::small_disks)) { world.packs.segment_bytes = kSmallSegmentBytes; }
  if (features.has(Feature::bucket)) { world.packs.bucket = draw_bucket_limits(dice); }
  if (features.has(Feature::endings)) {
    world.retention.remember_ms = dice.between(1, dice.chance(1, 2) ? 300 : 3'000);
  }
  if (features.has(Feature::transactions) && dice.chance(4, 5)) {
    world.pending.transaction_bytes = dice.between(200, 2'000);
  }
  world.checkers->model.set_transaction_bytes(world.pending.transaction_bytes);
  world.checkers->model.set_default_limits(world.retention);
}

std::string text_of_settings(const World& world) {
  std::string text;
  const auto add = [&text]<class Limits, class Value>(std::string_view name, const Limits& limits,
                                                      Value Limits::* setting) {
    if (limits.*setting == Limits{}.*setting) { return; }
    text.append(" ").append(name).append("=").append(std::to_string(limits.*setting));
  };
  add("retention.age_ms", world.retention, &broker::RetentionLimits::age_ms);
  add("retention.bytes", world.retention, &broker::RetentionLimits::bytes);
  add("retention.count", world.retention, &broker::RetentionLimits::count);
  add("expire.remember_ms", world.retention, &broker::RetentionLimits::remember_ms);
  add("pack.after_ms", world.packs, &broker::PackLimits::after_ms);
  add("pack.log_bytes", world.packs, &broker::PackLimits::log_bytes);
  add("pack.segment_bytes", world.packs, &broker::PackLimits::segment_bytes);
  add("pack.erase_within_ms", world.packs, &broker::PackLimits::erase_within_ms);
  add("pack.pack_bytes", world.packs, &broker::PackLimits::pack_bytes);
  add("pack.merges", world.packs, &broker::PackLimits::merges);
  add("pack.key_bytes", world.packs, &broker::PackLimits::key_bytes);
  add("pack.tombstones_ms", world.packs, &broker::PackLimits::tombstones_ms);
  add("bucket.keep_local_ms", world.packs.bucket, &broker::BucketLimits::keep_local_ms);
  add("bucket.tail_every_ms", world.packs.bucket, &broker::BucketLimits::tail_every_ms);
  add("bucket.delete_after_ms", world.packs.bucket, &broker::BucketLimits::delete_after_ms);
  add("bucket.object_bytes", world.packs.bucket, &broker::BucketLimits::object_bytes);
  add("transaction_bytes", world.pending, &broker::PendingLimits::transaction_bytes);
  return text;
}

}  // namespace weir::sim
