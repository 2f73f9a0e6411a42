#include "broker/http/api/error_rows.hpp"

#include <algorithm>
#include <array>

namespace weir::broker::http {

namespace error_table {

using enum FailureKind;
using enum Retry;
using values::Reason;

constexpr auto kErrors = std::to_array<ErrorRow>({
    {std::nullopt, 408, "timeout", "Request timeout", safe, "The request arrived too slowly.", "Send less at a time."},
    {above_share, 429, "quota", "More than a fair share", safe,
     "With `Retry-After`: the client has more in flight than [its share](../design/limits.md#shares-of-clients), "
     "`share_bytes`, while others need capacity.",
     "Wait for responses before you send more."},
    {rate_limited, 429, "rate-limited", "Rate limit exceeded", safe,
     "The token exceeds its [rate limit](access.md#rate-limits).", "Wait for `Retry-After`."},
    {no_leader, 503, "no-leader", "No leader at the moment", safe,
     "No leader was found in time, for a write or [a read](reading.md#consistency).", "Retry, on any node."},
    {overloaded, 503, "overloaded", "Overloaded", safe,
     "Too many writes are in flight, memory is short, or packing lags.", "Back off."},
    {draining, 503, "draining", "This node takes no writes", safe, "This node is draining.", "Use another."},
    {unfit, 503, "unfit", "This node cannot serve", safe, "This node cannot serve.", "Use another."},
    {behind, 503, "behind", "This node is behind", safe,
     "The node is starting, [lacks writes](reading.md#consistency), or is [fetching a key](access.md#key-servers).",
     "Retry, or use another node."},
    {bucket_unavailable, 503, "bucket-unavailable", "The bucket is unavailable", safe,
     "The events are [only in the bucket](reading.md#events-in-the-bucket), which fails.", "Retry later."},
    {more_topics, 503, "more-topics", "The group has more topics", safe,
     "The group reads [more topics](groups.md#declaring-a-group) than the claim names.",
     "Name them all, or change the group."},
    {older_members, 503, "older-members", "Not all members know this yet", safe, "Not every member has this feature.",
     "Finish the [upgrade](../guides/upgrading.md#upgrading)."},
    {outcome_unknown, 504, "outcome-unknown", "Outcome unknown", safe, "The request may have been stored.",
     "Retry with the same ids. `safe_to_retry` only says that every event has one: where `dedup` is short or `off`, a "
     "retry can still store it twice."},
    {disk_full, 507, "disk-full", "Disk full", safe, "The disk is full.", "Free some space; writes then resume."},
    {bad_request, 400, "bad-request", "Bad request", unsafe,
     "A name, parameter or body is invalid. With 426, the route is a WebSocket.",
     "Correct it; `line` is the line or array element."},
    {unauthenticated, 401, "unauthenticated", "A valid token is needed", unsafe,
     "There is no valid [token](access.md#tokens).", "Send one in `Authorization`.",
     ": Authorization: Bearer weir_NAME_SECRET"},
    {forbidden, 403, "forbidden", "Forbidden", unsafe,
     "A [right](access.md#rights) is missing, or [`Origin` or `Host`](../api.md#connections) is not allowed.",
     "Grant the right, or allow the name."},
    {not_found, 404, "not-found", "Not found", unsafe, "There is no such route, topic, id, group or member.",
     "Check the name, or create it."},
    {no_topic, 404, "not-found", "Not found", unsafe, "", "", "; create it with PUT /v1/topics/"},
    {no_group, 404, "not-found", "Not found", unsafe, "", "",
     "; create it by a claim with ?topic=, or with PUT /v1/groups/"},
    {std::nullopt, 405, "method-not-allowed", "Method not allowed", unsafe,
     "The route lacks this method. With 501, every route does.", "Use a method from `Allow`."},
    {not_acceptable, 406, "not-acceptable", "Not acceptable", unsafe, "`Accept` has no supported format.",
     "Ask for [one that is](reading.md)."},
    {conflict, 409, "conflict", "Conflict", unsafe, "The topic, group, token or cluster does not allow the change.",
     "Follow `detail`."},
    {id_claimed, 409, "id-claimed", "This id is claimed", unsafe, "The id is [claimed](publishing.md#claiming-an-id).",
     "Use another, or wait until the claim ends."},
    {lease_lost, 409, "lease-lost", "The lease is lost", unsafe, "The lease has expired, and nothing was stored.",
     "Claim again."},
    {topic_closed, 409, "topic-closed", "The topic is closed", unsafe,
     "The topic has had its [last event](topics.md#closing-a-topic).", "Publish to another one."},
    {gap, 410, "gap", "Events are gone", unsafe, "[Events are gone](reading.md#gaps).", "Resume from `cursor`."},
    {epoch_changed, 410, "epoch-changed", "This cursor belongs to another epoch", unsafe,
     "The cursor is another cluster's, or [lost in a restore](reading.md#cursors-after-a-restore).",
     "Resume with `from=after:` and the response's `earliest`."},
    {expectation_failed, 412, "expectation-failed", "Expectation failed", unsafe, "The topic's next offset is `next`.",
     "Read up to there, and decide again."},
    {too_large, 413, "too-large", "Too large", unsafe, "The event or batch exceeds a [limit](limits.md).",
     "Send less, or raise the limit."},
    {std::nullopt, 414, "uri-too-long", "URI too long", unsafe, "The request line is too long.", "Shorten the URL."},
    {unsupported_format, 415, "unsupported-media-type", "Unsupported media type", unsafe,
     "The body's type or encoding is unsupported.", "Use another; `Accept-Encoding` lists the encodings."},
    {offset_out_of_range, 416, "offset-out-of-range", "This offset is beyond the end", unsafe,
     "`offset` is beyond `next`, as after a restore.", "Read from `next` or earlier."},
    {std::nullopt, 417, "expect-unknown", "Unknown Expect", unsafe, "`Expect` is unsupported.",
     "Send `100-continue`, or none."},
    {id_reuse, 422, "id-reuse", "This id was used for another event", unsafe,
     "The id has other content at `offset`, or else in another batch or twice in this one.",
     "Give each event its own id."},
    {quota, 429, "quota", "Quota", unsafe,
     "Without `Retry-After`: too many groups, leases, waiting or scheduled events, keys with a time to live, "
     "subscriptions, tokens, permanent ids or topics with settings for other tools.",
     "Remove some; `detail` names the [limit](limits.md)."},
    {quota_exceeded, 429, "quota-exceeded", "Quota exceeded", unsafe,
     "The [quota](topics.md#quotas) that `detail` names is used up.", "Remove events or topics, or raise it."},
    {std::nullopt, 431, "headers-too-large", "Headers too large", unsafe, "The headers are too long or too many.",
     "Send fewer or shorter ones."},
    {internal, 500, "internal", "Internal error", unsafe, "This is a bug.", "Report it."},
    {std::nullopt, 505, "version", "HTTP version not supported", unsafe, "The HTTP version is unsupported.",
     "Use HTTP/1.1."},
    {too_many_keys, 507, "too-many-keys", "The state does not fit into memory", unsafe,
     "The [state](reading.md#current-state) does not fit.", "Read fewer topics, or raise `compact.key_bytes`."},
});
static_assert(std::ranges::count_if(kErrors, [](const ErrorRow& row) { return row.kind.has_value(); }) ==
                  static_cast<int>(outcome_unknown) + 1,
              "a row for each kind");

constexpr auto kReasons = std::to_array<ReasonRow>({
    {"burst-exceeded", std::nullopt, "`too-large`",
     "The request has more events than [`burst`](access.md#rate-limits), which the error names.", "Split it."},
    {"dedup-off", Reason::dedup_off, "`conflict`",
     "The topic ignores ids, so none can be claimed, released or cancelled.", "Turn `dedup` on."},
    {"latest-of-key", Reason::latest_of_key, "`conflict`", "The topic [keeps this event](topics.md#removing-events).",
     "Delete its key first."},
    {"more-topics", Reason::more_topics, "`conflict`", "The group exists with more topics.",
     "Name them all, or change the group."},
    {"needs-http-1.1", Reason::needs_http_1_1, "`bad-request`",
     "A [transfer](reading.md#pages-and-streams) exceeds one page.", "Use HTTP/1.1, or read pages."},
    {"needs-partition", Reason::needs_partition, "`bad-request`",
     "The topic has several [partitions](topics.md#partitions), and an offset names none.", "Add `partition`."},
    {"passes-events", Reason::passes_events, "`conflict`",
     "The group would [skip](groups.md#declaring-a-group) `topic` at `offset`.", "Send `skip`, or seek."},
    {"other-cluster", std::nullopt, "`unfit`",
     "The node is not in the cluster that [`Weir-Cluster`](../guides/clients.md#failover) names.",
     "Check its address."},
    {"stale", Reason::stale_member, "`behind`", "The node may lack acknowledged writes.", "Use another."},
    {"unknown-route", Reason::unknown_route, "`not-found`, `method-not-allowed`",
     "The broker lacks this route or method.", "Check the path, and the release."},
    {"unknown-parameter", Reason::unknown_parameter, "`bad-request`", "The operation has no query parameter `name`.",
     "Check its spelling, and the release."},
    {"unknown-member", Reason::unknown_member, "`bad-request`", "The operation has no JSON member `name`.",
     "Check its spelling, and the release."},
    {"invalid-value", std::nullopt, "`bad-request`",
     "The [input](../api.md#inputs) `name` has the wrong type or form, or is out of range.", "Follow `detail`."},
    {"missing-value", std::nullopt, "`bad-request`", "The request lacks the required input `name`.", "Add it."},
    {"repeated-name", std::nullopt, "`bad-request`", "The parameter or member `name` occurs twice.", "Send it once."},
    {"unknown-op", Reason::unknown_op, "`bad-request`", "The broker does not know this WebSocket `op`.",
     "Check its spelling, and the release."},
});

}  // namespace error_table

std::span<const ErrorRow> error_rows() {
  return error_table::kErrors;
}

std::span<const ReasonRow> reason_rows() {
  return error_table::kReasons;
}

}  // namespace weir::broker::http
