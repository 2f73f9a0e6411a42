#include "tests/sim/workload/producer.hpp"

#include <algorithm>
#include <ranges>
#include <tuple>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/workload/kafka_write.hpp"

namespace weir::sim {
namespace {

constexpr std::size_t kBatchesInFlightMax = 5;
/// With two producers and four partitions, this keeps the rows within what ProducerModel::end_entry allows.
constexpr std::size_t kProducerIdsUsedMax = 2;

}  // namespace

void Producer::start() {
  world_.timeline.after(dice_.between(20, 300) * kMillisecond, [this] {
    if (idle()) { return; }
    if (world_.checkers->model.level() >= wire::Level::kafka) { step(); }
    start();
  });
}

bool Producer::idle() const {
  return is_retired_ && std::ranges::all_of(partitions_, [](const auto& each) { return each.second.window.empty(); });
}

void Producer::step() {
  if (self_.id == 0 || dice_.chance(1, 60)) { return ask_for_id(); }
  if (dice_.chance(1, 40)) { begin_epoch(self_.id, static_cast<std::uint16_t>(self_.epoch + 1)); }
  const std::uint32_t count = std::max(1U, world_.checkers->model.partition_count(topic_));
  const std::string partition = partition_name(topic_, dice_.below(count));
  if (!is_retired_ && dice_.chance(1, 3)) {
    for (std::size_t left = dice_.between(1, kBatchesInFlightMax); left > 0; --left) { add_batch(partition); }
  }
  if (!is_retired_ && dice_.chance(1, 100)) { truncate(partition); }
  SimNode* node = draw_ready_node(world_, dice_);
  if (node != nullptr && !batches_.empty() && dice_.chance(1, 8)) {
    send(batches_[batches_.size() - 1 - dice_.below(std::min<std::size_t>(batches_.size(), 12))], *node);
  }
  for (const Partition& each : partitions_ | std::views::values) {
    for (Batch* const batch : each.window) {
      if (dice_.chance(1, 8)) { node = draw_ready_node(world_, dice_); }
      if (node != nullptr && !batch->is_acked) { send(*batch, *node); }
    }
  }
}

void Producer::ask_for_id() {
  SimNode* const node = draw_ready_node(world_, dice_);
  if (node == nullptr) { return; }
  write_checked(world_, *node, wire::KafkaChange{}, [this](const wire::Outcome& outcome) {
    const auto* const given = std::get_if<wire::KafkaChanged>(&outcome);
    if (given == nullptr) { return; }
    ids_.push_back(given->number);
    if (ids_used_ < kProducerIdsUsedMax) {
      ++ids_used_;
      begin_epoch(given->number, 0);
    }
  });
}

void Producer::begin_epoch(std::uint64_t id, std::uint16_t epoch) {
  self_ = {.id = id, .epoch = epoch};
  partitions_.clear();
}

void Producer::add_batch(const std::string& partition) {
  Partition& known = partitions_[partition];
  if (known.window.size() == kBatchesInFlightMax) { return; }
  Batch& batch = batches_.emplace_back(Batch{
      .producer = {.id = self_.id, .epoch = self_.epoch, .sequence = known.next_sequence}, .partition = partition});
  for (std::size_t left = dice_.between(1, 3); left > 0; --left, ++known.next_sequence) { add_record(batch); }
  known.window.push_back(&batch);
}

/// Some records have an id, and a few of those are sent again, perhaps to another partition.
void Producer::add_record(Batch& batch) {
  const Batch& earlier = batches_[dice_.below(batches_.size())];
  if (earlier.is_acked && !earlier.records.front().id.empty() && dice_.chance(1, 3)) {
    batch.records.push_back(earlier.records.front());
    batch.has_duplicate = true;
    return;
  }
  const std::string body = topic_ + " " + std::to_string(batches_.size()) + "." + std::to_string(batch.records.size());
  batch.records.push_back({.topic = topic_, .id = dice_.chance(1, 4) ? body : std::string(), .body = body});
}

void Producer::send(Batch& batch, SimNode& node) {
  if (batch.sent_to != nullptr && batch.sent_to->running() && batch.sent_to->boot() == batch.boot) { return; }
  batch.sent_to = &node;
  batch.boot = node.boot();
  wire::PublishBuilder builder;
  for (const RequestEvent& record : batch.records) {
    builder.add({.topic = batch.partition, .id = record.id, .key = key_for(record.body), .body = record.body});
  }
  builder.set_producer(batch.producer);
  write_checked(world_, node, broker::to_write_request(builder.finish().value()).value(),
                text_of_request(batch.producer, batch.partition),
                [this, &batch, was_first = is_first(batch)](const wire::Outcome& outcome) {
                  answered(batch, was_first, outcome);
                });
}

bool Producer::is_first(const Batch& batch) const {
  const auto known = partitions_.find(batch.partition);
  return known != partitions_.end() && !known->second.window.empty() && known->second.window.front() == &batch;
}

void Producer::answered(Batch& batch, bool was_first, const wire::Outcome& outcome) {
  batch.sent_to = nullptr;
  if (const auto* const published = std::get_if<wire::Published>(&outcome)) {
    if (batch.is_acked || (!is_retired_ && dice_.chance(1, 10))) { return; }  // the response is lost
    batch.is_acked = true;
    if (!published->results.empty()) { batch.offset = published->results.front().offset; }
    std::deque<Batch*>& window = partitions_[batch.partition].window;
    while (!window.empty() && window.front()->is_acked) { window.pop_front(); }
    return;
  }
  if (!was_first || !is_first(batch)) { return; }
  const wire::RefusalKind kind = std::get<wire::Refused>(outcome).kind;
  const bool is_stuck = kind == wire::RefusalKind::out_of_sequence || kind == wire::RefusalKind::unknown_producer ||
                        kind == wire::RefusalKind::old_epoch;
  if (is_stuck && !world_.checkers->model.producers().has_lost_row(self_.id)) {
    world_.checkers->verdict.fail(text_of_request(batch.producer, batch.partition) + " is next, and is refused");
  }
  if (is_stuck || (kind == wire::RefusalKind::no_topic && dice_.chance(1, 4))) {
    begin_epoch(self_.id, static_cast<std::uint16_t>(self_.epoch + 1));
  }
}

void Producer::truncate(const std::string& partition) {
  SimNode* const node = draw_ready_node(world_, dice_);
  if (node == nullptr) { return; }
  const std::uint64_t next = world_.checkers->model.next_offset(partition);
  const Offset before{dice_.chance(1, 4) ? next + dice_.below(2) : dice_.below((next / 2) + 1)};
  write_checked(world_, *node,
                {.action = wire::KafkaAction::truncate, .name = topic_, .offsets = {{partition, before}}});
}

void Producer::finish() const {
  const Model& model = world_.checkers->model;
  std::map<std::tuple<std::uint64_t, std::uint16_t, std::string>, Offset> ends;
  for (const Batch& batch : batches_) {
    if (!batch.is_acked || batch.has_duplicate || model.producers().has_lost_row(batch.producer.id)) { continue; }
    Offset& end = ends[{batch.producer.id, batch.producer.epoch, batch.partition}];
    bool is_right = batch.offset && *batch.offset >= end;
    for (std::size_t i = 0; is_right && i < batch.records.size(); ++i) {
      const ModelEvent* const stored = model.event_at(batch.partition, *batch.offset + i);
      is_right = stored != nullptr && stored->body == batch.records[i].body;
    }
    if (!is_right) {
      return world_.checkers->verdict.fail(text_of_request(batch.producer, batch.partition) +
                                           " is out of order, or not at the offset of its acknowledgement");
    }
    end = *batch.offset + batch.records.size();
  }
}

}  // namespace weir::sim
