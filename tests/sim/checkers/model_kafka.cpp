// What partitions, record batches and KAFKA entries mean to the model.
#include <algorithm>

#include "tests/sim/checkers/model.hpp"

namespace weir::sim {
namespace {

/// MurmurHash2 with Kafka's seed, and without the sign.
[[nodiscard]] std::uint32_t murmur2(std::string_view key) {
  constexpr std::uint32_t kMultiplier = 0x5bd1e995;
  std::uint32_t hash = 0x9747b28cU ^ static_cast<std::uint32_t>(key.size());
  std::uint32_t word = 0;
  for (std::size_t i = 0; i < key.size(); ++i) {
    word |= std::uint32_t{static_cast<unsigned char>(key[i])} << (8 * (i % 4));
    if (i % 4 != 3) { continue; }
    const std::uint32_t mixed = std::exchange(word, 0) * kMultiplier;
    hash = (hash * kMultiplier) ^ ((mixed ^ (mixed >> 24U)) * kMultiplier);
  }
  if (key.size() % 4 != 0) { hash = (hash ^ word) * kMultiplier; }
  hash = (hash ^ (hash >> 13U)) * kMultiplier;
  return (hash ^ (hash >> 15U)) & 0x7fffffffU;
}

}  // namespace

std::uint32_t Model::partition_count(std::string_view topic) const {
  const auto known = topics_.find(topic);
  return known == topics_.end() || known->second.is_removed ? 0 : known->second.partitions;
}

const ModelEvent* Model::event_at(const std::string& partition, Offset offset) const {
  return offset.value < next_offset(partition) ? &events_[topics_.at(partition).positions[offset.value] - 1] : nullptr;
}

bool Model::is_placed(const wire::PublishView& entry, const wire::RequestView& request) const {
  for (std::uint32_t i = request.first_event; i < request.first_event + request.event_count; ++i) {
    const std::string_view name = entry.topics()[entry.topic_number(i)];
    const std::uint32_t count = std::max(1U, partition_count(topic_in(name)));
    const std::string_view key = entry.is_placed(i) ? std::string_view() : entry.key(i);
    if (key.empty() ? partition_in(name) >= count : partition_in(name) != murmur2(key) % count) { return false; }
  }
  return true;
}

wire::Outcome Model::apply_record_batch(const wire::PublishView& entry, const wire::RequestView& request) {
  const std::string partition(entry.event(request.first_event).topic);
  if (!has_partition(partition)) { return wire::refusal(wire::RefusalKind::no_topic, {}); }
  const bool is_idempotent = request.producer->id != 0;
  if (auto outcome =
          is_idempotent ? producers_.decide(*request.producer, partition, request.event_count, level_) : std::nullopt) {
    return *outcome;
  }
  for (std::uint32_t i = 0; i < request.event_count && settings_of(partition).back().compact == true; ++i) {
    const wire::EventView event = entry.event(request.first_event + i);
    const bool has_empty_key = has_header_named(event, "$empty-key");
    if (event.key.empty() && !has_empty_key) { return wire::refusal(wire::RefusalKind::malformed, {}); }
  }
  wire::Published published;
  // Producers use an id again only with the same content, so nothing else refuses their batches.
  for (const std::uint64_t position : apply(entry, request)) {
    const ModelEvent& event = events_[position - 1];
    published.results.push_back(
        {.offset = Offset{event.offset}, .position = {}, .partition = partition_in(event.topic)});
  }
  if (is_idempotent) { producers_.stored(*request.producer, partition, published, time_ms_); }
  return published;
}

void Model::apply(const wire::KafkaEntry& entry, raft::Term term) {
  pass(entry.time_ms);
  wire::Stamp now = wire::stamp_of(applied_index_);
  for (const wire::KafkaChange& change : entry.changes) {
    wire::Outcome outcome;
    if (change.action == wire::KafkaAction::new_producer) {
      outcome = wire::KafkaChanged{.number = producers_.new_id(time_ms_)};
    } else if (change.action == wire::KafkaAction::truncate) {
      outcome = truncate(change.offsets.front());
    } else {
      outcome = change_group_or_transaction(change, term, now);
    }
    predictions_.add(applied_index_, text_of_request(change), outcome);
    ++now;
  }
}

wire::Outcome Model::change_group_or_transaction(wire::KafkaChange change, raft::Term term, wire::Stamp now) {
  if (change.action != wire::KafkaAction::extend_transaction) {
    std::erase_if(change.offsets, [this](const wire::KafkaOffset& each) { return !has_partition(each.partition); });
  }
  if (change.is_of_transaction()) { return transactions_.apply(change, now); }
  if (change.name == kTransactionsGroup) {
    for (const wire::KafkaOffset& each : change.offsets) { transactions_.offset_stored(each.partition, now); }
  }
  return consumers_.apply(change, term, time_ms_);
}

void Model::end_idle_rows(std::uint64_t as_of_ms) {
  producers_.end_idle(as_of_ms, names_);
  transactions_.end_idle(as_of_ms);
  consumers_.end_idle(as_of_ms);
}

wire::Outcome Model::truncate(const wire::KafkaOffset& before) {
  if (!has_partition(before.partition)) { return wire::refusal(wire::RefusalKind::no_topic, {}); }
  if (before.offset.value > next_offset(before.partition)) {
    return wire::refusal(wire::RefusalKind::expectation_failed, {});
  }
  Topic& topic = topics_[before.partition];
  coverage_.truncated_partitions += before.offset.value > topic.first_offset ? 1 : 0;
  for (; topic.deleted_before < before.offset.value; ++topic.deleted_before) {
    events_[topic.positions[topic.deleted_before] - 1].deleted_by = applied_index_;
  }
  return wire::KafkaChanged{.number = std::max(topic.deleted_before, topic.first_offset)};
}

void Model::check_kafka(const std::string& name, const broker::LocalState& state) {
  const auto fail = [&](const char* what) {
    verdict_.fail("after entry " + std::to_string(applied_index_.value) + ", " + name + " has other " + what +
                  " than the model");
  };
  if (!transactions_.has_rows_of(state)) { fail("transactions or staged batches"); }
  if (!producers_.has_rows_of(state)) { fail("rows of producers"); }
  if (!consumers_.has_groups_of(state)) { fail("Kafka groups or offsets"); }
}

}  // namespace weir::sim
