// The phase of a node, and the events that it reports to the app. A part that finds the disk or the log unusable stops
// the node here.
// Runs on the core strand.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/core/ports/observer.hpp"
#include "broker/core/ports/status.hpp"
#include "broker/core/state/tables/kafka/kafka_configs.hpp"
#include "broker/core/state/tables/revocations.hpp"
#include "broker/core/state/tables/tokens.hpp"
#include "broker/core/state/tables/topics/senders.hpp"
#include "raft/output.hpp"
#include "storage/error.hpp"
#include "wire/level.hpp"

namespace weir::broker {

/// How the app learns what happens in the node. Callbacks are optional and must not call back into the node.
struct NodeEvents {
  std::function<void(const raft::Event&)> raft;
  /// This node's data, on disk or in memory, is wrong and can no longer be used. The node stops and reports that next.
  std::function<void(const storage::Error&)> damaged = {};
  /// The leader has allowed this node to delete its data and to join again, empty. The node stops and reports that
  /// next. Without this callback, it never asks.
  std::function<void(const std::string&)> resync = {};
  /// This node has founded a cluster by mistake, which holds nothing. It stops, reports that next, and must start
  /// again empty and as one that has lost its data. Without this callback, it only refuses writes.
  std::function<void(const std::string&)> rejoin = {};
  /// The phase changed; the text says why.
  std::function<void(Phase, const std::string&)> phase;
  /// Something an operator should know: a peer lost its data, the disk is full, ...
  std::function<void(const std::string&)> notice;
  /// Routine work that went well.
  std::function<void(const std::string&)> progress = {};
  /// The tokens in force: once the state is restored, after a snapshot, and after each entry that changed them, before
  /// anybody is answered. After a start, changes in the log behind the newest checkpoint follow until
  /// NodeStatus::caught_up.
  std::function<void(std::shared_ptr<const TokenTable>)> tokens = {};
  /// The revocations, at the same times.
  std::function<void(const RevokedSubjects&)> revoked = {};
  /// The settings of topics for senders, likewise.
  std::function<void(std::shared_ptr<const SenderTable>)> senders = {};
  /// Kafka's configs of topics, likewise.
  std::function<void(std::shared_ptr<const KafkaConfigTable>)> kafka_configs = {};
  /// The cluster's time (LogTime::cluster_ms): with every tick, and as soon as a leader is known.
  std::function<void(std::optional<std::uint64_t>)> cluster_time = {};
  /// A write is waiting, or long work has more steps: call Node::settle() soon, but not from this callback. Writes that
  /// arrive until then share a log entry and its flush. Required.
  std::function<void()> unsettled = {};
  /// Call Node::settle() after this many microseconds. Without this callback, a leader announces each commit at
  /// once (CommitHold), and each barrier is asked for at once (ReadBarriers).
  std::function<void(std::uint64_t us)> settle_after = {};
};

class Life {
 public:
  /// `stopped` runs once, right after the node has failed. It answers everybody who is still waiting.
  Life(NodeEvents events, std::function<void(const std::string& why)> stopped)
      : events_(std::move(events)), stopped_(std::move(stopped)) {}

  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] const std::string& why() const { return why_; }
  [[nodiscard]] bool has_failed() const { return phase_ == Phase::failed; }
  /// A snapshot is being installed: the state is still the old one, and the log on disk may already be the new one.
  [[nodiscard]] bool is_installing() const { return is_installing_; }
  /// The state is below wire::kLevelServed: no barrier passes, no checkpoint is saved, and a leader's term has not
  /// begun.
  [[nodiscard]] bool only_replays() const { return only_replays_; }

  void level_is(wire::Level level) { only_replays_ = level < wire::kLevelServed; }
  void begin_install() { is_installing_ = true; }
  void end_install() { is_installing_ = false; }
  void enter(Phase phase, std::string why);
  /// Changes the reason. The phase stays the same.
  void explain(std::string why) { why_ = std::move(why); }
  /// Stops the node. If the error is `damaged`, the app is told so first.
  void fail(const storage::Error& error);
  void fail(const std::string& why);
  [[nodiscard]] bool may_resync() const { return static_cast<bool>(events_.resync); }
  /// Stops the node, and has the app start it again without its data. Requires may_resync().
  void resync(const std::string& why);
  [[nodiscard]] bool may_rejoin() const { return static_cast<bool>(events_.rejoin); }
  /// Stops the node, and has the app start it again without its cluster. Requires may_rejoin().
  void rejoin(const std::string& why);
  [[nodiscard]] bool has_timer() const { return static_cast<bool>(events_.settle_after); }
  /// Requires has_timer().
  void settle_after(std::uint64_t us) const { events_.settle_after(us); }

  // --- for the app's log
  void notice(const std::string& text) const;
  void progress(const std::string& text) const;
  void happened(const raft::Event& event) const;
  // --- for those who serve clients
  void tokens_are(const Tokens& tokens) const;
  void revoked_are(const RevokedSubjects& revoked) const;
  void cluster_time_is(std::optional<std::uint64_t> ms) const;
  /// Passes them on if they have changed.
  void senders_are(const Senders& senders);
  void kafka_configs_are(const std::shared_ptr<const KafkaConfigTable>& configs);

  // --- for people who watch the consensus
  void observe(std::shared_ptr<Observer> observer) { observer_ = std::move(observer); }
  /// Null if there is none.
  [[nodiscard]] const std::shared_ptr<Observer>& observer() const { return observer_; }
  /// Null as well if it does not look closely.
  [[nodiscard]] Observer* close_observer() const {
    return observer_ && observer_->looks_closely() ? observer_.get() : nullptr;
  }

 private:
  NodeEvents events_;
  std::function<void(const std::string&)> stopped_;
  std::shared_ptr<Observer> observer_;
  std::shared_ptr<const SenderTable> senders_;             ///< as they were passed on last; null = never
  std::shared_ptr<const KafkaConfigTable> kafka_configs_;  ///< likewise
  Phase phase_ = Phase::forming;                           ///< never changes again once it is `failed`
  std::string why_ = "starting";
  bool is_installing_ = false;
  bool only_replays_ = false;
};

}  // namespace weir::broker
