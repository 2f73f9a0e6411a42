#include "tests/sim/features.hpp"

#include <algorithm>
#include <array>
#include <ranges>

#include "tests/sim/dice.hpp"
#include "values/checksum.hpp"

namespace weir::sim {
namespace {

enum class FeatureKind : std::uint8_t { setting = 1, other = 2 };

struct FeatureRow {
  Feature feature;
  std::string_view name;
  std::uint32_t percent;  ///< of the runs that can have it
  FeatureKind kind = FeatureKind::other;
  std::optional<Feature> needs = {};  ///< one of an earlier row
};

/// Most users change no setting, but a run without any reaches little.
constexpr std::uint32_t kDefaultSetupPercent = 6;

constexpr std::array kFeatureRows{
    FeatureRow{Feature::small_limits, "small_limits", 95, FeatureKind::setting},
    FeatureRow{Feature::early_packs, "early_packs", 90, FeatureKind::setting},
    FeatureRow{Feature::retention, "retention", 50, FeatureKind::setting},
    FeatureRow{Feature::manual_readmission, "manual_readmission", 20, FeatureKind::setting},
    FeatureRow{Feature::old_release, "old_release", 35, FeatureKind::setting},
    FeatureRow{Feature::kafka, "kafka", 75, FeatureKind::setting},
    FeatureRow{Feature::compaction, "compaction", 35, FeatureKind::setting},
    FeatureRow{Feature::bucket, "bucket", 55, FeatureKind::setting},
    FeatureRow{Feature::small_disks, "small_disks", 25, FeatureKind::setting},
    FeatureRow{Feature::endings, "endings", 50, FeatureKind::setting},
    FeatureRow{Feature::odd_retention, "odd_retention", 25, FeatureKind::setting},
    FeatureRow{Feature::other_cluster, "other_cluster", 25},
    FeatureRow{Feature::unordered_listing, "unordered_listing", 50, FeatureKind::other, Feature::bucket},
    FeatureRow{Feature::lost_objects, "lost_objects", 40, FeatureKind::other, Feature::bucket},
    FeatureRow{Feature::swapped_bucket, "swapped_bucket", 20, FeatureKind::other, Feature::bucket},
    FeatureRow{Feature::limping, "limping", 60},
    FeatureRow{Feature::wrong_clocks, "wrong_clocks", 30},
    FeatureRow{Feature::read_errors, "read_errors", 40},
    FeatureRow{Feature::disk_images, "disk_images", 50},
    FeatureRow{Feature::moves, "moves", 50},
    FeatureRow{Feature::holders, "holders", 25},
    FeatureRow{Feature::topic_changes, "topic_changes", 75},
    FeatureRow{Feature::delays, "delays", 65},
    FeatureRow{Feature::frames, "frames", 60},
    FeatureRow{Feature::quiet_minutes, "quiet_minutes", 50},
    FeatureRow{Feature::tokens, "tokens", 50},
    FeatureRow{Feature::removals, "removals", 65},
    FeatureRow{Feature::chosen_partitions, "chosen_partitions", 50, FeatureKind::other, Feature::kafka},
    FeatureRow{Feature::quiet_days, "quiet_days", 25, FeatureKind::other, Feature::kafka},
    FeatureRow{Feature::transactions, "transactions", 50, FeatureKind::other, Feature::kafka},
    FeatureRow{Feature::quotas, "quotas", 70, FeatureKind::other, Feature::compaction},
};

[[nodiscard]] bool is_drawn(std::uint64_t seed, std::string_view name, std::uint32_t percent) {
  return Dice(xxh3(name, seed)).chance(percent, 100);
}

}  // namespace

std::optional<Features> Features::parse(std::string_view text) {
  Features features;
  if (text == "none") { return features; }
  for (const auto name : std::views::split(text, ',')) {
    const auto row = std::ranges::find(kFeatureRows, std::string_view(name.begin(), name.end()), &FeatureRow::name);
    if (row == kFeatureRows.end()) { return std::nullopt; }
    features.add(row->feature);
  }
  return features;
}

bool Features::is_default_setup() const {
  return std::ranges::none_of(
      kFeatureRows, [this](const FeatureRow& row) { return row.kind == FeatureKind::setting && has(row.feature); });
}

std::string Features::text() const {
  std::string text;
  for (const FeatureRow& row : kFeatureRows) {
    if (has(row.feature)) { text.append(text.empty() ? "" : ",").append(row.name); }
  }
  return text.empty() ? "none" : text;
}

Features draw_features(std::uint64_t seed, const Features& with, const Features& without) {
  Features wanted = with;
  for (const FeatureRow& row : std::views::reverse(kFeatureRows)) {
    if (row.needs && wanted.has(row.feature)) { wanted.add(*row.needs); }
  }
  const bool keeps_defaults = is_drawn(seed, "defaults", kDefaultSetupPercent);
  Features features;
  for (const FeatureRow& row : kFeatureRows) {
    if (without.has(row.feature) || (row.needs && !features.has(*row.needs))) { continue; }
    const bool may_be_drawn = !keeps_defaults || row.kind != FeatureKind::setting;
    if (wanted.has(row.feature) || (may_be_drawn && is_drawn(seed, row.name, row.percent))) {
      features.add(row.feature);
    }
  }
  return features;
}

}  // namespace weir::sim
