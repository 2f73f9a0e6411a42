// Follows a node that has started until it has arrived: says once who leads, reports that, and removes the damaged copy
// of its data once it has received everything again. Runs on the core strand. Outlived by all that it is given.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "broker/app/disk_thread.hpp"
#include "broker/app/quarantine_watch.hpp"
#include "broker/core/node.hpp"
#include "broker/runtime/log.hpp"
#include "storage/lmdb_log_store.hpp"

namespace weir::broker {

/// Writes a line to stdout. If stdout is closed or full, only this line is lost (FAULTS 84).
void say(const std::string& line);

class Arrival {
 public:
  /// `console`: the URL of this node's HTTP port, where browsers find the console. `arrived` runs once, when the node
  /// knows a leader and has applied what was committed when it started.
  Arrival(const Node& node, storage::LmdbLogStore& store, DiskThread& disk, Log& log, std::string console,
          std::function<void()> arrived);

  /// For a node that has lost its data, or set it aside.
  void watch(std::unique_ptr<QuarantineWatch> quarantine) { quarantine_ = std::move(quarantine); }
  /// With every tick of the node.
  void tick();

 private:
  void announce_leader(const NodeStatus& status);
  void notice_recovery(const NodeStatus& status);

  const Node& node_;
  storage::LmdbLogStore& store_;
  DiskThread& disk_;
  Log& log_;
  std::string console_;
  std::function<void()> arrived_;
  std::unique_ptr<QuarantineWatch> quarantine_;
  bool is_announced_ = false;
  bool is_damaged_;  ///< data was lost, and not everything has been received again
  int ticks_to_look_ = 0;
};

}  // namespace weir::broker
