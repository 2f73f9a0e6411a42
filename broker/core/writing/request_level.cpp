#include "broker/core/writing/request_level.hpp"

#include <algorithm>
#include <variant>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/names/topic.hpp"
#include "values/partition_name.hpp"
#include "wire/entry_limits.hpp"

namespace weir::broker {
namespace {

using wire::Level;

[[nodiscard]] Level with_names(Level level, bool are_wide) {
  return are_wide ? std::max(level, Level::wide_names) : level;
}

struct LevelOfRequest {
  Level operator()(const wire::TokenChange& change) const {
    return with_names(change.level(), std::ranges::any_of(change.grants, is_wide, &wire::Grant::pattern));
  }
  Level operator()(const wire::IdClaim& claim) const { return with_names(claim.level(), is_wide(claim.topic)); }
  Level operator()(const wire::TopicChange& change) const { return with_names(change.level(), is_wide(change.topic)); }
  Level operator()(const wire::GroupChange& change) const {
    return with_names(change.level(), std::ranges::any_of(change.patterns, is_wide) ||
                                          (change.dead_letters && is_wide(change.dead_letters->topic)));
  }
  Level operator()(const wire::KafkaChange& change) const {
    if (change.action == wire::KafkaAction::keep_name) { return Level::lifecycle; }
    if (change.is_of_transaction()) { return Level::transactions; }
    if (!std::ranges::all_of(change.offsets, &wire::KafkaOffset::is_in_range)) { return Level::kafka_commits; }
    return change.partitions == 0 ? Level::kafka : Level::topic_configs;
  }
  Level operator()(const wire::PublishView& events) const {
    if (events.has_copies()) { return Level::standby_copies; }
    if (events.has_marks() && !events.has_takes()) { return Level::marks; }
    if (events.has_producers() && (events.has_takes() || events.topics().front() == kStagingTopic)) {
      return Level::transactions;
    }
    if (events.has_placed()) { return Level::standby; }
    if (events.has_producers() && events.event_count() > wire::kBatchEventsMax) { return Level::large_batches; }
    if (events.has_producers() || std::ranges::any_of(events.topics(), values::is_later_partition)) {
      return Level::kafka;
    }
    if (events.has_takes() || std::ranges::any_of(events.topics(), is_internal)) { return Level::schedule; }
    return with_names(events.has_differing() ? Level::webhooks : Level::first,
                      std::ranges::any_of(events.topics(), is_wide));
  }
};

}  // namespace

wire::Level level_of(const WriteRequest& request) {
  return std::visit(LevelOfRequest{}, request);
}

}  // namespace weir::broker
