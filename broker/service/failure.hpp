// Why a client's request was not served, in terms that no protocol owns. Each protocol maps a Failure to its own
// errors, as broker/http/api/problem.cpp does. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/runtime/limit_log.hpp"
#include "values/input_error.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

enum class FailureKind : std::uint8_t {
  internal = 0,
  // The request is wrong.
  bad_request,
  too_large,
  unsupported_format,  ///< of what the client sends
  not_acceptable,      ///< no format that the client accepts can be produced
  unauthenticated,
  forbidden,
  // The state does not allow it.
  not_found,
  no_topic,
  no_group,
  conflict,
  id_claimed,
  id_reuse,
  lease_lost,
  topic_closed,
  expectation_failed,
  gap,
  epoch_changed,
  offset_out_of_range,
  quota,
  quota_exceeded,  ///< of a pattern
  rate_limited,    ///< the principal publishes faster than its rate
  above_share,     ///< the client has more than its fair share in flight
  disk_full,
  too_many_keys,
  // This node cannot serve it now. Another one may, and this one may later.
  no_leader,
  overloaded,
  draining,
  behind,
  unfit,
  bucket_unavailable,
  more_topics,  ///< a group reads topics that a claim has not named
  older_members,
  /// The only kind after which a write may have been stored.
  outcome_unknown,
};

/// Whether the same request can safely be sent again.
enum class Retry : std::uint8_t { unsafe = 1, safe = 2 };

/// A value that programs act on, such as the offset of a conflicting event. `monostate`: there is none.
struct Fact {
  using Value = std::variant<std::monostate, std::uint64_t, std::string, std::vector<Fact>>;
  std::string_view name;  ///< a literal
  Value value;
};

struct Failure {
  FailureKind kind = FailureKind::internal;
  std::string detail = {};  ///< for people: names the thing and the way out
  Retry retry = Retry::unsafe;
  std::optional<std::uint32_t> retry_after_ms = std::nullopt;
  std::vector<Fact> facts = {};
  std::optional<Limit> limit = std::nullopt;  ///< the cause, which whoever sends the refusal reports
  values::Reason reason = values::Reason::none;
  std::string unknown_name = {};  ///< of an unknown parameter, member, topic or group

  [[nodiscard]] Failure&& with(std::string_view name, Fact::Value value) && {
    facts.push_back({name, std::move(value)});
    return std::move(*this);
  }
  [[nodiscard]] Failure&& because_of(Limit cause) && {
    limit = cause;
    return std::move(*this);
  }
  /// Names the topic or group of the request, for the advice to create it.
  [[nodiscard]] Failure&& about(std::string_view name) && {
    if (kind == FailureKind::no_topic || kind == FailureKind::no_group) { unknown_name = name; }
    return std::move(*this);
  }
  /// Begins the detail with the place in the request that caused the failure, such as "line 3: ".
  [[nodiscard]] Failure&& at(std::string_view place) && {
    detail.insert(0, place);
    return std::move(*this);
  }
  /// True if this node cannot serve the request now, whatever the request is.
  [[nodiscard]] bool is_transient() const {
    return kind >= FailureKind::no_leader && kind <= FailureKind::older_members;
  }
};

/// The result of a check that a request must pass.
using Decision = std::expected<void, Failure>;

[[nodiscard]] Failure bad_request(values::InputError error);
/// bad_request(), as the result of a parser.
[[nodiscard]] inline std::unexpected<Failure> refuse(values::InputError error) {
  return std::unexpected(bad_request(std::move(error)));
}
[[nodiscard]] Failure too_large(std::string detail);
[[nodiscard]] Failure unsupported_format(std::string detail);
[[nodiscard]] Failure not_acceptable(std::string detail);
/// The fact that says what is wrong with a token, in the words of RFC 6750 §3.1.
inline constexpr std::string_view kTokenErrorFact = "error";
/// No token was sent.
[[nodiscard]] Failure unauthenticated();
/// Says the same of an unknown name, a wrong secret and a removed token.
[[nodiscard]] Failure invalid_token();
/// Only for somebody who has sent the token's secret.
[[nodiscard]] Failure expired_token(std::uint64_t expires_ms);
[[nodiscard]] Failure forbidden(std::string detail);
[[nodiscard]] Failure not_found(std::string detail);
[[nodiscard]] Failure no_group(std::string_view name);
[[nodiscard]] Failure topic_closed(std::string_view name);
[[nodiscard]] Failure rate_limited(std::string detail, std::uint32_t after_ms);
[[nodiscard]] Failure no_leader(std::string detail);
[[nodiscard]] Failure overloaded(std::string detail);
[[nodiscard]] Failure draining(std::string detail);
/// This node has not applied the requested position yet.
[[nodiscard]] Failure behind(std::string detail);
/// This node cannot serve the request, for example because its data is damaged or it is stopping.
[[nodiscard]] Failure unfit(std::string detail);
/// The request needs events that are only in the bucket, which does not give them now.
[[nodiscard]] Failure bucket_unavailable(std::string detail);
[[nodiscard]] Failure more_topics(std::string detail);
/// The request needs a feature that some member does not know, because it runs an older release.
[[nodiscard]] Failure older_members(std::string detail);

/// Whether `refused.event` says which event of the request is at fault.
[[nodiscard]] bool names_event(const wire::Refused& refused);
/// For an `id_reuse` that refuses one event, and leaves the others of its request alone.
[[nodiscard]] Failure reused_id_failure(const wire::Refused& refused);
/// `retry`: whether the request can safely be retried if its outcome is unknown.
[[nodiscard]] Failure failure_of(const wire::Refused& refused, Retry retry);
[[nodiscard]] Failure failure_of(ReadError error);
/// For a start that is no cursor, or one that was checked.
[[nodiscard]] Failure failure_of(StartError error);

}  // namespace weir::broker
