#include "storage/packs/rows.hpp"

#include <algorithm>
#include <limits>
#include <optional>

#include "storage/row_format.hpp"
#include "values/partition_name.hpp"
#include "values/stored_header.hpp"
#include "values/varint.hpp"

namespace weir::storage::packs {
namespace {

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

std::expected<std::uint64_t, Error> bound_with_headers(std::uint64_t time_ms, std::string_view headers) {
  auto created_ms = static_cast<std::int64_t>(time_ms);
  auto decoded = each_header(headers, [&created_ms](const Header& header) {
    if (header.first == values::kCreatedHeader) { created_ms = values::created_or(header.second, created_ms); }
  });
  if (!decoded) { return std::unexpected(std::move(decoded.error())); }
  return static_cast<std::uint64_t>(std::max<std::int64_t>(created_ms, 0)) + 1;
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
  return bound_with_headers(event.time_ms, event.headers);
}

std::expected<std::uint64_t, Error> timestamp_bound(const EventSpan& span) {
  std::uint64_t largest = 0;
  for (std::size_t row = 0; row < std::max<std::size_t>(span.headers.ends.size(), 1); ++row) {
    auto bound = bound_with_headers(span.time_ms, span.headers.at(row));
    if (!bound) { return bound; }
    largest = std::max(largest, *bound);
  }
  return largest;
}

EventSpan span_of(const Event& event, const Id* id) {
  return {.topic = event.topic,
          .offset = event.offset,
          .position = event.position,
          .time_ms = event.time_ms,
          .entry_offset = event.entry_offset,
          .source = {.bytes = event.source},
          .id = {.bytes = event.id},
          .key = {.bytes = event.key},
          .content_type = {.bytes = event.content_type},
          .headers = {.bytes = event.headers},
          .body = {.bytes = event.body},
          .content_digests = id == nullptr ? std::string_view() : id->content_digest,
          .log_index = id == nullptr ? raft::Index() : id->log_index,
          .request_number = id == nullptr ? 0 : id->request_number};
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

void Slice::add(const EventSpan& span) {
  if (count == 0) {
    first_offset = span.offset;
    first_position = span.position;
    first_time_ms = span.time_ms;
  }
  count += span.count;
  last_offset = span.offset + (span.count - 1);
  last_position = span.position + (span.count - 1);
  last_time_ms = span.time_ms;
  body_bytes += span.body.total(span.count);
}

void IdSlice::add(const Id& first, std::uint64_t ids) {
  if (count == 0) {
    first_index = first.log_index;
    first_offset = first.offset;
    first_time_ms = first.time_ms;
  }
  count += ids;
  last_index = first.log_index;
  last_offset = first.offset + (ids - 1);
  last_time_ms = first.time_ms;
}

bool IdSlice::precedes(const Id& id) const {
  return last_index <= id.log_index && last_offset < id.offset && last_time_ms <= id.time_ms;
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

void write_sort_key(std::string& key, const IdSlice& slice) {
  key = slice.topic;
}

std::size_t text_bytes(const EventSpan& span) {
  const std::size_t rows = span.count;
  return span.source.total(rows) + span.id.total(rows) + span.key.total(rows) + span.headers.total(rows) +
         span.body.total(rows);
}

std::size_t text_bytes(const IdSlice& slice) {
  return slice.topic.size();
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

}  // namespace weir::storage::packs
