// On the leader, proposes to remove what has outlived its retention. RetentionWatch finds it.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include "broker/core/consensus/replica.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/history/erase/envelope_sweep.hpp"
#include "broker/core/history/packer/pack_proposals.hpp"
#include "broker/core/history/read/pack_reads.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/members/member_settings.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/reading/log_reader.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/state/query/retention.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class RetentionProposals : public Task {
 public:
  RetentionProposals(const Self& self, const MemberSettings& settings, const LocalState& state, Replica& replica,
                     LogReader& log, PackReads& packs, PackProposals& packing, EnvelopeSweeps& sweeps,
                     LogTime& log_time, const Clock& clock)
      : self_(self),
        settings_(settings),
        state_(state),
        replica_(replica),
        log_(log),
        packs_(packs),
        packing_(packing),
        sweeps_(sweeps),
        log_time_(log_time),
        clock_(clock),
        watch_(self.config().retention, state) {}

  void reset() override {
    watch_.clear();
    watch_.begin_anew();
    open_searches_ = 0;
    catching_up_ = {};
    proposed_ = {};  // another leader may have removed it from the log
  }
  /// An entry was applied. Its topics may have events that can be removed.
  void applied(const DecodedEntry& entry, const Applied& applied);
  /// RetentionWatch::trim.
  void trim(const std::vector<TopicId>& topics) {
    for (const TopicId topic : topics) { watch_.trim(topic); }
  }
  /// There is more to look at than one tick() does.
  [[nodiscard]] bool is_behind() const override {
    return (watch_.is_behind() || has_catching_up_to_do()) && open_searches_ == 0;
  }
  void tick() override;

  /// For a purge of what was deleted up to an entry: how far the log must be erased. Nothing while a limit of count or
  /// Kafka's DeleteRecords has ended events that are not below the floors yet; ask again.
  [[nodiscard]] std::optional<raft::Index> erase_to(raft::Index index);

 private:
  /// Each is an applied entry, as of which retention is to catch up; 0 = none.
  struct CatchingUp {
    raft::Index wanted = {};
    raft::Index begun = {};
    raft::Index done = {};
    raft::Index last_loss = {};  ///< Topics::last_loss when it was done
  };

  [[nodiscard]] bool has_catching_up_to_do() const;
  void catch_up();
  /// Reads one entry after the other, and then proposes `due` with their floors.
  void ask_entries(InnerFloors floors, wire::RetainEntry due);
  /// The entry has the time as of which it is due, and gets no earlier one.
  void propose(wire::RetainEntry entry);
  void ask_packs(std::vector<PackedLimits> limits, std::uint64_t now_ms);

  const Self& self_;
  const MemberSettings& settings_;
  const LocalState& state_;
  Replica& replica_;
  LogReader& log_;
  PackReads& packs_;
  PackProposals& packing_;
  EnvelopeSweeps& sweeps_;
  LogTime& log_time_;
  const Clock& clock_;
  RetentionWatch watch_;   ///< learns of changes while this node leads
  int open_searches_ = 0;  ///< for floors, in the packs and in entries
  CatchingUp catching_up_;
  raft::Index proposed_;  ///< the latest RETAIN entry of this leader; the next one is proposed once it is applied
};

}  // namespace weir::broker
