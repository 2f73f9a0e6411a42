// Compares the responses to workers with what the log says of their leases.
#include <algorithm>
#include <utility>

#include "tests/sim/checkers/group_model.hpp"

namespace weir::sim {
namespace {

[[nodiscard]] std::string told_that(std::uint64_t lease, const std::string& what) {
  return "a worker was told that lease L" + std::to_string(lease) + " is " + what;
}

[[nodiscard]] bool is_same_stretch(const wire::GroupPart& one, const wire::GroupPart& other) {
  return one.lane == other.lane && one.from == other.from && one.to == other.to;
}

}  // namespace

void GroupModel::told(const wire::GroupChange& asked, const wire::Outcome& outcome) {
  told_.push_back({.asked = asked, .outcome = outcome, .has_result = false});
}

void GroupModel::told_of_result(const wire::GroupChange& asked, const wire::Outcome& outcome) {
  told_.push_back({.asked = asked, .outcome = outcome, .has_result = true});
}

void GroupModel::after() {
  for (const auto& told : std::exchange(told_, {})) { check(told); }
}

void GroupModel::check(const Told& told) {
  const wire::GroupAction action = told.asked.action;
  if (const auto* refused = std::get_if<wire::Refused>(&told.outcome)) {
    if (refused->kind == wire::RefusalKind::malformed || refused->kind == wire::RefusalKind::moved_on) {
      verdict_.fail("a refusal no worker should see: " + refused->detail);
    }
    if (refused->kind == wire::RefusalKind::lease_lost && action == wire::GroupAction::commit) { check_lost(told); }
    return;
  }
  if (action == wire::GroupAction::commit) { return check_committed(told); }
  const auto& changed = std::get<wire::GroupChanged>(told.outcome);
  const auto lease = leases_.find(told.asked.lease);
  if (changed.what == wire::GroupWhat::claimed) {
    check_claimed(told, changed);
  } else if (action == wire::GroupAction::renew &&
             (lease == leases_.end() || lease->second.expires_ms < changed.expires_ms)) {
    verdict_.fail(told_that(told.asked.lease, "renewed, which the log does not say"));
  } else if (action == wire::GroupAction::nack && (lease == leases_.end() || !lease->second.is_given_back)) {
    verdict_.fail(told_that(told.asked.lease, "given back, which the log does not say"));
  }
}

/// Below Level::dispatch, leases have no claim id.
void GroupModel::check_claimed(const Told& told, const wire::GroupChanged& claimed) {
  const auto known = leases_.find(claimed.lease);
  if (known == leases_.end() || !claimed.handed_out) {
    return verdict_.fail(told_that(claimed.lease, "granted, which the log does not say"));
  }
  Lease& lease = known->second;
  if (!std::ranges::equal(lease.parts, claimed.handed_out->parts, is_same_stretch) ||
      lease.expires_ms != claimed.expires_ms || lease.deliveries != claimed.deliveries) {
    return verdict_.fail(told_that(claimed.lease, "other than the log says"));
  }
  if (lease.is_for_dead || (lease.claim_id == 0 ? lease.is_told : lease.claim_id != told.asked.claim_id)) {
    return verdict_.fail(told_that(claimed.lease, "its own, which is that of another claim"));
  }
  if (lease.events.size() > told.asked.want.events_max) {
    return verdict_.fail(told_that(claimed.lease, "its own, which has more events than it asked for"));
  }
  coverage_.repeated_claims += std::exchange(lease.is_told, true) ? 1 : 0;
}

void GroupModel::check_committed(const Told& told) {
  const auto lease = leases_.find(told.asked.lease);
  if (lease == leases_.end() || lease->second.finished_to < told.asked.to.value) {
    return verdict_.fail(told_that(told.asked.lease, "committed, which the log does not say"));
  }
  const auto* const changed = std::get_if<wire::GroupChanged>(&told.outcome);
  if (changed != nullptr && changed->committed.value > cursor_max_) {
    verdict_.fail("a worker was told of a cursor at " + std::to_string(changed->committed.value) +
                  "; what is finished ends at " + std::to_string(cursor_max_));
  }
  if (told.has_result && !results_.emplace(told.asked.lease, told.asked.to.value).second) {
    verdict_.fail("the result for position " + std::to_string(told.asked.to.value) + " is stored twice");
  }
}

/// Repeating a commit succeeds as long as it is remembered, unless it would store its result again.
void GroupModel::check_lost(const Told& told) {
  const auto lease = leases_.find(told.asked.lease);
  if (!told.has_result && told.asked.lease > revoked_to_ && lease != leases_.end() &&
      done_count_ < lease->second.forgotten_at) {
    verdict_.fail(told_that(told.asked.lease, "lost, which was committed"));
  }
}

}  // namespace weir::sim
