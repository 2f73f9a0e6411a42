// Reads when a delayed event is due (docs/api/publishing.md#delayed-events). No thread rule.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>

namespace weir::broker::http {

/// What the envelope says (in_envelope) for `delay` or `deliver_at`; empty without both. The error is the detail of a
/// 400 response.
[[nodiscard]] std::expected<std::string, std::string> parse_due(std::optional<std::string_view> delay,
                                                                std::optional<std::string_view> deliver_at);

}  // namespace weir::broker::http
