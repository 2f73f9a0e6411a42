#include "broker/core/members/level_gate.hpp"
#include "broker/core/state/apply/digest.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/api/record_fields.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/runtime/time_text.hpp"
#include "raft/output.hpp"

namespace weir::broker::http {

namespace {

/// What a member says of itself, if that is trouble; empty otherwise.
std::string_view complaint_of(const MemberStatus& member) {
  if (member.readiness == wire::Readiness::stale) { return "it is stale: it gets no events"; }
  return member.readiness == wire::Readiness::lagging ? "it is lagging far behind" : "";
}

/// Why a node that runs has no leader or lacks events, or why it does not run.
std::string why_of(const NodeStatus& status) {
  const LeaderContact& contact = status.contact;
  std::string why = status.phase == Phase::running ? contact.missing_because : status.why;
  const auto add = [&why](const std::string& more) { why += (why.empty() ? "" : "; ") + more; };
  if (contact.staleness != Staleness::none) { add(staleness_text(contact.staleness, contact.lag_ms)); }
  if (contact.snapshot) { add(snapshot_text(*contact.snapshot)); }
  return why;
}

Response not_ready_response(std::string_view type, std::string detail) {
  return to_response(Problem{.status = 503,
                             .type = type,
                             .title = "Not ready",
                             .detail = std::move(detail),
                             .retry = Retry::safe,
                             .retry_after_ms = 1000});
}

/// Writes what this node knows of a member. It knows everything about itself, and about others what the leader has
/// heard.
void append_member(std::string& out, const MemberStatus& member, const NodeStatus& status, const Counters& counters) {
  const bool self = member.node == status.node;
  const auto own = [&](std::uint64_t value) { return self ? std::optional(value) : std::nullopt; };
  const auto match = member.match_index.transform([](raft::Index index) { return index.value; });
  JsonObject object(out);
  object.text("node", member.name);
  const bool role_known = self || status.leader == member.name || status.role == raft::Role::leader;
  const std::string_view role = raft::to_string(self ? status.role : member.role);
  const std::string_view shown_role = member.kind != wire::MemberKind::voter ? "learner" : role_known ? role : "";
  object.text_or_null("role", member.is_foreign ? "" : shown_role);
  object.number_or_null("term", own(status.term.value));
  object.number_or_null("last_index", own(status.last_index.value));
  object.number_or_null("commit_index", own(status.commit_index.value));
  object.number_or_null("applied_index", own(status.applied_index.value));
  object.number_or_null("match_index", match);
  auto healthy = self ? std::optional(status.phase == Phase::running) : member.healthy;
  std::string why = member.why;
  if (!complaint_of(member).empty()) { healthy = false; }
  if (why.empty()) {
    why = member.snapshot ? "it is " + snapshot_text(*member.snapshot) : std::string(complaint_of(member));
  }
  object.raw("healthy", !healthy ? "null" : *healthy ? "true" : "false");
  if (member.connected) { object.raw("connected", *member.connected ? "true" : "false"); }
  if (!why.empty()) { object.text("why", why); }
  object.text_or_null("http", member.http_address).text_or_null("raft", member.raft_address);
  if (!member.kafka_address.empty()) { object.text("kafka", member.kafka_address); }
  object.number_or_null("fsync_p99_us", own(counters.disk.write_us_p99));
  object.number_or_null("disk_bytes", own(counters.disk.log_bytes + counters.packs.bytes))
      .number_or_null("packs", own(counters.packs.files))
      .number_or_null("pack_bytes", own(counters.packs.bytes))
      .number_or_null("uptime_ms", own(counters.uptime_ms))
      .end();
}

/// What an acknowledgement promises. Any voter may be one of its majority, so the weakest one decides.
std::string_view durability_claim(const NodeStatus& status) {
  return status.warnings.durability.empty() ? "quorum-disk" : "quorum-memory";
}

void append_held_back(JsonObject& object, const LevelStatus& level) {
  JsonArray elements = object.number("level_known", static_cast<std::uint64_t>(level.known)).array("level_held_back");
  for (const auto& held : level.held_back) {
    JsonObject(elements.next()).text("node", held.node).text("why", held.why).end();
  }
  elements.end();
}

std::string bucket_json(const BucketStatus& bucket) {
  std::string json;
  JsonObject object(json);
  object.raw("read_only", bucket.is_read_only ? "true" : "false").raw("down", bucket.is_down ? "true" : "false");
  JsonArray bad_packs = object.text_or_null("trouble", bucket.trouble).array("bad_packs");
  for (const std::uint64_t pack : bucket.bad_packs) { bad_packs.raw(std::to_string(pack)); }
  bad_packs.end();
  object.number("stored_packs", bucket.stored_packs);
  object.number("waiting_packs", bucket.waiting_packs).number("waiting_bytes", bucket.waiting_bytes);
  object.number("evicted_packs", bucket.evicted_packs).number("evicted_bytes", bucket.evicted_bytes);
  object.number("cache_bytes", bucket.cache_bytes);
  object.number("uploaded_bytes", bucket.uploaded_bytes).number("fetched_bytes", bucket.fetched_bytes);
  object.number("failures", bucket.failures).number("repaired_objects", bucket.repaired_objects);
  object.number("deleted_objects", bucket.deleted_objects).number("sweeps", bucket.sweeps);
  if (bucket.is_archiving) {
    object.number("safe_index", bucket.safe_index.value).number("safe_age_ms", bucket.safe_age_ms);
  }
  object.end();
  return json;
}

void append_outline_event(std::string& out, const OutlineEvent& event, const EntryOutline& entry) {
  JsonObject object(out);
  if (entry.command == "KAFKA") {
    object.text("topic", event.topic);  // the name of a group may end like that of a partition
  } else {
    append_topic(object, event.topic);
  }
  object.number_or_null("offset", event.offset.transform([](Offset offset) { return offset.value; }));
  object.text_or_null("id", event.id).raw("duplicate", event.duplicate ? "true" : "false").end();
}

void append_entry(std::string& out, const EntryOutline& entry) {
  JsonObject object(out);
  object.number("index", entry.index.value).number("term", entry.term.value).text("command", entry.command);
  if (!entry.detail.empty()) { object.text("detail", entry.detail); }
  object.number("bytes", entry.bytes);
  object.text_or_null("time", entry.time_ms == 0 ? std::string{} : format_time(entry.time_ms));
  JsonArray elements =
      object.text("state", to_string(entry.state)).number("event_count", entry.event_count).array("events");
  for (const auto& event : entry.events) { append_outline_event(elements.next(), event, entry); }
  elements.end();
  object.end();
}

}  // namespace

std::string cluster_json(const NodeStatus& status, const Counters& counters) {
  std::string json;
  JsonObject object(json);
  object.text("node", status.name).text("role", raft::to_string(status.role)).number("term", status.term.value);
  object.text_or_null("leader", status.leader.value_or("")).text_or_null("epoch", status.epoch);
  object.text_or_null("cluster_id", status.cluster_id).text("phase", to_string(status.phase));
  const std::string why = why_of(status);
  if (status.phase != Phase::running || !why.empty()) { object.text("why", why); }
  object.number("commit_index", status.commit_index.value).number("applied_index", status.applied_index.value);
  object.number("last_index", status.last_index.value).number("position", status.position.value);
  object.number("compared_index", status.compared_index.value);
  object.number("level", static_cast<std::uint64_t>(status.level.in_force));
  if (!status.level.held_back.empty()) { append_held_back(object, status.level); }
  if (!status.writes_refused.empty()) { object.text("writes_refused", status.writes_refused); }
  if (!status.warnings.other_clusters.empty()) { object.texts("cluster_warnings", status.warnings.other_clusters); }
  if (!status.warnings.settings.empty()) { object.texts("setting_warnings", status.warnings.settings); }
  object.text("durability", durability_claim(status));
  if (!status.warnings.durability.empty()) { object.texts("durability_warnings", status.warnings.durability); }
  if (!status.disk.empty()) { object.text("disk", status.disk); }
  if (const Backpressure& limit = counters.packs.backpressure; limit.bytes_per_s > 0) {
    object.number("throttle_bytes_per_s", limit.bytes_per_s).text("throttled_by", limit.member);
  }
  if (status.bucket.is_configured || status.bucket.is_down) { object.raw("bucket", bucket_json(status.bucket)); }
  JsonArray elements = object.array("members");
  for (const auto& member : status.members) { append_member(elements.next(), member, status, counters); }
  elements.end();
  object.end();
  json += '\n';
  return json;
}

std::string verified_json(const Verified& verified) {
  std::string json;
  JsonObject object(json);
  object.number("index", verified.index.value).number("position", verified.position.value);
  object.text("digest", digest_text(verified.digest));
  object.texts("agree", verified.agree).texts("differ", verified.differ);
  object.texts("unreachable", verified.unreachable);
  object.end();
  json += '\n';
  return json;
}

std::string purged_json(const Purged& purged) {
  std::string json;
  JsonObject object(json);
  object.number("index", purged.index.value).texts("erased", purged.erased);
  object.texts("pending", purged.pending).texts("unreachable", purged.unreachable);
  if (purged.bucket_by_ms) { object.text("bucket_by", format_time(*purged.bucket_by_ms)); }
  if (!purged.bucket_keeps.empty()) { object.texts("bucket_keeps", purged.bucket_keeps); }
  object.end();
  json += '\n';
  return json;
}

std::string given_up_json(const GivenUp& given_up, GiveUp how) {
  std::string json;
  JsonObject object(json);
  object.number("pack", given_up.pack).number("topics", given_up.topics).number("events", given_up.events);
  object.texts("some_topics", given_up.some_topics).raw("dry_run", how == GiveUp::look ? "true" : "false");
  object.end();
  json += '\n';
  return json;
}

std::string raft_log_json(const NodeStatus& status, const LogOutline& outline) {
  std::string json;
  JsonObject object(json);
  object.text("node", status.name).number("first", outline.first.value).number("last", outline.last.value);
  object.number("commit_index", outline.commit_index.value).number("applied_index", outline.applied_index.value);
  JsonArray elements = object.array("entries");
  for (const auto& entry : outline.entries) { append_entry(elements.next(), entry); }
  elements.end();
  object.end();
  json += '\n';
  return json;
}

Response ready_response(const NodeStatus& status, const std::vector<std::string>& warnings) {
  const auto not_ready = [&](std::string_view type, std::string detail) {
    if (!status.why.empty()) { detail += ": " + status.why; }
    if (!status.contact.missing_because.empty()) { detail += "; " + status.contact.missing_because; }
    if (status.contact.snapshot) { detail += "; " + snapshot_text(*status.contact.snapshot); }
    if (!status.disk.empty()) { detail += "; " + status.disk; }
    for (const std::string& warning : warnings) { detail += "; " + warning; }
    return not_ready_response(type, std::move(detail));
  };
  switch (status.phase) {
    case Phase::forming:
      if (!status.cluster_id.empty()) { return not_ready("catching-up", "still reading its stored data"); }
      return not_ready("forming", "waiting for the other members to found the cluster");
    case Phase::waiting:
      return not_ready("waiting", "waiting to be admitted to the cluster");
    case Phase::draining:
      return not_ready("draining", "takes no writes");
    case Phase::failed:
      return not_ready("unfit", "stopped");
    case Phase::running:
      break;
  }
  if (!status.writes_refused.empty()) {
    return to_response(Problem{.status = 503, .type = "unfit", .title = "Not ready", .detail = status.writes_refused});
  }
  if (!status.leader) {
    return not_ready("no-leader", "no leader at the moment; last heard of one " +
                                      std::to_string(status.contact.silent_ms) + " ms ago");
  }
  if (status.level.in_force < wire::kLevelServed && status.applied_index == status.last_index) {
    const std::string holders = to_text(below_served(status.level.held_back));
    return not_ready("catching-up", "the cluster is at feature level " + to_string(status.level.in_force) +
                                        ", and this release serves from level " + to_string(wire::kLevelServed) +
                                        (holders.empty() ? " on" : " on; held back by " + holders));
  }
  if (!status.caught_up) {
    return not_ready("catching-up", "applying the log: at entry " + std::to_string(status.applied_index.value) +
                                        " of " + std::to_string(status.last_index.value));
  }
  if (const Staleness staleness = status.contact.staleness; staleness != Staleness::none) {
    return not_ready(staleness == Staleness::stale ? "stale" : "lagging",
                     staleness_text(staleness, status.contact.lag_ms));
  }
  if (status.contact.is_joining) { return not_ready("catching-up", "waiting for the leader to make it a voter"); }
  Response response{.content_type = "application/json"};
  JsonObject object(response.body);
  object.raw("ready", "true").text("node", status.name).text("role", raft::to_string(status.role));
  object.text("leader", *status.leader).number("term", status.term.value);
  // A node with a full disk stays ready: clients must still be able to read, and to remove what takes the space.
  if (!status.disk.empty()) { object.text("disk", status.disk); }
  if (!warnings.empty()) { object.texts("warnings", warnings); }
  object.end();
  response.body += '\n';
  return response;
}

Response bare_ready_response(const NodeStatus& status) {
  if (status.is_ready()) { return {.content_type = "application/json", .body = "{\"ready\":true}\n"}; }
  return not_ready_response("not-ready", "a token with the right metrics is told why");
}

std::string node_header(const NodeStatus& status) {
  return status.name + "; leader=" + status.leader.value_or("none") + "; term=" + std::to_string(status.term.value);
}

void add_write_headers(Response& response, const NodeStatus& status) {
  if (response.status < 300) { response.add_header("Weir-Durability", durability_claim(status)); }
  response.add_header("Weir-Node", node_header(status));
}

}  // namespace weir::broker::http
