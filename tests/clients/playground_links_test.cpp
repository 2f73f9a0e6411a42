// The links between the nodes of `weir dev --playground`: this test is n1, which calls, and the sockets of n2 and n3.
#include "clients/dev/playground/links.hpp"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <future>
#include <mutex>
#include <optional>
#include <set>
#include <thread>
#include <utility>

#include "tests/reserved_port.hpp"

namespace weir::cli {
namespace {

using std::chrono::milliseconds;

constexpr int kPatienceMs = 20'000;

/// One end of a TCP connection, or a port that waits for one. Every wait has a bound.
class LinkEnd {
 public:
  explicit LinkEnd(int descriptor) : descriptor_(descriptor) {}
  ~LinkEnd() {
    if (descriptor_ >= 0) { ::close(descriptor_); }
  }
  LinkEnd(LinkEnd&& other) noexcept : descriptor_(std::exchange(other.descriptor_, -1)) {}
  LinkEnd& operator=(LinkEnd&&) = delete;

  static LinkEnd listening(std::uint16_t port) { return LinkEnd(test::listener_at(port)); }
  static LinkEnd calling(std::uint16_t from, std::uint16_t to) {
    LinkEnd end(test::socket_at(from));
    const sockaddr_in address = test::loopback_address(to);
    EXPECT_EQ(::connect(end.descriptor_, reinterpret_cast<const sockaddr*>(&address), sizeof address), 0) << to;
    return end;
  }

  [[nodiscard]] LinkEnd accepted() const {
    EXPECT_TRUE(is_ready(kPatienceMs)) << "nobody calls";
    return LinkEnd(::accept4(descriptor_, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
  }
  void send(const std::string& text) const {
    EXPECT_EQ(::send(descriptor_, text.data(), text.size(), MSG_NOSIGNAL), static_cast<ssize_t>(text.size()));
  }
  /// As many bytes as `wanted` has, or what came before the end.
  [[nodiscard]] std::string read(const std::string& wanted) const {
    std::string got;
    while (got.size() < wanted.size() && is_ready(kPatienceMs)) {
      std::string more(wanted.size() - got.size(), '\0');
      const ssize_t size = ::recv(descriptor_, more.data(), more.size(), 0);
      if (size <= 0) { break; }
      got += more.substr(0, static_cast<std::size_t>(size));
    }
    return got;
  }
  /// Whether something has arrived, or the other side has hung up.
  [[nodiscard]] bool is_ready(int patience_ms) const {
    pollfd wanted{.fd = descriptor_, .events = POLLIN, .revents = 0};
    return ::poll(&wanted, 1, patience_ms) > 0;
  }

 private:
  int descriptor_;
};

class PlaygroundLinksTest : public ::testing::Test {
 protected:
  PlaygroundLinksTest() {
    for (const char* name : {"n1", "n2", "n3"}) {
      nodes_.push_back({.name = name, .called_at = test::reserved_port(), .listens_at = test::reserved_port()});
      listening_.push_back(LinkEnd::listening(nodes_.back().listens_at));
    }
    links_.emplace(io_, nodes_, [this](std::uint16_t callers_port, std::uint16_t) {
      const std::lock_guard lock(mutex_);
      return std::string(ports_of_n1_.contains(callers_port) ? "n1" : "");
    });
    EXPECT_TRUE(links_->listen());
    thread_ = std::jthread([this] { io_.run(); });
  }
  ~PlaygroundLinksTest() override {
    io_.stop();
    thread_.join();
  }

  void set(const std::string& to, LinkFault fault) {
    std::promise<void> done;
    boost::asio::post(io_, [&] {
      links_->set({.from = "n1", .to = to}, fault);
      done.set_value();
    });
    done.get_future().get();
  }

  /// A connection that n1 opens to node `n`.
  [[nodiscard]] LinkEnd call(std::size_t n) {
    const std::uint16_t port = test::reserved_port();
    const std::lock_guard lock(mutex_);
    ports_of_n1_.insert(port);
    return LinkEnd::calling(port, nodes_[n - 1].called_at);
  }
  [[nodiscard]] LinkEnd answered(std::size_t n) const { return listening_[n - 1].accepted(); }

  std::vector<LinkedNode> nodes_;
  std::vector<LinkEnd> listening_;
  std::mutex mutex_;
  std::set<std::uint16_t> ports_of_n1_;
  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_ = boost::asio::make_work_guard(io_);
  std::optional<PlaygroundLinks> links_;
  std::jthread thread_;
};

TEST_F(PlaygroundLinksTest, PassOnWhatBothSidesSay) {
  const LinkEnd n1 = call(2);
  const LinkEnd n2 = answered(2);
  n1.send("hello");
  EXPECT_EQ(n2.read("hello"), "hello");
  n2.send("welcome");
  EXPECT_EQ(n1.read("welcome"), "welcome");
}

TEST_F(PlaygroundLinksTest, HangUpOnAStrangerAndKeepTheConnectionOfTheMember) {
  const LinkEnd n1 = call(2);
  const LinkEnd n2 = answered(2);
  const LinkEnd stranger = LinkEnd::calling(test::reserved_port(), nodes_[1].called_at);
  EXPECT_TRUE(stranger.is_ready(kPatienceMs));
  EXPECT_FALSE(listening_[1].is_ready(0));
  n1.send("hello");
  EXPECT_EQ(n2.read("hello"), "hello");
}

TEST_F(PlaygroundLinksTest, HoldBackWhatIsSentWhileTheyAreCut) {
  const LinkEnd n1_to_n2 = call(2);
  const LinkEnd n2 = answered(2);
  const LinkEnd n1_to_n3 = call(3);
  const LinkEnd n3 = answered(3);
  set("n2", {.is_cut = true});
  n1_to_n2.send("first");
  n1_to_n3.send("second");
  EXPECT_EQ(n3.read("second"), "second");
  EXPECT_FALSE(n2.is_ready(0));
  set("n2", {});
  EXPECT_EQ(n2.read("first"), "first");
}

TEST_F(PlaygroundLinksTest, AnswerTheLatestCallOnceTheyAreHealed) {
  set("n2", {.is_cut = true});
  const LinkEnd given_up = call(2);
  const LinkEnd n1 = call(2);
  n1.send("hello");
  EXPECT_EQ(given_up.read("x"), "") << "a member has one connection to another";
  EXPECT_FALSE(listening_[1].is_ready(0));
  set("n2", {});
  const LinkEnd n2 = answered(2);
  EXPECT_EQ(n2.read("hello"), "hello");
}

TEST_F(PlaygroundLinksTest, DelayEachMessageAndKeepTheirOrder) {
  const LinkEnd n1 = call(2);
  const LinkEnd n2 = answered(2);
  constexpr milliseconds kDelay{80};
  set("n2", {.delay = kDelay});
  const auto start = std::chrono::steady_clock::now();
  n1.send("slow ");
  EXPECT_EQ(n2.read("slow "), "slow ");
  EXPECT_GE(std::chrono::steady_clock::now() - start, kDelay);
  n1.send("one ");
  set("n2", {});
  n1.send("two");
  EXPECT_EQ(n2.read("one two"), "one two");
}

TEST_F(PlaygroundLinksTest, EndForBothWhenOneHangsUp) {
  const LinkEnd n1 = call(2);
  {
    const LinkEnd n2 = answered(2);
    n2.send("refused");
  }
  EXPECT_EQ(n1.read("refused and more"), "refused");
}

TEST(PlaygroundLinks, NameAPortThatIsTaken) {
  const std::uint16_t port = test::reserved_port();
  const LinkEnd taken = LinkEnd::listening(port);
  boost::asio::io_context io;
  PlaygroundLinks links(io, {{.name = "n1", .called_at = port, .listens_at = test::reserved_port()}}, {});
  const auto listening = links.listen();
  ASSERT_FALSE(listening);
  EXPECT_NE(listening.error().find("port " + std::to_string(port)), std::string::npos) << listening.error();
}

}  // namespace
}  // namespace weir::cli
