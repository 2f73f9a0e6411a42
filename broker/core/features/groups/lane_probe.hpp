// Finds the lanes of an ordered group that wait out a nack's delay for events that were removed. It asks reads, which
// know of a removal before and after its erasure. The caller makes them, one in a turn.
// Runs on the core strand. Deterministic.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/query/state_view.hpp"

namespace weir::broker {

class LaneProbe {
 public:
  /// Looks at the first range of each lane. One that has shown an event is not read again until the next removal.
  void begin(const StateView& state, const Group& group, std::uint64_t now_ms);
  /// Empty: all lanes are known.
  [[nodiscard]] std::optional<ReadState> next_read() const;
  void take(const ReadBatch& batch);
  /// Changes that end the delays of the lanes without events. A claim then finds their ranges empty.
  [[nodiscard]] std::vector<wire::GroupChange> retries(const std::string& group) const;

 private:
  struct Suspect {
    wire::GroupPart range;
    Position read_to;
  };

  wire::GroupOrder order_;
  std::vector<Suspect> suspects_;
  std::vector<wire::GroupPart> empty_;
  std::map<std::uint32_t, Position> live_;  ///< by lane: the event that was seen in it
  std::uint64_t removals_ = 0;              ///< RemovedEvents::digest, for which that holds
};

}  // namespace weir::broker
