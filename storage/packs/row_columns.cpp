// The columns of the rows that storage/packs/rows.hpp declares.
#include <algorithm>
#include <optional>
#include <type_traits>

#include "raft/check.hpp"
#include "storage/packs/rows.hpp"
#include "storage/row_format.hpp"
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

/// The columns of events and of ids, which write_rows() and EventRows also use one by one.
namespace of_event {
constexpr Column kTopic{0};
constexpr Column kOffset{2};
constexpr Column kPosition{3};
constexpr Column kTime{4};
constexpr Column kSource{5};
constexpr Column kId{7};
constexpr Column kKey{9};
constexpr Column kContentType{11};
constexpr Column kHeaders{13};
constexpr Column kBody{15};
constexpr Column kEntryOffset{17};
// Only in version 2:
constexpr Column kHasIdRow{18};
constexpr Column kFramedBody{19};
constexpr Column kEnd{21};
}  // namespace of_event

namespace of_id {
constexpr Column kTopic{0};
constexpr Column kSource{2};
constexpr Column kId{4};
constexpr Column kKind{6};
constexpr Column kLogIndex{7};
constexpr Column kOffset{8};
constexpr Column kPosition{9};
constexpr Column kTime{10};
constexpr Column kRequestNumber{11};
constexpr Column kContentDigest{12};
constexpr Column kDetail{14};
}  // namespace of_id

template <>
struct Layout<Event> {
  static constexpr Column kEnd{18};
  static void visit(auto& columns, auto& event) {
    columns.text(of_event::kTopic, event.topic);
    columns.delta(of_event::kOffset, event.offset.value);
    columns.delta(of_event::kPosition, event.position.value);
    columns.delta(of_event::kTime, event.time_ms);
    columns.text(of_event::kSource, event.source);
    columns.text(of_event::kId, event.id);
    columns.text(of_event::kKey, event.key);
    columns.text(of_event::kContentType, event.content_type);
    columns.text(of_event::kHeaders, event.headers);
    columns.text(of_event::kBody, event.body);
    columns.delta(of_event::kEntryOffset, event.entry_offset.value);
  }
  static bool is_valid(const Event& event) {
    return are_names(event.topic, event.source, event.id) && are_numbers(event.offset.value, event.position.value);
  }
};

template <>
struct Layout<Id> {
  static constexpr Column kEnd{16};
  static void visit(auto& columns, auto& id) {
    columns.text(of_id::kTopic, id.topic);
    columns.text(of_id::kSource, id.source);
    columns.text(of_id::kId, id.id);
    columns.kind(of_id::kKind, id.kind);
    columns.delta(of_id::kLogIndex, id.log_index.value);
    columns.delta(of_id::kOffset, id.offset.value);
    columns.delta(of_id::kPosition, id.position.value);
    columns.delta(of_id::kTime, id.time_ms);
    columns.delta(of_id::kRequestNumber, id.request_number);
    columns.text(of_id::kContentDigest, id.content_digest);
    columns.text(of_id::kDetail, id.detail);
  }
  static bool is_valid(const Id& id) {
    return are_names(id.topic, id.source, id.id) && id.kind <= IdKind::replaced &&
           are_numbers(id.log_index.value, id.offset.value, id.position.value);
  }
};

void visit_handle(auto& columns, unsigned first, auto& handle) {
  columns.delta(static_cast<Column>(first), handle.place);
  columns.delta(static_cast<Column>(first + 1), handle.stored_size);
  columns.delta(static_cast<Column>(first + 2), handle.raw_size);
  columns.delta(static_cast<Column>(first + 3), handle.checksum);
}

/// What the rows of both directories have in common.
bool is_valid_slice(const auto& slice) {
  return are_names(slice.topic) && slice.count > 0 &&
         are_numbers(slice.first_offset.value, slice.last_offset.value, slice.count, slice.first_row);
}

template <>
struct Layout<Slice> {
  static constexpr Column kEnd{19};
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
    visit_handle(columns, 11, slice.block);
    visit_handle(columns, 15, slice.id_block);
    columns.delta(Column{32}, slice.timestamps_below);
  }
  static bool is_valid(const Slice& slice) {
    return is_valid_slice(slice) && are_numbers(slice.first_position.value, slice.last_position.value);
  }
};

template <>
struct Layout<IdSlice> {
  static constexpr Column kEnd{15};
  static void visit(auto& columns, auto& slice) {
    columns.text(Column{0}, slice.topic);
    columns.flag(Column{2}, slice.is_loose);
    columns.delta(Column{3}, slice.first_index.value);
    columns.delta(Column{4}, slice.last_index.value);
    columns.delta(Column{5}, slice.first_offset.value);
    columns.delta(Column{6}, slice.last_offset.value);
    columns.delta(Column{7}, slice.first_time_ms);
    columns.delta(Column{8}, slice.last_time_ms);
    columns.number(Column{9}, slice.count);
    columns.delta(Column{10}, slice.first_row);
    visit_handle(columns, 11, slice.block);
  }
  static bool is_valid(const IdSlice& slice) {
    return is_valid_slice(slice) && are_numbers(slice.first_index.value, slice.last_index.value);
  }
};

template <>
struct Layout<IndexRow> {
  static constexpr Column kEnd{6};
  static void visit(auto& columns, auto& row) {
    columns.text(Column{0}, row.last_key);
    visit_handle(columns, 2, row.block);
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
  void flag(Column column, const bool& value) const { block.number(column, value ? 1 : 0); }
};

struct FieldReader {
  ColumnReader& block;
  [[gnu::always_inline]] void number(Column column, std::uint64_t& value) const { value = block.number(column); }
  [[gnu::always_inline]] void delta(Column column, std::uint64_t& value) const { value = block.delta(column); }
  [[gnu::always_inline]] void text(Column column, std::string_view& value) const { value = block.text(column); }
  [[gnu::always_inline]] void kind(Column column, IdKind& value) const {
    value = static_cast<IdKind>(std::min<std::uint64_t>(block.number(column), UINT8_MAX));
  }
  void flag(Column column, bool& value) const { value = block.number(column) != 0; }
};

struct FieldSkipper {
  ColumnReader& block;
  std::uint64_t rows;
  void delta(Column column, std::uint64_t /*value*/) const { block.skip_deltas(column, rows); }
  void text(Column column, std::string_view /*value*/) const { block.skip_texts(column, rows); }
};

template <class Row>
std::expected<ColumnReader, Error> open_columns(std::string_view block, Column end = Layout<Row>::kEnd) {
  auto columns = ColumnReader::open(block, end, kOptionalEnd<Row>);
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

}  // namespace

void write_row(ColumnWriter& block, const Event& event) {
  write_fields(block, event);
}

void write_row(ColumnWriter& block, const Id& id) {
  write_fields(block, id);
}

void write_row(ColumnWriter& block, const Slice& slice) {
  write_fields(block, slice);
}

void write_row(ColumnWriter& block, const IdSlice& slice) {
  write_fields(block, slice);
}

void write_row(ColumnWriter& block, const IndexRow& row) {
  write_fields(block, row);
}

void write_rows(ColumnWriter& events, ColumnWriter& ids, const EventSpan& span) {
  const std::size_t rows = span.count;
  WEIR_CHECK(rows > 0 && are_names(span.topic) && are_numbers(span.offset.value + rows, span.position.value + rows));
  const bool has_ids = !span.content_digests.empty();
  const Texts topic{.bytes = span.topic};
  const Texts none;
  events.repeating_texts(of_event::kTopic, topic, rows);
  events.rising_deltas(of_event::kOffset, span.offset.value, rows);
  events.rising_deltas(of_event::kPosition, span.position.value, rows);
  events.same_delta(of_event::kTime, span.time_ms, rows);
  events.repeating_texts(of_event::kSource, has_ids ? none : span.source, rows);
  events.distinct_texts(of_event::kId, has_ids ? none : span.id, rows);
  events.repeating_texts(of_event::kKey, span.key, rows);
  events.repeating_texts(of_event::kContentType, span.content_type, rows);
  events.repeating_texts(of_event::kHeaders, span.headers, rows);
  events.repeating_texts(of_event::kBody, span.is_framed ? none : span.body, rows);
  events.same_delta(of_event::kEntryOffset, span.entry_offset.value, rows);
  events.same_number(of_event::kHasIdRow, has_ids ? 1 : 0, rows);
  events.distinct_texts(of_event::kFramedBody, span.is_framed ? span.body : none, rows);
  events.end_rows(rows);
  if (!has_ids) { return; }
  ids.repeating_texts(of_id::kTopic, topic, rows);
  ids.repeating_texts(of_id::kSource, span.source, rows);
  ids.distinct_texts(of_id::kId, span.id, rows);
  ids.same_delta(of_id::kLogIndex, span.log_index.value, rows);
  ids.rising_deltas(of_id::kOffset, span.offset.value, rows);
  ids.rising_deltas(of_id::kPosition, span.position.value, rows);
  ids.same_delta(of_id::kTime, span.time_ms, rows);
  ids.same_delta(of_id::kRequestNumber, span.request_number, rows);
  ids.equal_sized_texts(of_id::kContentDigest, span.content_digests, rows);
  ids.end_rows(rows);
}

void append_framed_column(RawBlock& events, std::uint64_t body_bytes) {
  values::append_varint(events.bytes, std::to_underlying(of_event::kFramedBody) + 1U);
  values::append_varint(events.bytes, body_bytes);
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

std::expected<void, Error> EventRows::rewind() {
  const std::string_view bytes = block_.view();
  WEIR_CHECK(id_bytes_ <= bytes.size(), id_bytes_);
  const std::size_t event_bytes = bytes.size() - id_bytes_;
  auto events = open_columns<Event>(bytes.substr(0, event_bytes), of_event::kEnd);
  if (!events) { return std::unexpected(std::move(events.error())); }
  if (events->has(of_event::kHasIdRow)) {
    auto ids = open_columns<Id>(bytes.substr(event_bytes));
    if (!ids) { return std::unexpected(std::move(ids.error())); }
    ids_ = *ids;
  }
  columns_ = *events;
  next_row_ = 0;
  return {};
}

void EventRows::skip(std::uint64_t rows) {
  const FieldSkipper fields{.block = *columns_, .rows = rows};
  const Event any;
  Layout<Event>::visit(fields, any);
  columns_->skip_texts(of_event::kFramedBody, rows);
  if (!ids_) { return; }
  const std::uint64_t id_rows = columns_->skip_numbers(of_event::kHasIdRow, rows);
  ids_->skip_texts(of_id::kSource, id_rows);
  ids_->skip_texts(of_id::kId, id_rows);
  ids_->skip_deltas(of_id::kPosition, id_rows);
}

std::expected<void, Error> EventRows::complete_events() {
  ColumnReader& columns = *columns_;
  if (columns.has(of_event::kFramedBody)) {
    for (Event& event : events_) {
      if (const std::string_view body = columns.text(of_event::kFramedBody); !body.empty()) { event.body = body; }
    }
  }
  if (!ids_) { return {}; }
  ColumnReader& ids = *ids_;
  for (Event& event : events_) {
    if (columns.number(of_event::kHasIdRow) == 0) { continue; }
    event.source = ids.text(of_id::kSource);
    event.id = ids.text(of_id::kId);
    if (ids.delta(of_id::kPosition) != event.position.value || !ids.is_intact() || !are_names(event.source, event.id)) {
      return damaged("a block of ids does not fit its events");
    }
  }
  return {};
}

std::expected<std::span<const Event>, Error> EventRows::read(std::uint64_t first_row, std::uint64_t count) {
  if (!columns_ || first_row < next_row_) {
    if (auto opened = rewind(); !opened) { return std::unexpected(std::move(opened.error())); }
  }
  ColumnReader& columns = *columns_;
  if (first_row > columns.row_count() || count > columns.row_count() - first_row) {
    return damaged("a block has fewer events than the directory says");
  }
  if (first_row > next_row_) { skip(first_row - next_row_); }
  next_row_ = first_row + count;
  resize_rows(events_, count);
  auto decoded = read_fields(columns, events_);
  if (decoded) { decoded = complete_events(); }
  if (decoded && !(next_row_ == columns.row_count() ? columns.is_exhausted() : columns.is_intact())) {
    decoded = uneven_columns();
  }
  if (decoded) { return events_; }
  columns_.reset();
  return std::unexpected(std::move(decoded.error()));
}

std::expected<std::span<const Event>, Error> EventRows::read_all() {
  if (auto opened = rewind(); !opened) { return std::unexpected(std::move(opened.error())); }
  return read(0, columns_->row_count());
}

template std::expected<std::vector<Event>, Error> read_rows(std::string_view);
template std::expected<std::vector<Id>, Error> read_rows(std::string_view);
template std::expected<std::vector<Slice>, Error> read_rows(std::string_view);
template std::expected<std::vector<IdSlice>, Error> read_rows(std::string_view);
template std::expected<std::vector<IndexRow>, Error> read_rows(std::string_view);

}  // namespace weir::storage::packs
