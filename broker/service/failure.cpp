#include "broker/service/failure.hpp"

#include "broker/core/state/query/same_content.hpp"
#include "broker/runtime/time_text.hpp"

namespace weir::broker {

namespace {

/// How soon a client should retry while an election runs: a few election timeouts.
constexpr std::uint32_t kAfterElectionMs = 500;
constexpr std::uint32_t kAfterOverloadMs = 1000;
/// What waits for an operator does not change sooner.
constexpr std::uint32_t kAfterOperatorMs = 5000;

Failure retriable(FailureKind kind, std::string detail, std::uint32_t after_ms) {
  return {.kind = kind, .detail = std::move(detail), .retry = Retry::safe, .retry_after_ms = after_ms};
}

Failure unknown_outcome(std::string detail, Retry retry) {
  if (!detail.empty()) { detail += "; "; }
  detail += retry == Retry::safe ? "repeat the same request with the same ids"
                                 : "without an id, a repeat could store the event twice";
  return {FailureKind::outcome_unknown, std::move(detail), retry, kAfterElectionMs};
}

Failure nothing_stored(Failure failure) {
  failure.detail += "; nothing was stored now";
  return failure;
}

}  // namespace

Failure bad_request(values::InputError error) {
  return {.kind = FailureKind::bad_request,
          .detail = std::move(error.text),
          .limit = error.reason == values::Reason::field_limit ? std::optional(Limit::request_field) : std::nullopt,
          .reason = error.reason,
          .unknown_name = std::move(error.unknown_name)};
}

Failure too_large(std::string detail) {
  return Failure{FailureKind::too_large, std::move(detail)}.because_of(Limit::request_size);
}

Failure unsupported_format(std::string detail) {
  return {FailureKind::unsupported_format, std::move(detail)};
}

Failure not_acceptable(std::string detail) {
  return {FailureKind::not_acceptable, std::move(detail)};
}

Failure forbidden(std::string detail) {
  return {FailureKind::forbidden, std::move(detail)};
}

Failure not_found(std::string detail) {
  return {FailureKind::not_found, std::move(detail)};
}

Failure no_group(std::string_view name) {
  return Failure{FailureKind::no_group, "group '" + std::string(name) + "' not found"}.about(name);
}

Failure topic_closed(std::string_view name) {
  return {FailureKind::topic_closed, "topic '" + std::string(name) + "' is closed; publish to another one"};
}

Failure rate_limited(std::string detail, std::uint32_t after_ms) {
  return retriable(FailureKind::rate_limited, std::move(detail), after_ms);
}

Failure unauthenticated() {
  return {FailureKind::unauthenticated, "send a token that an admin has created"};
}

Failure invalid_token() {
  return Failure{FailureKind::unauthenticated, "the token is wrong or was removed; send a valid one"}.with(
      kTokenErrorFact, "invalid_token");
}

Failure expired_token(std::uint64_t expires_ms) {
  const std::string time = format_time(expires_ms);
  return Failure{FailureKind::unauthenticated, "the token expired at " + time + "; send a new one"}
      .with(kTokenErrorFact, "invalid_token")
      .with("expired", time);
}

Failure no_leader(std::string detail) {
  return retriable(FailureKind::no_leader, std::move(detail), kAfterElectionMs);
}

Failure overloaded(std::string detail) {
  return retriable(FailureKind::overloaded, std::move(detail), kAfterOverloadMs);
}

Failure draining(std::string detail) {
  return retriable(FailureKind::draining, std::move(detail), kAfterElectionMs);
}

Failure behind(std::string detail) {
  return retriable(FailureKind::behind, std::move(detail), kAfterElectionMs);
}

Failure bucket_unavailable(std::string detail) {
  return retriable(FailureKind::bucket_unavailable, std::move(detail), kAfterOverloadMs);
}

Failure unfit(std::string detail) {
  return retriable(FailureKind::unfit, std::move(detail), kAfterElectionMs);
}

Failure more_topics(std::string detail) {
  return retriable(FailureKind::more_topics, std::move(detail), kAfterOverloadMs);
}

Failure older_members(std::string detail) {
  return retriable(FailureKind::older_members, std::move(detail), kAfterOperatorMs);
}

bool names_event(const wire::Refused& refused) {
  using Kind = wire::RefusalKind;
  return refused.kind == Kind::id_reuse || refused.kind == Kind::id_claimed || refused.kind == Kind::topic_closed ||
         refused.kind == Kind::quota_exceeded;
}

Failure reused_id_failure(const wire::Refused& refused) {
  const std::uint64_t offset = refused.offset.value;
  Failure failure{FailureKind::id_reuse, refused.detail};
  if (failure.detail.empty()) {
    failure.detail = "this id was stored with " + std::string(kSomeDifference) + " at offset " + std::to_string(offset);
  }
  if (refused.names_no_event) { return failure; }
  if (refused.partition != 0 || refused.has_partitions) {
    failure.facts.push_back({"partition", std::uint64_t{refused.partition}});
  }
  return std::move(failure).with("offset", offset);
}

Failure failure_of(const wire::Refused& refused, Retry retry) {
  using Kind = wire::RefusalKind;
  const std::uint64_t offset = refused.offset.value;
  const auto detail_or = [&](const std::string& text) { return refused.detail.empty() ? text : refused.detail; };
  switch (refused.kind) {
    case Kind::id_reuse:
      return refused.names_no_event ? reused_id_failure(refused) : nothing_stored(reused_id_failure(refused));
    case Kind::expectation_failed:
      return Failure{FailureKind::expectation_failed, detail_or("the topic's next offset is " + std::to_string(offset))}
          .with("next", offset);
    case Kind::id_claimed:
      return {FailureKind::id_claimed, detail_or("the id was claimed without an event; publish with another id")};
    case Kind::no_topic:
      return {FailureKind::no_topic,
              detail_or("the topic does not exist, and topics are not created by publishing here")};
    case Kind::no_group:
      return {FailureKind::no_group, detail_or("there is no such group")};
    case Kind::no_token:
      return not_found(detail_or("there is no such token"));
    case Kind::no_transactional_id:
      return not_found(detail_or("there is no such transactional id"));
    case Kind::not_leader:
    case Kind::no_leader:
      return no_leader(
          detail_or("no leader accepted the request in time; it stored nothing, but an earlier attempt may have"));
    case Kind::bucket_unavailable:
      return bucket_unavailable(refused.detail);
    case Kind::overloaded:
      return overloaded(detail_or("too much is waiting to be stored; nothing of this request was stored"));
    case Kind::draining:
      return draining(detail_or("nothing was stored; ask another node"));
    case Kind::level_too_low:
      return older_members(refused.detail);
    case Kind::unfit:
      return unfit(detail_or("the members' data differ; nothing was stored"));
    case Kind::disk_full:
      return retriable(FailureKind::disk_full, detail_or("nothing was stored; writes resume when there is room"),
                       kAfterOperatorMs);
    case Kind::too_large:
      return {FailureKind::too_large, detail_or("the request is too large once encoded")};
    case Kind::out_of_sequence:
    case Kind::old_epoch:
    case Kind::unknown_producer:
    case Kind::conflict:
      return {.kind = FailureKind::conflict,
              .detail = detail_or("the settings of the topic or group do not allow this"),
              .reason = refused.reason};
    case Kind::no_transaction:
    case Kind::transaction_busy:
    case Kind::maybe_late:
      return {FailureKind::conflict, detail_or("the state of the transaction does not allow this")};
    case Kind::lease_lost:
      return {FailureKind::lease_lost, detail_or("the lease has expired; nothing was stored; claim again")};
    case Kind::quota:
      return {FailureKind::quota, detail_or("limit reached; remove some")};
    case Kind::topic_closed:
      return {FailureKind::topic_closed, detail_or("the topic is closed; publish to another one")};
    case Kind::quota_exceeded:
      return {FailureKind::quota_exceeded, detail_or("a quota is used up; remove events or topics")};
    case Kind::moved_on:
      return overloaded(detail_or("other workers were faster; nothing is leased; try again"));
    case Kind::outcome_unknown:
      return unknown_outcome(refused.detail, retry);
    case Kind::malformed:
      break;
  }
  return bad_request({refused.reason, detail_or("the leader could not read the request")});
}

Failure failure_of(ReadError error) {
  switch (error) {
    case ReadError::damaged:
      return unfit("this node's log is damaged; ask another node");
    case ReadError::stopping:
      return unfit("this node is shutting down; ask another node");
    case ReadError::too_many_keys:
      return {.kind = FailureKind::too_many_keys,
              .detail =
                  "the keys of these topics do not fit into this node's memory for keys; read fewer topics, read "
                  "from earliest, or raise compact.key_bytes",
              .limit = Limit::key_memory};
    case ReadError::bucket_unavailable:
      return bucket_unavailable(
          "these events are only in the bucket, which is unavailable or has a bad object; nothing is skipped: try "
          "again later");
    case ReadError::mending:
      break;
  }
  return unfit("this node is repairing a damaged pack, or its ids on disk; ask another node, or try again later");
}

Failure failure_of(StartError error) {
  if (error == StartError::bucket_unavailable) { return failure_of(ReadError::bucket_unavailable); }
  if (error == StartError::unreadable) { return failure_of(ReadError::mending); }
  return overloaded("the log has just changed; try again");
}

}  // namespace weir::broker
