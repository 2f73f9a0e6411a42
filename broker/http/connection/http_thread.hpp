// What the HTTP and WebSocket connections of one net thread share beyond the service's NetThread. Runs on that thread,
// except the constructor.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/http/connection/http_metrics.hpp"
#include "broker/http/message/origin.hpp"

namespace weir::broker::http {

class RecentCalls;

using Clock = std::chrono::steady_clock;

struct HttpConfig {
  std::string address;  ///< IP literal
  std::uint16_t port = 7400;
  /// `Origin`s allowed besides the broker's own address (docs/api.md#connections).
  std::vector<std::string> origins = {};
  bool loopback_only = true;    ///< then `Host` must be a loopback name
  bool behind_proxy = false;    ///< a proxy encrypts, and says so in X-Forwarded-Proto
  std::string advertised = {};  ///< this port as the cluster shows it; see runtime/web_address.hpp
  std::string playground = {};  ///< "ADDRESS SECRET" on the nodes of `weir dev --playground`
  /// Its other advertised addresses. Members and clients may reach this port at their hosts.
  std::vector<std::string> other_addresses = {};
};

class HttpThread {
 public:
  HttpThread(HttpConfig config, AccessRules access, std::shared_ptr<HttpMetrics> metrics,
             std::shared_ptr<RecentCalls> calls)
      : config_(std::move(config)),
        access_(std::move(access)),
        metrics_(std::move(metrics)),
        calls_(std::move(calls)) {}

  /// As it was at the start; see access().
  [[nodiscard]] const HttpConfig& config() const { return config_; }
  [[nodiscard]] const AccessRules& access() const { return access_; }
  void set_origins(std::vector<std::string> origins) { access_.origins = std::move(origins); }
  [[nodiscard]] HttpMetrics& metrics() { return *metrics_; }
  [[nodiscard]] RecentCalls& calls() { return *calls_; }

 private:
  const HttpConfig config_;
  AccessRules access_;
  std::shared_ptr<HttpMetrics> metrics_;
  std::shared_ptr<RecentCalls> calls_;
};

}  // namespace weir::broker::http
