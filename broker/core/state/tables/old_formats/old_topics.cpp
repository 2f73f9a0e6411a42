#include "broker/core/state/tables/old_formats/old_topics.hpp"

#include <algorithm>

#include "broker/core/state/tables/topics/settings_saving.hpp"

namespace weir::broker {
namespace {

/// Bits of the byte that says what follows a topic. The lowest four stand for its settings.
constexpr unsigned kHasClaimsBefore = 16;
constexpr unsigned kIsRemoved = 32;
constexpr unsigned kIsForever = 64;
constexpr unsigned kHasIdsFrom = 128;
/// Bits of Topic::inherited.
constexpr unsigned kCopiedIdsAreInherited = 32;
constexpr unsigned kExpireIsInherited = 64;
/// In place of a setting's value.
constexpr std::uint64_t kSavedAsRetained = UINT64_MAX;

void restore_settings(Topic& topic, ImageReader& image) {
  const unsigned flags = image.u8();
  auto settings = topic.settings.in_order();
  for (std::size_t i = 0; i < settings.size(); ++i) {
    if ((flags & (1U << i)) != 0) {
      const std::uint64_t value = image.u64();
      settings[i] = {.kind = value == 0 ? wire::Setting::Kind::off : wire::Setting::Kind::value, .value = value};
      if (value == kSavedAsRetained) { settings[i] = {.kind = wire::Setting::Kind::retained, .value = 0}; }
    }
  }
  if ((flags & kHasClaimsBefore) != 0) { topic.claims_before = raft::Index{image.u64()}; }
  if ((flags & kIsForever) != 0) {
    topic.dedup.forever_from = raft::Index{image.u64()};
    settings.back() = {.kind = wire::Setting::Kind::forever, .value = 0};
  }
  if ((flags & kHasIdsFrom) != 0) { topic.dedup.ids_from_ms = image.u64(); }
  topic.settings = wire::TopicSettings::from(settings);
  topic.removed = (flags & kIsRemoved) != 0;
}

/// The byte that ends the record in version 9: Topic::inherited, then two bits for `compact`, then Topic::has_holes.
constexpr unsigned kCompactShift = 5;
constexpr unsigned kHasHoles = 128;

void restore_compaction(Topic& topic, ImageReader& image) {
  const unsigned bits = image.u8();
  topic.inherited = static_cast<std::uint8_t>(bits % (1U << kCompactShift));
  topic.settings.compact = compact_of((bits & ~kHasHoles) >> kCompactShift);
  topic.has_holes = (bits & kHasHoles) != 0;
  if (topic.has_holes) { topic.tombstones_to = Position{image.u64()}; }
}

void restore_loss_dates(Topic& topic, ImageReader& image) {
  if (topic.removed_to != Position{}) { topic.dates.removed_at = raft::Index{image.u64()}; }
  if (topic.tombstones_to != Position{}) { topic.dates.tombstones_at = raft::Index{image.u64()}; }
  if (topic.has_holes) { topic.dates.compacted_after = Position{image.u64()}; }
}

/// A byte of version 10: two bits for the setting, and whether it is inherited.
void restore_copied_ids(Topic& topic, ImageReader& image) {
  const unsigned bits = image.u8();
  topic.settings.keeps_copied_ids = compact_of(bits & ~kCopiedIdsAreInherited);
  topic.inherited = static_cast<std::uint8_t>(topic.inherited | (bits & kCopiedIdsAreInherited));
}

/// With Topic::end_flags and kExpireIsInherited in one byte.
constexpr unsigned kHasExpire = 8;

void restore_ends(Topic& topic, ImageReader& image) {
  const unsigned bits = image.u8();
  topic.set_end_flags(bits);
  topic.inherited = static_cast<std::uint8_t>(topic.inherited | (bits & kExpireIsInherited));
  topic.created_at = raft::Index{image.u64()};
  topic.created_after = Position{image.u64()};
  topic.since_ms = image.u64();
  if ((bits & kHasExpire) != 0) { topic.settings.expire_ms = image.u64(); }
}

}  // namespace

TopicRecord restore_topic_v10(ImageReader& image) {
  const auto id = image.version() >= kVersionOfLevel6 ? std::optional(TopicId{image.u32()}) : std::nullopt;
  Topic topic;
  topic.name = image.text(image.u16());
  topic.last_time_ms = image.u64();
  topic.first_offset = Offset{image.u64()};
  topic.removed_to = Position{image.u64()};
  const Offset next_offset{image.u64()};
  restore_settings(topic, image);
  if (image.version() >= kVersionWithPacks) {
    topic.last_position = Position{image.u64()};
    topic.bytes = image.u64();
    topic.partitions = std::max<std::uint16_t>(1, image.u16());
    restore_compaction(topic, image);
  }
  if (image.version() >= kVersionOfLevel6) {
    restore_loss_dates(topic, image);
    restore_copied_ids(topic, image);
    restore_ends(topic, image);
  }
  return {.id = id, .next_offset = next_offset, .topic = topic};
}

TopicRule restore_rule_v10(ImageReader& image) {
  TopicRule rule;
  rule.first_offset = Offset{image.u64()};
  rule.claims_before = raft::Index{image.u64()};
  rule.ids_from_ms = image.u64();
  rule.dedup.value = image.u64();
  rule.dedup.kind = static_cast<wire::Setting::Kind>(image.u8());
  if (image.version() < kVersionOfLevel6) { return rule; }
  rule.created_at = raft::Index{image.u64()};
  rule.created_after = Position{image.u64()};
  rule.pinned = image.u8() != 0;
  return rule;
}

}  // namespace weir::broker
