// Promotes a standby: stops its mirror for good, starts each `ttl` again, and schedules the delayed events that the
// target holds. Each batch
// drops from the held topic what it schedules, and expects the mirror's last checkpoint. So each event is scheduled
// exactly once, however often this is killed or run. One thread; starts none.
#pragma once

#include <cstdint>
#include <string_view>

#include "clients/cpp/client.hpp"

namespace weir::cli {

/// What this process has seen acknowledged.
struct Promotion {
  std::uint64_t released = 0;
  std::uint64_t duplicates = 0;  ///< of those: the target already had their ids
  std::uint64_t renewed = 0;     ///< keys whose `ttl` has started again
  std::uint64_t refused = 0;     ///< held events and keys; each was reported on stderr
};

[[nodiscard]] client::Result<Promotion> promote_standby(client::ClientOptions target, std::string_view name);

}  // namespace weir::cli
