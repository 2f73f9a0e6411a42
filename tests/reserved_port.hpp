// Ports for tests that run beside each other. A port that was only free a moment ago may be given to another test, and
// whoever still calls it disturbs that test.
#pragma once

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstdint>
#include <system_error>

namespace weir::test {

[[nodiscard]] inline sockaddr_in loopback_address(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

/// A TCP socket at this port of 127.0.0.1, which may be a reserved one; 0 = any that is free. The caller closes it.
[[nodiscard]] inline int socket_at(std::uint16_t port) {
  const int descriptor = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int yes = 1;
  const sockaddr_in address = loopback_address(port);
  if (::setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) != 0 ||
      ::bind(descriptor, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    throw std::system_error(errno, std::generic_category(), "bind");
  }
  return descriptor;
}

/// The same, and it takes calls.
[[nodiscard]] inline int listener_at(std::uint16_t port) {
  const int descriptor = socket_at(port);
  if (::listen(descriptor, 16) != 0) { throw std::system_error(errno, std::generic_category(), "listen"); }
  return descriptor;
}

/// A port of 127.0.0.1 that the kernel gives to nobody else until this process ends. Calls are refused unless the test
/// listens on it, which takes SO_REUSEADDR.
inline std::uint16_t reserved_port() {
  const int holder = socket_at(0);  // never closed
  sockaddr_in address{};
  socklen_t size = sizeof address;
  if (::getsockname(holder, reinterpret_cast<sockaddr*>(&address), &size) != 0) {
    throw std::system_error(errno, std::generic_category(), "getsockname");
  }
  return ntohs(address.sin_port);
}

}  // namespace weir::test
