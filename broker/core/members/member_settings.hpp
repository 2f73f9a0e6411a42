// Compares the settings that must be equal on all members, which each states in its hello, and finds the retention that
// a leader may apply while they differ (docs/design/consensus.md#settings-that-must-be-equal).
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/members.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/members/durability.hpp"
#include "broker/core/members/roster.hpp"
#include "broker/core/ports/retention_limits.hpp"

namespace weir::broker {

class MemberSettings {
 public:
  MemberSettings(const Self& self, const Members& members, const Roster& roster, const Life& life)
      : self_(self), members_(members), roster_(roster), life_(life) {}

  /// Renews warnings(), and logs those that are new.
  void compare();
  /// One for each setting that differs between this node and a connected member, and one if `peers` is outdated.
  [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }
  /// One for each reason why voters would lose acknowledged writes in a power cut. A voter that is not connected counts
  /// with what it stated last, as the leader may still reach it.
  [[nodiscard]] std::vector<std::string> durability_warnings() const;

  /// Of each limit, the value that deletes least among this node and the connected voters that state one. Empty unless
  /// a majority is connected: what a leader proposes meanwhile could be committed when the others are back.
  /// Requires that the members are known.
  [[nodiscard]] std::optional<RetentionLimits> retention() const;
  /// Whether this member, or one that is connected, has `retention.paused`. retention() is then empty.
  [[nodiscard]] bool is_retention_paused() const;
  /// The same for a duration among the settings that must be equal.
  [[nodiscard]] std::optional<std::uint64_t> longest_ms(const std::string& key, std::uint64_t own_ms) const;

 private:
  /// Null for this node, and for a member that is not connected with the data directory that CONFIG names.
  [[nodiscard]] const wire::Hello* hello_of(const wire::Member& member) const;
  /// Those of the other voters; empty unless a majority is connected.
  [[nodiscard]] std::optional<std::vector<const wire::Hello*>> hellos_of_majority() const;
  [[nodiscard]] std::vector<std::string> differences() const;
  [[nodiscard]] VolatileVoters volatile_voters() const;

  const Self& self_;
  const Members& members_;
  const Roster& roster_;
  const Life& life_;
  std::vector<std::string> warnings_;
  VolatileVoters volatile_voters_;  ///< at the last comparison
};

}  // namespace weir::broker
