// What applying one entry did. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/core/ports/transaction_info.hpp"
#include "broker/core/state/tables/schedule/schedule.hpp"
#include "broker/core/state/tables/topics/event_index.hpp"
#include "wire/config_entry.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

struct Applied {
  std::vector<wire::Outcome> outcomes;      ///< one for each request, claim or change
  std::vector<TopicId> topics;              ///< that got events
  std::uint64_t stored = 0;                 ///< events
  std::uint64_t duplicates = 0;             ///< events
  std::optional<wire::ConfigEntry> config;  ///< of a CONFIG entry
  std::vector<Schedule::Ended> ended_delays = {};
  std::vector<TopicId> removed = {};  ///< deleted or expired
  std::vector<TopicId> touched = {};  ///< Topics::take_touched, and those with fewer staged bytes
  TransactionEnds transactions = {};
};

}  // namespace weir::broker
