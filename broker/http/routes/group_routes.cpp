// Consumer groups: lists, shows, creates, changes and removes them, and commits, renews and gives back leases
// (docs/design/groups.md).
#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/core/features/admin/admin.hpp"
#include "broker/core/features/groups/consumer_groups.hpp"
#include "broker/core/features/kafka/kafka.hpp"
#include "broker/core/names/topic.hpp"
#include "broker/core/state/query/partitioning.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/api/gap_text.hpp"
#include "broker/http/api/group_answers.hpp"
#include "broker/http/api/group_request.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/api/read_query.hpp"
#include "broker/http/api/record_fields.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/claim_routes.hpp"
#include "broker/http/routes/consistency.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/http/routes/topic_dry_run.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/groups/resolve.hpp"
#include "broker/service/kafka_queries.hpp"
#include "broker/service/session/barrier.hpp"
#include "values/partition_name.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

namespace {

enum class Then : std::uint8_t { answer = 1, barrier = 2 };

Answer respond_to_change(std::shared_ptr<Connection> connection, wire::GroupChange asked, Written written,
                         std::uint32_t timeout_ms, Then then) {
  const auto& thread = connection->thread_ptr();
  if (!written) { co_return to_response(written.error()); }
  const wire::Outcome& outcome = *written;
  if (then == Then::barrier && !std::holds_alternative<wire::Refused>(outcome)) {
    // The next request to this node then sees the change, which is committed even if the barrier times out.
    static_cast<void>(co_await pass_barrier(thread, timeout_ms));
  }
  const auto status = co_await thread->status();
  Response response = group_response(asked, outcome, status->epoch);
  add_write_headers(response, *status);
  co_return response;
}

Answer change(std::shared_ptr<Connection> connection, wire::GroupChange asked, std::uint32_t timeout_ms, Then then) {
  Written written = co_await write_for(*connection, asked, timeout_ms);
  co_return co_await respond_to_change(std::move(connection), std::move(asked), std::move(written), timeout_ms, then);
}

Answer foresee_declaration(std::shared_ptr<NetThread> thread, GroupPlan plan) {
  const auto refused = co_await thread->gateway().call(&ConsumerGroups::foresee, plan.change);
  if (refused) { co_return to_response(failure_of(*refused, Retry::safe)); }
  const CapacityUses uses = co_await thread->gateway().call(&Admin::capacity_for_group, plan.change.group);
  Response response = json_response(plan_json(plan));
  response.is_dry_run = true;
  add_capacity(response, uses);
  co_return response;
}

Answer declare_group(std::shared_ptr<Connection> connection, GroupDeclaration asked) {
  constexpr int kPlansMax = 3;  // a plan is outdated only by another PUT, or by an event that the next plan finds
  for (int plans = 1;; ++plans) {
    const auto plan = co_await plan_declaration(connection->thread_ptr(), asked);
    if (!plan) { co_return to_response(plan.error()); }
    if (asked.is_dry_run) { co_return co_await foresee_declaration(connection->thread_ptr(), *plan); }
    if (plan->passes) { co_return to_response(passes_event(asked.change.group, *plan->passes)); }
    const Written written = co_await write_for(*connection, plan->change, asked.timeout_ms);
    const auto* const refused = written ? std::get_if<wire::Refused>(&*written) : nullptr;
    if (refused == nullptr || refused->kind != wire::RefusalKind::moved_on || plans == kPlansMax) {
      co_return co_await respond_to_change(connection, plan->change, written, asked.timeout_ms, Then::barrier);
    }
  }
}

/// The topic of the event at which a group is to continue.
asio::awaitable<std::expected<std::string, Failure>> topic_of(std::shared_ptr<NetThread> thread, GroupPut put) {
  if (!put.from->topic.empty()) { co_return put.from->topic; }
  std::vector<std::string> patterns = put.change.patterns;
  if (patterns.empty()) {
    const auto known = co_await thread->gateway().call(&ConsumerGroups::group, put.change.group, GroupDetail::settings);
    if (!known) { co_return std::unexpected(no_group(put.change.group)); }
    patterns = known->patterns;
  }
  if (patterns.size() == 1 && check_topic(patterns.front())) { co_return patterns.front(); }
  co_return std::unexpected(
      bad_request("offsets count within one topic, and this group reads several: name the topic of offset " +
                  std::to_string(put.from->offset.value) + " in 'topic'"));
}

/// Why a group cannot continue at this offset; nullopt if it can.
std::optional<Failure> refuse_offset(Offset offset, const std::string& topic, const ReadStart& start) {
  if (!start.topic_exists) {
    return values::is_later_partition(topic) ? no_partition(topic) : not_found("topic '" + topic + "' not found");
  }
  if (offset > start.next_offset) {
    return bad_request(partition_text(topic) + " has no event " + std::to_string(offset.value) +
                       " yet; its next offset is " + std::to_string(start.next_offset.value));
  }
  if (offset >= start.first_offset) { return std::nullopt; }
  const Gap gap{.topic = topic, .from = offset, .to = start.first_offset.prev(), .cause = start.loss.cause};
  return Failure{.kind = FailureKind::gap,
                 .detail = gap_detail(gap) + "; the first one left is " + std::to_string(start.first_offset.value)}
      .with("first", start.first_offset.value);
}

/// Finds the position before the event, as a group's cursor is one for all topics.
asio::awaitable<std::expected<Position, Failure>> position_before(std::shared_ptr<NetThread> thread, std::string topic,
                                                                  std::optional<std::uint16_t> partition,
                                                                  Offset offset) {
  const auto selector = std::make_shared<const Selector>(Selector{{Pattern::partition(topic, partition.value_or(0))}});
  const From from = FromOffset{offset};
  const auto start = co_await thread->gateway().call(&Node::start_read, *selector, from);
  if (!start) { co_return std::unexpected(failure_of(start.error())); }
  if (!partition && start->partitions > 1) {
    co_return std::unexpected(failure_of(needs_partition(topic), Retry::unsafe));
  }
  if (auto refused = refuse_offset(offset, selector->patterns.front().text(), *start)) {
    co_return std::unexpected(*std::move(refused));
  }
  if (offset == start->next_offset) { co_return start->last_position; }
  const ReadLimits one{.events_max = 1};
  const auto batch =
      co_await result_of(thread->gateway(), &Gateway::read, selector, start->state, one, thread->executor());
  if (!batch) { co_return std::unexpected(failure_of(batch.error())); }
  if (batch->events.empty()) { co_return std::unexpected(overloaded("retention is just removing events; try again")); }
  co_return batch->events.front().position.prev();
}

/// Replaces an offset by its position.
asio::awaitable<std::expected<wire::GroupChange, Failure>> change_of(std::shared_ptr<NetThread> thread, GroupPut put,
                                                                     Caller caller, std::uint32_t timeout_ms) {
  if (!put.from) { co_return std::move(put.change); }
  // Whoever asks for an event of a topic by name learns whether it exists.
  if (!put.from->topic.empty()) {
    if (auto decision = authorize(caller, wire::Verb::subscribe, put.from->topic); !decision) {
      co_return std::unexpected(std::move(decision.error()));
    }
  }
  auto passed = co_await pass_barrier(thread, timeout_ms);
  if (!passed) { co_return std::unexpected(std::move(passed.error())); }
  const auto topic = co_await topic_of(thread, put);
  if (!topic) { co_return std::unexpected(topic.error()); }
  const auto position = co_await position_before(thread, *topic, put.from->partition, put.from->offset);
  if (!position) { co_return std::unexpected(position.error()); }
  put.change.start = wire::GroupStart::position;
  put.change.to = *position;
  co_return std::move(put.change);
}

/// Commits, renews or gives back, whatever `asked` says.
Answer change_lease(std::shared_ptr<Connection> connection, SharedRequest request, AskedChange asked) {
  if (!asked) { co_return to_response(asked.error()); }
  co_return co_await change(connection, *std::move(asked), timeout_ms_of(*request, connection->thread()), Then::answer);
}

/// Only Kafka's groups can have a name that check_group() refuses.
Failure missing_group(const std::string& name) {
  auto checked = check_group(name);
  return checked ? no_group(name) : bad_request(std::move(checked.error()));
}

Answer remove_kafka_group(std::shared_ptr<Connection> connection, std::string name, std::uint32_t timeout_ms) {
  const auto& thread = connection->thread_ptr();
  const auto passed = co_await pass_barrier(thread, timeout_ms);
  if (!passed) { co_return to_response(passed.error()); }
  const auto group = co_await thread->gateway().call(&Kafka::group, name, Lags::omitted);
  if (!group) { co_return to_response(missing_group(name)); }
  const wire::KafkaChange asked{.action = wire::KafkaAction::remove_group, .name = name};
  const Written written = co_await write_for(*connection, asked, timeout_ms);
  if (!written) { co_return to_response(written.error()); }
  const auto status = co_await thread->status();
  Response response = kafka_removal_response(*group, *written);
  add_write_headers(response, *status);
  co_return response;
}

Answer groups_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const auto passed = co_await confirm_read(connection, request);
  if (!passed) { co_return to_response(passed.error()); }
  const GroupQuery visible{.includes = [caller = request->caller](std::string_view name) {
    return allows(caller, wire::Verb::group, name);
  }};
  const auto groups = co_await thread->gateway().call(&ConsumerGroups::groups, visible);
  const KafkaGroupQuery visible_of_kafka{.lags = Lags::computed, .includes = visible.includes};
  const auto kafka_groups = co_await query_kafka_groups(&thread->gateway(), visible_of_kafka);
  const auto status = co_await thread->status();
  co_return json_response(groups_json(groups, kafka_groups, status->epoch));
}

Answer group_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string group) {
  const auto& thread = connection->thread_ptr();
  const auto passed = co_await confirm_read(connection, request);
  if (!passed) { co_return to_response(passed.error()); }
  const GroupQuery only{.from = group, .last = group};
  const auto found = co_await thread->gateway().call(&ConsumerGroups::groups, only);
  if (found.empty()) {
    const auto kafka = co_await thread->gateway().call(&Kafka::group, group, Lags::computed);
    co_return kafka ? json_response(kafka_group_json(*kafka) + '\n') : to_response(missing_group(group));
  }
  const auto status = co_await thread->status();
  const auto firsts = co_await read_waiting(thread, found.front());
  co_return json_response(group_json(found.front(), status->epoch, firsts) + '\n');
}

Answer group_put_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string group) {
  const auto& thread = connection->thread_ptr();
  const ChangeOptions options = change_options(*request, *thread);
  const auto status = co_await thread->status();
  auto put = group_put_of(std::move(group), *request, lineage_of(*status), wall_clock_ms());
  if (!put) { co_return to_response(put.error()); }
  if (const auto decision = authorize(request->caller, put->change); !decision) {
    co_return to_response(decision.error());
  }
  auto asked = co_await change_of(thread, *put, request->caller, options.timeout_ms);
  if (!asked) { co_return to_response(asked.error()); }
  const GroupDeclaration declaration{.change = *std::move(asked),
                                     .skips = put->skips,
                                     .is_dry_run = options.is_dry_run,
                                     .timeout_ms = options.timeout_ms};
  co_return co_await declare_group(connection, declaration);
}

Answer group_remove_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string group) {
  const auto& thread = connection->thread_ptr();
  const std::uint32_t timeout_ms = timeout_ms_of(*request, *thread);
  Response response{.status = 404};
  if (check_group(group)) {
    wire::GroupChange asked{.group = group, .action = wire::GroupAction::remove};
    response = co_await change(connection, std::move(asked), timeout_ms, Then::barrier);
  }
  if (response.status == 404) { response = co_await remove_kafka_group(connection, group, timeout_ms); }
  co_return response;
}

Answer group_commit_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string group) {
  const auto& thread = connection->thread_ptr();
  const auto status = co_await thread->status();
  const AskedChange asked = commit_of(std::move(group), request->inputs, lineage_of(*status));
  if (!asked) { co_return to_response(asked.error()); }
  const auto next = next_of({*asked}, request->inputs, thread->limits());
  if (!next) { co_return to_response(next.error()); }
  Response response = co_await change_lease(connection, request, asked);
  if (*next) { response = co_await with_next(connection, std::move(response), **next); }
  co_return response;
}

Answer group_renew_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string group) {
  auto asked = renewal_of(std::move(group), request->inputs);
  return change_lease(std::move(connection), std::move(request), std::move(asked));
}

Answer group_nack_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string group) {
  auto asked = nack_of(std::move(group), request->inputs);
  return change_lease(std::move(connection), std::move(request), std::move(asked));
}

Answer group_waiting_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string group) {
  const auto& thread = connection->thread_ptr();
  const auto status = co_await thread->status();
  const auto asked = resolution_of(std::move(group), request->inputs, lineage_of(*status));
  if (!asked) { co_return to_response(asked.error()); }
  const std::uint32_t timeout_ms = timeout_ms_of(*request, *thread);
  const auto plan = co_await plan_resolution(thread, *asked, timeout_ms);
  if (!plan) { co_return to_response(plan.error()); }
  const Written written = co_await write_for(*connection, plan->change, timeout_ms);
  if (!written) { co_return to_response(written.error()); }
  Response response = group_response(plan->change, *written, status->epoch, plan->gap);
  add_write_headers(response, *status);
  co_return response;
}

}  // namespace

constexpr Operation kGroupsOperation{
    .handle = groups_route,
    .inputs = {in::kConsistency, in::kTimeout},
    .description = R"json({
  "summary": "List consumer groups",
  "responses": {"200": {"description": "The groups that the caller may see.", "content": {"application/json": {"schema": {"type": "object", "required": ["groups"], "properties": {"groups": {"type": "array", "items": {"$ref": "#/components/schemas/Group"}}}}}}}}
})json",
};

constexpr Operation kGroupCommitOperation{
    .handle = group_commit_route,
    .inputs = kCommitInputs,
    .description = R"json({
  "summary": "Mark events as finished",
  "example": {"cursor": "e22qpnbaw.1"},
  "headers": ["Weir-Durability"],
  "responses": {"200": {"description": "Committed.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/GroupChanged"}}}}},
  "problems": [404, 409, 410, 504, 507]
})json",
};

constexpr Operation kGroupRenewOperation{
    .handle = group_renew_route,
    .inputs = kRenewInputs,
    .description = R"json({
  "summary": "Keep a lease alive",
  "example": {"lease": "L1", "for": "1m"},
  "headers": ["Weir-Durability"],
  "responses": {"200": {"description": "Renewed.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/GroupChanged"}}}}},
  "problems": [404, 409, 504, 507]
})json",
};

constexpr Operation kGroupNackOperation{
    .handle = group_nack_route,
    .inputs = kNackInputs,
    .description = R"json({
  "summary": "Give events back that could not be worked on",
  "example": {"lease": "L1", "delay": "5s", "reason": "out of stock"},
  "headers": ["Weir-Durability"],
  "responses": {"200": {"description": "Given back.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/GroupChanged"}}}}},
  "problems": [404, 409, 504, 507]
})json",
};

constexpr Operation kGroupWaitingOperation{
    .handle = group_waiting_route,
    .inputs = kWaitingInputs,
    .description = R"json({
  "summary": "Retry, dead-letter or skip a waiting event",
  "example": {"cursor": "e22qpnbaw.1", "action": "retry"},
  "headers": ["Weir-Durability"],
  "responses": {"200": {"description": "Done. A dead letter follows shortly.", "content": {"application/json": {"schema": {"type": "object", "required": ["group", "action", "event", "cursor", "generation"], "properties": {"group": {"type": "string"}, "action": {"type": "string"}, "event": {"type": "string"}, "gap": {"type": "object"}, "cursor": {"type": "string"}, "generation": {"type": "integer"}}}}}}},
  "problems": [404, 409, 410, 504, 507]
})json",
};

constexpr Operation kGroupOperation{
    .handle = group_route,
    .inputs = {in::kConsistency, in::kTimeout},
    .description = R"json({
  "summary": "Show a consumer group",
  "responses": {"200": {"description": "Where it is, and who works.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Group"}}}}},
  "problems": [404]
})json",
};

constexpr Operation kGroupPutOperation{
    .handle = group_put_route,
    .inputs = kGroupPutInputs,
    .description = R"json({
  "summary": "Create a group, or change its topics, its place, its order or its dead letters",
  "example": {"pattern": "orders/**", "from": "earliest", "max_deliveries": 5, "dead_letter": "dead"},
  "headers": ["Weir-Durability"],
  "responses": {
    "200": {"description": "Changed, or a dry run.", "content": {"application/json": {"schema": {"oneOf": [{"$ref": "#/components/schemas/GroupChanged"}, {"$ref": "#/components/schemas/Foreseen"}]}}}},
    "201": {"description": "Created.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/GroupChanged"}}}}
  },
  "problems": [404, 409, 410, 504, 507]
})json",
};

constexpr Operation kGroupRemoveOperation{
    .handle = group_remove_route,
    .inputs = {in::kTimeout},
    .description = R"json({
  "summary": "Remove a group",
  "headers": ["Weir-Durability"],
  "responses": {"200": {"description": "Removed.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/GroupChanged"}}}}},
  "problems": [404, 409, 504, 507]
})json",
};

}  // namespace weir::broker::http
