// A request's query, split into its parameters once. Only reader.hpp gives them a meaning. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::broker::http {

/// The meaning of '+' in text values. Every urlencode() writes a space as '+', and a plus sign as `%2B`.
enum class Plus : std::uint8_t { blank = 1, itself = 2 };

class QueryParameter {
 public:
  /// `sent`: NAME=VALUE, or only a name.
  explicit QueryParameter(std::string_view sent);

  [[nodiscard]] std::string_view sent() const { return sent_; }
  [[nodiscard]] std::string_view name() const;
  [[nodiscard]] std::string_view value(Plus plus = Plus::itself) const;
  /// It has a '%' that is not followed by two hex digits. Its name and value are then as they were sent.
  [[nodiscard]] bool is_malformed() const { return is_malformed_; }

 private:
  struct Decoded {
    std::string name;
    std::string value;
    std::string spaced;  ///< the value with each '+' read as a space
  };

  std::string sent_;
  std::size_t name_size_;
  std::optional<Decoded> decoded_;  ///< most parameters have nothing to decode
  bool is_malformed_ = false;
};

using Query = std::vector<QueryParameter>;

/// A read with all its topics and filters has fewer. Each costs far more memory than its two bytes in a URL.
inline constexpr std::size_t kParametersMax = 256;

/// `text`: the part after the '?'. Empty parameters count.
[[nodiscard]] std::size_t parameter_count(std::string_view text);
[[nodiscard]] Query split_query(std::string_view text);
[[nodiscard]] std::string query_text(const Query& query);

}  // namespace weir::broker::http
