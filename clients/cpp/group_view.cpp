#include "clients/cpp/group_view.hpp"

#include "clients/cpp/json_fields.hpp"

namespace weir::client {
namespace {

GroupLeaseView lease_from(const boost::json::object& lease) {
  return {.lease = text_or(lease, "lease"),
          .from = text_or(lease, "from"),
          .to = text_or(lease, "to"),
          .expires = text_or(lease, "expires"),
          .deliveries = json_u64(lease, "deliveries").value_or(0),
          .events = json_u64(lease, "events")};
}

WaitingView waiting_from(const boost::json::object& range) {
  return {.cursor = text_or(range, "cursor"),
          .events = json_u64(range, "events").value_or(0),
          .deliveries = json_u64(range, "deliveries").value_or(0),
          .reason = text_or(range, "reason"),
          .due = text_or(range, "due"),
          .lane = json_u64(range, "lane"),
          .blocked = json_u64(range, "blocked").value_or(0),
          .topic = text_or(range, "topic"),
          .offset = json_u64(range, "offset"),
          .id = text_or(range, "id"),
          .key = text_or(range, "key"),
          .time = text_or(range, "time"),
          .partition = json_partition(range),
          .first_cursor = text_or(range, "first_cursor"),
          .has_partitions = json_has_partitions(range)};
}

KafkaOffsetView kafka_offset_from(const boost::json::object& row) {
  return {.topic = text_or(row, "topic"),
          .partition = json_partition(row),
          .offset = json_u64(row, "offset").value_or(0),
          .lag = json_u64(row, "lag").value_or(0)};
}

GroupView group_from(const boost::json::object& object) {
  GroupView group{.group = text_or(object, "group"),
                  .patterns = texts_from(object, "patterns"),
                  .cursor = text_or(object, "cursor"),
                  .generation = json_u64(object, "generation").value_or(0),
                  .lag = json_u64(object, "lag").value_or(0),
                  .leases = list_from(object, "leases", lease_from),
                  .oldest = text_or(object, "oldest"),
                  .max_deliveries = json_u64(object, "max_deliveries").value_or(0),
                  .dead_letter = text_or(object, "dead_letter"),
                  .dead = json_u64(object, "dead").value_or(0),
                  .order = order_named(text_or(object, "order")),
                  .lanes = json_u64(object, "lanes").value_or(0),
                  .unfinished = json_u64(object, "unfinished"),
                  .waiting = json_u64(object, "waiting").value_or(0),
                  .blocked = json_u64(object, "blocked").value_or(0),
                  .last_commit = text_or(object, "last_commit"),
                  .oldest_waiting = list_from(object, "oldest_waiting", waiting_from)};
  if (json_text(object, "kind") == "kafka") {
    group.kafka = KafkaGroupView{.state = text_or(object, "state"),
                                 .member_count = json_u64(object, "member_count").value_or(0),
                                 .offsets = list_from(object, "offsets", kafka_offset_from),
                                 .uncommitted = list_from(object, "uncommitted", kafka_offset_from),
                                 .waiting_since = text_or(object, "waiting_since")};
  }
  return group;
}

}  // namespace

std::string_view order_name(Order order) {
  if (order == Order::key) { return "key"; }
  return order == Order::topic ? "topic" : "none";
}

Order order_named(std::string_view name) {
  if (name == "key") { return Order::key; }
  return name == "topic" ? Order::topic : Order::none;
}

Result<GroupView> decode_group(std::string_view body) {
  const auto object = json_object(body);
  if (!object || json_at(*object, "group") == nullptr) { return not_a("a group", body); }
  return group_from(*object);
}

Result<std::vector<GroupView>> decode_groups(std::string_view body) {
  const auto object = json_object(body);
  const auto* groups = object ? json_at(*object, "groups") : nullptr;
  if (groups == nullptr || !groups->is_array()) { return not_a("a list of groups", body); }
  return list_from(*object, "groups", group_from);
}

}  // namespace weir::client
