// Members behind real peer ports, in one thread, and strangers that knock at them.
#pragma once

#include <gtest/gtest.h>

#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/peers/peer_links.hpp"
#include "tests/reserved_port.hpp"
#include "wire/config_entry.hpp"

namespace weir::broker::peer_test {

namespace asio = boost::asio;
using asio::ip::tcp;
using std::chrono::milliseconds;

inline constexpr std::chrono::seconds kBound{20};

/// Runs `context` until the condition holds; false when it does not within the bound.
inline bool run_until(asio::io_context& context, const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + kBound;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) { return false; }
    context.restart();
    context.run_one_for(milliseconds(20));
  }
  return true;
}

struct Received {
  raft::NodeId peer;
  std::uint64_t incarnation = 0;
  wire::PeerMessage message;
};

class FakeNode final : public PeerHandler {
 public:
  explicit FakeNode(std::string name) {
    me.node = std::move(name);
    me.cluster_id = "c1";
    me.members = {me.node};
    me.raft_address = "127.0.0.1:7401";
    me.http_address = "127.0.0.1:7400";
    me.incarnation = wire::node_id(me.node).value % 1000 + 1;
  }
  [[nodiscard]] wire::Hello hello() const override { return me; }
  [[nodiscard]] std::expected<void, std::string> judge(const wire::Hello& peer) override {
    ++judged;
    if (peer.cluster_id != me.cluster_id) { return std::unexpected("cluster " + peer.cluster_id + " is another"); }
    return {};
  }
  void refused(raft::NodeId by, const wire::Welcome& answer) override { refusals[by] = answer.refusal; }
  void peer_up(const wire::Hello& peer) override { ups.push_back(peer.node); }
  void peer_down(raft::NodeId peer) override { downs.push_back(peer); }
  void peer_message(raft::NodeId peer, PeerLife life, wire::PeerMessage message) override {
    received.push_back({peer, life.incarnation, std::move(message)});
  }
  void peer_is_sending(raft::NodeId peer, wire::FrameType type) override { sending.emplace_back(peer, type); }
  [[nodiscard]] raft::NodeId id() const { return wire::node_id(me.node); }

  wire::Hello me;
  int judged = 0;
  std::vector<std::string> ups;
  std::map<raft::NodeId, std::string> refusals;
  std::vector<raft::NodeId> downs;
  std::vector<Received> received;
  std::vector<std::pair<raft::NodeId, wire::FrameType>> sending;
};

inline wire::PeerMessage numbered(std::uint64_t number, std::size_t bytes = 16) {
  return wire::Forward{.number = number,
                       .boot_nonce = 1,
                       .command = raft::Command::publish,
                       .timeout_ms = 1000,
                       .request = raft::Bytes::own(std::string(bytes, 'x'))};
}

inline std::uint64_t number_of(const Received& received) {
  return std::get<wire::Forward>(received.message).number;
}

inline std::string bytes_of(const wire::PeerMessage& message) {
  std::string bytes;
  for (const raft::Bytes& part : wire::encode(message).parts) { bytes += part.view(); }
  return bytes;
}

/// An address of this machine at which no member is.
inline asio::ip::address_v4 elsewhere(unsigned number) {
  return asio::ip::make_address_v4(0x7f000100U + number);
}

/// One member: its port, its links and the node behind them.
class Member {
 public:
  Member(asio::io_context& context, const Log& log, const std::string& name, PeerLinksConfig config)
      : node(name), context_(context), links(std::move(config), context.get_executor(), context.get_executor(), log) {
    const auto listening = links.listen();
    EXPECT_TRUE(listening) << listening.error();
    links.start(node);
  }
  ~Member() { stop(); }
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;

  void stop() {
    if (std::exchange(stopped_, true)) { return; }
    bool done = false;
    links.stop([&done] { done = true; });
    EXPECT_TRUE(run_until(context_, [&done] { return done; })) << node.me.node << " does not stop";
  }
  [[nodiscard]] bool can_send_to(const Member& peer) { return links.send(peer.node.id(), numbered(0)) == Sent::queued; }

  FakeNode node;

 private:
  asio::io_context& context_;
  bool stopped_ = false;

 public:
  PeerLinks links;
};

class PeerCluster : public ::testing::Test {
 protected:
  [[nodiscard]] PeerLinksConfig config(std::size_t member) const {
    PeerLinksConfig config;
    config.listen = Endpoint{"127.0.0.1", ports_[member]};
    config.seed = member;
    config.backoff_min = milliseconds(1);
    config.backoff_max = milliseconds(20);
    for (std::size_t other = 0; other < names_.size(); ++other) {
      if (other != member) { config.peers.push_back({names_[other], {"127.0.0.1", ports_[other]}}); }
    }
    return config;
  }
  std::unique_ptr<Member> start(std::size_t member) { return start(member, config(member)); }
  std::unique_ptr<Member> start(std::size_t member, PeerLinksConfig config) {
    return std::make_unique<Member>(context_, log_, names_[member], std::move(config));
  }
  void use(std::vector<std::string> names) {
    names_ = std::move(names);
    for (std::size_t i = 0; i < names_.size(); ++i) { ports_.push_back(weir::test::reserved_port()); }
  }
  [[nodiscard]] bool until(const std::function<bool()>& condition) { return run_until(context_, condition); }
  /// Both directions stand.
  [[nodiscard]] bool connect(Member& a, Member& b) {
    a.node.received.clear();
    b.node.received.clear();
    // One of them may not have noticed yet that the other has restarted, so each goes on until it is heard.
    const bool connected = until([&] {
      const bool sent = a.can_send_to(b) && b.can_send_to(a);
      return sent && !a.node.received.empty() && !b.node.received.empty();
    });
    // What was sent to try has arrived when this has.
    constexpr std::uint64_t kLast = 999'999;
    a.links.send(b.node.id(), numbered(kLast));
    b.links.send(a.node.id(), numbered(kLast));
    const auto settled = [](const Member& member) {
      return !member.node.received.empty() && number_of(member.node.received.back()) == kLast;
    };
    if (!connected || !until([&] { return settled(a) && settled(b); })) { return false; }
    a.node.received.clear();
    b.node.received.clear();
    return true;
  }
  tcp::socket stranger(std::size_t member, asio::ip::address_v4 from = asio::ip::address_v4::loopback()) {
    tcp::socket socket(context_, tcp::endpoint(from, 0));
    socket.connect(tcp::endpoint(asio::ip::address_v4::loopback(), ports_[member]));
    return socket;
  }
  /// The other side hangs up on `socket`.
  [[nodiscard]] bool is_closed(tcp::socket& socket) {
    bool closed = false;
    std::string rest(4096, '\0');
    std::function<void()> read = [&] {
      socket.async_read_some(asio::buffer(rest), [&](const boost::system::error_code& code, std::size_t) {
        closed = closed || code;
        if (!closed) { read(); }
      });
    };
    read();
    const bool held = until([&] { return closed; });
    socket.close();
    EXPECT_TRUE(until([&] { return closed; }));
    return held;
  }

  asio::io_context context_{1};
  Log log_{LogLevel::off, LogFormat::text, "test"};
  std::vector<std::string> names_;
  std::vector<std::uint16_t> ports_;
};

}  // namespace weir::broker::peer_test
