#include "storage/packs/pack_runs.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "storage/packs/pending_run.hpp"

namespace weir::storage {
namespace {

constexpr const char* kDurableChain = "packids";
constexpr const char* kInterimChain = "packids.interim";
constexpr const char* kDraftChain = "packids.draft";
/// As the first entry that is needed: merging drops no key.
constexpr raft::Index kAllKeys{};

}  // namespace

bool are_mostly_unused(const IdRuns& runs, std::span<const IndexedPack> packs) {
  if (runs.empty()) { return false; }
  std::uint64_t stored = 0;
  for (const auto& run : runs) { stored += run->size(); }
  std::uint64_t used = 0;
  for (const IndexedPack& pack : packs) { used += pack.first_index <= runs.back()->last_index() ? pack.key_count : 0; }
  return packs.empty() || stored > 2 * used;
}

std::expected<std::unique_ptr<PackRuns>, Error> PackRuns::open(const std::string& generation,
                                                               std::size_t keys_in_memory) {
  // No run ends at entry 0, so all of these are removed.
  for (const char* const name : {kInterimChain, kDraftChain}) {
    if (auto none = IdRunFiles::find(generation, kAllKeys, raft::Index{}, name); !none) {
      return std::unexpected(std::move(none.error()));
    }
  }
  auto durable = IdRunFiles::find(generation, kAllKeys, raft::Index{UINT64_MAX}, kDurableChain);
  if (!durable) { return std::unexpected(std::move(durable.error())); }
  return std::unique_ptr<PackRuns>(new PackRuns(generation, *std::move(durable), keys_in_memory));
}

PackRuns::PackRuns(const std::string& generation, std::shared_ptr<IdRunFiles> durable, std::size_t keys_in_memory)
    : keys_in_memory_(keys_in_memory),
      durable_(std::move(durable)),
      interim_(generation, kInterimChain),
      drafts_(generation, kDraftChain),
      in_use_(durable_.get()) {}

IdRuns PackRuns::runs() const {
  IdRuns all = in_use_.load()->runs();
  if (auto pending = pending_behind(all.empty() ? raft::Index{} : all.back()->last_index())) {
    all.push_back(std::move(pending));
  }
  return all;
}

std::shared_ptr<const PendingRun> PackRuns::pending_behind(raft::Index covered) const {
  const std::scoped_lock lock(mutex_);
  return pending_ != nullptr && pending_->first_index() == covered.next() ? pending_ : nullptr;
}

void PackRuns::set_pending(std::shared_ptr<const PendingRun> pending) {
  const std::scoped_lock lock(mutex_);
  pending_.swap(pending);
}

void PackRuns::pace_merges(bool are_paced) {
  for (IdRunFiles* const chain : {durable_.get(), &interim_}) {
    chain->pace_merges(are_paced ? keys_in_memory_ : UINT64_MAX);
  }
}

std::expected<void, Error> PackRuns::update(std::span<const IndexedPack> packs, const KeysOf& keys_of,
                                            OldKeys old_keys) {
  const IdRuns current = runs();
  const bool is_broken = has_rebuild_failed_ || has_damaged(current);
  if (old_keys == OldKeys::renew && (is_broken || in_use_ == &interim_ || are_mostly_unused(current, packs))) {
    return rebuild(*durable_, packs, keys_of);
  }
  if (!is_broken) { return extend(*in_use_, packs, keys_of); }
  durable_->forget_damaged();
  return rebuild(interim_, packs, keys_of);
}

void PackRuns::forget_behind(raft::Index index) {
  durable_->forget_behind(index);
  interim_.forget_behind(index);
  const auto pending = pending_behind(in_use_.load()->covered());
  if (pending == nullptr || pending->last_index() > index) { set_pending(nullptr); }
}

// The old runs go first: the new one may end earlier, and needs their space. Look-ups in flight keep them open.
PackRuns::Done PackRuns::rebuild(IdRunFiles& chain, std::span<const IndexedPack> packs, const KeysOf& keys_of) {
  has_rebuild_failed_ = true;
  set_pending(nullptr);
  in_use_ = &chain;
  if (auto cleared = interim_.clear(); !cleared) { return cleared; }
  if (auto cleared = chain.clear(); !cleared) { return cleared; }
  if (auto extended = extend(chain, packs, keys_of); !extended) { return extended; }
  has_rebuild_failed_ = false;
  return {};
}

PackRuns::Done PackRuns::extend(IdRunFiles& chain, std::span<const IndexedPack> packs, const KeysOf& keys_of) {
  auto pending = pending_behind(chain.covered());
  const raft::Index covered = pending == nullptr ? chain.covered() : pending->last_index();
  std::vector<IndexedPack> missing;
  std::uint64_t key_count = 0;
  for (const IndexedPack& pack : packs) {
    if (pack.last_index <= covered) { continue; }
    missing.push_back(pack);
    key_count += pack.key_count;
  }
  if (missing.empty()) { return {}; }
  const std::uint64_t all_keys = key_count + (pending == nullptr ? 0 : pending->size());
  if (missing.size() == 1 && key_count >= kPendingKeysMin && all_keys < keys_in_memory_) {
    std::vector<KeyedPlace> keys;
    if (auto found = keys_of(missing.front().file, keys); !found) { return found; }
    if (pending == nullptr) { pending = std::make_shared<const PendingRun>(covered.next(), keys_in_memory_); }
    set_pending(std::make_shared<const PendingRun>(*pending, missing.front().last_index, keys));
    return {};
  }
  Done added = add_run(chain, missing, keys_of);
  drafts_.forget_before(raft::Index{UINT64_MAX});
  if (!added) { return added; }
  set_pending(nullptr);
  chain.merge(kAllKeys);
  return {};
}

PackRuns::Done PackRuns::add_run(IdRunFiles& chain, std::span<const IndexedPack> packs, const KeysOf& keys_of) {
  const auto pending = pending_behind(chain.covered());
  IdBuckets waiting = pending == nullptr ? IdBuckets() : pending->keys();
  std::vector<KeyedPlace> keys;
  const auto take_all = [&waiting, &keys] {
    waiting.add(keys);
    keys.clear();
    return std::exchange(waiting, {});
  };
  raft::Index last;
  for (const IndexedPack& pack : packs) {
    if (waiting.size() + keys.size() >= keys_in_memory_) {
      if (auto drafted = drafts_.add(drafts_.covered().next(), take_all(), kAllKeys); !drafted) { return drafted; }
    }
    if (auto found = keys_of(pack.file, keys); !found) { return found; }
    last = std::max(last, pack.last_index);
  }
  if (drafts_.runs().empty()) { return chain.add(last, take_all(), kAllKeys); }
  if (auto drafted = drafts_.add(drafts_.covered().next(), take_all(), kAllKeys); !drafted) { return drafted; }
  return chain.add_merged(last, drafts_.runs());
}

}  // namespace weir::storage
