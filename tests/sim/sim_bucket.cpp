#include "tests/sim/sim_bucket.hpp"

#include <algorithm>
#include <array>
#include <vector>

#include "broker/core/history/objects/pack_objects.hpp"
#include "raft/check.hpp"
#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/storage/memory_pack.hpp"

namespace weir::sim {
namespace {

/// Of a thousand requests.
constexpr std::uint32_t kMoreFaultsOfPacks = 50;
/// How often the operator looks for events that are lost.
constexpr std::uint64_t kRescueUs = 500 * kMillisecond;

}  // namespace

SimBucket::SimBucket(World& world, Dice dice) : world_(world), dice_(dice) {
  constexpr std::array<std::uint32_t, 4> kFaultsOfThousand{0, 5, 20, 60};
  faults_of_thousand_ = kFaultsOfThousand[dice_.below(kFaultsOfThousand.size())];
  if (world_.features.has(Feature::unordered_listing)) {
    shuffle_ = dice_.number() | 1U;
    page_keys_ = dice_.between(10, 100);
  }
}

std::string SimBucket::text() const {
  return " bucket.faults_of_thousand=" + std::to_string(faults_of_thousand_) +
         " bucket.page_keys=" + std::to_string(page_keys_);
}

std::shared_ptr<MemoryBucket> SimBucket::connect(SimNode& node) {
  auto bucket = std::make_shared<MemoryBucket>(objects_);
  bucket->shuffle = shuffle_;
  bucket->page_keys = page_keys_;
  bucket->on_request = [this, &node](const BucketRequest& request) {
    const BucketFault fault = fault_of(node, request);
    world_.history.note("bucket", node.place(), static_cast<std::uint64_t>(request.call), request.bytes,
                        static_cast<std::uint64_t>(fault));
    world_.history.say([&] {
      constexpr std::array kCalls{"", "puts", "gets", "asks for", "removes", "copies to", "lists"};
      return node.name() + " " + kCalls.at(static_cast<std::size_t>(request.call)) + " " + request.key +
             (fault == BucketFault::none ? "" : " with fault " + std::to_string(static_cast<int>(fault)));
    });
    world_.checkers->requested(node, request, fault);
    return fault;
  };
  return bucket;
}

void SimBucket::start_faults() {
  has_faults_ = true;
  repeat(&SimBucket::strike, 4'000);
  if (world_.features.has(Feature::lost_objects)) { repeat(&SimBucket::lose_objects, 6'000); }
  if (world_.features.has(Feature::swapped_bucket)) { repeat(&SimBucket::swap, 35'000); }
}

void SimBucket::heal() {
  has_faults_ = false;
  down_until_us_ = 0;
  absent_until_us_ = 0;
  read_only_until_us_ = 0;
  cut_until_us_.clear();
  spoilt_.clear();
}

void SimBucket::repeat(void (SimBucket::*fault)(), std::uint32_t pause_max_ms) {
  world_.timeline.after(dice_.between(200, pause_max_ms) * kMillisecond, [this, fault, pause_max_ms] {
    if (has_faults_) {
      (this->*fault)();
      repeat(fault, pause_max_ms);
    }
  });
}

void SimBucket::strike() {
  SimNode& node = *world_.nodes[dice_.below(world_.nodes.size())];
  const std::uint64_t lasts_us = dice_.between(100, dice_.chance(1, 5) ? 8'000 : 2'000) * kMillisecond;
  const std::uint64_t until_us = world_.timeline.now_us() + lasts_us;
  const std::size_t kind = dice_.below(10);
  world_.history.note("bucket fault", kind, node.place(), lasts_us);
  world_.history.say([&] { return "the bucket has a fault of kind " + std::to_string(kind); });
  if (kind < 2) {
    ++world_.history.coverage.bucket_outages;
    down_until_us_ = until_us;
  } else if (kind < 3) {
    read_only_until_us_ = until_us;
  } else if (kind < 4) {
    cut_until_us_[node.place()] = until_us;
  } else if (kind < 8) {
    spoil_some_object();
  } else if (node.running()) {
    node.disk().fill_mostly(lasts_us);
  }
}

void SimBucket::spoil_some_object() {
  std::vector<std::string> keys;
  for (const Model::Copy& copy : world_.checkers->model.copies()) {
    if (!copy.left_table_at) { keys.push_back(copy.copy.key); }
  }
  if (keys.empty()) { return; }
  // Members have the youngest packs the longest.
  const std::string& key = dice_.chance(1, 2) ? keys.back() : keys[dice_.below(keys.size())];
  ++world_.history.coverage.lost_objects;
  spoil(key, dice_.chance(2, 3) ? BucketFault::missing : BucketFault::flips_bit);
  world_.timeline.after(dice_.between(1'000, 12'000) * kMillisecond, [this, key] { spoilt_.erase(key); });
}

// --- losses

/// One object, mostly a young one, which the newest state needs; or all of a kind, as by a lifecycle rule.
void SimBucket::lose_objects() {
  const ConfigPtr config = world_.checkers->raft.config();
  if (config == nullptr) { return; }
  const broker::ObjectKeys keys(config->cluster_id);
  const std::array kinds{keys.packs(), keys.tails(), keys.parts(), keys.manifests()};
  const std::string& kind = kinds[dice_.below(kinds.size())];
  std::vector<std::string> found;
  for (const auto& [key, bytes] : *objects_) {
    if (key.starts_with(kind)) { found.push_back(key); }
  }
  if (found.empty()) { return; }
  const std::size_t age = dice_.below(dice_.chance(2, 3) ? std::min<std::size_t>(found.size(), 3) : found.size());
  const std::string& lost = dice_.chance(1, 8) ? kind : found[found.size() - 1 - age];
  ++world_.history.coverage.vanished_objects;
  world_.history.note(lost);
  world_.history.say([&] { return "the bucket loses " + lost; });
  losses_.lose(lost);
}

/// The bucket is deleted and created again, or its name leads to another one. Disks that fill up meanwhile tempt the
/// nodes to evict.
void SimBucket::swap() {
  ++world_.history.coverage.swapped_buckets;
  world_.history.note("swap");
  world_.history.say([] { return std::string("the bucket is replaced by an empty one"); });
  losses_.lose({});
  if (dice_.chance(1, 3)) { return; }
  const std::uint64_t absent_us = dice_.between(500, 5'000) * kMillisecond;
  const std::uint64_t down_us = dice_.chance(1, 2) ? 0 : dice_.between(500, 3'000) * kMillisecond;
  absent_until_us_ = world_.timeline.now_us() + absent_us;
  down_until_us_ = absent_until_us_ + down_us;
  world_.timeline.after(dice_.below(absent_us), [this, lasts_us = absent_us + down_us] {
    for (const auto& node : world_.nodes) {
      if (has_faults_ && node->running()) { node->disk().fill_mostly(lasts_us); }
    }
  });
}

/// The copy of a pack that was merged is needed until the merge has one.
void SimBucket::rescue_last_copies() {
  if (losses_.count() == 0) { return; }
  for (const Model::Copy& copy : world_.checkers->model.copies()) {
    if (!losses_.is_lost(copy.copy.key) || (copy.needless_from && !is_evicted_on_all_members(copy.copy.pack))) {
      continue;
    }
    if (copy.left_table_at || !is_whole_on_a_member(copy.copy.pack)) {
      world_.history.say([&] { return "the operator puts back " + copy.copy.key; });
      losses_.put_back(copy.copy.key);
    }
  }
  world_.timeline.after(kRescueUs, [this] { rescue_last_copies(); });
}

/// A rewrite of the pack may have a copy although no member that is left has built it.
bool SimBucket::is_evicted_on_all_members(std::uint64_t pack) const {
  const ConfigPtr config = world_.checkers->raft.config();
  return std::ranges::all_of(world_.nodes,
                             [&](const auto& node) {
                               if (!node->running() || find_member(*config, node->id()) == nullptr) { return true; }
                               return node->node().state().shelf()->packs.find(pack) != nullptr;
                             }) &&
         !is_whole_on_a_member(pack);
}

bool SimBucket::is_whole_on_a_member(std::uint64_t pack) const {
  const ConfigPtr config = world_.checkers->raft.config();
  return std::ranges::any_of(world_.nodes, [&](const auto& node) {
    if (!node->running() || find_member(*config, node->id()) == nullptr) { return false; }
    const broker::BuiltPack* const built = node->node().state().shelf()->packs.find(pack);
    if (built == nullptr) { return false; }
    const auto eviction = broker::eviction_of(built->file);
    return eviction.has_value() && !eviction->has_value();
  });
}

// --- requests

BucketFault SimBucket::fault_of(const SimNode& node, const BucketRequest& request) {
  if (world_.timeline.now_us() < absent_until_us_) { return BucketFault::no_bucket; }
  const bool writes = request.call == BucketCall::put || request.call == BucketCall::remove;
  const std::uint64_t until_us =
      std::max({down_until_us_, cut_until_us_[node.place()], writes ? read_only_until_us_ : 0});
  if (world_.timeline.now_us() < until_us) { return BucketFault::fails; }
  if (const auto spoilt = spoilt_.find(request.key); spoilt != spoilt_.end() && !writes) { return spoilt->second; }
  // The archive's requests are many, and a single fault ends the upload of a state.
  const std::uint32_t faults = faults_of_thousand_ + (request.key.contains("/packs/") ? kMoreFaultsOfPacks : 0);
  if (!has_faults_ || !dice_.chance(faults, 1'000)) { return BucketFault::none; }
  ++world_.history.coverage.bucket_faults;
  return draw_fault(request);
}

BucketFault SimBucket::draw_fault(const BucketRequest& request) {
  const BucketFault failure = dice_.chance(1, 2) ? BucketFault::fails : BucketFault::fails_after;
  if (dice_.chance(1, 3)) { return failure; }
  const bool is_first = dice_.chance(1, 2);
  switch (request.call) {
    case BucketCall::put:
      // An object of the archive counts once it is listed. Nothing protects one that is stored with wrong bytes if its
      // writer then dies before it has read it back.
      return is_first && request.key.contains("/packs/") && !objects_->contains(request.key)
                 ? BucketFault::flips_bit
                 : BucketFault::stores_nothing;
    case BucketCall::get:
      return is_first ? BucketFault::flips_bit : BucketFault::other_object;
    case BucketCall::list:
      return BucketFault::short_page;
    default:
      return failure;
  }
}

std::string compress_anew(std::string_view file) {
  constexpr int kOtherLevel = -3;
  const auto reader = storage::packs::PackReader::open(storage::packs::reading(file), file.size());
  if (!reader || reader->eviction() || !storage::packs::check_pack(*reader)) { return std::string(file); }
  return storage::packs::rewritten(file, kOtherLevel);
}

}  // namespace weir::sim
