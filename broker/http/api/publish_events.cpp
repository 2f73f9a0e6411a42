#include "broker/http/api/publish_events.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/http/api/cloud_event.hpp"
#include "broker/http/api/event_input.hpp"
#include "broker/http/message/media_type.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/write/json_check.hpp"
#include "values/json_slices.hpp"
#include "values/payload_lines.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

using Added = std::expected<void, Failure>;

Failure bad_line(JsonFault fault, std::string_view line) {
  if (fault.kind == JsonFaultKind::cut) {
    fault.text += "; each event must be on one line (jq -c ";
    fault.text += line.starts_with('[') ? "'.[]' takes them out of the array)" : ". writes it so)";
  }
  if (fault.kind == JsonFaultKind::followed) {
    fault.text += "; end each event with a line break (curl -d removes them, --data-binary keeps them)";
  }
  return bad_request(fault.error());
}

/// Adds the events of one request.
class EventAdder {
 public:
  EventAdder(const PublishBody& body, PublishRequest& publish, wire::PublishBuilder& builder)
      : request_(body.request),
        given_(body.given),
        senders_(body.senders),
        limits_(body.limits),
        publish_(publish),
        builder_(builder) {}

  Added add_single();
  Added add_cloud_event();
  /// One event in a line, in weir's own form.
  Added add_lines();
  /// Payloads in lines or in an array, as other tools send them.
  Added add_payloads();
  Added add_cloud_batch();
  /// Ends every request. With `last=1`, the final one of several events closes the topic.
  Added finish();

 private:
  using Id = std::expected<std::string, Failure>;
  using Elements = std::vector<std::string_view>;

  /// The payload if it is JSON, else empty. Some senders call their JSON text/plain.
  [[nodiscard]] std::string_view json_in(const EventInput& event) const;
  /// The id to which id_from leads. Empty if it names no place. `sent`: as for id_at().
  [[nodiscard]] Id named_id(std::string_view sent) const;
  /// The same for an event that may have an id of its own, which counts more than a setting of the topic.
  [[nodiscard]] Id id_instead_of_own(std::string_view sent) const;
  /// True if the id of a single event stands in the URL or in a header.
  [[nodiscard]] bool has_own_id() const;
  Added add_alone(EventInput& event);
  /// Checks that the request does not give all of its events one id, and reads what it says of each of them.
  Added begin_several();
  /// Counts an event, valid or not, for the response.
  Added count(std::string id, std::uint32_t line);
  Added add(EventInput event, std::uint32_t line);
  void release_held();
  /// The event in this line is invalid. That refuses an atomic request.
  Added reject(std::uint32_t line, Failure failure);
  /// Calls `add_one(line, number)` for each line that is not blank, until it fails or no more events fit.
  template <class AddLine>
  Added for_each_line(std::string_view text, values::LineSyntax syntax, AddLine add_one);
  /// The same for the elements of an array. `unchecked`: if set, each is checked for valid JSON first.
  template <class AddElement>
  Added for_each_element(const Elements& elements, std::optional<JsonRole> unchecked, AddElement add_one);
  /// The elements of an array that is not valid JSON, if the request is not atomic and they can be told apart.
  [[nodiscard]] std::optional<Elements> unchecked_elements(std::string_view array) const;
  Added add_line(std::string_view line, std::uint32_t number);
  /// `type`: of a payload that was checked. Empty: the payload decides.
  Added add_payload(std::string_view payload, std::uint32_t number, std::string_view type);
  Added end_several() const;

  const Request& request_;
  const Inputs& given_;
  const SenderOptions& senders_;
  const HttpLimits& limits_;
  PublishRequest& publish_;
  wire::PublishBuilder& builder_;
  std::size_t payload_bytes_ = 0;
  EventInput shared_;  ///< what holds for each of several events that says nothing else
  bool closes_ = false;
  std::optional<EventInput> held_;  ///< if `closes_`: the latest event, until it is known whether another follows
};

std::string_view EventAdder::json_in(const EventInput& event) const {
  const PayloadKind kind = payload_kind(event.content_type);
  if (kind == PayloadKind::json) { return event.body; }
  const auto is_in_json = [](const IdPlace& place) { return !place.steps.empty(); };
  if (kind != PayloadKind::text || std::ranges::none_of(senders_.id_from, is_in_json)) { return {}; }
  const std::string_view text = event.body.substr(values::mark_size(event.body));
  return find_json_fault(text, limits_.json_depth_max, JsonRole::payload) ? std::string_view{} : text;
}

EventAdder::Id EventAdder::named_id(std::string_view sent) const {
  if (senders_.id_from.empty()) { return std::string{}; }
  auto id = id_at(senders_, request_, sent, publish_.ids.size(), limits_.id_bytes_max);
  if (!id) { return refuse(std::move(id.error())); }
  return *std::move(id);
}

EventAdder::Id EventAdder::id_instead_of_own(std::string_view sent) const {
  return senders_.id_from_is_of_topic ? Id{} : named_id(sent);
}

bool EventAdder::has_own_id() const {
  return given_.has(in::kId) || request_.field("weir-id") || request_.field("idempotency-key") ||
         request_.field("ce-id");
}

Added EventAdder::add_alone(EventInput& event) {
  event.topic = publish_.topic;
  if (auto checked = check_marks(event); !checked) { return refuse(std::move(checked.error())); }
  publish_.ids.push_back(event.id);
  publish_.event = std::make_unique<EventInput>(std::move(event));
  return {};
}

Added EventAdder::add_single() {
  if (request_.body.size() > limits_.event_bytes_max) {
    return std::unexpected(too_large("an event has at most " + std::to_string(limits_.event_bytes_max) + " bytes"));
  }
  const std::string_view content_type = request_.field("content-type").value_or("");
  if (!media_type(content_type) && !is_untyped(content_type)) {
    return std::unexpected(unsupported_format("the Content-Type " + std::string(kNotAMediaType)));
  }
  EventInput content;
  const bool is_cloud_event = is_binary_cloud_event(request_);
  // A CloudEvent may have a type and no data, but a payload that is stored as JSON cannot be empty.
  const bool lacks_json = is_cloud_event && request_.body.empty() && payload_kind(content_type) == PayloadKind::json;
  const auto taken =
      take_body(content, lacks_json ? kOctetStream : content_type, request_.body, limits_.json_depth_max);
  if (senders_.has(wire::SenderFlag::verbatim_body) && media_type(content_type) && is_untyped(content_type)) {
    content.content_type = content_type;
    content.body = request_.body;
  }
  const std::string_view sent = taken ? json_in(content) : std::string_view{};
  auto id = !taken ? Id{} : has_own_id() ? id_instead_of_own(sent) : named_id(sent);
  if (!id) { return std::unexpected(std::move(id.error())); }
  auto event = event_fields(request_, given_, limits_, senders_, *std::move(id));
  if (!event) { return refuse(std::move(event.error())); }
  if (!taken) { return refuse(taken.error()); }
  event->content_type = std::move(content.content_type);
  event->body = content.body;
  if (is_cloud_event) {
    if (auto noted = note_binary_data(*event, content_type); !noted) { return refuse(std::move(noted.error())); }
  }
  return add_alone(*event);
}

Added EventAdder::add_cloud_event() {
  const std::string_view body = std::string_view(request_.body).substr(values::mark_size(request_.body));
  if (auto checked = check_json(body, limits_.json_depth_max + 1); !checked) {
    return refuse(std::move(checked.error()));
  }
  auto id = id_instead_of_own(body);
  if (!id) { return std::unexpected(std::move(id.error())); }
  auto fields = event_fields(request_, given_, limits_, senders_, *std::move(id));
  if (!fields) { return refuse(std::move(fields.error())); }
  std::string other_id = std::exchange(fields->id, {});
  auto event = event_from_cloud(body, limits_, *std::move(fields), std::move(other_id));
  if (!event) { return std::unexpected(std::move(event.error())); }
  return add_alone(*event);
}

Added EventAdder::begin_several() {
  publish_.shape = Shape::batch;
  if (request_.field("idempotency-key") || request_.field("weir-id") || given_.has(in::kId)) {
    return refuse(
        "a request of several lines has no id of its own: give each line an \"id\", or use /v1/batch with one key");
  }
  if (!std::ranges::all_of(senders_.id_from, &std::string::empty, &IdPlace::field)) {
    return refuse("a form is one event, so id_from=form: cannot be used for several");
  }
  auto shared = shared_fields(request_, given_, limits_, senders_);
  if (!shared) { return refuse(std::move(shared.error())); }
  shared_ = *std::move(shared);
  closes_ = std::exchange(shared_.marks.is_last, false);
  return {};
}

Added EventAdder::end_several() const {
  if (publish_.ids.empty()) { return refuse("the body contains no event"); }
  return {};
}

Added EventAdder::count(std::string id, std::uint32_t line) {
  if (publish_.ids.size() == limits_.batch_events_max) {
    return std::unexpected(too_large("a batch holds at most " + std::to_string(limits_.batch_events_max) + " events"));
  }
  publish_.ids.push_back(std::move(id));
  publish_.lines.push_back(line);
  return {};
}

Added EventAdder::add(EventInput event, std::uint32_t line) {
  event.topic = publish_.topic;
  if (auto checked = check_marks(event); !checked) { return reject(line, bad_request(std::move(checked.error()))); }
  const wire::EventView view = event.view();
  payload_bytes_ += view.body.size();
  if (payload_bytes_ > limits_.batch_bytes_max) { return std::unexpected(too_large(batch_too_large(limits_))); }
  if (closes_) {
    release_held();
    return count(held_.emplace(std::move(event)).id, line);
  }
  builder_.add(view);
  return count(std::move(event.id), line);
}

void EventAdder::release_held() {
  if (held_) { builder_.add(held_->view()); }
  held_.reset();
}

Added EventAdder::finish() {
  if (closes_ && publish_.ids.empty()) { return refuse("last needs an event, and the body contains none"); }
  if (!held_) { return {}; }
  held_->marks.is_last = true;
  if (auto checked = check_marks(*held_); !checked) {
    return std::unexpected(in_line(publish_.lines.back(), bad_request(std::move(checked.error()))));
  }
  release_held();
  return {};
}

static_assert(wire::kBatchEventsMax < kJsonListedMax);

Added EventAdder::reject(std::uint32_t line, Failure failure) {
  if (publish_.atomic == Atomic::yes) { return std::unexpected(in_line(line, std::move(failure))); }
  release_held();
  add_invalid(publish_.invalid, publish_.ids.size(), std::move(failure));
  return count({}, line);
}

template <class AddLine>
Added EventAdder::for_each_line(std::string_view text, values::LineSyntax syntax, AddLine add_one) {
  values::PayloadLines lines(syntax, values::PayloadLines::Length::unlimited);
  while (!text.empty() && builder_.fits()) {
    auto next = lines.next(text, values::LineScanner::Input::complete);
    if (!next && next.error().kind == values::LineFault::Kind::encoding) {
      return refuse("the body cannot be read in lines: " + next.error().text);
    }
    if (!next) {
      return reject(static_cast<std::uint32_t>(next.error().number), bad_request(std::move(next.error().text)));
    }
    const values::InputLine& line = **next;
    if (line.is_blank()) { continue; }
    if (Added added = add_one(line.text(), static_cast<std::uint32_t>(line.number)); !added) { return added; }
  }
  return {};
}

template <class AddElement>
Added EventAdder::for_each_element(const Elements& elements, std::optional<JsonRole> unchecked, AddElement add_one) {
  // A payload is nested one level deep in its envelope.
  const std::size_t depth_max = limits_.json_depth_max + (unchecked == JsonRole::envelope ? 1 : 0);
  std::uint32_t number = 0;
  for (const std::string_view value : elements) {
    auto fault = unchecked ? find_json_fault(value, depth_max, *unchecked) : std::nullopt;
    Added added = fault ? reject(++number, bad_request(fault->error())) : add_one(value, ++number);
    if (!added || !builder_.fits()) { return added; }
  }
  return {};
}

std::optional<EventAdder::Elements> EventAdder::unchecked_elements(std::string_view array) const {
  return publish_.atomic == Atomic::no ? values::json_items(array, kJsonListedMax) : std::nullopt;
}

Added EventAdder::add_line(std::string_view line, std::uint32_t number) {
  // The payload is nested one level deep in its line.
  const auto members = usual_members(line, limits_.json_depth_max + 1);
  if (auto fault = members ? std::nullopt : find_json_fault(line, limits_.json_depth_max + 1)) {
    return reject(number, bad_line(*std::move(fault), line));
  }
  auto parsed = members ? event_from_members(*members, limits_, {}, shared_) : event_from_json(line, limits_, shared_);
  if (!parsed) { return reject(number, std::move(parsed.error())); }
  if (parsed->kind == LineKind::control) { return {}; }
  auto id = id_instead_of_own(line);
  if (!id) { return reject(number, std::move(id.error())); }
  if (!id->empty()) { parsed->event.id = *std::move(id); }
  return add(std::move(parsed->event), number);
}

Added EventAdder::add_lines() {
  if (Added begun = begin_several(); !begun) { return begun; }
  const Added added =
      for_each_line(request_.body, values::LineSyntax::text,
                    [this](std::string_view line, std::uint32_t number) { return add_line(trim(line), number); });
  return added ? end_several() : added;
}

Added EventAdder::add_payload(std::string_view payload, std::uint32_t number, std::string_view type) {
  EventInput event = shared_;
  event.content_type = type;
  event.body = payload;
  if (type.empty()) {
    if (auto taken = take_body(event, {}, payload, limits_.json_depth_max); !taken) {
      return reject(number, bad_request(std::move(taken.error())));
    }
  }
  if (event.body.size() > limits_.event_bytes_max) {
    return reject(number,
                  too_large("the payload is longer than " + std::to_string(limits_.event_bytes_max) + " bytes"));
  }
  auto id = named_id(json_in(event));
  if (!id) { return reject(number, std::move(id.error())); }
  event.id = *std::move(id);
  return add(std::move(event), number);
}

Added EventAdder::add_payloads() {
  const std::string_view sent_type = request_.field("content-type").value_or("");
  const bool has_lines = body_kind(sent_type) == BodyKind::ndjson;
  const std::string_view type = has_lines ? "application/json" : is_untyped(sent_type) ? "" : sent_type;
  const bool is_json = payload_kind(type) == PayloadKind::json;
  if (!type.empty() && payload_kind(type) == PayloadKind::binary) {
    return std::unexpected(
        unsupported_format("lines=data takes JSON or text, not " + values::quoted(type) + "; choose JSON there"));
  }
  if (Added begun = begin_several(); !begun) { return begun; }
  const std::string_view all = std::string_view(request_.body).substr(values::mark_size(request_.body));
  if (!has_lines && (is_json || type.empty())) {
    const auto fault =
        find_json_fault(all, limits_.json_depth_max + 1, is_json ? JsonRole::payload : JsonRole::untyped);
    const bool is_array = json_kind(all) == JsonKind::array;
    const auto add_one = [this](std::string_view value, std::uint32_t number) {
      return add_payload(value, number, "application/json");
    };
    if (!fault) {
      const Added added = for_each_element(is_array ? json_elements(all) : std::vector{all}, std::nullopt, add_one);
      return added ? end_several() : added;
    }
    if (is_json && is_array && fault->kind != JsonFaultKind::followed) {
      const auto elements = unchecked_elements(all);
      return elements ? for_each_element(*elements, JsonRole::payload, add_one) : refuse(fault->error());
    }
  }
  const auto syntax =
      values::is_table(media_type(type).value_or("")) ? values::LineSyntax::table : values::LineSyntax::text;
  const Added added = for_each_line(all, syntax, [&](std::string_view line, std::uint32_t number) -> Added {
    auto fault = is_json ? find_json_fault(line, limits_.json_depth_max, JsonRole::payload) : std::nullopt;
    if (fault) { return reject(number, bad_line(*std::move(fault), trim(line))); }
    return add_payload(is_json ? trim(line) : line, number, type);
  });
  return added ? end_several() : added;
}

Added EventAdder::add_cloud_batch() {
  if (Added begun = begin_several(); !begun) { return begun; }
  const std::string_view body = std::string_view(request_.body).substr(values::mark_size(request_.body));
  const auto add_one = [this](std::string_view value, std::uint32_t number) -> Added {
    auto id = id_instead_of_own(value);
    if (!id) { return reject(number, std::move(id.error())); }
    auto event = event_from_cloud(value, limits_, shared_, *std::move(id));
    if (!event) { return reject(number, std::move(event.error())); }
    return add(*std::move(event), number);
  };
  // The payload is nested two levels deep: in the event and in the array.
  if (auto checked = check_json(body, limits_.json_depth_max + 2); !checked) {
    if (auto elements = unchecked_elements(body)) { return for_each_element(*elements, JsonRole::envelope, add_one); }
    return refuse(std::move(checked.error()));
  }
  if (json_kind(body) != JsonKind::array) {
    return refuse("the body must be an array; one CloudEvent is application/cloudevents+json");
  }
  return for_each_element(json_elements(body), std::nullopt, add_one);  // it may be empty (JSON format §4.3)
}

/// True if the body has no lines or elements of which a topic's setting could speak: it is one JSON value, but no
/// array, or its type is that of bytes.
bool is_one_event(const PublishBody& body) {
  const std::string_view type = body.request.field("content-type").value_or("");
  if (!is_untyped(type) && payload_kind(type) != PayloadKind::json) {
    return payload_kind(type) == PayloadKind::binary;
  }
  const std::string_view json = std::string_view(body.request.body).substr(values::mark_size(body.request.body));
  const JsonRole role = is_untyped(type) ? JsonRole::untyped : JsonRole::payload;
  return !find_json_fault(json, body.limits.json_depth_max, role) && json_kind(json) != JsonKind::array;
}

Added add_body(EventAdder& adder, const PublishBody& body) {
  const BodyKind kind = body_kind(body.request.field("content-type").value_or(""));
  const bool is_envelope = kind == BodyKind::ce_structured || kind == BodyKind::ce_batch;
  const bool asks_for_lines = body.senders.lines_are_data && !body.senders.lines_are_of_topic;
  if (!is_envelope && !asks_for_lines && is_binary_cloud_event(body.request)) { return adder.add_single(); }
  switch (kind) {
    case BodyKind::ce_structured:
      return adder.add_cloud_event();
    case BodyKind::ce_batch:
      return adder.add_cloud_batch();
    case BodyKind::form:
      return std::unexpected(unsupported_format(
          "a multipart form is not unpacked; send the file as it is: curl --data-binary @file, not -F"));
    case BodyKind::ndjson:
      return body.senders.lines_are_data ? adder.add_payloads() : adder.add_lines();
    case BodyKind::single:
      break;
  }
  const bool has_lines = body.senders.lines_are_data && !(body.senders.lines_are_of_topic && is_one_event(body));
  return has_lines ? adder.add_payloads() : adder.add_single();
}

}  // namespace

Failure in_line(std::uint32_t line, Failure failure) {
  return std::move(failure).at("line " + std::to_string(line) + ": ").with("line", std::uint64_t{line});
}

std::expected<void, Failure> read_events(const PublishBody& body, PublishRequest& publish,
                                         wire::PublishBuilder& builder) {
  EventAdder adder(body, publish, builder);
  const Added added = add_body(adder, body);
  return added ? adder.finish() : added;
}

}  // namespace weir::broker::http
