// Why a node must not use its data again, and what becomes of its folder. Main thread, while no store is open.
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
    replica = 1,        ///< this node's copy of the cluster's data
    own_cluster = 2,    ///< a cluster that it has founded by mistake (NodeEvents::rejoin)
    empty_replica = 3,  ///< the empty generation, in favour of the copy that was set aside
    late_replica = 4,   ///< that copy, which the cluster no longer accepts
  };
  storage::Error cause;
  storage::OldData old = storage::OldData::kept;
  Of of = Of::replica;
  /// After a failed write or flush, only a new process may use the same files.
  bool has_failed_write = false;
};

/// True if other members have this node's data and can send it again.
[[nodiscard]] bool may_rejoin(const Config& config);

/// The losses of one process.
class DataLosses {
 public:
  enum class Then : std::uint8_t { restart = 1, exit = 2 };
  /// Sets the data aside, deletes it or takes it back. A read error that has passed changes nothing.
  [[nodiscard]] std::expected<Then, storage::Error> handle(const Config& config, const DataLoss& loss);

 private:
  [[nodiscard]] Then count_disk_fault();

  int disk_faults_ = 0;
};

}  // namespace weir::broker
