// On the leader, gets a verified copy of each pack into the bucket: one member uploads it, another reads it back, and
// then the log records it (docs/design/packs.md#upload).
// Runs on the core strand. Everything that it is given outlives it. One object serves one term as leader.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <optional>
#include <string>

#include "broker/core/consensus/members.hpp"
#include "broker/core/features/archive/tier/copy_tasks.hpp"
#include "broker/core/members/roster.hpp"
#include "broker/core/tasks/backoff.hpp"

namespace weir::broker {

class CopyOrders {
 public:
  /// Returns the index of the entry; empty if it is refused for now.
  using Propose = std::function<std::optional<raft::Index>(wire::PackEntry)>;
  struct Uses {
    const Self& self;
    const Members& members;
    const Roster& roster;
    const LocalState& state;
    const Packer& packer;
    BucketLink& link;
    const Clock& clock;
    SendCopyMessage send;
    Propose propose;
  };
  explicit CopyOrders(Uses uses) : node_(std::move(uses)) {}

  /// Call this with every tick.
  void poll();
  void receive(raft::NodeId member, const wire::CopyMessage& response);
  /// A recorded copy was found bad.
  void look_again() { is_scan_due_ = true; }

 private:
  struct Upload {
    raft::NodeId by;
    wire::PackCopy copy;
  };
  /// What is left of the attempts for a pack.
  struct Attempts {
    Backoff pause;
    std::optional<Upload> upload;  ///< waits to be verified
  };
  /// One attempt. It asks one member after the other.
  struct Attempt {
    PackRow row;
    std::deque<raft::NodeId> members = {};  ///< the first one has the order
    wire::CopyMessage order = {};
    std::uint64_t repeat_at_us = 0;
    std::uint64_t deadline_us = 0;  ///< for a sign of life
    std::string outcomes = {};      ///< for people
    bool is_verified = false;
    std::optional<raft::Index> proposed = {};
    bool is_over = false;
  };
  /// A walk along the table, for the packs without a copy.
  struct Scan {
    PackRows rows;
    std::size_t looked_at = 0;
    std::deque<PackRow> found = {};
  };

  void scan();
  [[nodiscard]] bool needs_copy(const PackRow& row) const;
  void begin_next();
  void begin_step(Attempt& attempt);
  void ask_first(Attempt& attempt);
  void ask_another(Attempt& attempt, const std::string& why);
  void go_on(Attempt& attempt);
  void fail(Attempt& attempt);

  Uses node_;
  std::optional<Scan> scan_;
  bool is_scan_due_ = true;
  std::uint64_t scanned_ = 0;  ///< the digest of the table when the last scan began
  std::deque<PackRow> waiting_;
  std::map<std::uint64_t, Attempts> attempts_;  ///< by the number of the pack
  std::list<Attempt> running_;
  Backoff uploads_;  ///< for all packs, while the bucket refuses or loses them
};

}  // namespace weir::broker
