#include "broker/http/api/group_answers.hpp"

#include <algorithm>

#include "broker/core/state/tables/groups/groups.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/api/gap_text.hpp"
#include "broker/http/api/group_request.hpp"
#include "broker/http/api/record_fields.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/runtime/time_text.hpp"
#include "broker/service/read/cursor.hpp"
#include "values/partition_name.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {

namespace {

std::string leases_json(const std::vector<GroupLease>& leases, std::string_view epoch) {
  std::string json;
  JsonArray elements(json);
  for (const GroupLease& lease : leases) {
    JsonObject object(elements.next());
    object.text("lease", format_lease(lease.lease)).text("from", format_cursor(epoch, lease.from));
    object.text("to", format_cursor(epoch, lease.to)).text("expires", format_time(lease.expires_ms));
    object.number("deliveries", lease.deliveries).number("events", lease.events).end();
  }
  elements.end();
  return json;
}

std::string waiting_json(const GroupInfo& group, const std::vector<std::optional<ReadEvent>>& firsts,
                         std::string_view epoch) {
  std::string json;
  JsonArray elements(json);
  for (std::size_t i = 0; i < group.oldest_waiting.size(); ++i) {
    const WaitingRange& waiting = group.oldest_waiting[i];
    JsonObject object(elements.next());
    if (const std::optional<ReadEvent> first = i < firsts.size() ? firsts[i] : std::nullopt) {
      const wire::EventView event = first->view();
      append_topic(object, event.topic, *first);
      object.number("offset", first->offset.value).text_or_null("id", event.id);
      const bool is_text = values::is_utf8(event.key);
      object.text_or_null("key", is_text ? event.key : "");
      if (!is_text) { append_bytes(object, "key", event.key); }
      object.text("time", format_time(first->time_ms)).text("first_cursor", format_cursor(epoch, first->position));
    }
    object.text("cursor", format_cursor(epoch, waiting.part.to)).number("events", waiting.events);
    object.number("deliveries", waiting.deliveries).text("reason", waiting.reason);
    object.text_or_null("due", waiting.due_ms ? format_time(*waiting.due_ms) : "");
    object.number_or_null("lane", group.order.lanes == 0 ? std::nullopt : std::optional(waiting.part.lane));
    object.number("blocked", waiting.blocked).end();
  }
  elements.end();
  return json;
}

std::string_view order_text(wire::OrderBy by) {
  if (by == wire::OrderBy::none) { return {}; }
  return by == wire::OrderBy::key ? "key" : "topic";
}

std::string group_settings_json(const GroupInfo& group) {
  std::string json;
  JsonObject object(json);
  object.texts("patterns", group.patterns);
  if (const auto& [max_deliveries, topic] = group.dead_letters; max_deliveries != 0) {
    object.number("max_deliveries", max_deliveries).text("dead_letter", topic);
  }
  if (group.order.lanes != 0) { object.text("order", order_text(group.order.by)).number("lanes", group.order.lanes); }
  object.end();
  return json;
}

std::string passed_json(const PassedEvent& event) {
  std::string json;
  JsonObject object(json);
  append_topic(object, event.topic, event);
  object.number("offset", event.offset.value).end();
  return json;
}

Response other_answer() {
  return to_response(Failure{.detail = "the node returned an unexpected answer"});
}

void append_result(std::string& json, const wire::EventResult& result, std::string_view topic, std::string_view id,
                   std::string_view epoch) {
  if (result.is_scheduled()) { return append_result_json(json, result, topic, id, epoch); }
  JsonObject object(json);
  object.text("topic", topic);
  append_partition(object, shown_partition(result.partition, result));
  // A repeated batch may contain events that retention has removed since; their place is unknown.
  const bool is_known = result.position != Position{};
  object.number_or_null("offset", is_known ? std::optional(result.offset.value) : std::nullopt);
  object.number_or_null("position", is_known ? std::optional(result.position.value) : std::nullopt);
  object.text_or_null("cursor", is_known ? format_cursor(epoch, result.position) : std::string{});
  object.text_or_null("id", id).text_or_null("time", is_known ? format_time(result.time_ms) : std::string{});
  object.raw("duplicate", result.is_duplicate() ? "true" : "false").end();
}

/// `group` is always there, for people. A name that is not UTF-8 is exact only in `group_base64`.
void append_kafka_name(JsonObject& object, const KafkaGroupInfo& group) {
  object.text("group", group.name);
  if (!values::is_utf8(group.name)) { append_bytes(object, "group", group.name); }
  object.text("kind", "kafka").text("cursor", "");
  object.number("generation", static_cast<std::uint64_t>(std::max(group.generation.number, 0)));
}

std::string kafka_members_json(const std::vector<wire::KafkaMember>& members) {
  std::string json;
  JsonArray elements(json);
  for (const wire::KafkaMember& member : members) {
    JsonObject object(elements.next());
    object.text("id", member.id).text_or_null("instance_id", member.instance_id);
    object.text("client_id", member.client_id).text("client_host", member.client_host).end();
  }
  elements.end();
  return json;
}

std::string kafka_offsets_json(std::vector<CommittedOffset> offsets) {
  std::erase_if(offsets, [](const CommittedOffset& each) { return !each.commit.is_in_range(); });
  std::ranges::sort(offsets, {}, [](const CommittedOffset& each) {
    const auto [topic, partition] = values::split_partition(each.commit.partition);
    return std::pair(topic, partition);
  });
  std::string json;
  JsonArray elements(json);
  for (const auto& [commit, lag] : offsets) {
    const auto [topic, partition] = values::split_partition(commit.partition);
    JsonObject object(elements.next());
    object.text("topic", topic).number("partition", partition).number("offset", commit.offset.value);
    object.number("lag", lag).end();
  }
  elements.end();
  return json;
}

std::string kafka_uncommitted_json(std::vector<UncommittedPartition> partitions) {
  std::ranges::sort(partitions, {}, [](const UncommittedPartition& each) {
    const auto [topic, partition] = values::split_partition(each.partition);
    return std::pair(topic, partition);
  });
  std::string json;
  JsonArray elements(json);
  for (const auto& [name, lag] : partitions) {
    const auto [topic, partition] = values::split_partition(name);
    JsonObject object(elements.next());
    object.text("topic", topic).number("partition", partition).number("lag", lag).end();
  }
  elements.end();
  return json;
}

std::string committed_json(const BatchRequest& batch) {
  std::string json;
  if (batch.commits == CommitShape::one) {
    append_json_string(json, batch.committed.front());
    return json;
  }
  JsonArray cursors(json);
  for (const std::string& cursor : batch.committed) { cursors.text(cursor); }
  cursors.end();
  return json;
}

}  // namespace

std::string group_json(const GroupInfo& group, std::string_view epoch,
                       const std::vector<std::optional<ReadEvent>>& firsts) {
  std::string json;
  JsonObject object(json);
  object.text("group", group.name).texts("patterns", group.patterns);
  object.text("cursor", format_cursor(epoch, group.committed)).number("generation", group.generation);
  object.number("lag", group.lag).text_or_null("oldest", group.oldest_ms ? format_time(*group.oldest_ms) : "");
  const std::uint32_t max_deliveries = group.dead_letters.max_deliveries;
  object.number_or_null("max_deliveries", max_deliveries == 0 ? std::nullopt : std::optional(max_deliveries));
  object.text_or_null("dead_letter", group.dead_letters.topic).number("dead", group.dead);
  object.raw("leases", leases_json(group.leases, epoch)).text_or_null("order", order_text(group.order.by));
  object.number_or_null("lanes", group.order.lanes == 0 ? std::nullopt : std::optional(group.order.lanes));
  object.number("unfinished", group.unfinished).number("waiting", group.waiting).number("blocked", group.blocked);
  object.text_or_null("last_commit", group.last_commit_ms == 0 ? "" : format_time(group.last_commit_ms));
  object.raw("oldest_waiting", waiting_json(group, firsts, epoch)).end();
  return json;
}

std::string kafka_group_json(const KafkaGroupInfo& group) {
  std::vector<std::string> topics;
  topics.reserve(group.offsets.size() + group.uncommitted.size());
  for (const CommittedOffset& each : group.offsets) { topics.emplace_back(values::whole_topic(each.commit.partition)); }
  for (const UncommittedPartition& each : group.uncommitted) {
    topics.emplace_back(values::whole_topic(each.partition));
  }
  std::ranges::sort(topics);
  topics.erase(std::ranges::unique(topics).begin(), topics.end());
  std::string json;
  JsonObject object(json);
  append_kafka_name(object, group);
  object.texts("patterns", topics).number("lag", group.lag).raw("leases", "[]");
  object.text("state", to_string(group.phase)).text_or_null("protocol", group.generation.protocol);
  object.number("member_count", group.member_count).raw("members", kafka_members_json(group.generation.members));
  object.raw("offsets", kafka_offsets_json(group.offsets))
      .raw("uncommitted", kafka_uncommitted_json(group.uncommitted));
  object.text_or_null("waiting_since", group.waiting_since_ms == 0 ? "" : format_time(group.waiting_since_ms)).end();
  return json;
}

std::string groups_json(const std::vector<GroupInfo>& groups, const std::vector<KafkaGroupInfo>& kafka_groups,
                        std::string_view epoch) {
  std::string json;
  JsonArray rows = JsonObject(json).array("groups");
  auto own = groups.begin();
  auto kafka = kafka_groups.begin();
  while (own != groups.end() || kafka != kafka_groups.end()) {
    const bool is_own = kafka == kafka_groups.end() || (own != groups.end() && own->name < kafka->name);
    rows.next() += is_own ? group_json(*own++, epoch) : kafka_group_json(*kafka++);
  }
  rows.end();
  return json + "}\n";
}

Response kafka_removal_response(const KafkaGroupInfo& group, const wire::Outcome& outcome) {
  if (const auto* refused = std::get_if<wire::Refused>(&outcome)) {
    return to_response(failure_of(*refused, Retry::unsafe));
  }
  const auto* changed = std::get_if<wire::KafkaChanged>(&outcome);
  if (changed == nullptr) { return other_answer(); }
  if (changed->result != wire::KafkaResult::done) {
    return to_response(Failure{.kind = FailureKind::conflict,
                               .detail = "the Kafka group '" + group.name + "' has members; stop its consumers first"});
  }
  Response response{.content_type = "application/json"};
  JsonObject object(response.body);
  append_kafka_name(object, group);
  object.raw("removed", "true").end();
  response.body += '\n';
  return response;
}

Response group_response(const wire::GroupChange& asked, const wire::Outcome& outcome, std::string_view epoch,
                        const std::optional<RemovedRange>& gap) {
  const bool commits = asked.action == wire::GroupAction::commit;
  if (const auto* refused = std::get_if<wire::Refused>(&outcome)) {
    // Whatever names a lease may be repeated.
    return to_response(
        failure_of(*refused, commits || asked.lease != 0 ? Retry::safe : Retry::unsafe).about(asked.group));
  }
  const auto* changed = std::get_if<wire::GroupChanged>(&outcome);
  if (changed == nullptr) { return other_answer(); }
  Response response{.status = changed->what == wire::GroupWhat::created ? 201U : 200U,
                    .content_type = "application/json"};
  JsonObject object(response.body);
  object.text("group", asked.group);
  if (changed->what == wire::GroupWhat::removed) { object.raw("removed", "true"); }
  if (commits) { object.text("committed", format_cursor(epoch, asked.to)); }
  if (asked.resolves()) {
    object.text("action", resolution_name(asked.action)).text("event", format_cursor(epoch, asked.to));
  }
  if (gap) { object.raw("gap", claim_gap_json(*gap)); }
  if (!commits && asked.lease != 0) { object.text("lease", format_lease(asked.lease)); }
  if (changed->what == wire::GroupWhat::renewed) { object.text("expires", format_time(changed->expires_ms)); }
  object.text("cursor", format_cursor(epoch, changed->committed)).number("generation", changed->generation).end();
  response.body += '\n';
  return response;
}

std::string plan_json(const GroupPlan& plan) {
  GroupInfo after = plan.before.value_or(GroupInfo{});
  if (!plan.change.patterns.empty()) { after.patterns = plan.change.patterns; }
  after.dead_letters = plan.change.dead_letters.value_or(after.dead_letters);
  after.order = order_after(plan.change, after.order);
  std::string json;
  JsonObject object(json);
  object.raw("dry_run", "true").raw("before", plan.before ? group_settings_json(*plan.before) : "null");
  object.raw("after", group_settings_json(after));
  if (plan.passes) { object.raw("passes", passed_json(*plan.passes)); }
  if (plan.drops) { object.raw("drops", passed_json(*plan.drops)); }
  object.end();
  return json + '\n';
}

Failure passes_event(const std::string& group, const PassedEvent& event) {
  const std::string topic(values::whole_topic(event.topic));
  const auto partition = shown_partition(values::split_partition(event.topic).number, event);
  Failure failure{.kind = FailureKind::conflict,
                  .detail = "group '" + group + "' is already past retained events of '" + topic +
                            "', such as offset " + std::to_string(event.offset.value) +
                            ", and would never deliver them; nothing was changed: give that topic a group of its own, "
                            "or accept this with \"skip\":true",
                  .reason = values::Reason::passes_events};
  failure.facts.push_back({"topic", topic});
  if (partition) { failure.facts.push_back({"partition", std::uint64_t{*partition}}); }
  return std::move(failure).with("offset", event.offset.value);
}

std::string claimed_json(const ClaimQuery& asked, const Claimed& leased, std::string_view epoch) {
  if (!leased || !*leased) { return "null"; }
  const auto& [claimed, range] = **leased;
  std::string json;
  JsonObject object(json);
  object.text("group", asked.begin.group)
      .text("lease", format_lease(claimed.lease))
      .number("generation", claimed.generation);
  object.text("expires", format_time(claimed.expires_ms)).number("deliveries", claimed.deliveries);
  if (asked.begin.patterns.empty() && claimed.handed_out) { object.texts("patterns", claimed.handed_out->patterns); }
  if (range.gap) { object.raw("gap", claim_gap_json(*range.gap)); }
  JsonArray elements = object.array("events");
  for (const ReadEvent& event : range.events) {
    append_event_json(elements.next(), event, {epoch, asked.data, ShowCursor::yes});
  }
  elements.end();
  object.text("cursor", format_cursor(epoch, range.to)).end();
  return json;
}

std::string replayed_json(std::string_view group, const Replayed& replayed) {
  std::string json;
  JsonObject object(json);
  object.text("group", group).text("dead_letter", replayed.dead_letter_topic).number("matched", replayed.matched);
  object.number("replayed", replayed.replayed).number("duplicates", replayed.duplicates);
  object.number_or_null("next", replayed.next ? std::optional(replayed.next->value) : std::nullopt);
  object.number("until", replayed.until.value).end();
  return json + '\n';
}

Failure batch_failure(const BatchRequest& batch, const wire::Refused& refused) {
  Failure failure = failure_of(refused, batch.is_known_again() ? Retry::safe : Retry::unsafe);
  if (!names_event(refused)) { return failure; }
  if (refused.event >= batch.ids.size()) {
    failure.facts.clear();  // the whole batch differs, so there is no single offset to report
    return failure;
  }
  failure.detail = "publish[" + std::to_string(refused.event) + "]: " + failure.detail;
  return std::move(failure).with("event", std::uint64_t{refused.event});
}

std::string batch_members(const BatchRequest& batch, const wire::Published& published, std::string_view epoch) {
  std::string json;
  JsonObject object(json);
  JsonArray elements = object.array("results");
  Tally tally;
  for (std::size_t i = 0; i < published.results.size(); ++i) {
    tally.add(published.results[i]);
    append_result(elements.next(), published.results[i], batch.topics[i], batch.ids[i], epoch);
  }
  elements.end();
  tally.append_counts(object);
  object.text_or_null("cursor", tally.cursor(epoch));
  json.erase(0, 1);
  if (!batch.committed.empty()) { json += R"(,"committed":)" + committed_json(batch); }
  return json;
}

std::string lone_commit_members(const BatchRequest& batch) {
  return R"("results":[],"stored":0,"duplicates":0,"committed":)" + committed_json(batch);
}

Response batch_response(const BatchRequest& batch, const wire::Outcome& outcome, std::string_view epoch) {
  if (const auto* refused = std::get_if<wire::Refused>(&outcome)) {
    return to_response(batch_failure(batch, *refused));
  }
  Response response{.status = 200, .content_type = "application/json"};
  if (batch.lone_commit) {
    response.body = '{' + lone_commit_members(batch) + "}\n";
    return response;
  }
  const auto* published = std::get_if<wire::Published>(&outcome);
  if (published == nullptr || published->results.size() != batch.ids.size()) { return other_answer(); }
  Tally tally;
  for (const wire::EventResult& result : published->results) { tally.add(result); }
  response.status = tally.status();
  response.body = '{' + batch_members(batch, *published, epoch) + "}\n";
  return response;
}

}  // namespace weir::broker::http
