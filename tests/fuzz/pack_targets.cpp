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
/// directory, ids. Handles, indexes, digests and trailer are made to fit.
class ForgedPack {
 public:
  explicit ForgedPack(std::string_view input) {
    const std::string_view events = take_block(input);
    const packs::BlockHandle handle = append(events);
    trailer_.sections.push_back({.end = file_.size(), .row_count = count_of(events), .digest = xxh3(events)});
    auto slices = packs::read_rows<packs::Slice>(take_block(input)).value_or(std::vector<packs::Slice>{});
    for (packs::Slice& slice : slices) { slice.block = handle; }
    add_sorted<packs::Slice>(packs::SectionKind::directory, block_of(slices));
    add_sorted<packs::Id>(packs::SectionKind::ids, take_block(input));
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

/// Reads as a broker would. If the check has passed, nothing may fail.
void read_pack(std::string_view file) {
  const auto pack = packs::open_pack(file);
  if (!pack) { return; }
  const bool is_whole = check_pack(*pack).has_value();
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

}  // namespace

void run_pack_block(std::string_view bytes) {
  expect_round_trip<packs::Event>(bytes);
  expect_round_trip<packs::Id>(bytes);
  expect_round_trip<packs::Slice>(bytes);
  expect_round_trip<packs::IndexRow>(bytes);
}

std::vector<std::string> pack_block_seeds() {
  return sample_blocks();
}

void run_pack(std::string_view bytes) {
  read_pack(with_sealed_trailer(bytes));
  read_pack(ForgedPack(bytes).file());
}

std::vector<std::string> pack_seeds() {
  std::string blocks;
  for (const std::string& block : sample_blocks()) {
    values::append_varint(blocks, block.size());
    blocks += block;
  }
  promise(packs::open_and_check(ForgedPack(blocks).file()).has_value(), "the seed is a whole pack");
  return {blocks, pack_of(packs::sample_events(), packs::sample_ids())};
}

}  // namespace weir::fuzz
