// Where a request carries its token. Pure: no thread rule.
#pragma once

#include <string>
#include <string_view>

#include "broker/http/message/request.hpp"

namespace weir::broker::http {

/// The token in `Authorization`, as a bearer token or as the password of Basic authentication, or else in the cookie of
/// a session; empty if there is none.
[[nodiscard]] std::string token_in(const Request& request);

/// Takes a token out of `?access_token=` (RFC 6750 §2.3) and treats it as a bearer token, unless the request has one.
/// Routes, redirects and logs then never see it in the URL.
void take_url_token(Request& request);

/// The cookie that POST /v1/session sets.
inline constexpr std::string_view kSessionCookie = "weir_session";

}  // namespace weir::broker::http
