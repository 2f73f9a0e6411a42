#include "clients/cpp/arguments.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "clients/cpp/limits.hpp"
#include "clients/cpp/text.hpp"
#include "clients/cpp/worker.hpp"
#include "values/event_marks.hpp"
#include "values/time.hpp"
#include "values/utf8.hpp"

namespace weir::client {
namespace {

constexpr std::size_t kIdBytesMax = 256;  // also of a batch's key (docs/api/limits.md)

std::unexpected<Error> invalid(std::string text) {
  return failure(errc::bad_argument, std::move(text));
}

std::unexpected<Error> over_limit(std::string_view what, std::size_t max, std::string_view unit) {
  Problem problem;
  problem.type = "urn:weir:problem:too-large";
  problem.title = "Too large";
  problem.status = 413;
  problem.detail =
      std::string(what) + " has at most " + std::to_string(max) + " " + std::string(unit) + "; nothing was sent";
  return std::unexpected(refusal("", std::move(problem)));
}

/// Most fields are empty, and a BatchPublisher checks millions of events a second.
bool is_text(std::string_view text) {
  return text.empty() || values::is_utf8(text);
}

bool is_header_safe(std::string_view text) {
  return std::ranges::none_of(text, [](char c) { return c == '\r' || c == '\n' || c == '\0'; });
}

bool is_header_name(std::string_view name) {
  constexpr std::string_view kOthers = "!#$%&'*+-.^_`|~";
  return !name.empty() && std::ranges::all_of(name, [&](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || kOthers.contains(c);
  });
}

Result<void> check_encodable(const OutgoingEvent& event, Encoding encoding) {
  if (encoding == Encoding::binary) {
    if (!event.delay && event.deliver_at.empty() && !event.replace) { return {}; }
    return invalid("a BatchPublisher cannot delay events; use Client::publish_batch");
  }
  const bool is_http = encoding == Encoding::http;
  if (is_http && !is_header_safe(event.content_type)) { return invalid("the content type has a line break"); }
  for (const auto& [name, value] : event.headers) {
    if (is_http && !is_header_name(name)) { return invalid("'" + name + "' is not a header name"); }
    if (is_http && !is_header_safe(value)) { return invalid("header '" + name + "' has a line break"); }
    if (!is_text(name) || !is_text(value)) { return invalid("a header is not UTF-8"); }
  }
  return {};
}

}  // namespace

Result<void> BatchSize::add(const OutgoingEvent& event) {
  bytes_ += event.data.size();
  if (event.data.size() > kPayloadBytesMax) { return over_limit("an event", kPayloadBytesMax, "bytes"); }
  if (bytes_ > kBatchPayloadBytesMax) { return over_limit("a batch", kBatchPayloadBytesMax, "bytes of payload"); }
  if (++count_ > kBatchCountMax) { return over_limit("a batch", kBatchCountMax, "events"); }
  return {};
}

Result<void> check_sizes(std::span<const OutgoingEvent> events) {
  BatchSize size;
  for (const OutgoingEvent& event : events) {
    if (auto added = size.add(event); !added) { return added; }
  }
  return {};
}

Result<void> check_body_size(std::size_t bytes) {
  if (bytes <= kRequestBodyBytesMax) { return {}; }
  return over_limit("a request", kRequestBodyBytesMax, "bytes, with base64, ids and headers");
}

Result<void> check_utf8(std::string_view text, std::string_view what) {
  return is_text(text) ? Result<void>() : invalid(std::string(what) + " is not UTF-8");
}

Result<void> check_event(const OutgoingEvent& event, Encoding encoding) {
  if (event.id.size() > kIdBytesMax) { return invalid("the id is longer than 256 bytes"); }
  if (!is_text(event.id)) { return invalid("the id is not UTF-8"); }
  if (!is_text(event.source)) { return invalid("the source is not UTF-8"); }
  if (!event.key_bytes && !is_text(event.key)) { return invalid("the key is not UTF-8"); }
  if (event.created.find_first_not_of("-0123456789") != std::string::npos && !values::parse_time(event.created)) {
    return invalid("created is neither a time nor milliseconds since 1970");
  }
  if (event.tombstone &&
      (!event.data.empty() || !(event.content_type.empty() || event.content_type == kTombstoneType))) {
    return invalid("a tombstone has neither data nor a content type");
  }
  if (auto valid = check_schedule(event); !valid) { return valid; }
  return check_encodable(event, encoding);
}

Result<void> check_schedule(const OutgoingEvent& event) {
  if (event.delay && !event.deliver_at.empty()) {
    return invalid("an event has a delay or a time of delivery, not both");
  }
  if (event.delay && event.delay->count() < 0) { return invalid("the delay is negative"); }
  if (!is_text(event.deliver_at)) { return invalid("the time of delivery is not UTF-8"); }
  if (event.ttl && (event.ttl->count() <= 0 || std::cmp_greater(event.ttl->count(), values::kTtlMsMax))) {
    return invalid("the time to live must be between 1 ms and 366 days");
  }
  return {};
}

Result<void> check_batch(const Batch& batch) {
  const auto fits_in_quotes = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  if (batch.key.size() > kIdBytesMax || !std::ranges::all_of(batch.key, fits_in_quotes)) {
    return invalid("a key has at most 256 visible characters, none of them \" or \\");
  }
  if (!std::ranges::all_of(batch.publish, [](const auto& one) { return is_text(one.first); })) {
    return invalid("the topic is not UTF-8");
  }
  std::map<std::string_view, std::pair<std::uint64_t, std::optional<std::uint32_t>>> expected;
  for (const auto& [topic, next, partition] : batch.expect) {
    if (expected.try_emplace(topic, next, partition).first->second != std::pair(next, partition)) {
      return invalid("the batch expects two different offsets of " + topic);
    }
  }
  return {};
}

Result<void> check_client(const ClientOptions& options) {
  return options.servers.empty() ? invalid("ClientOptions::servers is empty") : Result<void>();
}

Result<void> check_lanes(Order order, std::uint64_t lanes) {
  return lanes != 0 && order == Order::none ? invalid("lanes need an order, by key or by topic") : Result<void>();
}

Result<void> check_claim(const ClaimOptions& options) {
  if (options.order != Order::none && options.topics.empty()) {
    return invalid("a claim or a worker that names an order must name the group's topics");
  }
  return check_lanes(options.order, options.lanes);
}

Result<void> check_worker(const WorkerOptions& options) {
  if (options.max == 0) { return invalid("a worker's claims must have at least one event"); }
  if (options.concurrency == 0 || options.concurrency > Worker::kConcurrencyMax) {
    return invalid("a worker's concurrency must be from 1 to " + std::to_string(Worker::kConcurrencyMax));
  }
  return check_claim({.topics = options.topics, .order = options.order, .lanes = options.lanes});
}

}  // namespace weir::client
