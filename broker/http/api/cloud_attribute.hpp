// The type system of CloudEvents 1.0.2, and how attributes are written in HTTP headers. Pure: no thread rule.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "broker/service/write/header_limits.hpp"

namespace weir::broker::http {

/// An attribute is stored as a header, and sent in binary mode, under its name with this prefix.
inline constexpr std::string_view kAttributePrefix = "ce-";

/// The words in kCloudTypesHeader.
namespace cloud_type {
inline constexpr std::string_view kInteger = "integer";
inline constexpr std::string_view kBoolean = "boolean";
// For `data`, and only where the content type suggests something else:
inline constexpr std::string_view kString = "string";
inline constexpr std::string_view kBinary = "binary";
inline constexpr std::string_view kNone = "none";
}  // namespace cloud_type

/// Lower-case letters and digits.
[[nodiscard]] bool is_attribute_name(std::string_view name);
/// True for the attributes that the specification defines. All are strings in JSON.
[[nodiscard]] bool is_core_attribute(std::string_view name);
/// True for the attributes that tell readers where the event is stored. Publishing ignores them.
[[nodiscard]] bool is_set_by_broker(std::string_view attribute);
/// Checks the constraints of `time`, `type`, `subject`, `dataschema` and `datacontenttype`. Others have none here.
[[nodiscard]] std::expected<void, std::string> check_attribute(std::string_view name, std::string_view value);

/// True for the canonical text of an Integer, which has 32 bits.
[[nodiscard]] bool is_cloud_integer(std::string_view text);
/// True for `*/json` and `*/*+json` (JSON format §3.1.1). That is more than payload_kind() takes for JSON.
[[nodiscard]] bool declares_json(std::string_view content_type);

/// `text` with the characters percent-encoded that a String must not have: controls and noncharacters.
[[nodiscard]] std::string as_cloud_string(std::string_view text);
/// `text` if it is a URI-reference (RFC 3986 §4.1), else percent-encoded as a path.
[[nodiscard]] std::string as_uri_reference(std::string_view text);

/// An attribute's value as a header has it (HTTP binding §3.1.3.2): spaces, quotes, '%' and all that is not printable
/// ASCII are percent-encoded.
[[nodiscard]] std::string header_value(std::string_view value);
/// The content of a quoted-string (RFC 9110 §5.6.4). Any other value is returned unchanged.
[[nodiscard]] std::string unquoted_header_value(std::string_view value);

}  // namespace weir::broker::http
