#include "storage/packs/pack_writer.hpp"

#include <algorithm>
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

PackWriter::PackWriter(PackName name, Append append, int zstd_level)
    : name_(name), append_(std::move(append)), compressor_(zstd_level) {}

PackWriter::Done PackWriter::add(const Event& event) {
  WEIR_CHECK(!have_events_ended_);
  const bool is_same_topic = !slices_.empty() && slices_.back().first == event.topic;
  if (!slices_.empty()) {
    const auto& [topic, slice] = slices_.back();
    WEIR_CHECK(is_same_topic ? slice.precedes(event) : topic < event.topic, topic, event.offset);
  }
  if (is_full_for(event_block_, text_bytes(event), kEventBlockBytes)) {
    if (auto ended = end_event_block(); !ended) { return ended; }
  }
  if (slices_.empty() || !is_same_topic) {
    slices_.emplace_back(event.topic, Slice{.first_row = event_block_.row_count()});
  }
  const auto bound = timestamp_bound(event);
  if (!bound) { return std::unexpected(bound.error()); }
  Slice& last = slices_.back().second;
  last.add(event);
  last.timestamps_below = std::max(last.timestamps_below, *bound);
  write_row(event_block_, event);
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
  Trailer trailer{.name = name_, .sections = {events_, directory_.section, ids_.section}};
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

PackWriter::Done PackWriter::end_event_block() {
  if (event_block_.row_count() == 0) { return {}; }
  const auto handle = compress_and_append(take_block(event_block_, events_));
  if (!handle) { return std::unexpected(handle.error()); }
  for (auto& [topic, slice] : slices_) {
    slice.topic = topic;
    slice.block = *handle;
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
