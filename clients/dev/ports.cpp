#include "clients/dev/ports.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <set>

#include "clients/cli/base/text_format.hpp"

namespace weir::cli {
namespace {

/// Finds ports, and none twice.
class Finder {
 public:
  /// The port `first` + `step`, or any if `first` is 0. `flag` is the one with which a user names another.
  std::expected<std::uint16_t, std::string> find(std::uint16_t first, unsigned step, const char* flag) {
    const unsigned wanted = first == 0 ? 0 : first + step;
    if (wanted > 65'535) { return std::unexpected("port " + std::to_string(wanted) + " does not exist"); }
    const auto unusable = [&](int error) {
      return std::unexpected("port " + std::to_string(wanted) + " of 127.0.0.1 cannot be used (" + system_text(error) +
                             "); name others with " + flag + "; 0 picks free ones");
    };
    if (found_.contains(wanted)) { return unusable(EADDRINUSE); }
    const int descriptor = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);  // never closed: it reserves the port
    if (descriptor < 0) { return std::unexpected(system_text(errno)); }
    // Lets a node listen beside this socket, and ignores connections of an earlier run that are still closing.
    const int yes = 1;
    ::setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<std::uint16_t>(wanted));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    if (::bind(descriptor, generic, size) != 0 || ::getsockname(descriptor, generic, &size) != 0) {
      return unusable(errno);
    }
    found_.insert(ntohs(address.sin_port));
    return ntohs(address.sin_port);
  }

 private:
  std::set<unsigned> found_;
};

}  // namespace

std::expected<std::vector<NodePorts>, std::string> choose_ports(unsigned nodes, std::uint16_t http, std::uint16_t raft,
                                                                std::optional<std::uint16_t> kafka) {
  Finder finder;
  std::vector<NodePorts> chosen;
  for (unsigned n = 0; n < nodes; ++n) {
    NodePorts ports;
    for (const auto& [first, port] : {std::pair(http, &ports.http), std::pair(raft, &ports.raft)}) {
      auto found = finder.find(first, 2 * n, "--port");
      if (!found) { return std::unexpected(std::move(found.error())); }
      *port = *found;
    }
    if (kafka) {
      auto found = finder.find(*kafka, n, "--kafka-port");
      if (!found) { return std::unexpected(std::move(found.error())); }
      ports.kafka = *found;
    }
    chosen.push_back(ports);
  }
  return chosen;
}

}  // namespace weir::cli
