// The keys that this node's clients hold (docs/design/state.md#times-to-live). Once a second, it reports them to the
// leader, and ends the holds whose event no longer has the key's timer. Nothing of this is replicated or saved.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/delays/key_expiry.hpp"
#include "broker/core/ports/held_key.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class HeldKeys : public Task {
 public:
  struct Uses {
    const StateView& state;
    const Replica& replica;
    const Life& life;
    KeyExpiry& expiry;
    PeerNetwork& network;
    const Clock& clock;
  };
  explicit HeldKeys(Uses uses) : node_(uses) {}

  /// As in Node.
  void hold(HeldKey key, HoldLost lost);
  void release(Position position) { holds_.erase(position); }

  /// Call with every tick: a round takes one for each report.
  void tick() override;

  [[nodiscard]] std::size_t count() const { return holds_.size(); }

 private:
  struct Hold {
    HeldKey key;
    HoldLost lost;
  };

  /// Empty if the hold lasts, as far as this node has applied the log.
  [[nodiscard]] std::optional<HoldLoss> loss_of(const HeldKey& key) const;
  void send(wire::HoldReport report);

  Uses node_;
  std::map<Position, Hold> holds_;  ///< bounded by the connections, and by what each may hold
  std::optional<Position> next_;    ///< where the current round continues
  std::uint64_t next_round_us_ = 0;
};

}  // namespace weir::broker
