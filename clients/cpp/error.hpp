#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

namespace weir::client {

/// What a caller can do about a failure; the exit codes of the command line follow it.
enum class errc {
  refused,          ///< A broker refused it, and would refuse the same request again.
  unreachable,      ///< No member served the request in time. Nothing was stored; try later.
  outcome_unknown,  ///< The request was sent, but the answer is missing. If it has an id, send it again.
  bad_argument,     ///< The request was never sent.
  bad_answer,       ///< The broker's answer is not what docs/api.md promises.
};

/// An RFC 9457 answer of a broker (docs/api/errors.md).
struct Problem {
  std::string type;  ///< "urn:weir:problem:no-leader"
  std::string title;
  unsigned status = 0;
  std::string detail;
  std::optional<std::chrono::milliseconds> retry_after;
  std::optional<std::uint64_t> offset;  ///< of the original event, for `id-reuse`
  std::optional<std::uint64_t> line;    ///< the line of a batch, for `bad-request`
  /// Tells errors of one type apart, such as "dedup-off"; empty if there is none.
  std::string reason = {};
  std::string unknown_name = {};            ///< the parameter or member that the broker does not know
  std::optional<std::uint64_t> burst = {};  ///< the most events in a request, for the reason "burst-exceeded"
  std::string cause = {};                   ///< of a `gap`, as in Gap::cause

  /// `type` without its namespace: "no-leader".
  [[nodiscard]] std::string_view name() const;
};

struct Error {
  errc code = errc::bad_answer;
  std::string text;  ///< One sentence that names the thing. May hold bytes a server chose: escape it for a terminal.
  std::optional<Problem> problem;
  /// Refused, but the answer to an earlier try was lost, and that one may have been carried out.
  bool is_after_lost_answer = false;

  /// 401: the request showed no token, or one that the broker does not know or that has expired. Set
  /// ClientOptions::token to a valid one; until then, every request is refused.
  [[nodiscard]] bool needs_token() const { return problem && problem->status == 401; }
  /// 403: the token is valid but does not allow this. Use one that does; an admin can create it.
  [[nodiscard]] bool is_forbidden() const { return problem && problem->status == 403; }
  /// 409: the topic has had its last event.
  [[nodiscard]] bool is_topic_closed() const { return problem && problem->name() == "topic-closed"; }
  /// 503: the server belongs to another cluster than the one that the client keeps to.
  [[nodiscard]] bool is_other_cluster() const { return problem && problem->reason == "other-cluster"; }
  /// 429: a quota of a pattern is used up. It is not retried, because only removing data or raising it helps.
  [[nodiscard]] bool is_quota_exceeded() const { return problem && problem->name() == "quota-exceeded"; }
  /// 429 until the deadline: the token publishes faster than it may. `problem->retry_after` says when it may again.
  [[nodiscard]] bool is_rate_limited() const { return problem && problem->name() == "rate-limited"; }
};

template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] inline std::unexpected<Error> failure(errc code, std::string text) {
  return std::unexpected(Error{.code = code, .text = std::move(text), .problem = std::nullopt});
}

/// "title: detail", with `context` before it.
[[nodiscard]] Error refusal(std::string_view context, Problem problem);

}  // namespace weir::client
