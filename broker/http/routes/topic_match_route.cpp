// Removes the topics that match a pattern, in bounded steps (docs/api/topics.md).
#include <utility>
#include <variant>
#include <vector>

#include "broker/core/names/topic.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/http/routes/topic_dry_run.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker::http {

namespace {

/// So many removals share a few log entries, and delay other writes by milliseconds.
constexpr std::size_t kStepRemovalsMax = 1000;

constexpr auto kMatch = in::text("match", "jobs/**", "The pattern of the topics to remove.").required();
constexpr auto kMatchAfter = in::page_start("after", "jobs/17");

struct RemovalStep {
  Pattern pattern;
  std::string after;
  ChangeOptions options;
};

struct MatchingTopics {
  std::vector<std::string> names;
  std::string next;  ///< empty = no name follows
};

struct RemovalTally {
  std::uint64_t removed = 0;
  std::optional<Failure> failure;

  void add(const Written& written) {
    if (!written) {
      failure = written.error();
    } else if (const auto* const refused = std::get_if<wire::Refused>(&*written)) {
      // It may have expired since it was listed.
      if (refused->kind != wire::RefusalKind::no_topic) { failure = failure_of(*refused, Retry::safe); }
    } else {
      ++removed;
    }
  }
};

std::expected<RemovalStep, Failure> parse_removal(const Request& request, const NetThread& thread) {
  auto pattern = Pattern::parse(request.inputs[kMatch]);
  if (!pattern) { return refuse("match: " + pattern.error()); }
  const ChangeOptions options = change_options(request, thread);
  if (options.is_dry_run && request.inputs[kMatchAfter]) {
    return refuse("a dry run covers all topics, and takes no `after`");
  }
  return RemovalStep{.pattern = *std::move(pattern),
                     .after = std::string(request.inputs[kMatchAfter].value_or("")),
                     .options = options};
}

/// Reads a page in each turn of the core. It stops only at a match, as the caller may have no right to see other names.
boost::asio::awaitable<MatchingTopics> find_matching(std::shared_ptr<NetThread> thread, RemovalStep step) {
  MatchingTopics found{.names = {}, .next = step.after};
  do {
    TopicQuery query{.prefix = std::string(step.pattern.prefix()), .after = found.next};
    TopicPage page = co_await thread->gateway().call(&Node::topics, std::move(query));
    for (TopicInfo& topic : page.topics) {
      if (!step.pattern.matches(topic.name)) { continue; }
      if (found.names.size() == kStepRemovalsMax) {
        found.next = found.names.back();
        co_return found;
      }
      found.names.push_back(std::move(topic.name));
    }
    found.next = std::move(page.next_after);
  } while (!found.next.empty());
  co_return found;
}

/// Writes all removals at once. Requires a name.
boost::asio::awaitable<RemovalTally> remove_together(ClientSession& session, const std::vector<std::string>& names,
                                                     std::uint32_t timeout_ms) {
  return call_and_wait<RemovalTally>([&session, &names, timeout_ms](auto done) {
    struct InFlight {
      std::size_t count;
      RemovalTally tally;
      decltype(done) finish;
    };
    const auto shared = std::make_shared<InFlight>(InFlight{names.size(), RemovalTally(), std::move(done)});
    const WriteOptions options{.timeout_ms = timeout_ms};
    for (const std::string& name : names) {
      WriteRequest removal(wire::TopicChange{.topic = name, .action = wire::TopicAction::remove, .settings = {}});
      session.write(std::move(removal), options, [shared](const Written& written) {
        shared->tally.add(written);
        if (--shared->count == 0) { shared->finish(std::move(shared->tally)); }
      });
    }
  });
}

Answer topics_remove_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const auto step = parse_removal(*request, *thread);
  if (!step) { co_return to_response(step.error()); }
  const auto allowed = authorize(request->caller, wire::Verb::topic, step->pattern.text());
  if (!allowed) { co_return to_response(allowed.error()); }
  const std::uint32_t timeout_ms = step->options.timeout_ms;
  if (step->options.is_dry_run) { co_return co_await dry_run_removal(thread, step->pattern, timeout_ms); }
  const auto passed = co_await pass_barrier(thread, timeout_ms);
  if (!passed) { co_return to_response(passed.error()); }
  const MatchingTopics found = co_await find_matching(thread, *step);
  RemovalTally tally;
  if (!found.names.empty()) { tally = co_await remove_together(*connection->session(), found.names, timeout_ms); }
  const std::string outcome = "removed " + std::to_string(tally.removed) + " topics" +
                              (found.names.empty() ? "" : " from " + found.names.front() + " to " + found.names.back());
  if (tally.failure) {
    Response failed = to_response(std::move(*tally.failure).with("removed", tally.removed));
    failed.outcome = outcome + ", and has failed for others";
    co_return failed;
  }
  // The next request to this node then sees the removals, which are committed even if the barrier times out.
  static_cast<void>(co_await pass_barrier(thread, timeout_ms));
  const auto status = co_await thread->status();
  Response response = json_response({});
  response.outcome = outcome;
  JsonObject object(response.body);
  object.number("removed", tally.removed);
  if (!found.next.empty()) { object.text("next", found.next); }
  object.end();
  response.body += '\n';
  add_write_headers(response, *status);
  co_return response;
}

}  // namespace

constexpr Operation kTopicsRemoveOperation{
    .handle = topics_remove_route,
    .inputs = {kMatch, kMatchAfter, in::kTimeout,
               in::kDryRun.about("Change nothing, and respond with a DryRun: what would be deleted.")},
    .description = R"json({
  "summary": "Remove up to 1,000 topics that match a pattern",
  "description": "Repeat it with `after` while the response has `next`. The pattern's defaults stay.",
  "headers": ["Weir-Durability"],
  "responses": {"200": {"description": "One step is done.", "content": {"application/json": {"schema": {"anyOf": [{"type": "object", "required": ["removed"], "properties": {"removed": {"type": "integer"}, "next": {"type": "string"}}}, {"$ref": "#/components/schemas/DryRun"}]}}}}},
  "problems": [504, 507]
})json",
};

}  // namespace weir::broker::http
