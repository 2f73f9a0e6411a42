#include "clients/cpp/silence.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

namespace weir::client {
namespace {

/// The beginning of Linux's tcp_info. glibc's ends before these members, and the two headers exclude each other.
struct TcpCounters {
  std::array<std::byte, 120> others = {};
  std::uint64_t bytes_acked = 0;
  std::uint64_t bytes_received = 0;
};

/// More than a ping in a TLS record. The kernel of a paused broker acknowledges those too.
constexpr std::uint64_t kPingBytesMax = 64;
/// With the default timeouts, a handshake may then be silent for 32 s, and an upload for 3 minutes.
constexpr int kPatienceGrowthMax = 32;

}  // namespace

ProgressWatch::Clock::time_point ProgressWatch::look(int socket) {
  const Clock::time_point now = Clock::now();
  const Clock::time_point earliest = std::max(std::exchange(looked_at_, now), now - interval_);
  TcpCounters counters;
  socklen_t size = sizeof counters;
  if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &counters, &size) != 0) { return progress_at_; }
  if (counters.bytes_received != received_bytes_ || counters.bytes_acked > acknowledged_bytes_ + kPingBytesMax) {
    progress_at_ = earliest;
  }
  acknowledged_bytes_ = counters.bytes_acked;
  received_bytes_ = counters.bytes_received;
  return progress_at_;
}

void Patience::note_failure(std::chrono::steady_clock::time_point began) {
  const auto took = std::chrono::floor<std::chrono::milliseconds>(std::chrono::steady_clock::now() - began);
  is_used_up_ = is_used_up_ || took >= span_;
}

void Patience::lengthen() {
  if (std::exchange(is_used_up_, false)) { span_ = std::min(2 * span_, kPatienceGrowthMax * first_); }
}

}  // namespace weir::client
