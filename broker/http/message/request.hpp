// One HTTP request, parsed and checked. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::broker {
struct Identity;
}

namespace weir::broker::http {

enum class Method : std::uint8_t { get = 1, head, post, put, patch, delete_, options, other };
[[nodiscard]] Method parse_method(std::string_view text);

enum class Version : std::uint8_t { http_1_0 = 1, http_1_1 = 2 };

struct Field {
  std::string name;  ///< lower case
  std::string value;
};

/// How the body is framed on the wire.
enum class BodyCoding : std::uint8_t { none = 1, length = 2, chunked = 3 };

struct Request {
  Method method = Method::other;
  std::string method_text;
  std::string path;   ///< as sent, not decoded; begins with '/', or is "*"
  std::string query;  ///< as sent, without the '?'
  Version version = Version::http_1_1;
  std::vector<Field> fields;
  BodyCoding framing = BodyCoding::none;
  std::uint64_t content_length = 0;  ///< for BodyCoding::length
  std::string body;
  bool has_url_token = false;              ///< its bearer token came as `?access_token=`
  bool accepts_stale = false;              ///< it is a read with `consistency=stale`
  bool is_stale = false;                   ///< it accepts stale data, and this node's may be stale
  std::shared_ptr<const Identity> caller;  ///< who sent it (access/rights.hpp); null: anybody, as there are no tokens

  /// The value of the first field of this (lower case) name.
  [[nodiscard]] std::optional<std::string_view> field(std::string_view name) const;
  /// The values of all fields of this name as one list (RFC 9110 §5.3); nullopt: there is none.
  [[nodiscard]] std::optional<std::string> list(std::string_view name) const;
  /// True if `token` is in a comma-separated list in any field of this name. Ignores case.
  [[nodiscard]] bool has_token(std::string_view name, std::string_view token) const;
  /// True if the client will send another request on this connection.
  [[nodiscard]] bool keep_alive() const;
};

/// ASCII only: header names, media types and tokens.
[[nodiscard]] std::string to_lower(std::string_view text);
[[nodiscard]] bool equal_ignoring_case(std::string_view a, std::string_view b);
/// Removes spaces and tabs at both ends.
[[nodiscard]] std::string_view trim(std::string_view text);
/// True if `text` is a token (RFC 9110 §5.6.2).
[[nodiscard]] bool is_token(std::string_view text);

}  // namespace weir::broker::http
