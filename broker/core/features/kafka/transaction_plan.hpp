// Chooses the staged batches that a leader writes next (docs/design/kafka.md#committing).
// Runs on the core strand, within one call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/core/history/erase/envelope_sweep.hpp"
#include "broker/core/state/tables/tables.hpp"

namespace weir::broker {

/// One request.
struct StagedWrite {
  enum class Kind : std::uint8_t { whole, piece, move };

  Kind kind = Kind::whole;
  std::vector<Position> batches = {};
  StagedSize size = {};
};

struct StagedWriteLimits {
  std::size_t whole_bytes = 0;  ///< a larger transaction is published in pieces
  bool allows_pieces = true;    ///< and moves
  wire::Stamp last_piece = 0;   ///< the decision whose transaction has had the last one, so that they take turns
  EnvelopeSweep::Moves moves = {};
};

/// Requests that apply accepts in this order: whole transactions of about `whole_bytes` together, a piece, and a move.
[[nodiscard]] std::vector<StagedWrite> plan_staged_writes(const Tables& tables, const StagedWriteLimits& limits);

}  // namespace weir::broker
