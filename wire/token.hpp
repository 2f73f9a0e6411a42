// Tokens: who may do what (docs/api/access.md#rights). Values only: no thread rule.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "wire/level.hpp"

namespace weir::wire {

inline constexpr std::size_t kTokenNameBytesMax = 32;  ///< [a-z0-9-]
inline constexpr std::size_t kGrantsMax = 32;
inline constexpr std::size_t kTokensMax = 10'000;
inline constexpr std::size_t kRevocationsMax = 250'000;
/// Of a JWT, as in OpenID Connect.
inline constexpr std::size_t kSubjectBytesMax = 255;
/// TokenChange::name of a revocation.
inline constexpr std::string_view kRevocationName = "jwt";

/// What a token may do. Numbers are in the log: never re-used.
enum class Verb : std::uint8_t {
  publish = 1,    ///< `pub:PATTERN`
  subscribe = 2,  ///< `sub:PATTERN`
  group = 3,      ///< `group:NAME` or `group:BEGIN*`
  topic = 4,      ///< `topic:PATTERN`: settings and removal
  metrics = 5,
  admin = 6,         ///< everything
  publish_self = 7,  ///< `pub-self:PATTERN`, from Level::self_publish on
  transaction = 8,   ///< `txn:ID` or `txn:BEGIN*`, from Level::transactions on
  revoke = 9,        ///< revocations, from Level::revocations on
};

[[nodiscard]] constexpr bool takes_pattern(Verb verb) {
  return verb != Verb::metrics && verb != Verb::admin && verb != Verb::revoke;
}

struct Grant {
  Verb verb = Verb::subscribe;
  std::string pattern;  ///< of topics, group names or transactional ids; empty unless the verb takes one
  friend bool operator==(const Grant&, const Grant&) = default;
};

/// What a principal may publish on each node; 0 = no limit.
struct PublishRate {
  std::uint64_t events_per_s = 0;
  std::uint64_t bytes_per_s = 0;
  friend bool operator==(const PublishRate&, const PublishRate&) = default;

  [[nodiscard]] bool is_limited() const { return events_per_s != 0 || bytes_per_s != 0; }
};

/// SHA-256 of the whole token text. The text itself is nowhere but with its owner.
using TokenDigest = std::array<std::uint8_t, 32>;

/// Numbers are in the log: never re-used.
enum class TokenAction : std::uint8_t {
  /// Creates the token. If the name is taken, it must have this digest and these grants, and its expiry stays as it is.
  /// The first one ever must be an admin that never expires.
  create = 1,
  create_first = 2,  ///< the same, if there has never been a token; otherwise refused
  remove = 3,        ///< refused if no admin that never expires would be left
  revoke = 4,        ///< until `expires_ms`, refuses the subject's JWTs that were issued up to `asked_ms`
  ban = 5,           ///< the same for all of its JWTs
  lift = 6,          ///< ends both
  /// From Level::declarations on: replaces the rights, rates and expiry of the token that has this name and digest.
  replace = 7,
};

struct TokenChange {
  std::string name;
  TokenAction action = TokenAction::create;
  TokenDigest digest{};          ///< for create, create_first and replace
  std::vector<Grant> grants{};   ///< likewise
  std::uint64_t expires_ms = 0;  ///< ms since 1970, by log time; 0 = never
  bool in_url = false;           ///< it is accepted as `?access_token=`
  PublishRate rate{};
  std::string subject{};       ///< of a revocation
  std::uint64_t asked_ms = 0;  ///< of a revocation, by the cluster's time
  friend bool operator==(const TokenChange&, const TokenChange&) = default;

  [[nodiscard]] bool is_revocation() const { return action >= TokenAction::revoke && action <= TokenAction::lift; }
};

/// Numbers are on the wire: never re-used.
enum class TokenWhat : std::uint8_t { created = 1, unchanged = 2, removed = 3, changed = 4 };

struct TokenChanged {
  TokenWhat what = TokenWhat::created;
  friend bool operator==(const TokenChanged&, const TokenChanged&) = default;
};

}  // namespace weir::wire
