// The responses to recent DELETE requests with a `Weir-Call-Id` (docs/api.md#retries-of-delete). A browser resends
// such a request by itself, and its second response would say that there was nothing to delete.
// One for all net threads. Thread-safe.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <variant>

#include "broker/http/message/response.hpp"
#include "wire/event.hpp"

namespace weir::broker::http {

/// A resent request follows its lost response at once, or after a reconnection.
inline constexpr std::chrono::seconds kCallRememberedFor{60};
/// About 30,000 cancellations. Beyond it, the oldest responses go early.
inline constexpr std::size_t kRecentCallsBytesMax = std::size_t{16} << 20U;

class RecentCalls {
 public:
  using Key = wire::Hash128;
  using TimePoint = std::chrono::steady_clock::time_point;
  /// The caller carries the request out, and must then call end().
  struct First {};
  /// Another copy of it has no response yet.
  struct InFlight {};
  using Known = std::variant<First, InFlight, Response>;

  explicit RecentCalls(std::size_t bytes_max = kRecentCallsBytesMax) : bytes_max_(bytes_max) {}

  /// Stands for the sender, the id and the target, whatever its `timeout`. Requires a request with the header.
  [[nodiscard]] static Key key_of(const Request& request);

  [[nodiscard]] Known begin(Key key, TimePoint now);
  /// A response that asks for a retry is not remembered.
  void end(Key key, const Response& response, TimePoint now);

 private:
  struct Ended {
    Key key;
    TimePoint at;
    std::size_t bytes = 0;
  };

  void forget_old(TimePoint now);

  const std::size_t bytes_max_;
  std::mutex mutex_;
  std::map<Key, std::optional<Response>> calls_;  ///< empty = in flight
  std::deque<Ended> ended_;                       ///< oldest first
  std::size_t bytes_ = 0;
};

}  // namespace weir::broker::http
