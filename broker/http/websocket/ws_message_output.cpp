// The messages of weir.json.v1 that the broker sends.
#include <string>
#include <utility>

#include "broker/http/api/answers.hpp"
#include "broker/http/api/group_answers.hpp"
#include "broker/http/api/record_fields.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/http/websocket/ws_message.hpp"
#include "broker/runtime/time_text.hpp"
#include "broker/service/read/cursor.hpp"

namespace weir::broker::http {

namespace {

/// Enough for the acknowledgement of a publish, so that its text is allocated once.
constexpr std::size_t kAckBytes = 160;

void append_number(JsonObject& object, std::string_view name, std::optional<std::uint64_t> value) {
  if (value) { object.number(name, *value); }
}

std::string other_answer(std::optional<std::uint64_t> rid) {
  return error_frame(rid, std::nullopt, Failure{.detail = "the node returned an unexpected answer"});
}

}  // namespace

std::string subscribed_frame(std::uint64_t sid, std::string_view cursor, std::string_view node) {
  std::string text;
  JsonObject(text).text("op", "subscribed").number("sid", sid).text_or_null("cursor", cursor).text("node", node).end();
  return text;
}

void append_event_frame(std::string& out, std::uint64_t sid, const ReadEvent& event, const EventShape& shape) {
  JsonObject object(out);
  object.raw("op", R"("event")").number("sid", sid);
  append_event_members(object, out, event, shape);
  object.end();
}

void append_event_frame(std::string& out, std::uint64_t sid, std::string_view event) {
  JsonObject(out).raw("op", R"("event")").number("sid", sid);
  out += ',';
  out += event.substr(1);  // its members and the closing brace
}

std::string control_frame(std::string_view op, std::optional<std::uint64_t> sid, std::string_view members) {
  std::string text;
  JsonObject object(text);
  object.text("op", op);
  append_number(object, "sid", sid);
  if (!members.empty()) {
    text += ',';
    text += members;
  }
  object.end();
  return text;
}

std::string ack_frame(const WsReceipt& operation, const wire::Outcome& outcome, std::string_view epoch) {
  if (const auto* refused = std::get_if<wire::Refused>(&outcome)) {
    return error_frame(operation.rid, std::nullopt, failure_of(*refused, operation.retry));
  }
  const auto* published = std::get_if<wire::Published>(&outcome);
  if (published == nullptr || published->results.size() != 1) { return other_answer(operation.rid); }
  const wire::EventResult& result = published->results.front();
  std::string text;
  text.reserve(kAckBytes);
  JsonObject object(text);
  object.raw("op", R"("ack")");
  append_number(object, "rid", operation.rid);
  if (result.is_scheduled()) {
    append_scheduled(object, result);
  } else {
    append_partition(object, shown_partition(result.partition, result));
    object.number("offset", result.offset.value).number("position", result.position.value);
    object.text("cursor", format_cursor(epoch, result.position));
  }
  object.raw("duplicate", result.is_duplicate() ? "true" : "false").end();
  return text;
}

std::string ack_frame(const WsCommit& operation, const wire::Outcome& outcome, std::string_view epoch) {
  if (const auto* refused = std::get_if<wire::Refused>(&outcome)) {
    return error_frame(operation.rid, std::nullopt, failure_of(*refused, Retry::safe));
  }
  const auto* changed = std::get_if<wire::GroupChanged>(&outcome);
  if (changed == nullptr) { return other_answer(operation.rid); }
  std::string text;
  JsonObject object(text);
  object.raw("op", R"("ack")");
  append_number(object, "rid", operation.rid);
  if (changed->what == wire::GroupWhat::committed) {
    object.text("committed", format_cursor(epoch, operation.change.to));
  }
  if (changed->what == wire::GroupWhat::renewed) { object.text("expires", format_time(changed->expires_ms)); }
  object.text("cursor", format_cursor(epoch, changed->committed)).end();
  return text;
}

std::string ack_frame(const WsBatch& operation, const wire::Outcome& outcome, std::string_view epoch) {
  if (const auto* refused = std::get_if<wire::Refused>(&outcome)) {
    return error_frame(operation.rid, std::nullopt, batch_failure(operation.batch, *refused));
  }
  std::string members;
  if (operation.batch.lone_commit) {
    members = lone_commit_members(operation.batch);
  } else if (const auto* published = std::get_if<wire::Published>(&outcome);
             published != nullptr && published->results.size() == operation.batch.ids.size()) {
    members = batch_members(operation.batch, *published, epoch);
  } else {
    return other_answer(operation.rid);
  }
  std::string text;
  JsonObject object(text);
  object.raw("op", R"("ack")");
  append_number(object, "rid", operation.rid);
  text += ',' + members;
  object.end();
  return text;
}

std::string ack_frame(std::optional<std::uint64_t> rid) {
  std::string text;
  JsonObject object(text);
  object.raw("op", R"("ack")");
  append_number(object, "rid", rid);
  object.end();
  return text;
}

std::string error_frame(std::optional<std::uint64_t> rid, std::optional<std::uint64_t> sid, const Failure& failure) {
  std::string text;
  JsonObject object(text);
  object.text("op", "error");
  append_number(object, "rid", rid);
  append_number(object, "sid", sid);
  object.raw("problem", to_json(failure)).end();
  return text;
}

}  // namespace weir::broker::http
