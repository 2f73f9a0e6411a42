// The CONFIG entries of one log, read from outside. Values only; one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "raft/entry.hpp"
#include "wire/config_entry.hpp"

namespace weir::sim {

using ConfigPtr = std::shared_ptr<const wire::ConfigEntry>;

struct PlacedConfig {
  raft::Index index;
  raft::Term term;
  ConfigPtr config;
};

class Configs {
 public:
  /// Adds an entry that follows all earlier ones; only CONFIG entries have an effect.
  void add(const raft::Entry& entry);
  /// Removes configurations from `index` on; returns how many.
  std::size_t truncate_from(raft::Index index);
  void clear() { all_.clear(); }
  [[nodiscard]] const std::vector<PlacedConfig>& all() const { return all_; }
  /// The configuration in force: the latest, committed or not. Null if there is none.
  [[nodiscard]] const PlacedConfig* latest() const { return all_.empty() ? nullptr : &all_.back(); }
  /// The configuration before the latest. Null if it is not known.
  [[nodiscard]] const PlacedConfig* previous() const { return all_.size() < 2 ? nullptr : &all_[all_.size() - 2]; }

 private:
  std::vector<PlacedConfig> all_;  ///< ascending by index
};

/// Returns the member with this id; null if there is none.
[[nodiscard]] const wire::Member* find_member(const wire::ConfigEntry& config, raft::NodeId node);
/// Returns whether this node, with a disk of this incarnation, is a voter.
[[nodiscard]] bool is_voter(const wire::ConfigEntry& config, raft::NodeId node, std::uint64_t incarnation);
[[nodiscard]] std::size_t voter_count(const wire::ConfigEntry& config);

}  // namespace weir::sim
