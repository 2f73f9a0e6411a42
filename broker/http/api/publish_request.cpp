#include "broker/http/api/publish_request.hpp"

#include <algorithm>
#include <optional>

#include "broker/core/names/topic.hpp"
#include "broker/http/api/expectation.hpp"
#include "broker/http/api/publish_events.hpp"
#include "broker/http/api/sender_options.hpp"
#include "broker/http/message/media_type.hpp"
#include "broker/service/read/cursor.hpp"
#include "values/partition_name.hpp"
#include "values/quantity.hpp"
#include "values/typed.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker::http {

namespace {

std::expected<std::optional<std::uint16_t>, std::string> expected_partition(const Query& query, bool expects) {
  const auto text = query.get("partition");
  if (!text) { return std::nullopt; }
  if (expects) { return parse_partition(*text); }
  return std::unexpected("partition goes with expect; an event's own partition follows from its key or id");
}

std::expected<Ack, Failure> parse_ack(std::optional<std::string_view> text) {
  if (!text || values::word(*text) == "quorum") { return Ack::quorum; }
  if (values::word(*text) == "none") { return Ack::none; }
  return std::unexpected(bad_request("ack must be quorum or none, not " + values::quoted(*text)));
}

}  // namespace

bool PublishRequest::every_event_has_id() const {
  return std::ranges::none_of(ids, [](const std::string& id) { return id.empty(); });
}

std::size_t publish_body_bytes_max(const Request& request, const HttpLimits& limits, wire::LineForm of_topic) {
  // Most bodies are small enough for either limit, so their type need not be looked at here.
  const std::size_t either = std::min(limits.batch_bytes_max, limits.event_bytes_max);
  const bool is_plain = request.framing == BodyCoding::length && !request.field("content-encoding");
  if (is_plain && request.content_length <= either) { return either; }
  const BodyKind kind = body_kind(request.field("content-type").value_or(""));
  const bool batch = kind == BodyKind::ndjson || kind == BodyKind::ce_batch || sends_lines(request) ||
                     of_topic == wire::LineForm::data;
  return batch ? batch_body_bytes_max(limits) : limits.event_bytes_max;
}

std::expected<std::uint32_t, Failure> parse_timeout(std::optional<std::string_view> text, std::uint32_t default_ms) {
  if (!text) { return default_ms; }
  const auto ms = values::parse_span_ms(*text);
  if (!ms) {
    return std::unexpected(
        bad_request("timeout must be a duration with its unit, such as 500ms or 5s, not " + values::quoted(*text)));
  }
  return static_cast<std::uint32_t>(std::clamp<std::uint64_t>(*ms, 1, kTimeoutMsMax));
}

std::expected<std::uint16_t, std::string> parse_partition(std::string_view text) {
  const auto number = parse_unsigned(text);
  if (number && *number < values::kPartitionsMax) { return static_cast<std::uint16_t>(*number); }
  return std::unexpected("partition must be a whole number from 0 to " + std::to_string(values::kPartitionsMax - 1) +
                         ", not " + values::quoted(text));
}

std::expected<Atomic, Failure> parse_atomic(const Request& request, const Query& query) {
  const auto text = query.get("atomic");
  if (!text) { return Atomic::yes; }
  const auto atomic = values::parse_bool(*text);
  if (!atomic) { return refuse("atomic must be " + atomic.error()); }
  if (*atomic) { return Atomic::yes; }
  if (request.field("idempotency-key") || request.field("weir-id")) {
    return refuse("with atomic=false a request has no Idempotency-Key or Weir-Id; give each event an id");
  }
  return Atomic::no;
}

std::expected<PublishRequest, Failure> parse_publish(const Request& request, std::string_view topic,
                                                     std::string_view epoch, const HttpLimits& limits, Plus plus,
                                                     const wire::SenderSettings& of_topic) {
  if (auto checked = check_topic(topic); !checked) { return std::unexpected(bad_request(std::move(checked.error()))); }
  auto query = Query::parse(ignores_query(request, of_topic) ? std::string_view() : request.query,
                            {"id",     "source",  "key",       "expect", "ack",   "timeout",    "trace",
                             "lines",  "id_from", "keep",      "atomic", "delay", "deliver_at", "id_reuse",
                             "status", "body",    "partition", "last",   "ttl",   "replace",    "id_join"},
                            {"id_from"});
  if (!query) { return std::unexpected(bad_request(std::move(query.error()))); }
  const auto senders = parse_sender_options(*query, request, of_topic);
  if (!senders) { return std::unexpected(bad_request(senders.error())); }
  if (plus == Plus::itself) {
    query->keep_plus("id");
    query->keep_plus("source");
  }
  const auto expected_next = parse_expectation(request, *query, epoch);
  if (!expected_next) { return std::unexpected(expected_next.error()); }
  const auto partition = expected_partition(*query, expected_next->has_value());
  if (!partition) { return refuse(partition.error()); }
  const auto ack = parse_ack(query->get("ack"));
  if (!ack) { return std::unexpected(ack.error()); }
  const auto timeout = parse_timeout(query->get("timeout"), limits.publish_timeout_ms);
  if (!timeout) { return std::unexpected(timeout.error()); }
  const auto atomic = parse_atomic(request, *query);
  if (!atomic) { return std::unexpected(atomic.error()); }
  if (*atomic == Atomic::no && (*expected_next || *ack == Ack::none)) {
    return refuse("atomic=false cannot be combined with expect, If-Match, If-None-Match or ack=none");
  }

  PublishRequest publish;
  publish.atomic = *atomic;
  publish.topic = topic;
  publish.ack = *ack;
  publish.expected_next = expected_next->transform([](const wire::ExpectedEnd& end) { return end.next; });
  publish.expected_partition = *partition;
  publish.timeout_ms = *timeout;
  publish.wants_200 = senders->has(wire::SenderFlag::status_200);
  wire::PublishBuilder builder;
  const PublishBody body{.request = request, .query = *query, .senders = *senders, .limits = limits};
  if (auto read = read_events(body, publish, builder); !read) { return std::unexpected(std::move(read.error())); }
  if (publish.ids.size() == publish.invalid.size()) {
    if (*expected_next) { return std::unexpected(bad_request("a batch without events cannot expect an offset")); }
    return publish;
  }
  if (*expected_next) { expect_end(builder, topic, *partition, **expected_next); }
  auto events = builder.finish_view();
  if (!events) { return std::unexpected(too_large(std::move(events.error().text))); }
  publish.events = *std::move(events);
  return publish;
}

}  // namespace weir::broker::http
