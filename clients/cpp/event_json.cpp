#include "clients/cpp/event_json.hpp"

#include <charconv>
#include <utility>

#include "clients/cpp/arguments.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/json_slices.hpp"
#include "clients/cpp/text.hpp"
#include "values/typed.hpp"
#include "values/utf8.hpp"

namespace weir::client {
namespace {

void add_member(std::string& line, std::string_view name, std::string_view value) {
  if (value.empty()) { return; }
  line += line.size() == 1 ? "\"" : ",\"";
  line.append(name).append("\":").append(json_quoted(value));
}

bool is_json(std::string_view text) {
  constexpr std::size_t kDepthMax = 64;  // as in a broker
  boost::json::parse_options options;
  options.max_depth = kDepthMax;
  boost::system::error_code error;
  boost::json::parse(boost::json::string_view(text.data(), text.size()), error, {}, options);
  return !error;
}

/// The type that a broker gives to an event without one (docs/api.md), so that an event is the same whether it is
/// published alone or in a batch.
std::string_view guessed_type(std::string_view data) {
  if (is_json(data)) { return "application/json"; }
  return values::is_utf8(data) ? "text/plain" : "application/octet-stream";
}

bool has_outer_blank(std::string_view text) {
  return text.starts_with(' ') || text.starts_with('\t') || text.ends_with(' ') || text.ends_with('\t');
}

/// Adds JSON data as JSON, unless a line break between its tokens would end the line, or blanks around it would be
/// lost. Such data goes as base64, because no byte of a payload may change. So does text that escapes would swell.
void add_data(std::string& line, std::string_view data, std::string_view content_type) {
  line += line.size() == 1 ? "\"data" : ",\"data";
  const bool json = is_json_type(content_type);
  const bool keeps_bytes = data.find_first_of("\r\n") == std::string_view::npos && !has_outer_blank(data);
  if (json && keeps_bytes && is_json(data)) {
    line.append("\":").append(data);
    return;
  }
  if (!json && values::is_utf8(data)) {
    constexpr std::size_t kFewEscapesBytes = 16;
    if (const std::string text = json_quoted(data); text.size() <= data.size() / 3 * 4 + kFewEscapesBytes) {
      line.append("\":").append(text);
      return;
    }
  }
  line.append("_base64\":").append(json_quoted(base64_encode(data)));
}

std::string bytes_member(std::string_view name, std::string_view bytes) {
  if (values::is_utf8(bytes)) { return json_quoted(name) + ':' + json_quoted(bytes); }
  return json_quoted(std::string(name) + "_base64") + ':' + json_quoted(base64_encode(bytes));
}

/// The line has a member before them.
void add_record_members(std::string& line, const OutgoingEvent& event) {
  add_member(line, "created", event.created);
  if (event.key_bytes) { line.append(R"(,"key_base64":)").append(json_quoted(base64_encode(*event.key_bytes))); }
  if (event.raw_headers.empty()) { return; }
  line += R"(,"raw_headers":[)";
  for (const auto& [name, value] : event.raw_headers) {
    line.append(line.ends_with('[') ? "{" : ",{").append(bytes_member("name", name)).append(",");
    line.append(value ? bytes_member("value", *value) : R"("value":null)").append("}");
  }
  line += ']';
}

/// A duplicate has no offset if retention has removed its original.
std::optional<Published> published_from(const boost::json::object& object) {
  const auto offset = json_u64(object, "offset");
  const auto duplicate = json_bool(object, "duplicate");
  std::string deliver_at = json_text(object, "state") == "scheduled" ? text_or(object, "deliver_at") : "";
  if (!duplicate || (!*duplicate && !offset && deliver_at.empty())) { return std::nullopt; }
  return Published{.topic = json_text(object, "topic").value_or(""),
                   .offset = offset.value_or(0),
                   .position = json_u64(object, "position").value_or(0),
                   .cursor = json_text(object, "cursor").value_or(""),
                   .id = json_text(object, "id").value_or(""),
                   .time = json_text(object, "time").value_or(""),
                   .duplicate = *duplicate,
                   .deliver_at = std::move(deliver_at),
                   .partition = json_partition(object),
                   .has_partitions = json_has_partitions(object)};
}

std::string span_text(std::optional<std::chrono::milliseconds> span) {
  return span ? std::to_string(span->count()) + "ms" : "";
}

}  // namespace

bool is_json_type(std::string_view content_type) {
  const std::string type = values::lower(values::trim(content_type.substr(0, content_type.find(';'))));
  return type == "application/json" || type.ends_with("+json");
}

std::optional<std::uint64_t> cursor_position(std::string_view cursor) {
  // `<epoch>.[<baseline>_]<position>[~<gap told>][-<events left>]`
  const std::size_t dot = cursor.rfind('.');
  if (dot == std::string_view::npos) { return std::nullopt; }
  const std::size_t line = cursor.find('_', dot);
  cursor.remove_prefix((line == std::string_view::npos ? dot : line) + 1);
  std::uint64_t position = 0;
  const auto [end, error] = std::from_chars(cursor.data(), cursor.data() + cursor.size(), position);
  const bool is_whole = end == cursor.data() + cursor.size() || *end == '~' || *end == '-';
  return error == std::errc{} && is_whole ? std::optional(position) : std::nullopt;
}

Result<std::string> encode_line(const OutgoingEvent& event) {
  if (auto valid = check_event(event, Encoding::json); !valid) { return std::unexpected(std::move(valid.error())); }
  std::string line = "{";
  add_member(line, "id", event.id);
  add_member(line, "source", event.source);
  if (!event.key_bytes) { add_member(line, "key", event.key); }
  add_member(line, "delay", span_text(event.delay));
  add_member(line, "ttl", span_text(event.ttl));
  add_member(line, "deliver_at", event.deliver_at);
  const std::string_view content_type = stated_type(event).empty() ? guessed_type(event.data) : stated_type(event);
  add_member(line, "content_type", content_type);
  add_record_members(line, event);
  if (event.replace) { line += R"(,"replace":true)"; }
  if (event.last) { line += R"(,"last":true)"; }
  if (!event.headers.empty()) {
    line += line.size() == 1 ? "\"headers\":{" : ",\"headers\":{";
    for (std::size_t i = 0; i < event.headers.size(); ++i) {
      const auto& [name, value] = event.headers[i];
      line.append(i == 0 ? "" : ",").append(json_quoted(name)).append(":").append(json_quoted(value));
    }
    line += "}";
  }
  add_data(line, event.data, content_type);
  return line + "}\n";
}

Result<std::string> schedule_query(const OutgoingEvent& event) {
  if (auto valid = check_schedule(event); !valid) { return std::unexpected(std::move(valid.error())); }
  std::string query;
  add_parameter(query, "delay", span_text(event.delay));
  add_parameter(query, "deliver_at", event.deliver_at);
  add_parameter(query, "ttl", span_text(event.ttl));
  add_parameter(query, "replace", event.replace ? "1" : "");
  add_parameter(query, "last", event.last ? "1" : "");
  query.erase(0, 1);
  return query;
}

Result<Published> decode_published(std::string_view body) {
  const auto object = json_object(body);
  auto published = object ? published_from(*object) : std::nullopt;
  if (!published) {
    return failure(errc::bad_answer, "the answer to a publish has no offset: " + std::string(body.substr(0, 200)));
  }
  return *published;
}

Result<BatchPublished> decode_batch(std::string_view body, std::string_view topic, std::size_t expected) {
  auto batch = decode_batch(body, topic);
  if (batch && batch->results.size() == expected) { return batch; }
  return failure(errc::outcome_unknown, "the answer to a batch does not list " + std::to_string(expected) + " results");
}

Result<BatchPublished> decode_batch(std::string_view body, std::string_view topic) {
  const auto object = json_object_without(body, "next");
  if (!object || json_at(*object, "results") == nullptr) { return not_a("the results of a batch", body); }
  BatchPublished batch{.results = {}, .stored = 0, .duplicates = 0, .cursor = text_or(*object, "cursor")};
  for (auto& published : list_from(*object, "results", published_from)) {
    if (!published) { return failure(errc::bad_answer, "a result of a batch has no offset"); }
    if (published->topic.empty()) { published->topic = topic; }
    batch.add(*std::move(published));
  }
  return batch;
}

Headers trace_of(const ReceivedEvent& event) {
  const auto headers = json_object(json_member(event.json, "headers").value_or("{}"));
  Headers trace;
  for (const char* const name : {"traceparent", "tracestate"}) {
    auto value = headers ? json_text(*headers, name) : std::nullopt;
    if (!value || value->empty()) { break; }
    trace.emplace_back(name, *std::move(value));
  }
  return trace;
}

OutgoingEvent copy_of(const ReceivedEvent& event) {
  const auto members = json_object_without(event.json, "data").value_or(boost::json::object());
  OutgoingEvent copy{.data = event.data,
                     .id = event.id.value_or(""),
                     .source = text_or(members, "source"),
                     .key = event.key,
                     .content_type = event.tombstone ? "" : text_or(members, "content_type"),
                     .tombstone = event.tombstone,
                     .created = event.created,
                     .key_bytes = event.key_bytes,
                     .raw_headers = event.raw_headers,
                     .last = event.last,
                     .ttl = event.ttl};
  if (!copy.raw_headers.empty()) { return copy; }
  const boost::json::object headers = object_from(members, "headers");
  for (const auto& header : headers) {
    const std::string name(header.key());
    copy.headers.emplace_back(name, text_or(headers, name));
  }
  return copy;
}

Problem decode_problem(unsigned status, std::string_view retry_after, std::string_view body) {
  Problem problem;
  problem.status = status;
  if (const auto object = json_object(body)) {
    problem.type = json_text(*object, "type").value_or("");
    problem.title = json_text(*object, "title").value_or("");
    problem.detail = json_text(*object, "detail").value_or("");
    problem.reason = json_text(*object, "reason").value_or("");
    problem.unknown_name = json_text(*object, "name").value_or("");
    problem.offset = json_u64(*object, "offset");
    problem.line = json_u64(*object, "line");
    problem.burst = json_u64(*object, "burst");
    problem.cause = text_or(*object, "cause");
    if (const auto ms = json_u64(*object, "retry_after_ms")) { problem.retry_after = std::chrono::milliseconds(*ms); }
    if (status == 0) { problem.status = static_cast<unsigned>(json_u64(*object, "status").value_or(0)); }
  }
  unsigned seconds = 0;
  const auto [end, error] = std::from_chars(retry_after.data(), retry_after.data() + retry_after.size(), seconds);
  // The body's milliseconds are finer than the header's seconds.
  if (!problem.retry_after && !retry_after.empty() && error == std::errc{}) {
    problem.retry_after = std::chrono::seconds(seconds);
  }
  return problem;
}

}  // namespace weir::client
