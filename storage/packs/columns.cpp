#include "storage/packs/columns.hpp"

#include <algorithm>
#include <utility>

#include "raft/check.hpp"
#include "storage/row_format.hpp"

namespace weir::storage::packs {
namespace {

using values::append_varint;
using values::take_varint;

/// The most that the count of rows and the heads of all columns take, and the numbers of one row.
constexpr std::size_t kBlockHeaderBytesMax = 256;
constexpr std::size_t kRowNumbersBytesMax = kRequiredColumns * values::kVarintBytesMax;

}  // namespace

// --- writing

std::size_t ColumnWriter::size_with(std::size_t text_bytes) const {
  return kBlockHeaderBytesMax + size_ + kRowNumbersBytesMax + text_bytes;
}

void ColumnWriter::repeating_texts(Column column, const Texts& texts, std::size_t rows) {
  if (texts.ends.empty()) {
    text(column, texts.bytes);
    same_number(column, 0, rows - 1);
    return;
  }
  for (std::size_t row = 0; row < rows; ++row) { text(column, texts.at(row)); }
}

void ColumnWriter::distinct_texts(Column column, const Texts& texts, std::size_t rows) {
  if (texts.ends.empty()) { return repeating_texts(column, texts, rows); }
  Values& sizes = columns_[std::to_underlying(column)];
  char* const begin = sizes.room_for(rows * values::kVarintBytesMax);
  char* end = begin;
  std::uint32_t reached = texts.begin;
  std::uint64_t size = 0;
  for (const std::uint32_t text_end : texts.ends) {
    size = text_end - std::exchange(reached, text_end);
    end = values::write_varint(end, size + 1);
  }
  sizes.is_used = true;
  grown(sizes, static_cast<std::size_t>(end - begin));
  append_texts(column, texts.bytes, size);
}

void ColumnWriter::equal_sized_texts(Column column, std::string_view bytes, std::size_t rows) {
  const std::size_t size = bytes.size() / rows;
  WEIR_CHECK(size * rows == bytes.size() && size + 1 < 0x80, bytes.size(), rows);
  same_number(column, static_cast<std::uint8_t>(size + 1), rows);
  append_texts(column, bytes, size);
}

void ColumnWriter::append_texts(Column column, std::string_view bytes, std::size_t last_size) {
  Values& blob = columns_[std::to_underlying(column) + 1U];
  blob.previous = last_size;
  if (bytes.empty()) { return; }
  std::memcpy(blob.room_for(bytes.size()), bytes.data(), bytes.size());
  blob.is_used = true;
  grown(blob, bytes.size());
}

RawBlock ColumnWriter::finish() {
  RawBlock block;
  block.bytes.reserve(kBlockHeaderBytesMax + size_);
  append_varint(block.bytes, row_count_);
  for (std::size_t number = 0; number < columns_.size(); ++number) {
    Values& values = columns_[number];
    if (values.is_used) {
      append_varint(block.bytes, number);
      append_varint(block.bytes, values.size);
      block.bytes += values.written();
      block.column_ends.push_back(block.bytes.size());
    }
    values = {.buffer = std::move(values.buffer)};
  }
  row_count_ = 0;
  size_ = 0;
  return block;
}

// --- reading

std::expected<ColumnReader, Error> ColumnReader::open(std::string_view block, Column known_end, Column optional_end) {
  ColumnReader reader;
  const auto row_count = take_varint(block);
  if (!row_count) { return damaged("a block has no count of rows"); }
  reader.row_count_ = *row_count;
  for (std::uint64_t lowest = 0; !block.empty();) {
    const auto number = take_varint(block);
    const auto size = take_varint(block);
    if (!number || !size || *size > block.size() || *number < lowest) {
      return damaged("the columns of a block do not add up");
    }
    const bool is_required = *number < kRequiredColumns;
    if (*number < std::to_underlying(is_required ? known_end : optional_end)) {
      reader.columns_[*number].rest = block.substr(0, *size);
      reader.columns_[*number].is_present = true;
    } else if (is_required) {
      return std::unexpected(Error{Errc::version, "a block has column " + std::to_string(*number) +
                                                      ", which this build does not know; run a newer weir"});
    }
    block.remove_prefix(*size);
    lowest = std::max(*number, *number + 1);
  }
  return reader;
}

/// Not by take_varint: g++ copies its result through memory, where the processor stalls on it.
[[gnu::flatten]] std::uint64_t ColumnReader::long_number(Values& values) {
  std::uint64_t value = 0;
  const std::size_t size = values::read_varint(values.rest.data(), values.rest.size(), value);
  values.rest.remove_prefix(size);
  has_overrun_ = has_overrun_ || size == 0;
  return size == 0 ? 0 : value;
}

void ColumnReader::each_run(Column column, std::uint64_t rows, auto take) {
  constexpr std::uint64_t kEachByte = 0x0101'0101'0101'0101;
  Values& values = columns_[std::to_underlying(column)];
  while (values.is_present && rows > 0) {
    const std::uint64_t value = number(column);
    std::size_t repeats = 0;
    if (value < 0x80) {
      const std::size_t most = std::min<std::uint64_t>(rows - 1, values.rest.size());
      while (repeats + sizeof value <= most && load<std::uint64_t>(&values.rest[repeats]) == value * kEachByte) {
        repeats += sizeof value;
      }
    }
    values.rest.remove_prefix(repeats);
    rows -= 1 + repeats;
    take(value, 1 + repeats);
  }
}

void ColumnReader::skip_deltas(Column column, std::uint64_t rows) {
  std::uint64_t& previous = columns_[std::to_underlying(column)].previous;
  each_run(column, rows, [&previous](std::uint64_t code, std::uint64_t times) { previous += unzigzag(code) * times; });
}

void ColumnReader::skip_texts(Column column, std::uint64_t rows) {
  Values& texts = columns_[std::to_underlying(column) + 1U];
  each_run(column, rows, [this, &texts](std::uint64_t code, std::uint64_t times) {
    if (code == 0) { return; }
    const std::uint64_t size = code - 1;
    // Only small numbers come several times, so this does not overflow.
    const std::uint64_t bytes = size * times;
    if (bytes > texts.rest.size()) {
      has_overrun_ = true;
      return;
    }
    texts.previous_text = texts.rest.substr(bytes - size, size);
    texts.rest.remove_prefix(bytes);
  });
}

std::uint64_t ColumnReader::skip_numbers(Column column, std::uint64_t rows) {
  std::uint64_t count = 0;
  each_run(column, rows, [&count](std::uint64_t value, std::uint64_t times) { count += value == 0 ? 0 : times; });
  return count;
}

bool ColumnReader::is_exhausted() const {
  return !has_overrun_ && std::ranges::all_of(columns_, [](const Values& values) { return values.rest.empty(); });
}

}  // namespace weir::storage::packs
