#include "broker/http/websocket/ws_bin.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/names/topic.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/api/event_input.hpp"
#include "broker/http/websocket/ws_frame.hpp"
#include "raft/check.hpp"

namespace weir::broker::http {

namespace {

std::expected<void, Failure> check_request(const wire::PublishView& request, const HttpLimits& limits) {
  for (const std::string_view topic : request.topics()) {
    if (auto checked = check_topic(topic); !checked) {
      return std::unexpected(bad_request(std::move(checked.error())));
    }
  }
  if (request.has_takes()) { return std::unexpected(bad_request("takes are for brokers, not for clients")); }
  if (request.has_producers()) { return std::unexpected(bad_request("producer ids are for the Kafka port")); }
  if (request.has_placed()) { return std::unexpected(bad_request("only a batch in JSON can choose partitions")); }
  if (request.has_copies()) { return std::unexpected(bad_request("only a batch over HTTP can be a copy")); }
  if (request.event_count() > limits.batch_events_max) {
    return std::unexpected(too_large("a request holds at most " + std::to_string(limits.batch_events_max) + " events"));
  }
  std::size_t bytes = 0;
  CheckedType type;
  const bool has_marks = request.has_marks();
  for (std::uint32_t ordinal = 0; ordinal < request.event_count(); ++ordinal) {
    const wire::EventView event = request.event(ordinal);
    auto checked = check_event(event, type, limits);
    if (checked && has_marks) { checked = check_marks(event); }
    if (!checked) { return std::unexpected(bad_request("event " + std::to_string(ordinal) + ": " + checked.error())); }
    if (event.body.size() > limits.event_bytes_max) {
      return std::unexpected(too_large("the payload of event " + std::to_string(ordinal) + " is longer than " +
                                       std::to_string(limits.event_bytes_max) + " bytes"));
    }
    bytes += event.body.size();
  }
  if (bytes > limits.batch_bytes_max) {
    return std::unexpected(
        too_large("a request holds at most " + std::to_string(limits.batch_bytes_max) + " bytes of payload"));
  }
  return {};
}

/// Copies the delivered events into an entry of their own.
wire::PublishView copy_out(std::span<const ReadEvent> events) {
  const ReadEvent& first = events.front();
  const auto count = static_cast<std::uint32_t>(events.size());
  // A reader that catches up nearly always gets consecutive events.
  if (events.back().ordinal - first.ordinal + 1 == count) {
    return *wire::PublishView::verify(wire::excerpt(*first.entry, first.ordinal, count, first.time_ms));
  }
  wire::PublishBuilder builder;
  for (const ReadEvent& event : events) { builder.add(event.view()); }
  // Events from a valid entry always form a valid entry.
  auto bytes = builder.finish();
  WEIR_CHECK(bytes.has_value());
  const wire::PublishView built = *wire::PublishView::verify(*std::move(bytes));
  return *wire::PublishView::verify(wire::merge(std::span(&built, 1), first.time_ms));
}

constexpr std::size_t kAroundEntry = 512;  ///< the header, tables, and the places of events of a few topics
constexpr std::size_t kAroundBody = 256;

/// About as many bytes as these events take in an entry of their own, or more.
std::size_t copied_bytes(std::span<const ReadEvent> events) {
  std::size_t bytes = 0;
  for (const ReadEvent& event : events) { bytes += event.body_bytes + kAroundBody; }
  return bytes;
}

/// Only then may the entry be sent as it is. Any other event of it may be removed, or be the duplicate of one that is.
/// Clients know no frames.
bool is_whole_entry(std::span<const ReadEvent> events) {
  const wire::PublishView& entry = *events.front().entry;
  return !entry.has_frames() && entry.time_ms() == events.front().time_ms && events.size() == entry.event_count() &&
         entry.bytes().size() <= 2 * copied_bytes(events) + kAroundEntry;
}

void append_entry(std::string& out, std::uint64_t sid, std::span<const ReadEvent> events) {
  std::vector<wire::PlacedEvent> placed;
  placed.reserve(events.size());
  for (const ReadEvent& event : events) { placed.push_back({event.offset, event.position, event.has_partitions}); }
  wire::PublishView entry = is_whole_entry(events) ? *events.front().entry : copy_out(events);
  wire::append_events(out, wire::events_message(sid, std::move(entry), placed));
}

/// The events at the front that are from one entry, and of one time: packed events of many entries share
/// one. Those of an entry always stand together.
std::span<const ReadEvent> first_entry(std::span<const ReadEvent> events) {
  const auto same = [&events](const ReadEvent& event) {
    return event.entry == events.front().entry && event.time_ms == events.front().time_ms;
  };
  const auto end = std::ranges::partition_point(events, same);
  return events.first(static_cast<std::size_t>(end - events.begin()));
}

}  // namespace

std::expected<wire::PublishMessage, WsRefused> parse_publish_message(
    raft::Bytes message, const HttpLimits& limits, const std::function<Decision(std::size_t)>& admit) {
  auto decoded = wire::decode_client(message);
  if (!decoded) {
    return std::unexpected(WsRefused{
        wire::rid_of_publish(std::move(message)), {}, bad_request({decoded.error().reason, decoded.error().text})});
  }
  auto* const publish = std::get_if<wire::PublishMessage>(&*decoded);
  if (publish == nullptr) { return std::unexpected(WsRefused{{}, {}, bad_request("a client can only send Publish")}); }
  if (auto admitted = admit ? admit(publish->request.bytes().size()) : Decision{}; !admitted) {
    return std::unexpected(WsRefused{publish->rid, {}, std::move(admitted.error())});
  }
  if (auto checked = check_request(publish->request, limits); !checked) {
    return std::unexpected(WsRefused{publish->rid, {}, std::move(checked.error())});
  }
  publish->timeout_ms =
      publish->timeout_ms == 0 ? limits.publish_timeout_ms : std::min(publish->timeout_ms, kTimeoutMsMax);
  return std::move(*publish);
}

BinAnswer answer_of(const wire::PublishMessage& message, const wire::Outcome& outcome) {
  const Retry retry = message.request.every_event_has_id() ? Retry::safe : Retry::unsafe;
  if (const auto* refused = std::get_if<wire::Refused>(&outcome)) {
    return {.ack = {}, .error = error_frame(message.rid, std::nullopt, failure_of(*refused, retry))};
  }
  const auto* published = std::get_if<wire::Published>(&outcome);
  if (published == nullptr || published->results.size() != message.request.event_count()) {
    return {.ack = {},
            .error = error_frame(message.rid, std::nullopt, Failure{.detail = "unexpected answer from the node"})};
  }
  BinAnswer answer;
  wire::append_ack(answer.ack, wire::ack_of(message.rid, message.request, published->results));
  return answer;
}

void append_event_frames(std::string& out, std::uint64_t sid, std::span<const ReadEvent> events) {
  out.reserve(out.size() + event_frames_bytes(events));
  while (!events.empty()) {
    const std::span<const ReadEvent> part = first_entry(events);
    append_frame(out, FrameKind::binary, is_whole_entry(part) ? part.front().entry->bytes().size() : copied_bytes(part),
                 [&](std::string& payload) { append_entry(payload, sid, part); });
    events = events.subspan(part.size());
  }
}

std::size_t event_frames_bytes(std::span<const ReadEvent> events) {
  std::size_t bytes = 0;
  while (!events.empty()) {
    const std::span<const ReadEvent> part = first_entry(events);
    bytes += kAroundEntry + (is_whole_entry(part) ? part.front().entry->bytes().size() : copied_bytes(part));
    events = events.subspan(part.size());
  }
  return bytes;
}

}  // namespace weir::broker::http
