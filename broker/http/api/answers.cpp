#include "broker/http/api/answers.hpp"

#include "broker/http/api/publish_events.hpp"
#include "broker/http/api/record_fields.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/runtime/time_text.hpp"
#include "broker/service/read/cursor.hpp"

namespace weir::broker::http {

namespace {

/// The longest JSON of one stored event without its topic and id, so that its text is allocated once.
constexpr std::size_t kResultBytes = 192;

void append_place(JsonObject& object, std::string& out, const wire::EventResult& result, std::string_view id,
                  std::string_view epoch) {
  if (result.is_scheduled()) {
    append_scheduled(object, result);
    object.text_or_null("id", id);
    return;
  }
  append_partition(object, shown_partition(result.partition, result));
  object.number("offset", result.offset.value).number("position", result.position.value);
  object.raw("cursor", "\"");
  append_cursor(out, epoch, result.position);
  out += '"';
  object.text_or_null("id", id).raw("time", "\"");
  append_time(out, result.time_ms);
  out += '"';
}

Response internal_error(std::string detail) {
  return to_response(Failure{.detail = std::move(detail), .retry = Retry::unsafe});
}

Response single_response(const PublishRequest& publish, const wire::EventResult& result, std::string_view epoch) {
  Tally tally;
  tally.add(result);
  Response response{.status = tally.status(), .content_type = "application/json"};
  if (!result.is_scheduled()) { response.add_header("Weir-Offset", std::to_string(result.offset.value)); }
  if (!result.is_scheduled() && shown_partition(result.partition, result)) {
    response.add_header("Weir-Partition", std::to_string(result.partition));
  }
  if (result.is_duplicate()) { response.add_header("Weir-Duplicate", "true"); }
  response.body = result_json(result, publish.topic, publish.ids.front(), epoch);
  response.body += '\n';
  return response;
}

Response batch_response(const PublishRequest& publish, const wire::Published& published, std::string_view epoch) {
  Response response{.content_type = "application/json"};
  std::string& body = response.body;
  Tally tally;
  JsonObject object(body);
  JsonArray elements = object.text("topic", publish.topic).array("results");
  for (std::size_t i = 0; i < published.results.size(); ++i) {
    const wire::EventResult& result = published.results[i];
    tally.add(result);
    append_line_result(elements.next(), result, publish.ids[i]);
  }
  elements.end();
  tally.append_counts(object);
  object.text_or_null("cursor", tally.cursor(epoch)).end();
  body += '\n';
  response.status = tally.status();
  return response;
}

/// Adds the line number to a refusal that names an event of a batch.
Failure with_line(Failure failure, const PublishRequest& publish, const wire::Refused& refused) {
  if (publish.shape != Shape::batch || refused.event >= publish.lines.size()) { return failure; }
  if (!names_event(refused)) { return failure; }
  return in_line(publish.lines[refused.event], std::move(failure));
}

/// A release that finds nothing succeeds like the first: its answer may have been lost.
bool is_free(const wire::Claimed& claimed) {
  return claimed.state == wire::ClaimState::released || claimed.state == wire::ClaimState::unclaimed;
}

/// Why a release did nothing; nullopt if nobody holds the id now.
std::optional<Failure> unreleased(const wire::Claimed& claimed) {
  if (claimed.state == wire::ClaimState::published_before) {
    return Failure{.kind = FailureKind::conflict,
                   .detail = "the id belongs to the event at offset " + std::to_string(claimed.original.offset.value) +
                             ", so there is nothing to release or cancel"};
  }
  if (claimed.state == wire::ClaimState::replaced) {
    return Failure{.kind = FailureKind::conflict,
                   .detail = "the id belongs to a delayed event, which has no owner; cancel it without one"};
  }
  if (claimed.state != wire::ClaimState::claimed_before) { return std::nullopt; }
  // What a topic remembers forever has an owner whom nobody can name.
  const std::string how = claimed.owner.empty() ? ", and this claim cannot be released"
                                                : " by '" + claimed.owner + "', and only its owner can release it";
  return Failure{.kind = FailureKind::id_claimed, .detail = "the id is claimed" + how};
}

}  // namespace

void append_scheduled(JsonObject& object, const wire::EventResult& result) {
  object.text("state", "scheduled").text("deliver_at", format_time(result.time_ms));
}

void Tally::add(const wire::EventResult& result) {
  if (result.is_duplicate()) {
    ++duplicates;
  } else {
    ++(result.is_scheduled() ? scheduled : stored);
  }
  last = std::max(last, result.position);
  has_delayed = has_delayed || result.is_scheduled();
}

void Tally::append_counts(JsonObject& object) const {
  object.number("stored", stored).number("duplicates", duplicates);
  if (scheduled > 0) { object.number("scheduled", scheduled); }
}

std::string Tally::cursor(std::string_view epoch) const {
  return has_delayed && last == Position{} ? std::string() : format_cursor(epoch, last);
}

unsigned Tally::status() const {
  if (stored > 0) { return 201; }
  return scheduled > 0 ? 202 : 200;
}

std::string result_json(const wire::EventResult& result, std::string_view topic, std::string_view id,
                        std::string_view epoch) {
  std::string json;
  json.reserve(kResultBytes + topic.size() + id.size());
  append_result_json(json, result, topic, id, epoch);
  return json;
}

void append_result_json(std::string& json, const wire::EventResult& result, std::string_view topic, std::string_view id,
                        std::string_view epoch) {
  JsonObject object(json);
  object.text("topic", topic);
  append_place(object, json, result, id, epoch);
  object.raw("duplicate", result.is_duplicate() ? "true" : "false").end();
}

void append_line_result(std::string& json, const wire::EventResult& result, std::string_view id) {
  JsonObject object(json);
  if (result.is_scheduled()) {
    append_scheduled(object, result);
  } else {
    append_partition(object, shown_partition(result.partition, result));
    object.number("offset", result.offset.value).number("position", result.position.value);
  }
  object.text_or_null("id", id);
  object.raw("duplicate", result.is_duplicate() ? "true" : "false").end();
}

Response publish_response(const PublishRequest& publish, const wire::Outcome& outcome, std::string_view epoch) {
  if (const auto* refused = std::get_if<wire::Refused>(&outcome)) {
    const Retry retry = publish.every_event_has_id() ? Retry::safe : Retry::unsafe;
    return to_response(with_line(failure_of(*refused, retry).about(publish.topic), publish, *refused));
  }
  const auto* published = std::get_if<wire::Published>(&outcome);
  if (published == nullptr || published->results.size() != publish.ids.size()) {
    return internal_error("the node returned results for a different number of events than were sent");
  }
  return publish.shape == Shape::batch ? batch_response(publish, *published, epoch)
                                       : single_response(publish, published->results.front(), epoch);
}

std::string claim_json(const wire::IdClaim& claim, const wire::Claimed& claimed, std::string_view epoch) {
  std::string json;
  JsonObject object(json);
  object.text("topic", claim.topic);
  if (!claim.source.empty()) { object.text("source", claim.source); }
  if (claimed.state == wire::ClaimState::published_before) {
    object.raw("state", R"("published")");
    append_place(object, json, claimed.original, claim.id, epoch);
  } else if (claimed.original.is_scheduled()) {
    const char* const ended = claimed.state == wire::ClaimState::cancelled ? "cancelled" : "replaced";
    object.text("state", claimed.state == wire::ClaimState::scheduled ? "scheduled" : ended).text("id", claim.id);
    object.text("deliver_at", format_time(claimed.original.time_ms));
  } else {
    object.text("state", is_free(claimed) ? "released" : "claimed").text("id", claim.id);
    object.text("time", format_time(claimed.original.time_ms));
    if (!claimed.owner.empty()) { object.text("owner", claimed.owner); }
    if (claimed.expires_ms != 0) { object.text("expires", format_time(claimed.expires_ms)); }
  }
  object.end();
  return json;
}

Response claim_response(const wire::IdClaim& claim, const wire::Outcome& outcome, std::string_view epoch) {
  if (const auto* refused = std::get_if<wire::Refused>(&outcome)) {
    return to_response(failure_of(*refused, Retry::safe).about(claim.topic));
  }
  const auto* claimed = std::get_if<wire::Claimed>(&outcome);
  if (claimed == nullptr) { return internal_error("the node returned an unexpected answer to a claim"); }
  if (claim.action == wire::ClaimAction::release) {
    if (auto failure = unreleased(*claimed)) { return to_response(*failure); }
  }
  const bool now = claimed->state == wire::ClaimState::claimed_now;
  Response response{.status = now ? 201U : 200U, .content_type = "application/json"};
  response.body = claim_json(claim, *claimed, epoch) + '\n';
  return response;
}

}  // namespace weir::broker::http
