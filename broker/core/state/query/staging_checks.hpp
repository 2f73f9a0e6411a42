// Whether a record batch may join a transaction, and whether staged ones may be published
// (docs/design/kafka.md#transactions). Runs on the core strand. Deterministic.
#pragma once

#include <expected>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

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
  std::map<storage::IdHash, wire::Hash128> ids = {};  ///< that it reserves, with their content

  [[nodiscard]] std::string_view partition() const { return content.records.topics().front(); }
};

/// The refusal, or the batch if this transaction has it already, or null if it is to be staged by the entry at `index`.
[[nodiscard]] std::expected<const Producers::Batch*, wire::Refused> check_staging(
    const Tables& tables, const Staging& batch, std::optional<Producers::Partition> partition, raft::Index index);

[[nodiscard]] inline Producers::Partition producers_partition(const Topics& topics, TopicId id) {
  return {.id = id, .removed_at = topics[id].claims_before};
}

/// Whether Kafka's groups can have an offset there. From Level::lifecycle on, offsets outlive an expired topic.
[[nodiscard]] bool takes_commits(const Tables& tables, std::string_view partition);

// --- all or nothing (docs/design/kafka.md#all-or-nothing)

/// One for each transaction that has reserved this id.
[[nodiscard]] std::vector<StagedId::Key> reservations_of(const Tables& tables, storage::IdHash hash);
/// Whether the transaction of this reservation is being published.
[[nodiscard]] bool is_committed(const Tables& tables, const StagedId::Key& reservation);
/// Whether a transaction that has records in this partition is being published.
[[nodiscard]] bool has_committed_records(const Tables& tables, std::string_view partition);
/// For a write that has to wait for such a transaction. The leader retries it.
[[nodiscard]] wire::Refused commit_is_in_the_way();
[[nodiscard]] std::optional<wire::Refused> check_room_for_ids(const Tables& tables, const Staging& batch);
/// The refusal if not all records of this open transaction could be stored.
[[nodiscard]] std::optional<wire::Refused> check_commit(const Tables& tables, wire::Stamp number);

// --- the order of publishing

/// The transaction that has to be published before this batch, being the last of its partition that was decided
/// earlier; 0 = none. Requires a batch of a decided transaction.
[[nodiscard]] wire::Stamp predecessor_of(const Tables& tables, const StagedBatch& batch);

/// For a request that takes_staged(): whether it publishes the very batches whose turn it is, or moves envelopes that
/// are still needed.
[[nodiscard]] bool may_take_staged(const Tables& tables, const wire::PublishView& events,
                                   const wire::RequestView& request);

}  // namespace weir::broker
