#include "broker/core/features/archive/audit.hpp"

#include <utility>

#include "broker/core/history/objects/listing.hpp"

namespace weir::broker {
namespace {

/// An object that is bad, or of a later version, counts as none.
template <class Value>
[[nodiscard]] BucketResult<std::optional<Value>> if_readable(BucketResult<Value> read) {
  if (read) { return *std::move(read); }
  if (read.error().code == storage::Errc::bucket_down) { return std::unexpected(std::move(read.error())); }
  return std::nullopt;
}

[[nodiscard]] BucketResult<void> audit_tails(storage::ObjectStore& bucket, const ObjectKeys& keys, raft::Index after,
                                             Audit& audit) {
  const auto chain = list_tails(bucket, keys, after);
  if (!chain) { return std::unexpected(chain.error()); }
  audit.last = chain->last;
  if (chain->objects.empty()) { return {}; }
  const auto tail = if_readable(read_tail(bucket, chain->objects.back()));
  if (!tail) { return std::unexpected(tail.error()); }
  if (const auto& content = *tail; content && !content->entries.empty()) {
    audit.last_entry.emplace(content->entries.back()).data = {};
  }
  return {};
}

/// Adds the copies that the state needs to `copies`.
[[nodiscard]] BucketResult<void> audit_state(storage::ObjectStore& bucket, const ObjectKeys& keys,
                                             const ListedState& state, Audit& audit, ObjectSizes& copies) {
  const auto read = if_readable(read_manifest(bucket, state.manifest));
  if (!read) { return std::unexpected(read.error()); }
  const std::optional<StateManifest>& manifest = *read;
  if (!manifest) { return {}; }
  const auto is_whole = has_all_parts(bucket, keys, state.key.state, *manifest);
  if (!is_whole) { return std::unexpected(is_whole.error()); }
  if (!*is_whole) { return {}; }
  audit.newest = StoredState{.key = state.key, .bytes = manifest->bytes(), .erased_to = manifest->erased_to};
  for (const StateManifest::Pack& pack : manifest->packs) {
    if (pack.is_left_out && pack.stored) { copies.emplace(pack.stored->copy.key, pack.stored->copy.bytes); }
  }
  return {};
}

}  // namespace

BucketResult<Audit> audit_bucket(storage::ObjectStore& bucket, const ObjectKeys& keys, const StoredPacks& recorded) {
  Audit audit;
  ObjectSizes copies;
  const auto states = list_states(bucket, keys);
  if (!states) { return std::unexpected(states.error()); }
  if (!states->empty()) {
    auto done = audit_state(bucket, keys, states->back(), audit, copies);
    if (done) { done = audit_tails(bucket, keys, states->back().key.state.index, audit); }
    if (!done) { return std::unexpected(std::move(done.error())); }
  }
  for (const StoredPack& stored : recorded) {
    if (keys.is_own(stored.copy.key)) { copies.emplace(stored.copy.key, stored.copy.bytes); }
  }
  auto missing = missing_objects(bucket, keys.packs(), std::move(copies));
  if (!missing) { return std::unexpected(std::move(missing.error())); }
  for (const StoredPack& stored : recorded) {
    if (missing->erase(stored.copy.key) > 0) { audit.missing.push_back(stored.copy); }
  }
  if (!missing->empty()) { audit.newest.reset(); }
  return audit;
}

}  // namespace weir::broker
