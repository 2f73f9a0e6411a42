// Parses and checks requests about tokens and sessions (docs/api/access.md#rights). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "broker/http/api/problem.hpp"
#include "broker/http/message/request.hpp"
#include "wire/token.hpp"

namespace weir::broker::http {

/// Somebody may have put a whole token here. So the answer does not repeat what is wrong.
[[nodiscard]] std::expected<void, Failure> check_token_name(std::string_view name);

/// Parses {"allow":["pub:orders/**"],"expires":"90d","digest":"…"}. Without a digest, that of the result is all zeros,
/// and the caller makes the token's secret. `expires` must lie ahead, or be `stored_expiry_ms`.
[[nodiscard]] std::expected<wire::TokenChange, Failure> parse_token_put(const Request& request, std::string name,
                                                                        std::uint64_t now_ms,
                                                                        std::uint64_t stored_expiry_ms = 0);

/// The token with which a session begins: from {"token":"weir_NAME_SECRET"} or, if the body is empty, the one that the
/// request itself shows. Empty if there is none.
[[nodiscard]] std::expected<std::string, Failure> parse_session(const Request& request);

}  // namespace weir::broker::http
