// Why a node must not use its data again, and how its folder is emptied. Main thread, while no store is open.
#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "broker/config/config.hpp"
#include "storage/error.hpp"
#include "storage/folder.hpp"

namespace weir::broker {

struct DataLoss {
  enum class Of : std::uint8_t {
    replica = 1,      ///< this node's copy of the cluster's data
    own_cluster = 2,  ///< a cluster that it has founded by mistake (NodeEvents::rejoin)
  };
  std::string why;
  storage::OldData old = storage::OldData::kept;
  Of of = Of::replica;
};

/// True if other members have this node's data and can send it again.
[[nodiscard]] bool may_rejoin(const Config& config);

/// Leaves the folder empty, and marked so that its node waits to be readmitted, whatever its `peers` are.
[[nodiscard]] std::expected<void, storage::Error> give_up_own_cluster(Config config, const DataLoss& loss);

}  // namespace weir::broker
