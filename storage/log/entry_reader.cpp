#include "storage/log/entry_reader.hpp"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <memory>
#include <utility>

#include "raft/check.hpp"
#include "storage/file.hpp"

namespace weir::storage {
namespace {

/// A read of fewer entries gets only their pages from the disk. It is likely for a topic that is rare in the log.
constexpr std::uint64_t kFewEntries = 16;
/// Caches count only the bytes of entries. So entries stay in the value that they were read with only if little of it
/// is something else, and if it is too large to be a part of a page.
constexpr std::size_t kUnusedShareMax = 16;
constexpr std::size_t kKeptValueBytesMin = std::size_t{32} << 10U;
/// A chunk gets a map if a read leaves this much of it unused, and takes at most a quarter.
constexpr std::size_t kMappedBytesMin = std::size_t{32} << 10U;

// What a read still wants. Each chunk takes its part off.
struct Wanted {
  raft::Index next;
  raft::Index last;
  raft::Index segment_last;  ///< of the segment that is being read; later entries in it were truncated
  std::size_t bytes_left;
  ChunkMaps& maps;
  bool done = false;

  void take(raft::Index index, std::size_t data_size) {
    next = index.next();
    done = index == last || data_size >= bytes_left;
    if (!done) { bytes_left -= data_size; }
  }
};

// Those of the records that are wanted.
std::string_view take_records(const Records& records, Wanted& wanted) {
  std::size_t begin = 0;
  std::size_t end = 0;
  const raft::Index last = std::min(records.last, wanted.segment_last);
  for (raft::Index index = records.first; index <= last && !wanted.done; index = index.next()) {
    const RecordView record = record_at(records.bytes, end);
    end += record_size(record.data.size());
    if (index < wanted.next) {
      begin = end;
    } else {
      wanted.take(index, record.command == raft::Command::hollow ? kHollowBytes : record.data.size());
    }
  }
  return records.bytes.substr(begin, end - begin);
}

raft::Bytes copy_of_records(std::string_view records) {
  const auto buffer = std::make_shared_for_overwrite<char[]>(records.size());
  std::memcpy(buffer.get(), records.data(), records.size());
  return {{buffer, buffer.get()}, {buffer.get(), records.size()}};
}

// All entries share one buffer.
void add_entries(const raft::Bytes& records, raft::Index first, std::vector<raft::Entry>& out) {
  raft::Index index = first;
  for (std::size_t offset = 0; offset < records.size(); index = index.next()) {
    const RecordView record = record_at(records.view(), offset);
    out.push_back({index, record.term, record.command, record.checksum,
                   records.slice(offset + kRecordHeaderSize, record.data.size())});
    offset += record_size(record.data.size());
  }
}

std::expected<ChunkView, Error> verify(const Row& row, const std::string& path, std::uint64_t segment_id) {
  auto chunk = ChunkView::verify(row.value);
  const std::string at = path + ": at index " + std::to_string(index_of_key(row.key).value) + ": ";
  if (!chunk) {
    return in_file(path, {chunk.error().code,
                          at + chunk.error().text + "; the node must stop, and its next start says what to do"});
  }
  if (chunk->header().segment_id != segment_id || chunk->header().first_index != index_of_key(row.key)) {
    return in_file(path, {Errc::damaged, at + "the chunk belongs to another place"});
  }
  return chunk;
}

// Verifies the wanted records of a row, and takes them off `wanted`.
std::expected<std::string_view, Error> take_verified(const Segment& segment, const Row& row, Wanted& wanted) {
  const std::uint64_t id = segment.record.segment_id;
  // Only the active segment is mapped.
  const auto load = [&segment](std::string_view bytes) {
    return segment.env ? load_mapped(segment.path(), bytes) : std::expected<void, Error>{};
  };
  const auto known = wanted.maps.find(id, index_of_key(row.key), row.value, wanted.next, wanted.last,
                                      [&load](std::string_view bytes) { return load(bytes).has_value(); });
  if (known) { return take_records(*known, wanted); }
  if (auto loaded = load(row.value); !loaded) { return std::unexpected(std::move(loaded.error())); }
  const auto chunk = verify(row, segment.path(), id);
  if (!chunk) { return std::unexpected(chunk.error()); }
  if (chunk->header().first_index > wanted.next) {
    return in_file(segment.path(),
                   {Errc::damaged, "at index " + std::to_string(wanted.next.value) + ": a chunk is gone"});
  }
  const std::string_view body = chunk->body();
  const std::string_view taken = take_records({chunk->header().first_index, chunk->last_index(), body}, wanted);
  if (body.size() >= std::max(4 * taken.size(), taken.size() + kMappedBytesMin)) { wanted.maps.add(*chunk); }
  return taken;
}

// Adds the wanted entries of a row. False: no later row has any. `kept` is the row's value if it may be kept, or empty.
std::expected<bool, Error> read_row(const Segment& segment, const Row& row, const raft::Bytes& kept, Wanted& wanted,
                                    std::vector<raft::Entry>& entries) {
  if (index_of_key(row.key) == raft::Index{0}) { return true; }  // the head
  const raft::Index from = wanted.next;
  const auto records = take_verified(segment, row, wanted);
  if (!records) { return std::unexpected(records.error()); }
  if (const std::size_t size = records->size(); size > 0) {
    const bool keeps = kept.size() >= kKeptValueBytesMin && kept.size() - size <= size / kUnusedShareMax;
    const auto place = static_cast<std::size_t>(records->data() - row.value.data());
    add_entries(keeps ? kept.slice(place, size) : copy_of_records(*records), from, entries);
  }
  return !wanted.done && wanted.next <= wanted.segment_last;
}

std::expected<void, Error> read_rolled(const Segment& segment, Wanted& wanted, std::vector<raft::Entry>& entries) {
  const auto read_ahead = wanted.last - wanted.next < kFewEntries ? Segment::ReadAhead::off : Segment::ReadAhead::on;
  return segment.read_rolled(wanted.next, read_ahead, [&](std::string_view key, const raft::Bytes& value) {
    return read_row(segment, {key, value.view()}, value, wanted, entries);
  });
}

std::expected<void, Error> read_active(const Segment& segment, Wanted& wanted, std::vector<raft::Entry>& entries) {
  auto view = segment.journal->view(*segment.env, wanted.last);
  if (!view) { return std::unexpected(std::move(view.error())); }
  auto cursor = view->tree.cursor();
  if (!cursor) { return std::unexpected(std::move(cursor.error())); }
  auto row = cursor->seek_at_or_before(segment_key(wanted.next));
  for (; row && *row; row = cursor->next()) {
    const auto goes_on = read_row(segment, **row, {}, wanted, entries);
    if (!goes_on) { return std::unexpected(goes_on.error()); }
    if (!*goes_on) { break; }
  }
  if (!row) { return std::unexpected(std::move(row.error())); }
  for (raft::Entry& entry : view->entries) {
    if (wanted.done || entry.index != wanted.next) { continue; }
    wanted.take(entry.index, entry.data.size());
    entries.push_back(std::move(entry));
  }
  return {};
}

std::expected<std::vector<raft::Entry>, Error> read_segments(const Segments& segments, raft::Index first,
                                                             raft::Index last, std::size_t bytes_max, ChunkMaps& maps) {
  const raft::Index first_index = first_index_of(segments.front());
  if (first < first_index) {
    return std::unexpected(Error{Errc::gone, "entry " + std::to_string(first.value) +
                                                 " was dropped from the log; the first is " +
                                                 std::to_string(first_index.value)});
  }
  std::vector<raft::Entry> entries;
  Wanted wanted{first, last, last, bytes_max, maps};
  const auto after = std::ranges::upper_bound(segments, first, {}, first_index_of);
  for (auto segment = std::prev(after); segment != segments.end() && !wanted.done; ++segment) {
    const auto following = std::next(segment);
    wanted.segment_last = following == segments.end() ? last : first_index_of(*following).prev();
    if (wanted.next > wanted.segment_last) { continue; }
    auto done = (*segment)->env ? read_active(**segment, wanted, entries) : read_rolled(**segment, wanted, entries);
    if (!done) { return std::unexpected(std::move(done.error())); }
  }
  return entries;
}

}  // namespace

/// Holds a place in LMDB's table of readers.
class EntryReader::Slot {
 public:
  explicit Slot(Slots& slots) : slots_(slots) { slots_.acquire(); }
  Slot(const Slot&) = delete;
  Slot& operator=(const Slot&) = delete;
  ~Slot() { slots_.release(); }

 private:
  Slots& slots_;
};

std::expected<std::vector<raft::Entry>, Error> EntryReader::read(raft::Index first, raft::Index last,
                                                                 std::size_t bytes_max) const {
  WEIR_CHECK(first > raft::Index{0}, first);
  const Slot slot(slots_);
  if (first > last) { return std::vector<raft::Entry>{}; }
  for (;;) {
    const std::uint64_t switches = files_.switches();
    // The list is held until the end, so a segment that is dropped meanwhile stays on disk.
    auto entries = read_segments(*files_.segments(), first, last, bytes_max, maps_);
    // Only the install of a snapshot removes files that somebody holds. The read then goes to the new log.
    if (entries || files_.switches() == switches) { return entries; }
  }
}

}  // namespace weir::storage
