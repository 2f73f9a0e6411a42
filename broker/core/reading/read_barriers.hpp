// Linearizable reads. Each waits until Raft has confirmed an index (ReadIndex) and that index is applied here.
// A call costs the barriers that it concerns, however many wait. Runs on the core strand.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "raft/message.hpp"
#include "raft/types.hpp"

namespace weir::broker {

class ReadBarriers {
 public:
  using Done = std::move_only_function<void(bool)>;

  ReadBarriers(raft::NodeId self, std::uint64_t boot_nonce) : self_(self), boot_nonce_(boot_nonce) {}

  void add(std::uint64_t deadline_us, Done done);
  /// For how much longer ask() should be put off, because the last question is in flight: the barriers that arrive
  /// meanwhile then share the next one. 0 if nothing waits to be asked.
  [[nodiscard]] std::uint64_t hold_us(std::uint64_t now_us) const;
  /// The question to Raft, for all barriers that have not been asked for, or too long ago; empty if there are none.
  [[nodiscard]] std::optional<raft::ReadContext> ask(std::uint64_t now_us);
  /// There is a new leader, which has had none of the questions.
  void ask_anew();
  void confirmed(const raft::ReadContext& context, raft::Index index);
  /// Answers barriers whose index is applied, and those past their deadline.
  void settle(raft::Index applied, std::uint64_t now_us);
  void abandon();
  [[nodiscard]] bool empty() const { return barriers_.empty(); }

 private:
  struct Barrier {
    std::uint64_t deadline_us = 0;
    /// The number of the first question that was sent after the barrier was added; 0 = none yet. The answer to that
    /// question or to any later one confirms the barrier. It therefore cannot starve if the network is slower than the
    /// repeats.
    std::uint64_t sequence = 0;
    std::uint64_t ask_at_us = 0;  ///< when the question is repeated
    std::uint64_t pause_us = 0;   ///< before that
    std::optional<raft::Index> index;
    Done done;
  };

  [[nodiscard]] Done remove(std::uint64_t number);

  raft::NodeId self_;
  std::uint64_t boot_nonce_;
  std::uint64_t last_sequence_ = 0;
  std::uint64_t hold_until_us_ = 0;            ///< 0 = the last question is not in flight
  std::map<std::uint64_t, Barrier> barriers_;  ///< in order of arrival
  std::uint64_t last_barrier_ = 0;
  std::uint64_t last_confirmed_ = 0;  ///< barriers are confirmed in order of arrival
  // The numbers of barriers, by what they wait for.
  std::set<std::pair<std::uint64_t, std::uint64_t>> by_deadline_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> by_ask_time_;  ///< those that are not confirmed
  std::set<std::pair<raft::Index, std::uint64_t>> by_index_;       ///< the others
};

}  // namespace weir::broker
