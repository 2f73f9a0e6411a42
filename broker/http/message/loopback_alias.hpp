// People write localhost and 127.0.0.1 for the same broker, but to a browser they are two origins. Pure: no thread
// rule.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

namespace weir::broker::http {

/// `localhost:7400` for the Host `127.0.0.1:7400`, and the other way round; nothing for any other Host.
[[nodiscard]] inline std::optional<std::string> loopback_alias(std::string_view host) {
  const std::string_view name = host.substr(0, host.find(':'));
  const std::string_view port = host.substr(name.size());  // with its colon, or empty
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  if (!port.empty() && !std::ranges::all_of(port.substr(1), is_digit)) { return std::nullopt; }
  if (name == "localhost") { return "127.0.0.1" + std::string(port); }
  if (name == "127.0.0.1") { return "localhost" + std::string(port); }
  return std::nullopt;
}

}  // namespace weir::broker::http
