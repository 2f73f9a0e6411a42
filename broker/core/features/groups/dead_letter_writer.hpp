// On the leader, takes events that no worker could process to the dead-letter topic of their group
// (docs/design/groups.md#dead-letters). It works like a worker: it claims an event, and then stores the letter and the
// commit in one batch. So a leader that dies on the way leaves a lease that expires, and the next one begins again.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/ports/write_job.hpp"
#include "broker/core/reading/log_reader.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

class DeadLetterWriter : public Task {
 public:
  DeadLetterWriter(const StateView& state, const Replica& replica, LogReader& reader, const LogTime& log_time,
                   const Clock& clock, const Life& life, OwnWrite write)
      : state_(state),
        replica_(replica),
        reader_(reader),
        log_time_(log_time),
        clock_(clock),
        life_(life),
        write_(std::move(write)) {}

  /// Begins a round of dead events, which share their fsyncs, if this node leads and the last round has ended.
  void tick() override;
  /// The events are dead again once their leases have expired.
  void reset() override { in_flight_ = 0; }

 private:
  /// An event on its way.
  struct Dead {
    std::string group;
    wire::GroupOrder order;
    std::uint32_t lane = 0;
    Position from;
    Position to;  ///< the event's position
    std::uint32_t deliveries = 0;
    std::string reason;
    std::string topic;         ///< for dead letters
    std::uint64_t lease = 0;   ///< set once it is claimed
    Offset last_removal = {};  ///< before the event was read
  };
  /// A group whose dead letter could not be written.
  struct PutOff {
    std::uint64_t until_us = 0;
    Position after;  ///< the event: the next attempt begins behind it
    std::string why;
  };

  [[nodiscard]] std::vector<Dead> next_round();
  [[nodiscard]] std::vector<Dead> dead_of(const std::string& name, std::size_t count_max, std::uint64_t now_ms) const;
  void claim(Dead dead);
  void read(Dead dead);
  /// `events` begins with the dead event, unless retention has removed it.
  void store(Dead dead, const std::vector<ReadEvent>& events);
  [[nodiscard]] bool is_wanted(const Dead& dead, std::string_view topic, Offset offset) const;
  [[nodiscard]] std::expected<WriteRequest, wire::Refused> letter_of(const Dead& dead, const wire::EventView& event,
                                                                     Offset offset) const;
  /// Retention has removed the event, or the group no longer reads its topic: there is nothing to store.
  void pass_over(const Dead& dead);
  void stored(const Dead& dead, const wire::Outcome& outcome);
  /// Calls `done` with the outcome, unless it was cancelled by then.
  void write(WriteRequest request, std::move_only_function<void(wire::Outcome)> done);

  const StateView& state_;
  const Replica& replica_;
  LogReader& reader_;
  const LogTime& log_time_;
  const Clock& clock_;
  const Life& life_;
  OwnWrite write_;
  std::size_t in_flight_ = 0;  ///< events of the current round
  std::uint64_t next_look_us_ = 0;
  std::string last_;  ///< the group that was looked at last
  std::map<std::string, PutOff, std::less<>> put_off_;
};

}  // namespace weir::broker
