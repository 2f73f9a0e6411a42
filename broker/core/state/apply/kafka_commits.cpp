#include "broker/core/state/apply/kafka_commits.hpp"

#include <algorithm>
#include <variant>

#include "broker/core/state/query/staging_checks.hpp"

namespace weir::broker {
namespace {

/// False: the group has none.
bool forget_offsets_of_expired(Tables& tables, const std::string& group) {
  bool has_any = false;
  for (const wire::KafkaOffset& each : tables.kafka.groups.offsets(group)) {
    if (!tables.topics.find_expired(each.partition)) { continue; }
    tables.kafka.groups.forget_offset(group, each.partition);
    has_any = true;
  }
  return has_any;
}

/// The offsets of expired topics make room for those of live ones.
wire::Outcome change_group_making_room(Tables& tables, const wire::KafkaChange& asked, KafkaGroups::When when) {
  wire::Outcome outcome = tables.kafka.groups.change(asked, when);
  const auto* const refused = std::get_if<wire::Refused>(&outcome);
  const bool lacks_room = refused != nullptr && refused->kind == wire::RefusalKind::quota;
  if (!lacks_room || when.level < wire::Level::lifecycle || !forget_offsets_of_expired(tables, asked.name)) {
    return outcome;
  }
  return tables.kafka.groups.change(asked, when);
}

}  // namespace

wire::Outcome change_kafka_group(Tables& tables, const wire::KafkaChange& asked, KafkaGroups::When when) {
  const auto is_gone = [&tables](const wire::KafkaOffset& each) { return !takes_commits(tables, each.partition); };
  if (when.level < wire::Level::kafka_commits || std::ranges::none_of(asked.offsets, is_gone)) {
    return change_group_making_room(tables, asked, when);
  }
  // A commit that the removal of its topic has overtaken counts as one from before it.
  wire::KafkaChange rest = asked;
  std::erase_if(rest.offsets, is_gone);
  return change_group_making_room(tables, rest, when);
}

}  // namespace weir::broker
