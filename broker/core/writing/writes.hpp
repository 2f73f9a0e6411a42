// Takes the writes of clients. It refuses those that there is no room for, hands the others to the leader, which may be
// this node or another one, and answers them.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/history/packer/pack_backlog.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/members/levels.hpp"
#include "broker/core/members/member_changes.hpp"
#include "broker/core/members/roster.hpp"
#include "broker/core/ports/node_config.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/ports/write_job.hpp"
#include "broker/core/reading/log_reader.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/tasks/task.hpp"
#include "broker/core/writing/cluster_backlog.hpp"
#include "broker/core/writing/coalescer.hpp"
#include "broker/core/writing/follower_room.hpp"
#include "broker/core/writing/forwarder.hpp"
#include "broker/core/writing/full_disk_growth.hpp"
#include "broker/core/writing/own_repeats.hpp"
#include "broker/core/writing/pipelines.hpp"
#include "broker/core/writing/quota_gate.hpp"

namespace weir::broker {

class Writes : public Task {
 public:
  using Done = std::move_only_function<void(wire::Outcome)>;

  struct Hooks {
    /// Takes the wants of workers that this node is to serve.
    std::function<void(WriteJob)> dispatch;
    /// Why this node must acknowledge no write; empty = it may.
    std::function<std::string()> why_unfit;
  };

  Writes(const Self& self, const LocalState& state, Replica& replica, const Levels& levels,
         const MemberChanges& changes, const Roster& roster, LogReader& reader, PackReads& packs,
         const PackBacklog& backlog, LogTime& log_time, PeerNetwork& network, const Disk& disk, Clock& clock,
         const Life& life, Hooks hooks);

  /// Answers within timeout_ms. True: the write was taken and waits; on the leader, until the next flush().
  bool write(WriteRequest request, std::uint32_t timeout_ms, Done done, TraceId trace = 0);
  /// The same for a write that must not overtake the earlier ones of its pipeline.
  bool write(SharedPipeline pipeline, WriteRequest request, std::uint32_t timeout_ms, Done done);
  /// The same for single events (is_bundle()), each of which gets its own outcome.
  bool write_bundle(wire::PublishView events, std::uint32_t timeout_ms, EventDone done);
  /// The same for a write that another node hands over. The answer goes to that node.
  bool receive(raft::NodeId from, const wire::Forward& forward);
  void receive(raft::NodeId from, wire::ForwardReply reply) { forwarder_.replied(from, std::move(reply)); }
  /// Finds a new place for a write that was certainly not appended: with the leader, or back with who handed it over.
  void give_back(WriteJob job);
  void set_memory(MemoryLeft left) { seen_.memory = left; }

  // --- the leader
  /// kNobody while no leader is known.
  void leader_is(raft::NodeId leader);
  void leadership_lost() { coalescer_.leadership_lost(); }
  void peer_down(raft::NodeId peer) { forwarder_.peer_lost(peer); }
  void peer_heard(raft::NodeId peer) { forwarder_.peer_heard(peer); }
  /// Leader: proposes the waiting writes if it is time (Coalescer::flush). True: something was proposed.
  bool flush() { return coalescer_.flush(); }

  // --- outcomes
  void applied(const DecodedEntry& entry, std::vector<wire::Outcome>& outcomes) {
    own_repeats_.applied(entry, outcomes);
    coalescer_.applied(entry, outcomes);
  }
  /// A snapshot has replaced the entries up to `index`.
  void skipped(raft::Index index) { coalescer_.skipped(index); }
  /// Ends the writes whose time is over.
  void tick() override;
  void stop(const std::string& why) override;

  // --- resources
  [[nodiscard]] std::size_t pending() const {
    return pipelines_.pending() + forwarder_.pending() + coalescer_.pending() + behind_commits_.size() + taken_.bundled;
  }
  [[nodiscard]] std::size_t pending_bytes() const { return taken_.bytes; }
  /// Whether the disk has room. If writes were refused for want of it, there must be room for the smallest of them.
  [[nodiscard]] storage::DiskSpace room() const { return space_for(seen_.refused_bytes); }
  /// Whether this node's disk is full, or those of so many followers that it refuses events.
  [[nodiscard]] bool lacks_room() const { return room() != storage::DiskSpace::enough || growth_.is_disk_full(); }
  /// Reports what room() returned. True: that has changed.
  bool saw_room(storage::DiskSpace space);
  [[nodiscard]] FollowerRoom& follower_room() { return follower_room_; }
  [[nodiscard]] ClusterBacklog& cluster_backlog() { return cluster_backlog_; }
  [[nodiscard]] QuotaBook& quotas() { return quota_gate_.book(); }
  [[nodiscard]] std::uint64_t refused() const { return refused_; }
  [[nodiscard]] std::uint64_t forwarded() const { return forwarder_.forwarded(); }

 private:
  /// Of the writes that were taken and are not answered.
  struct Taken {
    std::size_t bytes = 0;
    std::size_t bundled = 0;  ///< the events of bundles, but for the first of each
  };
  struct SeenRoom {
    MemoryLeft memory = MemoryLeft::enough;
    storage::DiskSpace space = storage::DiskSpace::enough;
    std::uint64_t refused_bytes = 0;  ///< the smallest write that the disk had no room for; 0 once it has room
  };

  bool accept(WriteRequest request, std::uint32_t timeout_ms, Done done, const HandOver& from);
  /// Refuses the write, or counts it as pending and sends it on its way.
  bool admit(WriteJob job, const HandOver& from);
  void count_pending(WriteJob& job);
  [[nodiscard]] std::shared_ptr<Bundle> bundle_of(const wire::PublishView& events, EventDone done) const;
  /// The events of a pending bundle, as pending writes of their own.
  [[nodiscard]] std::vector<WriteJob> split(WriteJob job);
  /// Why the write is not accepted; nullopt if it is.
  [[nodiscard]] std::optional<wire::Refused> refuse(const WriteJob& job) const;
  [[nodiscard]] std::optional<wire::Refused> refuse_if_unfit() const;
  [[nodiscard]] std::optional<wire::Refused> refuse_for_space(DiskUse use, std::size_t bytes) const;
  /// Whether `bytes` of events fit, with what it takes to free them again.
  [[nodiscard]] storage::DiskSpace space_for(std::uint64_t bytes) const;
  /// Leader: refuses events for an unknown topic, if publishing does not create topics.
  [[nodiscard]] std::optional<wire::Refused> refuse_unknown_topic(const WriteJob& job) const;
  /// Calls `done`, and shows the outcome to the observer first.
  [[nodiscard]] Done shown(TraceId trace, Done done) const;
  void show_appended(const std::vector<WriteJob>& jobs, raft::Index index) const;
  void submit(WriteJob job);
  /// Apply has decided.
  void answer(WriteJob& job, wire::Outcome& outcome);
  void answer_bundle(WriteJob& job, std::span<wire::Outcome> outcomes);
  void retry_behind_commits();
  /// For Pipelines: gives the write to the leader, which may be this node.
  void attempt(WriteJob job);
  /// Leader: gives each event its partition, unless its client has. Returns the refusal if that is not possible.
  [[nodiscard]] std::optional<wire::Refused> place_events(WriteJob& job);
  /// Leader: finds where a group begins whose time lies in a pack, and then submits the change.
  void submit_with_position(WriteJob job);

  const Self& self_;
  const LocalState& state_;
  Replica& replica_;
  const Levels& levels_;
  const MemberChanges& changes_;
  const Roster& roster_;
  PackReads& packs_;
  PeerNetwork& network_;
  const Disk& disk_;
  const Clock& clock_;
  const Life& life_;
  Hooks hooks_;
  FollowerRoom follower_room_;
  FullDiskGrowth growth_;
  ClusterBacklog cluster_backlog_;
  QuotaGate quota_gate_;
  OwnRepeats own_repeats_;
  Forwarder forwarder_;
  Coalescer coalescer_;
  Pipelines pipelines_;
  std::vector<WriteJob> behind_commits_;  ///< they wait until a transaction is published
  Taken taken_;
  SeenRoom seen_;
  std::uint64_t refused_ = 0;
  std::uint32_t partition_turn_ = 0;  ///< for requests whose events have neither keys nor ids
};

}  // namespace weir::broker
