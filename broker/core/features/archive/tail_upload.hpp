// On the leader, stores the applied log entries from one entry on in the bucket (docs/design/packs.md#the-archive).
// Runs on the core strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "broker/core/features/archive/archive_uses.hpp"
#include "broker/core/tasks/backoff.hpp"
#include "broker/core/tasks/scope.hpp"

namespace weir::broker {

class TailUpload {
 public:
  TailUpload(const ArchiveUses& uses, raft::Index after)
      : node_(uses), after_(after), stored_to_(after), read_to_(after) {}

  /// Call this with every tick.
  void poll();
  void applied(std::size_t entry_bytes) { unsent_bytes_ += entry_bytes; }
  /// Sends all that is applied now, and ends an object there. Requires that no entry is being applied.
  void flush();

  /// The entries behind this one, up to stored_to(), are in the bucket.
  [[nodiscard]] raft::Index after() const { return after_; }
  [[nodiscard]] raft::Index stored_to() const { return stored_to_; }
  /// When the last entry of a complete flush was the latest; empty before the first one.
  [[nodiscard]] std::optional<std::uint64_t> complete_at_us() const { return complete_at_us_; }
  /// The log no longer has the next entry.
  [[nodiscard]] bool has_lost_track() const { return has_lost_track_; }

 private:
  struct Flush {
    raft::Index last;
    std::uint64_t digest = 0;
    std::uint64_t begun_us = 0;
  };
  struct Object {
    raft::Index last;
    bool is_over = false;
    bool is_stored = false;
  };

  void read_next();
  void send(std::vector<raft::Entry> entries);
  void settle();

  const ArchiveUses& node_;
  raft::Index after_;
  raft::Index stored_to_;
  raft::Index read_to_;
  std::deque<Flush> flushes_;   ///< that are not complete
  std::deque<Object> objects_;  ///< in flight, and those behind them
  std::size_t unsent_bytes_ = 0;
  std::uint64_t flush_at_us_ = 0;
  std::optional<std::uint64_t> complete_at_us_;
  bool is_reading_ = false;
  bool has_lost_track_ = false;
  Backoff pause_;
  std::shared_ptr<const raft::Index> hold_;
  Scope scope_;
};

}  // namespace weir::broker
