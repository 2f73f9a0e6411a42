// Compares answers to clients with the model: acknowledged events are stored for good on a majority of disks, refused
// ones never appear, one id is one event, positions follow the order of requests, linear look-ups see all. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <tuple>
#include <vector>

#include "tests/sim/checkers/arrival_order.hpp"
#include "tests/sim/checkers/model.hpp"
#include "tests/sim/checkers/raft_checker.hpp"
#include "tests/sim/workload/request.hpp"

namespace weir::sim {

class ClientChecker {
 public:
  ClientChecker(World& world, Verdict& verdict, const Model& model, const RaftChecker& raft)
      : world_(world), verdict_(verdict), model_(model), raft_(raft) {}

  [[nodiscard]] Attempt begin(std::shared_ptr<Request> request);
  void answered(const Attempt& attempt, const wire::Outcome& outcome);
  /// A look-up of an id, after a linear barrier.
  struct Question {
    wire::IdClaim id;
    bool is_told = false;  ///< a client had been told of the id before the look-up began
    raft::Index begun_at;  ///< the last committed index at that time
  };
  [[nodiscard]] Question ask(wire::IdClaim id) const;
  void looked_up(const Question& question, const std::optional<wire::Claimed>& found);
  /// Called when a node has confirmed a linear barrier. `committed_before`: events in the model at its request.
  void linear_read(SimNode& node, std::uint64_t committed_before);
  /// Begins a default read, as the service does. At a paused node, it begins when the pause ends.
  void read_at(SimNode& node);
  /// Call when a write is acknowledged. Some are read back at once, at each node in turn.
  void read_back();

  /// Checks the answers given in this event. What it committed is in the model by now.
  void after();
  /// Called when no attempt is open.
  void finish();

 private:
  struct Answer {
    Attempt attempt;
    wire::Outcome outcome;
  };
  struct LookUp {
    Question question;
    std::optional<wire::Claimed> found;
  };

  void check(const Answer& answer);
  void check(const LookUp& look_up);
  void check_published(const Attempt& attempt, const wire::Published& published);
  /// Whether an entry has answered the batch so during the attempt. No results: that its key is taken.
  [[nodiscard]] bool is_batch_answer(const Attempt& attempt, std::span<const wire::EventResult> results) const;
  void check_order(const Attempt& attempt, const wire::EventResult& first);
  void check_event(const Attempt& attempt, const RequestEvent& event, const wire::EventResult& result);
  void check_claimed(const Attempt& attempt, const wire::Claimed& claimed);
  void check_expectation(const Attempt& attempt, const wire::Refused& refused);
  [[nodiscard]] bool is_same(const KnownId& known, const wire::Claimed& claimed) const;
  /// Whether this refusal can only be one of a claim.
  [[nodiscard]] bool is_refused_claim(const Attempt& attempt, wire::RefusalKind kind) const;
  [[nodiscard]] bool is_refused_choice(const Attempt& attempt, wire::RefusalKind kind) const;
  void check_refused(const Attempt& attempt, const wire::Refused& refused);
  void fail(const Request& request, const std::string& what);

  World& world_;
  Verdict& verdict_;
  const Model& model_;
  const RaftChecker& raft_;
  std::vector<std::shared_ptr<Request>> requests_;
  std::vector<Answer> answers_;
  std::vector<LookUp> look_ups_;
  std::set<std::uint64_t> told_stored_;  ///< positions acknowledged to a client as newly stored
  std::set<std::tuple<std::string, std::string, std::string>> known_ids_;
  std::uint64_t acked_position_ = 0;
  std::size_t acknowledged_count_ = 0;
  ArrivalOrder order_;
};

}  // namespace weir::sim
