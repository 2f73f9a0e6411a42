// The Content-Encoding of requests and responses (RFC 9110 §8.4). Pure: no thread rule.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "broker/http/message/request.hpp"
#include "values/compression/decompressor.hpp"

namespace weir::broker::http {

/// The value of Accept-Encoding in a 415 response.
inline constexpr std::string_view kContentCodings = "gzip, deflate, zstd, snappy";

/// nullopt: the body is not compressed. The error is a Content-Encoding that is unknown or names several codings.
[[nodiscard]] std::expected<std::optional<values::Compression>, std::string> content_coding(const Request& request);

/// What Accept-Encoding prefers for the response: zstd, gzip, or nullopt for no compression.
[[nodiscard]] std::optional<values::Compression> accepted_coding(const Request& request);

/// How long a compressed body of `plain_bytes_max` can be. Incompressible data grows: by a sixth in snappy's worst
/// case, which is the worst of all codings, and by the format's header.
[[nodiscard]] constexpr std::size_t compressed_bytes_max(std::size_t plain_bytes_max) {
  return plain_bytes_max + plain_bytes_max / 6 + 1024;
}

}  // namespace weir::broker::http
