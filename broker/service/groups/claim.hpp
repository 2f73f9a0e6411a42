// Serves claims: sends the worker's want to the dispatcher, and reads the events of the lease that it gets. Keeps no
// state between calls: leases are in the log (docs/design/groups.md).
// Runs on the client's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "broker/runtime/signal.hpp"
#include "broker/service/groups/lease_events.hpp"
#include "broker/service/session/client_session.hpp"

namespace weir::broker {

inline constexpr std::uint64_t kLeaseMsDefault = 30'000;
inline constexpr std::uint32_t kClaimEventsDefault = 10;

struct ClaimRequest {
  /// Names the group. With patterns, it creates the group if that does not exist, and must fit it otherwise.
  wire::GroupChange begin;
  std::uint32_t events_max = kClaimEventsDefault;
  std::size_t bytes_max = 0;
  std::uint64_t lease_ms = kLeaseMsDefault;
  std::uint64_t claim_id = 0;  ///< by which the client can ask for the same lease again; 0 = it has none
  std::uint32_t wait_ms = 0;
  std::uint32_t timeout_ms = 0;
};

struct Leased {
  wire::GroupChanged lease;
  Claimable range;
};

/// The connection of the worker that claims.
struct Claimant {
  std::shared_ptr<ClientSession> session;
  std::function<std::size_t()> room;    ///< the bytes that a response may have now
  std::shared_ptr<Signal> interrupted;  ///< says that the worker may be gone. Nobody else waits for it meanwhile.
  std::function<bool()> is_gone;        ///< then nothing stays leased, unless the worker has a claim id
};

/// nullopt: there was nothing to hand out in time.
using Claimed = std::expected<std::optional<Leased>, Failure>;
boost::asio::awaitable<Claimed> claim_events(Claimant claimant, ClaimRequest asked);

}  // namespace weir::broker
