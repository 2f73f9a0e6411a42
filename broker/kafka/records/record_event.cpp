#include "broker/kafka/records/record_event.hpp"

#include <algorithm>
#include <charconv>
#include <ranges>
#include <span>
#include <utility>

#include "broker/kafka/records/batch_format.hpp"
#include "broker/kafka/records/copied_id.hpp"
#include "broker/service/write/header_limits.hpp"
#include "broker/service/write/json_check.hpp"
#include "values/event_marks.hpp"
#include "values/mirror_headers.hpp"
#include "values/stored_header.hpp"
#include "values/utf8.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker::kafka {
namespace {

/// As over HTTP.
constexpr std::size_t kDeclaredTypeBytesMax = 256;
constexpr std::string_view kBytesType = "application/octet-stream";

/// `type/subtype`, perhaps with parameters, and nothing that an HTTP header could not have.
[[nodiscard]] bool is_media_type(std::string_view text) {
  const auto is_printable = [](char c) { return c >= ' ' && c < '\x7f'; };
  const std::string_view type = text.substr(0, text.find(';'));
  return text.size() <= kDeclaredTypeBytesMax && std::ranges::all_of(text, is_printable) &&
         std::ranges::count(type, '/') == 1 && !type.starts_with('/') && !type.ends_with('/') &&
         type.find_first_of(" \"(),:<=>?@[\\]{}") == std::string_view::npos;
}

[[nodiscard]] bool mentions_json(std::string_view type) {
  constexpr unsigned kLowerCaseBit = 0x20;
  const auto lower = [](char c) { return static_cast<char>(static_cast<unsigned char>(c) | kLowerCaseBit); };
  return !std::ranges::search(type, std::string_view("json"), {}, lower).empty();
}

/// Spares the parser, and its text for the fault, with most payloads that are no JSON.
[[nodiscard]] bool is_json(std::string_view body, std::size_t depth_max) {
  const std::size_t first = body.find_first_not_of(" \t\r\n");
  return first != std::string_view::npos && std::string_view("{[\"-0123456789tfn").contains(body[first]) &&
         !find_json_fault(body, depth_max, JsonRole::untyped);
}

/// MESSAGE_TOO_LARGE is for values only. Java's producer answers it by splitting the batch by size, so it would send a
/// small one again and again.
[[nodiscard]] std::unexpected<Refusal> record_too_large(Error error, const char* what, std::size_t bytes,
                                                        std::size_t bytes_max) {
  return refused(
      error, std::string(what) + " has at most " + std::to_string(bytes_max) + " bytes, not " + std::to_string(bytes),
      values::Reason::field_limit);
}

[[nodiscard]] std::unexpected<Refusal> too_many_headers() {
  return refused(Error::invalid_record,
                 "a record has at most " + std::to_string(kKeptHeadersMax) + " headers, together " +
                     std::to_string(kKeptHeaderBytesMax) + " bytes",
                 values::Reason::field_limit);
}

/// Programs copy all headers of an input to what they derive from it. With its input's route, a derived event would
/// never be mirrored to the clusters that the input has passed. At a standby, it would end with its input.
[[nodiscard]] bool is_never_stored(std::string_view name) {
  return name == kCopyHeader || name == values::kMirrorRouteHeader || name == values::kMirrorOriginHeader ||
         name == values::kMirrorTtlHeader;
}

}  // namespace

const RecordHeader* last_header(const std::vector<RecordHeader>& headers, std::string_view name) {
  for (const RecordHeader& header : headers | std::views::reverse) {
    if (header.name == name) { return header.value.value_or("").empty() ? nullptr : &header; }
  }
  return nullptr;
}

std::expected<void, Refusal> RecordEvent::take(const Record& record) {
  event_.key = record.key.value_or("");
  event_.body = record.value.value_or("");
  if (event_.key.size() > kKeyBytesMax) {
    return record_too_large(Error::invalid_record, "a key", event_.key.size(), kKeyBytesMax);
  }
  if (event_.body.size() > limits_.event_bytes_max) {
    return record_too_large(Error::message_too_large, "a value", event_.body.size(), limits_.event_bytes_max);
  }
  if (record.headers.size() > kRecordHeadersMax) { return too_many_headers(); }
  if (auto taken = take_id(record); !taken) { return taken; }
  if (auto taken = take_headers(record); !taken) { return taken; }
  const RecordHeader* const declared = last_header(record.headers, kContentTypeHeader);
  event_.content_type = record.value ? content_type(declared == nullptr ? "" : *declared->value) : wire::kTombstoneType;
  return {};
}

std::expected<void, Refusal> RecordEvent::take_id(const Record& record) {
  ignores_id_ = copied_ids_ != CopiedIds::keep && CopyMark::is_on(record);
  if (ignores_id_ && copied_ids_ == CopiedIds::unknown) {
    return std::unexpected(Refusal{.error = Error::leader_not_available, .needs_topic = true});
  }
  const RecordHeader* const id = ignores_id_ ? nullptr : last_header(record.headers, kIdHeader);
  const RecordHeader* const source = ignores_id_ ? nullptr : last_header(record.headers, kSourceHeader);
  event_.id = id == nullptr ? std::string_view() : *id->value;
  event_.source = source == nullptr ? std::string_view() : *source->value;
  if (event_.id.size() <= limits_.id_bytes_max && event_.source.size() <= kSourceBytesMax &&
      values::is_utf8(event_.id) && values::is_utf8(event_.source)) {
    return {};
  }
  return refused(Error::invalid_record,
                 "weir-id and weir-source are UTF-8, of at most " + std::to_string(limits_.id_bytes_max) + " and " +
                     std::to_string(kSourceBytesMax) + " bytes",
                 values::Reason::field_limit);
}

/// Of a record whose id is ignored, no `weir-id` is stored: the next fetch would make it an id again.
std::expected<void, Refusal> RecordEvent::take_headers(const Record& record) {
  const RecordHeader* const id = last_header(record.headers, kIdHeader);
  const RecordHeader* const source = last_header(record.headers, kSourceHeader);
  event_.headers.clear();
  names_.clear();
  std::size_t bytes = 0;
  for (const RecordHeader& header : record.headers) {
    std::string_view name = header.name;
    const bool is_of_id = ignores_id_ ? name == kIdHeader || name == kSourceHeader : &header == id || &header == source;
    if (is_of_id || is_never_stored(name)) { continue; }
    bytes += name.size() + header.value.value_or("").size();
    if (!header.value || name.starts_with('$')) {
      const auto kind = header.value ? values::HeaderKind::with_value : values::HeaderKind::null;
      name = names_.emplace_back(values::stored_header_name({.kind = kind, .name = name}));
    }
    event_.headers.push_back({.name = name, .value = header.value.value_or("")});
  }
  const bool surely_fits = event_.headers.size() <= kKeptHeadersMax && bytes <= kKeptHeaderBytesMax;
  if (std::exchange(created_ms_, record.time_ms) != record.time_ms) {
    created_ = record.time_ms < 0 ? std::string() : std::to_string(record.time_ms);
  }
  event_.headers.push_back({.name = values::kCreatedHeader, .value = created_});
  if (record.key && record.key->empty()) { event_.headers.push_back({.name = values::kEmptyKeyHeader, .value = {}}); }
  if (surely_fits || check_header_room(event_.headers)) { return {}; }
  return too_many_headers();
}

/// Readers put a payload of a JSON type into their own JSON unchecked, so a declared type must not lie about that.
std::string_view RecordEvent::content_type(std::string_view declared) const {
  const bool is_usable = !declared.empty() && is_media_type(declared) && declared != wire::kTombstoneType;
  if (is_usable && !mentions_json(declared)) { return declared; }
  if (is_json(event_.body, limits_.json_depth_max)) { return is_usable ? declared : "application/json"; }
  return values::is_utf8(event_.body) ? "text/plain" : kBytesType;
}

[[gnu::flatten]] Record& EventRecord::of(const wire::PublishView& entry, std::uint32_t ordinal, std::uint64_t time_ms) {
  const wire::PublishColumns& columns = entry.columns();
  const std::string_view type = columns.content_type.at(ordinal);
  const std::string_view body = entry.body(ordinal);
  const bool is_tombstone = wire::is_tombstone(type, body);
  record_.time_ms = static_cast<std::int64_t>(time_ms);
  record_.key.reset();
  record_.value.reset();
  record_.headers.clear();
  record_.has_append_time = false;
  if (!is_tombstone) { record_.value = body; }
  const bool was_record = take_headers(columns, ordinal);
  if (const std::string_view key = columns.key.at(ordinal); !key.empty()) { record_.key = key; }
  const bool has_type = !is_tombstone && !type.empty() && type != kBytesType;
  if (has_type && !was_record && last_header(record_.headers, kContentTypeHeader) == nullptr) {
    add_header(kContentTypeHeader, type);
  }
  if (const std::string_view source = columns.source.at(ordinal); !source.empty()) {
    add_header(kSourceHeader, source);
  }
  if (const std::string_view id = columns.id.at(ordinal); !id.empty()) { add_header(kIdHeader, id); }
  return record_;
}

bool EventRecord::take_headers(const wire::PublishColumns& columns, std::uint32_t ordinal) {
  const std::span<const std::uint32_t> events = columns.header_event;
  std::uint32_t row = header_row_;
  if (row > events.size() || (row > 0 && events[row - 1] >= ordinal) ||
      (row < events.size() && events[row] < ordinal)) {
    row = static_cast<std::uint32_t>(std::ranges::lower_bound(events, ordinal) - events.begin());
  }
  bool was_record = false;
  for (; row < events.size() && events[row] == ordinal; ++row) {
    const std::string_view stored = columns.header_name.at(row);
    const auto [kind, name] = values::read_header_name(stored);
    if (kind == values::HeaderKind::created) {
      was_record = true;
      take_created(columns.header_value.at(row));
    } else if (kind == values::HeaderKind::empty_key) {
      record_.key.emplace();
    } else if (kind == values::HeaderKind::null) {
      record_.headers.emplace_back().name = name;
    } else if (!values::is_mark(stored)) {
      add_header(name, columns.header_value.at(row));
    }
  }
  header_row_ = row;
  return was_record;
}

void EventRecord::take_created(std::string_view text) {
  if (text != created_) [[unlikely]] { parse_created(text); }
  record_.has_append_time = text.empty();
  record_.time_ms = created_ms_.value_or(record_.time_ms);
}

[[gnu::noinline]] void EventRecord::parse_created(std::string_view text) {
  created_ = text;
  std::int64_t number = 0;
  const bool is_number = std::from_chars(text.data(), text.data() + text.size(), number).ec == std::errc();
  created_ms_ = is_number ? std::optional(number) : std::nullopt;
}

void EventRecord::add_header(std::string_view name, std::string_view value) {
  RecordHeader& header = record_.headers.emplace_back();
  header.name = name;
  header.value = value;
}

}  // namespace weir::broker::kafka
