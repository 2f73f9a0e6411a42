// A right with placeholders for claims of a signed token: `sub:users/{sub}/**`. Pure: no thread rule.
#pragma once

#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "wire/token.hpp"

namespace weir::broker {

class RightTemplate {
 public:
  /// Returns the text of a claim; empty if the token has none.
  using Claims = std::function<std::string(std::string_view name)>;

  /// A placeholder must be a whole level, or the whole name of a group. `admin` is refused.
  [[nodiscard]] static std::expected<RightTemplate, std::string> parse(std::string_view text);

  /// Nothing if a claim is missing, or is not valid as one level: its value never acts as a pattern.
  [[nodiscard]] std::optional<wire::Grant> fill(const Claims& claims) const;
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  explicit RightTemplate(std::string text) : text_(std::move(text)) {}

  std::string text_;
};

}  // namespace weir::broker
