#include "broker/http/connection/http_metrics.hpp"

#include <algorithm>

#include "broker/service/metrics/metrics_text.hpp"

namespace weir::broker::http {

HttpMetrics::HttpMetrics(const std::vector<std::string_view>& routes) {
  for (const std::string_view name : routes) {
    const auto known = std::ranges::find(routes_, name, &Requests::route);
    rows_.push_back(known == routes_.end() ? &routes_.emplace_back() : &*known);
    rows_.back()->route = name;
  }
  routes_.emplace_back().route = "none";
}

void HttpMetrics::answered(std::size_t row, unsigned status) {
  const std::size_t status_class = std::clamp<std::size_t>(status / 100, 1, kClasses) - 1;
  of_row(row).responses[status_class].fetch_add(1, std::memory_order_relaxed);
}

std::string HttpMetrics::text() const {
  MetricsText out;
  out.begin("weir_http_requests_total", "counter", "Answers by route and status class.");
  for (const Requests& requests : routes_) {
    for (std::size_t status_class = 0; status_class < kClasses; ++status_class) {
      const std::uint64_t count = requests.responses[status_class].load(std::memory_order_relaxed);
      // Refused publishes are counted from 0 on: rate() does not see the first value of a counter that appears later.
      if (count == 0 && requests.route != "publish") { continue; }
      out.sample(
          "{route=\"" + std::string(requests.route) + "\",status=\"" + std::to_string(status_class + 1) + "xx\"}",
          count);
    }
  }
  out.begin("weir_http_request_seconds", "histogram",
            "Time from a request's last byte to its answer, by route, without streams. Reads and claims may wait for "
            "events.");
  for (const Requests& requests : routes_) {
    const HistogramCounts times = requests.times.read();
    if (std::ranges::all_of(times.counts, [](std::uint64_t count) { return count == 0; })) { continue; }
    out.sample(label("route", requests.route), times);
  }
  out.counter("weir_events_refused_total", "Events that requests with atomic=false have left out under a 200.",
              events_refused.load(std::memory_order_relaxed));
  out.gauge("weir_http_backups", "Backups that are being written.", backups_open);
  out.gauge("weir_http_streams", "Open ndjson and SSE streams.", streams_open);
  out.gauge("weir_websockets", "Open WebSockets.", websockets_open);
  out.gauge("weir_websocket_subscriptions", "Subscriptions on WebSockets.", subscriptions_open);
  out.begin("weir_websockets_dropped_total", "counter", "WebSockets that the broker has given up, by reason.");
  out.sample(label("reason", "silent"), websockets_silent.load(std::memory_order_relaxed));
  out.sample(label("reason", "stalled"), websockets_stalled.load(std::memory_order_relaxed));
  out.counter("weir_holds_lost_total", "Holds that something other than their WebSocket's own publish has ended.",
              holds_lost.load(std::memory_order_relaxed));
  return out.take();
}

}  // namespace weir::broker::http
