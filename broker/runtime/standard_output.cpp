#include "broker/runtime/standard_output.hpp"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <climits>

namespace weir::broker {

bool write_while(int descriptor, std::string_view text, const std::function<bool()>& goes_on) {
  constexpr int kLookMs = 50;
  for (int wait_ms = 0; !text.empty();) {
    pollfd room{.fd = descriptor, .events = POLLOUT, .revents = 0};
    // A pipe with any room takes PIPE_BUF bytes without blocking.
    const bool has_room = ::poll(&room, 1, wait_ms) > 0;
    const ssize_t written =
        has_room ? ::write(descriptor, text.data(), std::min<std::size_t>(text.size(), PIPE_BUF)) : 0;
    if (written > 0) {
      text.remove_prefix(static_cast<std::size_t>(written));
    } else if ((written < 0 && errno != EINTR && errno != EAGAIN) || !goes_on()) {
      return false;
    }
    wait_ms = written > 0 ? 0 : kLookMs;
  }
  return true;
}

void write_briefly(int descriptor, std::string_view text) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::milliseconds(200);
  static_cast<void>(write_while(descriptor, text, [until] { return std::chrono::steady_clock::now() < until; }));
}

}  // namespace weir::broker
