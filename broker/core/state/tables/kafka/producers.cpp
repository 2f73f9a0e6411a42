#include "broker/core/state/tables/kafka/producers.hpp"

#include <algorithm>

namespace weir::broker {
namespace {

/// So many ids for each millisecond of log time. They stay below 2^62 for 2,000 years.
constexpr unsigned kIdBitsPerMs = 16;
/// With each call of expire(). Members must agree on it.
constexpr std::size_t kProducerRowsExpired = 16;
constexpr std::size_t kSavedBatchBytes = 4 + 4 + 8;

[[nodiscard]] std::unexpected<wire::Refused> out_of_sequence(const wire::ProducerBatch& batch, std::uint64_t next) {
  return std::unexpected(wire::refusal(wire::RefusalKind::out_of_sequence,
                                       "the batch has sequence number " + std::to_string(batch.sequence) +
                                           ", and the producer's next one is " + std::to_string(next)));
}

}  // namespace

std::optional<Offset> base_offset(std::span<const wire::EventResult> results, std::uint16_t partition) {
  for (std::size_t i = 0; i < results.size(); ++i) {
    const wire::EventResult& result = results[i];
    if (result.is_scheduled() || result.partition != partition || result.offset != results.front().offset + i) {
      return std::nullopt;
    }
  }
  return results.empty() ? std::nullopt : std::optional(results.front().offset);
}

std::uint64_t Producers::new_id(std::uint64_t time_ms) {
  last_id_ = std::max(last_id_ + 1, std::min(time_ms, kNumberLimit >> (kIdBitsPerMs + 1)) << kIdBitsPerMs);
  return last_id_;
}

std::expected<const Producers::Batch*, wire::Refused> Producers::check(const wire::ProducerBatch& batch,
                                                                       std::uint32_t count,
                                                                       std::optional<Partition> partition,
                                                                       wire::Level level) const {
  const Row* const row = partition ? table_.find(Key{batch.id, partition->id}) : nullptr;
  if (row != nullptr && batch.epoch < row->epoch) {
    return std::unexpected(wire::refusal(wire::RefusalKind::old_epoch, "the producer has a later epoch"));
  }
  if (row == nullptr || batch.epoch > row->epoch) {
    if (batch.sequence == 0) { return nullptr; }
    if (row != nullptr || batch.id > forgotten_to_) { return out_of_sequence(batch, 0); }
    if (level >= wire::Level::producer_resume && !batch.follows) { return nullptr; }
    return std::unexpected(
        wire::refusal(wire::RefusalKind::unknown_producer, "the producer was idle for long, and is forgotten"));
  }
  // In a topic that was removed and created again, a client may count on, or from 0.
  if (batch.sequence == 0 && row->removed_at != partition->removed_at) { return nullptr; }
  for (const Batch& earlier : row->batches) {
    if (earlier.sequence == batch.sequence && earlier.count == count) { return &earlier; }
  }
  const Batch& last = row->batches.back();
  const std::uint64_t next = (std::uint64_t{last.sequence} + last.count) % wire::kSequenceLimit;
  if (batch.sequence != next) { return out_of_sequence(batch, next); }
  return nullptr;
}

bool Producers::remembers(std::uint64_t id, std::optional<Partition> partition) const {
  const Row* const row = partition ? table_.find(Key{id, partition->id}) : nullptr;
  return row == nullptr ? id > forgotten_to_ : row->removed_at == partition->removed_at;
}

void Producers::stored(const wire::ProducerBatch& producer, Partition partition, const Batch& batch,
                       std::uint64_t time_ms) {
  const Key key{producer.id, partition.id};
  Row row{.epoch = producer.epoch, .used_ms = time_ms, .removed_at = partition.removed_at, .batches = {}};
  if (const Row* const before = table_.find(key)) {
    by_use_.erase({before->used_ms, key});
    if (before->epoch == producer.epoch && before->removed_at == row.removed_at) { row.batches = before->batches; }
  } else if (by_use_.size() >= kProducerRowsMax) {
    forget_oldest();
  }
  if (row.batches.size() >= kBatchesKept) { row.batches.erase(row.batches.begin()); }
  row.batches.push_back(batch);
  table_.put(key, std::move(row));
  by_use_.emplace(time_ms, key);
  by_topic_.emplace(key.second, key.first);
}

void Producers::expire(std::uint64_t time_ms) {
  for (std::size_t left = kProducerRowsExpired; left > 0 && has_expired(time_ms); --left) { forget_oldest(); }
}

void Producers::forget_oldest() {
  forget(by_use_.begin()->second);
}

void Producers::forget(TopicId topic) {
  for (auto each = by_topic_.lower_bound({topic, 0}); each != by_topic_.end() && each->first == topic;) {
    forget(Key{(each++)->second, topic});
  }
}

void Producers::forget(Key key) {
  by_use_.erase({table_.find(key)->used_ms, key});
  by_topic_.erase({key.second, key.first});
  forgotten_to_ = std::max(forgotten_to_, key.first);
  table_.erase(key);
}

// --- checkpoints

void Producers::Row::save(ImageWriter& image, const Key& key) const {
  image.number(key.first);
  image.number(static_cast<std::uint32_t>(key.second.value));
  image.number(epoch);
  image.number(used_ms);
  image.number(removed_at.value);
  image.number(static_cast<std::uint32_t>(batches.size()));
  for (const Batch& batch : batches) {
    image.number(batch.sequence);
    image.number(batch.count);
    image.number(batch.offset ? batch.offset->value + 1 : 0);
  }
}

Producers::Key Producers::Row::restore(ImageReader& image) {
  const Key key{image.u64(), TopicId{image.u32()}};
  epoch = image.u16();
  used_ms = image.u64();
  removed_at = raft::Index{image.u64()};
  batches.resize(image.count(kSavedBatchBytes));
  for (Batch& batch : batches) {
    batch.sequence = image.u32();
    batch.count = image.u32();
    if (const std::uint64_t next = image.u64(); next != 0) { batch.offset = Offset{next - 1}; }
  }
  return key;
}

void Producers::save_ids(ImageWriter& image) const {
  image.number(last_id_);
  image.number(forgotten_to_);
}

void Producers::save(ImageWriter& image) const {
  save_ids(image);
  table_.save(image);
}

void Producers::begin_saving() {
  ImageWriter ids;
  save_ids(ids);
  unsaved_ids_ = ids.content();
  table_.begin_saving();
}

bool Producers::go_on_saving(std::size_t& looks, ImageWriter& image) {
  image.text(std::exchange(unsaved_ids_, {}));
  return table_.go_on_saving(looks, image);
}

bool Producers::restore(ImageReader& image) {
  last_id_ = image.u64();
  forgotten_to_ = image.u64();
  if (!table_.restore(image)) { return false; }
  for (const auto& [key, row] : table_.rows()) {
    if (row.batches.empty()) { return false; }
    by_use_.emplace(row.used_ms, key);
    by_topic_.emplace(key.second, key.first);
  }
  return true;
}

}  // namespace weir::broker
