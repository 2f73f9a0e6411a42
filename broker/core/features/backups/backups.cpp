#include "broker/core/features/backups/backups.hpp"

#include <utility>

#include "broker/core/history/objects/pack_objects.hpp"
#include "broker/core/kernel.hpp"

namespace weir::broker {

std::shared_ptr<const raft::Index> Backups::hold_log() {
  return node_.packing.erasure().admits_backup() ? node_.trimming.hold_for_download() : nullptr;
}

std::expected<wire::BackupHead, std::string> Backups::head() const {
  return node_.backup.head();
}

void Backups::read_snapshot(std::uint64_t number, std::uint64_t offset, std::size_t bytes_max,
                            Disk::SnapshotDone done) {
  node_.trimming.download_moved();
  node_.backup.read_snapshot(number, offset, bytes_max, std::move(done));
}

void Backups::read_entries(raft::Index first, raft::Index last, std::size_t bytes_max, Disk::ReadDone done) {
  node_.trimming.download_moved();
  node_.backup.read_entries(first, last, bytes_max, std::move(done));
}

void Backups::list_evicted(Disk::Done<std::vector<EvictedPack>> done) {
  const auto store = node_.disk.packs();
  if (store == nullptr || (node_.disk.bucket() == nullptr && node_.state.packs().stored().empty())) {
    return done(std::vector<EvictedPack>());
  }
  in_lane(
      node_.disk, Lane::building,
      [files = store->files()] { return PackResult<std::vector<EvictedPack>>(evicted_among(files)); },
      [done = std::move(done)](PackResult<std::vector<EvictedPack>> packs) mutable {
        packs ? done(*std::move(packs)) : done(std::unexpected(std::move(packs.error().error)));
      });
}

void Backups::download_pack(EvictedPack pack, Disk::Done<raft::Bytes> done) {
  if (node_.disk.bucket() == nullptr) {
    return done(std::unexpected(storage::Error{storage::Errc::bucket_down, "bucket.url is not set"}));
  }
  auto warn = scope_.guard([this, pack](const storage::Error& error) {
    node_.life.notice("a backup was cut off, and cannot be used: " + error.text);
    BucketLink& link = node_.packing.bucket();
    link.health().failed(BucketUse::reading, error);
    if (error.code == storage::Errc::bad_object) { link.bad_objects().suspect(pack.number, pack.key, error.text); }
  });
  in_lane(
      node_.disk, Lane::transfers,
      [pack = std::move(pack)](storage::ObjectStore& bucket) { return broker::download_pack(bucket, pack); },
      [warn, done = std::move(done)](BucketResult<std::string> bytes) mutable {
        if (bytes) { return done(raft::Bytes::own(*std::move(bytes))); }
        warn(bytes.error());
        done(std::unexpected(std::move(bytes.error())));
      });
}

}  // namespace weir::broker
