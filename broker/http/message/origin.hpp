// Decides who may use the port, by the Host and Origin headers (docs/api.md; FAULTS 115). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "broker/http/message/request.hpp"

namespace weir::broker::http {

/// A loopback name with an optional port: localhost, *.localhost, 127.x.x.x, [::1].
[[nodiscard]] bool is_loopback_host(std::string_view host);

enum class EncryptedBy : std::uint8_t { nobody = 1, broker = 2, proxy = 3 };

struct AccessRules {
  /// Origins allowed besides the address that the request was sent to, from values::parse_origin().
  std::vector<std::string> origins;
  bool loopback_only = true;
  std::string advertised = {};  ///< the origin at which clients reach this node; empty = unknown
  EncryptedBy encrypted_by = EncryptedBy::nobody;
  std::vector<std::string> own_names = {};  ///< the hosts of this node's advertised addresses
};

/// The error is the detail of a 403 response. Browsers send Origin with requests that pages of other sites make;
/// clients that send none pass.
[[nodiscard]] std::expected<void, std::string> check_access(const Request& request, const AccessRules& rules);

/// For a broker without tokens: refuses a name in Host that a web page could have pointed at it (DNS rebinding). The
/// error is the detail of a 403 response.
[[nodiscard]] std::expected<void, std::string> check_open_host(const Request& request, const AccessRules& rules);

/// Whether the client speaks HTTPS, to this node or to the proxy in front of it.
[[nodiscard]] bool came_encrypted(const Request& request, const AccessRules& rules);

/// False if a browser sent the request for a page of another origin, even an allowed one, or may have.
[[nodiscard]] bool is_of_own_origin(const Request& request, const AccessRules& rules);

/// Browsers attach a host's cookies to requests from all its ports and from its sibling hosts, whatever SameSite says.
/// Removes them unless is_of_own_origin(), so that nothing takes them for credentials.
void drop_foreign_cookies(Request& request, const AccessRules& rules);

}  // namespace weir::broker::http
