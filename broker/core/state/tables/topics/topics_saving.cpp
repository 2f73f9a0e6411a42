// Topics as bytes, in the saved state (state_image.hpp).
#include <algorithm>
#include <ranges>
#include <utility>

#include "broker/core/state/tables/topics/settings_saving.hpp"
#include "broker/core/state/tables/topics/topics.hpp"

namespace weir::broker {
namespace {

/// What the record of a topic takes without its name.
constexpr std::size_t kTopicRecordMin = 2 + 4 * 8;
constexpr std::size_t kTopicRecordMax = 200;

/// Bits of the byte that says what follows a topic. The lowest four stand for its settings.
constexpr unsigned kHasClaimsBefore = 16;
constexpr unsigned kIsRemoved = 32;
constexpr unsigned kIsForever = 64;
constexpr unsigned kHasIdsFrom = 128;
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
    topic.forever_from = raft::Index{image.u64()};
    settings.back() = {.kind = wire::Setting::Kind::forever, .value = 0};
  }
  if ((flags & kHasIdsFrom) != 0) { topic.ids_from_ms = image.u64(); }
  topic.settings = wire::TopicSettings::from(settings);
  topic.removed = (flags & kIsRemoved) != 0;
}

/// The byte that ends the record in version 9: Topic::inherited, then two bits for `compact`, then Topic::has_holes.
constexpr unsigned kCompactShift = 5;
constexpr unsigned kHasHoles = 128;

void save_compaction(const Topic& topic, ImageWriter& image) {
  image.number(static_cast<std::uint8_t>((topic.inherited % (1U << kCompactShift)) |
                                         (unsigned{compact_number(topic.settings.compact)} << kCompactShift) |
                                         (topic.has_holes ? kHasHoles : 0)));
  if (topic.has_holes) { image.number(topic.tombstones_to.value); }
}

void restore_compaction(Topic& topic, ImageReader& image) {
  const unsigned bits = image.u8();
  topic.inherited = static_cast<std::uint8_t>(bits % (1U << kCompactShift));
  topic.settings.compact = compact_of((bits & ~kHasHoles) >> kCompactShift);
  topic.has_holes = (bits & kHasHoles) != 0;
  if (topic.has_holes) { topic.tombstones_to = Position{image.u64()}; }
}

void save_loss_dates(const Topics& topics, TopicId id, ImageWriter& image) {
  const Topic topic = topics[id];
  if (topic.removed_to != Position{}) { image.number(topics.removed_at(id).value); }
  if (topic.tombstones_to != Position{}) { image.number(topics.tombstones_at(id).value); }
  if (topic.has_holes) { image.number(topics.compacted_after(id).value); }
}

void restore_loss_dates(Topic& topic, ImageReader& image) {
  if (topic.removed_to != Position{}) { topic.removed_at = raft::Index{image.u64()}; }
  if (topic.tombstones_to != Position{}) { topic.tombstones_at = raft::Index{image.u64()}; }
  if (topic.has_holes) { topic.compacted_after = Position{image.u64()}; }
}

/// A byte of version 10: two bits for the setting, and whether it is inherited.
void save_copied_ids(const Topic& topic, ImageWriter& image) {
  image.number(static_cast<std::uint8_t>(compact_number(topic.settings.keeps_copied_ids) |
                                         (topic.inherited & kCopiedIdsAreInherited)));
}

void restore_copied_ids(Topic& topic, ImageReader& image) {
  const unsigned bits = image.u8();
  topic.settings.keeps_copied_ids = compact_of(bits & ~kCopiedIdsAreInherited);
  topic.inherited = static_cast<std::uint8_t>(topic.inherited | (bits & kCopiedIdsAreInherited));
}

/// With Topic::end_flags and kExpireIsInherited in one byte.
constexpr unsigned kHasExpire = 8;

void save_ends(const Topic& topic, ImageWriter& image) {
  image.number(static_cast<std::uint8_t>(topic.end_flags() | (topic.settings.expire_ms ? kHasExpire : 0) |
                                         (topic.inherited & kExpireIsInherited)));
  for (const std::uint64_t each : {topic.created_at.value, topic.created_after.value, topic.since_ms}) {
    image.number(each);
  }
  if (topic.settings.expire_ms) { image.number(*topic.settings.expire_ms); }
}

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

void Topics::save_rules(ImageWriter& image, std::uint16_t version) const {
  history_.save(image, version);
  defaults_.save(image);
}

bool Topics::restore_rules(ImageReader& image) {
  history_.restore(image);
  return defaults_.restore(image);
}

void Topics::save_head(ImageWriter& image, std::uint16_t version) const {
  if (version >= kVersionOfLevel6) {
    image.number(numbers_used_);
    image.number(static_cast<std::uint8_t>(has_holes_));
    forgotten_.save(image);
  }
  image.number(static_cast<std::uint32_t>(size()));
}

void Topics::save(ImageWriter& image, std::uint16_t version) const {
  save_head(image, version);
  for (auto id = first_from({}); id; id = first_from(id->next())) { save(*id, image, version); }
}

void Topics::begin_saving(ImageWriter& image, std::uint16_t version) {
  save_head(image, version);
  saving_ = Saving{.end = TopicId{numbers_used_}, .version = version};
}

bool Topics::go_on_saving(std::size_t& looks, ImageWriter& image) {
  for (; saving_; --looks) {
    Saving& saving = *saving_;
    const TopicId kept = saving.kept.empty() ? saving.end : saving.kept.begin()->first;
    const TopicId id = std::min(kept, first_from(saving.next).value_or(saving.end));
    if (id == saving.end) { break; }
    if (looks == 0) { return false; }
    id == kept ? image.text(saving.kept.extract(id).mapped()) : save(id, image, saving.version);
    saving.next = id.next();
  }
  saving_.reset();
  return true;
}

void Topics::before_change(TopicId topic) {
  if (defaults_.has_quotas()) { touched_.push_back(topic); }
  if (!saving_ || topic < saving_->next || topic >= saving_->end || saving_->kept.contains(topic)) { return; }
  ImageWriter record;
  if (rows_.contains(topic)) { save(topic, record, saving_->version); }
  saving_->kept.emplace(topic, record.content());
}

void Topics::save(TopicId id, ImageWriter& image, std::uint16_t version) const {
  const Topic topic = rows_[id];
  if (version >= kVersionOfLevel6) { image.number(static_cast<std::uint32_t>(id.value)); }
  image.number(static_cast<std::uint16_t>(topic.name.size()));
  image.text(topic.name);
  image.number(topic.last_time_ms);
  image.number(topic.first_offset.value);
  image.number(topic.removed_to.value);
  image.number(events_.next_offset(id).value);
  auto settings = topic.settings.in_order();
  const bool is_forever = topic.forever_from != raft::Index{};
  if (is_forever) {
    settings.back() = {};  // kIsForever says it
  }
  unsigned flags = topic.removed ? kIsRemoved : 0;
  flags |= topic.claims_before != raft::Index{} ? kHasClaimsBefore : 0;
  flags |= is_forever ? kIsForever : 0;
  flags |= topic.ids_from_ms != 0 ? kHasIdsFrom : 0;
  for (std::size_t i = 0; i < settings.size(); ++i) {
    flags |= settings[i].kind != wire::Setting::Kind::unset ? 1U << i : 0;
  }
  image.number(static_cast<std::uint8_t>(flags));
  for (const auto& setting : settings) {
    if (setting.kind == wire::Setting::Kind::unset) { continue; }
    image.number(setting.kind == wire::Setting::Kind::retained ? kSavedAsRetained : setting.value);
  }
  if (topic.claims_before != raft::Index{}) { image.number(topic.claims_before.value); }
  if (is_forever) { image.number(topic.forever_from.value); }
  if (topic.ids_from_ms != 0) { image.number(topic.ids_from_ms); }
  if (version >= kVersionWithPacks) {
    image.number(topic.last_position.value);
    image.number(topic.bytes);
    image.number(topic.partitions);
    save_compaction(topic, image);
  }
  if (version >= kVersionOfLevel6) {
    save_loss_dates(*this, id, image);
    save_copied_ids(topic, image);
    save_ends(topic, image);
  }
}

std::size_t Topics::saved_bytes_max() const {
  return rows_.name_bytes() + (size() * kTopicRecordMax);
}

bool Topics::restore(ImageReader& image, Position last_position) {
  has_totals_ = image.version() >= kVersionWithPacks;
  const bool has_numbers = image.version() >= kVersionOfLevel6;
  if (has_numbers) {
    numbers_used_ = image.u64();
    has_holes_ = image.u8() != 0;
    if (!forgotten_.restore(image)) { return false; }
    for (const auto& [pattern, row] : forgotten_.rows()) { last_loss_ = std::max(last_loss_, row.at); }
  }
  events_.resume(last_position);
  for (std::uint32_t left = image.count(kTopicRecordMin); left > 0 && !image.at_end(); --left) {
    if (!restore_record(TopicId{has_numbers ? image.u32() : numbers_used_++}, image)) { return false; }
  }
  return true;
}

bool Topics::restore_record(TopicId id, ImageReader& image) {
  Topic topic;
  topic.name = image.text(image.u16());
  topic.last_time_ms = image.u64();
  topic.first_offset = Offset{image.u64()};
  topic.removed_to = Position{image.u64()};
  const Offset next_offset{image.u64()};
  kept_event_count_ += next_offset - topic.first_offset;
  if (image.version() >= 2) { restore_settings(topic, image); }
  if (has_totals_) {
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
  if (id.value >= numbers_used_ || rows_.contains(id) || find(topic.name)) { return false; }
  count_settings(topic, 1);
  rows_.add(id, topic);
  if (topic.removed) { rows_.shrink(id); }
  events_.resume(id, next_offset);
  list_losses(id);
  list_end(id, topic);
  return true;
}

bool Topics::restore(const EntryRow& row) {
  const auto is_forgotten = [this](const TopicPart& part) {
    return forgotten_.count() > 0 && !rows_.contains(part.topic);
  };
  for (const TopicPart& part : row.topics | std::views::filter(is_forgotten)) { events_.resume_forgotten(part); }
  if (!events_.defect_of(row).empty()) { return false; }
  events_.add(row);
  for (const TopicPart& part : row.topics | std::views::filter(is_forgotten)) {
    events_.raise_floor(part.topic, Offset{kNumberLimit});
  }
  return true;
}

void Topics::finish_restore() {
  for (auto each = first_from({}); each; each = first_from(each->next())) {
    const TopicId id = *each;
    events_.raise_floor(id, rows_[id].first_offset);
    if (has_totals_) { continue; }
    Topic& topic = rows_.change(id);
    const Offset next = events_.next_offset(id);
    const auto last = topic.first_offset < next ? events_.part_at(id, next.prev()) : std::nullopt;
    topic.last_position = last ? last->first_position + last->part.last : topic.removed_to;
    topic.bytes = events_.kept_bytes(id);
    if (topic.removed) { rows_.shrink(id); }
  }
  has_totals_ = true;
}

}  // namespace weir::broker
