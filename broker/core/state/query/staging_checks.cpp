#include "broker/core/state/query/staging_checks.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <string>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] std::optional<wire::Refused> check_staging_room(const StagedBatches& staged, wire::Stamp transaction,
                                                              std::uint64_t bytes) {
  const StagedSize own = staged.index().size_of(transaction);
  if (own.batches >= kStagedMax.batches / 2 || own.bytes + bytes > kStagedMax.bytes / 2) {
    return wire::refusal(wire::RefusalKind::quota_exceeded,
                         "a transaction has at most 2 GiB and 250,000 batches; abort it, and commit more often");
  }
  if (staged.rows().size() >= kStagedMax.batches || staged.index().bytes + bytes > kStagedMax.bytes) {
    return wire::refusal(
        wire::RefusalKind::quota,
        "all transactions together have at most 4 GiB and 500,000 batches; retry when some have ended");
  }
  return std::nullopt;
}

[[nodiscard]] bool may_move_staged(const StagedBatches& staged, const wire::RequestView& request) {
  const auto is_staged = [&staged](const wire::Take& take) { return staged.find(take.position) != nullptr; };
  return request.takes.size() == request.event_count && std::ranges::all_of(request.takes, is_staged) &&
         std::ranges::adjacent_find(request.takes, std::greater_equal{}, &wire::Take::position) == request.takes.end();
}

}  // namespace

const TransactionalId* owner_of_transaction(const Tables& tables, wire::Stamp number) {
  const auto& active = tables.transactional_ids.index().active;
  const auto found = active.find(number);
  return found == active.end() ? nullptr : tables.transactional_ids.find(found->second);
}

std::expected<TransactionalId, wire::Refused> find_unfenced(const Tables& tables, std::string_view name,
                                                            TransactionalId::Producer producer) {
  const TransactionalId* const row = tables.transactional_ids.find(name);
  if (row == nullptr) {
    return std::unexpected(wire::refusal(wire::RefusalKind::no_transactional_id,
                                         "the transactional id is not known, or was unused for long"));
  }
  if (row->producer != producer) {
    return std::unexpected(wire::refusal(wire::RefusalKind::old_epoch,
                                         "the producer is fenced: by a newer one, by its timeout, or by an operator"));
  }
  return *row;
}

wire::Refused maybe_late(wire::Stamp now) {
  return {.kind = wire::RefusalKind::maybe_late,
          .event = 0,
          .offset = Offset{now},
          .detail = "the request may belong to an earlier transaction; retry it on this connection"};
}

std::expected<const Producers::Batch*, wire::Refused> check_staging(const Tables& tables, const Staging& batch,
                                                                    std::optional<Producers::Partition> partition,
                                                                    raft::Index index) {
  const wire::ProducerBatch& producer = batch.producer;
  const auto row = find_unfenced(tables, batch.content.transactional_id, {.id = producer.id, .epoch = producer.epoch});
  if (!row) { return std::unexpected(row.error()); }
  const TransactionPartition* const added =
      tables.transaction_partitions.find(TransactionPartition::Key(row->opened, batch.partition()));
  if (row->state != TransactionState::open || added == nullptr) {
    return std::unexpected(
        wire::refusal(wire::RefusalKind::no_transaction, "the partition is not part of an open transaction"));
  }
  // All batches of a committed transaction were staged, so their sequence numbers tell a late copy, if they are known.
  const Producers& producers = tables.kafka.producers;
  const TopicId topic = tables.topics.find(values::whole_topic(batch.partition())).value();
  const wire::Stamp removed = wire::stamp_of(tables.topics[topic].claims_before);
  const wire::Stamp needed =
      producers.remembers(producer.id, partition) ? row->aborted : std::max(row->decided, removed);
  if (batch.content.observed < needed) { return std::unexpected(maybe_late(wire::stamp_of(index))); }

  auto earlier = producers.check(producer, batch.content.records.event_count(), partition, tables.levels.level());
  if (!earlier) { return earlier; }
  const std::uint64_t records_before =
      (wire::kSequenceLimit + producer.sequence - added->first_sequence) % wire::kSequenceLimit;
  const bool fits =
      *earlier != nullptr ? records_before < added->records : added->records == 0 || records_before == added->records;
  if (!fits) {
    return std::unexpected(
        wire::refusal(wire::RefusalKind::out_of_sequence, "the sequence number does not belong to this transaction"));
  }
  if (*earlier != nullptr) { return earlier; }
  if (auto refused = check_staging_room(tables.staged_batches, row->opened, batch.content.records.bytes().size())) {
    return std::unexpected(*std::move(refused));
  }
  return nullptr;
}

bool takes_commits(const Tables& tables, std::string_view partition) {
  return tables.topics.has_partition(partition) ||
         (tables.levels.level() >= wire::Level::lifecycle && tables.topics.find_expired(partition));
}

std::vector<StagedId::Key> reservations_of(const Tables& tables, storage::IdHash hash) {
  const auto& reserved = tables.staged_ids.index().reserved;
  std::vector<StagedId::Key> keys;
  for (auto each = reserved.lower_bound({hash, Position{}}); each != reserved.end() && each->first == hash; ++each) {
    keys.emplace_back(each->second, hash);
  }
  return keys;
}

bool is_committed(const Tables& tables, const StagedId::Key& reservation) {
  const TransactionalId* const owner = owner_of_transaction(tables, tables.staged_ids.find(reservation)->transaction);
  return owner != nullptr && owner->state == TransactionState::publishing;
}

bool has_committed_records(const Tables& tables, std::string_view partition) {
  const auto& writers = tables.transaction_partitions.index().writers;
  const auto decided = writers.lower_bound({std::string(partition), 1, 0});
  return decided != writers.end() && std::get<0>(*decided) == partition;
}

wire::Refused commit_is_in_the_way() {
  return wire::refusal(wire::RefusalKind::transaction_busy,
                       "a committed transaction is still being published, and this write has to follow it; nothing "
                       "was stored, retry");
}

std::optional<wire::Refused> check_room_for_ids(const Tables& tables, const Staging& batch) {
  if (tables.staged_ids.rows().size() + batch.ids.size() <= kStagedIdsMax) { return std::nullopt; }
  return wire::refusal(wire::RefusalKind::quota_exceeded,
                       "all transactions together have at most 1,000,000 records with ids; abort this one, and commit "
                       "more often");
}

std::optional<wire::Refused> check_commit(const Tables& tables, wire::Stamp number) {
  if (tables.staged_ids.index().overtaken.contains(number)) {
    return wire::refusal(wire::RefusalKind::id_reuse,
                         "a claim or another event has taken the id of a record, so the transaction is aborted");
  }
  for (const auto& [key, partition] : starting_with(tables.transaction_partitions.rows(), number)) {
    if (partition.records > 0 && tables.topics.is_closed(key.second)) {
      return wire::refusal(wire::RefusalKind::topic_closed,
                           "topic '" + key.second + "' was closed, so the transaction is aborted");
    }
  }
  return std::nullopt;
}

wire::Stamp predecessor_of(const Tables& tables, const StagedBatch& batch) {
  const auto& writers = tables.transaction_partitions.index().writers;
  const std::string partition(tables.topics[batch.partition].name);
  const auto own = writers.lower_bound({partition, owner_of_transaction(tables, batch.transaction)->decided, 0});
  if (own == writers.begin()) { return 0; }
  const auto& [name, decided, number] = *std::prev(own);
  return name == partition && decided != 0 ? number : 0;
}

bool may_take_staged(const Tables& tables, const wire::PublishView& events, const wire::RequestView& request) {
  const StagedBatches& staged = tables.staged_batches;
  if (events.topics()[events.topic_number(request.first_event)] == kStagingTopic) {
    return may_move_staged(staged, request);
  }
  const StagedBatch* const first = staged.find(request.takes.front().position);
  const TransactionalId* const owner = first == nullptr ? nullptr : owner_of_transaction(tables, first->transaction);
  if (owner == nullptr || owner->state != TransactionState::publishing) { return false; }

  auto waiting = starting_with(staged.index().in_order, first->transaction);
  std::uint64_t ordinal = request.first_event;
  for (const wire::Take& take : request.takes) {
    if (waiting.empty() || waiting.front().second != take.position || take.ordinal != ordinal) { return false; }
    const StagedBatch& batch = *staged.find(take.position);
    if (predecessor_of(tables, batch) != 0) { return false; }
    ordinal += batch.records;
    waiting.advance(1);
  }
  return ordinal == request.first_event + request.event_count;
}

}  // namespace weir::broker
