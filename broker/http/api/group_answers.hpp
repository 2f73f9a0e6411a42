// Writes the answers about groups, claims and batches (docs/api/groups.md). Pure: no thread rule.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/features/kafka/kafka_info.hpp"
#include "broker/core/ports/reading.hpp"
#include "broker/core/state/query/group_info.hpp"
#include "broker/http/api/batch_request.hpp"
#include "broker/http/api/event_json.hpp"
#include "broker/http/message/response.hpp"
#include "broker/service/groups/claim.hpp"
#include "broker/service/groups/declaration.hpp"
#include "wire/outcome.hpp"

namespace weir::broker::http {

/// `firsts`: what read_waiting() has found, or nothing.
[[nodiscard]] std::string group_json(const GroupInfo& group, std::string_view epoch,
                                     const std::vector<std::optional<ReadEvent>>& firsts = {});
/// It has the members that clients require of every group, so that those of any release can read a list.
[[nodiscard]] std::string kafka_group_json(const KafkaGroupInfo& group);
/// Both kinds, in one order of name.
[[nodiscard]] std::string groups_json(const std::vector<GroupInfo>& groups,
                                      const std::vector<KafkaGroupInfo>& kafka_groups, std::string_view epoch);
[[nodiscard]] Response kafka_removal_response(const KafkaGroupInfo& group, const wire::Outcome& outcome);
/// Answers a change of a group: 201, 200, or the problem that matches the outcome. `gap`: Resolution::gap.
[[nodiscard]] Response group_response(const wire::GroupChange& asked, const wire::Outcome& outcome,
                                      std::string_view epoch, const std::optional<RemovedRange>& gap = {});

/// The response to a dry run.
[[nodiscard]] std::string plan_json(const GroupPlan& plan);
/// The 409 for a PUT whose added topics have this event before the group's place.
[[nodiscard]] Failure passes_event(const std::string& group, const PassedEvent& event);

/// The lease with its events; `null` if there is none.
[[nodiscard]] std::string claimed_json(const ClaimQuery& asked, const Claimed& leased, std::string_view epoch);
[[nodiscard]] std::string replayed_json(std::string_view group, const Replayed& replayed);

/// Returns 201, 200, or the problem that matches the outcome.
[[nodiscard]] Response batch_response(const BatchRequest& batch, const wire::Outcome& outcome, std::string_view epoch);
/// The problem for a refused batch. It names the event that caused the refusal, if there is one.
[[nodiscard]] Failure batch_failure(const BatchRequest& batch, const wire::Refused& refused);
/// The members of a batch's answer, without braces: results, stored, duplicates, cursor, committed.
[[nodiscard]] std::string batch_members(const BatchRequest& batch, const wire::Published& published,
                                        std::string_view epoch);
/// The same for a batch without events, which only commits.
[[nodiscard]] std::string lone_commit_members(const BatchRequest& batch);

}  // namespace weir::broker::http
