// What staged batches, and the requests that take them, mean to the model.
#include <algorithm>

#include "broker/core/names/internal_topics.hpp"
#include "tests/sim/checkers/model.hpp"

namespace weir::sim {

wire::Outcome Model::stage_batch(const wire::EventView& envelope, const wire::ProducerBatch& batch) {
  const std::string partition(envelope.key);
  if (!has_partition(partition)) { return wire::refusal(wire::RefusalKind::no_topic, {}); }
  const broker::StagedRecords staged = broker::open_staged(envelope).value();
  if (auto outcome = transactions_.decide(batch, staged)) { return *outcome; }
  if (is_closed(partition)) { return wire::refusal(wire::RefusalKind::topic_closed, {}); }
  const std::string topic(topic_in(partition));
  std::map<std::string, std::string> reserved;
  for (std::uint32_t i = 0; i < staged.records.event_count(); ++i) {
    const wire::EventView record = staged.records.event(i);
    const std::string id(record.id);
    if (id.empty() || !ids_.remembers_ids(topic)) { continue; }
    const KnownId* const known = ids_.find({topic, "", id});
    if ((known != nullptr && events_[known->position - 1].body != record.body) ||
        reserved.try_emplace(id, record.body).first->second != record.body ||
        transactions_.has_other_body(topic, id, record.body)) {
      ++coverage_.staged_duplicates;
      return wire::refusal(wire::RefusalKind::id_reuse, {});
    }
  }
  const Offset first{next_offset(partition) + transactions_.stage(batch, staged, store(envelope), std::move(reserved))};
  wire::Published expected;
  for (std::uint32_t i = 0; i < staged.records.event_count(); ++i) {
    expected.results.push_back({.offset = first + i, .position = {}, .partition = partition_in(partition)});
  }
  producers_.stored(batch, partition, expected, time_ms_);
  expected.results.resize(1);
  return expected;
}

void Model::take_staged(const wire::PublishView& entry, const wire::RequestView& request) {
  if (entry.event(request.first_event).topic == broker::kStagingTopic) { return move_staged(entry, request); }
  if (!transactions_.publish(entry, request)) { return; }
  coverage_.packed_batches += events_[request.takes.front().position.value - 1].log_index <= packed_to_ ? 1U : 0U;
  for (std::uint32_t i = 0; i < request.event_count; ++i) {
    const wire::EventView record = entry.event(request.first_event + i);
    const KnownId* const known = ids_.find({std::string(topic_in(record.topic)), "", std::string(record.id)});
    if (known != nullptr && events_[known->position - 1].body == record.body) {
      ++coverage_.staged_duplicates;
    } else if (!is_closed(record.topic)) {
      store(record);
      events_.back().envelope = std::ranges::max(request.takes, {}, &wire::Take::position).position.value;
    }
  }
}

void Model::move_staged(const wire::PublishView& entry, const wire::RequestView& request) {
  const auto is_staged = [this](const wire::Take& take) { return transactions_.is_staged(take.position.value); };
  if (!std::ranges::all_of(request.takes, is_staged)) { return; }
  for (const wire::Take& take : request.takes) {
    transactions_.move(take.position.value, store(entry.event(take.ordinal)));
  }
}

}  // namespace weir::sim
