// The data of a PACK entry.
#include <algorithm>

#include "wire/entry_generated.h"
#include "wire/entry_limits.hpp"
#include "wire/flat.hpp"
#include "wire/pack_entry.hpp"
#include "wire/publish_entry.hpp"
#include "wire/rules.hpp"

namespace weir::wire {
namespace {

Compaction decode_compaction(const fbs::PackEntry& table, Rules& rules) {
  const auto* const words = table.compacted();
  const auto* const positions = table.tombstone_position();
  const auto topics = texts_of(table.tombstone_topic());
  rules.that(words == nullptr || well_placed(words->Data(), kAlignment), "compacted: aligned");
  rules.that(positions == nullptr || well_placed(positions->Data(), kAlignment), "tombstones: aligned");
  rules.that(topics.size() == (positions == nullptr ? 0 : positions->size()), "tombstones: a position for each topic");
  rules.that(topics.size() <= kLostTombstonesMax, "tombstones: at most 4,096");
  rules.number(table.cleaned_to(), "cleaned to: below 2^62");
  if (!rules.hold()) { return {}; }
  std::vector<PositionSet::Word> all;
  for (flatbuffers::uoffset_t i = 0; words != nullptr && i < words->size(); ++i) {
    all.push_back({.number = words->Get(i)->number(), .bits = words->Get(i)->bits()});
  }
  auto events = PositionSet::of_words(std::move(all));
  rules.that(events.has_value(), "compacted: rising words that are not 0");
  Compaction compaction{.events = std::move(events).value_or(PositionSet()),
                        .cleaned_to = Position{table.cleaned_to()}};
  for (flatbuffers::uoffset_t i = 0; i < topics.size() && rules.hold(); ++i) {
    const Position position{positions->Get(i)};
    rules.that(!topics[i].empty() && topics[i].size() <= kTopicBytesMax, "topic: 1 to 255 bytes");
    rules.that(compaction.events.contains(position), "tombstones: among the compacted events");
    compaction.tombstones.push_back({.topic = std::string(topics[i]), .position = position});
  }
  return compaction;
}

PackCopy decode_copy(const fbs::PackEntry& table, Rules& rules) {
  const auto* const bytes = table.copy();
  rules.that((bytes != nullptr) == (table.action() == fbs::PackAction::store), "copy: of a store");
  if (bytes == nullptr) { return {}; }
  auto copy = decode_pack_copy(raft::Bytes::own(std::string(bytes->begin(), bytes->end())));
  rules.that(copy && copy->body_bytes < copy->bytes, "copy: a valid one");
  return std::move(copy).value_or(PackCopy{});
}

std::vector<Recount> decode_recounts(const fbs::PackEntry& table, Rules& rules) {
  constexpr auto kLimit = static_cast<std::int64_t>(kNumberLimit);
  const auto* const rows = table.recounts();
  rules.that((rows != nullptr) == (table.action() == fbs::PackAction::recount), "recounts: of a recount");
  if (rows == nullptr) { return {}; }
  rules.that(rows->size() > 0 && rows->size() <= kRecountsMax && well_placed(rows->Data(), kAlignment),
             "recounts: 1 to 1,024, aligned");
  std::vector<Recount> recounts;
  for (flatbuffers::uoffset_t i = 0; i < rows->size() && rules.hold(); ++i) {
    const fbs::Recount& row = *rows->Get(i);
    rules.number(row.from(), "from: below 2^62");
    rules.that(row.correction() > -kLimit && row.correction() < kLimit, "correction: between -2^62 and 2^62");
    recounts.push_back({.topic = row.topic(), .from = Offset{row.from()}, .correction = row.correction()});
  }
  return recounts;
}

}  // namespace

raft::Bytes encode(const PackCopy& copy) {
  flatbuffers::FlatBufferBuilder builder;
  const auto key = builder.CreateString(copy.key);
  const auto facts = builder.CreateVector(copy.facts.data(), copy.facts.size());
  builder.Finish(fbs::CreatePackCopy(builder, copy.pack, key, copy.begun.value, copy.bytes, copy.body_bytes,
                                     copy.rest_checksum, facts));
  return release(builder);
}

std::expected<PackCopy, Error> decode_pack_copy(const raft::Bytes& data) {
  const auto bytes = aligned(data);
  const auto* table = verified<fbs::PackCopy>(bytes.view(), VerifyLimits{.depth = 1, .tables = 1});
  if (table == nullptr) { return malformed("PackCopy: not a FlatBuffer of this schema"); }
  Rules rules("PackCopy");
  const auto key = text_of(table->key());
  rules.that(table->pack() != 0 && !key.empty(), "pack and key: present");
  rules.visible(key, kObjectKeyBytesMax, "key: at most 255 visible bytes");
  for (const std::uint64_t each : {table->pack(), table->begun(), table->bytes()}) {
    rules.number(each, "numbers: below 2^62");
  }
  rules.that(table->body_bytes() <= table->bytes(), "body bytes: at most all bytes");
  rules.that(table->facts()->size() == kPackFactCount && well_placed(table->facts()->Data(), kAlignment), "facts: 9");
  if (!rules.hold()) { return rules.error(); }
  PackCopy copy{.pack = table->pack(),
                .key = std::string(key),
                .begun = raft::Index{table->begun()},
                .bytes = table->bytes(),
                .body_bytes = table->body_bytes(),
                .rest_checksum = table->rest_checksum()};
  std::copy(table->facts()->begin(), table->facts()->end(), copy.facts.begin());
  return copy;
}

raft::Bytes encode(const PackEntry& entry) {
  flatbuffers::FlatBufferBuilder builder;
  const raft::Bytes nested = entry.action == PackAction::store ? encode(entry.copy) : raft::Bytes();
  const std::vector<std::uint8_t> nested_bytes(nested.view().begin(), nested.view().end());
  const auto copy = nested_bytes.empty() ? 0 : builder.CreateVector(nested_bytes);
  std::vector<fbs::PositionWord> words;
  for (const auto& word : entry.compaction.events.words()) { words.emplace_back(word.number, word.bits); }
  std::vector<std::string> topics;
  std::vector<std::uint64_t> positions;
  for (const LostTombstone& lost : entry.compaction.tombstones) {
    topics.push_back(lost.topic);
    positions.push_back(lost.position.value);
  }
  const auto compacted = words.empty() ? 0 : builder.CreateVectorOfStructs(words);
  const auto tombstone_topic = topics.empty() ? 0 : builder.CreateVectorOfStrings(topics);
  const auto tombstone_position = positions.empty() ? 0 : builder.CreateVector(positions);
  std::vector<fbs::Recount> rows;
  rows.reserve(entry.recounts.size());
  for (const Recount& each : entry.recounts) { rows.emplace_back(each.correction, each.from.value, each.topic); }
  const auto recounts = rows.empty() ? 0 : builder.CreateVectorOfStructs(rows);
  builder.Finish(fbs::CreatePackEntry(builder, entry.time_ms, static_cast<fbs::PackAction>(entry.action),
                                      entry.first.value, entry.last.value, compacted, tombstone_topic,
                                      tombstone_position, entry.compaction.cleaned_to.value, copy, recounts,
                                      entry.later_removals_ms));
  return release(builder);
}

std::expected<PackEntry, Error> decode_pack(const raft::Bytes& data) {
  if (data.size() > kEntryBytesMax) {
    return std::unexpected(Error{Errc::too_large, "PACK entry: " + std::to_string(data.size()) + " bytes"});
  }
  const auto bytes = aligned(data);
  const auto* table = verified<fbs::PackEntry>(bytes.view(), VerifyLimits{.depth = 1, .tables = 1});
  if (table == nullptr) { return malformed("PACK entry: not a FlatBuffer of this schema"); }
  Rules rules("PACK entry");
  PackEntry entry{.time_ms = table->time_ms().value_or(0),
                  .action = static_cast<PackAction>(table->action()),
                  .first = raft::Index{table->first()},
                  .last = raft::Index{table->last()},
                  .compaction = decode_compaction(*table, rules),
                  .copy = decode_copy(*table, rules),
                  .recounts = decode_recounts(*table, rules),
                  .later_removals_ms = table->later_removals_ms()};
  const bool names_packs =
      entry.action == PackAction::merge || entry.action == PackAction::drop || entry.action == PackAction::store;
  rules.that(table->time_ms().has_value(), "time: present");
  rules.number(entry.time_ms, "time: below 2^62");
  rules.number(entry.last.value, "last: below 2^62");
  rules.that(entry.action >= PackAction::cut && entry.action <= PackAction::recount, "action: a known one");
  rules.that(names_packs == (entry.first != raft::Index{}), "first: of a merge, a drop or a store");
  rules.that(entry.action == PackAction::archive || (entry.action == PackAction::mark) == (entry.last == raft::Index{}),
             "last: of all but a mark");
  rules.that(entry.first <= entry.last, "first: at most last");
  rules.that(entry.action == PackAction::merge || entry.compaction == Compaction{}, "compaction: of a merge");
  rules.that(entry.action == PackAction::erase || entry.later_removals_ms == 0, "later removals: of an erasure");
  if (!rules.hold()) { return rules.error(); }
  return entry;
}

}  // namespace weir::wire
