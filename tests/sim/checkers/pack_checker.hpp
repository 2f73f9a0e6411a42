// Compares each member's packs with the model and with those of the others, whenever its shelf changes: a pack has
// exactly the events and ids that were retained when it was ordered, and every retained event is in a pack or in the
// log. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/core/history/shelf/local_state.hpp"
#include "tests/sim/checkers/model.hpp"

namespace weir::sim {

class SimDisk;
class SimNode;

class PackChecker {
 public:
  PackChecker(Verdict& verdict, const Model& model, Coverage& coverage)
      : verdict_(verdict), model_(model), coverage_(coverage) {}

  void after(SimNode& node);
  /// The owner of this disk has said that its files hold nothing that was removed up to this entry.
  void erased(const std::string& owner, const SimDisk& image, raft::Index index);
  /// What the member has yet to do when the cluster has come to rest; empty = nothing.
  [[nodiscard]] std::string work_left(SimNode& node) const;

 private:
  /// A node as it was when it was checked last.
  struct Seen {
    broker::ShelfPtr shelf;
    std::uint64_t removals = 0;   ///< PackDisk::removals
    std::uint64_t key_count = 0;  ///< in the runs on its disk
  };

  void check_pack(const SimNode& node, const broker::BuiltPack& pack);
  void check_gaps(const SimNode& node, const broker::LocalState& state);
  void check_keys(const SimNode& node);
  /// The runs must lead to each pack up to `up_to` from every topic that it retains as of `as_of`.
  void check_topics(const std::string& who, const broker::Shelf& shelf, raft::Index up_to, raft::Index as_of);
  [[nodiscard]] bool retains_any(const std::vector<std::uint64_t>& positions, const broker::PackRow& row,
                                 raft::Index as_of) const;
  void check_log(const SimNode& node, const broker::LocalState& state);
  void check_files(const SimNode& node, const broker::LocalState& state);

  Verdict& verdict_;
  const Model& model_;
  Coverage& coverage_;
  std::map<std::size_t, Seen> seen_;                             ///< by node
  std::map<std::string, std::vector<std::uint64_t>> positions_;  ///< by topic
  std::uint64_t indexed_ = 0;                                    ///< the last position that is in positions_
  std::map<std::uint64_t, broker::PackFacts> facts_;             ///< by number: as the first member built it
};

}  // namespace weir::sim
