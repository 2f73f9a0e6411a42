#include "broker/core/history/packer/log_stretch.hpp"

#include <algorithm>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/history/shelf/open_pack.hpp"
#include "broker/core/history/shelf/pack_keys.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/saving/checkpoint_frames.hpp"
#include "storage/prefetch.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kStretchReadBytes = std::size_t{4} << 20U;
/// The least that the log takes for an entry or an id, besides the bodies.
constexpr std::uint64_t kLoggedBytesMin = 16;
/// Bodies are prefetched so many events ahead.
constexpr std::uint32_t kBodiesAhead = 4;
constexpr std::size_t kBodyLinesMax = 8;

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

/// Adds the rows of a PUBLISH or BATCH entry.
class EntryEvents {
 public:
  EntryEvents(const DecodedEntry& entry, const EntryEffect& effect, PackContent& content)
      : entry_(entry),
        events_(*entry.publish()),
        columns_(events_.columns()),
        effect_(effect),
        content_(content),
        places_(events_.event_count()) {}

  /// False: the entry does not fit its row.
  [[nodiscard]] bool add() {
    if (effect_.row && !add_events(*effect_.row)) { return false; }
    for (const DedupIndex::Id& id : effect_.ids) {
      const std::uint32_t number = id.place.ordinal;
      if (is_key(id)) {
        add_key(number);
      } else if (number < places_.size() && places_[number].position != Position{}) {
        add_id(number, id.hash);
      } else {
        return false;
      }
    }
    return true;
  }

 private:
  /// Encoded. Ordinals must rise from call to call.
  [[nodiscard]] std::string_view held_headers(std::uint32_t ordinal) {
    headers_.clear();
    for (; next_header_ < columns_.header_count() && columns_.header_event[next_header_] <= ordinal; ++next_header_) {
      if (columns_.header_event[next_header_] < ordinal) { continue; }
      storage::packs::append_header(headers_,
                                    {columns_.header_name.at(next_header_), columns_.header_value.at(next_header_)});
    }
    if (headers_ != held_headers_) { held_headers_ = content_.hold(headers_); }
    return held_headers_;
  }

  [[nodiscard]] std::string_view held(wire::Hash128 digest) {
    const auto bytes = digest_bytes(digest);
    return content_.hold(std::string_view(bytes.data(), bytes.size()));
  }

  /// A row knows topics by number and an entry by name. Both know where each topic's last event is.
  [[nodiscard]] bool add_events(const EntryRow& row) {
    std::vector<std::uint32_t> lasts(events_.topics().size());
    std::uint32_t stored = 0;
    auto skip = row.skipped.begin();
    for (std::uint32_t i = 0; i < columns_.event_count(); ++i) {
      if (skip != row.skipped.end() && *skip == i) {
        ++skip;
        continue;
      }
      lasts[columns_.topic.number(i)] = stored;
      places_[i].position = row.first_position + stored++;
    }
    std::vector<TopicPart> parts = row.topics;
    std::ranges::sort(parts, {}, &TopicPart::last);
    std::vector<std::uint32_t> counts(lasts.size());
    for (std::uint32_t i = 0; i < columns_.event_count(); ++i) {
      if (places_[i].position == Position{}) { continue; }
      const std::uint32_t topic = columns_.topic.number(i);
      const auto part = std::ranges::lower_bound(parts, lasts[topic], {}, &TopicPart::last);
      if (part == parts.end() || part->last != lasts[topic] || counts[topic] == part->count) { return false; }
      places_[i].offset = part->first_offset + counts[topic]++;
      add_event(i, part->first_offset);
    }
    return stored == row.stored_count;
  }

  void add_event(std::uint32_t ordinal, Offset entry_offset) {
    content_.add(storage::packs::Event{.topic = columns_.topic.at(ordinal),
                                       .offset = places_[ordinal].offset,
                                       .position = places_[ordinal].position,
                                       .time_ms = effect_.row->time_ms,
                                       .entry_offset = entry_offset,
                                       .source = columns_.source.at(ordinal),
                                       .id = columns_.id.at(ordinal),
                                       .key = columns_.key.at(ordinal),
                                       .content_type = columns_.content_type.at(ordinal),
                                       .headers = held_headers(ordinal),
                                       .body = columns_.body.at(ordinal)});
  }

  /// The key of a batch has the number of its request where an id has its ordinal.
  [[nodiscard]] bool is_key(const DedupIndex::Id& id) const {
    return entry_.command == raft::Command::batch && id.place.ordinal < events_.request_count() &&
           id.hash == hash_of_batch(events_.request(id.place.ordinal).request_id);
  }

  /// Nothing has read the bodies since the whole entry was verified, so they have left the processor's cache.
  [[nodiscard]] wire::Hash128 content_digest_of(std::uint32_t ordinal) {
    const std::string_view ahead = columns_.body.at(std::min(ordinal + kBodiesAhead, columns_.event_count() - 1));
    storage::prefetch_start(ahead.data(), ahead.size(), kBodyLinesMax);
    digested_.key = columns_.key.at(ordinal);
    digested_.content_type = columns_.content_type.at(ordinal);
    digested_.body = columns_.body.at(ordinal);
    return wire::normal_content_digest(digested_);
  }

  void add_id(std::uint32_t ordinal, storage::IdHash hash) {
    storage::packs::Id id{.topic = columns_.topic.at(ordinal),
                          .source = columns_.source.at(ordinal),
                          .id = columns_.id.at(ordinal),
                          .kind = storage::packs::IdKind::event,
                          .log_index = entry_.index,
                          .offset = places_[ordinal].offset,
                          .position = places_[ordinal].position,
                          .time_ms = effect_.row->time_ms,
                          .request_number = events_.number_of(events_.request_of(ordinal))};
    if (!content_.rules().keeps(id)) { return; }
    id.content_digest = held(content_digest_of(ordinal));
    content_.add_kept(id, key_of(hash));
  }

  void add_key(std::uint32_t number) {
    const wire::RequestView request = events_.request(number);
    BatchDigest digest(request.commits);
    wire::EventView event;
    for (std::uint32_t i = request.first_event; i < request.first_event + request.event_count; ++i) {
      events_.read_event(i, event);
      digest.add(event);
    }
    const std::uint64_t time_ms = effect_.row ? effect_.row->time_ms : entry_.time_ms();
    const BatchResults results =
        BatchResults::of(events_, request, std::span(places_).subspan(request.first_event, request.event_count),
                         time_ms, content_.rules().level_at(entry_.index));
    content_.add(storage::packs::Id{.id = request.request_id,
                                    .kind = storage::packs::IdKind::batch_key,
                                    .log_index = entry_.index,
                                    .time_ms = time_ms,
                                    .request_number = events_.number_of(number),
                                    .content_digest = held(digest.value()),
                                    .detail = content_.hold(encode(results))});
  }

  const DecodedEntry& entry_;
  const wire::PublishView& events_;
  const wire::PublishColumns& columns_;
  const EntryEffect& effect_;
  PackContent& content_;
  std::vector<BatchResults::Stored> places_;  ///< by ordinal
  wire::EventView digested_;
  std::uint32_t next_header_ = 0;
  std::string headers_;            ///< of the last event, encoded
  std::string_view held_headers_;  ///< the same; neighbours with equal headers share them
};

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

[[nodiscard]] std::expected<void, storage::Error> add_entry(const raft::Entry& entry, const EntryEffect& effect,
                                                            PackContent& content) {
  if (entry.command == raft::Command::hollow) {
    const bool has_events = effect.row && EntryEffect{.row = effect.row, .ids = {}}.may_retain(content.rules());
    if (has_events) { return std::unexpected(unexpectedly_hollow(entry.index)); }
    return {};
  }
  const auto decoded = decode_verified(entry);
  if (!decoded) { return std::unexpected(not_understood(decoded.error())); }
  bool fits = false;
  if (const auto* events = (*decoded)->publish()) {
    content.hold(events->bytes());
    fits = EntryEvents(**decoded, effect, content).add();
  } else if ((*decoded)->dedup() != nullptr) {
    fits = add_claims(**decoded, effect, content);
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
  return (entry.dedup() != nullptr ? entry.dedup()->claims.size() : 1) * kRowWeight;
}

}  // namespace

std::expected<std::uint64_t, storage::Error> add_stretch(const storage::LogStore& store, const PackRow& row,
                                                         PackContent& content) {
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
      if (auto added = add_entry(entry, effect.mapped(), content); !added) {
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
      weight += entry.data.size() + weight_of_rows(**decoded);
      last = entry.index;
      if (weight >= limits.weight) { return last; }
    }
  }
  return last;
}

}  // namespace weir::broker
