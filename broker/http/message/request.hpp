// One HTTP request, parsed and checked. Values only: no thread rule.
#pragma once

#include <cstddef>

#include <array>
#include <cstdint>
#include <expected>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>
#include "broker/http/inputs/reader.hpp"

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

/// A request's header fields in their order, indexed as they are added. A publish asks for some thirty names, of which
/// it has few, and nearly every absent one is ruled out without a comparison.
class Fields {
 public:
  Fields() = default;
  Fields(std::initializer_list<Field> fields) : Fields(std::vector(fields)) {}
  Fields(std::vector<Field> fields);

  void reserve(std::size_t count) { fields_.reserve(count); }
  void push_back(Field field);
  void erase(std::string_view name);
  /// Replaces all fields of this name.
  void set(std::string_view name, std::string value);

  /// The fields from the first one that may have this name.
  [[nodiscard]] std::span<const Field> from(std::string_view name) const {
    const std::size_t first = firsts_[slot_of(name)];
    return std::span(fields_).subspan(first == 0 ? fields_.size() : first - 1);
  }
  [[nodiscard]] auto begin() const { return fields_.begin(); }
  [[nodiscard]] auto end() const { return fields_.end(); }
  [[nodiscard]] std::size_t size() const { return fields_.size(); }

 private:
  static constexpr std::size_t kSlots = 128;

  /// For a literal, the compiler computes it.
  [[nodiscard]] static constexpr std::size_t slot_of(std::string_view name) {
    return name.empty() ? 0 : (name.size() * 29 + static_cast<unsigned char>(name.back())) % kSlots;
  }

  std::vector<Field> fields_;
  std::array<std::uint8_t, kSlots> firsts_{};  ///< counted from 1, and no more than 255; 0 = no field has this slot
};

/// How the body is framed on the wire.
enum class BodyCoding : std::uint8_t { none = 1, length = 2, chunked = 3 };

struct Request {
  Method method = Method::other;
  std::string method_text;
  std::string path;  ///< as sent, not decoded; begins with '/', or is "*"
  Query query;       ///< routes read it only through the methods below, which tests/tidy.py checks
  Version version = Version::http_1_1;
  Fields fields;
  BodyCoding framing = BodyCoding::none;
  std::uint64_t content_length = 0;  ///< for BodyCoding::length
  std::string body;
  Inputs inputs;                           ///< those of its operation, unless the handler reads them itself
  bool has_url_token = false;              ///< its bearer token came as `?access_token=`
  bool accepts_stale = false;              ///< it is a read with `consistency=stale`
  bool is_stale = false;                   ///< it accepts stale data, and this node's may be stale
  std::shared_ptr<const Identity> caller;  ///< who sent it (access/rights.hpp); null: anybody, as there are no tokens

  /// Reads the inputs in the URL, and in the body if any of `rows` can stand there.
  [[nodiscard]] std::expected<Inputs, Failure> read(InputList rows, Unknown unknown = Unknown::refused) const;
  /// Reads those in the URL alone.
  [[nodiscard]] std::expected<Inputs, Failure> read_url(InputList rows, Unknown unknown = Unknown::refused) const;
  /// A parameter's first value, unchecked, for what must be decided before the inputs are read.
  [[nodiscard]] std::optional<std::string_view> peek(std::string_view name, Plus plus = Plus::blank) const;
  /// The path and the query, for another node.
  [[nodiscard]] std::string target() const;

  /// The value of the first field of this (lower case) name.
  [[nodiscard]] std::optional<std::string_view> field(std::string_view name) const {
    for (const Field& each : fields.from(name)) {
      if (each.name == name) { return each.value; }
    }
    return std::nullopt;
  }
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
