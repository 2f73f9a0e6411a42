// The feature that hands out a backup, part by part (docs/design/log.md#backup). Read the first piece of the snapshot
// before the head, so that the head's index covers the snapshot.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "broker/core/feature.hpp"
#include "broker/core/ports/evicted_pack.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/tasks/scope.hpp"
#include "wire/backup_stream.hpp"

namespace weir::broker {

class Backups final : public Feature {
 public:
  explicit Backups(const Kernel& kernel) : node_(kernel) {}

  /// Keeps the entries behind the newest snapshot while the result lives, which may end on any thread. An erasure waits
  /// for it while the backup reads on. A disk that is nearly full overrides it. Null: an erasure comes first.
  [[nodiscard]] std::shared_ptr<const raft::Index> hold_log();
  /// Describes what this node has applied so far. The error says why there is nothing to copy.
  [[nodiscard]] std::expected<wire::BackupHead, std::string> head() const;
  /// Like Disk::read_snapshot, but fails with `gone` if the snapshot is no longer the one that was begun.
  void read_snapshot(std::uint64_t number, std::uint64_t offset, std::size_t bytes_max, Disk::SnapshotDone done);
  /// Like Disk::read, but returns at least one entry.
  void read_entries(raft::Index first, raft::Index last, std::size_t bytes_max, Disk::ReadDone done);
  /// The packs that this node has only in the bucket, ascending by number. They may change at any time, so a backup
  /// asks before and after it begins its snapshot.
  void list_evicted(Disk::Done<std::vector<EvictedPack>> done);
  /// Downloads and verifies such a pack.
  void download_pack(EvictedPack pack, Disk::Done<raft::Bytes> done);

 private:
  const Kernel& node_;
  Scope scope_;
};

}  // namespace weir::broker
