#include "tests/sim/sim_bucket.hpp"

#include <algorithm>
#include <array>
#include <vector>

#include "raft/check.hpp"
#include "storage/packs/pack_writer.hpp"
#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/checkers/restored_copy.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {
namespace {

/// Of a thousand requests.
constexpr std::uint32_t kMoreFaultsOfPacks = 50;

}  // namespace

std::shared_ptr<MemoryBucket> SimBucket::connect(SimNode& node) {
  auto bucket = std::make_shared<MemoryBucket>(objects_);
  bucket->lists_backwards = world_.features.has(Feature::unordered_listing);
  bucket->on_request = [this, &node](const BucketRequest& request) {
    const BucketFault fault = fault_of(node, request);
    world_.history.note("bucket", node.place(), static_cast<std::uint64_t>(request.call), request.bytes,
                        static_cast<std::uint64_t>(fault));
    world_.history.say([&] {
      constexpr std::array kCalls{"", "puts", "gets", "asks for", "removes", "copies to", "lists"};
      return node.name() + " " + kCalls.at(static_cast<std::size_t>(request.call)) + " " + request.key +
             (fault == BucketFault::none ? "" : " with fault " + std::to_string(static_cast<int>(fault)));
    });
    world_.checkers->bucket.request(node, request, fault);
    return fault;
  };
  return bucket;
}

void SimBucket::start_faults() {
  constexpr std::array<std::uint32_t, 4> kFaultsOfThousand{0, 5, 20, 60};
  has_faults_ = true;
  faults_of_thousand_ = kFaultsOfThousand[dice_.below(kFaultsOfThousand.size())];
  schedule();
}

void SimBucket::heal() {
  has_faults_ = false;
  down_until_us_ = 0;
  read_only_until_us_ = 0;
  cut_until_us_.clear();
  spoilt_.clear();
}

void SimBucket::schedule() {
  world_.timeline.after(dice_.between(200, 4'000) * kMillisecond, [this] {
    if (has_faults_) {
      strike();
      schedule();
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

BucketFault SimBucket::fault_of(const SimNode& node, const BucketRequest& request) {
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
  std::string bytes;
  const auto append = [&bytes](std::string_view more) {
    bytes += more;
    return storage::packs::PackWriter::Done{};
  };
  storage::packs::PackWriter writer(reader->trailer().name, append, kOtherLevel);
  for_each_event(*reader, [&writer](const storage::packs::Event& event) { WEIR_CHECK(writer.add(event).has_value()); });
  const auto ids = reader->ids().value();
  for (std::size_t number = 0; number < ids.block_count(); ++number) {
    const auto block = ids.block(number).value();
    for (const storage::packs::Id& id : block.rows) { WEIR_CHECK(writer.add(id).has_value()); }
  }
  WEIR_CHECK(writer.finish().has_value());
  return bytes;
}

}  // namespace weir::sim
