// The core of a broker, without sockets, threads or files. Its kernel is Raft, apply, writing, reading and history; all
// else plugs in as a Feature.
// Runs on the core strand: every method is called there and every callback runs there, later or from inside the call.
// Outlives the sessions that use it: the app stops them first.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <typeinfo>

#include "broker/core/consensus/life.hpp"
#include "broker/core/feature.hpp"
#include "broker/core/members/membership.hpp"
#include "broker/core/ports/node_config.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/ports/quota_usage.hpp"
#include "broker/core/ports/reading.hpp"
#include "broker/core/ports/status.hpp"
#include "broker/core/ports/write_job.hpp"
#include "broker/core/tasks/loop.hpp"
#include "raft/raft.hpp"
#include "storage/log_store.hpp"
#include "wire/outcome.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

class LocalState;
class RunListener;

using WaiterId = std::uint64_t;

class Node {
 public:
  /// Initialises the empty store for a member of a new cluster. `config` is entry 1 (LogStore::create_cluster).
  using Founding = std::function<void(std::string cluster_id, raft::Entry config, Disk::WriteDone done)>;

  Node(NodeConfig config, storage::Identity identity, raft::Recovered recovered, Disk& disk, PeerNetwork& network,
       Clock& clock, Founding founding, NodeEvents events, const FeatureList& features = standard_features());
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  /// Requires that the node's list has this feature. The list never changes, so any thread may look into it.
  template <class Plugged>
  [[nodiscard]] Plugged& feature() const {
    return static_cast<Plugged&>(find_feature(typeid(Plugged)));
  }

  /// Restores the state from disk or, if the store is empty, waits to found or join a cluster. Call once, before
  /// anything else.
  void start();
  /// Call every tick_ms.
  void tick(TickKind kind = TickKind::timely);
  /// Call after NodeEvents::unsettled. Extra calls do no harm.
  void settle();
  /// Refuses new writes, hands leadership over and answers pending writes. `done` runs when that is finished, after
  /// timeout_ms at the latest.
  void drain(std::uint32_t timeout_ms, std::move_only_function<void()> done);
  /// Stops the node because data on its disk is damaged (NodeEvents::damaged).
  void stop_damaged(const storage::Error& error);
  /// This node's copy of a pack is damaged. The node fetches it from a peer.
  void pack_damaged(std::uint64_t number, const storage::Error& error);
  /// Without memory left, the node refuses events and claims. Changes that free memory are still accepted.
  void set_memory(MemoryLeft left);
  /// From now on `observer` sees how this node works, in place of an earlier one.
  void observe(std::shared_ptr<Observer> observer);

  // --- peers (broker/peer_links)
  /// This node's own part of a handshake.
  [[nodiscard]] wire::Hello hello() const;
  /// Checks a peer's Hello, or the one in its Welcome: protocol, cluster id, name, and incarnation against CONFIG. The
  /// error is the refusal that is sent and logged. Remembers peers that return with an older copy of their data.
  [[nodiscard]] std::expected<void, std::string> judge(const wire::Hello& hello);
  /// The answer to a peer that dialled this node. It contains a refusal if judge() fails.
  [[nodiscard]] wire::Welcome welcome(const wire::Hello& caller);
  /// `by`, which this node dialled, has refused the connection.
  void refused(raft::NodeId by, const wire::Welcome& answer);
  /// A connection to or from `peer` has completed its handshake, or has closed.
  void peer_up(const wire::Hello& peer);
  void peer_down(raft::NodeId peer);
  /// A message from `peer`, over a connection whose handshake stated `life`.
  void peer_message(raft::NodeId peer, PeerLife life, wire::PeerMessage message);
  /// More of a large frame from `peer` has arrived.
  void peer_is_sending(raft::NodeId peer, wire::FrameType type);

  // --- writing (on any node; followers forward to the leader)
  /// Stores events (to_write_request), claims an id, or creates, changes or removes a topic
  /// (docs/design/state.md#topics), a consumer group or a token. Also hands out events of a group for a want,
  /// or commits them. Answered within timeout_ms. `trace`: if the observer follows this write.
  void write(WriteRequest request, std::uint32_t timeout_ms, OutcomeDone done, TraceId trace = 0);
  /// The same for 2 to kBundleEventsMax single events (PublishBuilder::separate_events). Each gets the outcome that
  /// write() would give it.
  void write_bundle(wire::PublishView events, std::uint32_t timeout_ms, EventDone done);
  /// Sets `has_partitions` in the outcome of a publish, as far as this node has applied. `request`: of a bundle.
  void mark_partitioned(const wire::PublishView& events, wire::Outcome& outcome, std::uint32_t request = 0) const;
  /// Whether the topic has several partitions, as far as this node has applied.
  [[nodiscard]] bool has_partitions(const std::string& topic) const;
  /// How fast the shell should hand over its clients' events. write() itself refuses them only at the bound.
  [[nodiscard]] Backpressure backpressure() const;

  // --- reading (this node's applied prefix)
  void start_read(Selector selector, From from,
                  std::move_only_function<void(std::expected<ReadStart, StartError>)> done);
  void read(const Selector& selector, ReadState from, ReadLimits limits,
            std::move_only_function<void(std::expected<ReadBatch, ReadError>)> done);
  /// Runs `wake` once, when a matching event is applied at a position > after; if there is one already, at once, with
  /// the id 0. It may run without a new event, for example after a snapshot was installed: then read and wait again.
  /// With `read_at`, that of the caller's last ReadBatch, it also runs at once for a removal since then.
  WaiterId wait(Selector selector, Position after, std::move_only_function<void()> wake,
                std::optional<raft::Index> read_at = std::nullopt);
  void cancel(WaiterId waiter);
  /// From now on `listener` gets what is applied, whenever it has subscribers.
  void follow(std::shared_ptr<RunListener> listener);
  /// Runs `done(true)` once the applied position is >= position, or `done(false)` after timeout_ms.
  void wait_applied(Position position, std::uint32_t timeout_ms, std::move_only_function<void(bool)> done);
  /// Linearizable barrier (ReadIndex). Runs `done(true)` once everything committed before the call is applied here, or
  /// `done(false)` if no leader confirmed that within timeout_ms.
  void barrier(std::uint32_t timeout_ms, std::move_only_function<void(bool)> done);
  /// Finds where this id was stored, as far as this node has applied; nullopt if it was not. Call after barrier().
  void find_id(wire::IdClaim id,
               std::move_only_function<void(std::expected<std::optional<wire::Claimed>, ReadError>)> done);

  using SpellingDone = std::move_only_function<void(std::expected<bool, ReadError>)>;
  /// Decides what `?id=a+b` means. Forms encode a space as '+', and since Level::plus_is_blank it is decoded as one.
  /// Until then the '+' was kept. The result is true if `id` means the one with a '+': it was stored or claimed back
  /// then and is still known.
  void is_spelt_with_plus(const wire::IdClaim& id, SpellingDone done);

  // --- history
  /// On the leader: has all members erase what was removed up to `index`, or up to now if that is 0. Answers when all
  /// that can be reached have done so, after timeout_ms at the latest. They continue after that.
  void purge(raft::Index index, std::uint32_t timeout_ms, PurgeDone done);

  // --- status
  /// The applied state, for checkers.
  [[nodiscard]] const LocalState& state() const;
  /// For checkers, which look after every step; null until the node has a log.
  [[nodiscard]] const raft::Raft* consensus() const;
  [[nodiscard]] NodeStatus status() const;
  /// As in status(), at no cost.
  [[nodiscard]] Staleness staleness() const;
  /// Whether it had some staleness at the last tick. Any thread.
  [[nodiscard]] bool is_stale() const;
  [[nodiscard]] Counters counters() const;
  /// Looks at no more topics than one turn of the core strand allows. A page may therefore be short, or even empty,
  /// without being the last.
  [[nodiscard]] TopicPage topics(const TopicQuery& query) const;
  [[nodiscard]] std::optional<TopicInfo> topic(std::string_view name) const;
  /// Of the quota of a pattern.
  [[nodiscard]] std::expected<UsagePage, wire::Refused> usage(const UsageQuery& query) const;

 private:
  struct Parts;  ///< node_parts.hpp
  struct Drain {
    std::uint64_t deadline_us = 0;
    bool handed_over = false;
    std::move_only_function<void()> done;
  };

  [[nodiscard]] Feature& find_feature(const std::type_info& type) const;
  void dispatch(raft::NodeId peer, const PeerLife& life, wire::PeerMessage& message);
  void receive(raft::NodeId peer, const PeerLife& life, raft::Message message);
  void receive(raft::NodeId peer, const PeerLife& life, const wire::MemberCheck& check);

  // --- the loop
  /// Performs all duties until none is left: Raft's outputs, then a new entry if writes are waiting.
  void settle_all();
  void carry_out(raft::Output& output);
  void resume_apply_later();
  void tend_space();
  void tick_drain();
  [[nodiscard]] MemberStatus member_status(const wire::Member& member) const;

  // --- reports from the parts
  /// The node has a log, and `config` is its latest configuration. From now on the node takes part.
  void joined(wire::ConfigEntry config, raft::Recovered log);
  /// The state was loaded from disk, or replaced by a snapshot.
  void restored();
  void happened(const raft::Event& event);
  void role_changed(const raft::RoleChanged& changed);
  void configuration_adopted(raft::Index index);
  void members_changed();
  void catch_up();
  void applied(const DecodedEntry& entry, Applied& applied);
  /// A run of entries has been applied.
  void run_applied();
  /// A snapshot has moved the state forward to `reached`, where `config` is in force.
  void skipped(raft::Index reached, raft::Entry config);
  /// The node has failed.
  void stopped(const std::string& why);

  const Clock& clock_;
  const Disk& disk_;
  Loop loop_;
  std::uint64_t ticks_ = 0;
  bool catching_up_ = false;  ///< the barrier for NodeStatus::caught_up has been requested
  std::uint64_t leader_heard_us_ = 0;
  std::optional<Drain> drain_;
  Counters counters_;  ///< those that no part keeps
  std::unique_ptr<Parts> parts_;
};

}  // namespace weir::broker
