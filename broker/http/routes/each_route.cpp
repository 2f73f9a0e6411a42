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
