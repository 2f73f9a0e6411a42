// What all client protocols share: net threads, the memory budget, tokens, certificates, listening and draining. A
// protocol opens a port with listen(), and serves each connection through its ClientSession (docs/design.md#layers).
// Constructed, opened and stopped by the app. Outlived by the gateway and the net threads' contexts.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/service/listener.hpp"
#include "broker/service/thread/net_thread.hpp"

namespace weir::broker {

class CertificateWatch;

class Service {
 public:
  /// `nets`: one io_context per net thread, at least one.
  Service(ServiceConfig config, Gateway& gateway, const std::vector<boost::asio::io_context*>& nets);
  ~Service();
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  [[nodiscard]] const std::vector<std::shared_ptr<NetThread>>& threads() const { return threads_; }
  [[nodiscard]] ServiceMetrics& metrics() { return state_->metrics; }
  /// Binds and listens until stop(). Returns the port's number, also if 0 was asked for. The error names the address
  /// and what to do.
  [[nodiscard]] std::expected<std::uint16_t, std::string> listen(Port port);

  /// The tokens in force, from NodeEvents::tokens. Any thread.
  void set_tokens(const std::shared_ptr<const TokenTable>& table);
  /// From NodeEvents::revoked. Any thread.
  void set_revoked(const RevokedSubjects& revoked);
  /// See Credentials::set_jwt(). Any thread, one at a time.
  void set_jwt(const JwtRules& rules, const KeyRequest& request_key);
  /// See Credentials::set_admin(). Any thread.
  void set_admin(const AdminToken& admin);
  /// The settings of topics for senders, from NodeEvents::senders. Any thread.
  void set_senders(const std::shared_ptr<const SenderTable>& table);
  /// From NodeEvents::kafka_configs. Any thread.
  void set_kafka_configs(const std::shared_ptr<const KafkaConfigTable>& table);
  /// The node has applied what was committed when it started, so its tokens are all there are. Until then, writes wait
  /// for a barrier of their own. Any thread.
  void knows_all_tokens();
  /// Reads the certificate's files again, as when they have changed, and logs what came of it. Connections that are
  /// open go on. Any thread.
  void read_certificates_again();
  /// From now on, these limits apply to new requests, except `bodies_bytes_max`, `connections_max`,
  /// `outbound_bytes_max` and what the kernel was told of connections. Any thread.
  void set_limits(const HttpLimits& limits);
  /// Fits the clients' memory budget into a process that uses `in_use` of its `allowed` bytes. Returns what the rest of
  /// the process leaves for clients. Any thread.
  std::uint64_t fit_memory(std::uint64_t in_use, std::uint64_t allowed);
  /// From Node::backpressure(). Any thread.
  void set_backpressure(const Backpressure& backpressure) {
    state_->throttle.set(backpressure, SteadyClock::now());
    state_->gateway.set_backpressure(backpressure);
  }
  /// From Node::staleness(). Live subscribers of a stale node go to the members that are `ready`. One thread.
  void set_staleness(Staleness staleness, const Destinations& ready);
  [[nodiscard]] Staleness staleness() const { return staleness_; }
  /// For a node that is taken out of service: sends subscribers away, and continues to serve requests.
  void send_away(const Destinations& to);
  /// Stops accepting and drains all connections. `done` runs when they have ended, at the latest after timeout_ms, when
  /// the rest are cut off.
  void stop(const Destinations& to, std::uint32_t timeout_ms, std::move_only_function<void()> done);

 private:
  std::shared_ptr<ServiceState> state_;
  std::vector<std::shared_ptr<NetThread>> threads_;
  std::shared_ptr<CertificateWatch> certificate_watch_;  ///< null: there is no certificate
  std::vector<std::shared_ptr<Listener>> listeners_;
  Staleness staleness_ = Staleness::none;
};

}  // namespace weir::broker
