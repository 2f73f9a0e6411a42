#include "broker/core/features/kafka/offset_forecasts.hpp"

#include <algorithm>

#include "broker/core/names/changelog.hpp"
#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/query/staging_checks.hpp"

namespace weir::broker {
namespace {

/// About 12 MiB. Beyond it, all are forgotten, as at a restart.
constexpr std::size_t kForecastPartitionsMax = 100'000;

struct StagedWriters {
  bool has_other = false;
  std::uint64_t own_records = 0;
};

[[nodiscard]] StagedWriters staged_writers(const Tables& tables, const std::string& partition, std::uint64_t producer) {
  StagedWriters found;
  const auto& writers = tables.transaction_partitions.index().writers;
  for (auto each = writers.lower_bound({partition, 0, 0});
       each != writers.end() && std::get<0>(*each) == partition && !found.has_other; ++each) {
    const wire::Stamp number = std::get<2>(*each);
    found.has_other = owner_of_transaction(tables, number)->producer.id != producer;
    found.own_records = tables.transaction_partitions.find(TransactionPartition::Key(number, partition))->records;
  }
  return found;
}

}  // namespace

void OffsetForecasts::review(const StateView& state, const wire::PublishView& request, wire::Outcome& outcome) {
  auto* const published = std::get_if<wire::Published>(&outcome);
  if (published == nullptr || published->results.empty() || request.topics().front() != kStagingTopic) { return; }
  published->has_other_writer = is_shared(state, {.envelope = request,
                                                  .partition = partition_of_batch(request),
                                                  .producer = request.request(0).producer.value(),
                                                  .forecast = published->results.front().offset});
}

bool OffsetForecasts::is_shared(const StateView& state, const Batch& batch) {
  const auto topic = state.topics().find(batch.partition);
  if (!topic) { return false; }
  if (writers_.size() == kForecastPartitionsMax) { writers_.clear(); }
  const auto [row, is_new] = writers_.try_emplace(std::string(batch.partition));
  Writer& last = row->second;
  const StagedWriters staged = staged_writers(state.tables(), row->first, batch.producer.id);
  // This node may be new to a producer that is not new to the partition.
  const bool continues = is_new ? batch.producer.sequence > 0 || batch.producer.epoch > 0
                                : last.producer == batch.producer.id && batch.forecast <= last.end;
  const Offset next = state.topics().events().next_offset(*topic);
  // A changelog passes from one writer to the next with its task, and never has two.
  if (!continues && next != Offset{} && !is_changelog(batch.partition)) {
    last.shared_until_ms = std::max(last.shared_until_ms, state.topics()[*topic].last_time_ms + kSharedForMs);
  }
  if (staged.has_other && !is_changelog(batch.partition)) { last.shared_until_ms = state.time_ms() + kSharedForMs; }
  last.producer = batch.producer.id;
  last.end = next + staged.own_records;
  // A follower may respond before it has applied the batch.
  if (last.end <= batch.forecast) {
    last.end = batch.forecast + open_staged(batch.envelope.event(0)).value().records.event_count();
  }
  return staged.has_other || state.time_ms() < last.shared_until_ms;
}

}  // namespace weir::broker
