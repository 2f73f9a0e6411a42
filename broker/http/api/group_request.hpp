// Parses and checks requests about consumer groups (docs/api/groups.md). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/http/api/claim_request.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/message/request.hpp"
#include "broker/service/limits.hpp"
#include "broker/service/read/lineage.hpp"
#include "wire/group.hpp"

namespace weir::broker::http {

/// An event that fails this often fails for ever.
inline constexpr std::uint32_t kMaxDeliveriesMax = 1000;

namespace in {

inline constexpr auto kHeldLease = text("lease", "L1", "The lease that a claim returned.").at(kAnywhere);
inline constexpr auto kDoneCursor =
    text("cursor", "e22qpnbaw.1", "Everything up to this cursor is finished.").at(kAnywhere).required();
inline constexpr auto kRenewFor =
    duration("for", kLeaseMs, "1m", "How long the lease lasts from now.").at(kAnywhere).otherwise(kLeaseMsDefault);
inline constexpr auto kNackDelay =
    duration("delay", {0, kLeaseMs.max}, "5s", "Deliver again after this long.").at(kAnywhere).otherwise(0);
inline constexpr auto kNackReason =
    text("reason", "out of stock", "Its first line is kept, up to 128 bytes.").at(kAnywhere).with(kSpaced | kUtf8);
inline constexpr auto kNackCounts =
    flag("count", "`false`: the worker stops, and this delivery does not count.").at(kAnywhere).otherwise(true);
inline constexpr auto kWaitingCursor = kDoneCursor.about("A `first_cursor` from the group's `oldest_waiting`.");
inline constexpr auto kResolution =
    choice("action", "retry dead-letter skip", "What becomes of the event.").at(kAnywhere).required();

inline constexpr auto kPattern = text("pattern", "orders/**", "The topic or pattern that the group reads.").at(kInBody);
inline constexpr auto kPatterns = texts("patterns", "orders/**", "Several of them.").at(kInBody);
inline constexpr auto kSkip =
    flag("skip", "Add topics although the group has passed some of their events.").at(kInBody).otherwise(false);
inline constexpr auto kSeekCursor =
    text("cursor", "earliest", "Seek there, in the forms of `from`. It cancels all leases.").at(kInBody);
inline constexpr auto kSeekOffset =
    number("offset", {}, "42", "The event at which to continue. It cancels all leases.").at(kInBody);
inline constexpr auto kSeekTopic =
    text("topic", "orders/new", "The topic of `offset`, if the group has several.").at(kInBody);
inline constexpr auto kMaxDeliveries =
    number<std::uint32_t>("max_deliveries", {1, kMaxDeliveriesMax}, "5",
                          "After so many redeliveries, an event becomes a dead letter. Needs `dead_letter`.")
        .at(kInBody)
        .with(kNullable);
inline constexpr auto kDeadLetter =
    text("dead_letter", "orders-dead", "The dead-letter topic. `null` in both members removes the limit.")
        .at(kInBody)
        .with(kNullable);

}  // namespace in

inline constexpr InputList kCommitInputs = {in::kGroup,     in::kDoneCursor, in::kHeldLease, in::kTimeout, in::kNext,
                                            in::kNextLease, in::kClaimId,    in::kMaxBytes,  in::kData};
inline constexpr InputList kRenewInputs = {in::kGroup, in::kHeldLease.required(), in::kRenewFor, in::kTimeout};
inline constexpr InputList kNackInputs = {in::kGroup,      in::kHeldLease.required(), in::kNackDelay,
                                          in::kNackReason, in::kNackCounts,           in::kTimeout};
inline constexpr InputList kWaitingInputs = {in::kWaitingCursor, in::kResolution, in::kTimeout};
inline constexpr InputList kGroupPutInputs = {in::kPattern,
                                              in::kPatterns,
                                              in::kGroupFrom.at(kInBody),
                                              in::kSkip,
                                              in::kSeekCursor,
                                              in::kSeekOffset,
                                              in::kSeekTopic,
                                              in::kPartition.at(kInBody),
                                              in::kMaxDeliveries,
                                              in::kDeadLetter,
                                              in::kGroupOrder.at(kInBody).with(kNullable),
                                              in::kLanes.at(kInBody).with(kNullable),
                                              in::kTimeout,
                                              in::kDryRun};

/// The error is the detail of a 400 response.
[[nodiscard]] std::expected<void, std::string> check_group(std::string_view name);

/// Parses a lease such as `L7`. Returns nullopt for text that weir never issues.
[[nodiscard]] std::optional<std::uint64_t> parse_lease(std::string_view text);
[[nodiscard]] std::string format_lease(std::uint64_t lease);

[[nodiscard]] Decision take_patterns(wire::GroupChange& change, std::vector<std::string> patterns);
/// Sets where `change` puts the group: earliest, latest, a cursor or a time.
[[nodiscard]] Decision take_start(wire::GroupChange& change, std::string_view text, const Lineage& lineage,
                                  std::uint64_t now_ms);
/// Takes `order` and `lanes`.
[[nodiscard]] Decision take_group_order(wire::GroupChange& change, const Inputs& given);

/// An event by its offset. Only a node knows its position.
struct EventPlace {
  Offset offset;
  std::string topic;  ///< empty = the only one that the group reads
  std::optional<std::uint16_t> partition = {};
};

struct GroupPut {
  wire::GroupChange change;
  std::optional<EventPlace> from;  ///< if set, the group continues with this event
  bool skips = false;              ///< GroupDeclaration::skips
};
/// Requires a request whose inputs are read.
[[nodiscard]] std::expected<GroupPut, Failure> group_put_of(std::string group, const Request& request,
                                                            const Lineage& lineage, std::uint64_t now_ms);

using AskedChange = std::expected<wire::GroupChange, Failure>;

/// With a lease, the cursor must be of the present epoch.
[[nodiscard]] AskedChange commit_of(std::string group, const Inputs& given, const Lineage& lineage);
[[nodiscard]] AskedChange renewal_of(std::string group, const Inputs& given);
[[nodiscard]] AskedChange nack_of(std::string group, const Inputs& given);
/// plan_resolution() completes the change.
[[nodiscard]] AskedChange resolution_of(std::string group, const Inputs& given, const Lineage& lineage);
/// The `action` of that request.
[[nodiscard]] std::string_view resolution_name(wire::GroupAction action);

}  // namespace weir::broker::http
