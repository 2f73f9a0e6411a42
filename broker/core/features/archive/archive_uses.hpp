// What the parts need that keep a restorable copy of the log in the bucket. All of it outlives them.
#pragma once

#include "broker/core/features/archive/upload_terms.hpp"
#include "broker/core/history/checkpoints/backup_source.hpp"
#include "broker/core/history/checkpoints/checkpoints.hpp"
#include "broker/core/history/checkpoints/log_trimming.hpp"
#include "broker/core/history/erase/erasure.hpp"
#include "broker/core/history/objects/bucket_link.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/tasks/scope.hpp"

namespace weir::broker {

struct ArchiveUses {
  const Self& self;
  const LocalState& state;
  const LogTime& log_time;
  const Checkpoints& checkpoints;
  LogTrimming& trimming;
  const Erasure& erasure;
  const BackupSource& backup;
  UploadTerms& terms;
  BucketLink& link;
  Disk& disk;
  const Clock& clock;
  Life& life;
  BucketStatus& counts;  ///< since the start

  [[nodiscard]] std::uint64_t now_ms() const { return log_time.now(state.time_ms(), clock); }
  /// Like Disk::read, but returns at least one entry, and none that is hollow. Damage stops the node.
  template <class Done>
  void read_entries(raft::Index first, raft::Index last, const Scope& scope, const Done& done) const {
    const auto check = [&life = life, done](BucketResult<std::vector<raft::Entry>> entries) {
      if (entries && (entries->empty() || any_hollow(*entries))) {
        entries = std::unexpected(storage::Error{storage::Errc::gone, "the log no longer has these entries"});
      }
      const auto error = entries ? std::nullopt : std::optional(entries.error());
      done(std::move(entries));
      if (error && error->code == storage::Errc::damaged) { life.fail(*error); }
    };
    disk.read(first, last, link.limits().object_bytes, scope.guard(check));
  }
};

}  // namespace weir::broker
