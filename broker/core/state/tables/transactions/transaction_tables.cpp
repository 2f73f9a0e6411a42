#include "broker/core/state/tables/transactions/transaction_tables.hpp"

#include <initializer_list>

#include "broker/core/state/saving/schema_row.hpp"

namespace weir::broker {
namespace {

template <class Key>
void count_staged(std::map<Key, StagedSize>& sizes, Key key, const StagedBatch& batch) {
  StagedSize& size = sizes[key];
  size = {.batches = size.batches + 1, .records = size.records + batch.records, .bytes = size.bytes + batch.bytes};
}

template <class Key>
void uncount_staged(std::map<Key, StagedSize>& sizes, Key key, const StagedBatch& batch) {
  StagedSize& size = sizes[key];
  size = {.batches = size.batches - 1, .records = size.records - batch.records, .bytes = size.bytes - batch.bytes};
  if (size.batches == 0) { sizes.erase(key); }
}

}  // namespace

// --- transactional ids

void TransactionalId::save(ImageWriter& image, const std::string& name) const {
  image.sized_text(name);
  for (const Producer& each : {producer, previous}) {
    image.number(each.id);
    image.number(each.epoch);
  }
  image.number(timeout_ms);
  image.number(static_cast<std::uint8_t>(state));
  image.number(parts);
  for (const std::uint64_t each : {since_ms, opened, decided, aborted, sent_offsets}) { image.number(each); }
}

std::string TransactionalId::restore(ImageReader& image) {
  std::string name(image.text(image.u16()));
  for (Producer* const each : {&producer, &previous}) { *each = {.id = image.u64(), .epoch = image.u16()}; }
  timeout_ms = image.u32();
  state = static_cast<TransactionState>(image.u8());
  parts = image.u32();
  for (std::uint64_t* const each : {&since_ms, &opened, &decided, &aborted, &sent_offsets}) { *each = image.u64(); }
  return name;
}

void TransactionalId::Index::add(const std::string& name, const TransactionalId& row) {
  if (row.state == TransactionState::open) { deadlines.emplace(row.since_ms + row.timeout_ms, row.opened); }
  if (row.state == TransactionState::publishing) { publishing.emplace(row.decided, row.opened); }
  if (row.is_active()) {
    active.emplace(row.opened, name);
  } else {
    idle.emplace(row.since_ms, name);
  }
}

void TransactionalId::Index::remove(const std::string& name, const TransactionalId& row) {
  deadlines.erase({row.since_ms + row.timeout_ms, row.opened});
  publishing.erase(row.decided);
  active.erase(row.opened);
  idle.erase({row.since_ms, name});
}

// --- partitions

void TransactionPartition::save(ImageWriter& image, const Key& key) const {
  image.number(key.first);
  image.sized_text(key.second);
  image.number(first_sequence);
  image.number(records);
  image.number(decided);
}

TransactionPartition::Key TransactionPartition::restore(ImageReader& image) {
  Key key;
  key.first = image.u64();
  key.second = image.text(image.u16());
  first_sequence = image.u32();
  records = image.u64();
  decided = image.u64();
  return key;
}

void TransactionPartition::Index::add(const Key& key, const TransactionPartition& row) {
  if (row.records > 0) { writers.emplace(key.second, row.decided, key.first); }
}

void TransactionPartition::Index::remove(const Key& key, const TransactionPartition& row) {
  writers.erase({key.second, row.decided, key.first});
}

// --- offsets

void StagedOffset::save(ImageWriter& image, const Key& key) const {
  image.number(key.first);
  for (const std::string* const text : {&key.second.first, &key.second.second, &metadata}) { image.sized_text(*text); }
  image.number(offset.value);
  image.number(static_cast<std::uint32_t>(leader_epoch));
  image.number(sent);
}

StagedOffset::Key StagedOffset::restore(ImageReader& image) {
  Key key;
  key.first = image.u64();
  for (std::string* const text : {&key.second.first, &key.second.second, &metadata}) {
    *text = image.text(image.u16());
  }
  offset = Offset{image.u64()};
  leader_epoch = static_cast<std::int32_t>(image.u32());
  sent = image.u64();
  return key;
}

// --- batches

void StagedBatch::save(ImageWriter& image, Position position) const {
  for (const std::uint64_t each : {position.value, transaction, order.value, offset.value, stored_ms}) {
    image.number(each);
  }
  for (const std::uint32_t each : {static_cast<std::uint32_t>(partition.value), records, bytes}) { image.number(each); }
}

Position StagedBatch::restore(ImageReader& image) {
  Position position;
  for (std::uint64_t* const each : {&position.value, &transaction, &order.value, &offset.value, &stored_ms}) {
    *each = image.u64();
  }
  partition = TopicId{image.u32()};
  records = image.u32();
  bytes = image.u32();
  return position;
}

StagedSize StagedBatch::Index::size_of(wire::Stamp transaction) const {
  const auto found = transaction_sizes.find(transaction);
  return found == transaction_sizes.end() ? StagedSize{} : found->second;
}

StagedSize StagedBatch::Index::size_of(TopicId partition) const {
  const auto found = partition_sizes.find(partition);
  return found == partition_sizes.end() ? StagedSize{} : found->second;
}

void StagedBatch::Index::add(Position position, const StagedBatch& row) {
  in_order.emplace(std::pair(row.transaction, row.order), position);
  by_partition.emplace(row.partition, position);
  count_staged(transaction_sizes, row.transaction, row);
  count_staged(partition_sizes, row.partition, row);
  bytes += row.bytes;
}

void StagedBatch::Index::remove(Position position, const StagedBatch& row) {
  in_order.erase({row.transaction, row.order});
  by_partition.erase({row.partition, position});
  uncount_staged(transaction_sizes, row.transaction, row);
  uncount_staged(partition_sizes, row.partition, row);
  bytes -= row.bytes;
}

// --- ids

void StagedId::compared(ImageWriter& image, const Key& key) const {
  for (const std::uint64_t each :
       {key.first.value, key.second.high, key.second.low, transaction, content.high, content.low}) {
    image.number(each);
  }
  image.number(static_cast<std::uint8_t>(is_overtaken));
}

void StagedId::save(ImageWriter& image, const Key& key) const {
  RowWriter writer;
  const schema::Hash id(key.second.high, key.second.low);
  const schema::Hash digest(content.high, content.low);
  writer.finish(schema::CreateStagedId(writer.builder(), key.first.value, &id, &digest, transaction, is_overtaken),
                image);
}

StagedId::Key StagedId::restore(ImageReader& image) {
  RowReader reader;
  const auto* const row = reader.read<schema::StagedId>(image);
  if (row == nullptr) { return {}; }
  *this = {.transaction = row->transaction(),
           .content = {.high = row->content()->high(), .low = row->content()->low()},
           .is_overtaken = row->is_overtaken()};
  return {Position{row->batch()}, storage::IdHash{.high = row->id()->high(), .low = row->id()->low()}};
}

void StagedId::Index::add(const Key& key, const StagedId& row) {
  if (row.is_overtaken) {
    ++overtaken[row.transaction];
  } else {
    reserved.emplace(key.second, key.first);
  }
}

void StagedId::Index::remove(const Key& key, const StagedId& row) {
  reserved.erase({key.second, key.first});
  if (row.is_overtaken && --overtaken[row.transaction] == 0) { overtaken.erase(row.transaction); }
}

}  // namespace weir::broker
