#include "tests/sim/workload/key_clients.hpp"

#include <algorithm>
#include <iterator>
#include <vector>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/workload/framing.hpp"
#include "values/stored_header.hpp"

namespace weir::sim {
namespace {

constexpr std::uint32_t kKeyPartitionsMax = 4;

}  // namespace

void KeyWriter::start() {
  if (world_.timeline.now_us() >= world_.settings.faults_us) { return; }
  world_.timeline.after(dice_.between(5, 120) * kMillisecond, [this] {
    SimNode& node = *world_.nodes[dice_.below(world_.nodes.size())];
    if (node.running()) {
      node.later(0, [this, &node, request = draw()] {
        node.node().write(perhaps_framed(world_, node, request), 1'000, [](const wire::Outcome&) {});
      });
    }
    start();
  });
}

broker::WriteRequest KeyWriter::draw() {
  if (world_.features.has(Feature::quotas) && dice_.chance(1, 40)) {
    const std::uint64_t bytes = dice_.chance(1, 3) ? dice_.between(500, 3'000) : 1'000'000;
    return wire::TopicChange{.topic = kKeysPattern, .settings = {}, .quota = wire::Quota{.bytes = bytes}};
  }
  if (world_.checkers->model.default_expire_ms() != 0 && dice_.chance(1, 4)) { return draw_ending(); }
  // k/3 gets one partition after the other, and each moves its keys.
  const std::uint32_t partitions = world_.checkers->model.partition_count("k/3");
  if (world_.has_kafka && partitions < kKeyPartitionsMax && dice_.chance(1, partitions == 0 ? 10 : 40)) {
    return wire::TopicChange{
        .topic = "k/3", .settings = kCompacted, .partitions = static_cast<std::uint16_t>(partitions + 1)};
  }
  if (partitions > 0 && dice_.chance(1, 5)) { return draw_records(partitions); }
  const auto topic = [&] { return partitions > 0 && dice_.chance(1, 3) ? "k/3" : dice_.chance(1, 2) ? "k/1" : "k/2"; };
  if (dice_.chance(1, 300)) {
    return wire::TopicChange{.topic = "k/2", .action = wire::TopicAction::remove, .settings = {}};
  }
  if (dice_.chance(1, 20)) { return wire::TopicChange{.topic = topic(), .settings = kCompacted}; }
  if (!with_ids_.empty() && dice_.chance(1, 8)) {
    return broker::to_write_request(with_ids_[dice_.below(with_ids_.size())]).value();
  }
  const bool has_ids = dice_.chance(1, 2);
  wire::PublishBuilder builder;
  for (std::size_t left = 1 + dice_.below(4); left > 0; --left) {
    const bool is_late = world_.features.has(Feature::removals) && dice_.chance(1, 4);
    add_event(builder, is_late ? kLateKeysTopic : topic(), {}, has_ids ? "v" + std::to_string(++written_) : "");
  }
  const raft::Bytes bytes = builder.finish().value();
  if (has_ids) { with_ids_.push_back(bytes); }
  return broker::to_write_request(bytes).value();
}

broker::WriteRequest KeyWriter::draw_ending() {
  const Model& model = world_.checkers->model;
  const std::string key(1 + dice_.below(4), 'k');
  if (model.is_closed(kEndingKeysTopic)) {
    return wire::TopicChange{
        .topic = kEndingKeysTopic, .action = wire::TopicAction::erase_key, .settings = {}, .key = wire::key_hash(key)};
  }
  if (model.partition_count(kEndingKeysTopic) == 0 || dice_.chance(1, 10)) {
    wire::TopicChange change{.topic = kEndingKeysTopic, .settings = kCompacted};
    change.settings.expire_ms = dice_.between(500, 12'000);
    return change;
  }
  const std::string body = "value " + std::to_string(++written_);
  const std::string ttl = std::to_string(dice_.between(1, 1'500));
  wire::EventView event{.topic = kEndingKeysTopic, .key = key, .body = body};
  if (dice_.chance(1, 20)) {
    event.headers.push_back({values::kLastMark, {}});
  } else if (dice_.chance(1, 3)) {
    event.headers.push_back({values::kTtlMark, ttl});
  }
  wire::PublishBuilder builder;
  builder.add(event);
  return broker::to_write_request(builder.finish().value()).value();
}

broker::WriteRequest KeyWriter::draw_records(std::uint32_t partitions) {
  const std::string partition = partition_name("k/3", dice_.below(partitions));
  wire::PublishBuilder builder;
  for (std::size_t left = 1 + dice_.below(4); left > 0; --left) {
    add_event(builder, partition, {{.name = values::kCreatedHeader, .value = "1"}});
  }
  builder.set_producer({});
  return broker::to_write_request(builder.finish().value()).value();
}

void KeyWriter::add_event(wire::PublishBuilder& builder, std::string_view topic, std::vector<wire::Header> headers,
                          std::string_view id) {
  // The higher keys are rare, so they stay deleted for long.
  const std::string key(dice_.below(1 + dice_.below(1 + dice_.below(24))), 'k');
  const bool deletes = dice_.chance(1, 3);
  const std::string body = deletes ? "" : "value " + std::to_string(++written_);
  const bool is_record = !headers.empty();
  if (key.empty() && is_record && dice_.chance(9, 10)) {
    headers.push_back({.name = values::kEmptyKeyHeader, .value = {}});
  }
  builder.add({.topic = topic,
               .id = id,
               .key = key,
               .content_type = deletes ? wire::kTombstoneType : "",
               .headers = std::move(headers),
               .body = body});
}

TableReader::TableReader(World& world, const std::string& pattern, broker::From beginning, Dice dice)
    : world_(world),
      selector_(broker::selector_of(std::vector{pattern})),
      beginning_(std::move(beginning)),
      dice_(dice) {}

void TableReader::start() {
  const std::uint64_t pause_ms = dice_.chance(1, 60) ? dice_.between(1'000, 10'000) : dice_.between(5, 100);
  world_.timeline.after(pause_ms * kMillisecond, [this] {
    if (is_retired_) { return; }
    if (const auto as_of = std::exchange(caught_up_, std::nullopt)) { compare(as_of->first, as_of->second); }
    if (dice_.chance(1, 80)) { state_.reset(); }
    ++attempt_;
    SimNode& node = *world_.nodes[dice_.below(world_.nodes.size())];
    if (node.ready()) {
      node.later(0, [this, &node] { read(node); });
    }
    start();
  });
}

void TableReader::read(SimNode& node) {
  broker::From from = beginning_;
  if (state_) {
    from = broker::FromCursor{.epoch = node.node().status().epoch,
                              .position = state_->after,
                              .known_losses = state_->known_losses,
                              .baseline = state_->baseline};
  }
  node.node().start_read(selector_, from, [this, &node, attempt = ++attempt_](const auto& started) {
    if (!started) { return; }
    node.read(selector_, started->state, {.events_max = 1 + dice_.below(30)},
              [this, &node, attempt](const auto& batch) {
                if (batch && attempt == attempt_) { take(*batch, node.node().state().applied_index()); }
              });
  });
}

void TableReader::take(const broker::ReadBatch& batch, raft::Index applied) {
  caught_up_.reset();
  if (!state_) { table_.clear(); }
  // One node may have left out an event whose successor another has yet to apply.
  seen_to_ = std::max(state_ ? seen_to_ : Position{}, batch.applied);
  state_ = batch.next;
  if (batch.removed) {
    world_.history.coverage.tombstone_gaps += batch.removed->last.cause == broker::LossCause::compaction ? 1 : 0;
    state_.reset();
    return;
  }
  for (const broker::ReadEvent& event : batch.events) {
    const wire::EventView view = event.view();
    const std::pair key{std::string(topic_in(view.topic)), std::string(view.key)};
    table_[key] = event.position.value;
    if (wire::is_tombstone(view.content_type, view.body)) { table_.erase(key); }
  }
  if (batch.up_to_date && batch.applied == seen_to_) { caught_up_.emplace(batch.applied, applied); }
}

void TableReader::compare(Position end, raft::Index applied) {
  ++world_.history.coverage.tables_compared;
  const Model& model = world_.checkers->model;
  for (const auto& [key, positions] : model.keys()) {
    const auto behind = std::ranges::upper_bound(positions, end.value);
    if (behind == positions.begin() || !selector_.matches(key.first)) { continue; }
    const ModelEvent& latest = model.events()[*std::prev(behind) - 1];
    // Retention leaves no tombstone, and nobody is told of a withdrawal.
    if ((latest.is_gone(applied) && !latest.is_compacted) || latest.is_withdrawn) { continue; }
    const auto row = table_.find(key);
    const std::uint64_t has = row == table_.end() ? 0 : row->second;
    // The table may have been loaded from a node that had applied the removal already.
    if (has == 0 && latest.removed_by && !latest.is_compacted) { continue; }
    if (has != (latest.is_tombstone ? 0 : latest.position)) {
      return world_.checkers->verdict.fail("a table of " + selector_.text() + "has position " + std::to_string(has) +
                                           " for a key whose latest event is at " + std::to_string(latest.position));
    }
  }
}

}  // namespace weir::sim
