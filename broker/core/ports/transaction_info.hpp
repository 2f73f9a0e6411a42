// What operators learn of Kafka's transactions (docs/design/kafka.md#transactions). Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "wire/kafka.hpp"

namespace weir::broker {

/// Numbers are in the saved state: never re-used.
enum class TransactionState : std::uint8_t {
  empty = 1,
  open = 2,
  publishing = 3,
  committed = 4,
  aborted = 5,
  refused = 6,  ///< aborted in place of its commit; a TransactionInfo has `aborted`
};

/// A transactional id, and its latest transaction.
struct TransactionInfo {
  std::string id;
  std::uint64_t producer_id = 0;
  std::uint16_t epoch = 0;
  TransactionState state = TransactionState::empty;
  std::uint32_t timeout_ms = 0;
  wire::Stamp sent_offsets = 0;  ///< its last TxnOffsetCommit in this epoch
  // --- while it is open or publishing
  wire::Stamp number = 0;
  std::uint64_t begun_ms = 0;  ///< log time
  std::uint64_t age_ms = 0;
  std::uint64_t records = 0;  ///< staged, and not published yet
  std::uint64_t bytes = 0;
  // --- not in a list
  std::vector<std::string> partitions = {};  ///< values::partition_name, sorted
  std::vector<std::string> groups = {};      ///< for which it has offsets
};

struct TransactionQuery {
  std::string from = {};     ///< the first id
  bool only_active = false;  ///< only ids whose transaction is open or publishing
  std::size_t count_max = 1000;
};

/// In order of id. It may be short, or even empty: ask again from `next` unless that is empty.
struct TransactionPage {
  std::vector<TransactionInfo> transactions;
  std::string next;
};

struct TransactionEnds {
  std::uint64_t committed = 0;
  std::uint64_t aborted = 0;
  std::uint64_t dropped_records = 0;  ///< whose topic was removed or closed while they were staged
};

struct TransactionCounters {
  std::uint64_t ids = 0;
  std::uint64_t open = 0;
  std::uint64_t publishing = 0;
  std::uint64_t staged_bytes = 0;
  std::uint64_t oldest_age_ms = 0;  ///< of those that are open or publishing
  TransactionEnds ends;             ///< that this node has applied since its start
};

}  // namespace weir::broker
