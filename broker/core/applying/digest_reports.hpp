// Reports of the members, side by side: what a leader has heard, and what a comparison shows.
// Runs on the core strand. Deterministic.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "raft/message.hpp"
#include "wire/config_entry.hpp"
#include "wire/digest_entry.hpp"

namespace weir::broker {

/// The result of a comparison. What most of the voters hold is right.
struct Comparison {
  std::optional<std::uint64_t> right;  ///< held by more than half of all voters
  std::vector<raft::NodeId> wrong;     ///< nodes that reported something else; none while it is not known what is right
  /// All voters have reported and no value has a majority. An operator must decide who is right.
  bool open = false;
};

/// Compares the reports. Only voters of `config` decide what is right, and not all of them need to have reported.
[[nodiscard]] Comparison compare(const std::vector<wire::Report>& reports, const wire::ConfigEntry& config);

/// What a leader has heard: the latest few reports of each member.
class HeardReports {
 public:
  void hear(raft::NodeId node, const raft::StateReport& report);
  [[nodiscard]] std::optional<std::uint64_t> at(raft::NodeId node, raft::Index index) const;
  /// The reports as of `index` from members of `config`, in ascending order of nodes.
  [[nodiscard]] std::vector<wire::Report> as_of(raft::Index index, const wire::ConfigEntry& config) const;
  /// Forgets all reports as of `index`. Members that can still be asked will report again.
  void forget(raft::Index index);
  void clear() { heard_.clear(); }

 private:
  std::map<raft::NodeId, std::deque<raft::StateReport>> heard_;
};

}  // namespace weir::broker
