#include "tests/sim/checkers/transaction_model.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "tests/sim/checkers/model_event.hpp"

namespace weir::sim {
namespace {

constexpr std::uint64_t kIdleIdKeptMs = 604'800'000;

[[nodiscard]] wire::Outcome refused_as(wire::RefusalKind kind) {
  return wire::refusal(kind, {});
}

}  // namespace

wire::Outcome TransactionModel::apply(const wire::KafkaChange& change, wire::Stamp now) {
  const wire::Transactor& by = change.transactor;
  if (change.action == wire::KafkaAction::init_transactions) { return init(by); }
  if (change.action == wire::KafkaAction::cancel_transaction) { return cancel(by); }
  if (auto refused = refuse_fenced(by.id, by.producer_id, by.epoch)) { return *refused; }
  Row& row = rows_.at(by.id);
  if (change.action == wire::KafkaAction::extend_transaction) { return extend(row, change, now); }
  return change.action == wire::KafkaAction::stage_offsets ? stage_offsets(row, change, now) : end(row, change, now);
}

// --- epochs

std::optional<wire::Outcome> TransactionModel::refuse_fenced(const std::string& id, std::uint64_t producer_id,
                                                             std::uint16_t epoch) {
  if (!rows_.contains(id)) { return refused_as(wire::RefusalKind::no_transactional_id); }
  if (rows_.at(id).producer == wire::ProducerBatch{.id = producer_id, .epoch = epoch}) { return std::nullopt; }
  ++coverage_.fenced_transactions;
  return refused_as(wire::RefusalKind::old_epoch);
}

wire::Outcome TransactionModel::init(const wire::Transactor& by) {
  const wire::ProducerBatch asking{.id = by.producer_id, .epoch = by.epoch};
  const bool raises_own = asking.id != 0 && rows_.contains(by.id);
  Row& row = rows_[by.id];
  if (!raises_own || asking != row.previous) {
    if (raises_own && asking != row.producer) { return refused_as(wire::RefusalKind::old_epoch); }
    if (row.state == State::publishing) { return refused_as(wire::RefusalKind::transaction_busy); }
    fence(row);
    row.previous = asking;
  }
  return wire::KafkaChanged{.number = row.producer.id, .epoch = row.producer.epoch};
}

wire::Outcome TransactionModel::cancel(const wire::Transactor& by) {
  if (!rows_.contains(by.id)) { return refused_as(wire::RefusalKind::no_transactional_id); }
  Row& row = rows_.at(by.id);
  const wire::Stamp number = row.opened;
  if (!row.is_active() || (by.observed != 0 && by.observed != number)) {
    return refused_as(wire::RefusalKind::no_transaction);
  }
  if (row.state == State::publishing) { return refused_as(wire::RefusalKind::transaction_busy); }
  ++(by.observed == 0 ? coverage_.cancelled_transactions : coverage_.overdue_transactions);
  fence(row);
  row.state = State::aborted;
  return wire::KafkaChanged{.number = number};
}

void TransactionModel::fence(Row& row) {
  become_idle(row, State::empty);
  wire::ProducerBatch next = row.producer;
  if (next.id == 0) {
    next.id = producers_.new_id(time_ms_);
  } else {
    ++next.epoch;
  }
  row = {.producer = next, .idle_since_ms = time_ms_};
}

void TransactionModel::become_idle(Row& row, State state) {
  for (const Batch& batch : row.content.batches) { owners_.erase(batch.envelope); }
  row.content = {};
  row.state = state;
  row.idle_since_ms = time_ms_;
}

void TransactionModel::end_idle(std::uint64_t time_ms) {
  const auto oldest = std::ranges::min_element(
      rows_, {}, [](const auto& named) { return std::pair(named.second.is_active(), named.second.idle_since_ms); });
  if (oldest != rows_.end() && !oldest->second.is_active() && oldest->second.idle_since_ms + kIdleIdKeptMs < time_ms) {
    rows_.erase(oldest);
  }
}

// --- an open transaction

wire::Outcome TransactionModel::extend(Row& row, const wire::KafkaChange& change, wire::Stamp now) {
  if (change.transactor.observed < row.decided) { return refused_as(wire::RefusalKind::maybe_late); }
  if (row.state == State::publishing) { return refused_as(wire::RefusalKind::transaction_busy); }
  if (std::exchange(row.state, State::open) != State::open) { row.opened = now; }
  intents_.took_effect(intent_of(change.transactor), row.opened, "AddPartitionsToTxn");
  for (const wire::KafkaOffset& each : change.offsets) { row.content.partitions.try_emplace(each.partition); }
  return wire::KafkaChanged{.number = now};
}

wire::Outcome TransactionModel::stage_offsets(Row& row, const wire::KafkaChange& change, wire::Stamp now) {
  if (row.state != State::open) { return refused_as(wire::RefusalKind::no_transaction); }
  if (change.transactor.observed < std::max(row.aborted, row.sent_offsets)) {
    return refused_as(wire::RefusalKind::maybe_late);
  }
  wire::Outcome standing = consumers_.apply(
      {.action = wire::KafkaAction::commit, .name = change.name, .committer = change.committer}, {}, time_ms_);
  if (standing != wire::Outcome(wire::KafkaChanged{})) { return standing; }
  intents_.took_effect(intent_of(change.transactor), row.opened, "TxnOffsetCommit");
  for (const wire::KafkaOffset& each : change.offsets) { row.content.offsets[each.partition] = {each, now}; }
  row.sent_offsets = now;
  return wire::KafkaChanged{.number = now};
}

std::optional<wire::Outcome> TransactionModel::decide(const wire::ProducerBatch& batch,
                                                      const broker::StagedRecords& staged) {
  const std::string id(staged.transactional_id);
  const std::string partition(staged.records.topics().front());
  if (auto refused = refuse_fenced(id, batch.id, batch.epoch)) { return refused; }
  const Row& row = rows_.at(id);
  if (row.state != State::open || !row.content.partitions.contains(partition)) {
    return refused_as(wire::RefusalKind::no_transaction);
  }
  const wire::Stamp if_forgotten = std::max(row.decided, removals_[std::string(topic_in(partition))]);
  if (staged.observed < (producers_.remembers(batch.id, partition) ? row.aborted : if_forgotten)) {
    return refused_as(wire::RefusalKind::maybe_late);
  }
  auto earlier = producers_.decide(batch, partition, staged.records.event_count(), wire::Level::transactions);
  if (earlier && std::holds_alternative<wire::Refused>(*earlier)) { return earlier; }
  const auto [first, records, is_closed] = row.content.partitions.at(partition);
  const bool is_own = earlier ? batch.sequence >= first && batch.sequence < first + records
                              : records == 0 || batch.sequence == first + records;
  if (!is_own) { return refused_as(wire::RefusalKind::out_of_sequence); }
  if (earlier) { std::get<wire::Published>(*earlier).results.resize(1); }
  return earlier;
}

std::uint32_t TransactionModel::stage(const wire::ProducerBatch& batch, const broker::StagedRecords& staged,
                                      std::uint64_t envelope, std::map<std::string, std::string> reserved) {
  Row& row = rows_.at(std::string(staged.transactional_id));
  const std::string name(staged.records.topics().front());
  intents_.took_effect(intents_.intent_of_record(staged.records.event(0).body), row.opened, "batch");
  row.content.batches.push_back({.envelope = envelope,
                                 .partition = name,
                                 .bytes = staged.records.bytes().size(),
                                 .reserved = std::move(reserved)});
  owners_[envelope] = &row;
  Partition& partition = row.content.partitions.at(name);
  if (partition.records == 0) { partition.first_sequence = batch.sequence; }
  return std::exchange(partition.records, partition.records + staged.records.event_count());
}

void TransactionModel::move(std::uint64_t envelope, std::uint64_t to) {
  Row* const row = owners_.at(envelope);
  owners_.erase(envelope);
  owners_[to] = row;
  std::ranges::find(row->content.batches, envelope, &Batch::envelope)->envelope = to;
  ++coverage_.moved_batches;
}

void TransactionModel::close_topic(const std::string& topic) {
  for (Row& row : rows_ | std::views::values) {
    const auto written = row.content.partitions.find(topic);
    if (written != row.content.partitions.end()) { written->second.is_closed = written->second.records > 0; }
  }
}

void TransactionModel::remove_topic(const std::string& topic, wire::Stamp now) {
  removals_[topic] = now;
  intents_.remove_topic(topic);
  for (Row& row : rows_ | std::views::values) {
    std::erase_if(row.content.offsets, [&topic](const auto& each) { return topic_in(each.first) == topic; });
    coverage_.dropped_batches += std::erase_if(row.content.batches, [&](const Batch& batch) {
      if (topic_in(batch.partition) != topic) { return false; }
      row.content.partitions[batch.partition] = {};
      owners_.erase(batch.envelope);
      return true;
    });
    complete_if_published(row);
  }
}

// --- its end

wire::Outcome TransactionModel::end(Row& row, const wire::KafkaChange& change, wire::Stamp now) {
  const bool commits = change.action == wire::KafkaAction::commit_transaction;
  if (commits && row.state == State::refused) { return refused_as(wire::RefusalKind::id_reuse); }
  if (row.state != State::open) {
    if (commits != (row.state == State::publishing || row.state == State::committed)) {
      return refused_as(wire::RefusalKind::no_transaction);
    }
    if (row.decided == 0) { row.decided = now; }
    return wire::KafkaChanged{.number = now};
  }
  if (row.decided != 0 && change.transactor.observed < row.opened) { return refused_as(wire::RefusalKind::maybe_late); }
  intents_.took_effect(intent_of(change.transactor), row.opened, "EndTxn");
  row.decided = now;
  const bool is_refused =
      commits && std::ranges::any_of(row.content.partitions | std::views::values, &Partition::is_closed);
  if (is_refused) { intents_.refused(row.opened); }
  if (commits && !is_refused) {
    std::size_t bytes = 0;
    for (const Batch& batch : row.content.batches) { bytes += batch.bytes; }
    row.content.is_small = bytes <= whole_bytes_;
    row.state = State::publishing;
    intents_.committed(row.opened);
    complete_if_published(row);
  } else {
    ++coverage_.aborted_transactions;
    row.aborted = now;
    become_idle(row, is_refused ? State::refused : State::aborted);
  }
  if (is_refused) { return refused_as(wire::RefusalKind::topic_closed); }
  return wire::KafkaChanged{.number = now};
}

bool TransactionModel::has_turn(const Row& row, const std::string& partition) const {
  return std::ranges::none_of(rows_ | std::views::values, [&](const Row& other) {
    const auto written = other.content.partitions.find(partition);
    return other.state == State::publishing && other.decided < row.decided &&
           written != other.content.partitions.end() && written->second.records > 0;
  });
}

bool TransactionModel::publish(const wire::PublishView& entry, const wire::RequestView& request) {
  const auto owner = owners_.find(request.takes.front().position.value);
  if (owner == owners_.end() || owner->second->state != State::publishing) { return false; }
  Row& row = *owner->second;
  std::deque<Batch>& batches = row.content.batches;
  for (std::size_t i = 0; i < request.takes.size(); ++i) {
    if (i == batches.size() || batches[i].envelope != request.takes[i].position.value ||
        !has_turn(row, batches[i].partition)) {
      return false;
    }
  }
  for (const wire::Take& take : request.takes) {
    owners_.erase(take.position.value);
    batches.pop_front();
  }
  for (std::uint32_t i = 0; i < request.event_count; ++i) {
    const wire::EventView record = entry.event(request.first_event + i);
    intents_.published(std::string(record.topic), record.body);
  }
  coverage_.transaction_pieces += batches.empty() ? 0U : 1U;
  if (row.content.is_small && !batches.empty()) { verdict_.fail("a small transaction appears in pieces"); }
  complete_if_published(row);
  return true;
}

void TransactionModel::complete_if_published(Row& row) {
  if (row.state != State::publishing || !row.content.batches.empty()) { return; }
  IntentChecker::Offsets offsets;
  for (const auto& [offset, sent] : row.content.offsets | std::views::values) {
    offsets[offset.partition] = offset.offset;
    if (sent < offsets_sent_[offset.partition]) {
      ++coverage_.overtaken_offsets;
    } else if (consumers_.store_offset(kTransactionsGroup, offset)) {
      offset_stored(offset.partition, sent);
    }
  }
  intents_.completed(row.opened, offsets);
  ++coverage_.committed_transactions;
  become_idle(row, State::committed);
}

// --- questions

bool TransactionModel::has_other_body(std::string_view topic, const std::string& id, std::string_view body) const {
  const auto differs = [&](const Batch& batch) {
    return topic_in(batch.partition) == topic && batch.reserved.contains(id) && batch.reserved.at(id) != body;
  };
  return std::ranges::any_of(rows_ | std::views::values,
                             [&differs](const Row& row) { return std::ranges::any_of(row.content.batches, differs); });
}

bool TransactionModel::has_batches_in(const std::string& partition) const {
  return std::ranges::any_of(rows_ | std::views::values, [&partition](const Row& row) {
    return std::ranges::count(row.content.batches, partition, &Batch::partition) > 0;
  });
}

bool TransactionModel::is_publishing_to(const std::string& partition) const {
  return std::ranges::any_of(rows_ | std::views::values, [&partition](const Row& row) {
    const auto written = row.content.partitions.find(partition);
    return row.state == State::publishing && written != row.content.partitions.end() && written->second.records > 0;
  });
}

std::string TransactionModel::active_id() const {
  const auto active = std::ranges::find_if(rows_, [](const auto& named) { return named.second.is_active(); });
  return active == rows_.end() ? std::string() : active->first;
}

bool TransactionModel::has_rows_of(const broker::LocalState& state) const {
  const broker::Tables& tables = state.tables();
  const auto is_same_id = [](const auto& theirs, const auto& own) {
    return theirs.first == own.first && theirs.second.state == own.second.state &&
           theirs.second.producer.id == own.second.producer.id &&
           theirs.second.producer.epoch == own.second.producer.epoch;
  };
  const auto is_same_batch = [](const auto& theirs, const auto& own) {
    return theirs.first.value == own.first && theirs.second.transaction == own.second->opened;
  };
  const bool has_parts = !tables.transaction_partitions.rows().empty() || !tables.staged_offsets.rows().empty();
  return std::ranges::equal(tables.transactional_ids.rows(), rows_, is_same_id) &&
         std::ranges::equal(tables.staged_batches.rows(), owners_, is_same_batch) &&
         (!has_parts || !active_id().empty());
}

}  // namespace weir::sim
