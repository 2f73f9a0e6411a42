// The service, and the port of each protocol for clients, as the settings describe them. Used by the app.
#pragma once

#include <boost/asio/io_context.hpp>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/app/jwt_key_ring.hpp"
#include "broker/config/config.hpp"
#include "broker/http/server.hpp"
#include "broker/service/service.hpp"

namespace weir::broker {

class ClientPorts {
 public:
  /// `service`: its log must be set. `nets` outlive this object.
  ClientPorts(const Config& config, ServiceConfig service, std::unique_ptr<Gateway> gateway,
              const std::vector<boost::asio::io_context*>& nets);

  /// The error names the address and what to do.
  [[nodiscard]] std::expected<void, std::string> open();
  /// Applies the settings that may change while the broker runs, and reads the certificates again. `tokens` has the
  /// keys in force.
  void take_settings(const Config& config, const TokenSettings& tokens);
  [[nodiscard]] Service& service() { return service_; }

 private:
  std::unique_ptr<Gateway> gateway_;
  Service service_;
  JwtKeyRing jwt_keys_;
  http::HttpServer http_;
  std::optional<Endpoint> kafka_;
};

}  // namespace weir::broker
