// On the leader, stores one state in the bucket: a backup without the packs that have a copy there, and then its
// manifest (docs/design/packs.md#the-archive).
// Runs on the core strand.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "broker/core/features/archive/archive_format.hpp"
#include "broker/core/features/archive/archive_uses.hpp"
#include "broker/core/tasks/scope.hpp"

namespace weir::broker {

class StateUpload {
 public:
  /// Begins with all that is applied. Requires that no entry is being applied.
  StateUpload(const ArchiveUses& uses, wire::BackupHead head);
  ~StateUpload();
  StateUpload(const StateUpload&) = delete;
  StateUpload& operator=(const StateUpload&) = delete;

  /// Empty while it is at work. The error is `gone` if it can simply be tried again.
  [[nodiscard]] const std::optional<BucketResult<StoredState>>& result() const { return result_; }

 private:
  /// The lane and the core take turns with it.
  struct Stream {
    wire::BackupWriter writer;
    std::string buffer;
    StateManifest manifest;
  };
  using Frames = std::move_only_function<std::string(wire::BackupWriter&)>;

  void begin_snapshot(raft::Index index, std::vector<std::uint64_t> packs);
  /// Each of these ends with a call of write() or fail().
  void go_on();
  void read_snapshot();
  void read_entries();
  /// Adds to the stream, and stores a part if there is enough for one, or if this is the end.
  void write(Frames frames, bool is_end = false);
  void finish();
  void fail(storage::Error error) { result_ = std::unexpected(std::move(error)); }

  const ArchiveUses& node_;
  const wire::BackupHead head_;
  const StateKey key_;
  const std::shared_ptr<const raft::Index> hold_;
  const std::shared_ptr<Stream> stream_ = std::make_shared<Stream>();
  raft::Snapshot snapshot_;
  std::uint64_t snapshot_sent_ = 0;
  raft::Index entries_sent_;
  std::optional<BucketResult<StoredState>> result_;
  Scope scope_;
};

}  // namespace weir::broker
