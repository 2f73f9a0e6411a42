// The uncompressed bytes of a pack's block: rows, stored column by column, so that similar values lie together
// (storage/README.md#a-block). Knows nothing of what the rows mean.
//
// Thread rule: one thread at a time for each object.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/error.hpp"
#include "values/varint.hpp"

namespace weir::storage::packs {

/// A column's number. A column of texts takes two: its own for the sizes, and the next for the bytes.
enum class Column : std::uint8_t {};
/// A reader refuses a block with an unknown column below this number, and skips one from here on.
inline constexpr std::size_t kRequiredColumns = 32;
/// With the optional ones that this build knows.
inline constexpr std::size_t kColumns = kRequiredColumns + 1;

/// Maps 0, -1, 1, -2, ... to 0, 1, 2, 3, ..., so that a small step back is a small number too.
[[nodiscard]] constexpr std::uint64_t zigzag(std::uint64_t difference) {
  return (difference << 1U) ^ (0 - (difference >> 63U));
}
[[nodiscard]] constexpr std::uint64_t unzigzag(std::uint64_t number) {
  return (number >> 1U) ^ (0 - (number & 1U));
}

struct RawBlock {
  std::string bytes;
  std::vector<std::size_t> column_ends;  ///< where in `bytes` one kind of data ends; a hint for compression
};

/// The texts that neighbouring rows have in one column.
struct Texts {
  std::string_view bytes{};               ///< back to back; without `ends`, the one text that all rows have
  std::span<const std::uint32_t> ends{};  ///< of each text
  std::uint32_t begin = 0;                ///< of the first one, counted like `ends`

  [[nodiscard]] std::string_view at(std::size_t row) const {
    if (ends.empty()) { return bytes; }
    const std::uint32_t from = row == 0 ? begin : ends[row - 1];
    return bytes.substr(from - begin, ends[row] - from);
  }
  [[nodiscard]] std::size_t total(std::size_t rows) const {
    return ends.empty() ? bytes.size() * rows : ends.back() - begin;
  }
};

/// Each row must set the same columns, each of them once. It keeps its buffers from block to block. What runs for each
/// value is inline: an event and its id have 33 of them.
class ColumnWriter {
 public:
  [[gnu::always_inline]] void number(Column column, std::uint64_t value) {
    Values& values = columns_[std::to_underlying(column)];
    values.is_used |= value != 0;
    char* const begin = values.room_for(values::kVarintBytesMax);
    grown(values, static_cast<std::size_t>(values::write_varint(begin, value) - begin));
  }
  /// For a number that is close to that of the row before.
  [[gnu::always_inline]] void delta(Column column, std::uint64_t value) {
    number(column, zigzag(value - std::exchange(columns_[std::to_underlying(column)].previous, value)));
  }
  /// A text that equals that of the row before takes one byte.
  [[gnu::always_inline]] void text(Column column, std::string_view value) {
    Values& texts = columns_[std::to_underlying(column) + 1U];
    const bool is_repeated = texts.repeats(value);
    number(column, is_repeated ? 0 : value.size() + 1);
    texts.previous = value.size();
    if (is_repeated || value.empty()) { return; }
    std::memcpy(texts.room_for(value.size()), value.data(), value.size());
    texts.is_used = true;
    grown(texts, value.size());
  }
  void end_row() { ++row_count_; }

  // --- each sets a column in so many rows; at least one
  /// Requires a value below 128. It also takes no row.
  void same_number(Column column, std::uint8_t value, std::size_t rows) {
    if (rows == 0) { return; }
    Values& values = columns_[std::to_underlying(column)];
    values.is_used |= value != 0;
    std::memset(values.room_for(rows), value, rows);
    grown(values, rows);
  }
  void same_delta(Column column, std::uint64_t value, std::size_t rows) {
    delta(column, value);
    same_number(column, 0, rows - 1);
  }
  /// For first, first + 1, ...
  void rising_deltas(Column column, std::uint64_t first, std::size_t rows) {
    delta(column, first);
    same_number(column, static_cast<std::uint8_t>(zigzag(1)), rows - 1);
    columns_[std::to_underlying(column)].previous += rows - 1;
  }
  /// For texts that often repeat.
  void repeating_texts(Column column, const Texts& texts, std::size_t rows);
  /// For texts that rarely do: their bytes are copied at once. If `texts` has ends but no bytes, only the sizes are
  /// written, and the caller provides the next column.
  void distinct_texts(Column column, const Texts& texts, std::size_t rows);
  /// The same for texts of one size, which is below 127.
  void equal_sized_texts(Column column, std::string_view bytes, std::size_t rows);
  void end_rows(std::size_t rows) { row_count_ += rows; }

  [[nodiscard]] std::size_t row_count() const { return row_count_; }
  /// The most that the block can take with one more row, whose texts have `text_bytes` together.
  [[nodiscard]] std::size_t size_with(std::size_t text_bytes) const;
  /// Returns the block, and begins an empty one.
  [[nodiscard]] RawBlock finish();

 private:
  struct Values {
    std::string buffer;
    std::size_t size = 0;        ///< of the part of the buffer that is written
    std::uint64_t previous = 0;  ///< the last number, or the size of the last text
    bool is_used = false;        ///< a column of nothing but zeros or empty texts is left out

    [[nodiscard]] std::string_view written() const { return {buffer.data(), size}; }
    /// Texts that differ mostly do so in their last byte.
    [[nodiscard, gnu::always_inline]] bool repeats(std::string_view text) const {
      return text.size() == previous &&
             (text.empty() || (buffer[size - 1] == text.back() && written().substr(size - text.size()) == text));
    }
    [[nodiscard, gnu::always_inline]] char* room_for(std::size_t bytes) {
      if (buffer.size() - size < bytes) [[unlikely]] { buffer.resize((2 * size) + bytes); }
      return buffer.data() + size;
    }
  };
  void grown(Values& values, std::size_t bytes) {
    values.size += bytes;
    size_ += bytes;
  }
  void append_texts(Column column, std::string_view bytes, std::size_t last_size);

  std::array<Values, kColumns> columns_;
  std::size_t row_count_ = 0;
  std::size_t size_ = 0;  ///< of all columns
};

/// Reads the values in the order in which they were written. Any bytes are safe: where a value is missing it returns 0
/// or an empty text, and is_exhausted() is false in the end. Texts point into the block.
class ColumnReader {
 public:
  /// The caller knows the required columns before `known_end`, and the optional ones before `optional_end`, which is at
  /// most kColumns. Errors: damaged; version for an unknown column that is required.
  [[nodiscard]] static std::expected<ColumnReader, Error> open(std::string_view block, Column known_end,
                                                               Column optional_end);

  [[nodiscard]] std::uint64_t row_count() const { return row_count_; }
  [[nodiscard]] bool has(Column column) const { return columns_[std::to_underlying(column)].is_present; }
  [[nodiscard, gnu::always_inline]] std::uint64_t number(Column column) {
    Values& values = columns_[std::to_underlying(column)];
    if (!values.is_present) { return 0; }
    if (values.rest.empty() || static_cast<std::uint8_t>(values.rest.front()) >= 0x80) { return long_number(values); }
    const auto small = static_cast<std::uint8_t>(values.rest.front());
    values.rest.remove_prefix(1);
    return small;
  }
  [[nodiscard, gnu::always_inline]] std::uint64_t delta(Column column) {
    const std::uint64_t difference = unzigzag(number(column));
    return columns_[std::to_underlying(column)].previous += difference;
  }
  [[nodiscard, gnu::always_inline]] std::string_view text(Column column) {
    Values& texts = columns_[std::to_underlying(column) + 1U];
    const std::uint64_t code = number(column);
    if (code == 0) { return texts.previous_text; }
    const std::string_view next = texts.rest.substr(0, code - 1);
    texts.rest.remove_prefix(next.size());
    texts.previous_text = next;
    has_overrun_ |= next.size() != code - 1;
    return next;
  }
  // --- each passes the values of so many rows; equal ones in a row, eight at a time
  void skip_deltas(Column column, std::uint64_t rows);
  void skip_texts(Column column, std::uint64_t rows);
  /// Returns how many of them are not 0.
  [[nodiscard]] std::uint64_t skip_numbers(Column column, std::uint64_t rows);

  /// Whether every value that was read was there.
  [[nodiscard]] bool is_intact() const { return !has_overrun_; }
  /// The same, and none is left.
  [[nodiscard]] bool is_exhausted() const;

 private:
  struct Values {
    std::string_view rest;
    bool is_present = false;
    std::uint64_t previous = 0;
    std::string_view previous_text;
  };
  ColumnReader() = default;
  /// One of several bytes, or one that is missing.
  [[nodiscard]] std::uint64_t long_number(Values& values);
  /// Reads the numbers of so many rows, and calls `take(number, times)` for each run of equal ones.
  void each_run(Column column, std::uint64_t rows, auto take);

  std::array<Values, kColumns> columns_;
  std::uint64_t row_count_ = 0;
  bool has_overrun_ = false;
};

}  // namespace weir::storage::packs
