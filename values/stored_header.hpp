// What a Kafka record has beyond an event's fields is stored in headers whose names begin with `$`, so that every
// format carries it (docs/design/kafka.md#records). Pure: no thread rule.
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

namespace weir::values {

/// The producer's timestamp: ms since 1970, in decimal digits. Empty for a record that had none.
inline constexpr std::string_view kCreatedHeader = "$created";
/// The key is empty, not null. It has no value.
inline constexpr std::string_view kEmptyKeyHeader = "$empty-key";
/// Stands before the name of a header whose value is null.
inline constexpr std::string_view kNullHeaderPrefix = "$null:";

enum class HeaderKind : std::uint8_t { with_value = 1, null = 2, created = 3, empty_key = 4 };

struct StoredHeader {
  HeaderKind kind = HeaderKind::with_value;
  std::string_view name;  ///< as its producer wrote it
};

[[nodiscard]] constexpr StoredHeader read_header_name(std::string_view stored) {
  if (!stored.starts_with('$')) { return {HeaderKind::with_value, stored}; }
  if (stored == kCreatedHeader) { return {HeaderKind::created, {}}; }
  if (stored == kEmptyKeyHeader) { return {HeaderKind::empty_key, {}}; }
  if (stored.starts_with(kNullHeaderPrefix)) { return {HeaderKind::null, stored.substr(kNullHeaderPrefix.size())}; }
  return {HeaderKind::with_value, stored.starts_with("$:") ? stored.substr(2) : stored};
}

/// Earlier releases have let publishers store any text under the two reserved names. That stays a header.
[[nodiscard]] inline StoredHeader read_header(std::string_view stored_name, std::string_view value) {
  const StoredHeader header = read_header_name(stored_name);
  if (value.empty() || (header.kind != HeaderKind::created && header.kind != HeaderKind::empty_key)) { return header; }
  std::int64_t ms = 0;
  const auto [end, error] = std::from_chars(value.begin(), value.end(), ms);
  const bool is_timestamp = header.kind == HeaderKind::created && error == std::errc{} && end == value.end();
  return is_timestamp ? header : StoredHeader{HeaderKind::with_value, stored_name};
}

/// The timestamp in the value of a kCreatedHeader, or `otherwise` if that has none. An event's timestamp is its log
/// time, replaced in this way for each such header.
[[nodiscard]] inline std::int64_t created_or(std::string_view value, std::int64_t otherwise) {
  std::from_chars(value.data(), value.data() + value.size(), otherwise);
  return otherwise;
}

/// The name to store for a producer's header, of kind `with_value` or `null`. One that would be read as something else
/// gets "$:" in front.
[[nodiscard]] inline std::string stored_header_name(StoredHeader header) {
  if (header.kind == HeaderKind::null) { return std::string(kNullHeaderPrefix).append(header.name); }
  return std::string(read_header_name(header.name).name == header.name ? "" : "$:").append(header.name);
}

}  // namespace weir::values
