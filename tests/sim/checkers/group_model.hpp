// Checks one consumer group event by event: who holds each, until when, how often it was handed out alone, and that
// none is held twice, handed out before an earlier one of its lane, passed over or finished twice. The responses to
// workers are compared with it. One thread.
//
// Whether a claim is granted depends on where ranges begin and end, which is no promise to anybody. So a copy of the
// broker's own table decides that, and each lease that it grants is checked here without it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/state/tables/groups/groups.hpp"
#include "tests/sim/checkers/model_event.hpp"
#include "tests/sim/checkers/verdict.hpp"
#include "tests/sim/history.hpp"
#include "wire/outcome.hpp"

namespace weir::sim {

/// The group of all workers, the topic for events that none of them could process, and the one for their results.
inline constexpr const char* kWorkersGroup = "workers";
inline constexpr const char* kDeadTopic = "dead";
inline constexpr const char* kResultsTopic = "results/workers";

class GroupModel {
 public:
  /// The committed log, up to the change that is applied.
  struct Log {
    std::span<const ModelEvent> events;
    std::uint64_t time_ms = 0;
    raft::Index index;
  };
  /// The group needs no gap for what the entries up to `at` removed.
  struct Beginning {
    raft::Index at;
    bool is_dated = false;  ///< then it gets none
  };

  GroupModel(Verdict& verdict, Coverage& coverage) : verdict_(verdict), coverage_(coverage) {}

  void apply(const wire::GroupChange& change, Log log);
  /// Applies the commit of a batch. Returns whether it finished anything: only then may the batch store events.
  bool commit_in_batch(const wire::GroupPosition& asked, Log log);
  /// This feature level is in force.
  void raise(wire::Level level);
  /// The lease was given to a leader, for an event that was handed out as often as the group allows.
  [[nodiscard]] bool is_for_dead(std::uint64_t lease) const;
  /// The positions of the events that a lease got, ascending. Requires a lease that the log has granted.
  [[nodiscard]] const std::vector<std::uint64_t>& events_of(std::uint64_t lease) const {
    return leases_.at(lease).events;
  }
  /// Empty if the log has not granted this lease, or a seek has ended it.
  [[nodiscard]] std::optional<Beginning> beginning_for(std::uint64_t lease) const {
    return lease > revoked_to_ && leases_.contains(lease) ? std::optional(beginning_) : std::nullopt;
  }
  /// The position of an event that workers have yet to finish.
  [[nodiscard]] std::optional<std::uint64_t> unfinished(Log log);

  /// Records a worker's request and its answer. Checked in after(), when what this event committed is known.
  void told(const wire::GroupChange& asked, const wire::Outcome& outcome);
  /// The same for a batch with a result and this commit.
  void told_of_result(const wire::GroupChange& asked, const wire::Outcome& outcome);
  void after();

 private:
  struct Place {
    std::uint64_t lease = 0;       ///< the lease that had it last; 0 = none
    std::uint32_t deliveries = 0;  ///< how often it was handed out alone
  };
  /// Unfinished events by position. Those that retention has removed leave it when they are met.
  using Lane = std::map<std::uint64_t, Place>;
  struct Lease {
    std::vector<wire::GroupPart> parts = {};
    std::vector<std::uint64_t> events = {};
    std::uint64_t to = 0;
    std::uint64_t finished_to = 0;
    std::uint64_t expires_ms = 0;
    std::uint64_t claim_id = 0;
    std::uint32_t deliveries = 0;
    bool is_for_dead = false;
    bool is_given_back = false;
    bool is_released = false;         ///< given back uncounted from a first delivery: its events are like new ones
    bool is_told = false;             ///< a worker has received it
    std::uint64_t not_before_ms = 0;  ///< if it was given back: when its events may be handed out again
    std::uint64_t forgotten_at = 0;   ///< its commit can be repeated until so many leases are committed whole
  };
  struct Told {
    wire::GroupChange asked;
    wire::Outcome outcome;
    bool has_result = false;
  };

  [[nodiscard]] broker::Groups::Now now(Log log) const;
  [[nodiscard]] std::uint32_t lane_of(const ModelEvent& event) const;
  /// Puts the events that are new in the log into their lanes.
  void follow(Log log);
  void put(const wire::GroupChange& asked, Log log);
  void claim(const wire::GroupChange& asked, Log log);
  void hand_out(std::uint64_t number, const wire::GroupPart& part, Log log);
  /// Counts the delivery. Returns why the lease may not have this event; empty if it may.
  [[nodiscard]] std::string deliver(Place& place, const Lease& lease, std::uint64_t time_ms) const;
  bool commit(std::uint64_t number, std::uint64_t to, Log log);
  void renew(const wire::GroupChange& asked, Log log);
  void give_back(const wire::GroupChange& asked, Log log);
  void retry(const wire::GroupChange& asked, Log log);
  [[nodiscard]] bool is_held(std::uint64_t number, std::uint64_t time_ms) const;
  /// No retained event up to the group's cursor is unfinished.
  void check_cursor(Log log);

  // --- responses (group_model_responses.cpp)
  void check(const Told& told);
  void check_claimed(const Told& told, const wire::GroupChanged& claimed);
  void check_committed(const Told& told);
  void check_lost(const Told& told);

  Verdict& verdict_;
  Coverage& coverage_;
  broker::Groups table_;
  wire::Level level_ = wire::Level::first;
  wire::GroupOrder order_;
  std::uint32_t max_deliveries_ = 0;  ///< 0 = no limit
  std::vector<Lane> lanes_;           ///< empty until the group exists
  Beginning beginning_;
  std::uint64_t followed_to_ = 0;
  std::map<std::uint64_t, Lease> leases_;
  std::map<std::uint64_t, std::uint64_t> claims_;  ///< the latest lease of each claim id
  std::uint64_t revoked_to_ = 0;                   ///< a seek has ended the leases up to this one
  std::uint64_t cursor_max_ = 0;
  std::uint64_t done_count_ = 0;
  std::set<std::pair<std::uint64_t, std::uint64_t>> results_;  ///< acknowledged ones, by lease and position
  std::vector<Told> told_;
};

}  // namespace weir::sim
