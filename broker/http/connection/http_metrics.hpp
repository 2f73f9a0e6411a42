// The metrics that only the HTTP port has. All net threads update them.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "broker/runtime/histogram.hpp"

namespace weir::broker::http {

class HttpMetrics {
 public:
  using Count = std::atomic<std::uint64_t>;
  /// For a request that matched no route.
  static constexpr std::size_t kNoRoute = SIZE_MAX;

  /// `routes`: a literal for each row of the route table. Rows with the same name are counted together.
  explicit HttpMetrics(const std::vector<std::string_view>& routes);

  void answered(std::size_t row, unsigned status);
  /// From a request's last byte to its response.
  void took(std::size_t row, std::chrono::steady_clock::duration time) { of_row(row).times.add(time); }

  Count streams_open = 0;
  Count websockets_open = 0;
  Count websockets_silent = 0;
  Count websockets_stalled = 0;
  Count holds_lost = 0;
  Count backups_open = 0;
  Count subscriptions_open = 0;
  Count events_refused = 0;  ///< with atomic=false

  /// Labels have few values, whatever clients do (FAULTS 119): routes and status classes.
  [[nodiscard]] std::string text() const;

 private:
  static constexpr std::size_t kClasses = 5;  ///< 1xx to 5xx
  struct Requests {
    std::string_view route;
    std::array<Count, kClasses> responses{};
    CoarseHistogram times;
  };

  [[nodiscard]] Requests& of_row(std::size_t row) { return row == kNoRoute ? routes_.back() : *rows_[row]; }

  std::deque<Requests> routes_;  ///< the last one is for kNoRoute
  std::vector<Requests*> rows_;
};

}  // namespace weir::broker::http
