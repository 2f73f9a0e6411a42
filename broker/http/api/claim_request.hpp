// Parses and checks claims, on their own and behind a commit, and requests to replay (docs/api.md). Pure: no thread
// rule.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/http/api/event_json.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/message/query.hpp"
#include "broker/http/message/request.hpp"
#include "broker/service/groups/claim.hpp"
#include "broker/service/groups/replay.hpp"
#include "broker/service/limits.hpp"
#include "broker/service/read/lineage.hpp"

namespace weir::broker::http {

struct ClaimQuery : ClaimRequest {
  DataForm data = DataForm::natural;
};

/// Values by name: the parameters of a request, or the members of a frame.
using ClaimTexts = std::map<std::string, std::string, std::less<>>;
[[nodiscard]] ClaimTexts claim_texts(const Query& query);

/// `lineage`: for from=after:.
[[nodiscard]] std::expected<ClaimQuery, Failure> parse_claim(const Request& request, std::string group,
                                                             const Lineage& lineage, const HttpLimits& limits,
                                                             std::uint64_t now_ms);
/// The same from values that the caller has extracted.
[[nodiscard]] std::expected<ClaimQuery, Failure> claim_of(std::string group, const std::vector<std::string>& topics,
                                                          const ClaimTexts& texts, const Lineage& lineage,
                                                          const HttpLimits& limits, std::uint64_t now_ms);

/// The claim that follows a commit: `next`, with `next_lease`, `claim_id`, `max_bytes` and `data`. Nothing without
/// `next`. `commits`: those of the request.
[[nodiscard]] std::expected<std::optional<ClaimQuery>, Failure> next_of(const std::vector<wire::GroupChange>& commits,
                                                                        const ClaimTexts& texts,
                                                                        const HttpLimits& limits);

[[nodiscard]] std::expected<ReplayRequest, Failure> parse_replay(const Request& request, std::string group,
                                                                 const HttpLimits& limits);

}  // namespace weir::broker::http
