// Packs in a string, for the tests and the fuzz target. One thread.
#pragma once

#include <array>
#include <expected>
#include <functional>
#include <map>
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

/// One of version 2.
inline std::string span_pack_of(const std::vector<EventSpan>& spans, const std::vector<Id>& loose_ids,
                                int level = kZstdLevel) {
  std::string file;
  const auto append = [&file](std::string_view bytes) {
    file += bytes;
    return PackWriter::Done();
  };
  PackWriter writer(sample_pack_name(), append, level, PackVersion::spans);
  for (const EventSpan& span : spans) { WEIR_CHECK(writer.add(span).has_value()); }
  for (const Id& id : loose_ids) { WEIR_CHECK(writer.add_loose(id).has_value()); }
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

/// Copies a pack block by block, with all checksums right.
class PackCopier {
 public:
  PackCopier(std::string_view file, int level) : file_(file), pack_(open_pack(file).value()), compressor_(level) {}

  [[nodiscard]] std::string copy(const std::function<void(Slice&)>& change) {
    Trailer trailer = pack_.trailer();
    copy_events();
    trailer.sections[0].end = copied_.size();
    copy_sorted(pack_.directory().value(), trailer.sections[1], [this, &change](Slice& slice) {
      slice.block = handles_.at(slice.block.place);
      if (change) { change(slice); }
    });
    copy_sorted(pack_.ids().value(), trailer.sections[2], [](Id& /*id*/) {});
    if (trailer.version == PackVersion::spans) {
      for (Section& ids : std::span(trailer.sections).subspan(3, 2)) {
        const std::string_view bytes = file_.substr(ids.begin, ids.end - ids.begin);
        ids.begin = copied_.size();
        ids.end = (copied_ += bytes).size();
      }
      copy_sorted(pack_.id_directory().value(), trailer.sections[5], [](IdSlice& /*slice*/) {});
    }
    return with_trailer(copied_, encode_trailer(trailer));
  }

 private:
  BlockHandle append(const RawBlock& raw, std::string_view frames = {}) {
    const std::string stored = compressor_.compress(raw).value().append(frames);
    copied_ += stored;
    return {copied_.size() - stored.size(), stored.size(), raw.bytes.size(), xxh3(stored)};
  }

  void copy_events() {
    const SortedReader<Slice> directory = pack_.directory().value();
    for (std::size_t number = 0; number < directory.block_count(); ++number) {
      const Rows<Slice> slices = directory.block(number).value();
      for (const Slice& slice : slices.rows) {
        if (slice.first_row != 0) { continue; }
        const std::string stored = pack_.stored_event_block(slice.block).value();
        const BlockParts parts = parts_of(slice.block, stored);
        const raft::Bytes raw = decompress_block(slice.block, stored).value();
        BlockHandle& handle = handles_[slice.block.place];
        handle = append({.bytes = std::string(raw.view().substr(0, parts.own_raw_size)), .column_ends = {}},
                        parts.copied_frames);
        handle.raw_size = slice.block.raw_size;
      }
    }
  }

  template <class Row>
  void copy_sorted(const SortedReader<Row>& reader, Section& section, const auto& change) {
    ColumnWriter index;
    section.begin = copied_.size();
    section.digest = 0;
    for (std::size_t number = 0; number < reader.block_count(); ++number) {
      Rows<Row> block = reader.block(number).value();
      ColumnWriter columns;
      for (Row& row : block.rows) {
        change(row);
        write_row(columns, row);
      }
      const RawBlock raw = columns.finish();
      section.digest = xxh3(raw.bytes, section.digest);
      write_row(index, IndexRow{.last_key = sort_key(block.rows.back()), .block = append(raw)});
    }
    section.index = append(index.finish());
    section.end = copied_.size();
  }

  std::string_view file_;
  PackReader pack_;
  BlockCompressor compressor_;
  std::string copied_;
  std::map<std::uint64_t, BlockHandle> handles_;  ///< of the events, by their old places
};

/// The pack as another level of compression makes it, and with each slice changed. An evicted one stays as it is.
inline std::string rewritten(std::string_view file, int level, const std::function<void(Slice&)>& change = nullptr) {
  return open_pack(file).value().eviction() ? std::string(file) : PackCopier(file, level).copy(change);
}

inline std::string with_changed_slices(std::string_view file, const std::function<void(Slice&)>& change) {
  return rewritten(file, kZstdLevel, change);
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

/// Topic `a` has two events with remembered ids in a frame, one without, and a loose id. A `frame` replaces the right
/// one.
inline std::string sample_span_pack(std::string frame = {}) {
  if (frame.empty()) { frame = BlockCompressor(1).compress({.bytes = "hi you", .column_ends = {}}).value(); }
  const std::array<std::uint32_t, 2> body_ends{2, 6};
  const std::array<std::uint32_t, 2> id_ends{4, 8};
  const EventSpan framed{.topic = "a",
                         .count = 2,
                         .offset = Offset{3},
                         .position = Position{10},
                         .time_ms = 50,
                         .id = {.bytes = "id-1id-2", .ends = id_ends},
                         .body = {.ends = body_ends},
                         .is_framed = true,
                         .frame = frame,
                         .content_digests = "0123456789abcdef0123456789ABCDEF",
                         .log_index = raft::Index{6}};
  const Event plain{.topic = "a", .offset = Offset{5}, .position = Position{14}, .time_ms = 51, .id = "y", .body = "b"};
  const Id loose{.topic = "a", .id = "digest", .log_index = raft::Index{5}, .content_digest = "0123456789abcdef"};
  return span_pack_of({framed, span_of(plain, nullptr)}, {loose});
}

}  // namespace weir::storage::packs
