#include "broker/core/history/packer/skipped_merges.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "broker/core/history/objects/listing.hpp"
#include "storage/packs/pack_in_memory.hpp"

namespace weir::broker {
namespace {

/// The keys do not say where a pack ends. What begins before a later pack of the shelf may still replace nothing.
[[nodiscard]] bool may_be_skipped(const PackKey& key, const Shelf& shelf, const PackRow& row) {
  if (key.number >= row.number || key.first_index < row.first_index || key.first_index > row.last_index) {
    return false;
  }
  const std::size_t place = shelf.packs.first_with(&PackRow::last_index, key.first_index);
  return place < shelf.packs.size() && shelf.packs[place].row.first_index >= key.first_index &&
         shelf.packs[place].row.number < key.number;
}

/// If the shelf has nothing there, the stretch was dropped since, or a later merge has left nothing of it. What that
/// one has compacted would come back.
[[nodiscard]] bool replaces_a_pack(const PackRow& merge, const Shelf& shelf) {
  const std::size_t place = shelf.packs.first_with(&PackRow::last_index, merge.first_index);
  return shelf.packs[place].row.lies_in(merge.first_index, merge.last_index);
}

/// Empty if the object is not a whole pack of that number: an upload may have failed, and another one has followed.
[[nodiscard]] BucketResult<std::optional<BuiltPack>> download(storage::ObjectStore& bucket, std::uint64_t number,
                                                              const storage::ObjectInfo& object) {
  auto bytes = bucket.get(object.key, 0, object.bytes);
  if (!bytes && bytes.error().code != storage::Errc::bad_object) { return std::unexpected(std::move(bytes.error())); }
  if (!bytes) { return std::nullopt; }
  const storage::PackFilePtr file = storage::pack_in_memory(number, *std::move(bytes));
  const auto reader = storage::open_pack(file);
  if (!reader || reader->eviction() || !storage::packs::check_pack(*reader)) { return std::nullopt; }
  const storage::packs::PackName& name = reader->trailer().name;
  if (name.number != number) { return std::nullopt; }
  BuiltPack pack{.row = {}, .facts = {.content_digest = reader->trailer().content_digest()}, .file = file};
  pack.row.number = number;
  pack.row.first_index = name.first_index;
  pack.row.last_index = name.last_index;
  return pack;
}

}  // namespace

BucketResult<std::vector<BuiltPack>> download_skipped_merges(storage::ObjectStore& bucket, const ObjectKeys& keys,
                                                             const Shelf& shelf, const PackRow& row) {
  std::multimap<std::uint64_t, std::pair<raft::Index, storage::ObjectInfo>, std::greater<>> candidates;
  const auto listed = for_each_object(bucket, keys.packs(), [&](const storage::ObjectInfo& object) {
    const auto key = keys.pack(object.key);
    if (key && object.bytes > 0 && may_be_skipped(*key, shelf, row)) {
      candidates.emplace(key->number, std::pair(key->first_index, object));
    }
  });
  if (!listed) { return std::unexpected(listed.error()); }
  std::vector<BuiltPack> merges;
  for (const auto& [number, candidate] : candidates) {
    const auto& [first, object] = candidate;
    // A later merge takes the whole of each pack that it touches.
    const auto has_it = [first](const BuiltPack& later) {
      return later.row.first_index <= first && first <= later.row.last_index;
    };
    if (std::ranges::any_of(merges, has_it)) { continue; }
    auto pack = download(bucket, number, object);
    if (!pack) { return std::unexpected(std::move(pack.error())); }
    if (*pack && (*pack)->row.lies_in(row.first_index, row.last_index) && replaces_a_pack((*pack)->row, shelf)) {
      merges.push_back(**std::move(pack));
    }
  }
  return merges;
}

Shelf shelf_with(const std::vector<BuiltPack>& merges, const LocalPacks& local) {
  Shelf shelf = *local.shelf();
  for (const BuiltPack& merge : merges) {
    const PackRow& row = merge.row;
    if (row.last_index > shelf.last_index) {
      // It ends with a cut that this node has not built either, so the log is read from there.
      const auto cut = std::ranges::find_if(local.jobs(), [&row](const PackJob& job) {
        return job.source == PackSource::log && job.row.last_index == row.last_index;
      });
      if (cut == local.jobs().end() || row.first_index > shelf.last_index) { continue; }
      shelf.last_index = row.last_index;
      shelf.last_position = cut->row.last_position;
    }
    shelf.packs.remove(row.first_index, row.last_index);
    shelf.packs.add(merge);
  }
  return shelf;
}

}  // namespace weir::broker
