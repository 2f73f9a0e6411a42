#include "broker/core/history/packer/pack_content.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "broker/core/history/shelf/open_pack.hpp"
#include "broker/core/history/shelf/pack_keys.hpp"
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

[[nodiscard]] raft::Bytes joined(const std::vector<std::string>& parts) {
  std::size_t size = 0;
  for (const std::string& part : parts) { size += part.size(); }
  std::string bytes;
  bytes.reserve(size);
  for (const std::string& part : parts) { bytes += part; }
  return raft::Bytes::own(std::move(bytes));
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
  if (topic.events.empty()) {
    ++facts_.topics;
    keys_.push_back(key_of_topic(topic.name));
  }
  ++facts_.events;
  facts_.weight += weight_of(event);
  topic.events.push_back(arena_.copy_value(event));
}

void PackContent::add(const storage::packs::Id& id) {
  if (rules_.keeps(id)) { add_kept(id, key_of_id(id)); }
}

void PackContent::add_kept(const storage::packs::Id& id, storage::IdKey key) {
  using storage::packs::IdKind;
  topic_named(values::whole_topic(id.topic)).ids.push_back(arena_.copy_value(id));
  keys_.push_back(key);
  ++facts_.ids;
  if (id.kind == IdKind::event) { return; }
  ++facts_.other_ids;
  facts_.weight += kRowWeight + text_bytes(id);
  if (id.kind != IdKind::batch_key) {
    facts_.first_claim_ms = facts_.last_claim_ms == 0 ? id.time_ms : std::min(facts_.first_claim_ms, id.time_ms);
    facts_.last_claim_ms = std::max(facts_.last_claim_ms, id.time_ms);
  }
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
  const auto ids = open_ids(pack);
  if (!ids) { return std::unexpected(ids.error()); }
  for (std::size_t number = 0; number < ids->block_count(); ++number) {
    const auto block = ids->block(number);
    if (!block) { return failed_in(pack.file, block.error()); }
    const std::uint64_t before = facts_.ids;
    for (const storage::packs::Id& id : block->rows) { add(id); }
    if (facts_.ids > before) { hold(block->blocks.front()); }
  }
  return {};
}

// --- what becomes of it

bool PackContent::OfTopic::has(Offset offset) const {
  if (events.empty() || offset < events.front()->offset || offset > events.back()->offset) { return false; }
  const bool has_holes = events.back()->offset - events.front()->offset >= events.size();
  return !has_holes || std::ranges::binary_search(events, offset, {}, &storage::packs::Event::offset);
}

void PackContent::count_if_loose(const storage::packs::Id& id) {
  if (id.kind != storage::packs::IdKind::event || topic_named(id.topic).has(id.offset)) { return; }
  ++facts_.loose_ids;
  facts_.weight += kRowWeight + text_bytes(id);
}

/// The sort key of an id begins with its whole topic and a zero byte, which no name has. So ids are sorted topic by
/// topic.
PackContent::Written PackContent::write_rows(storage::packs::PackWriter& writer) {
  std::vector<OfTopic*> sorted;
  sorted.reserve(topics_.size());
  for (auto& [name, topic] : topics_) { sorted.push_back(&topic); }
  std::ranges::sort(sorted, {}, &OfTopic::name);
  for (const OfTopic* const topic : sorted) {
    if (auto written = write_scattered(writer, topic->events); !written) { return written; }
  }
  for (OfTopic* const topic : sorted) {
    if (auto written = write_ids(writer, topic->ids); !written) { return written; }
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
  std::vector<std::string> blocks;
  const auto append = [&blocks](std::string_view block) {
    blocks.emplace_back(block);
    return Written();
  };
  storage::packs::PackWriter writer(
      {.number = row.number, .first_index = row.first_index, .last_index = row.last_index}, append, zstd_level);
  if (auto written = write_rows(writer); !written) { return std::unexpected(std::move(written.error())); }
  const auto trailer = writer.finish();
  if (!trailer) { return std::unexpected(trailer.error()); }
  facts_.content_digest = trailer->content_digest();
  // The file takes the memory of the rows.
  last_topic_ = nullptr;
  topics_.clear();
  held_.clear();
  arena_ = Arena();
  return Encoded{.facts = facts_, .bytes = joined(blocks), .keys = std::move(keys_)};
}

}  // namespace weir::broker
