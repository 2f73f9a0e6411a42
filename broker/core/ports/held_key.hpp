// A key that does not expire while its client is connected (docs/api/websocket.md#held-keys).
// Values only: no thread rule.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "raft/types.hpp"

namespace weir::broker {

/// Nodes report their holds once a second, so a few reports in a row may be lost or late.
inline constexpr std::uint64_t kHoldTtlMsMin = 5'000;

/// A hold belongs to one stored event.
struct HeldKey {
  std::string topic;
  std::string key;
  Position position;
  std::uint64_t due_ms = 0;  ///< the event's time plus its ttl
};

enum class HoldLoss : std::uint8_t {
  ended = 1,  ///< the key has no ttl any more: it has expired, or was deleted or replaced
  taken = 2,  ///< a later event with a ttl has the key
};
using HoldLost = std::move_only_function<void(HoldLoss)>;

}  // namespace weir::broker
