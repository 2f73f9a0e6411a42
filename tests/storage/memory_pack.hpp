// Packs in a string, for the tests and the fuzz target. One thread.
#pragma once

#include <expected>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raft/check.hpp"
#include "storage/packs/pack_check.hpp"
#include "storage/packs/pack_reader.hpp"
#include "storage/packs/pack_writer.hpp"
#include "values/checksum.hpp"
#include "values/little_endian.hpp"

namespace weir::storage::packs {

inline PackName sample_pack_name() {
  return {.number = 7, .first_index = raft::Index{5}, .last_index = raft::Index{900}};
}

inline std::string pack_of(const std::vector<Event>& events, const std::vector<Id>& ids, int level = kZstdLevel) {
  std::string file;
  const auto append = [&file](std::string_view bytes) {
    file += bytes;
    return PackWriter::Done();
  };
  PackWriter writer(sample_pack_name(), append, level);
  for (const Event& event : events) { WEIR_CHECK(writer.add(event).has_value()); }
  for (const Id& id : ids) { WEIR_CHECK(writer.add(id).has_value()); }
  WEIR_CHECK(writer.finish().has_value());
  return file;
}

/// `file` outlives the reader. A read beyond its end aborts. `reads` counts the calls.
inline std::expected<PackReader, Error> open_pack(std::string_view file, std::size_t* reads = nullptr) {
  const auto read_at = [file, reads](std::uint64_t offset, std::span<char> out) {
    WEIR_CHECK(offset <= file.size() && out.size() <= file.size() - offset, offset, out.size());
    file.copy(out.data(), out.size(), offset);
    if (reads != nullptr) { ++*reads; }
    return std::expected<void, Error>();
  };
  return PackReader::open(read_at, file.size());
}

inline std::expected<void, Error> open_and_check(std::string_view file) {
  const auto pack = open_pack(file);
  if (!pack) { return std::unexpected(pack.error()); }
  return check_pack(*pack);
}

/// The file with another trailer, whose checksum is right.
inline std::string with_trailer(std::string_view sections, const std::string& trailer) {
  std::string file = std::string(sections) + trailer;
  little_endian::append(file, static_cast<std::uint32_t>(trailer.size()));
  return file;
}

/// The pack with each slice changed, and all checksums right. An evicted one stays as it is. Requires one without ids.
inline std::string with_changed_slices(std::string_view file, const std::function<void(Slice&)>& change) {
  const PackReader pack = open_pack(file).value();
  const SortedReader<Slice> directory = pack.directory().value();
  if (pack.eviction() || directory.block_count() == 0) { return std::string(file); }
  Trailer trailer = pack.trailer();
  Section& slices = trailer.sections[1];
  Section& ids = trailer.sections[2];
  WEIR_CHECK(ids.row_count == 0);
  std::string changed(file.substr(0, slices.begin));
  const auto append = [&changed](const RawBlock& raw) {
    const std::string stored = BlockCompressor(1).compress(raw).value();
    changed += stored;
    return BlockHandle{changed.size() - stored.size(), stored.size(), raw.bytes.size(), xxh3(stored)};
  };
  ColumnWriter index;
  slices.digest = 0;
  for (std::size_t number = 0; number < directory.block_count(); ++number) {
    Rows<Slice> block = directory.block(number).value();
    ColumnWriter columns;
    for (Slice& slice : block.rows) {
      change(slice);
      write_row(columns, slice);
    }
    const RawBlock raw = columns.finish();
    slices.digest = xxh3(raw.bytes, slices.digest);
    write_row(index, IndexRow{.last_key = block.rows.back().topic, .block = append(raw)});
  }
  slices.index = append(index.finish());
  slices.end = ids.begin = changed.size();
  ids.index = append(ColumnWriter().finish());
  ids.end = changed.size();
  return with_trailer(changed, encode_trailer(trailer));
}

/// The example of storage/README.md.
inline std::vector<Event> sample_events() {
  return {{.topic = "a", .offset = Offset{3}, .position = Position{10}, .time_ms = 50, .id = "x", .body = "hi"},
          {.topic = "a", .offset = Offset{4}, .position = Position{12}, .time_ms = 50, .body = "hi"},
          {.topic = "b", .offset = Offset{0}, .position = Position{11}, .time_ms = 50, .body = "you"}};
}

inline std::vector<Id> sample_ids() {
  return {{.id = "key", .kind = IdKind::batch_key, .log_index = raft::Index{5}, .time_ms = 50, .detail = "results"},
          {.topic = "a",
           .id = "x",
           .log_index = raft::Index{5},
           .offset = Offset{3},
           .position = Position{10},
           .time_ms = 50,
           .request_number = 99,
           .content_digest = "0123456789abcdef"}};
}

}  // namespace weir::storage::packs
