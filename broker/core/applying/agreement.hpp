// Proves that replicas agree (docs/design/state.md#digests). Followers report what they hold. The leader puts the
// reports side by side in a DIGEST entry, and every node draws the same conclusion when it applies that entry.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/applying/applier.hpp"
#include "broker/core/applying/digest_reports.hpp"
#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/members.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/members/membership.hpp"
#include "broker/core/members/roster.hpp"
#include "broker/core/state/apply/digest.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class Agreement : public Task {
 public:
  Agreement(const Self& self, const Members& members, const Roster& roster, Replica& replica, Applier& applier,
            const StateView& state, LogTime& log_time, const Clock& clock, Life& life)
      : self_(self),
        members_(members),
        roster_(roster),
        replica_(replica),
        applier_(applier),
        state_(state),
        log_time_(log_time),
        clock_(clock),
        life_(life),
        digest_(self.config().digest_every_entries) {}

  // --- every node
  /// The state was restored from a checkpoint, and `saved` is what Digest::save returned for it. The error says why
  /// they do not match.
  [[nodiscard]] std::expected<void, std::string> restore(raft::Index index, const raft::Bytes& saved);
  /// An entry was applied. The node may have failed afterwards, because its data differs from the majority's.
  void applied(const DecodedEntry& entry, const Applied& applied);
  /// Adds what this node has to report, or to ask, to a Raft message that is about to leave.
  void stamp(raft::Message& message) const;
  /// Call this before Raft takes the message. Raft may apply its entries at once, and so pass the index that is asked
  /// for.
  void hear(const raft::Message& message);

  // --- the leader
  void role_changed() override;
  /// Has reports compared if there are any that were not compared yet.
  void tick() override;
  /// The same as Admin::verify.
  void verify(std::uint32_t timeout_ms, VerifyDone done);
  /// Answers verify() if everybody has reported or its time is over.
  void answer();
  void stop(const std::string& why) override { abandon(why); }

  // --- results
  [[nodiscard]] const Digest& digest() const { return digest_; }
  /// Why writes are refused; empty while the replicas are not in dispute.
  [[nodiscard]] std::string dispute_text() const;
  /// What the latest comparison found wrong with this member's data; null if nothing.
  [[nodiscard]] const std::string* why_damaged(raft::NodeId member) const;
  [[nodiscard]] std::uint64_t comparisons() const { return comparisons_; }
  /// The comparisons in which members differed.
  [[nodiscard]] std::uint64_t differing() const { return differing_; }

 private:
  struct Verification {
    raft::Index target;
    Position position;  ///< as of target; known once that is applied here
    std::uint64_t deadline_us = 0;
    VerifyDone done;
  };

  void abandon(const std::string& why);
  void take_verdict(const wire::DigestEntry& reports, const wire::ConfigEntry& config);
  [[nodiscard]] std::vector<wire::Report> reports_as_of(raft::Index index) const;
  [[nodiscard]] std::optional<raft::Index> index_to_compare() const;
  [[nodiscard]] bool has_heard_all(raft::Index index) const;
  void propose_comparison(raft::Index index);
  [[nodiscard]] Verified verified() const;

  const Self& self_;
  const Members& members_;
  const Roster& roster_;
  Replica& replica_;
  Applier& applier_;
  const StateView& state_;
  LogTime& log_time_;
  const Clock& clock_;
  Life& life_;
  Digest digest_;
  /// Members whose data the latest comparison found wrong, and what it found.
  std::map<raft::NodeId, std::string> damaged_;
  std::uint64_t comparisons_ = 0;
  std::uint64_t differing_ = 0;
  // Leader only:
  HeardReports heard_;
  raft::Index proposed_;  ///< the latest DIGEST entry of this leader; the next one is proposed once it is applied
  std::uint64_t uncompared_since_us_ = 0;  ///< since when a mark has been waiting for reports; 0 = none is
  std::optional<Verification> verification_;
};

}  // namespace weir::broker
