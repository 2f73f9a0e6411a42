// What a change of a Kafka group does, given the topics that there are. Runs on the core strand. Deterministic.
#pragma once

#include "broker/core/state/tables/tables.hpp"

namespace weir::broker {

/// Requires a change that is of a group.
wire::Outcome change_kafka_group(Tables& tables, const wire::KafkaChange& asked, KafkaGroups::When when);

}  // namespace weir::broker
