#include "clients/cpp/views.hpp"

#include "clients/cpp/json_fields.hpp"

namespace weir::client {
namespace {

using boost::json::object;

std::optional<BucketView> bucket_from(const object& node) {
  const auto* found = json_at(node, "bucket");
  if (found == nullptr || !found->is_object()) { return std::nullopt; }
  const object& in = found->get_object();
  BucketView bucket{.read_only = json_bool(in, "read_only").value_or(false),
                    .down = json_bool(in, "down").value_or(false),
                    .trouble = text_or(in, "trouble"),
                    .stored_packs = json_u64(in, "stored_packs").value_or(0),
                    .waiting_packs = json_u64(in, "waiting_packs").value_or(0),
                    .evicted_bytes = json_u64(in, "evicted_bytes").value_or(0),
                    .safe_index = json_u64(in, "safe_index"),
                    .safe_age_ms = json_u64(in, "safe_age_ms").value_or(0)};
  const auto* bad = json_at(in, "bad_packs");
  if (bad == nullptr || !bad->is_array()) { return bucket; }
  for (const auto& pack : bad->get_array()) {
    if (pack.is_int64()) { bucket.bad_packs.push_back(static_cast<std::uint64_t>(pack.get_int64())); }
  }
  return bucket;
}

MemberView member_from(const object& in) {
  return MemberView{.node = json_text(in, "node").value_or(""),
                    .role = json_text(in, "role").value_or(""),
                    .http = json_text(in, "http").value_or(""),
                    .raft = json_text(in, "raft").value_or(""),
                    .term = json_u64(in, "term"),
                    .last_index = json_u64(in, "last_index"),
                    .commit_index = json_u64(in, "commit_index"),
                    .applied_index = json_u64(in, "applied_index"),
                    .match_index = json_u64(in, "match_index"),
                    .fsync_p99_us = json_u64(in, "fsync_p99_us"),
                    .disk_bytes = json_u64(in, "disk_bytes"),
                    .uptime_ms = json_u64(in, "uptime_ms"),
                    .healthy = json_bool(in, "healthy"),
                    .disk = json_text(in, "disk").value_or(""),
                    .why = json_text(in, "why").value_or(""),
                    .bucket = bucket_from(in)};
}

/// A setting as people write it. Empty if it is missing.
std::string value_from(const object& in, std::string_view name) {
  if (const auto number = json_u64(in, name)) { return std::to_string(*number); }
  if (const auto flag = json_bool(in, name)) { return *flag ? "true" : "false"; }
  std::string value = text_or(in, name);
  for (const std::string& text : texts_from(in, name)) { value += (value.empty() ? "" : ", ") + text; }
  return value;
}

std::vector<TopicSettingView> settings_from(const object& in) {
  const object own = object_from(in, "settings");
  const object in_force = object_from(in, "in_force");
  std::vector<TopicSettingView> settings;
  const auto add = [&settings](std::string_view prefix, std::string_view name, const object& set, const object& valid) {
    std::string value = value_from(json_at(valid, name) != nullptr ? valid : set, name);
    if (value.empty()) { return; }
    settings.push_back({.name = std::string(prefix).append(name),
                        .value = std::move(value),
                        .of_topic = json_at(set, name) != nullptr});
  };
  for (const std::string_view name : {"age", "bytes", "count"}) {
    add("retention.", name, object_from(own, "retention"), object_from(in_force, "retention"));
  }
  for (const std::string_view name : {"dedup", "expire", "compact", "partitions", "copied_ids", "lines", "id_from",
                                      "id_join", "keep", "id_reuse", "status", "body", "query"}) {
    add("", name, own, in_force);
  }
  const object quota = object_from(own, "quota");
  for (const std::string_view name : {"bytes", "topics", "tenant"}) { add("quota.", name, quota, quota); }
  return settings;
}

DefaultsView defaults_from(const object& in) {
  return DefaultsView{.pattern = text_or(in, "pattern"), .settings = settings_from(in)};
}

PartitionView partition_from(const object& in) {
  return {.first_offset = json_u64(in, "first_offset").value_or(0),
          .next_offset = json_u64(in, "next_offset").value_or(0),
          .bytes = json_u64(in, "bytes").value_or(0)};
}

TopicView topic_from(const object& in) {
  return TopicView{.topic = json_text(in, "topic").value_or(""),
                   .first_offset = json_u64(in, "first_offset").value_or(0),
                   .next_offset = json_u64(in, "next_offset").value_or(0),
                   .events = json_u64(in, "events").value_or(0),
                   .last_time = json_text(in, "last_time").value_or(""),
                   .bytes = json_u64(in, "bytes").value_or(0),
                   .settings = settings_from(in),
                   .partition_count = json_u64(object_from(in, "settings"), "partitions").value_or(1),
                   .partitions = list_from(in, "partitions", partition_from),
                   .kafka_name = text_or(in, "kafka_name"),
                   .closed = json_bool(in, "closed").value_or(false),
                   .delayed = json_u64(in, "delayed").value_or(0)};
}

Quota quota_from(const object& in) {
  const object quota = object_from(in, "quota");
  return {.bytes = json_u64(quota, "bytes").value_or(0),
          .topics = json_u64(quota, "topics").value_or(0),
          .tenant = json_u64(quota, "tenant").value_or(0)};
}

TenantUsage tenant_usage_from(const object& in) {
  return TenantUsage{.tenant = text_or(in, "tenant"),
                     .bytes = json_u64(in, "bytes").value_or(0),
                     .topics = json_u64(in, "topics").value_or(0),
                     .quota = quota_from(in)};
}

RaftEventView raft_event_from(const object& in) {
  return RaftEventView{.topic = json_text(in, "topic").value_or(""),
                       .offset = json_u64(in, "offset"),
                       .id = json_text(in, "id").value_or(""),
                       .duplicate = json_bool(in, "duplicate").value_or(false),
                       .partition = json_partition(in),
                       .has_partitions = json_has_partitions(in)};
}

std::string held_back_from(const object& in) {
  return json_text(in, "node").value_or("") + " (" + json_text(in, "why").value_or("") + ")";
}

RaftEntryView raft_entry_from(const object& in) {
  RaftEntryView entry{.index = json_u64(in, "index").value_or(0),
                      .term = json_u64(in, "term").value_or(0),
                      .command = json_text(in, "command").value_or(""),
                      .bytes = json_u64(in, "bytes").value_or(0),
                      .state = json_text(in, "state").value_or(""),
                      .events = list_from(in, "events", raft_event_from),
                      .event_count = 0,
                      .detail = json_text(in, "detail").value_or("")};
  entry.event_count = json_u64(in, "event_count").value_or(entry.events.size());
  return entry;
}

}  // namespace

std::vector<Endpoint> ClusterView::endpoints() const {
  std::vector<Endpoint> out;
  for (const auto& member : members) {
    if (auto endpoint = parse_endpoint(member.http)) { out.push_back(std::move(*endpoint)); }
  }
  return out;
}

Result<ClusterView> decode_cluster(std::string_view body) {
  const auto object = json_object(body);
  if (!object || json_at(*object, "members") == nullptr) { return not_a("a cluster", body); }
  return ClusterView{.self = member_from(*object),
                     .leader = json_text(*object, "leader").value_or(""),
                     .members = list_from(*object, "members", member_from),
                     .level = json_u64(*object, "level").value_or(0),
                     .level_known = json_u64(*object, "level_known").value_or(0),
                     .held_back = list_from(*object, "level_held_back", held_back_from),
                     .throttle_bytes_per_s = json_u64(*object, "throttle_bytes_per_s").value_or(0),
                     .throttled_by = json_text(*object, "throttled_by").value_or(""),
                     .cluster_id = text_or(*object, "cluster_id")};
}

Result<TopicView> decode_topic(std::string_view body) {
  const auto object = json_object(body);
  if (!object || json_at(*object, "topic") == nullptr) { return not_a("a topic", body); }
  return topic_from(*object);
}

Result<std::vector<TopicView>> decode_topics(std::string_view body) {
  const auto object = json_object(body);
  if (!object || json_at(*object, "topics") == nullptr) { return not_a("a list of topics", body); }
  return list_from(*object, "topics", topic_from);
}

Result<DefaultsView> decode_defaults(std::string_view body) {
  const auto object = json_object(body);
  if (!object || json_at(*object, "pattern") == nullptr) { return not_a("a pattern's defaults", body); }
  return defaults_from(*object);
}

Result<std::vector<DefaultsView>> decode_defaults_list(std::string_view body) {
  const auto object = json_object(body);
  if (!object || json_at(*object, "defaults") == nullptr) { return not_a("a list of defaults", body); }
  return list_from(*object, "defaults", defaults_from);
}

Result<UsageView> decode_usage(std::string_view body) {
  const auto object = json_object(body);
  if (!object || json_at(*object, "usage") == nullptr) { return not_a("the usage of a quota", body); }
  UsageView view{.quota = quota_from(*object),
                 .usage = list_from(*object, "usage", tenant_usage_from),
                 .next = text_or(*object, "next")};
  for (TenantUsage& used : view.usage) {
    if (used.quota == Quota{}) { used.quota = view.quota; }
  }
  return view;
}

Result<std::vector<RaftEntryView>> decode_raft_log(std::string_view body) {
  const auto object = json_object(body);
  if (!object || json_at(*object, "entries") == nullptr) { return not_a("a Raft log", body); }
  return list_from(*object, "entries", raft_entry_from);
}

Result<VerifiedView> decode_verified(std::string_view body) {
  const auto object = json_object(body);
  if (!object || json_at(*object, "digest") == nullptr) { return not_a("a comparison", body); }
  return VerifiedView{.index = json_u64(*object, "index").value_or(0),
                      .position = json_u64(*object, "position").value_or(0),
                      .digest = json_text(*object, "digest").value_or(""),
                      .agree = texts_from(*object, "agree"),
                      .differ = texts_from(*object, "differ"),
                      .unreachable = texts_from(*object, "unreachable")};
}

Result<PurgedView> decode_purged(std::string_view body) {
  const auto object = json_object(body);
  if (!object || json_at(*object, "erased") == nullptr) { return not_a("a purge", body); }
  return PurgedView{.index = json_u64(*object, "index").value_or(0),
                    .erased = texts_from(*object, "erased"),
                    .pending = texts_from(*object, "pending"),
                    .unreachable = texts_from(*object, "unreachable"),
                    .bucket_by = text_or(*object, "bucket_by"),
                    .bucket_keeps = texts_from(*object, "bucket_keeps")};
}

Result<GivenUpView> decode_given_up(std::string_view body) {
  const auto object = json_object(body);
  if (!object || json_at(*object, "some_topics") == nullptr) { return not_a("the loss of a pack", body); }
  return GivenUpView{.topics = json_u64(*object, "topics").value_or(0),
                     .events = json_u64(*object, "events").value_or(0),
                     .some_topics = texts_from(*object, "some_topics")};
}

Result<IdView> decode_id(std::string_view body) {
  const auto object = json_object(body);
  if (!object) { return not_a("an id", body); }
  return IdView{.offset = json_u64(*object, "offset"),
                .time = json_text(*object, "time").value_or(""),
                .owner = json_text(*object, "owner").value_or(""),
                .expires = json_text(*object, "expires").value_or(""),
                .state = text_or(*object, "state"),
                .deliver_at = text_or(*object, "deliver_at"),
                .partition = json_partition(*object),
                .has_partitions = json_has_partitions(*object)};
}

}  // namespace weir::client
