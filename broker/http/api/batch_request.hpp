// Parses batches: events of several topics, group commits, expectations (docs/api/publishing.md). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/http/api/claim_request.hpp"
#include "broker/http/api/event_input.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/message/request.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/limits.hpp"
#include "broker/service/write/event_outcome.hpp"
#include "broker/service/write/write_content.hpp"
#include "raft/types.hpp"
#include "wire/group.hpp"
#include "wire/topic.hpp"

namespace weir::broker::http {

/// How many groups one batch can commit for: a worker consumes from one group, a join from a few.
inline constexpr std::size_t kBatchCommitsMax = 16;

/// Whether the request has one commit or an array of them. The answer has the same shape.
enum class CommitShape : std::uint8_t { one = 1, several = 2 };

struct BatchRequest {
  raft::Bytes bytes;                   ///< built by wire::PublishBuilder; empty if there is no valid event
  std::vector<std::string> topics;     ///< one per event
  std::vector<std::string> ids;        ///< one per event; empty = none
  std::vector<std::string> committed;  ///< cursors, one per commit
  InvalidEvents invalid;               ///< with Atomic::no; they count in `topics` and `ids`, and are not in `bytes`
  Atomic atomic = Atomic::yes;
  CommitShape commits = CommitShape::one;
  std::optional<wire::GroupChange> lone_commit;  ///< set if the batch has no events, only this
  std::string key;                               ///< its Idempotency-Key or Weir-Id; empty = none
  std::optional<ClaimQuery> next;                ///< follows the commit
  std::optional<wire::CopyTerms> copy;           ///< `bytes` do not have them yet
  bool reports_known_ids = false;                ///< `if_known=report`
  std::uint32_t timeout_ms = 0;
  std::size_t payload_bytes = 0;

  /// True if repeating the batch cannot store anything twice.
  [[nodiscard]] bool is_known_again() const;
  /// What is written: the lone commit, or else `bytes`, which are moved out.
  [[nodiscard]] WriteContent take_content() {
    return lone_commit ? WriteContent(*lone_commit) : WriteContent(std::move(bytes));
  }
};

/// `lineage`: for the cursors of commits.
[[nodiscard]] std::expected<BatchRequest, Failure> parse_batch(const Request& request, const Lineage& lineage,
                                                               const HttpLimits& limits);
/// The same from the inputs of a WebSocket message.
[[nodiscard]] std::expected<BatchRequest, Failure> batch_of(const Inputs& given, const Lineage& lineage,
                                                            const HttpLimits& limits);

}  // namespace weir::broker::http
