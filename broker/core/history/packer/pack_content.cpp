#include "broker/core/history/packer/pack_content.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "broker/core/history/shelf/open_pack.hpp"
#include "raft/check.hpp"
#include "storage/packs/id_order.hpp"
#include "storage/prefetch.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// The texts of a row are prefetched this many rows ahead, and the row itself twice as far.
constexpr std::size_t kRowsAhead = 8;
constexpr std::size_t kLinesMax = 4;

void prefetch_texts(const storage::packs::Event& event) {
  storage::prefetch_line(event.id.data());
  storage::prefetch_start(event.body.data(), event.body.size(), kLinesMax);
}

void prefetch_texts(const storage::packs::Id& id) {
  storage::prefetch_line(id.id.data());
  storage::prefetch_line(id.content_digest.data());
}

/// Sorted rows lie scattered over far more memory than the processor's cache holds.
template <class Row>
void prefetch_after(const std::vector<const Row*>& rows, std::size_t number) {
  if (number + (2 * kRowsAhead) >= rows.size()) { return; }
  storage::prefetch_start(rows[number + (2 * kRowsAhead)], sizeof(Row) + storage::kCacheLineBytes - 1, kLinesMax);
  prefetch_texts(*rows[number + kRowsAhead]);
}

template <class Row>
[[nodiscard]] storage::packs::PackWriter::Done write_scattered(storage::packs::PackWriter& writer,
                                                               const std::vector<const Row*>& rows) {
  for (std::size_t i = 0; i < rows.size(); ++i) {
    prefetch_after(rows, i);
    if (auto added = writer.add(*rows[i]); !added) { return added; }
  }
  return {};
}

}  // namespace

// --- collecting

PackContent::OfTopic& PackContent::topic_named(std::string_view name) {
  if (last_topic_ != nullptr && last_topic_->name == name) { return *last_topic_; }
  auto found = topics_.find(name);
  if (found == topics_.end()) {
    const std::string_view own = hold(name);
    const TopicRule& rule = rules_.rule(name);
    found = topics_
                .emplace(own,
                         OfTopic{.name = own, .first_retained = rule.first_offset, .created_after = rule.created_after})
                .first;
  }
  last_topic_ = &found->second;
  return *last_topic_;
}

void PackContent::add(const storage::packs::Event& event) {
  OfTopic& topic = topic_named(event.topic);
  if (event.offset < topic.first_retained || event.position <= topic.created_after ||
      rules_.compacted().contains(event.position)) {
    return;
  }
  ++facts_.events;
  facts_.weight += weight_of(event);
  topic.events.push_back(arena_.copy_value(event));
}

Offset PackContent::first_retained(std::string_view topic, Position position) {
  const OfTopic& known = topic_named(topic);
  return position <= known.created_after ? Offset{kNumberLimit} : known.first_retained;
}

void PackContent::add_kept(std::string_view topic, const LoggedSpan& span, std::span<const storage::IdKey> keys) {
  std::vector<LoggedSpan>& spans = topic_named(topic).spans;
  spans.push_back(span);
  // The processor does not foresee where each of a hundred topics grows.
  if (spans.size() < spans.capacity()) { storage::prefetch_start(&spans.back() + 1, 2 * sizeof span, kLinesMax); }
  facts_.events += span.count;
  facts_.ids += keys.size();
  const storage::IdPlace place = place_in_pack({.topic = topic, .log_index = span.entry->index});
  for (const storage::IdKey key : keys) { keys_.push_back({.key = key, .place = place}); }
}

void PackContent::add(const storage::packs::Id& id, IdForm form) {
  if (rules_.keeps(id)) { add_kept(id, key_of_id(id, form), form); }
}

void PackContent::add_kept(const storage::packs::Id& id, storage::IdKey key, IdForm form) {
  using storage::packs::IdKind;
  const bool has_spans = version_ == storage::packs::PackVersion::spans;
  WEIR_CHECK(has_spans || form == IdForm::text);
  keys_.push_back({.key = key, .place = place_in_pack(id)});
  ++facts_.ids;
  if (has_spans && id.kind == IdKind::event) { return add_event_id(id, key, form); }
  const storage::packs::Id* const row = has_spans ? hashed_copy(id, key, form) : arena_.copy_value(id);
  topic_named(values::whole_topic(id.topic)).ids.push_back(row);
  if (id.kind == IdKind::event) { return; }
  ++facts_.other_ids;
  facts_.weight += kRowWeight + text_bytes(*row);
  if (id.kind == IdKind::claim || id.kind == IdKind::release) {
    facts_.first_claim_ms = facts_.last_claim_ms == 0 ? id.time_ms : std::min(facts_.first_claim_ms, id.time_ms);
    facts_.last_claim_ms = std::max(facts_.last_claim_ms, id.time_ms);
  }
}

void PackContent::add_event_id(const storage::packs::Id& id, storage::IdKey key, IdForm form) {
  OfTopic& topic = topic_named(id.topic);
  if (const std::size_t event = topic.event_of(id); event < topic.events.size()) {
    WEIR_CHECK(!id.content_digest.empty(), id.topic, id.offset);
    topic.event_ids.resize(std::max(topic.event_ids.size(), event + 1));
    topic.event_ids[event] = arena_.copy_value(id);
    return;
  }
  topic.loose_ids.push_back(hashed_copy(id, key, form));
  ++facts_.loose_ids;
  facts_.weight += kRowWeight + text_bytes(*topic.loose_ids.back());
}

const storage::packs::Id* PackContent::hashed_copy(storage::packs::Id id, storage::IdKey key, IdForm form) {
  if (form == IdForm::text) {
    const HashedName name = hashed_name(storage::packs::id_digest(id.topic, id.source, id.id), key);
    id.source = {};
    id.id = hold(std::string_view(name.data(), name.size()));
  }
  return arena_.copy_value(id);
}

storage::packs::Event PackContent::held_copy(storage::packs::Event event) {
  event.topic = topic_named(event.topic).name;
  for (std::string_view* const text :
       {&event.source, &event.id, &event.key, &event.content_type, &event.headers, &event.body}) {
    *text = hold(*text);
  }
  return event;
}

/// Holds only the blocks of which something stays. Compaction leaves a little of each, so then it holds copies.
PackResult<void> PackContent::add_pack(const BuiltPack& pack) {
  auto open = OpenPack::open(pack);
  if (!open) { return std::unexpected(std::move(open.error())); }
  auto slices = open->all_slices();
  if (!slices) { return std::unexpected(slices.error()); }
  std::erase_if(slices->rows,
                [this](const OpenPack::Slice& slice) { return slice.last_offset < rules_.first_offset(slice); });
  if (auto needed = open->need(slices->rows); !needed) { return needed; }
  std::optional<storage::packs::BlockHandle> held;
  for (const OpenPack::Slice& slice : slices->rows) {
    const auto events = open->events(slice);
    if (!events) { return std::unexpected(events.error()); }
    const wire::PositionSet& compacted = rules_.compacted();
    if (compacted.empty() && std::exchange(held, slice.block) != slice.block) { hold(open->block()); }
    for (const OpenPack::Event& event : *events) {
      if (!compacted.contains(event.position)) { add(compacted.empty() ? event : held_copy(event)); }
    }
  }
  const auto reader = open_built(pack);
  if (!reader) { return std::unexpected(reader.error()); }
  auto added = each_packed_id(*reader, [this](const storage::packs::Rows<storage::packs::Id>& block, IdForm form) {
    const std::uint64_t before = facts_.ids;
    for (const storage::packs::Id& id : block.rows) { add(id, form); }
    if (facts_.ids > before) { hold(block.blocks.front()); }
  });
  if (!added) { return failed_in(pack.file, std::move(added.error())); }
  return {};
}

// --- what becomes of it

std::size_t PackContent::OfTopic::event_of(const storage::packs::Id& id) const {
  if (events.empty() || id.offset < events.front()->offset || id.offset > events.back()->offset) {
    return events.size();
  }
  // Ids mostly belong to the last events, and those mostly have no holes between them.
  const std::uint64_t later = events.back()->offset - id.offset;
  if (later < events.size() && events[events.size() - 1 - later]->offset == id.offset) {
    return events.size() - 1 - later;
  }
  const auto found = std::ranges::lower_bound(events, id.offset, {}, &storage::packs::Event::offset);
  return (*found)->offset == id.offset ? static_cast<std::size_t>(found - events.begin()) : events.size();
}

void PackContent::count_if_loose(const storage::packs::Id& id) {
  if (id.kind != storage::packs::IdKind::event) { return; }
  if (const OfTopic& topic = topic_named(id.topic); topic.event_of(id) < topic.events.size()) { return; }
  ++facts_.loose_ids;
  facts_.weight += kRowWeight + text_bytes(id);
}

/// The sort key of an id begins with its whole topic and a zero byte, which no name has. So ids are sorted topic by
/// topic.
PackContent::Written PackContent::write_rows(storage::packs::PackWriter& writer, raft::Index last_index) {
  std::vector<OfTopic*> sorted;
  sorted.reserve(topics_.size());
  for (auto& [name, topic] : topics_) { sorted.push_back(&topic); }
  std::ranges::sort(sorted, {}, &OfTopic::name);
  const bool has_spans = version_ == storage::packs::PackVersion::spans;
  for (OfTopic* const topic : sorted) {
    auto written = has_spans ? write_spans(writer, *topic) : write_scattered(writer, topic->events);
    if (!written) { return written; }
    if (topic->events.empty() && topic->spans.empty()) { continue; }
    ++facts_.topics;
    keys_.push_back({.key = key_of_topic(topic->name), .place = {.log_index = last_index, .ordinal = kAnywhere}});
  }
  for (OfTopic* const topic : sorted) {
    if (auto written = write_ids(writer, topic->ids); !written) { return written; }
  }
  return {};
}

PackContent::Written PackContent::write_spans(storage::packs::PackWriter& writer, OfTopic& topic) {
  topic.event_ids.resize(topic.events.size());
  for (std::size_t i = 0; i < topic.events.size(); ++i) {
    prefetch_after(topic.events, i);
    if (auto added = writer.add(span_of(*topic.events[i], topic.event_ids[i])); !added) { return added; }
  }
  for (std::size_t i = 0; i < topic.spans.size(); ++i) {
    if (i + (2 * kRowsAhead) < topic.spans.size()) { prefetch_bounds(topic.spans[i + (2 * kRowsAhead)]); }
    if (i + kRowsAhead < topic.spans.size()) { prefetch_span(topic.spans[i + kRowsAhead]); }
    const storage::packs::EventSpan span = span_columns_.of(topic.name, topic.spans[i]);
    facts_.weight += (span.count * kRowWeight) + text_bytes(span);
    if (auto added = writer.add(span); !added) { return added; }
  }
  if (!std::ranges::is_sorted(topic.loose_ids, {}, &storage::packs::Id::offset)) {
    std::ranges::sort(topic.loose_ids, {}, &storage::packs::Id::offset);
  }
  for (const storage::packs::Id* const id : topic.loose_ids) {
    if (auto added = writer.add_loose(*id); !added) { return added; }
  }
  return {};
}

/// The first pass brings the rows into the processor's cache, unless the topic has much of the pack.
PackContent::Written PackContent::write_ids(storage::packs::PackWriter& writer,
                                            std::vector<const storage::packs::Id*>& ids) {
  for (std::size_t i = 0; i < ids.size(); ++i) {
    prefetch_after(ids, i);
    count_if_loose(*ids[i]);
  }
  if (ids.size() > 1) { storage::packs::sort_ids(ids); }
  return write_scattered(writer, ids);
}

std::expected<PackContent::Encoded, storage::Error> PackContent::encode(const PackRow& row, int zstd_level) {
  storage::packs::PackBytes bytes;
  const auto append = [&bytes](std::string_view block) {
    bytes.append(raft::Bytes::copy_of(block));
    return Written();
  };
  storage::packs::PackWriter writer(
      {.number = row.number, .first_index = row.first_index, .last_index = row.last_index}, append, zstd_level,
      version_);
  if (auto written = write_rows(writer, row.last_index); !written) {
    return std::unexpected(std::move(written.error()));
  }
  const auto trailer = writer.finish();
  if (!trailer) { return std::unexpected(trailer.error()); }
  facts_.content_digest = trailer->content_digest();
  return Encoded{.facts = facts_, .bytes = std::move(bytes), .keys = std::move(keys_)};
}

}  // namespace weir::broker
