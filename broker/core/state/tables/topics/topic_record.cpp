#include "broker/core/state/tables/topics/topic_record.hpp"

#include "broker/core/state/saving/schema_row.hpp"
#include "wire/setting_fields.hpp"

namespace weir::broker {
namespace {

/// Adds those of one form that are set.
void add_settings(flatbuffers::FlatBufferBuilder& builder, const wire::SettingSlots& all, wire::SettingForm form) {
  for (const auto& setting : values::kSlottedSettings) {
    if (setting.form() == form && all[setting.slot] != wire::Setting{}) {
      wire::add_setting(builder, setting.fields.state, form, all[setting.slot]);
    }
  }
}

[[nodiscard]] wire::TopicSettings settings_in(const schema::Topic& row) {
  wire::SettingSlots all;
  for (const auto& setting : values::kSlottedSettings) {
    all[setting.slot] = wire::setting_at(wire::fields_of(row), setting.fields.state, setting.form());
  }
  return wire::TopicSettings::of(all);
}

}  // namespace

/// The widest fields come first, so that none needs padding.
void save_topic(const TopicRecord& record, ImageWriter& image) {
  const Topic& topic = record.topic;
  const wire::SettingSlots settings = topic.settings.all();
  RowWriter writer;
  const auto name = writer.text(topic.name);
  schema::TopicBuilder row(writer.builder());
  row.add_next_offset(record.next_offset.value);
  row.add_last_time_ms(topic.last_time_ms);
  row.add_last_position(topic.last_position.value);
  row.add_bytes(topic.bytes);
  row.add_usage_correction(topic.usage_correction);
  row.add_created_at(topic.created_at.value);
  row.add_created_after(topic.created_after.value);
  row.add_since_ms(topic.since_ms);
  row.add_used_ms(topic.used_ms);
  row.add_first_offset(topic.first_offset.value);
  row.add_outlived(topic.dedup.outlived);
  row.add_window_from(topic.dedup.window_from.value);
  row.add_delays_from_ms(topic.dedup.delays_from_ms);
  row.add_trimmed_to(topic.dedup.trimmed_to.value);
  row.add_trimmed_from_ms(topic.dedup.trimmed_from_ms);
  row.add_claims_from_ms(topic.dedup.claims_from_ms);
  row.add_removed_to(topic.removed_to.value);
  row.add_removed_at(topic.dates.removed_at.value);
  row.add_claims_before(topic.claims_before.value);
  row.add_forever_from(topic.dedup.forever_from.value);
  row.add_ids_from_ms(topic.dedup.ids_from_ms);
  row.add_tombstones_to(topic.tombstones_to.value);
  row.add_tombstones_at(topic.dates.tombstones_at.value);
  row.add_compacted_after(topic.dates.compacted_after.value);
  add_settings(writer.builder(), settings, wire::SettingForm::whole);
  add_settings(writer.builder(), settings, wire::SettingForm::number);
  row.add_name(name);
  row.add_number(static_cast<std::uint32_t>(record.id.value().value));
  row.add_partitions(topic.partitions);
  add_settings(writer.builder(), settings, wire::SettingForm::on_off);
  row.add_inherited(topic.inherited);
  row.add_has_had_ttl(topic.has_had_ttl);
  row.add_has_holes(topic.has_holes);
  row.add_has_only_removals(topic.has_only_removals);
  row.add_removed(topic.removed);
  row.add_closed(topic.closed);
  row.add_expired(topic.expired);
  row.add_pinned(topic.pinned);
  writer.finish(row.Finish(), image);
}

/// Otherwise, each field costs two calls: to verify it, and to read it.
[[gnu::flatten]] std::optional<TopicRecord> restore_topic(ImageReader& image, RowReader& reader) {
  const auto* const row = reader.read<schema::Topic>(image);
  std::optional<TopicRecord> record;
  if (row == nullptr || row->partitions() == 0) { return record; }
  record.emplace();
  record->id = TopicId{row->number()};
  record->next_offset = Offset{row->next_offset()};
  Topic& topic = record->topic;
  topic.name = text_in_row(row->name());
  topic.last_time_ms = row->last_time_ms();
  topic.last_position = Position{row->last_position()};
  topic.bytes = row->bytes();
  topic.usage_correction = row->usage_correction();
  topic.created_at = raft::Index{row->created_at()};
  topic.created_after = Position{row->created_after()};
  topic.since_ms = row->since_ms();
  topic.used_ms = row->used_ms();
  topic.first_offset = Offset{row->first_offset()};
  topic.dedup.outlived = row->outlived();
  topic.dedup.window_from = raft::Index{row->window_from()};
  topic.dedup.delays_from_ms = row->delays_from_ms();
  topic.dedup.trimmed_to = Offset{row->trimmed_to()};
  topic.dedup.trimmed_from_ms = row->trimmed_from_ms();
  topic.dedup.claims_from_ms = row->claims_from_ms();
  topic.removed_to = Position{row->removed_to()};
  topic.dates.removed_at = raft::Index{row->removed_at()};
  topic.claims_before = raft::Index{row->claims_before()};
  topic.dedup.forever_from = raft::Index{row->forever_from()};
  topic.dedup.ids_from_ms = row->ids_from_ms();
  topic.tombstones_to = Position{row->tombstones_to()};
  topic.dates.tombstones_at = raft::Index{row->tombstones_at()};
  topic.dates.compacted_after = Position{row->compacted_after()};
  topic.settings = settings_in(*row);
  topic.partitions = row->partitions();
  topic.inherited = row->inherited();
  topic.has_had_ttl = row->has_had_ttl();
  topic.has_holes = row->has_holes();
  topic.has_only_removals = row->has_only_removals();
  topic.removed = row->removed();
  topic.closed = row->closed();
  topic.expired = row->expired();
  topic.pinned = row->pinned();
  return record;
}

}  // namespace weir::broker
