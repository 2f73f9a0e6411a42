// How clients share what they use together (docs/design/limits.md#shares-of-clients). Values only: no thread rule.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace weir::broker {

/// Whether a client may have more.
enum class Admission : std::uint8_t {
  granted = 1,
  above_share = 2,  ///< this client has its share, and others want room too
  full = 3,         ///< nothing is left
};

/// What a client finds when it wants more.
struct Demand {
  std::size_t room = 0;     ///< for all clients together
  std::size_t held = 0;     ///< by all clients together
  std::size_t clients = 1;  ///< that want room, including this one
  std::size_t own = 0;      ///< held by this client, besides the request that needs more
};

/// What each of `clients` may have of `room`. A sixteenth is left over: whoever comes next finds room at once.
[[nodiscard]] constexpr std::size_t fair_share(std::size_t room, std::size_t clients) {
  constexpr std::size_t kLeftOver = 16;
  return (room - room / kLeftOver) / std::max<std::size_t>(clients, 1);
}

/// Nobody is limited while half of the room is free. From then on, each client has its share. One request of each may
/// always be under way, however large it is, as it could never be sent otherwise.
[[nodiscard]] constexpr Admission admission_of(const Demand& demand) {
  if (demand.held <= demand.room / 2) { return Admission::granted; }
  if (demand.own == 0 || demand.own < fair_share(demand.room, demand.clients)) { return Admission::granted; }
  return demand.clients > 1 ? Admission::above_share : Admission::full;
}

/// What a connection may ask for.
enum class Seat : std::uint8_t {
  normal = 1,         ///< everything
  health_checks = 2,  ///< it is beyond the limits: one health check, or one request of an operator
  none = 3,
};

/// How many connections beyond the limits may ask for the node's health.
inline constexpr std::size_t kHealthSeats = 32;

/// The seat of a connection, when `open` are open and `from_address` of them come from its address. One address may not
/// take the last tenth of `connections_max`.
[[nodiscard]] constexpr Seat seat_of(std::size_t open, std::size_t from_address, std::size_t connections_max) {
  const std::size_t address_max = connections_max - connections_max / 10;
  const std::size_t beyond =
      std::max(open - std::min(open, connections_max), from_address - std::min(from_address, address_max));
  if (beyond == 0) { return Seat::normal; }
  return beyond <= kHealthSeats ? Seat::health_checks : Seat::none;
}

/// Whether a connection beyond its address's limit may stay until it has sent a token in a later message. Half of the
/// connections for health checks remain free.
[[nodiscard]] constexpr bool may_await_token(std::size_t open, std::size_t from_address, std::size_t connections_max) {
  return open <= connections_max && seat_of(open, from_address + (kHealthSeats / 2), connections_max) != Seat::none;
}

enum class Rank : std::uint8_t { user = 1, admin = 2 };

/// Whether a principal with `own` connections gets another, while `free` are left. Its quota is a multiple of what is
/// left, so that it needs no count of principals: one alone gets nine tenths, and a new one always finds capacity. The
/// last hundredth, up to kHealthSeats, is for admins.
[[nodiscard]] constexpr bool grants_connection(Rank rank, std::size_t own, std::size_t free,
                                               std::size_t connections_max) {
  constexpr std::size_t kMultiple = 9;
  const std::size_t reserved = rank == Rank::admin ? 0 : std::min(connections_max / 100, kHealthSeats);
  return free > reserved && own < kMultiple * free;
}

/// Whether a principal with `own` connections must close one, because others have left only `free`. The multiple is
/// twice that of its quota, so that connections do not open and close in turn.
[[nodiscard]] constexpr bool exceeds_connection_quota(std::size_t own, std::size_t free) {
  constexpr std::size_t kMultiple = 19;
  return own > kMultiple * (free + 1);
}

}  // namespace weir::broker
