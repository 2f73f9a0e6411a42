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

/// How long a lease lasts. A worker needs more than a round trip; if it dies, its events wait for the lease to end.
inline constexpr std::uint64_t kLeaseMsMin = 100;
inline constexpr std::uint64_t kLeaseMsMax = std::uint64_t{12} * 3'600'000;
/// The longest delay= of a nack: as long as a lease may last.
inline constexpr std::uint64_t kDelayMsMax = kLeaseMsMax;
/// An event that fails this often fails for ever.
inline constexpr std::uint32_t kMaxDeliveriesMax = 1000;

/// The error is the detail of a 400 response.
[[nodiscard]] std::expected<void, std::string> check_group(std::string_view name);

/// Parses a lease such as `L7`. Returns nullopt for text that weir never issues.
[[nodiscard]] std::optional<std::uint64_t> parse_lease(std::string_view text);
[[nodiscard]] std::string format_lease(std::uint64_t lease);
/// Parses how long a lease lasts, in ms. `name`: of the parameter, for the error.
[[nodiscard]] std::expected<std::uint64_t, Failure> parse_lease_time(std::string_view text, const std::string& name);

/// Adds a pattern to those of a group.
[[nodiscard]] std::expected<void, Failure> take_pattern(std::vector<std::string>& patterns, std::string_view text);
/// Sets where `change` puts the group: earliest, latest, a cursor or a time.
[[nodiscard]] std::expected<void, Failure> take_start(wire::GroupChange& change, std::string_view text,
                                                      const Lineage& lineage, std::uint64_t now_ms);
/// `by`: key or topic.
[[nodiscard]] std::expected<wire::GroupOrder, Failure> order_of(std::string_view by,
                                                                std::optional<std::string_view> lanes);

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
/// Parses {"pattern":"orders/**"} or {"patterns":[…]}, {"from":…} or {"cursor":…}, which is a cursor, earliest, latest
/// or a time, or
/// {"offset":42,"topic":"orders/new"}, and {"max_deliveries":5,"dead_letter":"orders-dead"}, and
/// {"order":"key","lanes":64}.
[[nodiscard]] std::expected<GroupPut, Failure> parse_group_put(const Request& request, std::string group,
                                                               const Lineage& lineage, std::uint64_t now_ms);

struct GroupCommit {
  wire::GroupChange change;
  std::optional<ClaimQuery> next;
};
/// Parses `?cursor=&lease=`, or a body with these members, and `?next=`.
[[nodiscard]] std::expected<GroupCommit, Failure> parse_group_commit(const Request& request, std::string group,
                                                                     const Lineage& lineage, const HttpLimits& limits);

/// Parses {"cursor":…,"action":"skip"}, or a query with these parameters. plan_resolution() completes the change.
[[nodiscard]] std::expected<wire::GroupChange, Failure> parse_group_waiting(const Request& request, std::string group,
                                                                            const Lineage& lineage);
/// The `action` of that request.
[[nodiscard]] std::string_view resolution_name(wire::GroupAction action);

/// Parses `?lease=L7&for=30s`, or a body with these members.
[[nodiscard]] std::expected<wire::GroupChange, Failure> parse_group_renew(const Request& request, std::string group);
/// Parses `?lease=L7&delay=5s&reason=…&count=false`, or a body with these members.
[[nodiscard]] std::expected<wire::GroupChange, Failure> parse_group_nack(const Request& request, std::string group);

/// The same from values that the caller has extracted. An empty `span` means 30s, and an empty `delay` none.
[[nodiscard]] std::expected<wire::GroupChange, Failure> renewal_of(std::string group, std::string_view lease,
                                                                   std::string_view span);
/// Of the reason, the first line is kept, and the first 128 bytes of that. An empty `count` means true.
[[nodiscard]] std::expected<wire::GroupChange, Failure> nack_of(std::string group, std::string_view lease,
                                                                std::string_view delay, std::string_view reason,
                                                                std::string_view count);
/// An empty `lease` means a commit without a lease. With one, the cursor must be of the present epoch.
[[nodiscard]] std::expected<wire::GroupChange, Failure> commit_of(std::string group, std::string_view cursor,
                                                                  std::string_view lease, const Lineage& lineage);

}  // namespace weir::broker::http
