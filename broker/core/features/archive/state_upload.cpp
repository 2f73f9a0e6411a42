#include "broker/core/features/archive/state_upload.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/history/objects/pack_objects.hpp"
#include "storage/bucket/sealed_object.hpp"

namespace weir::broker {
namespace {

/// Packs without a copy are part of the state. Beyond the size of so many full ones, the state waits for their uploads.
constexpr std::uint64_t kUnstoredPacksMax = 4;
constexpr std::size_t kSnapshotReadBytes = std::size_t{4} << 20U;

[[nodiscard]] storage::Error try_again(std::string why) {
  return {storage::Errc::gone, std::move(why)};
}

/// Whether this is an evicted input of a merge, which a restore would have to build. Its object goes once a merge of it
/// has a copy, and the table does not tell: that merge may have been merged again.
[[nodiscard]] bool is_doomed(const BuiltPack& pack, const StateManifest& manifest) {
  const auto successor = std::ranges::lower_bound(manifest.packs, pack.row.first_index, {},
                                                  [](const StateManifest::Pack& each) { return each.row.last_index; });
  return successor != manifest.packs.end() && successor->row.first_index <= pack.row.last_index &&
         successor->row.number != pack.row.number && eviction_of(pack.file).value_or(std::nullopt);
}

/// Such an object may be deleted as soon as this cluster has its own copy.
[[nodiscard]] bool needs_other_cluster(const BuiltPack& pack, const ObjectKeys& keys) {
  const auto evicted = eviction_of(pack.file).value_or(std::nullopt);
  return evicted && !keys.is_own(evicted->key);
}

/// Fills in the manifest's packs. Returns the numbers of those that the snapshot must have, ascending.
[[nodiscard]] BucketResult<std::vector<std::uint64_t>> plan_state(const PackTable& table, const Shelf& shelf,
                                                                  const ObjectKeys& keys, std::uint64_t bytes_max,
                                                                  StateManifest& manifest) {
  const auto own_copy = [&](std::uint64_t number) {
    const StoredPack* const stored = table.stored().find(number);
    return stored != nullptr && keys.is_own(stored->copy.key) ? std::optional(*stored) : std::nullopt;
  };
  for (const PackRow& row : table.rows()) {
    const auto stored = own_copy(row.number);
    manifest.packs.push_back(
        {.row = row, .stored = stored, .is_left_out = stored && shelf.packs.find(row.number) != nullptr});
  }
  std::vector<std::uint64_t> included;
  std::uint64_t bytes = 0;
  for (const BuiltPack& pack : shelf.packs) {
    if (own_copy(pack.row.number)) { continue; }
    if (is_doomed(pack, manifest)) { return std::unexpected(try_again("the snapshot still has a replaced pack")); }
    if (needs_other_cluster(pack, keys)) { return std::unexpected(try_again("a pack is only in the old prefix")); }
    included.push_back(pack.row.number);
    bytes += pack.file->size();
  }
  if (bytes > bytes_max) { return std::unexpected(try_again("too many packs have no copy yet")); }
  std::ranges::sort(included);
  return included;
}

}  // namespace

StateUpload::StateUpload(const ArchiveUses& uses, wire::BackupHead head)
    : node_(uses),
      head_(std::move(head)),
      key_{.index = head_.index, .nonce = uses.link.draw_nonce()},
      hold_(uses.trimming.hold()) {
  const raft::Index index = hold_->prev();
  const StateNeeds* const needs = node_.checkpoints.needs(index);
  if (index > head_.index || (needs == nullptr && index != raft::Index{})) {
    // A start knows the packs only of its newest checkpoint, which can be sent once its log file has ended.
    if (needs == nullptr) { node_.trimming.end_file(); }
    fail(try_again("the snapshot is changing"));
    return;
  }
  stream_->manifest.erased_to = node_.erasure.erased_to();
  stream_->buffer = stream_->writer.head(head_);
  in_lane(
      node_.disk, Lane::transfers,
      [stream = stream_, table = node_.state.packs(), keys = node_.link.keys(),
       shelf = needs == nullptr ? std::make_shared<const Shelf>() : needs->shelf,
       bytes_max = kUnstoredPacksMax * node_.self.config().packs.pack_bytes](storage::ObjectStore&) {
        return plan_state(table, *shelf, keys, bytes_max, stream->manifest);
      },
      scope_.guard([this, index](BucketResult<std::vector<std::uint64_t>> packs) {
        if (!packs) { return fail(std::move(packs.error())); }
        index == raft::Index{} ? go_on() : begin_snapshot(index, *std::move(packs));
      }));
}

StateUpload::~StateUpload() {
  node_.disk.end_snapshot();
}

void StateUpload::begin_snapshot(raft::Index index, std::vector<std::uint64_t> packs) {
  node_.disk.begin_snapshot(std::move(packs), scope_.guard([this, index](BucketResult<raft::Snapshot> snapshot) {
    if (!snapshot) { return fail(std::move(snapshot.error())); }
    if (snapshot->index != index) { return fail(try_again("there is a newer snapshot")); }
    snapshot_ = *snapshot;
    entries_sent_ = index;
    write([begun = *std::move(snapshot)](wire::BackupWriter& writer) { return writer.snapshot(begun); });
  }));
}

void StateUpload::go_on() {
  if (snapshot_sent_ < snapshot_.size) {
    read_snapshot();
  } else if (entries_sent_ < head_.index) {
    read_entries();
  } else {
    write([](wire::BackupWriter& writer) { return writer.end(); }, true);
  }
}

void StateUpload::read_snapshot() {
  const std::size_t bytes_max = std::min(kSnapshotReadBytes, node_.link.limits().object_bytes);
  node_.disk.read_snapshot(
      snapshot_.number, snapshot_sent_, bytes_max, scope_.guard([this](BucketResult<storage::SnapshotData> read) {
        if (!read) { return fail(std::move(read.error())); }
        if (read->snapshot.number != snapshot_.number || read->offset != snapshot_sent_) {
          return fail(try_again("its snapshot was deleted"));
        }
        snapshot_sent_ += read->data.size();
        write([data = std::move(read->data)](wire::BackupWriter& writer) { return writer.piece(data.view()); });
      }));
}

void StateUpload::read_entries() {
  constexpr std::size_t kFrameBytes = std::size_t{512} << 10U;
  const auto in_frames = [](const std::vector<raft::Entry>& entries, wire::BackupWriter& writer) {
    std::string frames;
    for (std::span rest(entries); !rest.empty();) {
      std::size_t count = 0;
      for (std::size_t bytes = 0; count < rest.size() && bytes < kFrameBytes; ++count) {
        bytes += sizeof(raft::Entry) + rest[count].data.size();
      }
      frames += writer.entries(rest.first(count));
      rest = rest.subspan(count);
    }
    return frames;
  };
  node_.read_entries(entries_sent_.next(), head_.index, scope_,
                     [this, in_frames](BucketResult<std::vector<raft::Entry>> entries) {
                       if (!entries) { return fail(std::move(entries.error())); }
                       entries_sent_ = entries->back().index;
                       write(std::bind_front(in_frames, *std::move(entries)));
                     });
}

void StateUpload::write(Frames frames, bool is_end) {
  in_lane(
      node_.disk, Lane::transfers,
      [stream = stream_, frames = std::move(frames), keys = node_.link.keys(), key = key_, is_end,
       part_bytes = node_.link.limits().object_bytes](storage::ObjectStore& bucket) mutable -> BucketResult<void> {
        std::string& buffer = stream->buffer;
        std::vector<std::uint64_t>& parts = stream->manifest.part_bytes;
        buffer += frames(stream->writer);
        while (buffer.size() >= part_bytes || (is_end && !buffer.empty())) {
          const auto bytes = storage::put_sealed(bucket, keys.of(key, parts.size()), buffer.substr(0, part_bytes));
          if (!bytes) { return std::unexpected(bytes.error()); }
          parts.push_back(*bytes);
          buffer.erase(0, part_bytes);
        }
        return {};
      },
      scope_.guard([this, is_end](BucketResult<void> written) {
        if (!written) { return fail(std::move(written.error())); }
        is_end ? finish() : go_on();
      }));
}

void StateUpload::finish() {
  const StoredState stored{.key = {.state = key_, .time_ms = head_.time_ms, .finished_ms = node_.now_ms()},
                           .bytes = stream_->manifest.bytes(),
                           .erased_to = stream_->manifest.erased_to};
  in_lane(
      node_.disk, Lane::transfers,
      [stream = stream_, key = node_.link.keys().of(stored.key)](storage::ObjectStore& bucket) {
        return storage::put_sealed(bucket, key, encode(stream->manifest));
      },
      scope_.guard([this, stored](BucketResult<std::uint64_t> bytes) {
        if (!bytes) { return fail(std::move(bytes.error())); }
        node_.counts.uploaded_bytes += stored.bytes + *bytes;
        result_ = stored;
      }));
}

}  // namespace weir::broker
