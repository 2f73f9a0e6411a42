#include "broker/core/history/packer/log_stretch.hpp"

#include <algorithm>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/history/packer/entry_events.hpp"
#include "broker/core/history/shelf/open_pack.hpp"
#include "broker/core/history/shelf/pack_keys.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/saving/checkpoint_frames.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kStretchReadBytes = std::size_t{4} << 20U;
/// The least that the log takes for an entry or an id, besides the bodies.
constexpr std::uint64_t kLoggedBytesMin = 16;

/// What apply made of one entry.
struct EntryEffect {
  std::optional<EntryRow> row;
  std::vector<DedupIndex::Id> ids;  ///< of events, claims or keys of batches

  /// False if the deltas alone show that nothing of it is retained. A batch that stored nothing has its key kept.
  [[nodiscard]] bool may_retain(const PackRules& rules) const {
    if (!row || (!row->skipped.empty() && !ids.empty())) { return true; }
    return std::ranges::any_of(row->topics, [this, &rules](const TopicPart& part) {
      const TopicRule rule = rules.rule(part.topic);
      if (!ids.empty() && rules.keys_may_outlast(part.topic)) { return true; }
      return part.first_offset + part.count > (ids.empty() ? rule.first_offset : rule.first_id_offset());
    });
  }
};
using EntryEffects = std::map<raft::Index, EntryEffect>;

[[nodiscard]] std::expected<EntryEffects, storage::Error> effects_in(const storage::LogStore& store,
                                                                     const PackRow& stretch) {
  EntryEffects effects;
  const auto is_inside = [&stretch](raft::Index index) {
    return index >= stretch.first_index && index <= stretch.last_index;
  };
  const DeltaRecords records{.row =
                                 [&](const EntryRow& row) {
                                   if (is_inside(row.log_index)) { effects[row.log_index].row = row; }
                                   return true;
                                 },
                             .ids =
                                 [&](std::span<const DedupIndex::Id> ids, DeltaWriter::Kind /*kind*/) {
                                   if (!is_inside(ids.front().place.log_index)) { return; }
                                   auto& known = effects[ids.front().place.log_index].ids;
                                   known.insert(known.end(), ids.begin(), ids.end());
                                 }};
  for (const raft::Index index : store.checkpoints()) {
    if (index < stretch.first_index) { continue; }
    const auto checkpoint = store.checkpoint(index);
    if (!checkpoint) { return std::unexpected(checkpoint.error()); }
    const auto deltas = deltas_of(*checkpoint);
    if (!deltas) { return std::unexpected(not_understood(deltas.error())); }
    for (const std::string_view delta : *deltas) {
      if (auto read = read_delta(delta, records); !read) { return std::unexpected(not_understood(read.error())); }
    }
    if (index >= stretch.last_index) { return effects; }
  }
  return std::unexpected(storage::Error{storage::Errc::gone, "no checkpoint covers the entries of the pack"});
}

/// Whether the rows account for every position of the stretch. A pack that lacked events would lose them for good.
[[nodiscard]] bool is_complete(const EntryEffects& effects, const PackRow& stretch) {
  Position reached = stretch.after;
  for (const auto& [index, effect] : effects) {
    if (!effect.row) { continue; }
    if (effect.row->first_position != reached.next()) { return false; }
    reached = reached + effect.row->stored_count;
  }
  return reached == stretch.last_position;
}

/// False: the entry does not fit what apply made of it.
[[nodiscard]] bool add_claims(const DecodedEntry& entry, const EntryEffect& effect, PackContent& content) {
  using storage::packs::IdKind;
  const wire::DedupEntry& claims = *entry.dedup();
  for (const DedupIndex::Id& id : effect.ids) {
    const std::uint32_t ordinal = id.place.ordinal;
    if (ordinal >= claims.claims.size()) { return false; }
    const wire::IdClaim& claim = claims.claims[ordinal];
    content.add(storage::packs::Id{.topic = content.hold(claim.topic),
                                   .source = content.hold(claim.source),
                                   .id = content.hold(claim.id),
                                   .kind = claim.action == wire::ClaimAction::release ? IdKind::release : IdKind::claim,
                                   .log_index = entry.index,
                                   .time_ms = claims.time_ms,
                                   .request_number = claims.numbers.empty() ? 0 : claims.numbers[ordinal],
                                   .detail = content.hold(claim.owner)});
  }
  return true;
}

/// The same for an entry that has the ids of replaced events in place of claims.
[[nodiscard]] bool add_replaced(const DecodedEntry& entry, const EntryEffect& effect, PackContent& content) {
  const wire::DedupEntry& dedup = *entry.dedup();
  for (const DedupIndex::Id& id : effect.ids) {
    if (id.place.ordinal >= dedup.replaced.size()) { return false; }
    const wire::ReplacedId& replaced = dedup.replaced[id.place.ordinal];
    const HashedName name = hashed_name(replaced.name, key_of(id.hash));
    const auto digest = digest_bytes(replaced.content);
    content.add(storage::packs::Id{.topic = content.hold(replaced.topic),
                                   .id = content.hold(std::string_view(name.data(), name.size())),
                                   .kind = storage::packs::IdKind::replaced,
                                   .log_index = entry.index,
                                   .time_ms = dedup.time_ms,
                                   .content_digest = content.hold(std::string_view(digest.data(), digest.size())),
                                   .detail = content.hold(std::to_string(replaced.due_ms))},
                IdForm::hashed);
  }
  return true;
}

[[nodiscard]] std::expected<void, storage::Error> add_entry(const raft::Entry& entry, const EntryEffect& effect,
                                                            Grouping grouping, PackContent& content) {
  if (entry.command == raft::Command::hollow) {
    const bool has_events = effect.row && EntryEffect{.row = effect.row, .ids = {}}.may_retain(content.rules());
    if (has_events) { return std::unexpected(unexpectedly_hollow(entry.index)); }
    return {};
  }
  const auto decoded = decode_verified(entry);
  if (!decoded) { return std::unexpected(not_understood(decoded.error())); }
  bool fits = false;
  if ((*decoded)->publish() != nullptr) {
    fits = add_entry_events(**decoded, effect.row ? &*effect.row : nullptr, effect.ids, grouping, content);
  } else if (const auto* dedup = (*decoded)->dedup()) {
    fits = dedup->replaced.empty() ? add_claims(**decoded, effect, content) : add_replaced(**decoded, effect, content);
  }
  if (fits) { return {}; }
  return std::unexpected(storage::Error{storage::Errc::damaged, "entry " + std::to_string(entry.index.value) +
                                                                    " does not fit what the checkpoints say of it"});
}

/// What the rows of an entry weigh in a pack besides its bytes.
[[nodiscard]] std::uint64_t weight_of_rows(const DecodedEntry& entry) {
  if (const auto* events = entry.publish()) {
    return (events->event_count() * kRowWeight) + events->columns().header_name_bytes();
  }
  const auto* dedup = entry.dedup();
  return (dedup != nullptr ? dedup->claims.size() + dedup->replaced.size() : 1) * kRowWeight;
}

}  // namespace

std::expected<std::uint64_t, storage::Error> add_stretch(const storage::LogStore& store, const PackRow& row,
                                                         Grouping grouping, PackContent& content) {
  auto effects = effects_in(store, row);
  if (!effects) { return std::unexpected(std::move(effects.error())); }
  if (!is_complete(*effects, row)) {
    return std::unexpected(
        storage::Error{storage::Errc::damaged, "the checkpoints lack events of pack " + std::to_string(row.number)});
  }
  std::uint64_t bytes = 0;
  for (const auto& [index, effect] : *effects) {
    bytes += kLoggedBytesMin * (1 + effect.ids.size());
    if (!effect.row) { continue; }
    for (const TopicPart& part : effect.row->topics) { bytes += part.bytes; }
  }
  std::erase_if(*effects, [&content](const auto& each) { return !each.second.may_retain(content.rules()); });
  while (!effects->empty()) {
    const raft::Index first = effects->begin()->first;
    const auto entries = store.read(first, effects->rbegin()->first, kStretchReadBytes);
    if (!entries || entries->empty()) { return std::unexpected(entries ? missing_entry(first) : entries.error()); }
    for (const raft::Entry& entry : *entries) {
      const auto effect = effects->extract(entry.index);
      if (effect.empty()) { continue; }
      if (auto added = add_entry(entry, effect.mapped(), grouping, content); !added) {
        return std::unexpected(std::move(added.error()));
      }
    }
  }
  return bytes;
}

std::expected<raft::Index, storage::Error> measure_cut(const storage::LogStore& store, const CutLimits& limits) {
  raft::Index last = limits.first.prev();
  std::uint64_t weight = 0;
  while (last < limits.last) {
    const auto entries = store.read(last.next(), limits.last, kStretchReadBytes);
    if (!entries || entries->empty()) {
      return std::unexpected(entries ? missing_entry(last.next()) : entries.error());
    }
    for (const raft::Entry& entry : *entries) {
      const auto decoded = decode_verified(entry);
      if (!decoded) { return std::unexpected(not_understood(decoded.error())); }
      if ((*decoded)->time_ms() >= limits.before_ms) { return last; }
      weight += (*decoded)->data_bytes + weight_of_rows(**decoded);
      last = entry.index;
      if (weight >= limits.weight) { return last; }
    }
  }
  return last;
}

}  // namespace weir::broker
