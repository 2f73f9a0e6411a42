// Says at a start what has become of the node's earlier data, and takes the steps that Quarantine decides on.
// Runs on the core strand; a thread of its own verifies the copy. Outlived by all that it is given.
#pragma once

#include <expected>
#include <functional>
#include <future>
#include <optional>

#include "broker/app/data_loss.hpp"
#include "broker/config/config.hpp"
#include "broker/core/members/quarantine.hpp"
#include "broker/core/node.hpp"
#include "broker/runtime/log.hpp"

namespace weir::broker {

class QuarantineWatch {
 public:
  /// `damage`: LmdbLogStore::loss(). `restart` stops the node, to start it with other data.
  QuarantineWatch(storage::Damage damage, const Config& config, const Node& node, const Clock& clock, const Log& log,
                  std::function<void(DataLoss)> restart);

  /// With every tick of the node.
  void tick();

 private:
  void take_finding();

  const storage::Damage damage_;
  const Config& config_;
  const Node& node_;
  const Clock& clock_;
  const Log& log_;
  std::function<void(DataLoss)> restart_;
  std::optional<Quarantine> quarantine_;                           ///< empty if no copy can be taken back
  std::string last_error_;                                         ///< of a verification; logged once
  std::future<std::expected<void, storage::Error>> verification_;  ///< its destructor waits for the thread
};

}  // namespace weir::broker
