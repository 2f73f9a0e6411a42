// A client that begins to read when events are gone already, and is so slow that more go before it gets to them. It
// reads page by page on any node, by cursors, and begins anew from time to time. One thread.
#pragma once

#include <cstdint>
#include <memory>

#include "broker/core/ports/reading.hpp"
#include "tests/sim/checkers/read_checker.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class Latecomer {
 public:
  Latecomer(World& world, broker::Selector selector, Dice dice);
  /// It stops when the faults do.
  void start();

 private:
  void begin(SimNode& node);
  void resume(SimNode& node);
  void read(SimNode& node, const broker::ReadState& from);

  World& world_;
  broker::Selector selector_;
  Dice dice_;
  std::shared_ptr<ReadChecker::Awareness> awareness_;  ///< null until it has begun
  broker::ReadState state_;
  std::uint64_t attempt_ = 0;  ///< responses to earlier ones are lost
};

}  // namespace weir::sim
