// Asks the cluster how it would decide events if each were published alone, and stores none of them. Runs on the
// client's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <vector>

#include "broker/service/session/client_session.hpp"
#include "broker/service/write/event_outcome.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

struct DryRun {
  wire::PublishView events;
  std::vector<std::uint32_t> ordinals;  ///< of those to ask about
  SteadyClock::time_point deadline;
};

/// One outcome for each ordinal: a failure, a duplicate, or Storing::stored without a place for an event that is new.
/// Does not notice a lack of capacity for ids. The error says why the cluster did not decide them all.
boost::asio::awaitable<std::expected<EventOutcomes, Failure>> dry_run(std::shared_ptr<ClientSession> session,
                                                                      DryRun asked);

/// The failure of an event that is refused because of its id or its topic. nullopt for all other refusals.
[[nodiscard]] std::optional<Failure> event_failure(const wire::Refused& refused);

/// The time until `deadline`, as the timeout of a write.
[[nodiscard]] std::uint32_t timeout_until(SteadyClock::time_point deadline);

}  // namespace weir::broker
