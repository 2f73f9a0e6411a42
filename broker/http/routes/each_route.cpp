#include "broker/http/routes/each_route.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/http/api/answers.hpp"
#include "broker/http/api/each_response.hpp"
#include "broker/http/connection/connection.hpp"
#include "broker/service/session/offload.hpp"
#include "broker/service/session/publish_each.hpp"

namespace weir::broker::http {

namespace {

std::string_view topic_of_event(const PublishRequest& publish, std::size_t /*number*/) {
  return publish.topic;
}

std::string_view topic_of_event(const BatchRequest& batch, std::size_t number) {
  return batch.topics[number];
}

/// Many senders look only at the status, so only the operator can learn that events are missing. The log has no detail,
/// which may quote a payload.
template <class Parsed>
void report_refused_events(Connection& connection, const Parsed& parsed, const EventOutcomes& outcomes) {
  const auto is_refused = [](const EventOutcome& outcome) { return !outcome; };
  const auto first = std::ranges::find_if(outcomes, is_refused);
  if (first == outcomes.end()) { return; }
  const auto count = static_cast<std::uint64_t>(std::count_if(first, outcomes.end(), is_refused));
  connection.http().metrics().events_refused.fetch_add(count, std::memory_order_relaxed);
  const Log* const log = connection.thread().log();
  const auto left_out = log == nullptr ? std::nullopt : connection.thread().server().refused_event_lines.admit();
  if (!left_out) { return; }
  const Caller& caller = connection.visitor().caller();
  log->warn("refused some events of a request with atomic=false",
            {{"refused", count},
             {"events", outcomes.size()},
             {"topic", topic_of_event(parsed, static_cast<std::size_t>(first - outcomes.begin()))},
             {"problem", problem_of(first->error()).type},
             {"by", caller ? caller->name : "anybody"},
             {"from", address_text(connection.session()->address())},
             {"lines_left_out", *left_out}});
}

template <class Parsed>
Answer publish_and_respond(std::shared_ptr<Connection> connection, Parsed parsed, raft::Bytes valid,
                           TopicRefusal topic_refusal) {
  const auto& thread = connection->thread_ptr();
  const auto began = Clock::now();
  const auto has_limit = [](const InvalidEvent& event) { return event.failure.limit.has_value(); };
  if (const auto first = std::ranges::find_if(parsed.invalid, has_limit); first != parsed.invalid.end()) {
    connection->session()->report(first->failure);
  }
  EachPublish publish{.valid = std::move(valid),
                      .invalid = std::move(parsed.invalid),
                      .topic_refusal = topic_refusal,
                      .timeout_ms = parsed.timeout_ms};
  const auto outcomes = co_await publish_each(connection->session(), std::move(publish));
  if (!outcomes) { co_return to_response(outcomes.error()); }
  report_refused_events(*connection, parsed, *outcomes);
  thread->metrics().publish_took(std::chrono::duration_cast<std::chrono::microseconds>(Clock::now() - began));
  const auto status = co_await thread->status();
  auto write = [&] { return each_response(parsed, *outcomes, status->epoch); };
  Response response;
  if (outcomes->size() < kLongAnswerEvents) {
    response = write();
  } else {
    response = co_await offload<Response>(*thread, std::move(write));
  }
  add_write_headers(response, *status);
  co_return response;
}

}  // namespace

Answer serve_each(std::shared_ptr<Connection> connection, BatchRequest batch) {
  raft::Bytes valid = std::move(batch.bytes);
  return publish_and_respond(std::move(connection), std::move(batch), std::move(valid), TopicRefusal::fails_events);
}

/// Shippers look only at the status. If the one topic of the URL takes no events, they must not be told 200.
Answer serve_each(std::shared_ptr<Connection> connection, PublishRequest publish) {
  raft::Bytes valid = publish.events ? publish.events->bytes() : raft::Bytes{};
  publish.events.reset();
  return publish_and_respond(std::move(connection), std::move(publish), std::move(valid), TopicRefusal::fails_request);
}

}  // namespace weir::broker::http
