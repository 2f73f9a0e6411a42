#include "tests/sim/small_disks.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/workload/request_maker.hpp"
#include "values/little_endian.hpp"

namespace weir::sim {
namespace {

/// So little that a member may have to wait for room while the others go on.
constexpr std::uint64_t kTightSpareBytes = 16'000;

/// No group takes it.
constexpr const char* kBulkTopic = "bulk/data";
constexpr std::size_t kBulkEventBytes = 4'096;
constexpr std::uint64_t kBulkPauseUs = 25 * kMillisecond;
/// What the trial leaves free on the fullest disk. It is far more than the other clients write meanwhile.
constexpr std::uint64_t kBulkRoomBytes = 600'000;
/// Takes three seconds of bulk events: a new leader hears of full disks within one.
constexpr std::uint64_t kBulkSpareBytes = 500'000;
/// Disks are full permanently if they take nothing for this time. Until then, packing may still make room.
constexpr std::uint64_t kStaysFullUs = 3 * kSecond;
/// Half of the least that is removed. A single event may fit although nothing of that was freed.
constexpr std::uint64_t kResumedEvents = kBulkRoomBytes / 6 / kBulkEventBytes;
constexpr std::uint64_t kFillingMaxUs = 30 * kSecond;
constexpr std::uint64_t kResumingMaxUs = 60 * kSecond;

[[nodiscard]] wire::TopicChange removal_of_topic(std::string topic) {
  return {.topic = std::move(topic), .action = wire::TopicAction::remove, .settings = {}};
}

[[nodiscard]] std::string usage_of(const World& world) {
  std::string text;
  for (const auto& node : world.nodes) {
    if (!node->running()) { continue; }
    const broker::LocalState& state = node->node().state();
    text += " " + node->name() + " uses " + std::to_string(node->image().used_bytes()) + " of " +
            std::to_string(node->image().size().bytes) + " bytes and has " +
            std::to_string(state.local_packs().jobs().size()) + " packs to build;";
  }
  return text;
}

}  // namespace

SmallDisks::SmallDisks(World& world, Dice dice) : world_(world), dice_(dice), bytes_(dice_.between(100'000, 400'000)) {}

std::string SmallDisks::text() const {
  return " disk.bytes=" + std::to_string(bytes_);
}

void SmallDisks::start() {
  set_sizes(bytes_, kTightSpareBytes);
  watch();
}

void SmallDisks::heal() {
  is_healed_ = true;
  set_sizes(0, 0);
}

void SmallDisks::set_sizes(std::uint64_t bytes, std::uint64_t spare_bytes) {
  for (const auto& node : world_.nodes) { node->set_disk_size({.bytes = bytes, .spare_bytes = spare_bytes}); }
}

void SmallDisks::watch() {
  world_.timeline.after(dice_.between(500, 3'000) * kMillisecond, [this] {
    if (is_healed_) { return; }
    for (const auto& node : world_.nodes) {
      if (node->image().has_room_for(kBulkEventBytes)) { continue; }
      ++world_.history.coverage.filled_disks;
      world_.history.say([&] { return node->name() + "'s disk has filled up"; });
      if (dice_.chance(1, 3)) {
        node->set_disk_size({.bytes = node->image().size().bytes * 3 / 2, .spare_bytes = kTightSpareBytes});
      } else if (dice_.chance(1, 2)) {
        send(removal_of_topic(kTopics[dice_.below(kTopics.size())]));
      }
    }
    watch();
  });
}

// --- the trial

void SmallDisks::fill_and_empty() {
  const Model& model = world_.checkers->model;
  constexpr wire::Setting kOff{.kind = wire::Setting::Kind::off, .value = 0};
  const auto is_ready = [&] { return model.level() == wire::kLevelKnown && model.partition_count(kBulkTopic) > 0; };
  const wire::TopicChange keep_all{.topic = kBulkTopic,
                                   .settings = {.age_ms = kOff, .bytes = kOff, .count = kOff, .dedup_ms = {}}};
  const auto create = [&] {
    if (model.level() == wire::kLevelKnown) { send(keep_all); }
  };
  if (!repeat_until(is_ready, kFillingMaxUs, create)) { return; }
  std::uint64_t size = 0;
  for (const auto& node : world_.nodes) { size = std::max(size, node->image().used_bytes() + kBulkRoomBytes); }
  set_sizes(size, kBulkSpareBytes);
  if (fill() && 3 * model.bytes(kBulkTopic) >= size) {
    world_.history.say([] { return std::string("the disks are full, and a third of their data is removed"); });
    // A smaller topic may go first. The merges that it causes must not hold up those that free more.
    if (dice_.chance(1, 2)) { send(removal_of_topic(kTopics.front())); }
    const std::uint64_t filled_to = model.next_offset(kBulkTopic);
    const auto is_removed = [&] { return model.first_offset(kBulkTopic) >= filled_to; };
    const auto has_resumed = [&] { return model.next_offset(kBulkTopic) >= filled_to + kResumedEvents; };
    if (!repeat_until(is_removed, kResumingMaxUs, [this] { send(removal_of_topic(kBulkTopic)); })) {
      world_.checkers->verdict.fail("a topic cannot be removed from full disks");
    } else if (!repeat_until(has_resumed, kResumingMaxUs, [this] { publish_bulk(); })) {
      world_.checkers->verdict.fail("publishing does not resume, though a third of what the disks hold was removed:" +
                                    usage_of(world_));
    }
    ++world_.history.coverage.emptied_disks;
  }
  set_sizes(0, 0);
}

bool SmallDisks::fill() {
  std::uint64_t stored = 0;
  std::uint64_t stored_us = world_.timeline.now_us();
  const auto stays_full = [&] {
    const std::uint64_t next = world_.checkers->model.next_offset(kBulkTopic);
    if (std::exchange(stored, next) != next) { stored_us = world_.timeline.now_us(); }
    return refused_us_ > stored_us + kStaysFullUs;
  };
  return repeat_until(stays_full, kFillingMaxUs, [this] { publish_bulk(); });
}

bool SmallDisks::repeat_until(const std::function<bool()>& is_done, std::uint64_t us,
                              const std::function<void()>& step) {
  Timeline& timeline = world_.timeline;
  for (const std::uint64_t end_us = timeline.now_us() + us; !is_done();) {
    if (timeline.now_us() >= end_us || !world_.checkers->verdict.holds()) { return false; }
    step();
    const std::uint64_t next_us = timeline.now_us() + kBulkPauseUs;
    while (world_.checkers->verdict.holds() && timeline.now_us() < next_us) { timeline.run_next(); }
  }
  return true;
}

/// Its body cannot be compressed.
void SmallDisks::publish_bulk() {
  std::string body;
  while (body.size() < kBulkEventBytes) { little_endian::append(body, dice_.number()); }
  wire::PublishBuilder builder;
  builder.add({.topic = kBulkTopic, .body = body});
  send(broker::to_write_request(builder.finish().value()).value());
}

void SmallDisks::send(broker::WriteRequest request) {
  const std::size_t first = dice_.below(world_.nodes.size());
  for (std::size_t tried = 0; tried < world_.nodes.size(); ++tried) {
    SimNode& node = *world_.nodes[(first + tried) % world_.nodes.size()];
    if (!node.ready()) { continue; }
    return node.later(0, [this, &node, request = std::move(request)] {
      node.node().write(request, 1'000, [this](const wire::Outcome& outcome) {
        const auto* const refused = std::get_if<wire::Refused>(&outcome);
        if (refused != nullptr && refused->kind == wire::RefusalKind::disk_full) {
          refused_us_ = world_.timeline.now_us();
        }
      });
    });
  }
}

}  // namespace weir::sim
