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

/// A port of 127.0.0.1 that the kernel gives to nobody else until this process ends. Calls are refused unless the test
/// listens on it, which takes SO_REUSEADDR.
inline std::uint16_t reserved_port() {
  const int holder = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);  // never closed
  const int yes = 1;
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  if (::setsockopt(holder, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) != 0 || ::bind(holder, generic, size) != 0 ||
      ::getsockname(holder, generic, &size) != 0) {
    throw std::system_error(errno, std::generic_category(), "no port");
  }
  return ntohs(address.sin_port);
}

}  // namespace weir::test
