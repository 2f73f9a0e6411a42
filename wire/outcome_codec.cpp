#include "wire/outcome_codec.hpp"

#include <algorithm>
#include <array>
#include <ranges>

#include "wire/dedup_entry.hpp"
#include "wire/entry_limits.hpp"
#include "wire/flat.hpp"
#include "wire/group_parts.hpp"
#include "wire/raft_generated.h"
#include "wire/rules.hpp"
#include "wire/sender_texts.hpp"
#include "wire/setting_fields.hpp"

namespace weir::wire {
namespace {

using flatbuffers::FlatBufferBuilder;

/// ForwardReply and its outcome.
constexpr VerifyLimits kOutcomeLimits{.depth = 2, .tables = 2};

fbs::EventResult to_fbs(const EventResult& result) {
  return {result.offset.value, result.position.value, result.time_ms, static_cast<fbs::Storing>(result.storing),
          result.partition};
}

struct Encoded {
  fbs::Outcome type;
  flatbuffers::Offset<void> offset;
};

struct OutcomeEncoder {
  FlatBufferBuilder& builder;

  Encoded operator()(const Published& published) const {
    std::vector<fbs::EventResult> results;
    results.reserve(published.results.size());
    for (const auto& result : published.results) { results.push_back(to_fbs(result)); }
    const auto vector = builder.CreateVectorOfStructs(results);
    return {fbs::Outcome::Published, fbs::CreatePublished(builder, vector).Union()};
  }
  Encoded operator()(const Claimed& claimed) const {
    const auto original = to_fbs(claimed.original);
    const auto owner = claimed.owner.empty() ? 0 : builder.CreateString(claimed.owner);
    return {fbs::Outcome::Claimed, fbs::CreateClaimed(builder, static_cast<fbs::ClaimState>(claimed.state), &original,
                                                      owner, claimed.expires_ms)
                                       .Union()};
  }
  Encoded operator()(const Refused& refused) const {
    const auto size = std::min(refused.detail.size(), kDetailBytesMax);
    const auto detail = builder.CreateString(refused.detail.data(), size);
    return {
        fbs::Outcome::Refused,
        fbs::CreateRefused(builder, static_cast<fbs::RefusalKind>(refused.kind), refused.event, refused.offset.value,
                           detail, refused.names_no_event, static_cast<std::uint8_t>(refused.reason), refused.partition)
            .Union()};
  }
  Encoded operator()(const TopicChanged& changed) const {
    std::vector<fbs::SettingInForce> settings;
    for (const auto& setting : changed.settings.in_order()) {
      settings.emplace_back(setting.value, static_cast<std::uint8_t>(setting.kind));
    }
    const auto vector = builder.CreateVectorOfStructs(settings);
    const SenderSettings& senders = changed.senders;
    const auto id_from = senders.id_from.empty() ? 0 : builder.CreateVectorOfStrings(senders.id_from);
    const auto keep = senders.keep.empty() ? 0 : builder.CreateVectorOfStrings(senders.keep);
    const auto add_settings = [this, all = changed.settings.all()](SettingForm form) {
      for (const auto& row : values::kSlottedSettings | std::views::reverse) {
        if (row.form() == form) { add_setting(builder, row.fields.answer, form, all[row.slot]); }
      }
    };
    fbs::TopicChangedBuilder table(builder);
    add_settings(SettingForm::number);
    table.add_last_time_ms(changed.last_time_ms);
    table.add_bytes(changed.bytes);
    table.add_next_offset(changed.next_offset.value);
    table.add_first_offset(changed.first_offset.value);
    table.add_copy_count(changed.copy_count);
    table.add_removed_count(changed.removed_count);
    table.add_keep(keep);
    table.add_id_from(id_from);
    table.add_settings(vector);
    table.add_partitions(changed.partitions);
    table.add_closed(changed.is_closed);
    add_settings(SettingForm::on_off);
    table.add_flags(senders.flags);
    table.add_lines_are_data(senders.lines == LineForm::data);
    table.add_what(static_cast<fbs::TopicWhat>(changed.what));
    return {fbs::Outcome::TopicChanged, table.Finish().Union()};
  }
  Encoded operator()(const GroupChanged& changed) const {
    const HandedOut none;
    const HandedOut& events = changed.handed_out ? *changed.handed_out : none;
    const auto parts = encode_parts<fbs::LeasePart>(builder, events.parts);
    const auto patterns = events.patterns.empty() ? 0 : builder.CreateVectorOfStrings(events.patterns);
    const auto dead_letter = events.dead_letter_topic.empty() ? 0 : builder.CreateString(events.dead_letter_topic);
    return {fbs::Outcome::GroupChanged,
            fbs::CreateGroupChanged(builder, static_cast<fbs::GroupWhat>(changed.what), changed.committed.value,
                                    changed.generation, changed.lease, changed.expires_ms, changed.deliveries, parts,
                                    patterns, dead_letter, static_cast<std::uint8_t>(events.order.by),
                                    events.order.lanes, events.known_losses.to.value, events.known_losses.as_of.value)
                .Union()};
  }
  Encoded operator()(const TokenChanged& changed) const {
    return {fbs::Outcome::TokenChanged,
            fbs::CreateTokenChanged(builder, static_cast<fbs::TokenWhat>(changed.what)).Union()};
  }
  Encoded operator()(const KafkaChanged& changed) const {
    return {fbs::Outcome::KafkaChanged,
            fbs::CreateKafkaChanged(builder, static_cast<std::uint8_t>(changed.result), changed.number, changed.epoch)
                .Union()};
  }
};

EventResult decode_result(const fbs::EventResult& table, Rules& rules) {
  rules.number(table.offset(), "offset: below 2^62");
  rules.number(table.position(), "position: below 2^62");
  rules.number(table.time_ms(), "time_ms: below 2^62");
  rules.that(table.storing() >= fbs::Storing::stored && table.storing() <= fbs::Storing::scheduled_before,
             "storing: a known one");
  return {Offset{table.offset()}, Position{table.position()}, table.time_ms(), static_cast<Storing>(table.storing()),
          table.partition()};
}

Published decode_outcome(const fbs::Published& table, Rules& rules) {
  Published published;
  const auto* results = table.results();
  rules.that(results->size() <= kRecordBatchEventsMax, "results: at most 262,144");
  rules.that(well_placed(results->Data(), kAlignment), "results: aligned");
  if (!rules.hold()) { return published; }
  published.results.reserve(results->size());
  for (const auto* result : *results) { published.results.push_back(decode_result(*result, rules)); }
  return published;
}

Claimed decode_outcome(const fbs::Claimed& table, Rules& rules) {
  const auto owner = text_of(table.owner());
  rules.that(table.state() >= fbs::ClaimState::claimed_now && table.state() <= fbs::ClaimState::replaced,
             "state: a known one");
  rules.that(owner.size() <= kOwnerBytesMax, "owner: at most 128 bytes");
  rules.number(table.expires_ms(), "expires: below 2^62");
  if (!rules.hold()) { return {}; }
  return {.state = static_cast<ClaimState>(table.state()),
          .original = decode_result(*table.original(), rules),
          .owner = std::string(owner),
          .expires_ms = table.expires_ms()};
}

Refused decode_outcome(const fbs::Refused& table, Rules& rules) {
  const auto detail = text_of(table.detail());
  rules.that(table.kind() >= fbs::RefusalKind::id_reuse && table.kind() <= fbs::RefusalKind::maybe_late,
             "kind: a known one");
  rules.number(table.offset(), "offset: below 2^62");
  rules.that(detail.size() <= kDetailBytesMax, "detail: at most 4096 bytes");
  if (!rules.hold()) { return {}; }
  return {.kind = static_cast<RefusalKind>(table.kind()),
          .event = table.event(),
          .offset = Offset{table.offset()},
          .detail = std::string(detail),
          .names_no_event = table.names_no_event(),
          .reason = static_cast<values::Reason>(table.reason()),
          .partition = table.partition()};
}

TopicChanged decode_outcome(const fbs::TopicChanged& table, Rules& rules) {
  std::array<Setting, 4> settings;
  rules.that(table.what() >= fbs::TopicWhat::created && table.what() <= fbs::TopicWhat::removed, "what: a known one");
  rules.that(table.settings()->size() == settings.size(), "settings: four");
  rules.that(well_placed(table.settings()->Data(), kAlignment), "settings: aligned");
  rules.number(table.first_offset(), "first offset: below 2^62");
  rules.number(table.next_offset(), "next offset: below 2^62");
  rules.number(table.bytes(), "bytes: below 2^62");
  rules.number(table.last_time_ms(), "time: below 2^62");
  if (!rules.hold()) { return {}; }
  for (flatbuffers::uoffset_t i = 0; i < settings.size(); ++i) {
    const auto* setting = table.settings()->Get(i);
    settings[i] = {static_cast<Setting::Kind>(setting->kind()), setting->value()};
    const auto last_kind = i + 1 == settings.size() ? Setting::Kind::retained : Setting::Kind::value;
    rules.that(settings[i].kind >= Setting::Kind::unset && settings[i].kind <= last_kind, "setting: a known kind");
    rules.that((settings[i].kind == Setting::Kind::value) == (settings[i].value != 0),
               "setting: a value where it has one");
    rules.number(settings[i].value, "setting: below 2^62");
  }
  rules.that(table.flags() <= kSenderFlags, "flags: known ones");
  SettingSlots all;
  for (const auto& row : values::kSlottedSettings) {
    all[row.slot] = row.form() == SettingForm::whole ? settings.at(row.slot)
                                                     : setting_at(fields_of(table), row.fields.answer, row.form());
  }
  return {.what = static_cast<TopicWhat>(table.what()),
          .settings = TopicSettings::of(all),
          .first_offset = Offset{table.first_offset()},
          .next_offset = Offset{table.next_offset()},
          .bytes = table.bytes(),
          .last_time_ms = table.last_time_ms(),
          .senders = {.lines = table.lines_are_data() ? LineForm::data : LineForm::events,
                      .id_from = decode_sender_texts(table.id_from(), kIdPlacesMax, rules),
                      .keep = decode_sender_texts(table.keep(), kKeptNamesMax, rules),
                      .flags = table.flags()},
          .partitions = table.partitions(),
          .is_closed = table.closed(),
          .removed_count = table.removed_count(),
          .copy_count = table.copy_count()};
}

std::optional<HandedOut> decode_handed_out(const fbs::GroupChanged& table, Rules& rules) {
  if (table.parts() == nullptr) { return std::nullopt; }
  const GroupOrder order{.by = static_cast<OrderBy>(table.order()), .lanes = table.lanes()};
  const auto patterns = texts_of(table.patterns());
  const auto is_name = [](std::string_view text) { return text.size() <= kTopicBytesMax; };
  rules.that(order.by <= OrderBy::topic && order.lanes <= kLanesMax, "order: a known one");
  rules.that((order.by == OrderBy::none) == (order.lanes == 0), "lanes: of an order");
  rules.that(patterns.size() <= kGroupPatternsMax && std::ranges::all_of(patterns, is_name), "patterns: at most 16");
  rules.that(is_name(text_of(table.dead_letter())), "dead letters: a topic of at most 255 bytes");
  for (const auto number : {table.known_to(), table.known_as_of()}) { rules.number(number, "losses: below 2^62"); }
  if (!rules.hold()) { return std::nullopt; }
  return HandedOut{.parts = decode_parts(table.parts(), rules),
                   .patterns = {patterns.begin(), patterns.end()},
                   .dead_letter_topic = std::string(text_of(table.dead_letter())),
                   .order = order,
                   .known_losses = {.to = Position{table.known_to()}, .as_of = raft::Index{table.known_as_of()}}};
}

GroupChanged decode_outcome(const fbs::GroupChanged& table, Rules& rules) {
  rules.that(table.what() >= fbs::GroupWhat::created && table.what() <= fbs::GroupWhat::withdrawn, "what: a known one");
  rules.number(table.committed(), "committed: below 2^62");
  rules.number(table.generation(), "generation: below 2^62");
  rules.number(table.lease(), "lease: below 2^62");
  rules.number(table.expires_ms(), "expires: below 2^62");
  return {.what = static_cast<GroupWhat>(table.what()),
          .committed = Position{table.committed()},
          .generation = table.generation(),
          .lease = table.lease(),
          .expires_ms = table.expires_ms(),
          .deliveries = table.deliveries(),
          .handed_out = decode_handed_out(table, rules)};
}

TokenChanged decode_outcome(const fbs::TokenChanged& table, Rules& rules) {
  rules.that(table.what() >= fbs::TokenWhat::created && table.what() <= fbs::TokenWhat::changed, "what: a known one");
  return {.what = static_cast<TokenWhat>(table.what())};
}

KafkaChanged decode_outcome(const fbs::KafkaChanged& table, Rules& rules) {
  const auto result = static_cast<KafkaResult>(table.result());
  rules.that(result >= KafkaResult::done && result <= KafkaResult::has_members, "result: a known one");
  rules.number(table.number(), "number: below 2^62");
  return {.result = result, .number = table.number(), .epoch = table.epoch()};
}

}  // namespace

EncodedFrame encode_reply(const ForwardReply& reply) {
  FlatBufferBuilder builder;
  const Encoded outcome = std::visit(OutcomeEncoder{builder}, reply.outcome);
  builder.FinishSizePrefixed(fbs::CreateForwardReply(builder, reply.number, reply.boot_nonce, outcome.type,
                                                     outcome.offset, reply.applied.value),
                             kFrameIdentifier);
  return seal(FrameType::forward_reply, finished(builder), {});
}

std::expected<ForwardReply, Error> decode_reply(const Payload& payload) {
  const auto* table = verified_prefixed<fbs::ForwardReply>(payload.table(), kFrameIdentifier, kOutcomeLimits);
  if (table == nullptr) { return malformed("ForwardReply: not a FlatBuffer of this schema"); }
  Rules rules("ForwardReply");
  ForwardReply reply{table->number(), table->boot_nonce(), {}, raft::Index{table->applied()}};
  switch (table->outcome_type()) {
    case fbs::Outcome::Published:
      reply.outcome = decode_outcome(*table->outcome_as_Published(), rules);
      break;
    case fbs::Outcome::Claimed:
      reply.outcome = decode_outcome(*table->outcome_as_Claimed(), rules);
      break;
    case fbs::Outcome::Refused:
      reply.outcome = decode_outcome(*table->outcome_as_Refused(), rules);
      break;
    case fbs::Outcome::TopicChanged:
      reply.outcome = decode_outcome(*table->outcome_as_TopicChanged(), rules);
      break;
    case fbs::Outcome::GroupChanged:
      reply.outcome = decode_outcome(*table->outcome_as_GroupChanged(), rules);
      break;
    case fbs::Outcome::TokenChanged:
      reply.outcome = decode_outcome(*table->outcome_as_TokenChanged(), rules);
      break;
    case fbs::Outcome::KafkaChanged:
      reply.outcome = decode_outcome(*table->outcome_as_KafkaChanged(), rules);
      break;
    case fbs::Outcome::NONE:
    default:
      return std::unexpected(
          Error{Errc::unknown_type, "outcome " + std::to_string(static_cast<unsigned>(table->outcome_type()))});
  }
  if (!rules.hold()) { return rules.error(); }
  return reply;
}

}  // namespace weir::wire
