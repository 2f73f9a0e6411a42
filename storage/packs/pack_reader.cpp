#include "storage/packs/pack_reader.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <string>

#include "raft/check.hpp"
#include "storage/row_format.hpp"

namespace weir::storage::packs {
namespace {

std::expected<std::string, Error> read_stored(const ReadAt& read_at, const Section& section,
                                              const BlockHandle& handle) {
  const bool is_inside = handle.place >= section.begin && handle.place <= section.end &&
                         handle.stored_size <= std::min(section.end - handle.place, kBlockBytesMax);
  if (!is_inside) { return damaged("a block lies outside of its section"); }
  std::string stored(handle.stored_size, '\0');
  if (auto read = read_at(handle.place, stored); !read) { return std::unexpected(std::move(read.error())); }
  return stored;
}

std::expected<raft::Bytes, Error> read_raw(const ReadAt& read_at, const Section& section, const BlockHandle& handle) {
  auto stored = read_stored(read_at, section, handle);
  if (!stored) { return std::unexpected(std::move(stored.error())); }
  return decompress_block(handle, *stored);
}

template <class Row>
std::expected<Rows<Row>, Error> rows_of(std::expected<raft::Bytes, Error> raw) {
  if (!raw) { return std::unexpected(std::move(raw.error())); }
  auto rows = read_rows<Row>(raw->view());
  if (!rows) { return std::unexpected(std::move(rows.error())); }
  return Rows<Row>{.rows = *std::move(rows), .blocks = {*std::move(raw)}};
}

/// Whether the keys rise, and the blocks and the index itself fill the section.
bool is_index_of(const std::vector<IndexRow>& index, const Section& section) {
  std::uint64_t next = section.begin;
  for (const IndexRow& row : index) {
    if (row.block.place != next || row.block.stored_size > kBlockBytesMax) { return false; }
    next = row.block.end();
  }
  return next == section.index.place && section.index.end() == section.end &&
         std::ranges::is_sorted(index, {}, &IndexRow::last_key);
}

template <class AnySlice>
bool are_sorted(const std::vector<AnySlice>& slices) {
  return std::ranges::is_sorted(slices, {}, &AnySlice::topic);
}

/// A directory is written before the sections of ids have their places, so its handles count from their beginning.
BlockHandle placed_in(const Section& section, BlockHandle handle) {
  handle.place += section.begin;
  return handle;
}

SectionKind section_of(const IdSlice& slice) {
  return slice.is_loose ? SectionKind::loose_ids : SectionKind::event_ids;
}

/// A block stores a text that repeats only once, so the address nearly always tells. Moves `known` to the equal text.
bool follow_topic(std::string_view& known, std::string_view topic) {
  const bool is_same = topic.size() == known.size() && (topic.data() == known.data() || topic == known);
  known = topic;
  return is_same;
}

/// A block stores a text that repeats only once, so the addresses show that most neighbours differ only in their ids.
bool are_sorted(const std::vector<Id>& ids) {
  const auto is_shared = [](std::string_view one, std::string_view other) {
    return one.data() == other.data() && one.size() == other.size();
  };
  std::string key;
  std::string other_key;
  return std::ranges::is_sorted(ids, [&](const Id& one, const Id& other) {
    if (is_shared(one.topic, other.topic) && is_shared(one.source, other.source)) { return one.id < other.id; }
    write_sort_key(key, one);
    write_sort_key(other_key, other);
    return key < other_key;
  });
}

/// What ends a file: a trailer, or the note of an evicted pack.
struct Ending {
  std::string bytes;
  std::uint64_t place = 0;
  bool is_note = false;
};

std::expected<Ending, Error> read_ending(const ReadAt& read_at, std::uint64_t file_size) {
  std::array<char, kTrailerSizeBytes> size_bytes{};
  if (file_size < size_bytes.size()) { return damaged("the pack is cut off"); }
  const std::uint64_t end = file_size - size_bytes.size();
  if (auto read = read_at(end, size_bytes); !read) { return std::unexpected(std::move(read.error())); }
  const auto word = load<std::uint32_t>(size_bytes.data());
  const std::uint64_t size = word & ~kNoteFlag;
  if (size > std::min<std::uint64_t>(end, kTrailerBytesMax)) { return damaged("the pack does not end with a trailer"); }
  Ending ending{.bytes = std::string(size, '\0'), .place = end - size, .is_note = (word & kNoteFlag) != 0};
  if (auto read = read_at(ending.place, ending.bytes); !read) { return std::unexpected(std::move(read.error())); }
  return ending;
}

}  // namespace

ReadAt reading(std::string_view bytes) {
  return [bytes](std::uint64_t offset, std::span<char> out) -> std::expected<void, Error> {
    if (offset > bytes.size() || out.size() > bytes.size() - offset) { return damaged("the file is cut off"); }
    bytes.copy(out.data(), out.size(), offset);
    return {};
  };
}

template <class Row>
std::expected<SortedReader<Row>, Error> SortedReader<Row>::open(ReadAt read_at, const Section& section) {
  auto index = rows_of<IndexRow>(read_raw(read_at, section, section.index));
  if (!index) { return std::unexpected(std::move(index.error())); }
  if (!is_index_of(index->rows, section)) { return damaged("an index does not fit its section"); }
  return SortedReader(std::move(read_at), section, *std::move(index));
}

template <class Row>
std::expected<Rows<Row>, Error> SortedReader<Row>::block(std::size_t number) const {
  auto read = rows_of<Row>(read_raw(read_at_, section_, handle(number)));
  if (!read) { return read; }
  const std::vector<Row>& rows = read->rows;
  const bool follows = number == 0 || rows.empty() || index_.rows[number - 1].last_key <= sort_key(rows.front());
  if (!follows || !are_sorted(rows)) { return damaged("the rows of a block are out of order"); }
  if (rows.empty() || sort_key(rows.back()) != index_.rows[number].last_key) {
    return damaged("a block does not end as its index says");
  }
  return read;
}

template <class Row>
std::size_t SortedReader<Row>::block_from(std::string_view key) const {
  const std::vector<IndexRow>& index = index_.rows;
  return static_cast<std::size_t>(std::ranges::lower_bound(index, key, {}, &IndexRow::last_key) - index.begin());
}

template <class Row>
std::expected<Rows<Row>, Error> SortedReader<Row>::find(std::string_view key) const {
  const std::vector<IndexRow>& index = index_.rows;
  Rows<Row> found;
  for (auto at = std::ranges::lower_bound(index, key, {}, &IndexRow::last_key); at != index.end(); ++at) {
    auto read = block(static_cast<std::size_t>(at - index.begin()));
    if (!read) { return read; }
    const auto equal =
        std::ranges::equal_range(read->rows, std::string(key), {}, [](const Row& row) { return sort_key(row); });
    found.rows.insert(found.rows.end(), equal.begin(), equal.end());
    found.blocks.push_back(std::move(read->blocks.front()));
    if (at->last_key != key) { break; }
  }
  return found;
}

template class SortedReader<Slice>;
template class SortedReader<Id>;
template class SortedReader<IdSlice>;

std::expected<PackReader, Error> PackReader::open(ReadAt read_at, std::uint64_t file_size) {
  const auto ending = read_ending(read_at, file_size);
  if (!ending) { return std::unexpected(ending.error()); }
  if (ending->is_note) {
    auto note = decode_note(ending->bytes, ending->place);
    if (!note) { return std::unexpected(std::move(note.error())); }
    return open_evicted(std::move(read_at), *std::move(note));
  }
  auto trailer = decode_trailer(ending->bytes, ending->place);
  if (!trailer) { return std::unexpected(std::move(trailer.error())); }
  return PackReader(std::move(read_at), *std::move(trailer));
}

/// All places in a pack are those of the whole file.
std::expected<PackReader, Error> PackReader::open_evicted(ReadAt read_at, EvictionNote note) {
  ReadAt shifted = [read_at = std::move(read_at), left_out = note.body_bytes](
                       std::uint64_t offset, std::span<char> out) -> std::expected<void, Error> {
    if (offset < left_out) { return damaged("the pack refers to bytes that were evicted"); }
    return read_at(offset - left_out, out);
  };
  const auto ending = read_ending(shifted, note.body_bytes + note.rest_bytes);
  if (!ending) { return std::unexpected(ending.error()); }
  auto trailer = decode_trailer(ending->bytes, ending->place);
  if (!trailer) { return std::unexpected(std::move(trailer.error())); }
  if (ending->is_note || trailer->section(SectionKind::events).end != note.body_bytes) {
    return damaged("the note of an evicted pack does not fit its trailer");
  }
  PackReader reader(std::move(shifted), *std::move(trailer));
  reader.eviction_ = std::move(note);
  return reader;
}

std::expected<SortedReader<Slice>, Error> PackReader::directory() const {
  return SortedReader<Slice>::open(read_at_, trailer_.section(SectionKind::directory));
}

std::expected<SortedReader<Id>, Error> PackReader::ids() const {
  return SortedReader<Id>::open(read_at_, trailer_.section(SectionKind::ids));
}

std::expected<SortedReader<IdSlice>, Error> PackReader::id_directory() const {
  WEIR_CHECK(trailer_.version == PackVersion::spans);
  return SortedReader<IdSlice>::open(read_at_, trailer_.section(SectionKind::id_directory));
}

std::expected<Rows<Id>, Error> PackReader::id_block(const IdSlice& slice) const {
  const Section& section = trailer_.section(section_of(slice));
  return rows_of<Id>(read_raw(read_at_, section, placed_in(section, slice.block)));
}

std::expected<std::string, Error> PackReader::stored_event_block(const BlockHandle& handle) const {
  if (eviction_) { return std::unexpected(Error{Errc::evicted, "the events are in the object " + eviction_->key}); }
  return read_stored(read_at_, trailer_.section(SectionKind::events), handle);
}

std::expected<raft::Bytes, Error> PackReader::decompress_events(const Slice& slice, std::string_view stored,
                                                                CopiedFrames copied) const {
  const bool has_ids = slice.id_block != BlockHandle{};
  if (std::max(slice.block.raw_size, slice.id_block.raw_size) > kBlockBytesMax ||
      (has_ids && trailer_.version == PackVersion::rows)) {
    return damaged("the directory names a block that the pack cannot have");
  }
  const std::size_t size = slice.block.raw_size + slice.id_block.raw_size;
  const std::shared_ptr<char[]> raw = std::make_shared_for_overwrite<char[]>(size);
  auto done = decompress_block_to(raw.get(), slice.block, stored, copied);
  if (done && has_ids) {
    const Section& section = trailer_.section(SectionKind::event_ids);
    const BlockHandle handle = placed_in(section, slice.id_block);
    auto ids = read_stored(read_at_, section, handle);
    if (!ids) { return std::unexpected(std::move(ids.error())); }
    done = decompress_block_to(raw.get() + slice.block.raw_size, handle, *ids, CopiedFrames::decompress);
  }
  if (!done) { return std::unexpected(std::move(done.error())); }
  return raft::Bytes(raw, {raw.get(), size});
}

std::expected<EventRows, Error> PackReader::event_block(const Slice& slice) const {
  auto stored = stored_event_block(slice.block);
  if (!stored) { return std::unexpected(std::move(stored.error())); }
  auto raw = decompress_events(slice, *stored);
  if (!raw) { return std::unexpected(std::move(raw.error())); }
  return EventRows(*std::move(raw), slice.id_block.raw_size);
}

std::expected<void, Error> PackReader::verify(SectionKind section, const BlockHandle& handle) const {
  auto stored = read_stored(read_at_, trailer_.section(section), handle);
  if (!stored) { return std::unexpected(std::move(stored.error())); }
  if (auto verified = verify_block(handle, *stored); !verified) { return verified; }
  if (parts_of(handle, *stored).copied_frames.empty()) { return {}; }
  auto raw = decompress_block(handle, *stored);
  if (!raw) { return std::unexpected(std::move(raw.error())); }
  return {};
}

std::expected<void, Error> PackReader::verify(const IdSlice& slice) const {
  return verify(section_of(slice), placed_in(trailer_.section(section_of(slice)), slice.block));
}

std::expected<Rows<Event>, Error> PackReader::events(const Slice& slice) const {
  auto block = event_block(slice);
  if (!block) { return std::unexpected(std::move(block.error())); }
  const auto own = events_in(*block, slice);
  if (!own) { return std::unexpected(own.error()); }
  return Rows<Event>{.rows = {own->begin(), own->end()}, .blocks = {block->block()}};
}

std::expected<std::span<const Event>, Error> events_in(EventRows& block, Slice slice) {
  const auto events = block.read(std::exchange(slice.first_row, 0), slice.count);
  return events ? events_in(*events, slice) : events;
}

std::expected<std::span<const Event>, Error> events_in(std::span<const Event> block, const Slice& slice) {
  if (slice.first_row > block.size() || slice.count > block.size() - slice.first_row) {
    return damaged("a block has fewer events than the directory says");
  }
  const auto events = block.subspan(slice.first_row, slice.count);
  Slice found{.topic = slice.topic,
              .first_row = slice.first_row,
              .block = slice.block,
              .timestamps_below = slice.timestamps_below,
              .id_block = slice.id_block};
  std::string_view topic = slice.topic;
  for (const Event& event : events) {
    if (!follow_topic(topic, event.topic) || (found.count > 0 && !found.precedes(event))) {
      return damaged("the events of a block are out of order");
    }
    found.add(event);
  }
  if (found != slice) { return damaged("a block has other events than the directory says"); }
  return events;
}

std::expected<std::span<const Id>, Error> ids_in(std::span<const Id> block, const IdSlice& slice) {
  if (slice.first_row > block.size() || slice.count > block.size() - slice.first_row) {
    return damaged("a block has fewer ids than the directory says");
  }
  const auto ids = block.subspan(slice.first_row, slice.count);
  IdSlice found{.topic = slice.topic, .is_loose = slice.is_loose, .first_row = slice.first_row, .block = slice.block};
  std::string_view topic = slice.topic;
  for (const Id& id : ids) {
    if (!follow_topic(topic, id.topic) || id.kind != IdKind::event || (found.count > 0 && !found.precedes(id))) {
      return damaged("the ids of a block are out of order");
    }
    found.add(id);
  }
  if (found != slice) { return damaged("a block has other ids than the directory says"); }
  return ids;
}

}  // namespace weir::storage::packs
