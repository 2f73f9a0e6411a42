// Parses and checks claims, on their own and behind a commit, and requests to replay (docs/api.md). Pure: no thread
// rule.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/http/api/event_json.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/inputs/shared_inputs.hpp"
#include "broker/service/groups/claim.hpp"
#include "broker/service/groups/replay.hpp"
#include "broker/service/limits.hpp"
#include "broker/service/read/lineage.hpp"

namespace weir::broker::http {

struct ClaimQuery : ClaimRequest {
  DataForm data = DataForm::natural;
};

/// Enough for a host's name, a process and a UUID.
inline constexpr std::size_t kClaimIdBytesMax = 128;

namespace in {

inline constexpr auto kGroup = text("group", "billing", "The group's name.").at(kInMessage).required();
inline constexpr auto kGroupTopics =
    texts("topic", "orders/**", "Creates the group with these topics and patterns if it does not exist.");
inline constexpr auto kGroupFrom =
    text("from", "earliest",
         "Where a new group begins: `earliest`, `latest`, a cursor or a time. An existing one stays where it is.");
inline constexpr auto kGroupOrder =
    choice("order", "key topic",
           "Events with the same topic and key, or with the same topic, go to one worker at a time, in order.");
inline constexpr auto kLanes = number<std::uint32_t>(
    "lanes", {1, wire::kLanesMax}, "256", "With `order`: how many leases there can be at a time; 256 by default.");
inline constexpr auto kClaimMax =
    number<std::uint32_t>("max", {1, wire::kClaimEventsMax}, "10", "Claim up to this many events.")
        .otherwise(kClaimEventsDefault);
inline constexpr auto kLeaseTime =
    duration("lease", kLeaseMs, "30s", "How long the events are this worker's.").otherwise(kLeaseMsDefault);
inline constexpr auto kClaimId =
    text("claim_id", "c-1",
         "Makes the claim idempotent: while its lease is held, a retry returns the same lease. Unique in the group.")
        .bytes({1, kClaimIdBytesMax})
        .with(kOrNumber);
inline constexpr auto kNext =
    number<std::uint32_t>("next", {1, wire::kClaimEventsMax}, "10",
                          "After the commit, claim up to this many events without waiting. `next_lease`, `claim_id`, "
                          "`max_bytes` and `data` belong to that claim.");
inline constexpr auto kNextLease =
    duration("next_lease", kLeaseMs, "30s", "With `next`: how long that lease lasts.").otherwise(kLeaseMsDefault);

inline constexpr auto kLettersFrom =
    number("from", {}, "0", "The offset in the dead-letter topic at which to begin.").otherwise(0);
inline constexpr auto kLettersUntil =
    number("until", {}, "100", "The offset in the dead-letter topic before which to stop.");
inline constexpr auto kLettersTopic =
    text("topic", "orders/**", "Only events whose original topic matches this pattern.");
inline constexpr auto kLettersKey = text("key", "A1", "Only events with this key.").with(kSpaced);
inline constexpr auto kLettersReason =
    text("reason", "out of stock", "Only events whose reason contains this text.").with(kSpaced);

}  // namespace in

inline constexpr InputList kClaimInputs = {in::kGroup, in::kGroupTopics, in::kGroupFrom, in::kGroupOrder,
                                           in::kLanes, in::kClaimMax,    in::kMaxBytes,  in::kLeaseTime,
                                           in::kWait,  in::kClaimId,     in::kTimeout,   in::kData};

inline constexpr InputList kReplayInputs = {
    in::kLettersFrom,
    in::kLettersUntil,
    in::kPartition.about("Only this partition of the dead-letter topic. Without it, `from` and `until` of a topic with "
                         "several are positions."),
    in::kLettersTopic,
    in::kLettersKey,
    in::kLettersReason,
    in::kDryRun.about("Count the matching dead letters and replay none.").like("true"),
    in::kTimeout};

/// `lineage`: for a cursor in `from`.
[[nodiscard]] std::expected<ClaimQuery, Failure> claim_of(std::string group, const Inputs& given,
                                                          const Lineage& lineage, const HttpLimits& limits,
                                                          std::uint64_t now_ms);

/// The claim that follows a commit; nothing without `next`. `commits`: those of the request.
[[nodiscard]] std::expected<std::optional<ClaimQuery>, Failure> next_of(const std::vector<wire::GroupChange>& commits,
                                                                        const Inputs& given, const HttpLimits& limits);

[[nodiscard]] std::expected<ReplayRequest, Failure> replay_of(std::string group, const Inputs& given,
                                                              const HttpLimits& limits);

}  // namespace weir::broker::http
