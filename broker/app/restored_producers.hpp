// Fences the transactional producers in a log that may have lost its end (docs/design/kafka.md#restores).
// Pure: no thread rule.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "broker/core/state/tables/transactions/transaction_tables.hpp"
#include "raft/entry.hpp"

namespace weir::broker {

struct RestoredProducers {
  std::vector<std::string> ids = {};  ///< transactional ids
  std::size_t open = 0;               ///< how many of them have an open transaction

  [[nodiscard]] static RestoredProducers of(const TransactionalIds& table);
  /// The entries that fence them all.
  [[nodiscard]] std::vector<raft::Entry> fencing_entries(raft::Index after, raft::Term term) const;
};

}  // namespace weir::broker
