#include "clients/dev/origins.hpp"

namespace weir::cli {

std::string url_of(const DevNode& node) {
  return node.http.contains("://") ? node.http : "http://" + node.http;
}

std::vector<std::string> console_origins(const std::vector<DevNode>& nodes) {
  std::vector<std::string> origins;
  for (const DevNode& node : nodes) {
    const std::string url = url_of(node);
    const std::string scheme = url.substr(0, url.find("://") + 3);
    origins.push_back(url);
    origins.push_back(scheme + "localhost" + url.substr(url.rfind(':')));
  }
  return origins;
}

}  // namespace weir::cli
