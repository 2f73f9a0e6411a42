// The leader's side of writing. Collects the writes that arrive while an append is on its way to disk, proposes them as
// the next append, and answers each when its entry is applied (docs/design/publishing.md#coalescing).
// Runs on the core strand.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "broker/core/consensus/replica.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/ports/write_job.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/entries/log_time.hpp"

namespace weir::broker {

class Coalescer {
 public:
  struct Hooks {
    /// Takes back writes that this node has certainly not appended. Another leader may store them.
    std::function<void(WriteJob)> give_back;
    /// Answers a write whose entry was applied. May move from both.
    std::function<void(WriteJob&, wire::Outcome&)> answer;
    /// The same for a bundle, which has an outcome for each event.
    std::function<void(WriteJob&, std::span<wire::Outcome>)> answer_bundle = {};
    /// Whether the entries of earlier leaders are applied. Until then, their log time may be ahead of this node's.
    std::function<bool()> knows_log_time;
    /// These writes have been appended, as the entry at this index.
    std::function<void(const std::vector<WriteJob>&, raft::Index)> appended = {};
  };
  Coalescer(Replica& replica, LogTime& log_time, Clock& clock, Hooks hooks);

  /// Takes a write. The caller has checked the limits.
  void submit(WriteJob job);
  /// Proposes the waiting writes if this node leads and its disk is idle, or if they fill an append and the disk has
  /// only one to write. True: something was proposed.
  bool flush();
  /// An entry was applied. Answers the writes in it.
  void applied(const DecodedEntry& entry, std::vector<wire::Outcome>& outcomes);
  /// A snapshot has replaced the entries up to `index`. What became of the writes proposed there is unknown.
  void skipped(raft::Index index);
  /// This node no longer leads. Writes that were not proposed are given back; the others wait for their outcome.
  void leadership_lost();
  /// Answers writes past their deadline: the outcome of proposed ones is unknown, the others are refused.
  void expire(std::uint64_t now_us);
  /// The node stops. The outcome of proposed writes is unknown, and waiting ones are refused.
  void abandon(const std::string& why);

  [[nodiscard]] std::size_t pending() const { return waiting_.size() + proposed_count_; }

 private:
  /// This node may have led twice and proposed at the same index both times. Either entry may be committed.
  using Place = std::pair<raft::Index, raft::Term>;
  /// The writes of one entry: neighbours of the same kind.
  using Jobs = std::vector<WriteJob>;

  [[nodiscard]] bool is_time_to_propose() const;
  /// Takes as many waiting writes as fit into one append, in the order of their arrival.
  std::vector<Jobs> gather();
  /// These writes are now the entry at `index`.
  void await_outcome(Jobs jobs, raft::Index index);
  raft::Proposal encode(const std::vector<WriteJob>& jobs);
  /// The numbers of the requests, for the entry; empty if none has one.
  [[nodiscard]] std::vector<std::uint64_t> numbers_of(const std::vector<WriteJob>& jobs) const;
  void end(std::vector<WriteJob> jobs, std::vector<wire::Outcome>* outcomes);
  /// Gives back the writes that were proposed in earlier terms. Requires that an entry of this one was just applied.
  void end_terms_before(raft::Term term);
  /// Takes out proposed writes past their deadline, and forgets entries that nobody waits for any more.
  std::vector<WriteJob> take_late(std::uint64_t now_us);

  Replica& replica_;
  LogTime& log_time_;
  Clock& clock_;
  Hooks hooks_;
  std::deque<WriteJob> waiting_;
  std::size_t waiting_bytes_ = 0;
  /// The size of the last append if Raft refused it. Encoding another is wasted until there is room for as much.
  std::size_t refused_bytes_ = 0;
  /// The writes of each entry, in the order of its requests. Answered ones have no `done`; at least one is not
  /// answered.
  std::map<Place, std::vector<WriteJob>> proposed_;
  std::size_t proposed_count_ = 0;  ///< without those that are answered
  raft::Term applied_term_;         ///< of the last entry that was applied
};

}  // namespace weir::broker
