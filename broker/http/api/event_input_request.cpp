// What the parameters and headers of a request say about its events.
#include <optional>
#include <utility>

#include "broker/http/api/cloud_attribute.hpp"
#include "broker/http/api/due_time.hpp"
#include "broker/http/api/event_checks.hpp"
#include "broker/http/api/event_input.hpp"
#include "broker/http/api/publish_inputs.hpp"
#include "broker/http/api/trace_headers.hpp"
#include "broker/http/message/media_type.hpp"
#include "values/percent.hpp"

namespace weir::broker::http {

namespace {

constexpr std::string_view kOwnHeader = "weir-h-";

/// CloudEvents headers are percent-encoded, and may be quoted (HTTP binding §3.1.3.2).
std::string cloud_event_value(const Request& request, std::string_view value) {
  const std::string text = request.field("ce-specversion") ? unquoted_header_value(value) : std::string(value);
  return values::percent_decoded(text).value_or(text);
}

/// Takes the first of ?id=, Weir-Id, Idempotency-Key and ce-id.
Checked take_id(EventInput& event, const Request& request, const Inputs& given) {
  std::optional<std::string> id;
  if (const auto value = given[in::kId]) {
    id = *value;
  } else if (const auto header = request.field("weir-id")) {
    id = *header;
  } else if (const auto quoted = request.field("idempotency-key")) {
    id = unquoted_key(*quoted);
  } else if (const auto cloud = request.field("ce-id")) {
    id = cloud_event_value(request, *cloud);
  }
  if (id && id->empty()) { return std::unexpected("the event id is empty; leave it out to publish without one"); }
  event.id = id.value_or("");
  return {};
}

/// True for a CloudEvents attribute that is the event's id, source or key already, or that readers get anew. One that
/// gave way to another parameter or header is stored like any other, so that nothing is lost.
bool is_in_event(const Request& request, const Field& field, const EventInput& event) {
  if (field.name == "ce-specversion" || is_set_by_broker(std::string_view(field.name).substr(3))) { return true; }
  if (field.name == "ce-id") { return cloud_event_value(request, field.value) == event.id; }
  if (field.name == "ce-source") { return cloud_event_value(request, field.value) == event.source; }
  return field.name == "ce-partitionkey" && !event.key.empty() && cloud_event_value(request, field.value) == event.key;
}

/// Requires the event's id, source and key.
Checked take_headers(EventInput& event, const Request& request, const SenderOptions& senders) {
  const bool is_cloud_event = request.field("ce-specversion").has_value();
  for (const Field& field : request.fields) {
    Checked taken;
    if (field.name.starts_with(kOwnHeader)) {
      taken = add_header(event, field.name.substr(kOwnHeader.size()), field.value);
    } else if (field.name == "traceparent" && passes_on_trace(request)) {
      taken = add_header(event, field.name, field.value);
    } else if (field.name.starts_with("ce-") && !is_in_event(request, field, event)) {
      std::string value = cloud_event_value(request, field.value);
      if (is_cloud_event) { taken = check_attribute(std::string_view(field.name).substr(3), value); }
      if (taken) { taken = add_header(event, field.name, std::move(value)); }
    }
    if (!taken) { return taken; }
  }
  for (const std::string& name : senders.keep) {
    const auto value = request.list(name);
    if (!value || has_header(event.headers, name)) { continue; }
    if (auto added = add_header(event, name, *value); !added) { return added; }
  }
  take_trace_state(event, request);
  return {};
}

/// Those of a relayed event, which has Weir-Offset, describe the original and not its copy.
std::optional<std::string_view> own_field(const Request& request, std::string_view name) {
  const auto value = request.field(name);
  return value && !request.field("weir-offset") ? value : std::nullopt;
}

/// Takes the first of ?source=, Weir-Source and ce-source, the first of ?key=, Weir-Key and ce-partitionkey, a delay,
/// marks, and the headers.
Checked take_shared(EventInput& event, const Request& request, const Inputs& given, const HttpLimits& limits,
                    const SenderOptions& senders) {
  if (const auto source = given[in::kSource]) {
    event.source = *source;
  } else if (const auto header = own_field(request, "weir-source")) {
    event.source = *header;
  } else if (const auto cloud = request.field("ce-source")) {
    event.source = cloud_event_value(request, *cloud);
  }
  if (const auto key = given[in::kKey]) {
    event.key = *key;
  } else if (const auto header = request.field("weir-key")) {
    event.key = *header;
  } else if (const auto cloud = request.field("ce-partitionkey")) {
    event.key = cloud_event_value(request, *cloud);
  }
  // Whatever key Kafka's producers or `key_base64` have stored can be deleted.
  const bool deletes_key = request.method == Method::delete_;
  Checked checked = deletes_key ? check_id_and_source(event, limits) : check_identity(event, limits);
  if (checked) { checked = check_key_bytes(event.key); }
  if (!checked) { return checked; }
  const auto deliver_at = given[in::kDeliverAt];
  auto due = parse_due(given[in::kDelay] || deliver_at ? given[in::kDelay] : request.field("weir-delay"), deliver_at);
  if (!due) { return std::unexpected(std::move(due.error())); }
  event.due = *std::move(due);
  if (auto taken = take_marks(event.marks, given, own_field(request, "weir-ttl"), own_field(request, "weir-last"));
      !taken) {
    return taken;
  }
  event.may_differ = senders.has(wire::SenderFlag::reuse_is_duplicate);
  return take_headers(event, request, senders);
}

}  // namespace

std::string unquoted_key(std::string_view value) {
  if (!value.starts_with('"')) { return std::string(value); }
  std::string text;
  std::size_t i = 1;
  for (; i < value.size() && value[i] != '"'; ++i) {
    if (value[i] == '\\' && i + 1 < value.size()) { ++i; }
    text += value[i];
  }
  const std::string_view behind = trim(value.substr(std::min(i + 1, value.size())));
  const bool ends = i < value.size() && (behind.empty() || behind.starts_with(';'));
  return ends ? text : std::string(value);
}

std::expected<EventInput, values::InputError> event_fields(const Request& request, const Inputs& given,
                                                           const HttpLimits& limits, const SenderOptions& senders,
                                                           std::string id) {
  EventInput event;
  event.id = std::move(id);
  Checked taken;
  if (event.id.empty()) { taken = take_id(event, request, given); }
  if (taken) { taken = take_shared(event, request, given, limits, senders); }
  if (!taken) { return std::unexpected(std::move(taken.error())); }
  return event;
}

std::expected<EventInput, values::InputError> shared_fields(const Request& request, const Inputs& given,
                                                            const HttpLimits& limits, const SenderOptions& senders) {
  EventInput shared;
  if (auto taken = take_shared(shared, request, given, limits, senders); !taken) {
    return std::unexpected(std::move(taken.error()));
  }
  return shared;
}

}  // namespace weir::broker::http
