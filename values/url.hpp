// URLs of servers that weir calls. Boost.URL 1.81 cannot read them: it takes `https://10.0.0.1.nip.io` for the host
// 10.0.0.1 and a path. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "values/address.hpp"

namespace weir::values {

struct Url {
  bool is_tls = false;
  Address server;
  std::string authority;       ///< the host and the port as they were written, for the header Host
  std::string target;          ///< the path and the query
  std::string user_info = {};  ///< `USER:PASSWORD`, percent-encoded
};

enum class UserInfo : std::uint8_t { refused = 1, allowed = 2 };

/// Reads an http:// or https:// URL, and drops its fragment. The error continues "the URL", and never repeats it: it
/// may hold a secret.
[[nodiscard]] std::expected<Url, std::string> parse_url(std::string_view text, UserInfo user_info = UserInfo::refused);

}  // namespace weir::values
