// The leader coordinates all Kafka groups. It holds their timers and the joins in progress, and writes each finished
// rebalance to the log. A new leader continues from there, so an election alone causes no rebalance.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "broker/core/consensus/replica.hpp"
#include "broker/core/features/kafka/rebalance.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/ports/write_job.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class Coordinator : public Task {
 public:
  /// `boot_nonce` makes the ids of members differ from those that other nodes, and earlier runs, gave out.
  Coordinator(const StateView& state, const Replica& replica, const Clock& clock, std::uint64_t boot_nonce,
              OwnWrite write);

  /// A join or a sync is answered when the rebalance has come that far; anything else at once.
  void take(ConsumerCall call, ConsumerDone done);
  /// Ends sessions and rebalances whose time is over.
  void tick() override;
  /// Sends all members to the next coordinator.
  void reset() override;
  void stop(const std::string& why) override;
  /// Empty unless this node coordinates the group now.
  [[nodiscard]] std::optional<KafkaPhase> phase_of(std::string_view group) const;

 private:
  struct Desk {
    Rebalance group;
    std::size_t bytes = 0;
  };
  using Desks = std::map<std::string, Desk, std::less<>>;

  /// This node leads, and has applied all that earlier leaders wrote.
  [[nodiscard]] bool is_current() const;
  [[nodiscard]] ConsumerError check(const ConsumerCall& call) const;
  [[nodiscard]] Desks::iterator open(const std::string& name);
  /// Takes on some more of the groups that have members. Their sessions must end even if nobody calls.
  void open_stored();
  /// Carries out what the group asks for. Callbacks may call this object again.
  void settle(Desks::iterator desk);
  void store(const std::string& name, wire::KafkaGeneration generation, std::uint64_t store_number);
  [[nodiscard]] std::string new_member_id(std::string_view client_id);
  [[nodiscard]] std::uint64_t now_ms() const { return clock_.steady_us() / 1000; }

  const StateView& state_;
  const Replica& replica_;
  const Clock& clock_;
  const std::uint64_t boot_nonce_;
  OwnWrite write_;
  Desks desks_;
  std::size_t bytes_ = 0;  ///< of all desks
  std::uint64_t last_member_ = 0;
  std::optional<std::string> opened_to_ = std::string();  ///< where open_stored() is; empty = it has seen all
};

}  // namespace weir::broker
