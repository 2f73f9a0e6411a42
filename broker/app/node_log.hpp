// Logs what happens in the core, with members by name. Called on the core strand. The log outlives this object.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/node.hpp"
#include "broker/runtime/limit_log.hpp"
#include "broker/runtime/log.hpp"

namespace weir::broker {

class NodeLog {
 public:
  NodeLog(const Log& log, const std::vector<std::string>& members);

  void raft(const raft::Event& event);
  void phase(Phase phase, const std::string& why) const;
  void notice(const std::string& text) const;
  void progress(const std::string& text) const;
  /// For all ports of the node, on any thread.
  [[nodiscard]] const std::shared_ptr<LimitLog>& limits() const { return limits_; }

 private:
  [[nodiscard]] std::string name(raft::NodeId node) const;

  const Log& log_;
  std::shared_ptr<LimitLog> limits_ = std::make_shared<LimitLog>(&log_);
  std::map<raft::NodeId, std::string> names_;
  std::optional<raft::RoleChanged> role_;  ///< the last one logged
};

}  // namespace weir::broker
