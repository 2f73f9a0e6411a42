// Serves reads of what the node has applied. Readers may also wait here: for events, for a position, or until
// everything that was committed before they asked is applied (ReadIndex).
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/members.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/ports/reading.hpp"
#include "broker/core/ports/status.hpp"
#include "broker/core/reading/key_reads.hpp"
#include "broker/core/reading/live_source.hpp"
#include "broker/core/reading/log_reader.hpp"
#include "broker/core/reading/read_barriers.hpp"
#include "broker/core/reading/waiters.hpp"
#include "broker/core/tasks/task.hpp"
#include "broker/core/tasks/turns.hpp"

namespace weir::broker {

class Reads : public Task {
 public:
  using Reached = std::move_only_function<void(bool)>;

  Reads(const Self& self, const Members& members, const LocalState& state, Replica& replica, LogReader& reader,
        KeyReads& keys, Turns& turns, const Clock& clock, Life& life)
      : members_(members),
        state_(state),
        replica_(replica),
        reader_(reader),
        keys_(keys),
        turns_(turns),
        clock_(clock),
        life_(life),
        live_(state),
        barriers_(self.id(), self.config().random.boot_nonce) {}

  // --- requests, as in Node
  void start(Selector selector, From from, LogReader::StartDone done);
  void read(const Selector& selector, ReadState from, ReadLimits limits, LogReader::BatchDone done);
  void find_id(wire::IdClaim id, LogReader::IdDone done);
  void is_spelt_with_plus(const wire::IdClaim& id, std::move_only_function<void(std::expected<bool, ReadError>)> done);
  /// Never returns 0 if the caller has to wait.
  std::uint64_t wait(Selector selector, Position after, std::move_only_function<void()> wake,
                     std::optional<raft::Index> read_at = std::nullopt);
  void cancel(std::uint64_t waiter) { waiters_.cancel(waiter); }
  void follow(std::shared_ptr<RunListener> listener) { live_.add_listener(std::move(listener)); }
  void wait_applied(Position position, std::uint32_t timeout_ms, Reached done);
  /// The question goes to Raft with the next ask().
  void barrier(std::uint64_t deadline_us, Reached done);

  /// Any thread, so that a read takes no turn of the core strand for it.
  [[nodiscard]] bool is_stale() const { return is_stale_.load(); }
  /// When the node turns stale, long polls are woken, so that their clients can go to another member.
  void set_staleness(Staleness staleness);

  // --- barriers, around each Replica::next_output()
  /// True: Raft has been given a question.
  bool ask();
  void leader_changed() { barriers_.ask_anew(); }
  void confirmed(const raft::ReadConfirmed& state) { barriers_.confirmed(state.context, state.index); }
  /// Answers barriers that are reached, and those past their deadline.
  void settle_barriers();

  // --- after entries are applied
  void applied(const DecodedEntry& entry, const Applied& applied);
  /// Call this after a run of entries. It wakes readers that wait for something in it.
  void settled();
  /// The state is about to be replaced. What is known of its topics is of no use any more.
  void forget_topics() {
    advanced_.clear();
    live_.interrupt();
  }
  /// Nobody knows what lies between the old state and the new one, so everybody who waits must look.
  void wake_all();

  /// Ends the waits for a position whose time is over.
  void tick() override;
  void stop(const std::string& why) override;
  [[nodiscard]] std::size_t waiting() const { return waiters_.size(); }
  /// Whether anybody waits for what this node applies next.
  [[nodiscard]] bool has_waiting_clients() const {
    return waiters_.size() > 0 || !applied_waits_.empty() || !barriers_.empty() || live_.has_subscribers();
  }

 private:
  struct AppliedWait {
    std::uint64_t deadline_us = 0;
    Reached done;
  };

  void wake();
  void wake_everybody();
  void note_removal(TopicId topic);
  /// Whether a removal after this entry would have woken the reader, had it been waiting already.
  [[nodiscard]] bool has_missed_removal(const Selector& selector, raft::Index read_at) const;

  const Members& members_;
  const LocalState& state_;
  Replica& replica_;
  LogReader& reader_;
  KeyReads& keys_;
  Turns& turns_;
  const Clock& clock_;
  Life& life_;
  LiveSource live_;
  Waiters waiters_;
  std::vector<TopicId> advanced_;  ///< topics with new events since waiters were last woken
  bool has_removals_ = false;      ///< since then
  raft::Index last_expiry_;        ///< or the last recorded removal, or snapshot, which may hide either
  Position all_woken_at_;          ///< the end of the log when an expiry last woke everybody
  std::multimap<Position, AppliedWait> applied_waits_;
  ReadBarriers barriers_;
  std::uint64_t ask_timer_us_ = 0;  ///< when the timer for a held question fires
  std::atomic<bool> is_stale_ = false;
};

}  // namespace weir::broker
