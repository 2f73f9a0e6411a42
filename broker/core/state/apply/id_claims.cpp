// Claims of ids (docs/design/publishing.md#claims): what a DEDUP entry does.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/state/apply/state_machine.hpp"
#include "broker/core/state/apply/topic_lifecycle.hpp"
#include "broker/core/state/query/staging_checks.hpp"
#include "broker/core/state/tables/ids/concealed_id.hpp"

namespace weir::broker {
namespace {

/// Each claim for good and each release stay in the log, and every decision about the id reads them all.
constexpr std::size_t kReleasesMax = 16;

[[nodiscard]] EventId id_in(const wire::IdClaim& claim) {
  return {.source = claim.source, .id = claim.id};
}

[[nodiscard]] wire::Refused refused_claim(wire::RefusalKind kind, std::string detail) {
  return {.kind = kind, .event = 0, .offset = {}, .detail = std::move(detail)};
}

/// What a row for ever keeps of the owner: enough to recognise them. Nothing without an owner.
[[nodiscard]] wire::Hash128 digest_of_owner(std::string_view owner) {
  return owner.empty() ? wire::Hash128{} : wire::id_hash({}, {}, owner);
}

}  // namespace

wire::Outcome StateMachine::claim(const wire::IdClaim& asked, storage::IdPlace place, const Past& past) {
  if (!tables_.topics.remembers_ids(asked.topic)) {
    return wire::refusal(wire::RefusalKind::conflict, "topic '" + asked.topic + "' remembers no ids (its dedup is off)",
                         values::Reason::dedup_off);
  }
  const storage::IdHash hash = hash_of(asked.topic, id_in(asked));
  const auto found = IdSearch(*this).match(hash, asked.topic, id_in(asked), past);
  if (found && found->scheduled != nullptr && asked.action == wire::ClaimAction::release) {
    return cancel(asked, *found->scheduled);
  }
  if (found && found->replaced && asked.action == wire::ClaimAction::release && asked.owner.empty()) {
    free_replaced(asked, hash, place);
  } else if (found) {
    return claim_again(asked, hash, place, past, *found);
  }
  wire::Claimed claimed{.state = wire::ClaimState::claimed_now, .original = {}, .owner = asked.owner};
  claimed.original.time_ms = time_ms_;
  if (asked.action == wire::ClaimAction::release) {
    claimed.state = wire::ClaimState::unclaimed;
    return claimed;
  }
  const std::vector<StagedId::Key> reservations = reservations_of(tables_, hash);
  if (std::ranges::any_of(reservations, [this](const StagedId::Key& key) { return is_committed(tables_, key); })) {
    return commit_is_in_the_way();
  }
  if (asked.lease_ms == 0) {
    if (auto refused = claim_for_good(asked, hash, place, past)) { return *std::move(refused); }
  } else {
    if (!tables_.leased_ids.make_room(asked, time_ms_)) {
      return refused_claim(wire::RefusalKind::quota,
                           std::to_string(tables_.leased_ids.size()) +
                               " ids are claimed with a lease, and there is no room for more; this one was not "
                               "claimed: wait until some are released, or claim without a lease");
    }
    claimed.expires_ms = time_ms_ + asked.lease_ms;
    tables_.leased_ids.put(
        hash, asked,
        {.owner = asked.owner, .log_index = place.log_index, .claimed_ms = time_ms_, .expires_ms = claimed.expires_ms});
  }
  for (const StagedId::Key& key : reservations) { scope().transactions.overtake(key); }
  return claimed;
}

wire::Outcome StateMachine::cancel(const wire::IdClaim& asked, const Schedule::Row& scheduled) {
  if (!asked.owner.empty()) {
    return refused_claim(wire::RefusalKind::conflict,
                         "the id belongs to a delayed event, which has no owner; cancel it without one");
  }
  note_removal();
  return wire::Claimed{.state = wire::ClaimState::cancelled,
                       .original = tables_.schedule.take(scheduled.first).result(wire::Storing::scheduled_before)};
}

void StateMachine::free_replaced(const wire::IdClaim& asked, storage::IdHash hash, storage::IdPlace place) {
  const ReplacedRow::Key key = replaced_key(tables_.topics.find(asked.topic).value(), hash);
  if (tables_.replaced_ids.find(key) != nullptr) { return tables_.replaced_ids.erase(key); }
  tables_.ids.add_claim(hash, place, time_ms_, delta_);
}

/// Only the owner can change a claim. Everybody else is told of it, or of the event that has the id.
wire::Outcome StateMachine::claim_again(const wire::IdClaim& asked, storage::IdHash hash, storage::IdPlace place,
                                        const Past& past, const IdMatch& found) {
  wire::Claimed claimed = IdSearch::describe(found);
  if (claimed.state != wire::ClaimState::claimed_before || asked.owner.empty()) { return claimed; }
  if (found.row && found.row->content == digest_of_owner(asked.owner)) { claimed.owner = asked.owner; }
  if (claimed.owner != asked.owner) { return claimed; }
  if (asked.action == wire::ClaimAction::release) {
    if (found.row) {
      return refused_claim(wire::RefusalKind::conflict,
                           "topic '" + asked.topic +
                               "' remembers ids forever, so this claim stays; what may have to be released must be "
                               "claimed with a lease there");
    }
    claimed.state = wire::ClaimState::released;
    claimed.expires_ms = 0;
    if (found.lease != nullptr) {
      tables_.leased_ids.remove(hash, asked);
    } else {
      if (level() >= wire::Level::expiry) { tables_.topics.note_claim(asked.topic, place.log_index); }
      tables_.ids.add_claim(hash, place, time_ms_, delta_);
    }
  } else if (found.lease != nullptr && asked.lease_ms == 0) {
    if (auto refused = claim_for_good(asked, hash, place, past)) { return *std::move(refused); }
    claimed.expires_ms = 0;
    tables_.leased_ids.remove(hash, asked);
  } else if (found.lease != nullptr) {
    IdLease renewed = *found.lease;
    renewed.expires_ms = std::max(renewed.expires_ms, time_ms_ + asked.lease_ms);
    claimed.expires_ms = renewed.expires_ms;
    tables_.leased_ids.put(hash, asked, std::move(renewed));
  }
  return claimed;
}

std::optional<wire::Refused> StateMachine::claim_for_good(const wire::IdClaim& asked, storage::IdHash hash,
                                                          storage::IdPlace place, const Past& past) {
  if (!asked.owner.empty() && IdSearch(*this).releases(hash, asked, past) >= kReleasesMax) {
    return refused_claim(wire::RefusalKind::conflict, "this id was claimed without a lease and released " +
                                                          std::to_string(kReleasesMax) +
                                                          " times; claim it with a lease");
  }
  const EventId id = id_in(asked);
  const wire::Setting dedup = tables_.topics.dedup_of_new(asked.topic);
  if (dedup.kind == wire::Setting::Kind::forever && !tables_.ids.forever().has_room(ForeverIds::bytes_of(id))) {
    return tables_.ids.no_room_forever(asked.topic);
  }
  tables_.topics.note_claim(asked.topic, place.log_index);
  if (const auto topic = tables_.topics.find_forever(asked.topic)) {
    std::optional<ConcealedId> concealed;
    tables_.ids.add_forever(*topic, hash, ConcealedId::kept_at(level(), hash.low, id, concealed),
                            {.log_index = place.log_index,
                             .offset = {},
                             .position = {},
                             .time_ms = time_ms_,
                             .content = digest_of_owner(asked.owner)},
                            delta_);
  }
  tables_.ids.add_claim(hash, place, time_ms_, delta_);
  return std::nullopt;
}

}  // namespace weir::broker
