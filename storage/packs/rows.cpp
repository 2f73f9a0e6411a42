#include "storage/packs/rows.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <type_traits>

#include "raft/check.hpp"
#include "storage/row_format.hpp"
#include "values/partition_name.hpp"
#include "values/stored_header.hpp"
#include "values/varint.hpp"

namespace weir::storage::packs {
namespace {

bool are_names(auto... names) {
  return ((names.size() <= kNameBytesMax) && ...);
}

bool are_numbers(auto... numbers) {
  return ((numbers < kNumberLimit) && ...);
}

/// The columns of a kind of row. Writing and reading both go through visit(), so they cannot disagree. The numbers are
/// on disk, and never re-used.
template <class Row>
struct Layout;

template <>
struct Layout<Event> {
  static constexpr Column kEnd{18};
  static void visit(auto& columns, auto& event) {
    columns.text(Column{0}, event.topic);
    columns.delta(Column{2}, event.offset.value);
    columns.delta(Column{3}, event.position.value);
    columns.delta(Column{4}, event.time_ms);
    columns.text(Column{5}, event.source);
    columns.text(Column{7}, event.id);
    columns.text(Column{9}, event.key);
    columns.text(Column{11}, event.content_type);
    columns.text(Column{13}, event.headers);
    columns.text(Column{15}, event.body);
    columns.delta(Column{17}, event.entry_offset.value);
  }
  static bool is_valid(const Event& event) {
    return are_names(event.topic, event.source, event.id) && are_numbers(event.offset.value, event.position.value);
  }
};

template <>
struct Layout<Id> {
  static constexpr Column kEnd{16};
  static void visit(auto& columns, auto& id) {
    columns.text(Column{0}, id.topic);
    columns.text(Column{2}, id.source);
    columns.text(Column{4}, id.id);
    columns.kind(Column{6}, id.kind);
    columns.delta(Column{7}, id.log_index.value);
    columns.delta(Column{8}, id.offset.value);
    columns.delta(Column{9}, id.position.value);
    columns.delta(Column{10}, id.time_ms);
    columns.delta(Column{11}, id.request_number);
    columns.text(Column{12}, id.content_digest);
    columns.text(Column{14}, id.detail);
  }
  static bool is_valid(const Id& id) {
    return are_names(id.topic, id.source, id.id) && id.kind <= IdKind::batch_key &&
           are_numbers(id.log_index.value, id.offset.value, id.position.value);
  }
};

template <>
struct Layout<Slice> {
  static constexpr Column kEnd{15};
  static void visit(auto& columns, auto& slice) {
    columns.text(Column{0}, slice.topic);
    columns.delta(Column{2}, slice.first_offset.value);
    columns.delta(Column{3}, slice.last_offset.value);
    columns.delta(Column{4}, slice.first_position.value);
    columns.delta(Column{5}, slice.last_position.value);
    columns.delta(Column{6}, slice.first_time_ms);
    columns.delta(Column{7}, slice.last_time_ms);
    columns.number(Column{8}, slice.count);
    columns.number(Column{9}, slice.body_bytes);
    columns.delta(Column{10}, slice.first_row);
    columns.delta(Column{11}, slice.block.place);
    columns.delta(Column{12}, slice.block.stored_size);
    columns.delta(Column{13}, slice.block.raw_size);
    columns.delta(Column{14}, slice.block.checksum);
    columns.delta(Column{32}, slice.timestamps_below);
  }
  static bool is_valid(const Slice& slice) {
    return are_names(slice.topic) && slice.count > 0 &&
           are_numbers(slice.first_offset.value, slice.last_offset.value, slice.first_position.value,
                       slice.last_position.value, slice.count, slice.first_row);
  }
};

template <>
struct Layout<IndexRow> {
  static constexpr Column kEnd{6};
  static void visit(auto& columns, auto& row) {
    columns.text(Column{0}, row.last_key);
    columns.delta(Column{2}, row.block.place);
    columns.delta(Column{3}, row.block.stored_size);
    columns.delta(Column{4}, row.block.raw_size);
    columns.delta(Column{5}, row.block.checksum);
  }
  static bool is_valid(const IndexRow& row) { return row.last_key.size() <= 3 * kNameBytesMax + 2; }
};

/// Only slices have an optional column.
template <class Row>
constexpr auto kOptionalEnd = static_cast<Column>(std::is_same_v<Row, Slice> ? kColumns : kRequiredColumns);

struct FieldWriter {
  ColumnWriter& block;
  [[gnu::always_inline]] void number(Column column, std::uint64_t value) const { block.number(column, value); }
  [[gnu::always_inline]] void delta(Column column, std::uint64_t value) const { block.delta(column, value); }
  [[gnu::always_inline]] void text(Column column, std::string_view value) const { block.text(column, value); }
  [[gnu::always_inline]] void kind(Column column, IdKind value) const {
    block.number(column, std::to_underlying(value));
  }
};

struct FieldReader {
  ColumnReader& block;
  [[gnu::always_inline]] void number(Column column, std::uint64_t& value) const { value = block.number(column); }
  [[gnu::always_inline]] void delta(Column column, std::uint64_t& value) const { value = block.delta(column); }
  [[gnu::always_inline]] void text(Column column, std::string_view& value) const { value = block.text(column); }
  [[gnu::always_inline]] void kind(Column column, IdKind& value) const {
    value = static_cast<IdKind>(std::min<std::uint64_t>(block.number(column), UINT8_MAX));
  }
};

struct FieldSkipper {
  ColumnReader& block;
  std::uint64_t rows;
  void delta(Column column, std::uint64_t /*value*/) const { block.skip_deltas(column, rows); }
  void text(Column column, std::string_view /*value*/) const { block.skip_texts(column, rows); }
};

template <class Row>
std::expected<ColumnReader, Error> open_columns(std::string_view block) {
  auto columns = ColumnReader::open(block, Layout<Row>::kEnd, kOptionalEnd<Row>);
  if (columns && columns->row_count() > kRowsMax<Row>) { return damaged("a block has too many rows"); }
  return columns;
}

template <class Row>
std::expected<void, Error> read_fields(ColumnReader& columns, std::vector<Row>& rows) {
  const FieldReader fields{columns};
  for (Row& row : rows) {
    Layout<Row>::visit(fields, row);
    if (!Layout<Row>::is_valid(row)) { return damaged("a block has a row that is out of range"); }
  }
  return {};
}

/// Copying a blank row is several times faster than the `rep stos` with which g++ would clear each one.
template <class Row>
[[gnu::noinline]] void resize_rows(std::vector<Row>& rows, std::size_t count, const Row& blank = {}) {
  rows.resize(count, blank);
}

std::unexpected<Error> uneven_columns() {
  return damaged("the columns of a block do not have its count of rows");
}

template <class Row>
void write_fields(ColumnWriter& block, const Row& row) {
  WEIR_CHECK(Layout<Row>::is_valid(row));
  const FieldWriter fields{block};
  Layout<Row>::visit(fields, row);
  block.end_row();
}

std::optional<std::string_view> take_text(std::string_view& in) {
  const auto size = values::take_varint(in);
  if (!size || *size > in.size()) { return std::nullopt; }
  const std::string_view text = in.substr(0, *size);
  in.remove_prefix(*size);
  return text;
}

std::expected<void, Error> each_header(std::string_view encoded, auto take) {
  while (!encoded.empty()) {
    const auto header = take_header(encoded);
    if (!header) { return damaged("the headers of an event are cut off"); }
    take(*header);
  }
  return {};
}

}  // namespace

void append_header(std::string& encoded, const Header& header) {
  for (const std::string_view text : {header.first, header.second}) {
    values::append_varint(encoded, text.size());
    encoded += text;
  }
}

std::string encode_headers(std::span<const Header> headers) {
  std::string encoded;
  for (const Header& header : headers) { append_header(encoded, header); }
  return encoded;
}

[[gnu::flatten]] std::optional<Header> take_header(std::string_view& encoded) {
  const auto name = take_text(encoded);
  const auto value = take_text(encoded);
  if (!name || !value) { return std::nullopt; }
  return Header(*name, *value);
}

std::expected<std::vector<Header>, Error> decode_headers(std::string_view encoded) {
  std::vector<Header> headers;
  auto decoded = each_header(encoded, [&headers](const Header& header) { headers.push_back(header); });
  if (!decoded) { return std::unexpected(std::move(decoded.error())); }
  return headers;
}

std::expected<std::uint64_t, Error> timestamp_bound(const Event& event) {
  auto created_ms = static_cast<std::int64_t>(event.time_ms);
  auto decoded = each_header(event.headers, [&created_ms](const Header& header) {
    if (header.first == values::kCreatedHeader) { created_ms = values::created_or(header.second, created_ms); }
  });
  if (!decoded) { return std::unexpected(std::move(decoded.error())); }
  return static_cast<std::uint64_t>(std::max<std::int64_t>(created_ms, 0)) + 1;
}

std::int64_t Slice::largest_timestamp() const {
  constexpr std::uint64_t kAny = std::numeric_limits<std::int64_t>::max();
  return static_cast<std::int64_t>(timestamps_below == 0 ? kAny : std::min(timestamps_below - 1, kAny));
}

void Slice::add(const Event& event) {
  if (count++ == 0) {
    first_offset = event.offset;
    first_position = event.position;
    first_time_ms = event.time_ms;
  }
  last_offset = event.offset;
  last_position = event.position;
  last_time_ms = event.time_ms;
  body_bytes += event.body.size();
}

bool Slice::precedes(const Event& event) const {
  return last_offset < event.offset && last_position < event.position && last_time_ms <= event.time_ms;
}

void append_sort_key(std::string& keys, const Id& id) {
  const std::string_view topic = values::whole_topic(id.topic);
  const std::size_t begin = keys.size();
  const std::size_t end = begin + topic.size() + id.source.size() + id.id.size() + 2;
  keys.resize_and_overwrite(end, [&](char* data, std::size_t /*room*/) {
    char* out = data + begin;
    for (const std::string_view scope : {topic, id.source}) {
      out += scope.copy(out, scope.size());
      *out++ = '\0';
    }
    id.id.copy(out, id.id.size());
    return end;
  });
}

void write_sort_key(std::string& key, const Id& id) {
  key.clear();
  append_sort_key(key, id);
}

void write_sort_key(std::string& key, const Slice& slice) {
  key = slice.topic;
}

std::size_t text_bytes(const Event& event) {
  return event.topic.size() + event.source.size() + event.id.size() + event.key.size() + event.content_type.size() +
         event.headers.size() + event.body.size();
}

std::size_t text_bytes(const Id& id) {
  return id.topic.size() + id.source.size() + id.id.size() + id.content_digest.size() + id.detail.size();
}

std::size_t text_bytes(const Slice& slice) {
  return slice.topic.size();
}

void write_row(ColumnWriter& block, const Event& event) {
  write_fields(block, event);
}

void write_row(ColumnWriter& block, const Id& id) {
  write_fields(block, id);
}

void write_row(ColumnWriter& block, const Slice& slice) {
  write_fields(block, slice);
}

void write_row(ColumnWriter& block, const IndexRow& row) {
  write_fields(block, row);
}

template <class Row>
std::expected<std::vector<Row>, Error> read_rows(std::string_view block) {
  auto columns = open_columns<Row>(block);
  if (!columns) { return std::unexpected(std::move(columns.error())); }
  std::vector<Row> rows;
  resize_rows(rows, columns->row_count());
  if (auto read = read_fields(*columns, rows); !read) { return std::unexpected(std::move(read.error())); }
  if (!columns->is_exhausted()) { return uneven_columns(); }
  return rows;
}

std::expected<std::span<const Event>, Error> EventRows::read(std::uint64_t first_row, std::uint64_t count) {
  if (!columns_ || first_row < next_row_) {
    auto opened = open_columns<Event>(block_.view());
    if (!opened) { return std::unexpected(std::move(opened.error())); }
    columns_ = *opened;
    next_row_ = 0;
  }
  ColumnReader& columns = *columns_;
  if (first_row > columns.row_count() || count > columns.row_count() - first_row) {
    return damaged("a block has fewer events than the directory says");
  }
  if (first_row > next_row_) {
    const FieldSkipper fields{.block = columns, .rows = first_row - next_row_};
    const Event any;
    Layout<Event>::visit(fields, any);
  }
  next_row_ = first_row + count;
  resize_rows(events_, count);
  auto decoded = read_fields(columns, events_);
  if (decoded && !(next_row_ == columns.row_count() ? columns.is_exhausted() : columns.is_intact())) {
    decoded = uneven_columns();
  }
  if (decoded) { return events_; }
  columns_.reset();
  return std::unexpected(std::move(decoded.error()));
}

template std::expected<std::vector<Event>, Error> read_rows(std::string_view);
template std::expected<std::vector<Id>, Error> read_rows(std::string_view);
template std::expected<std::vector<Slice>, Error> read_rows(std::string_view);
template std::expected<std::vector<IndexRow>, Error> read_rows(std::string_view);

}  // namespace weir::storage::packs
