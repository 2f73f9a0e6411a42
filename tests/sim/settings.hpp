// The settings of a run, and mistakes that can be built into it to show that the checkers notice them. Values
// only.
#pragma once

#include <cstdint>

#include "tests/sim/features.hpp"
#include "tests/sim/history.hpp"

namespace weir::sim {

/// A mistake built into the harness, as a disk, a network or a deployment could make it. The checkers must catch it.
enum class Mistake : std::uint8_t {
  none = 0,
  flush_lies = 1,          ///< the disk reports "durable" before it writes; a crash loses what it promised
  vote_not_kept = 2,       ///< the disk keeps the term and forgets the vote
  tail_lost = 3,           ///< a crash loses the newest synced entry
  wiped_unnoticed = 4,     ///< a wiped folder comes back under its old incarnation, as a member with an empty log
  forward_repeated = 5,    ///< the network delivers a forwarded write twice
  refusal_flipped = 6,     ///< refused votes arrive as granted
  reply_inflated = 7,      ///< append replies claim one entry more than they have
  frame_unchecked = 8,     ///< a net thread's frames hold other bodies than the request
  digest_miscomputed = 9,  ///< the digests that it adds are not those of the events
};

struct Settings {
  std::uint64_t seed = 1;
  /// Features that the run has, and those that it has not, whatever the seed draws.
  Features with = {};
  Features without = {};
  /// The length of the phase with faults, in virtual time.
  std::uint64_t faults_us = 45 * kSecond;
  /// After the faults, a run continues until it has lasted this long and stored this many events.
  std::uint64_t whole_us = 61 * kSecond;
  std::size_t events = 10'000;
  Verbosity verbosity = Verbosity::quiet;
  Mistake mistake = Mistake::none;
};

}  // namespace weir::sim
