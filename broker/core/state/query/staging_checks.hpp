// Whether a record batch may join a transaction, and whether staged ones may be published
// (docs/design/transactions.md). Runs on the core strand. Deterministic.
#pragma once

#include <expected>
#include <optional>
#include <string_view>

#include "broker/core/state/tables/tables.hpp"
#include "broker/core/state/tables/transactions/staging.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// The transactional id of an active transaction; null if that has ended.
[[nodiscard]] const TransactionalId* owner_of_transaction(const Tables& tables, wire::Stamp number);

/// The row of a transactional id, unless this producer is fenced.
[[nodiscard]] std::expected<TransactionalId, wire::Refused> find_unfenced(const Tables& tables, std::string_view name,
                                                                          TransactionalId::Producer producer);

/// For a request that may belong to an earlier transaction. Its retry has observed `now`.
[[nodiscard]] wire::Refused maybe_late(wire::Stamp now);

/// A batch on its way into a transaction.
struct Staging {
  wire::ProducerBatch producer;
  StagedRecords content;

  [[nodiscard]] std::string_view partition() const { return content.records.topics().front(); }
};

/// The refusal, or the batch if this transaction has it already, or null if it is to be staged by the entry at `index`.
[[nodiscard]] std::expected<const Producers::Batch*, wire::Refused> check_staging(
    const Tables& tables, const Staging& batch, std::optional<Producers::Partition> partition, raft::Index index);

/// The transaction that has to be published before this batch, being the last of its partition that was decided
/// earlier; 0 = none. Requires a batch of a decided transaction.
[[nodiscard]] wire::Stamp predecessor_of(const Tables& tables, const StagedBatch& batch);

/// For a request that takes_staged(): whether it publishes the very batches whose turn it is, or moves envelopes that
/// are still needed.
[[nodiscard]] bool may_take_staged(const Tables& tables, const wire::PublishView& events,
                                   const wire::RequestView& request);

}  // namespace weir::broker
