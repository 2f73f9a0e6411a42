// Parses and checks requests about tokens and sessions (docs/api/access.md#rights). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "broker/http/api/problem.hpp"
#include "broker/http/inputs/shared_inputs.hpp"
#include "broker/http/message/request.hpp"
#include "wire/token.hpp"

namespace weir::broker::http {

namespace in {

inline constexpr auto kAllow =
    texts("allow", R"(["pub:orders/**","sub:**"])", "The token's rights.").at(kInBody).with(kRequired);
inline constexpr auto kExpires = text("expires", "90d", "A duration such as `90d`, or a time. `null`: never.")
                                     .at(kInBody)
                                     .with(kOrNumber | kNullable);
inline constexpr auto kInUrlToken = flag("in_url", "Accept it as `?access_token=`.").at(kInBody).otherwise(false);
inline constexpr auto kRate =
    text("rate", "20/s", "The events that it may publish on each node, such as `20/s`.").at(kInBody).with(kOrNumber);
inline constexpr auto kByteRate =
    text("byte_rate", "1MiB/s", "The same in bytes, such as `1MiB/s`.").at(kInBody).with(kOrNumber);
inline constexpr auto kDigest =
    text("digest", {}, "The SHA-256 of a token that the client has made itself.").at(kInBody).with(kSecret);
inline constexpr auto kSessionToken =
    text("token", "weir_ops_SECRET", "Without it, the token in Authorization.").at(kInBody).with(kSecret);

}  // namespace in

inline constexpr InputList kTokenPutInputs = {in::kAllow,    in::kExpires, in::kInUrlToken, in::kRate,
                                              in::kByteRate, in::kDigest,  in::kTimeout,    in::kDryRun};

/// Somebody may have put a whole token here. So the answer does not repeat what is wrong.
[[nodiscard]] std::expected<void, Failure> check_token_name(std::string_view name);

/// Without a digest, that of the result is all zeros, and the caller makes the token's secret. `expires` must lie
/// ahead, or be `stored_expiry_ms`.
[[nodiscard]] std::expected<wire::TokenChange, Failure> token_put_of(std::string name, const Inputs& given,
                                                                     std::uint64_t now_ms,
                                                                     std::uint64_t stored_expiry_ms = 0);

}  // namespace weir::broker::http
