// The ports that `weir dev` chooses before it starts the processes that listen on them.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "clients/dev/ports.hpp"
#include "tests/reserved_port.hpp"

namespace weir::cli {
namespace {

/// True if the kernel may give this port to whoever asks for any.
bool is_unbound(std::uint16_t port) {
  const int descriptor = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const sockaddr_in address = test::loopback_address(port);
  const bool is_bound_now = ::bind(descriptor, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
  ::close(descriptor);
  return is_bound_now;
}

TEST(DevPorts, AChosenPortIsKeptForItsNode) {
  const auto chosen = choose_ports(1, 0, 0, 0);
  ASSERT_TRUE(chosen) << chosen.error();
  for (const std::uint16_t port : {chosen->front().http, chosen->front().raft, chosen->front().kafka}) {
    EXPECT_FALSE(is_unbound(port));
    EXPECT_NO_THROW(::close(test::listener_at(port)));
    EXPECT_FALSE(is_unbound(port)) << "while its node is stopped";
  }
}

TEST(DevPorts, APortThatIsNamedTwiceIsRefused) {
  const std::uint16_t port = test::reserved_port();
  const auto chosen = choose_ports(1, port, 0, port);
  ASSERT_FALSE(chosen);
  EXPECT_THAT(chosen.error(), ::testing::HasSubstr("port " + std::to_string(port) + " of 127.0.0.1 cannot be used"));
  EXPECT_THAT(chosen.error(), ::testing::HasSubstr("--kafka-port"));
}

}  // namespace
}  // namespace weir::cli
