// Parses query strings and numbers as clients write them. For sizes and times, see values/. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/runtime/decimal.hpp"
#include "values/input_error.hpp"

namespace weir::broker::http {

/// The meaning of '+' in text values. Every urlencode() writes a space as '+', and a plus sign as `%2B`.
enum class Plus : std::uint8_t { blank = 1, itself = 2 };

class Query {
 public:
  struct Parameter {
    std::string name;
    std::string value;
    std::string text;  ///< the value with each '+' read as a space; empty if it has no '+'
  };

  /// `text`: the part after the '?'. Each name must be in `known`, and may occur only once unless it is `repeatable`.
  /// The error names the first parameter that breaks this.
  [[nodiscard]] static std::expected<Query, values::InputError> parse(
      std::string_view text, std::initializer_list<std::string_view> known,
      std::initializer_list<std::string_view> repeatable = {});

  /// Keeps each '+', for topics, where it is a wildcard, and for times, where it can be the sign of a zone.
  [[nodiscard]] std::optional<std::string_view> get(std::string_view name) const;
  [[nodiscard]] std::optional<std::string_view> get_text(std::string_view name) const;
  /// The same for each value of a repeatable parameter.
  [[nodiscard]] std::vector<std::string> get_texts(std::string_view name) const;
  /// True if the value was sent with a '+'.
  [[nodiscard]] bool has_plus(std::string_view name) const;
  /// Makes get_text() return this value with each '+' as it was sent.
  void keep_plus(std::string_view name);
  [[nodiscard]] const std::vector<Parameter>& parameters() const { return parameters_; }

 private:
  std::vector<Parameter> parameters_;
};

}  // namespace weir::broker::http
