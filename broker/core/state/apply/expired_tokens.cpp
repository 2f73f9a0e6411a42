#include "broker/core/state/apply/expired_tokens.hpp"

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace weir::broker {
namespace {

/// Finding expired tokens takes a look at all, so each search makes room for this many. Members must agree on it.
constexpr std::size_t kExpiredRemovedAtOnce = 1000;

void remove_expired(Tokens& tokens, std::uint64_t time_ms) {
  std::vector<std::pair<std::uint64_t, std::string>> expired;
  for (const auto& [name, token] : *tokens.table()) {
    if (token.expires_ms != 0 && token.expires_ms <= time_ms) { expired.emplace_back(token.expires_ms, name); }
  }
  std::ranges::sort(expired);
  for (const auto& [expires_ms, name] : expired | std::views::take(kExpiredRemovedAtOnce)) {
    tokens.change({.name = name, .action = wire::TokenAction::remove}, time_ms);
  }
}

}  // namespace

wire::Outcome change_making_room(Tokens& tokens, const wire::TokenChange& asked, std::uint64_t time_ms,
                                 wire::Level level, std::uint64_t lead_ms) {
  wire::Outcome outcome = tokens.change(asked, time_ms);
  const auto* const refused = std::get_if<wire::Refused>(&outcome);
  if (refused == nullptr || refused->kind != wire::RefusalKind::quota || level < wire::Level::token_room) {
    return outcome;
  }
  remove_expired(tokens, time_ms - lead_ms);
  return tokens.change(asked, time_ms);
}

}  // namespace weir::broker
