// Turns what the node answers into HTTP responses and JSON (docs/api.md). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/members/membership.hpp"
#include "broker/core/ports/reading.hpp"
#include "broker/core/ports/status.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/message/response.hpp"
#include "broker/http/text/json_text.hpp"
#include "wire/dedup_entry.hpp"
#include "wire/outcome.hpp"

namespace weir::broker::http {

/// Returns 201, 200, or the problem that matches the outcome.
[[nodiscard]] Response publish_response(const PublishRequest& publish, const wire::Outcome& outcome,
                                        std::string_view epoch);
/// One stored event as a JSON object: topic, offset, position, cursor, id, time, duplicate.
[[nodiscard]] std::string result_json(const wire::EventResult& result, std::string_view topic, std::string_view id,
                                      std::string_view epoch);
void append_result_json(std::string& json, const wire::EventResult& result, std::string_view topic, std::string_view id,
                        std::string_view epoch);
/// The short form, for the lines of a request to one topic: offset, position, id, duplicate.
void append_line_result(std::string& json, const wire::EventResult& result, std::string_view id);

/// The members that a delayed event has in place of offset, position, cursor and time.
void append_scheduled(JsonObject& object, const wire::EventResult& result);

/// What the events of one request came to.
struct Tally {
  std::uint64_t stored = 0;
  std::uint64_t duplicates = 0;
  std::uint64_t scheduled = 0;
  Position last;
  bool has_delayed = false;

  void add(const wire::EventResult& result);
  /// Writes stored, duplicates and, if there are any, scheduled.
  void append_counts(JsonObject& object) const;
  /// Empty if there are only delayed events.
  [[nodiscard]] std::string cursor(std::string_view epoch) const;
  [[nodiscard]] unsigned status() const;
};

/// The answers to GET, PUT and DELETE /v1/ids/{topic}.
[[nodiscard]] std::string claim_json(const wire::IdClaim& claim, const wire::Claimed& claimed, std::string_view epoch);
[[nodiscard]] Response claim_response(const wire::IdClaim& claim, const wire::Outcome& outcome, std::string_view epoch);

[[nodiscard]] std::string cluster_json(const NodeStatus& status, const Counters& counters);
[[nodiscard]] std::string raft_log_json(const NodeStatus& status, const LogOutline& outline);
[[nodiscard]] std::string verified_json(const Verified& verified);
[[nodiscard]] std::string purged_json(const Purged& purged);
[[nodiscard]] std::string given_up_json(const GivenUp& given_up, GiveUp how);
/// Returns 200, or 503 with the reasons. `warnings`: what operators must know besides; it is in both.
[[nodiscard]] Response ready_response(const NodeStatus& status, const std::vector<std::string>& warnings = {});
/// The same status, for a caller without a token.
[[nodiscard]] Response bare_ready_response(const NodeStatus& status);
/// The value of the Weir-Node header: `n2; leader=n1; term=3`.
[[nodiscard]] std::string node_header(const NodeStatus& status);
/// Completes the response to a write: Weir-Node, and Weir-Durability if it is a success.
void add_write_headers(Response& response, const NodeStatus& status);

}  // namespace weir::broker::http
