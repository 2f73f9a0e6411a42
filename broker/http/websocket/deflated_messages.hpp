// Caches compressed messages. Without context takeover, equal messages are equal when compressed, so an event is
// compressed once for all subscriptions that get it in the same form. One per net thread. Counts in the memory budget.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "broker/http/websocket/deflater.hpp"
#include "broker/service/quota/memory_budget.hpp"

namespace weir::broker::http {

class DeflatedMessages {
 public:
  /// `budget` outlives this object.
  explicit DeflatedMessages(MemoryBudget& budget) : held_(budget.memory()) {}

  /// The payload as Deflater::append() writes it. Valid until the next call.
  [[nodiscard]] std::string_view of(std::string_view message);
  /// Frees everything.
  void forget();

 private:
  Deflater deflater_;
  std::map<std::string, std::string, std::less<>> payloads_;  ///< by message
  PoolShare held_;
};

}  // namespace weir::broker::http
