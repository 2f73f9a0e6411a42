#include "broker/http/api/each_response.hpp"

#include <cstdint>
#include <string>

#include "broker/http/api/answers.hpp"
#include "broker/http/api/publish_events.hpp"
#include "broker/http/text/json_text.hpp"

namespace weir::broker::http {

namespace {

void append_problem(std::string& json, const Failure& failure) {
  JsonObject(json).raw("problem", to_json(failure)).end();
}

/// `topic`: empty if each result names its own. `append(json, number)` writes the member for one event.
template <class Append>
Response outcomes_response(std::string_view topic, const EventOutcomes& outcomes, std::string_view epoch,
                           Append append) {
  Response response{.status = 200, .content_type = "application/json"};
  JsonObject object(response.body);
  if (!topic.empty()) { object.text("topic", topic); }
  JsonArray elements = object.array("results");
  Tally tally;
  for (std::size_t number = 0; number < outcomes.size(); ++number) {
    append(elements.next(), number);
    if (const EventOutcome& outcome = outcomes[number]) { tally.add(*outcome); }
  }
  elements.end();
  tally.append_counts(object);
  const std::uint64_t accepted = tally.stored + tally.duplicates + tally.scheduled;
  object.number("refused", outcomes.size() - accepted);
  object.text_or_null("cursor", accepted > 0 ? tally.cursor(epoch) : std::string{}).end();
  response.body += '\n';
  return response;
}

}  // namespace

Response each_response(const BatchRequest& batch, const EventOutcomes& outcomes, std::string_view epoch) {
  return outcomes_response({}, outcomes, epoch, [&](std::string& json, std::size_t number) {
    if (const EventOutcome& outcome = outcomes[number]) {
      append_result_json(json, *outcome, batch.topics[number], batch.ids[number], epoch);
    } else {
      append_problem(json, outcome.error());
    }
  });
}

Response each_response(const PublishRequest& publish, const EventOutcomes& outcomes, std::string_view epoch) {
  return outcomes_response(publish.topic, outcomes, epoch, [&](std::string& json, std::size_t number) {
    if (const EventOutcome& outcome = outcomes[number]) {
      append_line_result(json, *outcome, publish.ids[number]);
    } else {
      append_problem(json, in_line(publish.lines[number], outcome.error()));
    }
  });
}

}  // namespace weir::broker::http
