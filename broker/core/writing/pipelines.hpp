// Keeps the writes that one connection has in flight in their order, through any change of the leader
// (docs/design/kafka.md#order). Runs on the core strand.
//
// Writes that are sent to one leader reach its log in order, so any number may be in flight together. Later ones are
// held while earlier ones are with a former leader, or have come back without being appended. When none is in flight,
// those that are held go to the present leader, oldest first. If a write fails for want of a leader, or its outcome is
// unknown, its pipeline is cut: whatever is held or comes later is refused, and the client retries all of it in order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/ports/ports.hpp"
#include "broker/core/ports/write_job.hpp"

namespace weir::broker {

class Pipelines {
 public:
  /// `send` makes one attempt to get a write into the log: a job of Origin::pipeline, which is never retried.
  Pipelines(const Clock& clock, std::function<void(WriteJob)> send) : clock_(clock), send_(std::move(send)) {}

  /// Takes a write. The caller has checked the limits.
  void submit(const SharedPipeline& pipeline, WriteJob job);
  /// kNobody if no leader is known.
  void leader_is(raft::NodeId leader);
  /// Sends the held writes that may go now, and refuses those past their deadline, with `why_no_leader` in the text.
  void tick(const std::function<std::string()>& why_no_leader);
  /// Refuses the held writes.
  void abandon(const std::string& why);

  /// Writes that are held. Those in flight count where they are.
  [[nodiscard]] std::size_t pending() const { return held_count_; }

 private:
  /// Of a pipeline that has unanswered writes. Those are numbered in the order of their arrival.
  struct Line {
    SharedPipeline pipeline;
    std::map<std::uint64_t, WriteJob> held;
    std::size_t in_flight = 0;
    std::uint64_t route = 0;          ///< route_ when those were sent
    std::uint64_t last_sent = 0;      ///< the latest of them
    std::uint64_t last_answered = 0;  ///< the latest write that a leader has stored or refused
    std::uint64_t not_before_us = 0;  ///< after a write came back: when the same route is tried again
  };

  [[nodiscard]] bool may_send(const Line& line) const;
  /// The keys of the lines that hold writes.
  [[nodiscard]] std::vector<std::uint64_t> holding() const;

  // --- These take the key of a line. An answer may call back, and may end the line.
  void advance(std::uint64_t key);
  void send_first(std::uint64_t key);
  void ended(std::uint64_t key, std::uint64_t number, WriteJob job, wire::Outcome outcome);
  void cut(std::uint64_t key, const std::string& why);

  const Clock& clock_;
  std::function<void(WriteJob)> send_;
  std::map<std::uint64_t, Line> lines_;  ///< by Pipeline::key
  raft::NodeId leader_ = raft::kNobody;
  std::uint64_t route_ = 0;  ///< counts the changes of leader_
  std::uint64_t last_number_ = 0;
  std::size_t held_count_ = 0;
};

}  // namespace weir::broker
