#include "broker/http/routes/known_ids.hpp"

#include <string>
#include <utility>

#include "broker/core/features/standby/id_survey.hpp"
#include "broker/core/names/internal_topics.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/session/barrier.hpp"
#include "values/mirror_headers.hpp"
#include "values/partition_name.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {
namespace {

using KnownIdText = std::expected<std::string, Failure>;

Decision may_survey(const Caller& caller, const wire::PublishView& events) {
  for (const std::string_view topic : events.topics()) {
    if (has_envelopes(topic)) { return refuse("if_known takes no delayed events"); }
    if (auto allowed = authorize(caller, wire::Verb::publish, values::whole_topic(topic)); !allowed) { return allowed; }
  }
  return {};
}

std::string known_id_json(std::uint32_t index, std::string_view state, Position position = {},
                          const std::vector<wire::Header>& headers = {}) {
  std::string json;
  JsonObject object(json);
  object.number("index", index).text("event", state);
  if (position != Position{}) { object.number("position", position.value); }
  for (const std::string_view name : {values::kMirrorCreatedHeader, values::kMirrorRouteHeader}) {
    const auto header = std::ranges::find(headers, name, &wire::Header::name);
    const bool fits = header != headers.end() && header->value.size() <= values::kMirrorHeaderBytesMax;
    if (fits && values::is_utf8(header->value)) { object.text(name, header->value); }
  }
  object.end();
  return json;
}

/// Empty if no event has the id. A claim or a delayed event is left to the write.
boost::asio::awaitable<KnownIdText> describe_known_id(std::shared_ptr<NetThread> thread, wire::IdClaim id,
                                                      IdSurvey::Candidate candidate) {
  const auto found = co_await thread->gateway().call(&Node::find_id, id);
  if (!found) { co_return std::unexpected(failure_of(found.error())); }
  if (!*found || (*found)->state != wire::ClaimState::published_before) {
    co_return candidate.is_repeated ? known_id_json(candidate.ordinal, "repeated") : std::string();
  }
  const wire::EventResult original = (*found)->original;
  const Selector partition{{Pattern::partition(id.topic, original.partition)}};
  const ReadState before{.after = original.position.prev(), .known_losses = wire::kAllLosses};
  const ReadLimits one{.events_max = 1};
  const auto read = co_await thread->gateway().call(&Node::read, partition, before, one);
  if (!read) { co_return std::unexpected(failure_of(read.error())); }
  if (!read->events.empty() && read->events.front().position == original.position) {
    co_return known_id_json(candidate.ordinal, "stored", original.position, read->events.front().view().headers);
  }
  const bool is_outlived = co_await thread->gateway().call(&IdSurvey::is_outlived, id.topic, original);
  co_return known_id_json(candidate.ordinal, is_outlived ? "outlived" : "gone", original.position);
}

}  // namespace

boost::asio::awaitable<std::optional<Response>> report_known_ids(std::shared_ptr<Connection> connection,
                                                                 raft::Bytes batch, std::uint32_t timeout_ms) {
  const auto& thread = connection->thread_ptr();
  const auto events = wire::PublishView::verify(std::move(batch));
  if (!events) { co_return std::nullopt; }  // the write refuses it
  const Decision allowed = may_survey(connection->session()->caller(), *events);
  if (!allowed) { co_return to_response(allowed.error()); }
  const auto passed = co_await pass_barrier(thread, timeout_ms);
  if (!passed) { co_return to_response(passed.error()); }
  const auto candidates = co_await thread->gateway().call(&IdSurvey::candidates, *events);
  std::string list;
  for (const IdSurvey::Candidate candidate : candidates) {
    const wire::IdClaim id{.topic = std::string(values::whole_topic(events->topic(candidate.ordinal))),
                           .source = std::string(events->source(candidate.ordinal)),
                           .id = std::string(events->id(candidate.ordinal))};
    const KnownIdText known = co_await describe_known_id(thread, id, candidate);
    if (!known) { co_return to_response(known.error()); }
    if (!known->empty()) { list.append(list.empty() ? "" : ",").append(*known); }
  }
  if (list.empty()) { co_return std::nullopt; }
  if (!connection->queued().admits(list.size())) {
    co_return to_response(overloaded("too many responses wait for clients that do not read them"));
  }
  co_return json_response(R"({"results":[],"stored":0,"duplicates":0,"known":[)" + list + "]}\n");
}

}  // namespace weir::broker::http
