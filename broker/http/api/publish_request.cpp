#include "broker/http/api/publish_request.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/core/names/topic.hpp"
#include "broker/http/api/expectation.hpp"
#include "broker/http/api/publish_events.hpp"
#include "broker/http/api/sender_options.hpp"
#include "broker/http/message/media_type.hpp"
#include "broker/service/read/cursor.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker::http {

bool PublishRequest::every_event_has_id() const {
  return std::ranges::none_of(ids, [](const std::string& id) { return id.empty(); });
}

std::size_t publish_body_bytes_max(const Request& request, const HttpLimits& limits, wire::LineForm of_topic) {
  // Most bodies are small enough for either limit, so their type need not be looked at here.
  const std::size_t either = std::min(limits.batch_bytes_max, limits.event_bytes_max);
  const bool is_plain = request.framing == BodyCoding::length && !request.field("content-encoding");
  if (is_plain && request.content_length <= either) { return either; }
  const BodyKind kind = body_kind(request.field("content-type").value_or(""));
  const bool batch = kind == BodyKind::ndjson || kind == BodyKind::ce_batch ||
                     request.peek(in::kLines.name) == "data" || of_topic == wire::LineForm::data;
  return batch ? batch_body_bytes_max(limits) : limits.event_bytes_max;
}

std::expected<Atomic, Failure> parse_atomic(const Request& request, const Inputs& given) {
  if (given[in::kAtomic]) { return Atomic::yes; }
  if (request.field("idempotency-key") || request.field("weir-id")) {
    return refuse("with atomic=false a request has no Idempotency-Key or Weir-Id; give each event an id");
  }
  return Atomic::no;
}

std::expected<PublishRequest, Failure> parse_publish(const Request& request, std::string_view topic,
                                                     std::string_view epoch, const HttpLimits& limits, Plus plus,
                                                     const wire::SenderSettings& of_topic, Encoding encoding) {
  if (auto checked = check_topic(topic); !checked) { return std::unexpected(bad_request(std::move(checked.error()))); }
  auto read = ignores_query(request, of_topic) ? Inputs() : request.read_url(kPublishInputs);
  if (!read) { return std::unexpected(std::move(read.error())); }
  Inputs& given = *read;
  if (plus == Plus::itself) { keep_plus_in_id(given); }
  const auto senders = parse_sender_options(given, request, of_topic);
  if (!senders) { return std::unexpected(bad_request(senders.error())); }
  const auto expected_next = parse_expectation(request, given, epoch);
  if (!expected_next) { return std::unexpected(expected_next.error()); }
  const auto partition = given[in::kExpectedPartition];
  if (partition && !*expected_next) {
    return refuse("partition goes with expect; an event's own partition follows from its key or id");
  }
  const Ack ack = given[in::kAck] == "none" ? Ack::none : Ack::quorum;
  const auto atomic = parse_atomic(request, given);
  if (!atomic) { return std::unexpected(atomic.error()); }
  if (*atomic == Atomic::no && (*expected_next || ack == Ack::none)) {
    return refuse("atomic=false cannot be combined with expect, If-Match, If-None-Match or ack=none");
  }

  PublishRequest publish;
  publish.atomic = *atomic;
  publish.topic = topic;
  publish.ack = ack;
  publish.expected_next = expected_next->transform([](const wire::ExpectedEnd& end) { return end.next; });
  publish.expected_partition = partition;
  publish.timeout_ms = timeout_ms_of(given, limits);
  publish.wants_200 = senders->has(wire::SenderFlag::status_200);
  wire::PublishBuilder builder;
  const PublishBody body{.request = request, .given = given, .senders = *senders, .limits = limits};
  if (auto added = read_events(body, publish, builder); !added) { return std::unexpected(std::move(added.error())); }
  if (publish.ids.size() == publish.invalid.size()) {
    if (*expected_next) { return std::unexpected(bad_request("a batch without events cannot expect an offset")); }
    return publish;
  }
  if (publish.event) {
    if (encoding == Encoding::lazy && !publish.expected_next && publish.ack == Ack::quorum) { return publish; }
    builder.add(std::exchange(publish.event, nullptr)->view());
  }
  if (*expected_next) { expect_end(builder, topic, partition, **expected_next); }
  auto events = builder.finish_view();
  if (!events) { return std::unexpected(too_large(std::move(events.error().text))); }
  publish.events = *std::move(events);
  return publish;
}

}  // namespace weir::broker::http
