// Checks that a node evicts only on evidence: to the recorded copy of the pack, which this process has seen in the
// bucket, and not after it has heard that the object or the bucket is missing. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/sim/checkers/model.hpp"
#include "tests/sim/memory_bucket.hpp"
#include "tests/sim/sim_pack_store.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class EvictionChecker {
 public:
  EvictionChecker(World& world, Verdict& verdict, const Model& model)
      : world_(world), verdict_(verdict), model_(model) {}

  /// Called before the request has its effect.
  void request(SimNode& node, const BucketRequest& request, BucketFault fault);
  /// Called when the node stores the file of a pack. `before` is the one that it replaces, or null.
  void stored(SimNode& node, const MemoryPackFile* before, const storage::PackFilePtr& file);

 private:
  /// A response that said that something is missing.
  struct Denial {
    std::string key;  ///< empty = the bucket
    std::uint64_t transfer = 0;
    std::uint64_t moment = 0;
  };
  /// What the bucket has told one process. Moments count requests.
  struct Evidence {
    std::uint64_t boot = 0;
    std::map<std::string, std::uint64_t> seen_at = {};  ///< by key, the latest moment
    std::vector<Denial> denials = {};                   ///< oldest first
    std::uint64_t listed_in = 0;                        ///< the last transfer that has listed the packs
  };

  [[nodiscard]] Evidence& evidence_of(const SimNode& node);
  /// Why the node should not rely on this object; empty = it may.
  [[nodiscard]] std::string objection_to(SimNode& node, const std::string& key);

  World& world_;
  Verdict& verdict_;
  const Model& model_;
  std::map<std::size_t, Evidence> evidence_;  ///< by node
  std::uint64_t moment_ = 0;
};

}  // namespace weir::sim
