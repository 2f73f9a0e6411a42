#include "broker/core/features/archive/sweep.hpp"

#include <algorithm>
#include <utility>

#include "raft/check.hpp"

namespace weir::broker {

std::optional<BucketResult<Swept>> Sweep::operator()(storage::ObjectStore& bucket) {
  if (auto done = base_ ? sweep_page(bucket) : choose_base(bucket); !done) {
    return std::unexpected(std::move(done.error()));
  }
  if (listings_.empty()) { return swept_; }
  return std::nullopt;
}

/// Manifests go first, so that a state which has one is always whole.
BucketResult<void> Sweep::choose_base(storage::ObjectStore& bucket) {
  const auto states = list_states(bucket, keys_);
  if (!states) { return std::unexpected(states.error()); }
  auto behind = states->end();
  for (; behind != states->begin() && std::prev(behind)->key.finished_ms > base_ms_; --behind) {
    const std::uint64_t finished_ms = std::prev(behind)->key.finished_ms;
    swept_.next_base_ms = std::min(swept_.next_base_ms.value_or(finished_ms), finished_ms);
  }
  // A state that has lost a part replaces no older one.
  for (; behind != states->begin() && !base_; --behind) {
    const ListedState& base = *std::prev(behind);
    auto manifest = read_manifest(bucket, base.manifest);
    const auto is_whole =
        manifest ? has_all_parts(bucket, keys_, base.key.state, *manifest) : std::unexpected(manifest.error());
    if (!is_whole) { return std::unexpected(is_whole.error()); }
    if (!*is_whole) { continue; }
    base_ = base.key.state;
    manifest_ = *std::move(manifest);
    named_.insert(base.manifest.key);
  }
  if (!base_) { return {}; }
  for (std::size_t part = 0; part < manifest_.part_bytes.size(); ++part) { named_.insert(keys_.of(*base_, part)); }
  for (const StateManifest::Pack& pack : manifest_.packs) {
    if (pack.stored) { named_.insert(pack.stored->copy.key); }
  }
  for (auto older = states->begin(); older != behind; ++older) { outdated_.push_back(older->key.state); }
  std::ranges::sort(outdated_);
  listings_ = {Listing(keys_.packs()), Listing(keys_.tails()), Listing(keys_.parts()), Listing(keys_.manifests())};
  return {};
}

BucketResult<void> Sweep::sweep_page(storage::ObjectStore& bucket) {
  const auto page = listings_.back().next_page(bucket);
  if (!page) { return std::unexpected(page.error()); }
  for (const storage::ObjectInfo& object : *page) {
    if (!is_obsolete(object.key)) { continue; }
    WEIR_CHECK(!must_stay(object.key), object.key);
    if (auto removed = bucket.remove(object.key); !removed) { return removed; }
    ++swept_.deleted;
  }
  if (listings_.back().is_over()) { listings_.pop_back(); }
  return {};
}

bool Sweep::must_stay(const std::string& key) const {
  raft::Index index;
  if (const auto pack = keys_.pack(key)) { index = raft::Index{pack->number}; }
  if (const auto tail = keys_.tail(key)) { index = tail->last; }
  if (const auto part = keys_.part(key)) { index = part->index; }
  if (const auto manifest = keys_.manifest(key)) { index = manifest->state.index; }
  return !keys_.is_own(key) || named_.contains(key) || index > base_->index;
}

/// A key that weir does not make is never obsolete.
bool Sweep::is_obsolete(const std::string& key) const {
  if (const auto pack = keys_.pack(key)) {
    const StoredPack* const used = in_use_.find(pack->number);
    return (used == nullptr || used->copy.key != key) && manifest_.is_obsolete(*pack, key, base_->index);
  }
  if (const auto tail = keys_.tail(key)) { return tail->last <= base_->index; }
  const auto manifest = keys_.manifest(key);
  const auto state = manifest ? std::optional(manifest->state) : keys_.part(key);
  return state && *state != *base_ && (state->index < base_->index || std::ranges::binary_search(outdated_, *state));
}

}  // namespace weir::broker
