// How empty nodes become a cluster, once (docs/design/consensus.md#founding).
// Runs on the core strand. Pure: it decides what to do, and does nothing itself.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "wire/config_entry.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

/// Knows which peers were met and whether the cluster may be founded. That requires that every listed member has
/// answered, is empty (but has not lost its data) and names the same members. Only the member with the lowest name
/// founds the cluster.
class Bootstrap {
 public:
  explicit Bootstrap(wire::Hello self);

  void met(const wire::Hello& peer);
  void lost(const std::string& peer) { met_.erase(peer); }

  /// This node is the one that founds the cluster, and it may do so now.
  [[nodiscard]] bool may_create_cluster() const;
  /// The content of the founding CONFIG entry. Requires may_create_cluster(). Cluster id and epoch are derived from
  /// `seed`.
  [[nodiscard]] wire::ConfigEntry compose(std::uint64_t seed) const;
  /// Checks that a founder's CONFIG names this node with its current data folder.
  [[nodiscard]] std::expected<void, std::string> accepts(const wire::ConfigEntry& config) const;
  /// The id of an existing cluster, if one of its members was met. That member sent no CONFIG, so this node is not in
  /// it.
  [[nodiscard]] std::optional<std::string> cluster_met() const;
  /// One line that says which members are missing.
  [[nodiscard]] std::string waiting_for() const;

 private:
  [[nodiscard]] bool agrees(const wire::Hello& peer) const;

  wire::Hello self_;
  std::map<std::string, wire::Hello> met_;  ///< by name, the latest hello of each
};

/// The CONFIG entry with which a restored or recovered log continues: one voter, with a cluster id and an epoch derived
/// from `seed`. The node adds its addresses itself once it leads (MemberChanges::tend).
[[nodiscard]] wire::ConfigEntry config_of_new_life(const std::string& name, std::uint64_t incarnation,
                                                   std::uint64_t seed);

/// `letters` characters of base32 (lower case, a-z2-7) derived from `seed`.
[[nodiscard]] std::string base32_name(std::uint64_t seed, std::size_t letters);

}  // namespace weir::broker
