// Judges who may do what (docs/api/access.md#rights): the one place for routes, WebSocket frames, batches, groups and
// patterns. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "wire/token.hpp"

namespace weir::broker {

/// A right that a signed token did not get.
struct WithheldRight {
  std::string right;
  std::string why;
};

/// Whoever sent a request: what their token says. A null pointer stands for anybody, while there are no tokens.
struct Identity {
  std::string name;            ///< of the token
  wire::TokenDigest digest{};  ///< of a stored token, or JwtKey::fingerprint() of the key that has signed a JWT
  std::vector<wire::Grant> grants;
  std::uint64_t expires_ms = 0;  ///< 0 = never
  bool is_signed = false;        ///< a JWT
  bool in_url = false;           ///< a stored token that may be sent as `?access_token=`
  std::vector<WithheldRight> withheld = {};
  wire::PublishRate rate = {};
  std::uint64_t burst = 0;      ///< the most events at once; 0: a second's worth, and larger requests leave a debt
  std::string own_source = {};  ///< of what it publishes with `pub-self:`; empty if it has no such right
  std::uint64_t issued_ms = 0;  ///< of a JWT; 0 if it does not say
};
using Caller = std::shared_ptr<const Identity>;

/// `what` is a topic or one of its partitions, a pattern of topics (which is allowed if everything that matches it is)
/// or a group's name, or a transactional id; empty if the verb takes no pattern. `pub:` includes `pub-self:`.
[[nodiscard]] bool allows(const std::vector<wire::Grant>& grants, wire::Verb verb, std::string_view what);
/// The same; true for a null caller.
[[nodiscard]] bool allows(const Caller& caller, wire::Verb verb, std::string_view what);

/// Reads `pub:sensors/**`, `sub:**`, `group:billing*`, `topic:orders/*`, `metrics`, `revoke` or `admin`. The error
/// repeats the text and says what would be right.
[[nodiscard]] std::expected<wire::Grant, std::string> parse_grant(std::string_view text);
[[nodiscard]] std::string to_string(const wire::Grant& grant);

}  // namespace weir::broker
