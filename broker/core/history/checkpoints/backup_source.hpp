// The source of a backup: everything that was applied here. Whoever writes the backup asks for one part after the
// other, and the disk's reader thread reads it. Nothing is kept in memory (docs/design/log.md#backup).
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/members.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/state/apply/digest.hpp"
#include "broker/core/tasks/scope.hpp"
#include "wire/backup_stream.hpp"

namespace weir::broker {

class BackupSource {
 public:
  BackupSource(const Self& self, const Members& members, const LocalState& state, const Replica& replica,
               const Digest& digest, Disk& disk, Life& life)
      : self_(self), members_(members), state_(state), replica_(replica), digest_(digest), disk_(disk), life_(life) {}

  // The same as in Backups.
  [[nodiscard]] std::expected<wire::BackupHead, std::string> head() const;
  void read_snapshot(std::uint64_t number, std::uint64_t offset, std::size_t bytes_max, Disk::SnapshotDone done);
  void read_entries(raft::Index first, raft::Index last, std::size_t bytes_max, Disk::ReadDone done);

 private:
  void cut_off(const storage::Error& error);

  const Self& self_;
  const Members& members_;
  const LocalState& state_;
  const Replica& replica_;
  const Digest& digest_;
  Disk& disk_;
  Life& life_;
  Scope scope_;
};

}  // namespace weir::broker
