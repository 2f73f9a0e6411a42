// The inputs of the operations that store events. What they may say of an event is checked with the event, which a
// header or a line can describe as well (event_input.hpp). Values only: no thread rule.
#pragma once

#include <array>

#include "broker/http/api/claim_request.hpp"
#include "broker/http/inputs/shared_inputs.hpp"

namespace weir::broker::http {
namespace in {

inline constexpr auto kId = text("id", "o-3", "The event's id: a retry stores nothing twice.").with(kSpaced);
inline constexpr auto kSource = text("source", "shop", "The source that the id belongs to.").at(kInUrl).with(kSpaced);
inline constexpr auto kKey = text("key", "A1", "The event's key.").at(kInUrl).with(kSpaced);
inline constexpr auto kExpected = number("expect", {}, "0", "Store the event only if this is the topic's next offset.");
inline constexpr auto kExpectedPartition =
    kPartition.about("With `expect`: the partition whose next offset it is. Required if the topic has several.");
inline constexpr auto kAck = choice("ack", "quorum none", "`none`: do not wait for the outcome.").like("none");
inline constexpr auto kTrace = flag("trace", "Let those who watch the consensus follow this event.");
inline constexpr auto kAtomic = flag("atomic",
                                     "With `false`, a refused event does not refuse the others of its request: the "
                                     "response has a result or a problem for each.")
                                    .at(kInUrl)
                                    .otherwise(true);
inline constexpr auto kDelay =
    text("delay", "10m",
         "Deliver after this long, at most 366 days. An event's own `delay` or `deliver_at` overrides it.")
        .at(kInUrl);
inline constexpr auto kDeliverAt =
    text("deliver_at", "2025-01-01T09:00:00Z", "Instead of `delay`: deliver at this time, or at once if it is past.")
        .at(kInUrl);
inline constexpr auto kLast = flag("last", "The last event of the request closes its topic.").like("false").at(kInUrl);
inline constexpr auto kTtl =
    text("ttl", "1h",
         "Delete the key after this long, unless it gets another event. An event's own `ttl` overrides it.")
        .at(kInUrl);
inline constexpr auto kReplace =
    flag("replace", "A delayed event replaces the one that waits with its topic, source and key.")
        .at(kInUrl)
        .otherwise(false);

inline constexpr auto kLines = choice("lines", "data events",
                                      "Each line, or each element of an array, is the payload of an event (`data`), or "
                                      "an event in weir's own form (`events`).");
inline constexpr auto kIdFrom =
    texts("id_from", "json:/sku", "Where the id stands: `header:NAME`, `json:/PATH` or `form:NAME`.");
inline constexpr auto kKeep =
    text("keep", "x-request-id,user-agent", "Request headers to store with the event, separated by commas.");
/// Each overrides the topic's setting of its name.
inline constexpr std::array kSenderFlags = {
    choice("id_join", "escaped plain", "`escaped`: the values of several `id_from` are joined without ambiguity."),
    choice("id_reuse", "duplicate refuse",
           "`duplicate`: an id that is stored with other content is a duplicate, and not 422."),
    choice("status", "200 exact", "`200`: respond with that in place of 201 and 202."),
    choice("body", "verbatim guess", "`verbatim`: a form keeps its content type.")};

inline constexpr auto kBatchEvents = json("publish", R"({"$ref":"#/components/schemas/BatchEvents"})", "The events.");
inline constexpr auto kBatchCommits =
    json("commit", R"({"$ref":"#/components/schemas/BatchCommits"})", "What groups have finished.");
inline constexpr auto kBatchExpectations =
    json("expect", R"({"$ref":"#/components/schemas/BatchExpectations"})", "Store nothing unless the topics end here.");
inline constexpr auto kBatchKey = text("idempotency_key", "k", "An id of the whole batch.").at(kInMessage);
inline constexpr auto kCopy =
    choice("copy", "new all",
           "For standbys: no id refuses the events. `new` skips duplicates, and `all` stores them too.")
        .at(kInUrl);
inline constexpr auto kIfKnown =
    choice("if_known", "report",
           "For mirrors: if an event's id is known, store nothing, and list such events in `known`.")
        .at(kInUrl);

inline constexpr auto kIdempotencyHeader =
    header("Idempotency-Key", R"("k-1")", "The same as `id`; for a batch, an id of the whole request.");
inline constexpr auto kIdHeader = header("Weir-Id", "k-2", "The same as `Idempotency-Key`, without quotes.");
inline constexpr auto kKeyHeader = header("Weir-Key", "A1", "The same as `key`.");

}  // namespace in

inline constexpr InputList kPublishInputs = {in::kId,
                                             in::kIdempotencyHeader,
                                             in::kSource,
                                             in::kKey,
                                             in::kExpected,
                                             in::kExpectedPartition,
                                             in::kAck,
                                             in::kTimeout,
                                             in::kTrace,
                                             in::kLines,
                                             in::kIdFrom,
                                             in::kKeep,
                                             in::kAtomic,
                                             in::kDelay,
                                             in::kDeliverAt,
                                             in::kLast,
                                             in::kTtl,
                                             in::kReplace,
                                             in::kSenderFlags[0],
                                             in::kSenderFlags[1],
                                             in::kSenderFlags[2],
                                             in::kSenderFlags[3],
                                             in::kIdHeader,
                                             in::kKeyHeader,
                                             in::header("Weir-Source", "shop", "The same as `source`."),
                                             in::header("Weir-Ttl", "30s", "The same as `ttl`."),
                                             in::header("Weir-Last", "false", "The same as `last`."),
                                             in::header("Weir-Trace", "1", "The same as `trace`.")};

inline constexpr InputList kBatchInputs = {
    in::kBatchEvents, in::kBatchCommits, in::kBatchExpectations, in::kBatchKey, in::kIdempotencyHeader,
    in::kSource,      in::kKey,          in::kTimeout,           in::kAtomic,   in::kCopy,
    in::kIfKnown,     in::kDelay,        in::kDeliverAt,         in::kLast,     in::kTtl,
    in::kReplace,     in::kNext,         in::kNextLease,         in::kClaimId,  in::kMaxBytes,
    in::kData,        in::kIdHeader,     in::kKeyHeader};

/// For an id that an earlier release has stored with the '+' of its URL.
inline void keep_plus_in_id(Inputs& given) {
  given.keep_plus(in::kId);
  given.keep_plus(in::kSource);
}

}  // namespace weir::broker::http
