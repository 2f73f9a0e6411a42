// The feature that expires keys, unless a client holds them (docs/design/state.md#times-to-live). Once a second, it
// reports the holds of this node's clients to the leader, and ends those whose event no longer has the key's timer.
// Holds are neither replicated nor saved.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "broker/core/feature.hpp"
#include "broker/core/ports/held_key.hpp"

namespace weir::broker {

class KeyExpiry;

class HeldKeys final : public Feature {
 public:
  explicit HeldKeys(const Kernel& kernel);
  ~HeldKeys() override;

  /// Keeps the key of a stored event from expiring, until release(). `lost` runs, once and later, if the key's timer
  /// ends or passes to another event.
  void hold(HeldKey key, HoldLost lost);
  /// The key expires one ttl from now. Does nothing if the hold is lost.
  void release(Position position) { holds_.erase(position); }

  void list_tasks(TaskList& tasks) override;
  void receive(raft::NodeId peer, const wire::PeerMessage& message) override;
  void add_counters(Counters& counters) const override;

 private:
  struct Hold {
    HeldKey key;
    HoldLost lost;
  };

  /// Runs with every tick: a round takes one for each report.
  void report_holds();
  /// Empty if the hold lasts, as far as this node has applied the log.
  [[nodiscard]] std::optional<HoldLoss> loss_of(const HeldKey& key) const;
  void send(wire::HoldReport report);

  const Kernel& node_;
  std::unique_ptr<KeyExpiry> expiry_;
  std::map<Position, Hold> holds_;  ///< bounded by the connections, and by what each may hold
  std::optional<Position> next_;    ///< where the current round continues
  std::uint64_t next_round_us_ = 0;
};

}  // namespace weir::broker
