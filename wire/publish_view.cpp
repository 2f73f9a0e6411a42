#include <algorithm>

#include "values/event_marks.hpp"
#include "values/header_size.hpp"
#include "values/little_endian.hpp"
#include "values/stored_header.hpp"
#include "wire/entry_generated.h"
#include "wire/entry_limits.hpp"
#include "wire/flat.hpp"
#include "wire/framed_bodies.hpp"
#include "wire/publish_columns.hpp"
#include "wire/rules.hpp"

namespace weir::wire {
namespace {

PublishColumns columns_of(const fbs::PublishEntry& entry) {
  PublishColumns columns;
  columns.request_end = elements(entry.request_end());
  columns.request_id = {elements(entry.request_id_end()), blob_of(entry.request_id())};
  columns.request_number = elements(entry.request_number());
  columns.body = BlobColumn{elements(entry.body_end()), blob_of(entry.body())};
  columns.body.frame_first_event = elements(entry.frame_first_event());
  columns.body.frame_end_event = elements(entry.frame_end_event());
  columns.body.frames = {elements(entry.frame_end()), blob_of(entry.frame())};
  columns.digest = {elements(entry.digest_end()), blob_of(entry.digest())};
  columns.topic = {texts_of(entry.topics()), elements(entry.topic())};
  columns.id = {elements(entry.id_end()), blob_of(entry.id())};
  columns.source = {elements(entry.source_end()), blob_of(entry.source())};
  columns.key = {elements(entry.key_end()), blob_of(entry.key())};
  columns.content_type = {texts_of(entry.content_types()), elements(entry.content_type())};
  columns.header_event = elements(entry.header_event());
  columns.header_name = {texts_of(entry.header_names()), elements(entry.header_name())};
  columns.header_value = {elements(entry.header_value_end()), blob_of(entry.header_value())};
  columns.expectation_request = elements(entry.expectation_request());
  columns.expectation_topics = texts_of(entry.expectation_topic());
  columns.expectation_next = elements(entry.expectation_next());
  columns.commit_request = elements(entry.commit_request());
  columns.commit_groups = texts_of(entry.commit_group());
  columns.commit_lease = elements(entry.commit_lease());
  columns.commit_position = elements(entry.commit_position());
  columns.take_event = elements(entry.take_event());
  columns.take_position = elements(entry.take_position());
  columns.differing_event = elements(entry.differing_event());
  columns.placed_event = elements(entry.placed_event());
  columns.producer_request = elements(entry.producer_request());
  columns.producer_id = elements(entry.producer_id());
  columns.producer_sequence = elements(entry.producer_sequence());
  columns.following_request = elements(entry.following_request());
  columns.copy_request = elements(entry.copy_request());
  columns.copy_terms = elements(entry.copy_terms());
  columns.principal_request = elements(entry.principal_request());
  columns.principal = elements(entry.principal());
  return columns;
}

/// The rows [from, to) of an ascending column that hold `value`.
struct Rows {
  std::uint32_t from;
  std::uint32_t to;
};

/// No search is needed where every value has as many rows as the others, as with the headers of one producer.
Rows rows_with(std::span<const std::uint32_t> column, std::uint32_t value) {
  if (column.empty() || value > column.back()) {
    const auto end = static_cast<std::uint32_t>(column.size());
    return {end, end};
  }
  // One row for each is the usual case, and needs no division.
  const std::uint64_t values = std::uint64_t{column.back()} + 1;
  auto from = column.size() == values ? value : static_cast<std::uint32_t>(value * column.size() / values);
  if (column[from] < value || (from > 0 && column[from - 1] >= value)) {
    from = static_cast<std::uint32_t>(std::ranges::lower_bound(column, value) - column.begin());
  }
  std::uint32_t to = from;
  while (to < column.size() && column[to] == value) { ++to; }
  return {from, to};
}

}  // namespace

PublishView::PublishView(raft::Bytes data) {
  const auto& entry = *flatbuffers::GetRoot<fbs::PublishEntry>(data.data());
  state_ = std::make_shared<const State>(State{std::move(data), entry.time_ms().value_or(0), columns_of(entry)});
}

PublishView::PublishView(std::shared_ptr<const State> state) : state_(std::move(state)) {}

std::expected<PublishView, Error> PublishView::verify(raft::Bytes data) {
  return verify_with(std::move(data), nullptr);
}

std::expected<PublishView, Error> PublishView::verify_with(raft::Bytes data, DecompressFrame decompress_frame) {
  if (data.size() > kMergedBytesMax) {
    return std::unexpected(Error{Errc::too_large, "PUBLISH entry: " + std::to_string(data.size()) + " bytes"});
  }
  data = aligned(std::move(data));
  // There is one table without nesting: everything else is vectors.
  const auto* entry = verified<fbs::PublishEntry>(data.view(), VerifyLimits{.depth = 1, .tables = 1});
  if (entry == nullptr) { return malformed("PUBLISH entry: not a FlatBuffer of this schema"); }
  if (!entry->time_ms() || *entry->time_ms() >= kNumberLimit) { return malformed("PUBLISH entry: no valid time"); }
  for (const auto* longs : {entry->expectation_next(), entry->commit_lease(), entry->commit_position(),
                            entry->request_number(), entry->take_position(), entry->producer_id(),
                            entry->producer_sequence(), entry->copy_terms(), entry->principal()}) {
    if (longs != nullptr && !well_placed(longs->Data(), kAlignment)) {
      return malformed("PUBLISH entry: expectations, commits, takes, producers or request numbers are not aligned");
    }
  }
  auto state = std::make_shared<State>(State{std::move(data), *entry->time_ms(), columns_of(*entry)});
  const PublishColumns& columns = state->columns;
  if (decompress_frame == nullptr && (columns.frame_count() > 0 || columns.digest.present())) {
    return malformed("PUBLISH entry: frames and digests are for brokers, not for clients");
  }
  if (const BrokenRule rule = broken_rule(columns); rule.text != nullptr) {
    return std::unexpected(Error{Errc::malformed, std::string("PUBLISH entry: ") + rule.text, rule.reason});
  }
  if (columns.frame_count() > 0) {
    state->framed = std::make_shared<const FramedBodies>(columns.body, decompress_frame);
  }
  return PublishView(std::shared_ptr<const State>(std::move(state)));
}

std::uint64_t PublishView::time_ms() const {
  return state_->time_ms;
}
std::uint32_t PublishView::request_count() const {
  return state_->columns.request_count();
}
std::uint32_t PublishView::event_count() const {
  return state_->columns.event_count();
}
const std::vector<std::string_view>& PublishView::topics() const {
  return state_->columns.topic.names;
}
std::uint32_t PublishView::topic_number(std::uint32_t ordinal) const {
  return state_->columns.topic.number(ordinal);
}
std::string_view PublishView::topic(std::uint32_t ordinal) const {
  return state_->columns.topic.at(ordinal);
}
std::string_view PublishView::content_type(std::uint32_t ordinal) const {
  return state_->columns.content_type.at(ordinal);
}
bool PublishView::is_tombstone(std::uint32_t ordinal) const {
  return body_size(ordinal) == 0 && wire::is_tombstone(content_type(ordinal), {});
}
bool PublishView::may_differ(std::uint32_t ordinal) const {
  return std::ranges::binary_search(state_->columns.differing_event, ordinal);
}
std::string_view PublishView::id(std::uint32_t ordinal) const {
  return state_->columns.id.at(ordinal);
}
std::string_view PublishView::source(std::uint32_t ordinal) const {
  return state_->columns.source.at(ordinal);
}
std::string_view PublishView::key(std::uint32_t ordinal) const {
  return state_->columns.key.at(ordinal);
}
std::size_t PublishView::body_size(std::uint32_t ordinal) const {
  return state_->columns.body.size(ordinal);
}
const raft::Bytes& PublishView::bytes() const {
  return state_->data;
}
const PublishColumns& PublishView::columns() const {
  return state_->columns;
}

std::string_view PublishView::bodies(std::uint32_t first, std::uint32_t count) const {
  if (has_frames()) { return state_->framed->bodies(first, count); }
  const BodyColumn& column = state_->columns.body;
  return column.unframed.substr(column.begin(first), column.begin(first + count) - column.begin(first));
}
bool PublishView::decompress(std::uint32_t frame) const {
  return state_->framed->decompress(frame);
}
bool PublishView::is_decompressed(std::uint32_t frame) const {
  return state_->framed->is_decompressed(frame);
}
bool PublishView::has_frames() const {
  return state_->framed != nullptr;
}

std::optional<Hash128> PublishView::carried_digest(std::uint32_t ordinal) const {
  std::string_view bytes = state_->columns.digest.at(ordinal);
  if (bytes.empty()) { return std::nullopt; }
  const auto high = little_endian::take<std::uint64_t>(bytes);
  return Hash128{.high = high, .low = little_endian::take<std::uint64_t>(bytes)};
}

std::size_t PublishView::plain_bytes() const {
  const BodyColumn& column = state_->columns.body;
  return state_->data.size() - column.frames.blob.size() + column.framed_bytes();
}

std::size_t PublishView::merged_bytes_max() const {
  const PublishColumns* part = &state_->columns;
  return written_bytes_max({&part, 1});
}

RequestView PublishView::request(std::uint32_t number) const {
  const auto& columns = state_->columns;
  RequestView request;
  request.first_event = number == 0 ? 0 : columns.request_end[number - 1];
  request.event_count = columns.request_end[number] - request.first_event;
  request.request_id = columns.request_id.at(number);
  const auto rows = rows_with(columns.expectation_request, number);
  for (auto row = rows.from; row < rows.to; ++row) {
    request.expectations.push_back({columns.expectation_topics[row], Offset{columns.expectation_next[row]}});
  }
  const auto commits = rows_with(columns.commit_request, number);
  for (auto row = commits.from; row < commits.to; ++row) {
    request.commits.push_back(
        {columns.commit_groups[row], columns.commit_lease[row], Position{columns.commit_position[row]}});
  }
  const auto end = request.first_event + request.event_count;
  for (auto row = rows_with(columns.take_event, request.first_event).from;
       row < columns.take_event.size() && columns.take_event[row] < end; ++row) {
    request.takes.push_back({columns.take_event[row], Position{columns.take_position[row]}});
  }
  if (const auto [row, past] = rows_with(columns.producer_request, number); row < past) {
    request.producer = {.id = columns.producer_id[row],
                        .epoch = static_cast<std::uint16_t>(columns.producer_sequence[row] / kSequenceLimit),
                        .sequence = static_cast<std::uint32_t>(columns.producer_sequence[row] % kSequenceLimit),
                        .follows = std::ranges::binary_search(columns.following_request, number)};
  }
  if (const auto [row, past] = rows_with(columns.copy_request, number); row < past) {
    request.copy = {.stores_duplicates = (columns.copy_terms[row] & PublishColumns::kStoresDuplicates) != 0,
                    .passes_quotas = (columns.copy_terms[row] & PublishColumns::kPassesQuotas) != 0};
  }
  if (const auto [row, past] = rows_with(columns.principal_request, number); row < past) {
    request.principal = columns.principal[row];
  }
  return request;
}

std::uint64_t PublishView::number_of(std::uint32_t request) const {
  const auto& numbers = state_->columns.request_number;
  return numbers.empty() ? 0 : numbers[request];
}

std::uint32_t PublishView::request_of(std::uint32_t ordinal) const {
  const auto& ends = state_->columns.request_end;
  return static_cast<std::uint32_t>(std::ranges::upper_bound(ends, ordinal) - ends.begin());
}

bool PublishView::has_empty_key(std::uint32_t ordinal) const {
  const auto& columns = state_->columns;
  if (!columns.key.at(ordinal).empty()) { return false; }
  const auto rows = rows_with(columns.header_event, ordinal);
  for (auto row = rows.from; row < rows.to; ++row) {
    if (columns.header_name.at(row) == values::kEmptyKeyHeader) { return true; }
  }
  return false;
}

std::int64_t PublishView::timestamp(std::uint32_t ordinal, std::uint64_t log_time_ms) const {
  const auto& columns = state_->columns;
  auto created_ms = static_cast<std::int64_t>(log_time_ms);
  const auto rows = rows_with(columns.header_event, ordinal);
  for (auto row = rows.from; row < rows.to; ++row) {
    if (columns.header_name.at(row) == values::kCreatedHeader) {
      created_ms = values::created_or(columns.header_value.at(row), created_ms);
    }
  }
  return created_ms;
}

bool PublishView::has_timestamps() const {
  const auto& names = state_->columns.header_name.names;
  return std::ranges::find(names, values::kCreatedHeader) != names.end();
}

bool PublishView::has_marks() const {
  return std::ranges::any_of(state_->columns.header_name.names, values::is_mark);
}

std::optional<std::string_view> PublishView::mark(std::uint32_t ordinal, std::string_view name) const {
  const auto& columns = state_->columns;
  const auto rows = rows_with(columns.header_event, ordinal);
  for (auto row = rows.from; row < rows.to; ++row) {
    if (columns.header_name.at(row) == name) { return columns.header_value.at(row); }
  }
  return std::nullopt;
}

std::size_t PublishView::counted_header_size(std::uint32_t ordinal) const {
  const auto& columns = state_->columns;
  const auto rows = rows_with(columns.header_event, ordinal);
  values::HeaderSize size;
  for (auto row = rows.from; row < rows.to; ++row) {
    size.add(columns.header_name.at(row), columns.header_value.at(row));
  }
  return size.counted();
}

EventView PublishView::event(std::uint32_t ordinal) const {
  EventView event;
  read_event(ordinal, event);
  return event;
}

void PublishView::read_event(std::uint32_t ordinal, EventView& event) const {
  const auto& columns = state_->columns;
  const auto rows = rows_with(columns.header_event, ordinal);
  event.headers.clear();
  event.headers.reserve(rows.to - rows.from);
  for (auto row = rows.from; row < rows.to; ++row) {
    event.headers.push_back({columns.header_name.at(row), columns.header_value.at(row)});
  }
  event.topic = columns.topic.at(ordinal);
  event.id = columns.id.at(ordinal);
  event.source = columns.source.at(ordinal);
  event.key = columns.key.at(ordinal);
  event.content_type = columns.content_type.at(ordinal);
  event.body = body(ordinal);
  event.may_differ = may_differ(ordinal);
}

bool PublishView::is_batch() const {
  return state_->columns.request_id.present() || !state_->columns.commit_request.empty();
}

bool PublishView::has_only_single_events() const {
  return request_count() == event_count() && state_->columns.expectation_request.empty() && !is_batch() &&
         !has_takes() && !has_producers() && !has_copies() && !has_placed();
}

bool PublishView::has_takes() const {
  return !state_->columns.take_event.empty();
}

bool PublishView::has_producers() const {
  return !state_->columns.producer_request.empty();
}

bool PublishView::has_copies() const {
  return !state_->columns.copy_request.empty();
}

bool PublishView::has_placed() const {
  return !state_->columns.placed_event.empty();
}

bool PublishView::is_placed(std::uint32_t ordinal) const {
  return std::ranges::binary_search(state_->columns.placed_event, ordinal);
}

bool PublishView::every_event_has_id() const {
  const auto& id = state_->columns.id;
  if (!id.present() || id.ends.front() == 0) { return false; }
  return std::ranges::adjacent_find(id.ends) == id.ends.end();
}

}  // namespace weir::wire
