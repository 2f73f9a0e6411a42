// Who still needs entries that the state can do without: backups, and followers that get a snapshot. Both need the log
// behind their snapshot, which packing would remove long before a large one is sent.
// Runs on the core strand.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "raft/progress.hpp"

namespace weir::broker {

class LogHolds {
 public:
  /// Holds the entries from `first` on while the result lives. It may end on any thread.
  [[nodiscard]] std::shared_ptr<const raft::Index> hold(raft::Index first);

  /// The same for a backup that a client downloads.
  [[nodiscard]] std::shared_ptr<const raft::Index> hold_for_download(raft::Index first, std::uint64_t now_us);
  /// One of those has asked for its next part.
  void download_moved(std::uint64_t now_us) { download_moved_us_ = now_us; }
  /// Whether one still has its hold, and they have not all stalled.
  [[nodiscard]] bool has_moving_download(std::uint64_t now_us) const;

  /// The entries from `first` to before `needed` are on disk, and only held ones need stay.
  struct Spare {
    raft::Index first;
    raft::Index needed;
  };
  /// A follower holds the log from the start of its snapshot until it has the spare entries, or falls silent.
  /// `followers` is empty unless this node leads.
  void follow(std::span<const raft::ProgressView> followers, Spare spare, std::uint64_t now_us);

  /// Nobody holds the entries before this one any more.
  void break_before(raft::Index index);
  /// Empty if nothing is held.
  [[nodiscard]] std::optional<raft::Index> first_held() const;

 private:
  struct Backup {
    std::weak_ptr<const raft::Index> first;
    bool is_download = false;
  };
  struct Follower {
    raft::Index first;
    std::uint64_t heard_us = 0;
  };

  std::vector<Backup> backups_;
  std::uint64_t download_moved_us_ = 0;
  std::map<raft::NodeId, Follower> followers_;
};

}  // namespace weir::broker
