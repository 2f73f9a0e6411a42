// A follower's side of writing: hands writes to the leader and makes sure that they are answered
// (docs/design/publishing.md#forwarding).
// Runs on the core strand.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "broker/core/ports/ports.hpp"
#include "broker/core/ports/write_job.hpp"
#include "broker/core/writing/bundle.hpp"

namespace weir::broker {

/// How long to wait before asking a node again that said "not leader": one heartbeat interval.
inline constexpr std::uint64_t kLeaderRetryUs = 50'000;

/// A node that gives this answer has not appended the write, and will not.
[[nodiscard]] bool is_not_taken(const wire::Refused& refused);

class Forwarder {
 public:
  using Split = std::function<std::vector<WriteJob>(WriteJob)>;

  /// `lead` takes a write when this node itself is the leader. A bundle is handed over at most once: `split` takes it
  /// apart before anything is decided about one of its events.
  Forwarder(PeerNetwork& network, Clock& clock, raft::NodeId self, std::uint64_t boot_nonce,
            std::function<void(WriteJob)> lead, Split split = split_bundle);

  /// Takes a write. The caller has checked the limits. One of Origin::pipeline is handed over at once or refused.
  void submit(WriteJob job);
  /// Says who leads now: kNobody if no leader is known, this node itself if it leads.
  void leader_is(raft::NodeId leader);
  /// The connection to `peer` is gone. What was handed to it may be lost.
  void peer_lost(raft::NodeId peer);
  /// `peer` is alive. If it is a former leader, it answers as soon as its disk lets it.
  void peer_heard(raft::NodeId peer);
  void replied(raft::NodeId from, wire::ForwardReply reply);
  /// Tries waiting writes again, and answers those past their deadline. `why_no_leader` is added to such answers.
  using Why = std::function<std::string()>;
  void tick(const Why& why_no_leader);
  void abandon(const std::string& why);

  [[nodiscard]] std::size_t pending() const { return jobs_.size(); }
  [[nodiscard]] std::uint64_t forwarded() const { return forwarded_; }

 private:
  struct Job {
    WriteJob write;
    raft::NodeId handed_to = raft::kNobody;  ///< kNobody = this node still has it
    std::uint64_t not_before_us = 0;         ///< after a "not leader": when to ask that node again
    /// Another node leads now: the one that has the write answers by then, or never; 0 = it still leads.
    std::uint64_t hopeless_at_us = 0;
    std::uint64_t bundle_number = 0;  ///< of the bundle in which it was handed over
  };
  using Place = std::map<std::uint64_t, Job>::iterator;

  /// Returns the place behind its events.
  Place split(Place bundle);
  /// Splits the bundles that were handed to a node for which `holds` is true.
  template <class Holds>
  void split_handed_to(const Holds& holds);
  void settle(raft::NodeId from, Place place, wire::Outcome outcome);
  void dispatch();
  void hand_over(std::uint64_t number, Job& job);
  void expire(std::uint64_t now_us, const Why& why_no_leader);
  /// Takes out the jobs for which `ends` is true. Answer them only when no iterator is in use, as a callback may call
  /// back.
  template <class Ends>
  std::vector<WriteJob> take_out(const Ends& ends);

  PeerNetwork& network_;
  Clock& clock_;
  raft::NodeId self_;
  std::uint64_t boot_nonce_;
  std::function<void(WriteJob)> lead_;
  Split split_;
  raft::NodeId leader_ = raft::kNobody;
  std::map<std::uint64_t, Job> jobs_;  ///< by forward number, which is also the order of arrival
  std::uint64_t last_number_ = 0;
  std::uint64_t forwarded_ = 0;
};

}  // namespace weir::broker
