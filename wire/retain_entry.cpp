#include "wire/retain_entry.hpp"
#include "wire/entry_generated.h"
#include "wire/entry_limits.hpp"
#include "wire/flat.hpp"
#include "wire/level.hpp"
#include "wire/rules.hpp"

namespace weir::wire {

raft::Bytes encode(const RetainEntry& entry) {
  flatbuffers::FlatBufferBuilder builder;
  std::vector<flatbuffers::Offset<fbs::Floor>> floors;
  floors.reserve(entry.floors.size());
  for (const auto& floor : entry.floors) {
    floors.push_back(fbs::CreateFloor(builder, builder.CreateString(floor.topic), floor.first_offset.value,
                                      floor.from.value, floor.removed_to.value, floor.bytes));
  }
  const auto expired = entry.expired.empty() ? 0 : builder.CreateVector(entry.expired);
  const auto forgotten = entry.forgotten.empty() ? 0 : builder.CreateVector(entry.forgotten);
  const TimeNote note = entry.time_note.value_or(TimeNote{});
  const fbs::TimeNote time_note(note.leap_ms, note.doubt_ms, note.doubted_until_ms, note.lead_ms, note.settles);
  builder.Finish(fbs::CreateRetainEntry(builder, entry.time_ms, builder.CreateVector(floors), entry.claims_before.value,
                                        entry.claims_before_ms, expired, forgotten, entry.idle_as_of_ms,
                                        entry.ended_as_of_ms, entry.time_note ? &time_note : nullptr, note.is_ahead));
  return release(builder);
}

std::expected<RetainEntry, Error> decode_retain(const raft::Bytes& data) {
  if (data.size() > kMergedBytesMax) {
    return std::unexpected(Error{Errc::too_large, "RETAIN entry: " + std::to_string(data.size()) + " bytes"});
  }
  const auto bytes = aligned(data);
  const auto* table = verified<fbs::RetainEntry>(bytes.view(), VerifyLimits{.depth = 2, .tables = 1 + kFloorsMax});
  if (table == nullptr) { return malformed("RETAIN entry: not a FlatBuffer of this schema"); }
  Rules rules("RETAIN entry");
  rules.that(table->time_ms().has_value(), "time: present");
  rules.number(table->time_ms().value_or(0), "time: below 2^62");
  rules.number(table->claims_before(), "claims before: below 2^62");
  rules.number(table->claims_before_ms(), "claims before: below 2^62");
  rules.number(table->idle_as_of_ms(), "idle as of: below 2^62");
  rules.number(table->ended_as_of_ms(), "ended as of: below 2^62");
  RetainEntry entry;
  if (const auto* const note = table->time_note()) {
    rules.number(note->leap_ms() | note->doubt_ms() | note->doubted_until_ms() | note->lead_ms(),
                 "time note: below 2^62");
    entry.time_note = {.leap_ms = note->leap_ms(),
                       .doubt_ms = note->doubt_ms(),
                       .doubted_until_ms = note->doubted_until_ms(),
                       .lead_ms = note->lead_ms(),
                       .settles = note->settles(),
                       .is_ahead = table->is_ahead()};
  }
  entry.idle_as_of_ms = table->idle_as_of_ms();
  entry.ended_as_of_ms = table->ended_as_of_ms();
  entry.claims_before_ms = table->claims_before_ms();
  entry.time_ms = table->time_ms().value_or(0);
  entry.claims_before = raft::Index{table->claims_before()};
  const auto expired = elements(table->expired());
  const auto forgotten = elements(table->forgotten());
  rules.that(std::max(expired.size(), forgotten.size()) <= kFloorsMax, "topics: at most 1,024 of each kind");
  entry.expired.assign(expired.begin(), expired.end());
  entry.forgotten.assign(forgotten.begin(), forgotten.end());
  std::size_t bytes_copied = 0;
  for (const auto* floor : *table->floors()) {
    const auto topic = text_of(floor->topic());
    rules.that(!topic.empty() && topic.size() <= kTopicBytesMax, "topic: 1 to 255 bytes");
    rules.number(floor->first_offset(), "first offset: below 2^62");
    rules.number(floor->removed_to(), "removed to: below 2^62");
    rules.that(
        floor->removed_to() == 0 ? floor->from() == 0 && floor->bytes() == 0 : floor->from() < floor->first_offset(),
        "what goes: some events, or not given");
    bytes_copied += topic.size();
    rules.that(bytes_copied <= bytes.size(), "floors: no shared strings");
    if (!rules.hold()) { return rules.error(); }
    entry.floors.push_back({.topic = std::string(topic),
                            .first_offset = Offset{floor->first_offset()},
                            .from = Offset{floor->from()},
                            .removed_to = Position{floor->removed_to()},
                            .bytes = floor->bytes()});
  }
  if (!rules.hold()) { return rules.error(); }
  return entry;
}

}  // namespace weir::wire
