// The checks that an event passes, whether a request's headers or a JSON object describe it. Pure: no thread rule.
#pragma once

#include <algorithm>
#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "broker/http/api/event_input.hpp"
#include "values/input_error.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {

using Checked = std::expected<void, values::InputError>;

[[nodiscard]] inline Checked check_text(std::string_view what, std::string_view value, std::size_t bytes_max) {
  if (value.empty() || value.size() > bytes_max) {
    return std::unexpected(
        values::over_limit(std::string(what) + " must have 1 to " + std::to_string(bytes_max) + " bytes"));
  }
  if (!values::is_utf8(value)) { return std::unexpected(std::string(what) + " is not UTF-8"); }
  return {};
}

/// `event`: an EventInput or a wire::EventView.
[[nodiscard]] Checked check_id_and_source(const auto& event, const HttpLimits& limits) {
  if (!event.id.empty()) {
    if (auto checked = check_text("the event id", event.id, limits.id_bytes_max); !checked) { return checked; }
  }
  if (!event.source.empty()) {
    if (auto checked = check_text("the source", event.source, kSourceBytesMax); !checked) { return checked; }
  }
  return {};
}

[[nodiscard]] inline Checked check_identity(const EventInput& event, const HttpLimits& limits) {
  if (auto checked = check_id_and_source(event, limits); !checked || event.key.empty()) { return checked; }
  return check_text("the key", event.key, kKeyBytesMax);
}

[[nodiscard]] inline Checked check_key_bytes(std::string_view key) {
  if (key.size() <= kKeyBytesMax) { return {}; }
  return std::unexpected(values::over_limit("the key must have at most " + std::to_string(kKeyBytesMax) + " bytes"));
}

[[nodiscard]] bool has_header(const auto& headers, std::string_view wanted) {
  return std::ranges::any_of(headers, [wanted](const auto& header) {
    const auto& [name, value] = header;
    return name == wanted;
  });
}

}  // namespace weir::broker::http
