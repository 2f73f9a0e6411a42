// Decides when a leader may write the next piece of a large transaction (docs/design/kafka.md#committing). No
// client sends those, so nothing else would slow them down. Runs on the core strand. The time is passed in.
#pragma once

#include <cstdint>

#include "broker/core/state/tables/transactions/transaction_tables.hpp"

namespace weir::broker {

class PiecePace {
 public:
  [[nodiscard]] bool allows(std::uint64_t now_us) const { return now_us >= next_us_; }
  /// The read of a piece begins. `last` is the newest event; `limit_per_s` is that of backpressure in bytes, or 0.
  void begin(const StagedSize& piece, Position last, std::uint64_t limit_per_s, std::uint64_t now_us);
  /// Its write has an outcome.
  void end(std::uint64_t now_us);

 private:
  Position own_to_;  ///< events behind it are those of other publishers
  std::uint64_t others_until_us_ = 0;
  std::uint64_t begun_us_ = 0;
  std::uint64_t next_us_ = 0;
};

}  // namespace weir::broker
