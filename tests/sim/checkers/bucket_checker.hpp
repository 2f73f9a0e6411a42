// Checks what nodes do with the bucket: a copy is recorded only after a second member has read it, and nothing is
// deleted early or while it is needed. Now and then it restores a state from the bucket alone, which must reach what
// leaders report as safe, as far as they can know of the objects that were lost. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/core/features/archive/archive_format.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "tests/sim/bucket_losses.hpp"
#include "tests/sim/checkers/model.hpp"
#include "tests/sim/checkers/pack_checker.hpp"
#include "tests/sim/checkers/raft_checker.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/memory_bucket.hpp"

namespace weir::sim {

class RestoredCopy;

class BucketChecker {
 public:
  BucketChecker(World& world, Verdict& verdict, const Model& model, const RaftChecker& raft, PackChecker& packs)
      : world_(world), verdict_(verdict), model_(model), raft_(raft), packs_(packs) {}

  /// Called before the request has its effect.
  void request(SimNode& node, const BucketRequest& request, BucketFault fault);
  /// Called when the model has applied an entry.
  void committed();
  void after(SimNode& node);
  void elected(const SimNode& node);
  /// Called after each tick of the node.
  void ticked(SimNode& node);
  /// The node leads, and did so before the last loss, so that it may not know of it for up to an hour.
  [[nodiscard]] bool may_be_unaware(const SimNode& node) const;

  /// Restores the newest state with all entries behind it. That must reach what any leader reports as safe.
  void restore_newest();
  /// Restores any state, up to any entry.
  void restore_some(Dice& dice);
  /// What the member has yet to do for the bucket when the cluster has come to rest; empty = nothing.
  [[nodiscard]] std::string work_left(SimNode& node) const;
  /// Why the bucket holds more or less than one state of the last entry and the copies of its packs; empty = it does
  /// not.
  [[nodiscard]] std::string untidy() const;
  /// A restore must work without the lost objects, and bring back nothing that was removed up to this entry. Requires
  /// that nothing is untidy().
  void check_erased(raft::Index index);
  /// No node's log time has ever been later.
  [[nodiscard]] std::uint64_t latest_ms() const;

 private:
  struct Upload {
    std::size_t by = 0;                  ///< the node
    bool was_alone = false;              ///< the only voter, so it may verify its own upload
    std::set<std::size_t> readers = {};  ///< of its first byte
  };

  /// A claim is what a node reports as its safe_index.
  struct Leadership {
    std::uint64_t losses_before = 0;   ///< the first audit comes after these, so it must find them
    std::uint64_t losses_checked = 0;  ///< after so many, a claim was found true
    raft::Index claim = {};
    std::map<std::uint64_t, raft::Index> claims = {};  ///< by the last transfer that was ordered at the time
    std::optional<std::uint64_t> sweeps = {};
    // --- since the last sweep
    bool was_false_at_a_listing = false;
    bool is_excused = false;  ///< the claim was true at another listing, or was lowered
  };

  [[nodiscard]] const Objects& objects() const;
  [[nodiscard]] const BucketLosses& losses() const;
  /// As if nothing had been lost.
  [[nodiscard]] std::shared_ptr<Objects> all_objects() const { return losses().after_only(0); }
  [[nodiscard]] broker::ObjectKeys keys() const;
  /// Those that must be whole, oldest first.
  [[nodiscard]] std::vector<broker::ListedState> states() const;
  [[nodiscard]] const Model::Copy* copy_with(const std::string& key) const;
  void put(SimNode& node, const std::string& key);
  void check_copy(const wire::PackCopy& copy);
  void check_removal(const SimNode& node, const std::string& key);
  /// Only a sweep whose base has this entry may delete the object; empty if none may.
  [[nodiscard]] std::optional<raft::Index> needless_from(const std::string& key) const;
  void check_table(const SimNode& node, const broker::PackTable& table);
  /// No node may have deleted what the state needs. Returns the last entry that was restored.
  raft::Index restore(const broker::ListedState& state, raft::Index until);
  [[nodiscard]] std::string difference_of(RestoredCopy& copy) const;
  [[nodiscard]] std::string lost_copy_of(const broker::LocalState& state) const;

  // --- claims after losses (bucket_checker_claims.cpp)
  /// The last entry that a restore from these objects reaches, if need be from an older state; 0 = it fails.
  [[nodiscard]] raft::Index reach_of(const std::shared_ptr<Objects>& objects);
  void check_claim(SimNode& node);
  void listed_states(SimNode& node);

  World& world_;
  Verdict& verdict_;
  const Model& model_;
  const RaftChecker& raft_;
  PackChecker& packs_;
  std::map<std::string, Upload> uploads_;  ///< of packs, by key
  /// Manifests that came after a newer one. A sweep may have taken their parts before.
  std::set<std::string> overtaken_;
  std::string just_created_;  ///< the key of the last put, if it was new; its writer may take it back
  std::size_t copies_checked_ = 0;
  std::map<raft::Index, std::uint64_t> digests_;   ///< as the first node had them that was seen at that entry
  std::map<std::size_t, std::uint64_t> tables_;    ///< by node: the digest of the table that was checked last
  std::map<std::size_t, Leadership> leaderships_;  ///< by node: its latest
};

}  // namespace weir::sim
