// Topics as bytes, in the saved state (state_image.hpp).
#include <algorithm>
#include <ranges>
#include <utility>

#include "broker/core/state/saving/schema_row.hpp"
#include "broker/core/state/tables/old_formats/old_topics.hpp"
#include "broker/core/state/tables/topics/topic_record.hpp"
#include "broker/core/state/tables/topics/topics.hpp"

namespace weir::broker {
namespace {

/// What the record of a topic takes without its name.
constexpr std::size_t kTopicRecordMin = 16;
constexpr std::size_t kTopicRecordMax = 400;

}  // namespace

RowSaving Topics::begin_saving_rules() const {
  ImageWriter history;
  history_.save(history);
  RowSaving saving;
  saving.add(history);
  defaults_.begin_saving(saving);
  return saving;
}

bool Topics::restore_rules(ImageReader& image) {
  history_.restore(image);
  return defaults_.restore(image);
}

void Topics::save_head(ImageWriter& image) const {
  image.number(numbers_used_);
  image.number(static_cast<std::uint8_t>(has_holes_));
  forgotten_.save(image);
  image.number(static_cast<std::uint32_t>(size()));
}

void Topics::save(ImageWriter& image) const {
  save_head(image);
  for (auto id = first_from({}); id; id = first_from(id->next())) { save(*id, image); }
}

void Topics::begin_saving(ImageWriter& image) {
  save_head(image);
  saving_ = Saving{.end = TopicId{numbers_used_}};
}

bool Topics::go_on_saving(std::size_t& looks, ImageWriter& image) {
  for (; saving_; --looks) {
    Saving& saving = *saving_;
    const TopicId kept = saving.kept.empty() ? saving.end : saving.kept.begin()->first;
    const TopicId id = std::min(kept, first_from(saving.next).value_or(saving.end));
    if (id == saving.end) { break; }
    if (looks == 0) { return false; }
    id == kept ? image.text(saving.kept.extract(id).mapped()) : save(id, image);
    saving.next = id.next();
  }
  saving_.reset();
  return true;
}

void Topics::before_change(TopicId topic) {
  if (defaults_.has_quotas()) { touched_.push_back(topic); }
  if (!saving_ || topic < saving_->next || topic >= saving_->end || saving_->kept.contains(topic)) { return; }
  ImageWriter record;
  if (rows_.contains(topic)) { save(topic, record); }
  saving_->kept.emplace(topic, record.content());
}

void Topics::save(TopicId id, ImageWriter& image) const {
  TopicRecord record{.id = id, .next_offset = events_.next_offset(id), .topic = rows_[id]};
  Topic& topic = record.topic;
  if (topic.removed_to != Position{}) { topic.dates.removed_at = removed_at(id); }
  if (topic.tombstones_to != Position{}) { topic.dates.tombstones_at = tombstones_at(id); }
  if (topic.has_holes) { topic.dates.compacted_after = compacted_after(id); }
  save_topic(record, image);
}

std::size_t Topics::saved_bytes_max() const {
  return rows_.name_bytes() + (size() * kTopicRecordMax);
}

bool Topics::restore(ImageReader& image, Position last_position) {
  has_totals_ = image.version() >= kVersionWithPacks;
  if (image.version() >= kVersionOfLevel6) {
    numbers_used_ = image.u64();
    has_holes_ = image.u8() != 0;
    if (!forgotten_.restore(image)) { return false; }
    for (const auto& [pattern, row] : forgotten_.rows()) { losses_.last = std::max(losses_.last, row.at); }
  }
  events_.resume(last_position);
  RowReader reader;
  for (std::uint32_t left = image.count(kTopicRecordMin); left > 0 && !image.at_end(); --left) {
    const auto record = image.version() >= kVersionOfLevel7 ? restore_topic(image, reader) : restore_topic_v10(image);
    if (!record || !restore_record(*record)) { return false; }
  }
  return true;
}

bool Topics::restore_record(const TopicRecord& record) {
  const TopicId id = record.id ? *record.id : TopicId{numbers_used_++};
  const Topic& topic = record.topic;
  kept_event_count_ += record.next_offset - topic.first_offset;
  if (id.value >= numbers_used_ || rows_.contains(id)) { return false; }
  // A name that comes twice adds no row. Asking for it first would double the searches, which dominate a start.
  const std::size_t names = by_name().size();
  rows_.add(id, topic);
  if (by_name().size() == names) { return false; }
  count_settings(topic, 1);
  if (topic.removed) { rows_.shrink(id); }
  events_.resume(id, record.next_offset);
  const raft::Index latest_loss = std::max(topic.dates.removed_at, topic.dates.tombstones_at);
  if (std::max(topic.removed_to, topic.tombstones_to) != Position{} || latest_loss != raft::Index{}) {
    list_losses(id);
  }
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
