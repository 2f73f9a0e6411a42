// A right with placeholders for claims of a signed token: `sub:users/{sub}/**`. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "wire/token.hpp"

namespace weir::broker {

class RightTemplate {
 public:
  /// Returns the values of a claim: none if the token lacks it, and several if it is a list.
  using Claims = std::function<std::vector<std::string>(std::string_view name)>;

  /// Whether dots separate the parts of group names. If so, a value in a group's name must have none.
  enum class GroupDots : std::uint8_t { plain = 1, separate = 2 };

  struct Filled {
    std::vector<wire::Grant> grants;
    std::string shortfall;  ///< why a right is missing; empty if none is
  };

  /// A placeholder, `{NAME}` or `{NAME|base64url}`, must be a whole level or, in a group's name or a transactional id,
  /// a whole part between dots. `admin` is refused.
  [[nodiscard]] static std::expected<RightTemplate, std::string> parse(std::string_view text);

  /// A right for each combination of values, up to `count_max`. A value that is not valid as one level gives none: it
  /// never acts as a pattern.
  [[nodiscard]] Filled fill(const Claims& claims, std::size_t count_max, GroupDots dots = GroupDots::plain) const;
  /// Whether a placeholder is only a part of a group's name. Its own dots then always separate.
  [[nodiscard]] bool divides_groups() const;
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  struct Placeholder {
    std::string before;  ///< the text since the previous one
    std::string claim;
    bool is_encoded = false;
  };

  explicit RightTemplate(std::string text) : text_(std::move(text)) {}

  std::string text_;
  std::vector<Placeholder> placeholders_;
  std::string end_;  ///< the text after the last placeholder
};

/// The shortfall of a right that is beyond the limit.
inline constexpr std::string_view kTooManyRights = "the token has too many rights";

}  // namespace weir::broker
