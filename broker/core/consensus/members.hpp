// The members of the cluster. The latest CONFIG entry in the log is in force, whether or not it is committed. Earlier
// ones are kept as long as Raft may fall back to them (§6 of the paper).
// Runs on the core strand. The Self that it is given outlives it.
#pragma once

#include <expected>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/consensus/self.hpp"
#include "raft/raft.hpp"
#include "wire/config_entry.hpp"

namespace weir::broker {

/// §8 of the paper: the members' first common entry.
inline constexpr raft::Index kFoundingIndex{1};

class Members {
 public:
  explicit Members(const Self& self) : self_(self) {}

  // --- from the log
  void remember(raft::Index index, wire::ConfigEntry config);
  /// Keeps the CONFIG entry that founded the log. The log itself may no longer have it.
  [[nodiscard]] std::expected<void, std::string> remember_founding(raft::Bytes data);
  /// The index of the latest entry that is remembered; 0 = none.
  [[nodiscard]] raft::Index latest_index() const {
    return by_index_.empty() ? raft::Index{} : by_index_.rbegin()->first;
  }
  /// The log has been read, and this is its latest configuration.
  void begin(wire::ConfigEntry latest) { in_force_ = std::move(latest); }
  /// Remembers this entry, if Raft has it in memory and it is a CONFIG.
  [[nodiscard]] std::expected<void, std::string> remember_from(const raft::Raft& raft, raft::Index index);
  /// Adopts the configuration of this entry, which Raft now uses. The error says why that is impossible.
  [[nodiscard]] std::expected<void, std::string> follow(raft::Index index, raft::Index applied);

  // --- once the log is read
  [[nodiscard]] bool are_known() const { return in_force_.has_value(); }
  [[nodiscard]] const wire::ConfigEntry& config() const { return *in_force_; }
  [[nodiscard]] const std::vector<wire::Member>& all() const { return in_force_->members; }
  [[nodiscard]] const wire::ConfigEntry& founding() const { return *founding_; }
  [[nodiscard]] const raft::Bytes& founding_data() const { return founding_data_; }

  // --- at any time
  /// Null if there is no such member, or if the members are not known yet.
  [[nodiscard]] const wire::Member* find(raft::NodeId node) const;
  /// Empty if there is no such member.
  [[nodiscard]] std::string name_of(raft::NodeId node) const;
  /// CONFIG names this node with its current data folder.
  [[nodiscard]] bool include_self() const;
  /// The epoch of this life of the log. Empty while the node is forming, and while it only has entries from before the
  /// cluster was restored or recovered.
  [[nodiscard]] std::string epoch() const;

 private:
  const Self& self_;
  std::optional<wire::ConfigEntry> in_force_;
  std::map<raft::Index, wire::ConfigEntry> by_index_;  ///< the latest in the log, and those that Raft may fall back to
  std::optional<wire::ConfigEntry> founding_;
  raft::Bytes founding_data_;  ///< founding_, encoded
};

}  // namespace weir::broker
