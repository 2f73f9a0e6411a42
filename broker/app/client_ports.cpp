#include "broker/app/client_ports.hpp"

#include <algorithm>
#include <utility>

#include "broker/config/protection.hpp"
#include "broker/kafka/server.hpp"
#include "broker/process/process.hpp"
#include "values/source.hpp"

namespace weir::broker {
namespace {

/// File descriptors reserved for files, members, and connections that are just being accepted (FAULTS 55, 82).
constexpr std::size_t kDescriptorsReserved = 256;
/// More of them with a bucket: each of its 30 threads has a connection, which takes four.
constexpr std::size_t kDescriptorsOfBucket = 128;
/// Asio has an epoll, an eventfd and a timerfd for each net thread.
constexpr std::size_t kDescriptorsOfNetThread = 3;

/// Adds what the service must know of its surroundings, and logs it.
ServiceConfig fitted(ServiceConfig service, const Config& config) {
  if (std::string notice = insecure_notice(config); !notice.empty()) {
    service.log->warn(notice, {{"http", config.http.text()}, {"raft", config.raft.text()}});
    service.warnings.push_back(std::move(notice));
  }
  service.subscription_bytes_max = config.memory_max / 4;
  const std::size_t descriptors = raise_descriptor_limit();
  const std::size_t reserved = kDescriptorsReserved + (config.bucket.url.empty() ? 0 : kDescriptorsOfBucket);
  const std::size_t left = descriptors - std::min(descriptors / 2, kDescriptorsOfNetThread * config.net_threads);
  const std::size_t for_http = left > 2 * reserved ? left - reserved : left / 2;
  if (for_http < service.limits.connections_max) {
    service.log->warn("fewer HTTP connections than configured: the limit of open files is low (ulimit -n)",
                      {{"open_files", descriptors}, {"connections", for_http}});
    service.limits.connections_max = for_http;
  }
  return service;
}

http::HttpConfig http_config_of(const Config& config) {
  return {.address = config.http.host,
          .port = config.http.port,
          .origins = config.origins,
          // Proxies pass on the name that clients use. What a foreign name in Host can do, a token prevents.
          .loopback_only = is_loopback(config.http) && !(config.waivers.behind_proxy && config.admin),
          .behind_proxy = config.waivers.behind_proxy,
          .advertised = config.node.http_address,
          .playground = values::process_environment("WEIR_PLAYGROUND").value_or(""),
          .other_addresses = {config.node.raft_address, config.node.clients.kafka}};
}

}  // namespace

ClientPorts::ClientPorts(const Config& config, ServiceConfig service, std::unique_ptr<Gateway> gateway,
                         const std::vector<boost::asio::io_context*>& nets)
    : gateway_(std::move(gateway)),
      service_(fitted(std::move(service), config), *gateway_, nets),
      jwt_keys_(config.tokens, service_, *service_.threads().front()->log()),
      http_(http_config_of(config), service_),
      kafka_(config.kafka) {}

std::expected<void, std::string> ClientPorts::open() {
  jwt_keys_.wait_for_first_fetch();
  if (auto opened = http_.start(); !opened || !kafka_) { return opened; }
  if (auto opened = kafka::open_port(service_, *kafka_); !opened) { return std::unexpected(std::move(opened.error())); }
  return {};
}

void ClientPorts::take_settings(const Config& config, const TokenSettings& tokens) {
  if (config.admin) { service_.set_admin(*config.admin); }
  jwt_keys_.take(tokens);
  service_.set_limits(config.limits);
  http_.set_origins(config.origins);
  service_.read_certificates_again();
}

}  // namespace weir::broker
