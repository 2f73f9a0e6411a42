#include "tests/sim/checkers/eviction_checker.hpp"

#include <algorithm>
#include <optional>
#include <ranges>
#include <utility>

#include "broker/core/history/objects/object_keys.hpp"
#include "broker/core/history/objects/pack_objects.hpp"
#include "tests/sim/sim_bucket.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {
namespace {

[[nodiscard]] bool has_all_events(const MemoryPackFile& file) {
  const auto reader = storage::packs::PackReader::open(storage::packs::reading(file.bytes()), file.size());
  return !file.is_rotten() && reader && !reader->eviction();
}

}  // namespace

EvictionChecker::Evidence& EvictionChecker::evidence_of(const SimNode& node) {
  Evidence& evidence = evidence_[node.place()];
  if (evidence.boot != node.boot()) { evidence = {.boot = node.boot()}; }
  return evidence;
}

/// That the bucket is missing counts once the probe has heard it: the results of other work may be cancelled.
void EvictionChecker::request(SimNode& node, const BucketRequest& request, BucketFault fault) {
  const broker::ObjectKeys keys(node.image().identity().cluster_id);
  const Objects& objects = *world_.bucket->objects();
  const std::uint64_t transfer = node.disk().cause().transfer;
  Evidence& evidence = evidence_of(node);
  ++moment_;
  if (fault == BucketFault::no_bucket && request.key == keys.nothing()) {
    evidence.denials.push_back({.key = {}, .transfer = transfer, .moment = moment_});
  }
  const bool has_failed =
      fault == BucketFault::fails || fault == BucketFault::fails_after || fault == BucketFault::no_bucket;
  if (has_failed || !request.key.starts_with(keys.packs())) { return; }
  if (request.call == BucketCall::list) {
    if (std::exchange(evidence.listed_in, transfer) == transfer) { return; }
    for (auto next = objects.lower_bound(request.key); next != objects.end() && next->first.starts_with(request.key);
         ++next) {
      evidence.seen_at[next->first] = moment_;
    }
  } else if (request.call == BucketCall::get || request.call == BucketCall::size_of) {
    if (fault == BucketFault::missing || !objects.contains(request.key)) {
      evidence.denials.push_back({.key = request.key, .transfer = transfer, .moment = moment_});
    } else {
      evidence.seen_at[request.key] = moment_;
    }
  }
}

void EvictionChecker::stored(SimNode& node, const MemoryPackFile* before, const storage::PackFilePtr& file) {
  const auto evicted = world_.bucket == nullptr ? std::nullopt : broker::eviction_of(file).value();
  if (!evicted) { return; }
  const std::string what = node.name() + " evicts pack " + std::to_string(file->number());
  const auto is_its_copy = [&file, &key = evicted->key](const Model::Copy& each) {
    return each.copy.pack == file->number() && each.copy.key == key;
  };
  if (std::ranges::none_of(model_.copies(), is_its_copy)) {
    return verdict_.fail(what + " to an object that is not its copy");
  }
  // Without a transfer, the file is a peer's, and replaces one that was damaged.
  if (before == nullptr || !has_all_events(*before) || node.disk().cause().transfer == 0) { return; }
  ++world_.history.coverage.evictions;
  if (const std::string objection = objection_to(node, evicted->key); !objection.empty()) {
    verdict_.fail(what + " although " + objection);
  }
}

/// A response that was still on its way to the core when the eviction was decided does not count against it.
std::string EvictionChecker::objection_to(SimNode& node, const std::string& key) {
  const Cause& cause = node.disk().cause();
  const Evidence& evidence = evidence_of(node);
  const auto seen = evidence.seen_at.find(key);
  if (seen == evidence.seen_at.end()) { return "it has not seen its object since its start"; }
  for (const Denial& denial : std::views::reverse(evidence.denials)) {
    if (denial.moment < seen->second) { break; }
    const bool is_known = denial.transfer < cause.answered_before || denial.transfer == cause.transfer;
    if (is_known && denial.key.empty()) { return "the server has said that there is no such bucket"; }
    if (is_known && denial.key == key) { return "the bucket has said that its object is missing"; }
  }
  return {};
}

}  // namespace weir::sim
