#include "tests/sim/sim_node.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "raft/check.hpp"
#include "raft/describe.hpp"
#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_bucket.hpp"
#include "tests/sim/work_counter.hpp"

namespace weir::sim {

SimNode::SimNode(World& world, std::size_t place, std::string name, std::vector<std::string> peers, Dice dice)
    : world_(world),
      place_(place),
      name_(std::move(name)),
      id_(wire::node_id(name_)),
      peers_(std::move(peers)),
      address_(name_ + ":7401"),
      dice_(dice),
      clock_(world.timeline),
      port_(*world.network, place),
      image_(std::make_unique<SimDisk>(name_, dice_.number() >> 2U)) {
  for (const std::string& peer : peers_) { peer_addresses_[peer] = peer + ":7401"; }
}

broker::NodeConfig SimNode::config() {
  broker::NodeConfig config;
  config.name = name_;
  config.members = peers_;
  config.cluster.peer_addresses = peer_addresses_;
  config.raft_address = address_;
  config.http_address = name_ + ":7400";
  config.readmission = world_.readmission;
  config.retention = world_.retention;
  config.packs = world_.packs;
  config.pending = world_.pending;
  config.level_known = level_;
  const bool has_small_limits = world_.features.has(Feature::small_limits);
  if (has_small_limits && dice_.chance(1, 3)) { config.packs.cache_bytes = dice_.between(1, 50'000); }
  config.random.boot_nonce = dice_.number() >> 2U;
  config.random.seed = dice_.number();
  config.packs.builds = 1 + (config.random.seed % 4);
  if (has_small_limits) { draw_small_limits(config); }
  has_short_turns_ = config.looks_per_turn < broker::kLooksPerTurn;
  world_.adapt(config);
  world_.checkers->budgets.starts(*this, config);
  return config;
}

void SimNode::draw_small_limits(broker::NodeConfig& config) {
  // A small cache sends readers and look-ups to the disk.
  config.entry_cache_bytes = dice_.chance(1, 4) ? dice_.between(200, 20'000) : std::size_t{8} << 20U;
  if (dice_.chance(1, 4)) { config.pending.requests_max = 2; }
  // Small limits cause many checkpoints. A node that was away is then usually too far behind for the log.
  if (dice_.chance(5, 6)) {
    config.checkpoints.applied_bytes = dice_.between(1'000, 20'000);
    config.checkpoints.delta_bytes = dice_.between(1'000, 20'000);
  }
  if (dice_.chance(4, 5)) { config.log_entries_kept = dice_.between(0, 15); }
  if (dice_.chance(2, 3)) {
    config.checkpoints.ids_bytes = 1;  // each checkpoint sends its ids to the disk
  }
  if (dice_.chance(1, 2)) { config.looks_per_turn = dice_.between(1, 12); }
  config.digest_every_entries = kDigestEvery;
  config.snapshot_piece_bytes = dice_.between(5'000, 150'000);
  if (world_.bucket != nullptr && dice_.chance(1, 2)) { config.packs.bucket.cache_bytes = dice_.between(1, 50'000); }
  if (world_.bucket != nullptr && dice_.chance(1, 4)) { config.packs.bucket.keep_local_ms = dice_.between(0, 20'000); }
}

broker::NodeEvents SimNode::events() {
  return {.raft =
              [this](const raft::Event& event) {
                world_.history.say([&] { return name_ + " " + raft::describe(event); });
                world_.checkers->raft_event(*this, event);
                const auto* changed = std::get_if<raft::RoleChanged>(&event);
                if (changed != nullptr && changed->role == raft::Role::leader) { world_.on_leader(*this); }
              },
          .damaged =
              [this](const storage::Error& error) {
                if (world_.with_damaged_pack != this) { raise_alarm(error.text); }
              },
          .phase =
              [this](broker::Phase phase, const std::string& why) {
                world_.history.note("phase", place_, static_cast<std::uint64_t>(phase));
                world_.history.say([&] { return name_ + " is " + std::string(broker::to_string(phase)) + ": " + why; });
                beware_of(why);
                if (phase == broker::Phase::failed && (why.contains("bucket") || why.contains("object"))) {
                  raise_alarm(why);
                }
              },
          .notice =
              [this](const std::string& text) {
                world_.history.say([&] { return name_ + " " + text; });
                world_.history.coverage.repaired_packs += text.contains("was repaired with the copy") ? 1 : 0;
                beware_of(text);
                const bool blames_itself = text.contains("is damaged") && !world_.had_damaged_pack.contains(this);
                if (blames_itself && world_.bucket != nullptr) { raise_alarm(text); }
              },
          .unsettled = [this] { later(0, [this] { take_turn(); }); },
          .settle_after = [this](std::uint64_t us) { later(us, [this] { node_->settle(); }); }};
}

void SimNode::beware_of(const std::string& text) {
  if (text.contains("data differ") || text.contains("older copy")) { raise_alarm(text); }
}

/// No fault of a run damages the log, makes replicas differ or brings an old disk back. A node that reports any of
/// these is wrong.
void SimNode::raise_alarm(const std::string& text) {
  if (world_.settings.mistake == Mistake::none && !world_.alarms_expected) {
    world_.checkers->verdict.fail(name_ + ": " + text);
  }
}

SimDiskThread::Hooks SimNode::disk_hooks() {
  return {.post = [this](Timeline::Task task) { later(0, std::move(task)); },
          .given = [this](const broker::DiskWrite& write) { world_.checkers->given(*this, write); },
          .durable = [this] { world_.checkers->durable(*this); },
          .saved =
              [this](const std::expected<void, storage::Error>& result) {
                ++(result ? world_.history.coverage.checkpoints : world_.history.coverage.failed_saves);
                world_.history.note("save", place_, image_->covered().value);
                world_.checkers->durable(*this);
              },
          .received =
              [this](const std::expected<storage::PieceAnswer, storage::Error>& answer) {
                ++world_.history.coverage.snapshot_pieces;
                world_.history.coverage.snapshots_refused += answer == storage::PieceAnswer::refused ? 1 : 0;
              },
          .moved_ids =
              [this](const std::expected<storage::IdRuns, storage::Error>& runs) {
                ++(runs ? world_.history.coverage.id_moves : world_.history.coverage.failed_id_moves);
              },
          .asked_runs = [this](std::size_t found) { world_.history.coverage.ids_in_runs += found; },
          .worked =
              [this](broker::Lane lane, bool had_room) {
                world_.history.coverage.pack_lookups += lane == broker::Lane::lookups ? 1 : 0;
                world_.history.coverage.fetches += lane == broker::Lane::fetches ? 1 : 0;
                world_.history.coverage.failed_builds += had_room ? 0 : 1;
              },
          .put = [this](const MemoryPackFile* before,
                        const storage::PackFilePtr& file) { world_.checkers->evictions.stored(*this, before, file); },
          .steady_us = [this] { return clock_.steady_us(); }};
}

void SimNode::start() {
  WEIR_CHECK(!running());
  ++boot_;
  clock_.set_rate(dice_.chance(1, 30) ? dice_.between(500, 2'000) : dice_.between(990, 1'010));
  auto opened = SimLogStore::open(*image_, name_);
  WEIR_CHECK(opened.has_value());
  store_ = *std::move(opened);
  disk_ = std::make_unique<SimDiskThread>(*store_, *image_, world_.timeline, dice_.split(), world_.settings.mistake,
                                          disk_hooks());
  if (world_.bucket != nullptr) { disk_->use_bucket(world_.bucket->connect(*this)); }
  if (world_.calm_disks) { disk_->calm_down(); }
  auto founding = [this](std::string cluster_id, raft::Entry entry, broker::Disk::WriteDone done) {
    disk_->create_cluster(std::move(cluster_id), std::move(entry), std::move(done));
  };
  node_ = std::make_unique<broker::Node>(config(), store_->identity(), store_->recovered(), *disk_, port_, clock_,
                                         std::move(founding), events());
  world_.history.coverage.starts_from_checkpoints += image_->checkpoints().empty() ? 0 : 1;
  world_.history.note("start", place_, boot_);
  world_.history.say([this] {
    return name_ + " starts with " + std::to_string(image_->entries().size()) + " entries, a checkpoint of " +
           std::to_string(image_->covered().value);
  });
  world_.checkers->started(*this);
  later(0, [this] { node_->start(); });
  later(dice_.between(0, 10'000), [this] { tick(); });
  world_.network->started(place_);
}

void SimNode::crash() {
  WEIR_CHECK(running());
  world_.history.coverage.snapshot_crashes += disk_->is_in_snapshot() ? 1 : 0;
  world_.history.coverage.build_crashes += disk_->is_building() ? 1 : 0;
  world_.history.coverage.transfer_crashes += disk_->has_transfers() ? 1 : 0;
  if (disk_->crash()) { ++world_.history.coverage.torn_writes; }
  node_.reset();
  disk_.reset();
  store_.reset();
  backlog_.clear();
  paused_ = false;
  ++pause_number_;
  world_.history.note("crash", place_, image_->last_index().value);
  world_.history.say([this] {
    return name_ + " crashes with " + std::to_string(image_->entries().size()) + " entries, a checkpoint of " +
           std::to_string(image_->covered().value);
  });
  if (world_.settings.mistake == Mistake::tail_lost && image_->entries().size() > 1) {
    const auto store = *SimLogStore::open(*image_, name_);
    const std::array writes{
        storage::LogWrite{.hard_state = std::nullopt, .truncate_from = image_->last_index(), .entries = {}}};
    static_cast<void>(store->append(writes));
  }
  world_.network->stopped(place_);
}

bool SimNode::ready() const {
  // A member that was removed while it was cut off may never learn why it no longer hears a leader.
  constexpr std::uint64_t kSilenceMaxMs = 1'000;
  if (!running()) { return false; }
  const broker::NodeStatus status = node_->status();
  return status.phase != broker::Phase::forming && status.phase != broker::Phase::waiting &&
         status.contact.silent_ms <= kSilenceMaxMs;
}

RaftStatus SimNode::raft_status() const {
  const raft::Raft* const consensus = node_->consensus();
  if (consensus == nullptr) { return {.applied_index = node_->state().applied_index()}; }
  return {.role = consensus->role(),
          .term = consensus->current_term(),
          .commit_index = consensus->commit_index(),
          .applied_index = node_->state().applied_index(),
          .durable_index = consensus->durable_index()};
}

void SimNode::wipe() {
  WEIR_CHECK(!running());
  world_.history.note("wipe", place_);
  world_.history.say([this] { return name_ + " loses its disk"; });
  if (world_.settings.mistake == Mistake::wiped_unnoticed && !image_->identity().cluster_id.empty()) {
    const storage::Identity identity = image_->identity();
    const raft::Entry config = image_->founding();
    image_->wipe(identity.incarnation);
    const auto store = *SimLogStore::open(*image_, name_);
    static_cast<void>(store->create_cluster(identity.cluster_id, config));
    return;
  }
  lost_.push_back(std::make_unique<SimDisk>(*image_));
  const Loss loss = dice_.chance(1, 2) ? Loss::noticed : Loss::unnoticed;
  image_->wipe(dice_.number() >> 2U, loss);
}

const SimDisk* SimNode::disk_of(std::uint64_t incarnation) const {
  if (this->incarnation() == incarnation) { return image_.get(); }
  // A disk that was taken back may be lost again.
  const auto lost = std::ranges::find(lost_.rbegin(), lost_.rend(), incarnation,
                                      [](const auto& disk) { return disk->identity().incarnation; });
  return lost == lost_.rend() ? nullptr : lost->get();
}

void SimNode::set_peers(std::vector<std::string> peers) {
  peers_ = std::move(peers);
  std::ranges::sort(peers_);
  peer_addresses_.clear();
  for (const auto& node : world_.nodes) {
    if (std::ranges::count(peers_, node->name()) > 0) { peer_addresses_[node->name()] = node->address(); }
  }
}

void SimNode::move_to(const std::string& address) {
  WEIR_CHECK(!running());
  world_.history.say([&] { return name_ + " moves to " + address; });
  // The broker rejects `peers` that have an address twice.
  std::erase_if(peer_addresses_, [&address](const auto& peer) { return peer.second == address; });
  address_ = peer_addresses_[name_] = address;
}

void SimNode::put_back(const SimDisk& image) {
  WEIR_CHECK(!running() && !image.is_open());
  *image_ = image;
}

void SimNode::pause(std::uint64_t us) {
  paused_ = true;
  world_.history.note("pause", place_, us);
  world_.timeline.after(us, [this, number = ++pause_number_] {
    if (number == pause_number_) { resume(); }
  });
}

void SimNode::resume() {
  if (!std::exchange(paused_, false)) { return; }
  ++pause_number_;
  for (auto& task : std::exchange(backlog_, {})) { run(std::move(task)); }
}

void SimNode::read(const broker::Selector& selector, const broker::ReadState& from, broker::ReadLimits limits,
                   BatchDone done) {
  node_->read(selector, from, limits,
              [this, asked_at = node_->state().applied_index(), asked_in = world_.checkers->budgets.turns(*this),
               is_of_state = from.baseline.is_state,
               done = std::move(done)](std::expected<broker::ReadBatch, broker::ReadError> batch) mutable {
                if (batch) { world_.checkers->readers.returned(*batch, asked_at); }
                if (batch && !is_of_state) { world_.checkers->budgets.returned(*this, *batch, asked_in); }
                done(std::move(batch));
              });
}

void SimNode::later(std::uint64_t delay_us, Timeline::Task task) {
  world_.timeline.after(delay_us, [this, boot = boot_, task = std::move(task)]() mutable {
    if (boot != boot_ || !running()) { return; }
    if (paused_) {
      backlog_.push_back(std::move(task));
    } else {
      run(std::move(task));
    }
  });
}

void SimNode::run(Timeline::Task task) {
  const broker::ShelfPtr before = running() ? node().state().shelf() : nullptr;
  world_.checkers->budgets.ran(*this, count_blocks(task));
  world_.checkers->after(*this);
  count_task();
  if (before == nullptr || !running() || node().state().shelf() == before) { return; }
  const auto overtakes = [end = before->last_index](const broker::BuiltPack& pack) {
    return pack.row.first_index <= end && pack.row.last_index > end;
  };
  if (std::ranges::any_of(node().state().shelf()->packs, overtakes)) { world_.on_cuts_overtaken(*this); }
}

void SimNode::take_turn() {
  took_short_turn_ = has_short_turns_;
  node_->settle();
}

/// Members that answer each other's messages with ever more of them would keep time from passing. Short turns count
/// apart: a read takes one for nearly every event, and a lagging lane of a group reads past thousands.
void SimNode::count_task() {
  const std::uint64_t second = world_.timeline.now_us() / kSecond;
  if (std::exchange(counted_second_, second) != second) { tasks_in_second_ = short_turns_in_second_ = 0; }
  ++(std::exchange(took_short_turn_, false) ? short_turns_in_second_ : tasks_in_second_);
  if (tasks_in_second_ > 20'000 || short_turns_in_second_ > 100'000) {
    world_.checkers->verdict.fail(name_ + " is in a storm of tasks");
  }
}

void SimNode::tick() {
  node_->tick();
  count_blocks([this] { world_.checkers->ticked(*this); });  // the checkers' work is not the node's
  later(clock_.duration_us(10'000), [this] { tick(); });
}

}  // namespace weir::sim
