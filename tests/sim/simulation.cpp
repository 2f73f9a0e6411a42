#include "tests/sim/simulation.hpp"

#include <algorithm>
#include <array>
#include <expected>
#include <optional>
#include <ranges>
#include <utility>

#include "broker/core/members/level_gate.hpp"
#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/tables/ids/known_ids.hpp"
#include "raft/check.hpp"
#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/holders.hpp"
#include "tests/sim/limping.hpp"
#include "tests/sim/moves.hpp"
#include "tests/sim/quiet_times.hpp"
#include "tests/sim/read_errors.hpp"
#include "tests/sim/setup.hpp"
#include "tests/sim/sim_bucket.hpp"
#include "tests/sim/sim_network.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/wrong_clocks.hpp"

namespace weir::sim {
namespace {

/// After the healing, a cluster must store all requested events within this virtual time: it must make progress, not
/// only stay consistent.
constexpr std::uint64_t kProgressUs = 240 * kSecond;
/// Once the clients have stopped, it must converge within this time.
constexpr std::uint64_t kHealedUs = 60 * kSecond;
/// How often the end of a wait is looked for. A look costs as much as dozens of steps.
constexpr const char* kUnfinishedText = "the workers do not finish position ";
constexpr std::uint64_t kLookUs = 20 * kMillisecond;
/// Enough workers to compete for the same positions.
constexpr std::size_t kWorkers = 3;

[[nodiscard]] broker::Selector selector_of(std::initializer_list<const char*> patterns) {
  broker::Selector selector;
  for (const char* text : patterns) {
    auto pattern = broker::Pattern::parse(text);
    WEIR_CHECK(pattern.has_value());
    selector.patterns.push_back(*std::move(pattern));
  }
  return selector;
}

[[nodiscard]] bool is_as_in(const Model& model, const broker::TopicInfo& topic) {
  std::vector<broker::PartitionInfo> partitions = topic.partitions;
  if (partitions.empty()) { partitions.push_back({topic.first_offset, topic.next_offset, topic.bytes}); }
  for (std::size_t number = 0; number < partitions.size(); ++number) {
    const std::string name = partition_name(topic.name, number);
    const auto [first, next, bytes] = partitions[number];
    if (first.value != model.first_offset(name) || next.value != model.next_offset(name) ||
        bytes != model.bytes(name)) {
      return false;
    }
  }
  return partitions.size() == model.partition_count(topic.name);
}

/// Empty if the quota of the compacted topics counts what they keep.
[[nodiscard]] std::string usage_left(const Model& model, SimNode& node) {
  const auto page = node.node().usage({.pattern = kKeysPattern});
  if (!page) { return page.error().kind == wire::RefusalKind::no_topic ? "" : "has not counted its topics"; }
  const std::uint64_t used = page->rows.empty() ? 0 : page->rows.front().usage.bytes;
  const auto [kept, stored] = model.usage("k/");
  if (used >= kept && used <= stored) { return {}; }
  return "counts " + std::to_string(used) + " bytes for a quota, and keeps " + std::to_string(kept);
}

}  // namespace

Simulation::Simulation(const Settings& settings)
    : dice_(settings.seed),
      bucket_dice_(dice_.split()),
      founder_count_(draw_founder_count(dice_)),
      world_(settings, draw_features(settings.seed, settings.with, settings.without), founder_count_, dice_.split(),
             spare_count_of(founder_count_)),
      maker_(world_.checkers->model, world_.features, dice_.split()),
      faults_(world_, dice_.split()),
      operator_(world_, founder_count_, dice_.split()),
      look_ups_(world_, maker_, dice_.split()),
      seeker_(world_, Seeker::Among::lasting_topics, dice_.split()),
      topic_admin_(world_, dice_.split()),
      scheduler_(world_, dice_.split()) {
  draw_settings(world_, dice_.split());
  world_.on_leader = [this](SimNode& node) {
    faults_.elected(node);
    operator_.elected(node);
  };
  world_.on_cuts_overtaken = [this](SimNode& node) { faults_.cuts_overtaken(node); };
  draw_clients();
  if (has(Feature::compaction)) { draw_key_clients(); }
  if (has(Feature::kafka)) { draw_kafka_clients(); }
  if (has(Feature::bucket)) { world_.bucket = std::make_unique<SimBucket>(world_, bucket_dice_.split()); }
  if (has(Feature::small_disks)) { small_disks_.emplace(world_, dice_.split()); }
  if (has(Feature::endings)) { draw_ending_clients(); }
  if (has(Feature::transactions)) { transactions_.emplace(world_, dice_.split()); }
  if (has(Feature::disk_images)) { disk_images_.emplace(world_, dice_.split()); }
  draw_slips();
  if (has(Feature::removals)) {
    remover_.emplace(world_, dice_.split());
    state_reader_.emplace(world_, dice_.split());
    removal_follower_.emplace(world_, dice_.split());
  }
  if (has(Feature::delays)) { retrier_.emplace(world_, dice_.split()); }
  if (has(Feature::quiet_minutes)) { add_quiet_times(world_, dice_.split(), kQuietMinutesMs); }
}

std::string Simulation::setup() const {
  return "features=" + world_.features.text() + " founders=" + std::to_string(founder_count_) +
         " publishers=" + std::to_string(publishers_.size()) + text_of_settings(world_) + world_.network->text() +
         faults_.text() + (world_.bucket ? world_.bucket->text() : "") + (small_disks_ ? small_disks_->text() : "");
}

void Simulation::draw_clients() {
  const std::size_t publishers = 3 + dice_.below(4);
  for (std::size_t i = 0; i < publishers; ++i) {
    publishers_.push_back(std::make_unique<Publisher>(world_, maker_, dice_.split()));
  }
  const std::array selectors{selector_of({"**"}), selector_of({"b"}), selector_of({"a/*"}),
                             selector_of({"a/2", "c/**"}), selector_of({"c/+/y", "b"})};
  for (std::size_t i = 0; i < selectors.size(); ++i) {
    subscribers_.push_back(
        std::make_unique<Subscriber>(world_, "s" + std::to_string(i + 1), selectors[i], dice_.split()));
  }
  for (const broker::Selector& selector : {selector_of({"**"}), selector_of({"a/1", "a/2", "b"})}) {
    latecomers_.push_back(std::make_unique<Latecomer>(world_, selector, dice_.split()));
  }
  for (std::size_t i = 0; i < kWorkers; ++i) { workers_.push_back(std::make_unique<Worker>(world_, dice_.split())); }
}

void Simulation::draw_key_clients() {
  Dice dice = dice_.split();
  key_writer_.emplace(world_, dice.split());
  table_readers_.push_back(std::make_unique<TableReader>(world_, "k/*", broker::FromState{}, dice.split()));
  table_readers_.push_back(std::make_unique<TableReader>(world_, "k/2", broker::FromState{}, dice.split()));
  table_readers_.push_back(std::make_unique<TableReader>(world_, "k/1", broker::FromEarliest{}, dice.split()));
  table_readers_.push_back(std::make_unique<TableReader>(world_, "k/3", broker::FromEarliest{}, dice.split()));
}

void Simulation::draw_kafka_clients() {
  kafka_.emplace(world_, dice_.split());
  if (has(Feature::quiet_days)) { add_quiet_times(world_, dice_.split(), kQuietDayMs); }
  const broker::Selector partitions{
      .patterns = {broker::Pattern::partition("b", 1), broker::Pattern::partition("a/2", 0)}};
  subscribers_.push_back(std::make_unique<Subscriber>(world_, "of partitions", partitions, dice_.split()));
}

void Simulation::draw_ending_clients() {
  ending_writer_.emplace(world_, dice_.split());
  ending_seeker_.emplace(world_, Seeker::Among::ending_topics, dice_.split());
  for (const char* const pattern : {"e/*", "e/1"}) {
    subscribers_.push_back(std::make_unique<Subscriber>(world_, pattern, selector_of({pattern}), dice_.split()));
    latecomers_.push_back(std::make_unique<Latecomer>(world_, selector_of({pattern}), dice_.split()));
  }
}

/// The model keeps the retention of the others, so it notices whatever the odd member's deletes.
void Simulation::draw_slips() {
  // A made-up refusal would displace a true one of an image, and images may leave the odd member as the only voter.
  if (has(Feature::disk_images)) { return; }
  if (has(Feature::other_cluster)) { other_cluster_.emplace(world_, dice_.split()); }
  if (has(Feature::odd_retention) && founder_count_ >= 3) {
    SimNode& node = *world_.nodes[dice_.below(founder_count_)];
    odd_member_.emplace(world_, node, dice_.split());
  }
}

Result Simulation::run() {
  world_.history.note("seed", world_.settings.seed, world_.nodes.size());
  for (const auto& node : world_.nodes) {
    if (dice_.chance(1, 3)) { node->clock().set_wall(static_cast<std::int64_t>(dice_.between(0, 4'000)) - 2'000); }
    node->set_entries_in_use(dice_.chance(1, 2) ? dice_.between(1, 40) : 0);
    world_.timeline.after(dice_.between(0, 300) * kMillisecond, [&node] { node->running() ? void() : node->start(); });
  }
  for (const auto& publisher : publishers_) { publisher->start(); }
  for (const auto& subscriber : subscribers_) { subscriber->start(); }
  for (const auto& latecomer : latecomers_) { latecomer->start(); }
  for (const auto& worker : workers_) { worker->start(); }
  for (const auto& reader : table_readers_) { reader->start(); }
  if (key_writer_) { key_writer_->start(); }
  if (kafka_) { kafka_->start(); }
  if (transactions_) { transactions_->start(); }
  if (ending_writer_) { ending_writer_->start(); }
  if (ending_seeker_) { ending_seeker_->start(); }
  if (remover_) { remover_->start(); }
  if (state_reader_) { state_reader_->start(); }
  if (removal_follower_) { removal_follower_->start(); }
  look_ups_.start();
  operator_.start();
  seeker_.start();
  if (has(Feature::topic_changes)) { topic_admin_.start(); }
  if (has(Feature::delays)) { scheduler_.start(); }
  if (retrier_) { retrier_->start(); }
  if (has(Feature::tokens)) { change_tokens(); }
  if (world_.bucket != nullptr) {
    world_.bucket->start_faults();
    try_restores();
  }
  if (small_disks_) { small_disks_->start(); }
  if (other_cluster_) { other_cluster_->start(); }
  if (odd_member_) { odd_member_->start(); }
  if (world_.settings.mistake == Mistake::none) { run_own_clusters(); }
  run_faults();
  if (world_.checkers->verdict.holds()) { run_healed(); }
  return {Figures{.seed = world_.settings.seed,
                  .hash = world_.history.hash(),
                  .tasks = world_.timeline.tasks_run(),
                  .virtual_us = world_.timeline.now_us(),
                  .events = world_.checkers->model.events().size(),
                  .coverage = world_.history.coverage},
          world_.checkers->verdict.violation()};
}

void Simulation::run_own_clusters() {
  const auto report = [this](const std::string& violation) {
    if (!violation.empty()) { world_.checkers->verdict.fail(violation); }
  };
  if (has(Feature::limping)) { report(Limping(world_.settings).run()); }
  if (has(Feature::wrong_clocks)) { report(WrongClocks(world_.settings).run()); }
  if (has(Feature::read_errors)) { report(ReadErrors(world_.settings).run()); }
  if (has(Feature::moves)) { report(Moves(world_.settings).run()); }
  if (has(Feature::holders)) { report(Holders(world_.settings).run()); }
}

/// Now and then creates or removes a token. Nobody waits for the outcome.
void Simulation::change_tokens() {
  if (world_.timeline.now_us() >= world_.settings.faults_us) { return; }
  world_.timeline.after(dice_.between(100, 4'000) * kMillisecond, [this] {
    const auto& node = world_.nodes[dice_.below(world_.nodes.size())];
    const std::uint64_t number = dice_.below(4);
    wire::TokenChange change{.name = number == 0 ? kAdminToken : "t" + std::to_string(number),
                             .action = wire::TokenAction::remove};
    if (dice_.chance(2, 3)) {
      change.action = wire::TokenAction::create;
      change.digest.fill(static_cast<std::uint8_t>(number + 1));
      change.grants = {{.verb = number == 0 ? wire::Verb::admin : wire::Verb::metrics, .pattern = {}}};
      if (dice_.chance(1, 3)) {
        change.action = wire::TokenAction::replace;
        change.grants = {{.verb = wire::Verb::subscribe, .pattern = "t" + std::to_string(dice_.below(3))}};
        change.rate.events_per_s = dice_.below(2);
      }
    }
    if (node->running()) {
      node->later(0, [&node, change] { node->node().write(change, 1'000, [](const wire::Outcome&) {}); });
    }
    change_tokens();
  });
}

void Simulation::try_restores() {
  if (is_long_enough()) { return; }
  world_.timeline.after(bucket_dice_.between(500, 8'000) * kMillisecond, [this] {
    BucketChecker& checker = world_.checkers->bucket;
    bucket_dice_.chance(1, 2) ? checker.restore_newest() : checker.restore_some(bucket_dice_);
    try_restores();
  });
}

void Simulation::run_faults() {
  faults_.start();
  while (world_.checkers->verdict.holds() && world_.timeline.now_us() < world_.settings.faults_us) {
    world_.timeline.run_next();
  }
}

bool Simulation::is_long_enough() const {
  return world_.timeline.now_us() >= world_.settings.whole_us &&
         world_.checkers->model.events().size() >= world_.settings.events;
}

bool Simulation::heal() {
  world_.history.note("heal");
  world_.history.say([] { return std::string("--- healed"); });
  faults_.heal();
  operator_.heal();
  if (disk_images_) { disk_images_->start(); }
  if (small_disks_) { small_disks_->heal(); }
  if (world_.bucket != nullptr) {
    world_.bucket->heal();
    world_.bucket->rescue_last_copies();
  }
  const bool has_outage = world_.bucket != nullptr && bucket_dice_.chance(1, 4);
  if (has_outage) { world_.bucket->go_down(); }
  for (const auto& worker : workers_) { worker->heal(); }
  if (kafka_) { kafka_->heal(); }
  return has_outage;
}

void Simulation::run_healed() {
  const bool has_outage = heal();
  // With a bucket, the disks would never stay full.
  if (small_disks_ && world_.bucket == nullptr) { small_disks_->fill_and_empty(); }
  Verdict& verdict = world_.checkers->verdict;
  const std::uint64_t healed_us = world_.timeline.now_us();
  while (verdict.holds() && !is_long_enough()) {
    world_.timeline.run_next();
    if (world_.timeline.now_us() > std::max(healed_us + kProgressUs, world_.settings.whole_us)) {
      verdict.fail("no progress after the healing: " + what_is_missing());
    }
  }
  if (has_outage) { end_outage(); }
  if (world_.bucket != nullptr) { have_losses_noticed(); }
  for (const auto& publisher : publishers_) { publisher->retire(); }
  if (kafka_) { kafka_->retire(); }
  seeker_.retire();
  if (ending_seeker_) { ending_seeker_->retire(); }
  for (const auto& reader : table_readers_) { reader->retire(); }
  finish_events();
  for (const auto& worker : workers_) { worker->retire(); }
  come_together();
  come_to_rest();
  if (dice_.chance(1, 2)) { purge(); }
  read_everything();
  // Time has passed: retention and comparisons of digests continue without clients.
  come_together();
  check_end();
  if (world_.bucket != nullptr && verdict.holds()) { empty_bucket(); }
}

void Simulation::end_outage() {
  Verdict& verdict = world_.checkers->verdict;
  const std::uint64_t begun_us = world_.timeline.now_us();
  const auto is_behind = [this, committed = world_.checkers->model.applied_index()](const auto& node) {
    return is_member(*node) && node->running() && node->node().state().applied_index() < committed;
  };
  while (verdict.holds() && std::ranges::any_of(world_.nodes, is_behind)) {
    world_.timeline.run_next();
    if (world_.timeline.now_us() > begun_us + kHealedUs) { verdict.fail("a member waits for the bucket to apply"); }
  }
  world_.bucket->heal();
}

void Simulation::have_losses_noticed() {
  for (const auto& node : world_.nodes) {
    if (!world_.checkers->bucket.may_be_unaware(*node)) { continue; }
    node->crash();
    node->start();
  }
}

/// The machines are suspended until all objects are old, so that this takes few ticks.
void Simulation::empty_bucket() {
  Verdict& verdict = world_.checkers->verdict;
  BucketChecker& checker = world_.checkers->bucket;
  checker.restore_newest();
  const std::uint64_t begun_us = world_.timeline.now_us();
  while (verdict.holds() && !checker.untidy().empty()) {
    const std::uint64_t now_us = world_.timeline.now_us();
    if (now_us > begun_us + kHealedUs) { verdict.fail("in the end, the bucket " + checker.untidy()); }
    const std::uint64_t wall_ms = checker.latest_ms() + world_.packs.bucket.delete_after_ms;
    const auto offset_ms = static_cast<std::int64_t>(wall_ms - kWallStartMs - (now_us / kMillisecond));
    for (const auto& node : world_.nodes) { node->clock().suspend_until(offset_ms); }
    while (verdict.holds() && world_.timeline.now_us() < now_us + kSecond) { world_.timeline.run_next(); }
  }
  checker.restore_newest();
  checker.check_erased(purged_to_);
}

void Simulation::wait_until_none(const std::string& violation, const std::function<std::string()>& left) {
  Verdict& verdict = world_.checkers->verdict;
  const std::uint64_t begun_us = world_.timeline.now_us();
  while (verdict.holds() && !left().empty()) {
    if (world_.timeline.now_us() > begun_us + kHealedUs) { verdict.fail(violation + left()); }
    const std::uint64_t next_look_us = world_.timeline.now_us() + kLookUs;
    while (verdict.holds() && world_.timeline.now_us() < next_look_us) { world_.timeline.run_next(); }
  }
}

void Simulation::finish_events() {
  const std::uint64_t end_us = world_.timeline.now_us() + (5 * kHealedUs);
  // Workers of an ordered group may need longer for their backlog, so each step of theirs begins another wait.
  for (std::string left = event_left(); world_.checkers->verdict.holds() && !left.empty(); left = event_left()) {
    const bool is_backlog = left.starts_with(kUnfinishedText);
    wait_until_none("after the healing, ", [&] {
      const std::string now = event_left();
      return is_backlog && now != left ? std::string() : now;
    });
    if (world_.timeline.now_us() > end_us) { world_.checkers->verdict.fail("after the healing, " + left); }
  }
}

std::string Simulation::event_left() const {
  if (auto left = transactions_ ? transactions_->work_left() : std::string(); !left.empty()) { return left; }
  const Model& model = world_.checkers->model;
  std::uint64_t clocks_ms = UINT64_MAX;
  for (const auto& node : world_.nodes) { clocks_ms = std::min(clocks_ms, node->clock().wall_ms()); }
  if (const ModelDelayed* const overdue = model.schedule().overdue(model.time_ms(), clocks_ms, model.ids().leaps())) {
    return "the delayed event '" + overdue->body + "' is not delivered";
  }
  if (const auto position = world_.checkers->groups.unfinished(model.log())) {
    return kUnfinishedText + std::to_string(*position);
  }
  return model.ending_left();
}

void Simulation::come_together() {
  wait_until_none("not together again after the healing: ", [this] { return what_is_missing(); });
}

void Simulation::come_to_rest() {
  wait_until_none("no rest after the healing: ", [this] { return work_left(); });
}

std::string Simulation::work_left() const {
  if (world_.with_damaged_pack != nullptr) { return "a pack is damaged"; }
  const Model& model = world_.checkers->model;
  if (const std::string topic = model.topic_beyond_limits(); !topic.empty()) {
    return "topic " + topic + " retains more than its limits allow";
  }
  const raft::Index unpacked = std::max(model.first_index(model.applied_index()), model.packed_to().next());
  const std::uint64_t before = model.position_before(unpacked);
  if (before < model.events().size() && model.events()[before].time_ms + world_.packs.after_ms < model.time_ms()) {
    return "position " + std::to_string(before + 1) + " is old and not packed";
  }
  for (const auto& [position, withdrawn_ms] : model.awaiting_erasure()) {
    if (withdrawn_ms + world_.packs.erase_within_ms < model.time_ms()) {
      return "position " + std::to_string(position) + " was removed long ago, and is still stored";
    }
  }
  for (const auto& node : world_.nodes) {
    if (!is_member(*node) || !node->running()) { continue; }
    std::string left = world_.checkers->packs.work_left(*node);
    if (left.empty()) { left = world_.checkers->bucket.work_left(*node); }
    if (left.empty()) { left = usage_left(model, *node); }
    if (!left.empty()) { return node->name() + " " + left; }
  }
  return {};
}

std::string Simulation::what_is_missing() const {
  for (const auto& publisher : publishers_) {
    if (!publisher->idle()) { return publisher->text(); }
  }
  if (!std::ranges::all_of(workers_, &Worker::idle)) { return "a worker waits for an answer"; }
  if (auto left = kafka_ ? kafka_->work_left() : std::string(); !left.empty()) { return left; }
  if (auto missing = missing_of_members(); !missing.empty()) { return missing; }
  const Position last{world_.checkers->model.events().size()};
  for (const auto& subscriber : subscribers_) {
    if (subscriber->cursor() != last) {
      return "reader " + subscriber->name() + " at " + std::to_string(subscriber->cursor().value) + " of " +
             std::to_string(last.value);
    }
  }
  return {};
}

bool Simulation::is_member(const SimNode& node) const {
  const ConfigPtr config = world_.checkers->raft.config();
  return config != nullptr && find_member(*config, node.id()) != nullptr;
}

/// An event that a leader was taking away when it died does not count until log time has passed its lease.
bool Simulation::has_dead_event(const broker::LocalState& state) {
  const auto& groups = state.groups();
  return std::ranges::any_of(groups.at_limit(), [&](const std::string& name) {
    const broker::Group& group = *groups.find(name);
    return std::ranges::any_of(group.ranges.dying(),
                               [&](const auto& row) { return group.is_dead(*row.second, state.time_ms()); });
  });
}

/// Returns why the members have not converged: on one log, one configuration, and no member yet to be a voter.
std::string Simulation::missing_of_members() const {
  const raft::Index committed{world_.checkers->raft.committed_count()};
  if (!operator_.idle()) { return "the operator has something to mend"; }
  for (const auto& node : world_.nodes) {
    if (!is_member(*node)) { continue; }
    if (!node->running()) { return node->name() + " does not run"; }
    const broker::NodeStatus status = node->node().status();
    const bool even = status.applied_index == committed && status.last_index == committed;
    if (status.phase != broker::Phase::running || !even) {
      return node->name() + " is " + std::string(broker::to_string(status.phase)) + " (" + status.why +
             "), last entry " + std::to_string(status.last_index.value) + ", applied " +
             std::to_string(status.applied_index.value) + " of " + std::to_string(committed.value);
    }
    if (status.level.in_force != wire::kLevelKnown) {
      return node->name() + " is at feature level " + to_string(status.level.in_force) + ", held back by " +
             to_text(status.level.held_back);
    }
    if (has_dead_event(node->node().state())) {
      return "a dead event is not in its topic yet, as " + node->name() + " sees it";
    }
    for (const auto& member : status.members) {
      if (member.kind == wire::MemberKind::joining || member.kind == wire::MemberKind::awaited) {
        return member.name + " is no voter yet in the eyes of " + node->name();
      }
    }
  }
  return {};
}

void Simulation::purge() {
  Verdict& verdict = world_.checkers->verdict;
  const std::uint64_t begun_us = world_.timeline.now_us();
  const raft::Index begun_at = world_.checkers->model.applied_index();
  // A survey for compaction reads all packs, and several times if memory is short.
  const std::uint64_t bound_us = key_writer_ ? 5 * kHealedUs : kHealedUs;
  std::optional<broker::Purged> purged;
  for (std::size_t turn = 0; verdict.holds() && !purged; ++turn) {
    SimNode& node = *world_.nodes[turn % world_.nodes.size()];
    if (!node.running()) { continue; }
    const auto answer = std::make_shared<std::optional<std::expected<broker::Purged, broker::ChangeRefusal>>>();
    node.later(kMillisecond, [&node, answer] {
      node.node().purge({}, kHealedUs / kMillisecond, [answer](auto result) { *answer = std::move(result); });
    });
    const std::uint64_t boot = node.boot();
    while (verdict.holds() && !*answer && node.running() && node.boot() == boot) { world_.timeline.run_next(); }
    if (*answer && **answer && (**answer)->pending.empty() && (**answer)->unreachable.empty()) {
      purged = ***answer;
    } else if (world_.timeline.now_us() > begun_us + bound_us) {
      verdict.fail("a purge does not end after the healing");
    }
  }
  if (!purged) { return; }
  purged_to_ =
      std::max({world_.checkers->removals.purged(purged->index), cancelled_gone_at(begun_at), staged_gone_at()});
  for (const auto& node : world_.nodes) {
    if (!is_member(*node)) { continue; }
    world_.checkers->packs.erased(node->name(), node->image(), purged_to_);
    if (node->running() && !node->node().state().tables().removed_events.empty()) {
      verdict.fail("after a purge, " + node->name() + " still counts removed events against their limit");
    }
  }
  ++world_.history.coverage.purges;
}

raft::Index Simulation::cancelled_gone_at(raft::Index cancelled_to) const {
  const Model& model = world_.checkers->model;
  raft::Index last;
  for (const ModelDelayed& event : model.schedule().all()) {
    if (!event.cancelled_by || *event.cancelled_by > cancelled_to) { continue; }
    const auto& removed_by = model.events()[event.envelope - 1].removed_by;
    if (!removed_by) { world_.checkers->verdict.fail("a purge leaves the cancelled event '" + event.body + "'"); }
    last = std::max(last, removed_by.value_or(last));
  }
  return last;
}

raft::Index Simulation::staged_gone_at() const {
  const Model& model = world_.checkers->model;
  const std::string topic(broker::kStagingTopic);
  if (model.next_offset(topic) == 0) { return {}; }
  const auto& removed_by = model.event_at(topic, Offset{model.next_offset(topic) - 1})->removed_by;
  if (!removed_by) { world_.checkers->verdict.fail("a purge leaves staged records"); }
  return removed_by.value_or(raft::Index{});
}

/// Reads the whole log from every member.
void Simulation::read_everything() {
  for (const auto& node : world_.nodes) {
    if (is_member(*node) && node->running()) {
      ++open_reads_;
      node->later(0, [this, &node] { read_on(*node, {}); });
    }
  }
  while (world_.checkers->verdict.holds() && open_reads_ > 0) { world_.timeline.run_next(); }
}

void Simulation::read_on(SimNode& node, broker::ReadState from) {
  broker::ReadLimits limits;
  limits.events_max = 1 + dice_.below(200);
  const auto everything = selector_of({"**"});
  // A dead letter may still be stored meanwhile.
  const std::uint64_t stored = world_.checkers->model.position_before(node.node().status().applied_index.next());
  node.read(everything, from, limits, [this, &node, everything, from, stored](auto batch) {
    if (!batch) {
      world_.checkers->verdict.fail(node.name() + " cannot be read after the healing");
      return;
    }
    world_.checkers->readers.read("everything of " + node.name(), everything, from, *batch,
                                  node.node().status().applied_index);
    // A full batch ends at its last event, though nothing may match behind that.
    if (!batch->up_to_date || !batch->events.empty()) {
      return node.later(0, [this, &node, next = batch->next] { read_on(node, next); });
    }
    if (batch->next.after.value < stored) {
      world_.checkers->verdict.fail(node.name() + " ends at position " + std::to_string(batch->next.after.value));
    }
    --open_reads_;
  });
}

bool Simulation::has_leases_of_model(const broker::LocalState& state) const {
  return std::ranges::all_of(world_.checkers->model.ids().leases(), [&state](const auto& lease) {
    const auto& [claim, expires_ms] = lease;
    const broker::EventId id{.source = claim.source, .id = claim.id};
    const broker::IdLease* known = state.lease_on(broker::hash_of(claim.topic, id), claim.topic, id);
    return known != nullptr && known->owner == claim.owner && known->expires_ms == expires_ms;
  });
}

void Simulation::check_end() {
  world_.checkers->clients.finish();
  if (kafka_) { kafka_->finish(); }
  const auto& model = world_.checkers->model;
  for (const auto& node : world_.nodes) {
    if (!is_member(*node) || !node->running()) { continue; }
    std::vector<broker::TopicInfo> topics;
    broker::TopicQuery query;
    do {
      auto page = node->node().topics(query);
      query.after = page.next_after;
      std::ranges::move(page.topics, std::back_inserter(topics));
    } while (!query.after.empty());
    const bool same = std::ranges::all_of(topics, [&model](const auto& topic) { return is_as_in(model, topic); });
    if (!same || topics.size() != model.topic_count()) {
      world_.checkers->verdict.fail("the topics of " + node->name() + " are not the model's");
    }
    if (!std::ranges::equal(*node->node().state().tokens().table() | std::views::keys, model.tokens())) {
      world_.checkers->verdict.fail("the tokens of " + node->name() + " are not the model's");
    }
    if (!has_leases_of_model(node->node().state())) {
      world_.checkers->verdict.fail("the leases of ids on " + node->name() + " are not the model's");
    }
  }
  world_.history.note("end", model.events().size(), world_.checkers->raft.committed_count());
}

Result simulate(const Settings& settings) {
  return Simulation(settings).run();
}

}  // namespace weir::sim
