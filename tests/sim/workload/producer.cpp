#include "tests/sim/workload/producer.hpp"

#include <algorithm>
#include <ranges>
#include <tuple>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {
namespace {

constexpr std::size_t kBatchesInFlightMax = 5;
/// Few, so that each lasts long enough to be forgotten.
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
  if (!batches_.empty() && dice_.chance(1, 8)) {
    send_again(batches_[batches_.size() - 1 - dice_.below(std::min<std::size_t>(batches_.size(), 12))]);
  }
  const bool is_open = link_ && link_->connection.is_up() && !link_->connection.is_closing;
  if (!is_open || dice_.chance(1, 16)) { connect(); }
  if (!link_) { return; }
  for (Partition& each : partitions_ | std::views::values) { send_window(each); }
}

/// The batches that are in flight on the old connection may still be stored, but their responses are lost.
void Producer::connect() {
  auto connection = draw_connection(world_, dice_);
  link_ = connection ? std::make_shared<Link>(Link{.connection = *std::move(connection)}) : nullptr;
  for (const Partition& each : partitions_ | std::views::values) {
    for (Batch* const batch : each.window) { batch->is_in_flight = false; }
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

/// The client learns of a refusal only after it has sent the batches behind it.
void Producer::send_window(Partition& partition) {
  if (partition.is_draining && std::ranges::any_of(partition.window, &Batch::is_in_flight)) { return; }
  partition.is_draining = false;
  for (Batch* const batch : partition.window) {
    if (!batch->is_acked && !batch->is_in_flight && !send(*batch)) { partition.is_draining = true; }
  }
}

bool Producer::send(Batch& batch) {
  const broker::UnconfirmedBatches::Ticket ticket = link_->unconfirmed.arrived(batch.producer, batch.partition);
  if (!is_retired_ && dice_.chance(1, 12)) {
    link_->unconfirmed.refused(ticket);  // as for want of memory
    return false;
  }
  batch.is_in_flight = true;
  wire::ProducerBatch producer = batch.producer;
  producer.follows = ticket.follows;
  produce_checked(world_, link_->connection, record_batch(producer, batch.partition, batch.records),
                  kKafkaWriteTimeoutMs, [this, &batch, link = link_, ticket](const wire::Outcome& outcome) {
                    link->connection.note(outcome);
                    const bool is_early = link->unconfirmed.answered(ticket, outcome);
                    if (link == link_) { answered(batch, outcome, is_early); }
                  });
  return true;
}

void Producer::send_again(const Batch& batch) {
  if (!batch.is_acked || world_.checkers->model.producers().is_forgotten(batch.producer, batch.partition)) { return; }
  const auto connection = draw_connection(world_, dice_);
  if (!connection) { return; }
  produce_checked(world_, *connection, record_batch(batch.producer, batch.partition, batch.records),
                  kKafkaWriteTimeoutMs, nullptr);
}

void Producer::answered(Batch& batch, const wire::Outcome& outcome, bool is_early) {
  const auto* const published = std::get_if<wire::Published>(&outcome);
  if (published != nullptr && !is_retired_ && dice_.chance(1, 16)) { return connect(); }
  batch.is_in_flight = false;
  if (published != nullptr) {
    batch.is_acked = true;
    if (!published->results.empty()) { batch.offset = published->results.front().offset; }
  }
  if (batch.producer.id != self_.id || batch.producer.epoch != self_.epoch) { return; }
  Partition& partition = partitions_[batch.partition];
  while (!partition.window.empty() && partition.window.front()->is_acked) { partition.window.pop_front(); }
  if (published != nullptr) { return; }
  partition.is_draining = true;
  if (!is_early) { refused(batch, std::get<wire::Refused>(outcome).kind); }
}

/// Only below its feature level does the model let a forgotten producer be called unknown.
void Producer::refused(const Batch& batch, wire::RefusalKind kind) {
  const bool is_fatal = kind == wire::RefusalKind::out_of_sequence || kind == wire::RefusalKind::old_epoch;
  if (is_fatal && !world_.checkers->model.producers().has_lost_track(self_.id)) {
    world_.checkers->verdict.fail(text_of_request(batch.producer, batch.partition) + " gets a fatal error");
  }
  if (is_fatal || kind == wire::RefusalKind::unknown_producer ||
      (kind == wire::RefusalKind::no_topic && dice_.chance(1, 8))) {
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
    if (!batch.is_acked || batch.has_duplicate || model.producers().has_lost_track(batch.producer.id)) { continue; }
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
