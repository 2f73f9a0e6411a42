#include "broker/process/notify.hpp"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <optional>
#include <string>

namespace weir::broker {
namespace {

using std::chrono::seconds;

/// A service manager's socket. It has a name but no file, so that nothing is left behind.
class ServiceManager {
 public:
  ServiceManager() : socket_(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::ranges::copy(name_.substr(1), address.sun_path + 1);
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name_.size());
    EXPECT_EQ(::bind(socket_, reinterpret_cast<const sockaddr*>(&address), size), 0);
  }
  ~ServiceManager() { ::close(socket_); }
  ServiceManager(const ServiceManager&) = delete;
  ServiceManager& operator=(const ServiceManager&) = delete;

  [[nodiscard]] const std::string& name() const { return name_; }

  /// The next message that has arrived; empty: none has.
  [[nodiscard]] std::string heard() const {
    std::array<char, 256> message{};
    const auto size = ::recv(socket_, message.data(), message.size(), MSG_DONTWAIT);
    return {message.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0))};
  }

 private:
  std::string name_ = "@weir-notify-test-" + std::to_string(::getpid());
  int socket_;
};

[[nodiscard]] values::Environment variables(std::map<std::string, std::string> all) {
  return [all = std::move(all)](const std::string& name) {
    const auto found = all.find(name);
    return found == all.end() ? std::nullopt : std::optional(found->second);
  };
}

TEST(Notify, ManagerHearsHowTheBrokerIs) {
  const ServiceManager manager;
  const Notify notify(variables({{"NOTIFY_SOCKET", manager.name()}}));
  notify.status("waits for n2");
  notify.ready();
  notify.stopping();
  EXPECT_EQ(manager.heard(), "STATUS=waits for n2");
  EXPECT_EQ(manager.heard(), "READY=1");
  EXPECT_EQ(manager.heard(), "STOPPING=1");
  EXPECT_EQ(manager.heard(), "");
}

TEST(Notify, SignsOfLifeComeThreeTimesInEachInterval) {
  const ServiceManager manager;
  Notify notify(variables({{"NOTIFY_SOCKET", manager.name()}, {"WATCHDOG_USEC", "30000000"}}));
  const auto start = Notify::Clock::now();
  notify.tick(start);
  EXPECT_EQ(manager.heard(), "WATCHDOG=1");
  notify.tick(start + seconds(9));
  EXPECT_EQ(manager.heard(), "");
  notify.tick(start + seconds(10));
  EXPECT_EQ(manager.heard(), "WATCHDOG=1");
}

TEST(Notify, NoSignsOfLifeUnlessThisProcessIsWatched) {
  const ServiceManager manager;
  Notify unwatched(variables({{"NOTIFY_SOCKET", manager.name()}}));
  unwatched.tick();
  Notify other(variables({{"NOTIFY_SOCKET", manager.name()}, {"WATCHDOG_USEC", "30000000"}, {"WATCHDOG_PID", "1"}}));
  other.tick();
  EXPECT_EQ(manager.heard(), "");
}

/// The descriptor that the next socket gets.
[[nodiscard]] int next_descriptor() {
  const int probe = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  ::close(probe);
  return probe;
}

TEST(Notify, NothingIsSentWithoutAManager) {
  const ServiceManager bystander;
  const int unused = next_descriptor();
  const std::string bare = bystander.name().substr(1);
  const std::string too_long = bystander.name() + std::string(sizeof(sockaddr_un::sun_path), 'x');
  for (const std::string& name : {std::string(), std::string("@"), bare, "?" + bare, too_long}) {
    Notify notify(variables({{"NOTIFY_SOCKET", name}, {"WATCHDOG_USEC", "1"}}));
    notify.ready();
    notify.tick();
    EXPECT_EQ(next_descriptor(), unused) << "a socket is open for " << name;
    EXPECT_EQ(bystander.heard(), "") << name;
  }
  const Notify managed(variables({{"NOTIFY_SOCKET", bystander.name()}}));
  EXPECT_NE(next_descriptor(), unused) << "a socket would have been noticed";
}

TEST(Notify, ManagerThatWasAwayHearsOnlyWhatComesLater) {
  const std::string name = ServiceManager().name();
  const Notify notify(variables({{"NOTIFY_SOCKET", name}}));
  notify.status("nobody listens");
  const ServiceManager manager;
  notify.ready();
  EXPECT_EQ(manager.heard(), "READY=1");
  EXPECT_EQ(manager.heard(), "");
}

}  // namespace
}  // namespace weir::broker
