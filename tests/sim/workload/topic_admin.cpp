#include "tests/sim/workload/topic_admin.hpp"

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/workload/request_maker.hpp"

namespace weir::sim {

TopicAdmin::TopicAdmin(World& world, Dice dice)
    : world_(world),
      dice_(dice),
      pause_max_ms_(dice_.chance(1, 2) ? 1'500 : 8'000),
      limits_of_ten_(dice_.chance(1, 2) ? 0 : 3),
      removals_of_ten_(dice_.chance(1, 2) ? 0 : 2),
      early_window_ms_(dice_.between(500, 20'000)) {}

void TopicAdmin::start() {
  if (world_.timeline.now_us() >= world_.settings.faults_us) { return; }
  world_.timeline.after(dice_.between(100, pause_max_ms_) * kMillisecond, [this] {
    SimNode& node = *world_.nodes[dice_.below(world_.nodes.size())];
    if (node.running() && dice_.chance(1, 4)) {
      node.later(0, [&node] { node.node().purge({}, 2'000, [](const auto&) {}); });
    } else if (node.running()) {
      node.later(0, [&node, change = draw_change()] { node.node().write(change, 1'000, [](const wire::Outcome&) {}); });
    }
    start();
  });
}

wire::TopicChange TopicAdmin::draw_change() {
  if (!conditional_.empty() && dice_.chance(1, 8)) { return conditional_[dice_.below(conditional_.size())]; }
  wire::TopicChange change{.topic = kTopics[dice_.below(kTopics.size())], .action = {}, .settings = {}};
  change.action = dice_.chance(removals_of_ten_, 10) ? wire::TopicAction::remove : wire::TopicAction::put;
  if (change.action == wire::TopicAction::put) {
    change.settings = {.age_ms = draw_limit(1'000, 25'000),
                       .bytes = draw_limit(2'000, 40'000),
                       .count = draw_limit(20, 1'000),
                       .dedup_ms = draw_dedup(change.topic)};
    if (world_.has_kafka && change.topic != kTopics.front() && world_.checkers->model.level() >= wire::Level::kafka) {
      change.partitions = static_cast<std::uint16_t>(dice_.between(0, kPartitionsDrawnMax));
    }
    if (world_.checkers->model.level() >= wire::Level::guarded_omissions) {
      change.omitted = draw_omitted(change.settings);
    }
  }
  if (dice_.chance(1, 5) && world_.checkers->model.level() >= wire::Level::topic_conditions) {
    change.must_exist = change.action == wire::TopicAction::put && dice_.chance(1, 2);
    if (!change.must_exist) {
      change.expected = wire::ExpectedEnd{.next = Offset{world_.checkers->model.next_offset(change.topic)}};
    }
    conditional_.push_back(change);
  }
  return change;
}

/// Of the settings that are not set, some are null, and the others left out.
wire::OmittedSettings TopicAdmin::draw_omitted(const wire::TopicSettings& settings) {
  unsigned slots = 0;
  for (unsigned slot = 0; const wire::Setting& setting : settings.in_order()) {
    if (setting == wire::Setting{} && dice_.chance(1, 2)) { slots |= 1U << slot; }
    ++slot;
  }
  const broker::RetentionLimits& limits = world_.checkers->model.default_limits();
  return {.slots = static_cast<std::uint8_t>(slots),
          .broker_age_ms = limits.age_ms,
          .broker_bytes = limits.bytes,
          .broker_count = limits.count};
}

/// Below Level::packs a longer window brings ids back, which the model does not follow.
wire::Setting TopicAdmin::draw_dedup(const std::string& topic) {
  using Kind = wire::Setting::Kind;
  if (world_.checkers->model.level() < wire::Level::packs) {
    if (topic == kTopics.front()) { return {.kind = Kind::value, .value = early_window_ms_}; }
    return {.kind = dice_.chance(1, 2) ? Kind::forever : Kind::unset, .value = 0};
  }
  constexpr std::array kKinds{Kind::unset, Kind::unset, Kind::off,  Kind::forever,
                              Kind::value, Kind::value, Kind::value};
  const Kind kind = kKinds[dice_.below(kKinds.size())];
  return {.kind = kind, .value = kind == Kind::value ? dice_.between(1, dice_.chance(1, 2) ? 3'000 : 30'000) : 0};
}

wire::Setting TopicAdmin::draw_limit(std::uint32_t low, std::uint32_t high) {
  if (!dice_.chance(limits_of_ten_, 10)) { return {}; }
  if (dice_.chance(1, 3)) { return {.kind = wire::Setting::Kind::off, .value = 0}; }
  return {.kind = wire::Setting::Kind::value, .value = dice_.between(low, high)};
}

}  // namespace weir::sim
