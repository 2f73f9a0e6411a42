// A client that replaces delayed events that have ids, and sends batches with keys and delays. It retries both at
// random later times. The model predicts what becomes of the former. A key may last longer than the manual promises, so
// each batch expects an offset that it passes itself: a retry that is taken for new is refused, and stores nothing.
// This client checks that none is while its key must hold. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"
#include "wire/outcome.hpp"

namespace weir::sim {

class Retrier {
 public:
  Retrier(World& world, Dice dice);

  /// Begins at Level::lasting_ids, and goes on while there are faults.
  void start();

 private:
  struct Sent {
    std::string name;  ///< the body of its delayed event, and its id or key
    raft::Bytes bytes;
    bool is_batch = false;
    bool is_acked = false;
  };

  void act(SimNode& node);
  /// The two topics get their settings once, before the first event.
  void set_up(SimNode& node);
  [[nodiscard]] std::shared_ptr<Sent> draw_replacing();
  [[nodiscard]] std::shared_ptr<Sent> draw_batch();
  [[nodiscard]] const std::shared_ptr<Sent>& earlier();
  void submit(SimNode& node, const std::shared_ptr<Sent>& sent);
  void check_retry(const Sent& batch, const wire::Outcome& outcome);
  [[nodiscard]] bool must_hold_key(const Sent& batch) const;

  World& world_;
  Dice dice_;
  wire::Setting window_;
  wire::Setting count_;
  std::uint64_t last_number_ = 0;
  std::vector<std::shared_ptr<Sent>> sent_;  ///< oldest first
};

}  // namespace weir::sim
