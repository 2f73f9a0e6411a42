#include "storage/row_format.hpp"
#include "tests/fuzz/targets.hpp"
#include "tests/storage/memory_pack.hpp"

namespace weir::fuzz {
namespace {

namespace packs = storage::packs;

template <class Row>
std::string block_of(const std::vector<Row>& rows) {
  packs::ColumnWriter block;
  for (const Row& row : rows) { write_row(block, row); }
  return block.finish().bytes;
}

template <class Row>
void expect_round_trip(std::string_view bytes) {
  const auto rows = packs::read_rows<Row>(bytes);
  if (!rows) { return; }
  const std::string again = block_of(*rows);
  const auto read = packs::read_rows<Row>(again);
  promise(read && *read == *rows, "rows that were read are written to a block with the same rows");
}

/// A fuzzer does not guess checksums. So the input is the uncompressed blocks of a pack, each behind its size: events,
/// directory, ids. More blocks make it one of version 2: ids of events, loose ids, their directory, and what follows
/// the events as copied frames. Handles, indexes, digests and trailer are made to fit.
class ForgedPack {
 public:
  explicit ForgedPack(std::string_view input) {
    const std::string_view events = take_block(input);
    auto slices = packs::read_rows<packs::Slice>(take_block(input)).value_or(std::vector<packs::Slice>{});
    const std::string_view sorted_ids = take_block(input);
    const bool has_spans = !input.empty();
    const std::array id_blocks{take_block(input), take_block(input)};
    auto id_slices = packs::read_rows<packs::IdSlice>(take_block(input)).value_or(std::vector<packs::IdSlice>{});
    const std::uint64_t framed_bytes = values::take_varint(input).value_or(0);

    packs::BlockHandle handle = append(events);
    file_ += input;
    handle = {.stored_size = file_.size(), .raw_size = handle.raw_size + framed_bytes, .checksum = xxh3(file_)};
    const std::uint64_t digest = input.empty() ? xxh3(events) : xxh3(input, xxh3(events));
    trailer_.sections.push_back({.end = file_.size(), .row_count = count_of(events), .digest = digest});
    for (packs::Slice& slice : slices) {
      slice.block = handle;
      if (has_spans) { slice.id_block = handle_in_section(id_blocks[0]); }
    }
    add_sorted<packs::Slice>(packs::SectionKind::directory, block_of(slices));
    add_sorted<packs::Id>(packs::SectionKind::ids, sorted_ids);
    if (!has_spans) { return; }
    trailer_.version = packs::PackVersion::spans;
    add_ids(packs::SectionKind::event_ids, id_blocks[0]);
    add_ids(packs::SectionKind::loose_ids, id_blocks[1]);
    for (packs::IdSlice& slice : id_slices) { slice.block = handle_in_section(id_blocks[slice.is_loose ? 1 : 0]); }
    add_sorted<packs::IdSlice>(packs::SectionKind::id_directory, block_of(id_slices));
  }
  [[nodiscard]] std::string file() const { return packs::with_trailer(file_, encode_trailer(trailer_)); }

 private:
  static std::string_view take_block(std::string_view& input) {
    const std::uint64_t size = values::take_varint(input).value_or(0);
    const std::string_view block = input.substr(0, size);
    input.remove_prefix(block.size());
    return block;
  }
  static std::uint64_t count_of(std::string_view block) { return values::take_varint(block).value_or(0); }
  packs::BlockHandle append(std::string_view raw) {
    const std::string stored = compressor_.compress({.bytes = std::string(raw), .column_ends = {}}).value();
    file_ += stored;
    return {.place = file_.size() - stored.size(),
            .stored_size = stored.size(),
            .raw_size = raw.size(),
            .checksum = xxh3(stored)};
  }
  /// The handle that the block will have as the first of its section.
  packs::BlockHandle handle_in_section(std::string_view raw) {
    packs::BlockHandle handle = append(raw);
    file_.resize(std::exchange(handle.place, 0));
    return handle;
  }
  void add_ids(packs::SectionKind kind, std::string_view block) {
    const packs::BlockHandle handle = append(block);
    trailer_.sections.push_back({.kind = kind,
                                 .begin = handle.place,
                                 .end = handle.end(),
                                 .row_count = count_of(block),
                                 .digest = xxh3(block)});
  }
  template <class Row>
  void add_sorted(packs::SectionKind kind, std::string_view block) {
    packs::Section section{.kind = kind, .begin = file_.size(), .row_count = count_of(block), .digest = xxh3(block)};
    const auto rows = packs::read_rows<Row>(block);
    const std::string last_key = rows && !rows->empty() ? sort_key(rows->back()) : std::string();
    section.index = append(block_of<packs::IndexRow>({{.last_key = last_key, .block = append(block)}}));
    section.end = file_.size();
    trailer_.sections.push_back(section);
  }

  packs::BlockCompressor compressor_{1};
  std::string file_;
  packs::Trailer trailer_;
};

void read_ids_of_events(const packs::PackReader& pack, bool is_whole) {
  const auto directory = pack.id_directory();
  const auto slices = directory ? directory->find("a") : std::unexpected(directory.error());
  promise(!is_whole || slices.has_value(), "a pack that was checked has its directory of ids");
  if (!slices) { return; }
  for (const packs::IdSlice& slice : std::span(slices->rows).first(std::min<std::size_t>(slices->rows.size(), 4))) {
    const auto block = pack.id_block(slice);
    const auto ids = block ? ids_in(block->rows, slice) : std::unexpected(block.error());
    promise(!is_whole || ids.has_value(), "and its ids");
    promise(!ids || (ids->size() == slice.count && ids->back().topic == "a"), "a slice has the ids that it says");
  }
}

/// Reads as a broker would. If the check has passed, nothing may fail.
void read_pack(std::string_view file) {
  const auto pack = packs::open_pack(file);
  if (!pack) { return; }
  const bool is_whole = check_pack(*pack).has_value();
  const bool is_scrubbed =
      packs::check_checksums(packs::reading(file), file.size(), pack->trailer().name.number).has_value();
  promise(!is_whole || is_scrubbed, "a pack that was checked passes the scrub");
  if (pack->trailer().version == packs::PackVersion::spans) { read_ids_of_events(*pack, is_whole); }
  const auto directory = pack->directory();
  const auto ids = pack->ids();
  promise(!is_whole || (directory && ids && ids->find("a").has_value()), "a pack that was checked has its indexes");
  if (!directory) { return; }
  const auto slices = directory->find("a");
  promise(!is_whole || slices.has_value(), "and its directory");
  if (!slices || slices->rows.empty()) { return; }
  promise(directory->block_from("a") < directory->block_count(), "a row that was found is in a block");
  const packs::Slice& slice = slices->rows.front();
  const auto events = pack->events(slice);
  promise(!is_whole || events.has_value(), "and its events");
  promise(!events || (events->rows.size() == slice.count && events->rows.back().topic == "a"),
          "a slice has the events that it says");
}

/// Makes the trailer's checksum right, so that its fields are reached.
std::string with_sealed_trailer(std::string_view bytes) {
  std::string file(bytes);
  if (file.size() < packs::kTrailerSizeBytes) { return file; }
  const std::size_t end = file.size() - packs::kTrailerSizeBytes;
  const std::size_t size = little_endian::load<std::uint32_t>(file.data() + end);
  if (size >= storage::kPrefixSize && size <= end) {
    seal(std::span(file).subspan(end - size, size), storage::Magic::pack);
  }
  return file;
}

std::vector<std::string> sample_blocks() {
  const std::string file = pack_of(packs::sample_events(), packs::sample_ids());
  const auto slices = packs::open_pack(file)->directory()->block(0).value();
  return {block_of(packs::sample_events()), block_of(slices.rows), block_of(packs::sample_ids())};
}

std::string behind_their_sizes(const std::vector<std::string>& blocks) {
  std::string joined;
  for (const std::string& block : blocks) {
    values::append_varint(joined, block.size());
    joined += block;
  }
  return joined;
}

/// What ForgedPack takes for the sample of version 2.
std::string sample_span_blocks() {
  const std::string file = packs::sample_span_pack();
  const packs::PackReader pack = packs::open_pack(file).value();
  const auto slices = pack.directory()->block(0).value();
  const auto id_slices = pack.id_directory()->block(0).value();
  const packs::BlockHandle& handle = slices.rows.front().block;
  const std::string stored = pack.stored_event_block(handle).value();
  const packs::BlockParts parts = parts_of(handle, stored);
  const auto raw_ids = [&](std::size_t slice) {
    return std::string(pack.id_block(id_slices.rows.at(slice)).value().blocks.front().view());
  };
  std::string blocks =
      behind_their_sizes({std::string(decompress_block(handle, stored).value().view().substr(0, parts.own_raw_size)),
                          block_of(slices.rows), block_of(std::vector{packs::sample_ids().front()}), raw_ids(0),
                          raw_ids(1), block_of(id_slices.rows)});
  values::append_varint(blocks, handle.raw_size - parts.own_raw_size);
  return blocks.append(parts.copied_frames);
}

}  // namespace

void run_pack_block(std::string_view bytes) {
  expect_round_trip<packs::Event>(bytes);
  expect_round_trip<packs::Id>(bytes);
  expect_round_trip<packs::Slice>(bytes);
  expect_round_trip<packs::IdSlice>(bytes);
  expect_round_trip<packs::IndexRow>(bytes);
  // Its second half stands for the block of ids.
  packs::EventRows events(raft::Bytes(nullptr, bytes), bytes.size() / 2);
  const auto all = events.read_all();
  if (!all || all->empty()) { return; }
  const packs::Event last = all->back();
  const auto alone = events.read(all->size() - 1, 1);
  promise(alone && alone->front() == last, "an event is the same if those before it are skipped");
}

std::vector<std::string> pack_block_seeds() {
  return sample_blocks();
}

void run_pack(std::string_view bytes) {
  read_pack(with_sealed_trailer(bytes));
  read_pack(ForgedPack(bytes).file());
}

std::vector<std::string> pack_seeds() {
  std::vector<std::string> seeds{behind_their_sizes(sample_blocks()), sample_span_blocks()};
  for (const std::string& blocks : seeds) {
    promise(packs::open_and_check(ForgedPack(blocks).file()).has_value(), "the seed is a whole pack");
  }
  seeds.push_back(pack_of(packs::sample_events(), packs::sample_ids()));
  seeds.push_back(packs::sample_span_pack());
  return seeds;
}

}  // namespace weir::fuzz
