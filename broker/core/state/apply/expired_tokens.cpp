#include "broker/core/state/apply/expired_tokens.hpp"

#include <variant>

namespace weir::broker {
namespace {

/// Members must agree on it.
constexpr std::size_t kExpiredRemovedAtOnce = 1000;

void remove_expired(Tokens& tokens, std::uint64_t time_ms) {
  const Tokens::Expiries& expiries = tokens.expiries();
  for (std::size_t left = kExpiredRemovedAtOnce; left > 0 && !expiries.empty(); --left) {
    if (expiries.begin()->first > time_ms) { break; }
    tokens.change({.name = expiries.begin()->second, .action = wire::TokenAction::remove}, time_ms);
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
