#include "broker/core/history/packer/logged_span.hpp"

#include <algorithm>
#include <functional>

#include "broker/core/history/shelf/pack_keys.hpp"
#include "storage/prefetch.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kSpanLinesMax = 6;

[[nodiscard]] storage::packs::Texts texts_in(const wire::BlobColumn& column, const LoggedSpan& span) {
  if (!column.present()) { return {}; }
  const std::uint32_t begin = span.first == 0 ? 0 : column.ends[span.first - 1];
  const auto ends = column.ends.subspan(span.first, span.count);
  if (ends.back() == begin) { return {}; }
  return {.bytes = column.blob.substr(begin, ends.back() - begin), .ends = ends, .begin = begin};
}

[[nodiscard]] storage::packs::Texts bodies_in(const LoggedSpan& span) {
  const wire::PublishView& events = span.entry->events;
  const wire::BodyColumn& column = events.columns().body;
  return {.bytes = span.is_framed ? std::string_view() : events.bodies(span.first, span.count),
          .ends = column.ends.subspan(span.first, span.count),
          .begin = column.begin(span.first)};
}

}  // namespace

EncodedHeaders::EncodedHeaders(const wire::PublishColumns& columns, std::uint32_t first)
    : columns_(columns),
      next_(static_cast<std::uint32_t>(std::ranges::lower_bound(columns.header_event, first) -
                                       columns.header_event.begin())) {}

void EncodedHeaders::append(std::uint32_t ordinal, std::string& encoded) {
  for (; next_ < columns_.header_count() && columns_.header_event[next_] <= ordinal; ++next_) {
    if (columns_.header_event[next_] < ordinal) { continue; }
    storage::packs::append_header(encoded, {columns_.header_name.at(next_), columns_.header_value.at(next_)});
  }
}

storage::packs::Texts SpanColumns::Copied::fill(const LoggedSpan& span, auto append) {
  bytes.clear();
  ends.clear();
  for (std::uint32_t ordinal = span.first; ordinal < span.first + span.count; ++ordinal) {
    append(ordinal, bytes);
    ends.push_back(static_cast<std::uint32_t>(bytes.size()));
  }
  if (bytes.empty()) { return {}; }
  return {.bytes = bytes, .ends = ends};
}

storage::packs::Texts SpanColumns::content_types(const LoggedSpan& span) {
  const wire::NameColumn& types = span.entry->events.columns().content_type;
  const auto numbers = types.numbers.empty() ? types.numbers : types.numbers.subspan(span.first, span.count);
  if (std::ranges::adjacent_find(numbers, std::not_equal_to()) == numbers.end()) {
    return {.bytes = types.at(span.first)};
  }
  return content_types_.fill(span, [&types](std::uint32_t ordinal, std::string& bytes) { bytes += types.at(ordinal); });
}

storage::packs::Texts SpanColumns::headers(const LoggedSpan& span) {
  const wire::PublishColumns& columns = span.entry->events.columns();
  if (columns.header_count() == 0) { return {}; }
  EncodedHeaders encoded(columns, span.first);
  return headers_.fill(span, [&encoded](std::uint32_t ordinal, std::string& bytes) { encoded.append(ordinal, bytes); });
}

std::string_view SpanColumns::content_digests(const LoggedSpan& span) {
  if (!span.has_ids) { return {}; }
  digests_.resize(span.count * sizeof(wire::Hash128));
  auto out = digests_.begin();
  for (std::uint32_t ordinal = span.first; ordinal < span.first + span.count; ++ordinal) {
    const auto digest = digest_bytes(wire::normal_content_digest(span.entry->events, ordinal));
    out = std::ranges::copy(digest, out).out;
  }
  return digests_;
}

storage::packs::EventSpan SpanColumns::of(std::string_view topic, const LoggedSpan& span) {
  const wire::PublishColumns& columns = span.entry->events.columns();
  return {.topic = topic,
          .count = span.count,
          .offset = span.offset,
          .position = span.position,
          .time_ms = span.entry->time_ms,
          .entry_offset = span.entry_offset,
          .source = texts_in(columns.source, span),
          .id = texts_in(columns.id, span),
          .key = texts_in(columns.key, span),
          .content_type = content_types(span),
          .headers = headers(span),
          .body = bodies_in(span),
          .is_framed = span.is_framed,
          .frame = span.frame,
          .content_digests = content_digests(span),
          .log_index = span.entry->index,
          .request_number = span.request_number};
}

void prefetch_bounds(const LoggedSpan& span) {
  const wire::PublishColumns& columns = span.entry->events.columns();
  for (const auto ends : {columns.body.ends, columns.id.ends, columns.key.ends}) {
    if (!ends.empty()) { storage::prefetch_line(&ends[span.first]); }
  }
}

void prefetch_span(const LoggedSpan& span) {
  const std::string_view start = span.is_framed ? span.frame : bodies_in(span).bytes;
  storage::prefetch_start(start.data(), start.size() + storage::kCacheLineBytes - 1, kSpanLinesMax);
  const std::string_view id = span.entry->events.columns().id.at(span.first);
  storage::prefetch_start(id.data(), id.size() + storage::kCacheLineBytes - 1, kSpanLinesMax);
}

}  // namespace weir::broker
