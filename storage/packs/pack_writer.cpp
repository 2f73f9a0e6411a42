#include "storage/packs/pack_writer.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "raft/check.hpp"
#include "values/checksum.hpp"
#include "values/little_endian.hpp"

namespace weir::storage::packs {
namespace {

/// Leaves room for what zstd adds to bytes that it cannot compress.
constexpr std::size_t kRawBytesMax = kBlockBytesMax - kBlockBytesMax / 64;

bool is_full_for(const ColumnWriter& block, std::size_t row_text_bytes, std::size_t block_bytes) {
  WEIR_CHECK(row_text_bytes <= kRawBytesMax - block_bytes, row_text_bytes);
  return block.row_count() > 0 && block.size_with(row_text_bytes) > block_bytes;
}

/// Ends a block of this section, and counts it.
RawBlock take_block(ColumnWriter& block, Section& section) {
  section.row_count += block.row_count();
  RawBlock raw = block.finish();
  section.digest = xxh3(raw.bytes, section.digest);
  return raw;
}

}  // namespace

PackWriter::PackWriter(PackName name, Append append, int zstd_level, PackVersion version)
    : name_(name), version_(version), append_(std::move(append)), compressor_(zstd_level) {}

PackWriter::Done PackWriter::add(const Event& event) {
  WEIR_CHECK(version_ == PackVersion::rows);
  check_order(event);
  if (is_full_for(event_block_, text_bytes(event), kEventBlockBytes)) {
    if (auto ended = end_event_block(); !ended) { return ended; }
  }
  const auto bound = timestamp_bound(event);
  if (!bound) { return std::unexpected(bound.error()); }
  Slice& last = slice_of(event.topic);
  last.add(event);
  last.timestamps_below = std::max(last.timestamps_below, *bound);
  write_row(event_block_, event);
  return {};
}

PackWriter::Done PackWriter::add(const EventSpan& span) {
  WEIR_CHECK(version_ == PackVersion::spans && span.count <= kSpanEventsMax, span.count);
  check_order({.topic = span.topic, .offset = span.offset, .position = span.position, .time_ms = span.time_ms});
  if (is_full_before(span)) {
    is_block_a_tail_ = continues_slice(span.topic);
    if (auto ended = end_event_block(); !ended) { return ended; }
  }
  const auto bound = timestamp_bound(span);
  if (!bound) { return std::unexpected(bound.error()); }
  Slice& last = slice_of(span.topic);
  last.add(span);
  last.timestamps_below = std::max(last.timestamps_below, *bound);
  if (!span.frame.empty()) { frames_.push_back(span.frame); }
  if (span.is_framed) { framed_bytes_ += span.body.total(span.count); }
  if (!span.content_digests.empty()) {
    event_ids_.note({.topic = span.topic, .log_index = span.log_index, .offset = span.offset, .time_ms = span.time_ms},
                    span.count);
  }
  write_rows(event_block_, event_ids_.block, span);
  return {};
}

PackWriter::Done PackWriter::add_loose(const Id& id) {
  WEIR_CHECK(version_ == PackVersion::spans && id.kind == IdKind::event);
  if (is_full_for(loose_ids_.block, text_bytes(id), kSortedBlockBytes)) {
    if (auto ended = end_id_block(loose_ids_); !ended) { return std::unexpected(std::move(ended.error())); }
  }
  loose_ids_.note(id, 1);
  write_row(loose_ids_.block, id);
  return {};
}

PackWriter::Done PackWriter::add(const Id& id) {
  if (auto ended = end_events(); !ended) { return ended; }
  if (auto added = add_sorted(ids_, id); !added) { return added; }
  return write_blocks(ids_);
}

std::expected<Trailer, Error> PackWriter::finish() {
  if (auto ended = end_events(); !ended) { return std::unexpected(std::move(ended.error())); }
  if (auto ended = end_section(ids_); !ended) { return std::unexpected(std::move(ended.error())); }
  Trailer trailer{.name = name_, .sections = {events_, directory_.section, ids_.section}, .version = version_};
  if (auto ended = version_ == PackVersion::spans ? end_id_sections(trailer) : Done(); !ended) {
    return std::unexpected(std::move(ended.error()));
  }
  std::string bytes = encode_trailer(trailer);
  little_endian::append(bytes, static_cast<std::uint32_t>(bytes.size()));
  if (auto appended = append_(bytes); !appended) { return std::unexpected(std::move(appended.error())); }
  return trailer;
}

// --- blocks

std::expected<BlockHandle, Error> PackWriter::append_block(std::string_view stored, std::uint64_t raw_size) {
  if (auto appended = append_(stored); !appended) { return std::unexpected(std::move(appended.error())); }
  const BlockHandle handle{
      .place = size_, .stored_size = stored.size(), .raw_size = raw_size, .checksum = xxh3(stored)};
  size_ = handle.end();
  return handle;
}

std::expected<BlockHandle, Error> PackWriter::compress_and_append(const RawBlock& raw) {
  const auto stored = compressor_.compress(raw);
  if (!stored) { return std::unexpected(stored.error()); }
  return append_block(*stored, raw.bytes.size());
}

// --- events

void PackWriter::check_order(const Event& next) const {
  WEIR_CHECK(!have_events_ended_);
  if (slices_.empty()) { return; }
  const auto& [topic, slice] = slices_.back();
  WEIR_CHECK(topic == next.topic ? slice.precedes(next) : topic < next.topic, topic, next.offset);
}

bool PackWriter::continues_slice(std::string_view topic) const {
  return !slices_.empty() && slices_.back().first == topic;
}

Slice& PackWriter::slice_of(std::string_view topic) {
  if (!continues_slice(topic)) { slices_.emplace_back(topic, Slice{.first_row = event_block_.row_count()}); }
  return slices_.back().second;
}

bool PackWriter::is_full_before(const EventSpan& span) const {
  if (span.is_framed && span.frame.empty()) { return false; }
  if (is_block_a_tail_ && !continues_slice(span.topic)) { return true; }
  const std::size_t id_bytes = event_ids_.block.size_with(0);
  return is_full_for(event_block_, text_bytes(span) + framed_bytes_ + id_bytes, kEventBlockBytes) ||
         id_bytes >= kEventIdBlockBytes;
}

std::expected<BlockHandle, Error> PackWriter::append_event_block() {
  if (frames_.empty()) { return compress_and_append(take_block(event_block_, events_)); }
  events_.row_count += event_block_.row_count();
  RawBlock raw = event_block_.finish();
  append_framed_column(raw, framed_bytes_);
  auto stored = compressor_.compress(raw);
  if (!stored) { return std::unexpected(std::move(stored.error())); }
  const std::size_t own_size = stored->size();
  std::size_t size = own_size;
  for (const std::string_view frame : frames_) { size += frame.size(); }
  stored->reserve(size);
  for (const std::string_view frame : std::exchange(frames_, {})) { *stored += frame; }
  events_.digest = xxh3(std::string_view(*stored).substr(own_size), xxh3(raw.bytes, events_.digest));
  return append_block(*stored, raw.bytes.size() + std::exchange(framed_bytes_, 0));
}

PackWriter::Done PackWriter::end_event_block() {
  if (event_block_.row_count() == 0) { return {}; }
  const auto handle = append_event_block();
  if (!handle) { return std::unexpected(handle.error()); }
  const auto id_handle = end_id_block(event_ids_);
  if (!id_handle) { return std::unexpected(id_handle.error()); }
  for (auto& [topic, slice] : slices_) {
    slice.topic = topic;
    slice.block = *handle;
    slice.id_block = *id_handle;
    if (auto added = add_sorted(directory_, slice); !added) { return added; }
  }
  slices_.clear();
  return {};
}

PackWriter::Done PackWriter::end_events() {
  if (std::exchange(have_events_ended_, true)) { return {}; }
  if (auto ended = end_event_block(); !ended) { return ended; }
  events_.end = size_;
  directory_.section.begin = size_;
  if (auto ended = end_section(directory_); !ended) { return ended; }
  ids_.section.begin = size_;
  return {};
}

// --- ids of events

void PackWriter::IdSection::note(const Id& first, std::uint64_t count) {
  const bool is_same_topic = !slices.empty() && slices.back().first == first.topic;
  WEIR_CHECK(
      slices.empty() || (is_same_topic ? slices.back().second.precedes(first) : slices.back().first < first.topic),
      first.topic, first.offset);
  if (!is_same_topic || placed == slices.size()) {
    slices.emplace_back(first.topic,
                        IdSlice{.is_loose = section.kind == SectionKind::loose_ids, .first_row = block.row_count()});
  }
  slices.back().second.add(first, count);
}

std::expected<BlockHandle, Error> PackWriter::end_id_block(IdSection& ids) {
  if (ids.block.row_count() == 0) { return BlockHandle{}; }
  const RawBlock raw = take_block(ids.block, ids.section);
  auto stored = compressor_.compress(raw, Matches::rare);
  if (!stored) { return std::unexpected(std::move(stored.error())); }
  const BlockHandle handle{
      .place = ids.section.end, .stored_size = stored->size(), .raw_size = raw.bytes.size(), .checksum = xxh3(*stored)};
  ids.section.end = handle.end();
  ids.unwritten.push_back(*std::move(stored));
  for (; ids.placed < ids.slices.size(); ++ids.placed) { ids.slices[ids.placed].second.block = handle; }
  return handle;
}

PackWriter::Done PackWriter::end_id_sections(Trailer& trailer) {
  std::vector<IdSlice> slices;
  for (IdSection* const ids : {&event_ids_, &loose_ids_}) {
    if (auto ended = end_id_block(*ids); !ended) { return std::unexpected(std::move(ended.error())); }
    for (const std::string& stored : std::exchange(ids->unwritten, {})) {
      if (auto appended = append_(stored); !appended) { return appended; }
    }
    ids->section.begin = size_;
    size_ += ids->section.end;
    ids->section.end = size_;
    trailer.sections.push_back(ids->section);
    const auto earlier = std::ssize(slices);
    for (auto& [topic, slice] : ids->slices) {
      slice.topic = topic;
      slices.push_back(slice);
    }
    std::ranges::inplace_merge(slices, slices.begin() + earlier, {}, &IdSlice::topic);
  }
  SortedSection directory{.section = {.kind = SectionKind::id_directory, .begin = size_}};
  for (const IdSlice& slice : slices) {
    if (auto added = add_sorted(directory, slice); !added) { return added; }
  }
  if (auto ended = end_section(directory); !ended) { return ended; }
  trailer.sections.push_back(directory.section);
  return {};
}

// --- sorted sections

template <class Row>
PackWriter::Done PackWriter::add_sorted(SortedSection& sorted, const Row& row) {
  write_sort_key(key_, row);
  WEIR_CHECK(sorted.last_key <= key_, sorted.last_key, key_);
  if (is_full_for(sorted.block, text_bytes(row), kSortedBlockBytes)) {
    if (auto ended = end_block(sorted); !ended) { return ended; }
  }
  write_row(sorted.block, row);
  sorted.last_key.swap(key_);
  return {};
}

PackWriter::Done PackWriter::end_block(SortedSection& sorted) {
  if (sorted.block.row_count() == 0) { return {}; }
  const RawBlock raw = take_block(sorted.block, sorted.section);
  auto stored = compressor_.compress(raw);
  if (!stored) { return std::unexpected(std::move(stored.error())); }
  stored->shrink_to_fit();
  sorted.unwritten.push_back({.last_key = sorted.last_key, .stored = *std::move(stored), .raw_size = raw.bytes.size()});
  return {};
}

PackWriter::Done PackWriter::write_blocks(SortedSection& sorted) {
  for (const SortedSection::Block& block : std::exchange(sorted.unwritten, {})) {
    if (sorted.index.row_count() == kRowsMax<IndexRow> ||
        sorted.index.size_with(block.last_key.size()) > kRawBytesMax) {
      return std::unexpected(Error{Errc::setup, "a pack has more blocks than its index can list; make smaller packs"});
    }
    const auto handle = append_block(block.stored, block.raw_size);
    if (!handle) { return std::unexpected(handle.error()); }
    write_row(sorted.index, IndexRow{.last_key = block.last_key, .block = *handle});
  }
  return {};
}

PackWriter::Done PackWriter::end_section(SortedSection& sorted) {
  if (auto ended = end_block(sorted); !ended) { return ended; }
  if (auto written = write_blocks(sorted); !written) { return written; }
  const auto index = compress_and_append(sorted.index.finish());
  if (!index) { return std::unexpected(index.error()); }
  sorted.section.index = *index;
  sorted.section.end = size_;
  return {};
}

}  // namespace weir::storage::packs
