#include <algorithm>
#include <ranges>
#include <utility>

#include "values/partition_name.hpp"
#include "wire/entry_generated.h"
#include "wire/entry_limits.hpp"
#include "wire/flat.hpp"
#include "wire/rules.hpp"
#include "wire/sender_texts.hpp"
#include "wire/setting_fields.hpp"
#include "wire/topic_entry.hpp"

namespace weir::wire {
namespace {

/// The least that a change takes: its place in the vector, a table with one offset, a string of one byte.
constexpr std::size_t kTopicChangeBytesMin = 4 + 8 + 8;

/// The field that says that a change unsets a number or a switch, which it otherwise leaves as it is.
flatbuffers::voffset_t unsetting_field(const values::TopicSetting& row) {
  return field_with_id(row.fields.entry + 1U);
}

/// Adds the settings of one form, and with the switches, what is unset.
void add_named(flatbuffers::FlatBufferBuilder& builder, const SettingSlots& named, SettingForm form) {
  for (const auto& row : values::kSlottedSettings | std::views::reverse) {
    if (form == SettingForm::on_off && row.form() != SettingForm::whole && named[row.slot] == Setting{}) {
      builder.AddElement(unsetting_field(row), std::uint8_t{1});
    }
    if (row.form() == form) { add_setting(builder, row.fields.entry, form, named[row.slot]); }
  }
}

SettingSlots decode_named(const flatbuffers::Table& table, Rules& rules) {
  SettingSlots named;
  for (const auto& row : values::kSlottedSettings) {
    const Setting setting = setting_at(table, row.fields.entry, row.form());
    const auto last_kind = row.type == values::TopicSetting::window ? Setting::Kind::retained : Setting::Kind::value;
    rules.that(setting.kind <= last_kind, "setting: a known kind");
    rules.that((setting.kind == Setting::Kind::value) == (setting.value != 0), "setting: a value where it has one");
    rules.number(setting.value, "setting: below 2^62");
    const bool is_named = row.form() == SettingForm::whole || setting != Setting{} ||
                          table.GetField<std::uint8_t>(unsetting_field(row), 0) != 0;
    named[row.slot] = is_named ? setting : kKept;
  }
  return named;
}

SenderChange decode_senders(const fbs::TopicChange& table, Rules& rules) {
  SenderChange change;
  rules.that(table.lines() <= fbs::LineForm::data, "lines: a known form");
  if (table.lines() != fbs::LineForm::unset) { change.lines = static_cast<LineForm>(table.lines()); }
  if (table.id_from() != nullptr) { change.id_from = decode_sender_texts(table.id_from(), kIdPlacesMax, rules); }
  if (table.keep() != nullptr) { change.keep = decode_sender_texts(table.keep(), kKeptNamesMax, rules); }
  change.flags_on = table.flags_on();
  change.flags_off = table.flags_off();
  rules.that((change.flags_on | change.flags_off) <= kSenderFlags, "flags: known ones");
  return change;
}

std::vector<std::string> config_texts(const std::vector<NamedBytes>& configs) {
  std::vector<std::string> texts;
  for (const NamedBytes& config : configs) { texts.insert(texts.end(), {config.name, config.bytes}); }
  return texts;
}

std::vector<NamedBytes> decode_kafka_configs(const Strings* list, Rules& rules) {
  const std::vector<std::string_view> texts = texts_of(list);
  rules.that(texts.size() % 2 == 0, "configs: a value for each name");
  std::vector<NamedBytes> configs;
  for (std::size_t i = 0; i + 1 < texts.size(); i += 2) {
    rules.that(!texts[i].empty() && texts[i].size() <= kKafkaNameBytesMax && texts[i + 1].size() <= kKafkaNoteBytesMax,
               "configs: names of 1 to 255 bytes, and values of at most 4,096");
    configs.push_back({std::string(texts[i]), std::string(texts[i + 1])});
  }
  return configs;
}

flatbuffers::Offset<flatbuffers::Vector<const fbs::RemovedEvent*>> encode_removed(
    flatbuffers::FlatBufferBuilder& builder, const EventRemoval& removal) {
  if (removal.events.empty() && !removal.has_details) { return 0; }
  std::vector<fbs::RemovedEvent> structs;
  structs.reserve(removal.events.size());
  for (const auto& event : removal.events) {
    structs.emplace_back(event.position.value, event.offset.value, event.partition);
  }
  return builder.CreateVectorOfStructs(structs);
}

flatbuffers::Offset<flatbuffers::Vector<const fbs::RemovedEventDetail*>> encode_removed_details(
    flatbuffers::FlatBufferBuilder& builder, const EventRemoval& removal) {
  if (!removal.has_details) { return 0; }
  std::vector<fbs::RemovedEventDetail> structs;
  structs.reserve(removal.events.size());
  for (const auto& event : removal.events) {
    structs.emplace_back(event.timer_due_ms, event.heir.value, event.topic, event.heir_partition,
                         std::to_underlying(event.kind), event.is_replaced);
  }
  return builder.CreateVectorOfStructs(structs);
}

void decode_removed_details(const fbs::TopicChange& table, EventRemoval& removal, Rules& rules) {
  const auto& details = *table.removed_details();
  rules.that(details.size() == removal.events.size(), "removed events: details of each");
  rules.that(details.size() == 0 || well_placed(details.Data(), kAlignment), "removed events: aligned");
  for (flatbuffers::uoffset_t i = 0; i < details.size() && rules.hold(); ++i) {
    const fbs::RemovedEventDetail& detail = *details.Get(i);
    EventRemoval::Event& event = removal.events[i];
    event.topic = detail.topic();
    event.kind = static_cast<EventRemoval::Kind>(detail.kind());
    event.is_replaced = detail.is_replaced();
    event.timer_due_ms = detail.timer_due_ms();
    event.heir = Position{detail.heir()};
    event.heir_partition = detail.heir_partition();
    rules.that(event.kind <= EventRemoval::Kind::delayed, "removed event: a known kind");
    rules.that(event.heir < event.position && event.heir_partition < values::kPartitionsMax,
               "removed event: its heir is an earlier event");
  }
  if (const auto index = table.last_removal()) {
    rules.number(*index, "last removal: below 2^62");
    removal.last_removal = raft::Index{*index};
  }
}

EventRemoval decode_removal(const fbs::TopicChange& table, Rules& rules) {
  EventRemoval removal{.checks_keys = table.checks_keys(), .timer_due_ms = table.timer_due_ms()};
  const auto* const events = table.removed();
  rules.that((events != nullptr) == (table.action() == fbs::TopicAction::remove_events), "removed events: where due");
  if (events == nullptr) { return removal; }
  removal.has_details = table.removed_details() != nullptr;
  rules.that((events->size() > 0 || removal.has_details) && events->size() <= kEventsPerRemovalMax,
             "removed events: 1 to 1,000");
  rules.that(events->size() == 0 || well_placed(events->Data(), kAlignment), "removed events: aligned");
  if (!rules.hold()) { return removal; }
  std::uint64_t last = 0;
  for (const fbs::RemovedEvent* event : *events) {
    rules.number(std::max(event->position(), event->offset()), "removed event: below 2^62");
    rules.that(std::exchange(last, event->position()) < event->position(), "removed events: positions rise");
    rules.that(event->partition() < values::kPartitionsMax, "removed event: of a partition below 1,000");
    removal.events.push_back({Position{event->position()}, Offset{event->offset()}, event->partition()});
  }
  if (removal.has_details) { decode_removed_details(table, removal, rules); }
  return removal;
}

/// Fields are added in the order that flatc would choose.
flatbuffers::Offset<fbs::TopicChange> encode_change(flatbuffers::FlatBufferBuilder& builder,
                                                    const TopicChange& change) {
  const SenderChange& senders = change.senders;
  const auto topic = builder.CreateString(change.topic);
  const auto id_from = senders.id_from ? builder.CreateVectorOfStrings(*senders.id_from) : 0;
  const auto keep = senders.keep ? builder.CreateVectorOfStrings(*senders.keep) : 0;
  const auto configs = change.kafka_configs ? builder.CreateVectorOfStrings(config_texts(*change.kafka_configs)) : 0;
  const auto removed = encode_removed(builder, change.removal);
  const auto removed_details = encode_removed_details(builder, change.removal);
  const Quota quota = change.quota.value_or(Quota{});
  const SettingSlots named = change.named();
  fbs::TopicChangeBuilder table(builder);
  if (change.removal.last_removal) { table.add_last_removal(change.removal.last_removal->value); }
  table.add_broker_count(change.omitted.broker_count);
  table.add_broker_bytes(change.omitted.broker_bytes);
  table.add_broker_age_ms(change.omitted.broker_age_ms);
  if (const auto& expected = change.expected) {
    if (expected->incarnation) { table.add_expected_incarnation(expected->incarnation->value); }
    table.add_expected_next(expected->next.value);
  }
  table.add_timer_due_ms(change.removal.timer_due_ms);
  table.add_key_low(change.key.low);
  table.add_key_high(change.key.high);
  table.add_quota_topics(quota.topics);
  if (change.quota) { table.add_quota_bytes(quota.bytes); }
  add_named(builder, named, SettingForm::number);
  table.add_removed_details(removed_details);
  table.add_removed(removed);
  table.add_kafka_configs(configs);
  table.add_keep(keep);
  table.add_id_from(id_from);
  add_named(builder, named, SettingForm::whole);
  table.add_topic(topic);
  table.add_partitions(change.partitions);
  table.add_omitted(change.omitted.slots);
  table.add_must_exist(change.must_exist);
  table.add_checks_keys(change.removal.checks_keys);
  table.add_tenant_level(quota.tenant_level);
  add_named(builder, named, SettingForm::on_off);
  table.add_flags_off(senders.flags_off);
  table.add_flags_on(senders.flags_on);
  table.add_lines(static_cast<fbs::LineForm>(senders.lines.value_or(LineForm{})));
  table.add_action(static_cast<fbs::TopicAction>(change.action));
  return table.Finish();
}

TopicChange decode_change(const fbs::TopicChange& table, std::string_view topic, Rules& rules) {
  TopicChange change{.topic = std::string(topic),
                     .action = static_cast<TopicAction>(table.action()),
                     .settings = {},
                     .senders = decode_senders(table, rules),
                     .partitions = table.partitions(),
                     .key = {.high = table.key_high(), .low = table.key_low()},
                     .removal = decode_removal(table, rules)};
  change.name(decode_named(fields_of(table), rules));
  rules.that(change.partitions <= values::kPartitionsMax, "partitions: at most 1,000");
  if (const auto bytes = table.quota_bytes()) {
    change.quota = {.bytes = *bytes, .topics = table.quota_topics(), .tenant_level = table.tenant_level()};
    rules.number(std::max(*bytes, table.quota_topics()), "quota: below 2^62");
  }
  if (const auto next = table.expected_next()) {
    change.expected = ExpectedEnd{.next = Offset{*next}};
    if (const auto index = table.expected_incarnation()) { change.expected->incarnation = raft::Index{*index}; }
    rules.number(std::max(*next, table.expected_incarnation().value_or(0)), "expectation: below 2^62");
  }
  change.must_exist = table.must_exist();
  change.omitted = {.slots = table.omitted(),
                    .broker_age_ms = table.broker_age_ms(),
                    .broker_bytes = table.broker_bytes(),
                    .broker_count = table.broker_count()};
  rules.that(change.omitted.slots == 0 || change.action == TopicAction::put, "omitted settings: of a put alone");
  if (table.kafka_configs() != nullptr) { change.kafka_configs = decode_kafka_configs(table.kafka_configs(), rules); }
  const auto settings = change.settings.in_order();
  rules.that(table.action() >= fbs::TopicAction::put && table.action() <= fbs::TopicAction::remove_events,
             "action: a known one");
  rules.that(change.action != TopicAction::remove || change.senders == SenderChange{},
             "settings for senders: where set");
  rules.that(change.action == TopicAction::change ||
                 std::ranges::find(settings, Setting::Kind::keep, &Setting::kind) == settings.end(),
             "setting: kept by a change alone");
  return change;
}

}  // namespace

raft::Bytes encode(const TopicEntry& entry) {
  flatbuffers::FlatBufferBuilder builder;
  std::vector<flatbuffers::Offset<fbs::TopicChange>> changes;
  changes.reserve(entry.changes.size());
  for (const auto& change : entry.changes) { changes.push_back(encode_change(builder, change)); }
  builder.Finish(fbs::CreateTopicEntry(builder, entry.time_ms, builder.CreateVector(changes)));
  return release(builder);
}

std::expected<TopicEntry, Error> decode_topic(const raft::Bytes& data) {
  if (data.size() > kMergedBytesMax) {
    return std::unexpected(Error{Errc::too_large, "TOPIC entry: " + std::to_string(data.size()) + " bytes"});
  }
  const auto bytes = aligned(data);
  const auto tables = static_cast<flatbuffers::uoffset_t>(1 + bytes.size() / kTopicChangeBytesMin);
  const auto* table = verified<fbs::TopicEntry>(bytes.view(), VerifyLimits{.depth = 2, .tables = tables});
  if (table == nullptr) { return malformed("TOPIC entry: not a FlatBuffer of this schema"); }
  Rules rules("TOPIC entry");
  rules.that(table->time_ms().has_value(), "time: present");
  rules.number(table->time_ms().value_or(0), "time: below 2^62");
  rules.that(table->changes()->size() > 0, "changes: at least one");
  TopicEntry entry;
  entry.time_ms = table->time_ms().value_or(0);
  std::size_t bytes_copied = 0;
  for (const auto* change : *table->changes()) {
    const auto topic = text_of(change->topic());
    rules.that(!topic.empty() && topic.size() <= kTopicBytesMax, "topic: 1 to 255 bytes");
    bytes_copied += topic.size();
    for (const auto* texts : {change->id_from(), change->keep()}) {
      rules.that(texts == nullptr || texts->size() <= kKeptNamesMax, "settings for senders: at most 64 headers");
      if (!rules.hold()) { return rules.error(); }
      for (const auto text : texts_of(texts)) { bytes_copied += text.size(); }
    }
    const Strings* const configs = change->kafka_configs();
    rules.that(configs == nullptr || configs->size() <= 2 * kTopicConfigsMax, "configs: at most 64");
    if (!rules.hold()) { return rules.error(); }
    for (const auto text : texts_of(configs)) { bytes_copied += text.size(); }
    if (const auto* removed = change->removed()) { bytes_copied += removed->size() * sizeof(fbs::RemovedEvent); }
    rules.that(bytes_copied <= bytes.size(), "changes: no shared strings");
    if (!rules.hold()) { return rules.error(); }
    entry.changes.push_back(decode_change(*change, topic, rules));
  }
  if (!rules.hold()) { return rules.error(); }
  return entry;
}

}  // namespace weir::wire
