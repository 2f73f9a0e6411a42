// Interprets Content-Type and Accept headers (docs/api.md). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

namespace weir::broker::http {

/// `type/subtype` in lower case, without parameters; nullopt: not a media type.
[[nodiscard]] std::optional<std::string> media_type(std::string_view content_type);

/// Longer types are refused, as the type is stored with every event.
inline constexpr std::size_t kContentTypeBytesMax = 256;
/// Why media_type() has refused a text.
inline constexpr std::string_view kNotAMediaType = "is not a media type such as application/json, of up to 256 bytes";

/// The content type of bytes of which nothing is known.
inline constexpr std::string_view kOctetStream = "application/octet-stream";

/// How a stored event's payload is shown.
enum class PayloadKind : std::uint8_t { json = 1, text = 2, binary = 3 };
[[nodiscard]] PayloadKind payload_kind(std::string_view content_type);

/// How the body of a publish request is parsed.
enum class BodyKind : std::uint8_t { single = 1, ndjson, ce_structured, ce_batch, form };
[[nodiscard]] BodyKind body_kind(std::string_view content_type);
/// True if there is no type, or the one that curl sends by default: the payload's bytes then decide.
[[nodiscard]] bool is_untyped(std::string_view content_type);

enum class Format : std::uint8_t { ndjson = 1, json, sse, ce_event, ce_batch, text, octets };
/// True for formats that have room for one event only.
[[nodiscard]] constexpr bool is_for_one(Format format) {
  return format == Format::octets || format == Format::ce_event;
}
[[nodiscard]] std::string_view content_type_of(Format format);

/// The format that `accept` prefers; ndjson if it is empty. The error is the detail of a 406 response.
[[nodiscard]] std::expected<Format, std::string> negotiate(std::string_view accept);

}  // namespace weir::broker::http
