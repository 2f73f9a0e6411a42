#include "tests/sim/checkers/bucket_checker.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "broker/core/features/backups/backups.hpp"
#include "broker/core/history/objects/pack_objects.hpp"
#include "tests/sim/checkers/restored_copy.hpp"
#include "tests/sim/sim_bucket.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {
namespace {

[[nodiscard]] bool is_only_voter(SimNode& node) {
  return std::ranges::count(node.node().status().members, wire::MemberKind::voter, &broker::MemberStatus::kind) <= 1;
}

[[nodiscard]] std::pair<raft::Index, std::uint64_t> rank_of(const broker::ManifestKey& key) {
  return {key.state.index, key.finished_ms};
}

void check_safe_index(SimNode& node, raft::Index reached, Verdict& verdict) {
  if (const raft::Index safe = node.node().status().bucket.safe_index; safe > reached) {
    verdict.fail(node.name() + " says that entry " + std::to_string(safe.value) + " is safe, and a restore reaches " +
                 std::to_string(reached.value));
  }
}

}  // namespace

const Objects& BucketChecker::objects() const {
  return *world_.bucket->objects();
}

const BucketLosses& BucketChecker::losses() const {
  return world_.bucket->losses();
}

broker::ObjectKeys BucketChecker::keys() const {
  return broker::ObjectKeys(raft_.config() == nullptr ? std::string() : raft_.config()->cluster_id);
}

std::vector<broker::ListedState> BucketChecker::states() const {
  MemoryBucket bucket(world_.bucket->objects());
  std::vector<broker::ListedState> all = broker::list_states(bucket, keys()).value();
  std::erase_if(all, [this](const broker::ListedState& state) { return overtaken_.contains(state.manifest.key); });
  return all;
}

const Model::Copy* BucketChecker::copy_with(const std::string& key) const {
  const auto copy = std::ranges::find_if(model_.copies(), [&key](const auto& each) { return each.copy.key == key; });
  return copy == model_.copies().end() ? nullptr : &*copy;
}

/// Log time is a median of wall clocks, which each node advances by its own steady clock.
std::uint64_t BucketChecker::latest_ms() const {
  std::int64_t offset_ms = 0;
  std::uint64_t rate_per_mille = 1'000;
  for (const auto& node : world_.nodes) {
    offset_ms = std::max(offset_ms, node->clock().offset_max_ms());
    rate_per_mille = std::max<std::uint64_t>(rate_per_mille, node->clock().rate_max_per_mille());
  }
  return kWallStartMs + static_cast<std::uint64_t>(offset_ms) + (world_.timeline.now_us() * rate_per_mille / kSecond) +
         1;
}

// --- requests

void BucketChecker::request(SimNode& node, const BucketRequest& request, BucketFault fault) {
  if (!node.disk().may_wait_for_bucket()) { verdict_.fail(node.name() + " waits for the bucket in the wrong lane"); }
  if (fault == BucketFault::fails || fault == BucketFault::no_bucket) { return; }
  if (request.call == BucketCall::put) {
    put(node, request.key);
  } else if (request.call == BucketCall::remove && request.key != just_created_) {
    check_removal(node, request.key);
  } else if (request.call == BucketCall::get && request.offset == 0 && uploads_.contains(request.key)) {
    Upload& upload = uploads_.at(request.key);
    upload.readers.insert(node.place());
    upload.was_alone = upload.was_alone || is_only_voter(node);
  }
  if (request.call != BucketCall::list) { return; }
  just_created_.clear();
  if (request.key == keys().manifests()) { listed_states(node); }
}

void BucketChecker::put(SimNode& node, const std::string& key) {
  just_created_ = objects().contains(key) ? std::string() : key;
  if (keys().tail(key) && losses().count() == 0) {
    MemoryBucket bucket(world_.bucket->objects());
    const auto all = states();
    const raft::Index reached =
        all.empty() ? raft::Index{} : broker::list_tails(bucket, keys(), all.back().key.state.index).value().last;
    check_safe_index(node, reached, verdict_);
  } else if (keys().pack(key)) {
    if (copy_with(key) != nullptr) { verdict_.fail(node.name() + " overwrites the recorded copy " + key); }
    uploads_[key] = {.by = node.place(), .was_alone = is_only_voter(node)};
  } else if (const auto manifest = keys().manifest(key)) {
    ++world_.history.coverage.archived_states;
    MemoryBucket bucket(all_objects());
    const auto all = broker::list_states(bucket, keys()).value();
    if (!all.empty() && rank_of(all.back().key) > rank_of(*manifest)) { overtaken_.insert(key); }
  }
}

void BucketChecker::check_removal(const SimNode& node, const std::string& key) {
  if (!objects().contains(key)) { return; }
  ++world_.history.coverage.swept_objects;
  const auto from = needless_from(key);
  const auto all = states();
  const bool is_state = keys().manifest(key) || keys().part(key);
  if (!from || (!is_state && !all.empty() && all.front().key.state.index < *from)) {
    return verdict_.fail(node.name() + " deletes " + key + ", which is needed");
  }
  // The base may have been lost since the sweep has chosen it.
  MemoryBucket bucket(all_objects());
  const auto may_be_base = [&](const broker::ListedState& state) {
    return state.manifest.key != key && state.key.state.index >= *from &&
           state.key.finished_ms + world_.packs.bucket.delete_after_ms <= latest_ms();
  };
  if (std::ranges::none_of(broker::list_states(bucket, keys()).value(), may_be_base)) {
    verdict_.fail(node.name() + " deletes " + key + " before bucket.delete_after has passed");
  }
}

std::optional<raft::Index> BucketChecker::needless_from(const std::string& key) const {
  if (const auto pack = keys().pack(key)) {
    const Model::Copy* const copy = copy_with(key);
    return copy == nullptr ? raft::Index{pack->number} : copy->needless_from;
  }
  if (const auto tail = keys().tail(key)) { return tail->last; }
  if (const auto manifest = keys().manifest(key)) { return manifest->state.index; }
  const auto part = keys().part(key);
  const auto has_it = [&part](const broker::ListedState& state) { return state.key.state == *part; };
  return !part || std::ranges::any_of(states(), has_it) ? std::nullopt : std::optional(part->index);
}

// --- copies

void BucketChecker::committed() {
  for (; copies_checked_ < model_.copies().size(); ++copies_checked_) {
    check_copy(model_.copies()[copies_checked_].copy);
  }
}

void BucketChecker::check_copy(const wire::PackCopy& copy) {
  const std::string what = "the copy of pack " + std::to_string(copy.pack) + " is recorded, and ";
  const std::string* const object = losses().find(copy.key);
  if (object == nullptr) { return verdict_.fail(what + "the bucket does not have it"); }
  if (object->size() != copy.bytes || !MemoryPackFile(copy.pack, *object).check()) {
    return verdict_.fail(what + "its object is no such pack");
  }
  const Upload& upload = uploads_.at(copy.key);
  if (std::ranges::none_of(upload.readers, [&](std::size_t node) { return node != upload.by || upload.was_alone; })) {
    verdict_.fail(what + "no second member has read it");
  }
}

void BucketChecker::after(SimNode& node) {
  if (world_.bucket == nullptr || !node.running() || !verdict_.holds()) { return; }
  const broker::LocalState& state = node.node().state();
  if (state.is_applying() || state.applied_index() != model_.applied_index()) { return; }
  if (std::exchange(tables_[node.place()], state.packs().digest()) != state.packs().digest()) {
    check_table(node, state.packs());
  }
  if (digests_.empty() || digests_.rbegin()->first < state.applied_index()) {
    if (const auto head = node.node().feature<broker::Backups>().head()) {
      digests_.emplace(head->index, head->digest);
    }
  }
}

void BucketChecker::check_table(const SimNode& node, const broker::PackTable& table) {
  std::map<std::uint64_t, broker::StoredPack> expected;
  for (const Model::Copy& copy : model_.copies()) {
    if (!copy.left_table_at) { expected[copy.copy.pack] = {.copy = copy.copy, .stored_at = copy.stored_at}; }
  }
  if (!std::ranges::equal(table.stored(), std::views::values(expected))) {
    verdict_.fail(node.name() + " lists other copies than the model");
  }
}

// --- restores

void BucketChecker::restore_newest() {
  const auto all = states();
  const raft::Index reached = all.empty() ? raft::Index{} : restore(all.back(), model_.applied_index());
  for (const auto& node : world_.nodes) {
    if (!node->running()) { continue; }
    losses().count() == 0 ? check_safe_index(*node, reached, verdict_) : check_claim(*node);
  }
}

void BucketChecker::restore_some(Dice& dice) {
  const auto all = states();
  if (all.empty()) { return; }
  const broker::ListedState& state = all[dice.below(all.size())];
  const raft::Index first = state.key.state.index;
  static_cast<void>(restore(state, first + dice.below(model_.applied_index().next() - first)));
}

raft::Index BucketChecker::restore(const broker::ListedState& state, raft::Index until) {
  ++world_.history.coverage.restores;
  RestoredCopy copy(all_objects(), keys());
  const auto restored = copy.restore(state, until);
  const std::string name = "the restore of the state of entry " + std::to_string(state.key.state.index.value);
  if (const std::string wrong = restored ? difference_of(copy) : restored.error(); !wrong.empty()) {
    verdict_.fail(name + " up to entry " + std::to_string(copy.image().last_index().value) + " fails: " + wrong);
  }
  if (verdict_.holds()) { packs_.erased(name, copy.image(), copy.manifest().erased_to); }
  return copy.image().last_index();
}

std::string BucketChecker::difference_of(RestoredCopy& copy) const {
  for (const raft::Entry& entry : copy.image().entries()) {
    if (entry.index > model_.applied_index() || entry != raft_.committed(entry.index)) {
      return "its entry " + std::to_string(entry.index.value) + " is not the committed one";
    }
  }
  const auto contents = copy.replay();
  if (!contents) { return contents.error(); }
  const auto seen = digests_.find(contents->index);
  if (copy.digest().value_or(contents->digest) != contents->digest ||
      (seen != digests_.end() && seen->second != contents->digest)) {
    return "it has another digest than the cluster had";
  }
  if (contents->position.value != model_.position_before(contents->index.next())) { return "it has other events"; }
  const auto checked = copy.check_events(model_);
  return checked ? std::string() : checked.error();
}

// --- the end

std::string BucketChecker::work_left(SimNode& node) const {
  if (world_.bucket == nullptr) { return {}; }
  const broker::LocalState& state = node.node().state();
  for (const broker::BuiltPack& pack : state.shelf()->packs) {
    if (state.packs().stored().find(pack.row.number) == nullptr) {
      return "has no copy of pack " + std::to_string(pack.row.number);
    }
  }
  const broker::NodeStatus status = node.node().status();
  if (!status.bucket.trouble.empty()) { return "says: " + status.bucket.trouble; }
  if (status.role == raft::Role::leader && status.bucket.safe_index < status.applied_index) {
    return "has not stored entry " + std::to_string(status.bucket.safe_index.next().value) + " in the bucket";
  }
  return losses().count() == 0 ? std::string() : lost_copy_of(state);
}

std::string BucketChecker::lost_copy_of(const broker::LocalState& state) const {
  for (const broker::StoredPack& stored : state.packs().stored()) {
    if (losses().is_lost(stored.copy.key)) { return "has no other copy than the lost " + stored.copy.key; }
  }
  for (const broker::BuiltPack& pack : state.shelf()->packs) {
    const auto evicted = broker::eviction_of(pack.file).value_or(std::nullopt);
    if (evicted && losses().is_lost(evicted->key)) { return "has a file that names the lost " + evicted->key; }
  }
  return {};
}

/// An attempt that was begun as late as the one that stays cannot be told from one that is still under way.
std::string BucketChecker::untidy() const {
  const auto all = states();
  if (all.empty() || all.back().key.state.index != model_.applied_index()) { return "has no state of the last entry"; }
  const auto is_kept_for = [this](const std::string& key, const Model::Copy& copy) {
    const auto pack = keys().pack(key);
    return !copy.left_table_at && pack && pack->number == copy.copy.pack &&
           (key == copy.copy.key || pack->begun >= copy.stored_at);
  };
  for (const std::string& key : std::views::keys(objects())) {
    const auto part = keys().part(key);
    const bool stays = key == all.back().manifest.key || (part && part->index == model_.applied_index()) ||
                       std::ranges::any_of(model_.copies(), std::bind_front(is_kept_for, key));
    if (!stays) { return "keeps " + key; }
  }
  return {};
}

void BucketChecker::check_erased(raft::Index index) {
  if (!verdict_.holds()) { return; }
  RestoredCopy copy(world_.bucket->objects(), keys());
  const auto restored = copy.restore(states().back(), model_.applied_index());
  if (const std::string wrong = restored ? difference_of(copy) : restored.error(); !wrong.empty()) {
    return verdict_.fail("in the end, a restore fails: " + wrong);
  }
  packs_.erased("the bucket", copy.image(), index);
}

}  // namespace weir::sim
