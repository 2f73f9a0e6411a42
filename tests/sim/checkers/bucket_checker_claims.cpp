// The part of BucketChecker that compares what leaders report as safe with restores, once objects were lost. A leader
// must know of the losses before its election at once, and of a later one when it has finished the next sweep.
#include <ranges>
#include <string>
#include <utility>

#include "tests/sim/checkers/bucket_checker.hpp"
#include "tests/sim/checkers/restored_copy.hpp"
#include "tests/sim/sim_bucket.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {

void BucketChecker::elected(const SimNode& node) {
  if (world_.bucket == nullptr) { return; }
  leaderships_[node.place()] = {.losses_before = losses().count(), .losses_checked = losses().count()};
}

bool BucketChecker::may_be_unaware(const SimNode& node) const {
  return node.running() && node.raft_status().role == raft::Role::leader &&
         leaderships_.at(node.place()).losses_before < losses().count();
}

/// Audits begin with a tick, so the claim after it is the one that the audit has to confirm.
void BucketChecker::ticked(SimNode& node) {
  if (world_.bucket == nullptr || node.raft_status().role != raft::Role::leader) { return; }
  Leadership& leadership = leaderships_[node.place()];
  const broker::BucketStatus status = node.node().status().bucket;
  const raft::Index before = std::exchange(leadership.claim, status.safe_index);
  leadership.claims.emplace(node.disk().last_transfer(), status.safe_index);
  leadership.is_excused = leadership.is_excused || status.safe_index < before;
  if (before == raft::Index{} && losses().count() > 0) { check_claim(node); }
  if (std::exchange(leadership.sweeps, status.sweeps).value_or(status.sweeps) == status.sweeps) { return; }
  if (leadership.was_false_at_a_listing && !leadership.is_excused) {
    verdict_.fail(node.name() + " has audited and swept a bucket that has lost objects, and still says that entry " +
                  std::to_string(status.safe_index.value) + " is safe");
  }
  leadership.was_false_at_a_listing = false;
  leadership.is_excused = false;
}

/// An audit is among the listings between the ends of two sweeps, and sees the bucket at one moment.
void BucketChecker::listed_states(SimNode& node) {
  Leadership& leadership = leaderships_[node.place()];
  const auto claim = leadership.claims.lower_bound(node.disk().cause().transfer);
  if (leadership.is_excused || leadership.losses_checked == losses().count() || claim == leadership.claims.end() ||
      claim->second == raft::Index{}) {
    leadership.is_excused = true;
  } else if (reach_of(world_.bucket->objects()) < claim->second) {
    leadership.was_false_at_a_listing = true;
  } else {
    leadership.is_excused = true;
    leadership.losses_checked = losses().count();
  }
}

void BucketChecker::check_claim(SimNode& node) {
  const raft::Index claim = node.node().status().bucket.safe_index;
  if (claim == raft::Index{}) { return; }
  const raft::Index reached = reach_of(losses().after_only(leaderships_.at(node.place()).losses_before));
  if (claim > reached) {
    verdict_.fail(node.name() + " says that entry " + std::to_string(claim.value) +
                  " is safe, and without the objects that were lost before its election a restore reaches " +
                  std::to_string(reached.value));
  }
}

raft::Index BucketChecker::reach_of(const std::shared_ptr<Objects>& objects) {
  ++world_.history.coverage.restores_after_losses;
  MemoryBucket bucket(objects);
  const auto listed = broker::list_states(bucket, keys()).value();
  for (const broker::ListedState& state : std::views::reverse(listed)) {
    RestoredCopy copy(objects, keys());
    if (copy.restore(state, model_.applied_index()) && difference_of(copy).empty()) {
      return copy.image().last_index();
    }
  }
  return {};
}

}  // namespace weir::sim
