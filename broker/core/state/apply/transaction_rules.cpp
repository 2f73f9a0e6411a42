#include "broker/core/state/apply/transaction_rules.hpp"

#include <algorithm>
#include <utility>

#include "raft/check.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// No producer gets it: clients take it for a sign that their id is used up.
constexpr std::uint16_t kUsedUpEpoch = wire::kEpochLimit - 1;

[[nodiscard]] wire::Refused still_publishing() {
  return wire::refusal(wire::RefusalKind::transaction_busy,
                       "the transaction is committed, and its records are being published");
}

[[nodiscard]] wire::Refused none_is_open() {
  return wire::refusal(wire::RefusalKind::no_transaction, "the transaction is not open");
}

/// The cause is not kept. Clients get one code for all of check_commit().
[[nodiscard]] wire::Refused refused_before() {
  return wire::refusal(wire::RefusalKind::id_reuse, "this commit was refused before, so the transaction is aborted");
}

/// The keys of a transaction's rows.
template <class Table>
[[nodiscard]] auto keys_of_transaction(const Table& table, wire::Stamp number) {
  std::vector<typename std::remove_cvref_t<decltype(table.rows())>::key_type> keys;
  for (const auto& [key, row] : starting_with(table.rows(), number)) { keys.push_back(key); }
  return keys;
}

}  // namespace

wire::Outcome TransactionRules::change(const wire::KafkaChange& asked, wire::Stamp now) {
  const wire::Transactor& by = asked.transactor;
  if (state_.level() < wire::Level::transactions) {
    return wire::refusal(wire::RefusalKind::level_too_low,
                         "transactions need level " + to_string(wire::Level::transactions));
  }
  if (asked.action == wire::KafkaAction::init_transactions) { return init(by); }
  if (asked.action == wire::KafkaAction::cancel_transaction) { return cancel(by); }
  if (asked.action == wire::KafkaAction::revoke_producer) { return revoke(by.id); }
  const auto row = find_unfenced(tables_, by.id, {.id = by.producer_id, .epoch = by.epoch});
  if (!row) { return row.error(); }
  if (asked.action == wire::KafkaAction::extend_transaction) { return extend(asked, *row, now); }
  return asked.action == wire::KafkaAction::stage_offsets ? stage_offsets(asked, *row, now) : decide(asked, *row, now);
}

// --- epochs

wire::Outcome TransactionRules::init(const wire::Transactor& by) {
  TransactionalIds& ids = tables_.transactional_ids;
  const TransactionalId::Producer asking{.id = by.producer_id, .epoch = by.epoch};
  const TransactionalId* const known = ids.find(by.id);
  if (known != nullptr && asking.id != 0) {
    if (asking == known->previous) {
      return wire::KafkaChanged{.number = known->producer.id, .epoch = known->producer.epoch};
    }
    if (const auto own = find_unfenced(tables_, by.id, asking); !own) { return own.error(); }
  }
  if (known != nullptr && known->state == TransactionState::publishing) { return still_publishing(); }
  if (known == nullptr && ids.rows().size() >= kTransactionalIdsMax) {
    if (ids.index().idle.empty()) {
      return wire::refusal(wire::RefusalKind::quota, "100,000 transactions are open; retry when some have ended");
    }
    ids.erase(std::string(ids.index().idle.begin()->second));
  }
  TransactionalId row = fence(known == nullptr ? TransactionalId{} : *known);
  row.previous = asking;
  row.timeout_ms = by.timeout_ms;
  ids.put(by.id, row);
  return wire::KafkaChanged{.number = row.producer.id, .epoch = row.producer.epoch};
}

wire::Outcome TransactionRules::cancel(const wire::Transactor& by) {
  const TransactionalId* const known = tables_.transactional_ids.find(by.id);
  if (known == nullptr) { return find_unfenced(tables_, by.id, {}).error(); }
  if (!known->is_active() || (by.observed != 0 && by.observed != known->opened)) { return none_is_open(); }
  if (known->state == TransactionState::publishing) { return still_publishing(); }
  const wire::KafkaChanged cancelled{.number = known->opened};
  TransactionalId row = fence(*known);
  row.state = TransactionState::aborted;
  tables_.transactional_ids.put(by.id, row);
  return cancelled;
}

/// The next epoch would not do: the cluster that was restored may have given it out.
wire::Outcome TransactionRules::revoke(const std::string& id) {
  const TransactionalId* const known = tables_.transactional_ids.find(id);
  if (known == nullptr) { return find_unfenced(tables_, id, {}).error(); }
  if (known->state == TransactionState::open) { cancel({.id = id}); }
  TransactionalId row = *tables_.transactional_ids.find(id);
  row.producer.epoch = kUsedUpEpoch;
  row.previous = {};
  tables_.transactional_ids.put(id, row);
  return wire::KafkaChanged{};
}

TransactionalId TransactionRules::fence(const TransactionalId& row) {
  WEIR_CHECK(row.state != TransactionState::publishing);
  if (row.state == TransactionState::open) { discard(row.opened); }
  TransactionalId::Producer next{.id = row.producer.id, .epoch = static_cast<std::uint16_t>(row.producer.epoch + 1)};
  if (next.id == 0 || next.epoch >= kUsedUpEpoch) { next = {.id = tables_.kafka.producers.new_id(state_.time_ms())}; }
  return {.producer = next, .timeout_ms = row.timeout_ms, .since_ms = state_.time_ms()};
}

// --- an open transaction

std::optional<wire::Refused> TransactionRules::check_parts(const wire::KafkaChange& asked, std::size_t parts) const {
  if (parts > kTransactionPartsMax) {
    return wire::refusal(wire::RefusalKind::quota_exceeded, "a transaction has at most 10,000 partitions and offsets");
  }
  const std::size_t more = asked.bytes() + (asked.offsets.size() * asked.name.size());
  if (tables_.transaction_partitions.saved_bytes() + tables_.staged_offsets.saved_bytes() + more >
      kTransactionPartBytesMax) {
    return wire::refusal(
        wire::RefusalKind::quota,
        "the partitions and offsets of all transactions have at most 16 MiB; retry when some have ended");
  }
  return std::nullopt;
}

wire::Outcome TransactionRules::extend(const wire::KafkaChange& asked, TransactionalId row, wire::Stamp now) {
  if (asked.transactor.observed < row.decided) { return maybe_late(now); }
  if (row.state == TransactionState::publishing) { return still_publishing(); }
  if (row.state != TransactionState::open) {
    row.state = TransactionState::open;
    row.opened = now;
    row.since_ms = state_.time_ms();
    row.parts = 0;
  }
  std::set<TransactionPartition::Key> added;
  for (const wire::KafkaOffset& each : asked.offsets) {
    TransactionPartition::Key key(row.opened, each.partition);
    if (tables_.transaction_partitions.find(key) == nullptr) { added.insert(std::move(key)); }
  }
  row.parts += static_cast<std::uint32_t>(added.size());
  if (auto refused = check_parts(asked, row.parts)) { return *std::move(refused); }
  for (const TransactionPartition::Key& key : added) { tables_.transaction_partitions.put(key, {}); }
  tables_.transactional_ids.put(asked.transactor.id, row);
  return wire::KafkaChanged{.number = now};
}

wire::Outcome TransactionRules::stage_offsets(const wire::KafkaChange& asked, TransactionalId row, wire::Stamp now) {
  if (row.state != TransactionState::open) { return none_is_open(); }
  if (asked.transactor.observed < std::max(row.aborted, row.sent_offsets)) { return maybe_late(now); }
  const auto key_for = [&](const wire::KafkaOffset& each) {
    return StagedOffset::Key(row.opened, {asked.name, each.partition});
  };
  for (const wire::KafkaOffset& each : asked.offsets) {
    row.parts += tables_.staged_offsets.find(key_for(each)) == nullptr ? 1U : 0U;
  }
  if (auto refused = check_parts(asked, row.parts)) { return *std::move(refused); }
  if (auto refused = tables_.kafka.groups.prepare_commit(asked, when())) { return *std::move(refused); }
  for (const wire::KafkaOffset& each : asked.offsets) {
    if (!takes_commits(tables_, each.partition)) { continue; }
    tables_.staged_offsets.put(
        key_for(each),
        {.offset = each.offset, .metadata = each.metadata, .leader_epoch = each.leader_epoch, .sent = now});
  }
  row.sent_offsets = now;
  tables_.transactional_ids.put(asked.transactor.id, row);
  return wire::KafkaChanged{.number = now};
}

std::uint64_t TransactionRules::stage(const Staging& batch, TopicId partition, const wire::EventResult& envelope) {
  const wire::PublishView& records = batch.content.records;
  const TransactionPartition::Key key(tables_.transactional_ids.find(batch.content.transactional_id)->opened,
                                      batch.partition());
  const TransactionPartition before = *tables_.transaction_partitions.find(key);
  tables_.transaction_partitions.put(
      key, {.first_sequence = before.records == 0 ? batch.producer.sequence : before.first_sequence,
            .records = before.records + records.event_count()});
  tables_.staged_batches.put(envelope.position, {.transaction = key.first,
                                                 .order = envelope.position,
                                                 .offset = envelope.offset,
                                                 .stored_ms = envelope.time_ms,
                                                 .partition = partition,
                                                 .records = records.event_count(),
                                                 .bytes = static_cast<std::uint32_t>(records.bytes().size())});
  const auto is_own = [&](const StagedId::Key& each) {
    return tables_.staged_ids.find(each)->transaction == key.first;
  };
  for (const auto& [hash, content] : batch.ids) {
    if (std::ranges::any_of(reservations_of(tables_, hash), is_own)) { continue; }
    tables_.staged_ids.put({envelope.position, hash}, {.transaction = key.first, .content = content});
  }
  return before.records;
}

void TransactionRules::overtake(const StagedId::Key& reservation) {
  StagedId row = *tables_.staged_ids.find(reservation);
  row.is_overtaken = true;
  tables_.staged_ids.put(reservation, row);
}

void TransactionRules::moved(Position position, const wire::EventResult& envelope) {
  StagedBatch batch = *tables_.staged_batches.find(position);
  batch.offset = envelope.offset;
  batch.stored_ms = envelope.time_ms;
  tables_.staged_batches.erase(position);
  tables_.staged_batches.put(envelope.position, batch);
}

// --- its end

wire::Outcome TransactionRules::decide(const wire::KafkaChange& asked, TransactionalId row, wire::Stamp now) {
  const bool commits = asked.action == wire::KafkaAction::commit_transaction;
  if (commits && row.state == TransactionState::refused) { return refused_before(); }
  if (row.state != TransactionState::open) {
    const bool has_committed = row.state == TransactionState::publishing || row.state == TransactionState::committed;
    if (commits != has_committed) { return none_is_open(); }
    if (row.decided == 0) {
      // Nothing was open yet, but a late copy of this abort must not end the first transaction.
      row.decided = now;
      tables_.transactional_ids.put(asked.transactor.id, row);
    }
    return wire::KafkaChanged{.number = now};
  }
  if (row.decided != 0 && asked.transactor.observed < row.opened) { return maybe_late(now); }
  row.decided = now;
  const bool is_checked = commits && state_.level() >= wire::Level::whole_transactions;
  auto refused = is_checked ? check_commit(tables_, row.opened) : std::nullopt;
  if (commits && !refused) {
    row.state = TransactionState::publishing;
    for (const TransactionPartition::Key& key : keys_of_transaction(tables_.transaction_partitions, row.opened)) {
      TransactionPartition partition = *tables_.transaction_partitions.find(key);
      partition.decided = now;
      tables_.transaction_partitions.put(key, partition);
    }
  } else {
    const bool keeps_refusal = refused && state_.level() >= wire::Level::refused_commits;
    row.state = keeps_refusal ? TransactionState::refused : TransactionState::aborted;
    row.aborted = now;
    row.since_ms = state_.time_ms();
    discard(row.opened);
  }
  tables_.transactional_ids.put(asked.transactor.id, row);
  complete(row.opened);
  if (refused) { return *std::move(refused); }
  return wire::KafkaChanged{.number = now};
}

void TransactionRules::discard(wire::Stamp number) {
  erase_parts(number);
  discarded_.push_back(number);
  ++ends_.aborted;
}

void TransactionRules::take(Position position) {
  const StagedBatch batch = *tables_.staged_batches.find(position);
  tables_.staged_batches.erase(position);
  const auto& ids = tables_.staged_ids.rows();
  for (auto id = ids.lower_bound(StagedId::Key(batch.order, {})); id != ids.end() && id->first.first == batch.order;) {
    tables_.staged_ids.erase(StagedId::Key((id++)->first));
  }
  unstaged_.insert(batch.partition);
  complete(batch.transaction);
}

void TransactionRules::lose_batches_before(Offset first_kept) {
  const auto& rows = tables_.staged_batches.rows();
  while (!rows.empty() && rows.begin()->second.offset < first_kept) {
    const auto [position, batch] = *rows.begin();
    const TransactionalId* const owner = owner_of_transaction(tables_, batch.transaction);
    if (owner != nullptr && owner->state == TransactionState::open) {
      cancel({.id = tables_.transactional_ids.index().active.at(batch.transaction)});
    } else if (owner != nullptr) {
      count_dropped(batch.records);
    }
    take(position);
  }
}

void TransactionRules::complete(wire::Stamp number) {
  if (tables_.staged_batches.index().size_of(number).batches > 0) { return; }
  const TransactionalId* const owner = owner_of_transaction(tables_, number);
  if (owner == nullptr || owner->state != TransactionState::publishing) { return; }
  for (const StagedOffset::Key& key : keys_of_transaction(tables_.staged_offsets, number)) {
    store_offset(key.second, *tables_.staged_offsets.find(key));
  }
  erase_parts(number);
  TransactionalId row = *owner;
  row.state = TransactionState::committed;
  row.since_ms = state_.time_ms();
  tables_.transactional_ids.put(std::string(tables_.transactional_ids.index().active.at(number)), row);
  ++ends_.committed;
}

/// It goes with its group or its topic, as it would have if it had been stored when it was sent.
void TransactionRules::store_offset(const StagedOffset::Subject& subject, const StagedOffset& staged) {
  const auto& [group, partition] = subject;
  const auto id = tables_.topics.find(values::whole_topic(partition));
  if (staged.sent == 0 || !id || tables_.kafka.groups.find(group) == nullptr) { return; }
  const Topic topic = tables_.topics[*id];
  const bool survives = topic.expired && state_.level() >= wire::Level::lifecycle;
  if (!survives && (topic.removed || staged.sent < wire::stamp_of(topic.claims_before))) { return; }
  if (staged.sent < wire::stamp_of(topic.created_at)) { return; }
  tables_.kafka.groups.store_offset(group, {partition, staged.offset, staged.metadata, staged.leader_epoch}, when());
  supersede(subject, staged.sent);
}

void TransactionRules::supersede(const StagedOffset::Subject& subject, wire::Stamp sent) {
  const auto& all = tables_.staged_offsets.index().by_subject;
  for (auto each = all.lower_bound({subject, 0}); each != all.end() && each->first == subject;) {
    const StagedOffset::Key key((each++)->second, subject);
    if (tables_.staged_offsets.find(key)->sent < sent) { tables_.staged_offsets.put(key, {}); }
  }
}

void TransactionRules::erase_parts(wire::Stamp number) {
  for (const auto& key : keys_of_transaction(tables_.transaction_partitions, number)) {
    tables_.transaction_partitions.erase(key);
  }
  for (const auto& key : keys_of_transaction(tables_.staged_offsets, number)) { tables_.staged_offsets.erase(key); }
}

// --- the end of the entry

bool TransactionRules::go_on(std::size_t looks) {
  const StagedBatch::Index& staged = tables_.staged_batches.index();
  for (; !discarded_.empty(); discarded_.pop_back()) {
    while (staged.size_of(discarded_.back()).batches > 0) {
      if (!drop(starting_with(staged.in_order, discarded_.back()).front().second, looks)) { return false; }
    }
  }
  for (; !removed_.empty(); removed_.pop_back()) {
    while (staged.size_of(removed_.back()).batches > 0) {
      if (looks == 0) { return false; }
      const Position position = starting_with(staged.by_partition, removed_.back()).front().second;
      const StagedBatch& batch = *tables_.staged_batches.find(position);
      count_dropped(batch.records);
      tables_.transaction_partitions.put({batch.transaction, std::string(tables_.topics[batch.partition].name)}, {});
      static_cast<void>(drop(position, looks));
    }
  }
  return true;
}

bool TransactionRules::drop(Position position, std::size_t& budget) {
  if (budget == 0) { return false; }
  const std::size_t ids_before = tables_.staged_ids.rows().size();
  take(position);
  budget -= std::min(budget, 1 + ids_before - tables_.staged_ids.rows().size());
  return true;
}

void TransactionRules::finish(Applied& applied) {
  WEIR_CHECK(discarded_.empty() && removed_.empty());
  applied.transactions = ends_;
  applied.touched.insert(applied.touched.end(), unstaged_.begin(), unstaged_.end());
}

}  // namespace weir::broker
