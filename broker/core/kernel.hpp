// What a node offers its features (docs/design.md#the-kernel-and-its-features). A feature reads the replicated state,
// and changes it only through the log. Runs on the core strand. All of it outlives the features.
#pragma once

#include <cstdint>

#include "broker/core/applying/agreement.hpp"
#include "broker/core/history/checkpoints/backup_source.hpp"
#include "broker/core/history/packing.hpp"
#include "broker/core/members/member_changes.hpp"
#include "broker/core/members/member_settings.hpp"
#include "broker/core/reading/envelope_cache.hpp"
#include "broker/core/reading/listings.hpp"
#include "broker/core/reading/reads.hpp"
#include "broker/core/tasks/loop.hpp"
#include "broker/core/tasks/task_list.hpp"
#include "broker/core/writing/writes.hpp"

namespace weir::broker {

struct Kernel {
  // --- the world
  Disk& disk;
  PeerNetwork& network;
  const Clock& clock;

  // --- this node and the other members
  const Self& self;
  Life& life;
  const Members& members;
  const Roster& roster;
  const MemberSettings& settings;
  MemberChanges& changes;

  // --- the log, and the state made from it
  Replica& replica;
  LogTime& log_time;
  LocalState& state;
  Agreement& agreement;

  // --- history
  Checkpoints& checkpoints;
  LogTrimming& trimming;
  Packing& packing;
  BackupSource& backup;

  // --- reading and writing
  EnvelopeCache::Uses reading;
  Reads& reads;
  Listings& listings;
  Writes& writes;
  OwnWrite write;
  Loop& loop;

  /// Log time.
  [[nodiscard]] std::uint64_t now_ms() const { return log_time.now(state.time_ms(), clock); }
};

}  // namespace weir::broker
