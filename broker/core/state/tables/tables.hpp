// The replicated tables. Members that have applied the same entries have the same. tables.inc lists them.
// Runs on the core strand.
#pragma once

#include "broker/core/state/tables/groups/groups.hpp"
#include "broker/core/state/tables/ids/known_ids.hpp"
#include "broker/core/state/tables/ids/leased_ids.hpp"
#include "broker/core/state/tables/ids/replaced_ids.hpp"
#include "broker/core/state/tables/kafka/kafka_state.hpp"
#include "broker/core/state/tables/leap_table.hpp"
#include "broker/core/state/tables/level_raises.hpp"
#include "broker/core/state/tables/pack_table.hpp"
#include "broker/core/state/tables/revocations.hpp"
#include "broker/core/state/tables/schedule/key_timers.hpp"
#include "broker/core/state/tables/schedule/retained_delays.hpp"
#include "broker/core/state/tables/schedule/schedule.hpp"
#include "broker/core/state/tables/tokens.hpp"
#include "broker/core/state/tables/topics/forgotten_parents.hpp"
#include "broker/core/state/tables/topics/header_sizes.hpp"
#include "broker/core/state/tables/topics/key_deletes.hpp"
#include "broker/core/state/tables/topics/last_holes.hpp"
#include "broker/core/state/tables/topics/letter_topics.hpp"
#include "broker/core/state/tables/topics/removed_events.hpp"
#include "broker/core/state/tables/topics/retractions.hpp"
#include "broker/core/state/tables/topics/senders.hpp"
#include "broker/core/state/tables/topics/topics.hpp"
#include "broker/core/state/tables/transactions/transaction_tables.hpp"
#include "broker/core/state/tables/upload_bound.hpp"

namespace weir::broker {

struct Tables {
#define WEIR_TABLE(Class, member, section, lifecycle) Class member;
#define WEIR_SECTION(section)
#include "broker/core/state/tables/tables.inc"
#undef WEIR_SECTION
#undef WEIR_TABLE
};

}  // namespace weir::broker
