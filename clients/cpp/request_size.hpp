// How much a publisher that merges events puts into one request: no more than the link carries in a few seconds, and
// than the token may publish at once. A plain value; one thread at a time.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "clients/cpp/limits.hpp"

namespace weir::client {

class RequestSize {
 public:
  /// Both are at least 1. An event or an atomic batch that is larger goes alone.
  [[nodiscard]] std::size_t events_max() const { return events_max_; }
  [[nodiscard]] std::size_t bytes_max() const;

  /// Takes the token's limits from the response to GET /v1/session.
  void follow_session(std::string_view json);
  void limit_events(std::uint64_t count);
  /// A request of this size was stored, or its response was lost, after this time.
  void note_transfer(std::size_t bytes, std::chrono::steady_clock::duration took);

 private:
  std::size_t events_max_ = kBatchCountMax;
  std::size_t rate_bytes_ = SIZE_MAX;
  std::size_t link_bytes_ = std::size_t{64} << 10U;  // at first, what takes 5 s at 100 kbit/s
};

}  // namespace weir::client
