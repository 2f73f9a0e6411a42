#include "broker/http/api/claim_request.hpp"

#include <algorithm>
#include <utility>

#include "broker/http/api/group_request.hpp"
#include "values/checksum.hpp"

namespace weir::broker::http {
namespace {

/// What a claim and the one after a commit share.
ClaimQuery plain_claim(std::string group, const Inputs& given, const HttpLimits& limits) {
  ClaimQuery claim;
  claim.begin = {.group = std::move(group), .action = wire::GroupAction::create};
  claim.bytes_max = std::max<std::size_t>(given[in::kMaxBytes], 1);
  claim.timeout_ms = timeout_ms_of(given, limits);
  if (given.has(in::kData)) { claim.data = DataForm::base64; }
  // The log has 63 bits of an id's hash. It is compared only with those of the leases that the group holds.
  if (const auto id = given[in::kClaimId]) { claim.claim_id = xxh3(*id) | 1U; }
  return claim;
}

}  // namespace

std::expected<ClaimQuery, Failure> claim_of(std::string group, const Inputs& given, const Lineage& lineage,
                                            const HttpLimits& limits, std::uint64_t now_ms) {
  if (auto checked = check_group(group); !checked) { return refuse(std::move(checked.error())); }
  ClaimQuery claim = plain_claim(std::move(group), given, limits);
  claim.events_max = given[in::kClaimMax];
  claim.lease_ms = given[in::kLeaseTime];
  claim.wait_ms = given[in::kWait].value_or(0);
  Decision taken = take_patterns(claim.begin, given[in::kGroupTopics]);
  if (const auto from = given[in::kGroupFrom]; from && taken) {
    taken = take_start(claim.begin, *from, lineage, now_ms);
  }
  if (taken) { taken = take_group_order(claim.begin, given); }
  if (!taken) { return std::unexpected(std::move(taken.error())); }
  if (claim.begin.order && claim.begin.patterns.empty()) {
    return refuse("order and lanes go with topic, which creates the group");
  }
  return claim;
}

std::expected<std::optional<ClaimQuery>, Failure> next_of(const std::vector<wire::GroupChange>& commits,
                                                          const Inputs& given, const HttpLimits& limits) {
  if (!given.has(in::kNext)) {
    for (const InputRow& row : InputList{in::kNextLease, in::kClaimId, in::kMaxBytes, in::kData}) {
      if (given.has(row)) { return refuse(std::string(row.name) + " goes with next, the number of events to claim"); }
    }
    return std::nullopt;
  }
  if (commits.size() != 1) { return refuse("next goes with exactly one commit, whose group it claims from"); }
  const wire::GroupChange& commit = commits.front();
  ClaimQuery claim = plain_claim(commit.group, given, limits);
  claim.events_max = *given[in::kNext];
  claim.lease_ms = given[in::kNextLease];
  // The commit can be repeated, so its claim must be too.
  if (commit.lease != 0 && claim.claim_id == 0) {
    claim.claim_id = xxh3(format_lease(commit.lease), commit.to.value) | 1U;
  }
  return claim;
}

std::expected<ReplayRequest, Failure> replay_of(std::string group, const Inputs& given, const HttpLimits& limits) {
  if (auto checked = check_group(group); !checked) { return refuse(std::move(checked.error())); }
  ReplayRequest replay{.group = std::move(group),
                       .from = Offset{given[in::kLettersFrom]},
                       .reason = std::string(given[in::kLettersReason].value_or("")),
                       .is_dry_run = given[in::kDryRun],
                       .timeout_ms = timeout_ms_of(given, limits)};
  replay.partition = given[in::kPartition];
  replay.key = given[in::kLettersKey];
  if (const auto until = given[in::kLettersUntil]) { replay.until = Offset{*until}; }
  if (const auto topic = given[in::kLettersTopic]) {
    auto pattern = Pattern::parse(*topic);
    if (!pattern) { return refuse(std::move(pattern.error())); }
    replay.topic = *std::move(pattern);
  }
  return replay;
}

}  // namespace weir::broker::http
