#include "broker/peers/peer_links.hpp"

#include <gtest/gtest.h>

#include <array>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/write.hpp>
#include <random>
#include <thread>

#include "broker/peers/peer_port.hpp"
#include "tests/broker/peer_cluster.hpp"
#include "values/little_endian.hpp"
#include "wire/entry_checksum.hpp"

namespace weir::broker {
namespace {

using namespace peer_test;

class PeerLinksTest : public PeerCluster {};

TEST_F(PeerLinksTest, MembersMeetAndEachDirectionKeepsItsOrder) {
  use({"n1", "n2"});
  const auto a = start(0);
  const auto b = start(1);
  ASSERT_TRUE(connect(*a, *b));
  for (std::uint64_t i = 1; i <= 2000; ++i) {
    EXPECT_EQ(a->links.send(b->node.id(), numbered(i)), Sent::queued);
    EXPECT_EQ(b->links.send(a->node.id(), numbered(i, i % 7 * 10'000)), Sent::queued);
  }
  ASSERT_TRUE(until([&] { return a->node.received.size() >= 2000 && b->node.received.size() >= 2000; }));
  for (std::uint64_t i = 0; i < 2000; ++i) {
    ASSERT_EQ(number_of(a->node.received[i]), i + 1);
    ASSERT_EQ(number_of(b->node.received[i]), i + 1);
  }
  EXPECT_EQ(b->node.received.front().peer, a->node.id());
  EXPECT_EQ(b->node.received.front().incarnation, a->node.me.incarnation);
}

TEST_F(PeerLinksTest, ThreeMembersMeetWhateverTheOrderOfTheirStart) {
  use({"n1", "n2", "n3"});
  const auto a = start(0);
  const auto b = start(1);
  ASSERT_TRUE(until([&] { return a->can_send_to(*b) && b->can_send_to(*a); }));
  const auto c = start(2);
  const std::vector<Member*> all{a.get(), b.get(), c.get()};
  for (Member* from : all) {
    for (Member* to : all) {
      if (from == to) { continue; }
      EXPECT_TRUE(until([&] { return from->can_send_to(*to); })) << from->node.me.node;
    }
  }
}

TEST_F(PeerLinksTest, AMemberAddedLaterIsDialledToo) {
  use({"n1", "n2"});
  PeerLinksConfig alone = config(0);
  alone.peers.clear();
  const auto first = start(0, alone);
  const auto added = start(1);
  ASSERT_TRUE(until([&] { return !first->node.ups.empty(); })) << "it called";
  EXPECT_FALSE(first->can_send_to(*added));
  for (int twice = 0; twice < 2; ++twice) { first->links.dial("n2", {"127.0.0.1:" + std::to_string(ports_[1])}); }
  EXPECT_TRUE(connect(*first, *added));
  added->stop();
  EXPECT_TRUE(until([&] { return !first->node.downs.empty(); }));
}

TEST_F(PeerLinksTest, AMemberThatMovedIsDialledAtItsNewAddress) {
  use({"n1", "n2"});
  const auto a = start(0);
  auto b = start(1);
  ASSERT_TRUE(connect(*a, *b));
  const std::uint16_t before = std::exchange(ports_[1], weir::test::reserved_port());
  b = start(1);
  ASSERT_TRUE(until([&] { return b->can_send_to(*a); }));
  const auto squatter = tcp::acceptor(context_, tcp::endpoint(asio::ip::address_v4::loopback(), before));
  const std::string address = "127.0.0.1:" + std::to_string(ports_[1]);
  EXPECT_FALSE(a->can_send_to(*b));
  for (int twice = 0; twice < 2; ++twice) { a->links.dial("n2", {address}); }
  a->node.received.clear();
  EXPECT_TRUE(connect(*a, *b));
  const std::size_t downs = a->node.downs.size();
  a->links.dial("n2", {"127.0.0.1:" + std::to_string(before), address});
  a->links.send(b->node.id(), numbered(1));
  b->node.received.clear();
  EXPECT_TRUE(until([&] { return !b->node.received.empty(); }));
  EXPECT_EQ(a->node.downs.size(), downs) << "a connection to one of its addresses stays";
}

TEST_F(PeerLinksTest, AddressesAreTriedInTurnAndAPeerWithoutAnyIsNotDialled) {
  use({"n1", "n2"});
  const auto a = start(0);
  const auto b = start(1);
  const std::string address = "127.0.0.1:" + std::to_string(ports_[1]);
  ASSERT_TRUE(connect(*a, *b));
  a->links.dial("n2", {});
  EXPECT_TRUE(until([&] { return a->links.reached_at(b->node.id()).empty(); }));
  a->links.dial("n2", {"127.0.0.1:" + std::to_string(weir::test::reserved_port()), address});
  EXPECT_TRUE(until([&] { return a->links.reached_at(b->node.id()) == address; }));
}

TEST_F(PeerLinksTest, TheDiallersOfFormerMembersAreFreed) {
  use({"n1", "n2", "n3"});
  const auto reached = start(1);
  FakeNode node("n1");
  const auto port =
      std::make_shared<PeerPort>(config(0), context_.get_executor(), context_.get_executor(), log_, AfterTurn());
  port->handler = &node;
  for (const Peer& peer : port->config.peers) { port->dial(peer.name, {peer.raft}); }
  ASSERT_TRUE(until([&] { return !node.ups.empty() && !port->unreached().empty(); }));
  for (const Peer& peer : port->config.peers) { port->dial(peer.name, {}); }
  EXPECT_TRUE(until([&] { return port.use_count() == 1; })) << "each dialler holds its port";
  EXPECT_TRUE(port->outlets.empty());
  EXPECT_EQ(node.downs, std::vector{reached->node.id()});
}

TEST_F(PeerLinksTest, AMemberThatReturnsWhileItsDiallerEndsIsDialledAgain) {
  use({"n1", "n2"});
  const auto a = start(0);
  const auto b = start(1);
  ASSERT_TRUE(connect(*a, *b));
  const std::size_t downs = a->node.downs.size();
  for (int twice = 0; twice < 2; ++twice) {
    a->links.dial("n2", {});
    a->links.dial("n2", {"127.0.0.1:" + std::to_string(ports_[1])});
  }
  ASSERT_TRUE(until([&] { return a->node.downs.size() > downs; }));
  EXPECT_TRUE(connect(*a, *b));
}

TEST_F(PeerLinksTest, LargeEntriesArriveWhole) {
  use({"n1", "n2"});
  const auto a = start(0);
  const auto b = start(1);
  ASSERT_TRUE(connect(*a, *b));
  std::mt19937_64 dice(42);
  std::string data(std::size_t{12} << 20U, '\0');
  for (char& c : data) { c = static_cast<char>(dice()); }
  raft::Entry entry;
  entry.index = raft::Index{5};
  entry.term = raft::Term{2};
  entry.command = raft::Command::publish;
  entry.data = raft::Bytes::own(std::move(data));
  entry.checksum = wire::entry_checksum(entry.command, entry.data.view());
  raft::AppendEntries append;
  append.prev_log_index = raft::Index{4};
  append.prev_log_term = raft::Term{2};
  append.entries.push_back(entry);
  const raft::Message message{
      .from = a->node.id(), .to = b->node.id(), .term = raft::Term{2}, .wall_clock_ms = 0, .body = append};
  EXPECT_EQ(a->links.send(b->node.id(), message), Sent::queued);
  ASSERT_TRUE(until([&] { return !b->node.received.empty(); }));
  EXPECT_TRUE(std::get<raft::Message>(b->node.received.front().message) == message);
  ASSERT_GE(b->node.sending.size(), 12U) << "each read shows that the sender is alive";
  EXPECT_EQ(b->node.sending.back(), std::pair(a->node.id(), wire::FrameType::raft));
}

TEST_F(PeerLinksTest, AReplyOfRaftOvertakesForwardedWritesEvenIfTheyFillTheQueue) {
  use({"n1", "n2"});
  constexpr std::size_t kWriteBytes = std::size_t{64} << 10U;
  auto limited = config(0);
  limited.queue_bytes_max = 128 * kWriteBytes;
  const auto a = start(0, limited);
  const auto b = start(1);
  ASSERT_TRUE(connect(*a, *b));
  std::uint64_t writes = 0;
  for (const std::size_t bytes : {kWriteBytes, std::size_t{16}}) {
    while (a->links.send(b->node.id(), numbered(writes + 1, bytes)) == Sent::queued) { ++writes; }
  }
  raft::AppendEntriesReply matched;
  matched.answer = raft::AppendAnswer::matched;
  const raft::Message reply{
      .from = a->node.id(), .to = b->node.id(), .term = raft::Term{2}, .wall_clock_ms = 0, .body = matched};
  ASSERT_EQ(a->links.send(b->node.id(), reply), Sent::queued);
  ASSERT_TRUE(until([&] { return b->node.received.size() == writes + 1; }));
  ASSERT_TRUE(std::holds_alternative<raft::Message>(b->node.received.front().message));
  for (std::uint64_t i = 1; i <= writes; ++i) { ASSERT_EQ(number_of(b->node.received[i]), i); }
  EXPECT_EQ(b->node.sending.at(0).second, wire::FrameType::forward);
}

TEST_F(PeerLinksTest, AMemberThatReadsLateGetsEverythingInOrder) {
  use({"n1", "n2"});
  asio::io_context elsewhere{1};
  const auto a = start(0);
  Member b(elsewhere, log_, "n2", config(1));
  const auto until_both = [&](const std::function<bool()>& condition) {
    return until([&] {
      elsewhere.restart();
      elsewhere.poll();
      return condition();
    });
  };
  ASSERT_TRUE(until_both([&] { return a->can_send_to(b); }));
  // More than the kernel takes for a member that does not read. Each frame is small and has a turn of its own.
  constexpr std::uint64_t kLast = 2'000;
  for (std::uint64_t i = 1; i <= kLast; ++i) {
    ASSERT_EQ(a->links.send(b.node.id(), numbered(i, 10'000)), Sent::queued);
    context_.restart();
    context_.poll();
  }
  ASSERT_TRUE(until_both([&] { return !b.node.received.empty() && number_of(b.node.received.back()) == kLast; }));
  std::erase_if(b.node.received, [](const Received& each) { return number_of(each) == 0; });
  ASSERT_EQ(b.node.received.size(), kLast);
  for (std::uint64_t i = 0; i < kLast; ++i) { ASSERT_EQ(number_of(b.node.received[i]), i + 1); }
}

TEST_F(PeerLinksTest, NothingIsSentWithoutAConnection) {
  use({"n1", "n2"});
  const auto a = start(0);
  EXPECT_EQ(a->links.send(wire::node_id("n2"), numbered(1)), Sent::dropped);
  EXPECT_EQ(a->links.send(wire::node_id("n3"), numbered(1)), Sent::dropped) << "no such member";
}

TEST_F(PeerLinksTest, AMemberOfAnotherClusterIsRefused) {  // FAULTS 23
  use({"n1", "n2"});
  const auto a = start(0);
  const auto b = start(1);
  b->node.me.cluster_id = "c2";
  ASSERT_TRUE(until([&] { return a->node.judged >= 3 && b->node.judged >= 3; }));
  EXPECT_TRUE(a->node.ups.empty());
  EXPECT_TRUE(b->node.ups.empty());
  EXPECT_FALSE(a->can_send_to(*b));
  b->node.me.cluster_id = "c1";
  EXPECT_TRUE(a->node.refusals.contains(b->node.id()) || b->node.refusals.contains(a->node.id()));
  EXPECT_TRUE(until([&] { return a->can_send_to(*b) && b->can_send_to(*a); })) << "what is refused is tried again";
}

TEST_F(PeerLinksTest, AnAddressThatAnotherMemberAnswersIsNotUsed) {
  use({"n1", "n2"});
  auto wrong = config(0);
  wrong.peers = {{"n3", {"127.0.0.1", ports_[1]}}};
  const auto a = start(0, wrong);
  const auto b = start(1);
  ASSERT_TRUE(until([&] { return b->node.judged >= 3; }));
  EXPECT_EQ(a->links.send(wire::node_id("n3"), numbered(1)), Sent::dropped);
  EXPECT_EQ(a->links.send(wire::node_id("n2"), numbered(1)), Sent::dropped);
}

TEST_F(PeerLinksTest, ARestartedMemberIsFoundAgain) {
  use({"n1", "n2"});
  const auto a = start(0);
  auto b = start(1);
  ASSERT_TRUE(connect(*a, *b));
  b->stop();
  ASSERT_TRUE(until([&] { return a->node.downs == std::vector{wire::node_id("n2")}; }));
  EXPECT_EQ(a->links.send(wire::node_id("n2"), numbered(1)), Sent::dropped);
  b = start(1);
  ASSERT_TRUE(connect(*a, *b));
}

TEST_F(PeerLinksTest, AMemberThatIsDisconnectedShakesHandsAgainInBothDirections) {  // FAULTS 25
  use({"n1", "n2"});
  const auto a = start(0);
  const auto b = start(1);
  ASSERT_TRUE(connect(*a, *b));
  a->links.disconnect(b->node.id());
  ASSERT_TRUE(until([&] { return !a->node.downs.empty() && !b->node.downs.empty(); }));
  EXPECT_TRUE(connect(*a, *b));
}

TEST_F(PeerLinksTest, AMemberThatOnlyCalledIsGoneWithItsCall) {
  use({"n1", "n2"});
  auto unreachable = config(0);
  unreachable.peers[0].raft.port = weir::test::reserved_port();
  const auto a = start(0, unreachable);
  auto b = start(1);
  ASSERT_TRUE(until([&] { return a->node.ups == std::vector<std::string>{"n2"}; }));
  b->stop();
  EXPECT_TRUE(until([&] { return a->node.downs == std::vector{wire::node_id("n2")}; }));
}

TEST_F(PeerLinksTest, RandomBytesCloseTheirConnectionOnly) {  // FAULTS 86, 89
  use({"n1", "n2"});
  const auto a = start(0);
  const auto b = start(1);
  ASSERT_TRUE(connect(*a, *b));
  std::mt19937_64 dice(7);
  for (const std::size_t size : {64U, 1000U, 100'000U}) {
    std::string bytes(size, '\0');
    for (char& c : bytes) { c = static_cast<char>(dice()); }
    tcp::socket socket = stranger(1);
    boost::system::error_code may_be_cut;
    asio::write(socket, asio::buffer(bytes), may_be_cut);
    EXPECT_TRUE(is_closed(socket)) << size;
  }
  EXPECT_TRUE(a->can_send_to(*b));
  EXPECT_TRUE(a->node.downs.empty());
  EXPECT_TRUE(b->node.downs.empty());
}

TEST_F(PeerLinksTest, AnnouncedLengthsBeyondTheLimitCloseAtOnce) {  // FAULTS 86
  use({"n1"});
  const auto usual = config(0);
  const auto a = start(0, usual);
  for (const std::uint32_t length :
       {static_cast<std::uint32_t>(wire::kHandshakeBytesMax + 1), 0x7FFFFFFFU, 0xFFFFFFFFU, 0U}) {
    std::string header = bytes_of(a->node.me).substr(0, wire::kFrameHeaderBytes);
    little_endian::store(header.data(), length);
    tcp::socket socket = stranger(0);
    asio::write(socket, asio::buffer(header));
    EXPECT_TRUE(is_closed(socket)) << length;
  }
  EXPECT_EQ(usual.limit_log->count(Limit::peer_frame), 3U);
}

TEST_F(PeerLinksTest, NothingButAHelloIsHeardFirst) {  // FAULTS 89
  use({"n1", "n2"});
  const auto a = start(0);
  for (const wire::PeerMessage& message : {numbered(1), wire::PeerMessage(wire::Welcome{a->node.me, {}})}) {
    tcp::socket socket = stranger(0);
    asio::write(socket, asio::buffer(bytes_of(message)));
    EXPECT_TRUE(is_closed(socket));
  }
  EXPECT_TRUE(a->node.received.empty());
  EXPECT_EQ(a->node.judged, 0);
}

TEST_F(PeerLinksTest, ASilentStrangerIsClosedByTheDeadline) {
  use({"n1"});
  auto hasty = config(0);
  hasty.handshake_timeout = milliseconds(50);
  const auto a = start(0, hasty);
  tcp::socket silent = stranger(0);
  EXPECT_TRUE(is_closed(silent));
  tcp::socket slow = stranger(0);
  asio::write(slow, asio::buffer(bytes_of(a->node.me).substr(0, 30)));
  EXPECT_TRUE(is_closed(slow));
  EXPECT_TRUE(until([&] { return hasty.limit_log->count(Limit::peer_handshake_timeout) == 2; }));
}

TEST_F(PeerLinksTest, StrangersBeyondTheLimitAreClosedAtOnce) {
  use({"n1", "n2"});
  auto few = config(0);
  few.handshakes_max = 3;
  few.handshake_timeout = std::chrono::minutes(5);
  const auto a = start(0, few);
  const auto b = start(1);
  ASSERT_TRUE(connect(*a, *b));
  std::vector<tcp::socket> waiting;
  for (int i = 0; i < 4; ++i) { waiting.push_back(stranger(0)); }
  EXPECT_TRUE(is_closed(waiting.front())) << "it has waited longest";
  EXPECT_TRUE(until([&] { return few.limit_log->count(Limit::peer_handshakes) == 1; }));
  EXPECT_TRUE(b->can_send_to(*a)) << "a connection that stands is not touched";
}

TEST_F(PeerLinksTest, SilentStrangersKeepNoMemberOut) {
  use({"n1", "n2"});
  auto few = config(0);
  few.handshakes_max = 3;
  few.handshake_timeout = std::chrono::minutes(5);
  const auto a = start(0, few);
  std::vector<tcp::socket> waiting;
  for (int i = 0; i < 3; ++i) { waiting.push_back(stranger(0)); }
  const auto b = start(1);
  EXPECT_TRUE(connect(*a, *b));
}

TEST_F(PeerLinksTest, AMemberWhoseHandshakeTakesLongIsNotPushedOutByStrangers) {
  use({"n1", "n2"});
  auto few = config(0);
  few.handshakes_max = 3;
  few.handshake_timeout = std::chrono::minutes(5);
  const auto a = start(0, few);
  tcp::socket member = stranger(0);  // from the address of n2
  std::vector<tcp::socket> strangers;
  for (unsigned i = 0; i < 6; ++i) { strangers.push_back(stranger(0, elsewhere(i))); }
  for (unsigned i = 0; i < 4; ++i) { EXPECT_TRUE(is_closed(strangers[i])) << i; }
  asio::write(member, asio::buffer(bytes_of(FakeNode("n2").me)));
  EXPECT_TRUE(until([&] { return a->node.ups == std::vector<std::string>{"n2"}; }));
}

/// A member that is only a socket: the test says what it says.
class RawPeer {
 public:
  RawPeer(asio::io_context& context, std::uint16_t port)
      : acceptor_(context, tcp::endpoint(asio::ip::address_v4::loopback(), port)), socket_(context) {
    accept();
  }
  [[nodiscard]] bool is_open() const { return open_; }
  void close() {
    acceptor_.close();
    socket_.close();
  }

 private:
  void accept() {
    acceptor_.async_accept(socket_, [this](const boost::system::error_code& code) {
      if (!code) { read_hello(); }
    });
  }
  void read_hello() {
    socket_.async_read_some(asio::buffer(hello_), [this](const boost::system::error_code& code, std::size_t) {
      if (code) { return; }
      FakeNode me("n2");
      asio::write(socket_, asio::buffer(bytes_of(wire::Welcome{me.me, {}})));
      open_ = true;
    });
  }

  tcp::acceptor acceptor_;
  tcp::socket socket_;
  std::array<char, 4096> hello_{};
  bool open_ = false;
};

TEST_F(PeerLinksTest, APeerThatDoesNotReadFillsABoundedQueue) {
  use({"n1", "n2"});
  constexpr std::size_t kQueueMax = std::size_t{1} << 20U;
  constexpr std::size_t kMessage = 64U << 10U;
  // What the kernel takes on a loopback connection at most: a few MiB each side.
  constexpr std::size_t kKernelMax = std::size_t{64} << 20U;
  auto small = config(0);
  small.queue_bytes_max = kQueueMax;
  RawPeer deaf(context_, ports_[1]);
  const auto a = start(0, small);
  ASSERT_TRUE(until([&] { return a->node.ups == std::vector<std::string>{"n2"}; }));
  std::size_t queued = 0;
  bool dropped = false;
  int quiet = 0;
  ASSERT_TRUE(until([&] {
    if (a->links.send(wire::node_id("n2"), numbered(1, kMessage)) == Sent::queued) {
      queued += kMessage;
      quiet = 0;
    } else {
      ++quiet;
    }
    dropped = quiet > 20;
    return dropped || queued > kQueueMax + kKernelMax;
  }));
  EXPECT_TRUE(dropped) << "took " << queued << " bytes";
  deaf.close();
  EXPECT_TRUE(until([&] { return a->node.downs.size() == 1; }));
}

TEST_F(PeerLinksTest, AMemberThatSpeaksForAnotherIsCutOff) {  // FAULTS 88
  use({"n1", "n2"});
  const auto a = start(0);
  FakeNode liar("n2");
  tcp::socket socket = stranger(0);
  const raft::Message stolen{.from = wire::node_id("n3"),
                             .to = a->node.id(),
                             .term = raft::Term{9},
                             .wall_clock_ms = 0,
                             .body = raft::TimeoutNow{}};
  asio::write(socket, asio::buffer(bytes_of(liar.me)));
  ASSERT_TRUE(until([&] { return a->node.ups == std::vector<std::string>{"n2"}; }));
  asio::write(socket, asio::buffer(bytes_of(numbered(4)) + bytes_of(stolen) + bytes_of(numbered(5))));
  EXPECT_TRUE(is_closed(socket));
  for (const Received& received : a->node.received) { EXPECT_EQ(number_of(received), 4U); }
}

TEST_F(PeerLinksTest, AMemberThatCallsAgainReplacesItsConnection) {
  use({"n1", "n2"});
  const auto a = start(0);
  FakeNode peer("n2");
  tcp::socket first = stranger(0);
  asio::write(first, asio::buffer(bytes_of(peer.me)));
  ASSERT_TRUE(until([&] { return a->node.ups.size() == 1; }));
  tcp::socket second = stranger(0);
  asio::write(second, asio::buffer(bytes_of(peer.me)));
  EXPECT_TRUE(is_closed(first));
  asio::write(second, asio::buffer(bytes_of(numbered(1))));
  EXPECT_TRUE(until([&] { return a->node.received.size() == 1; }));
  EXPECT_TRUE(a->node.downs.empty());
}

TEST_F(PeerLinksTest, AnotherFolderUnderAMembersNameDoesNotPushItOut) {  // FAULTS 24
  use({"n1", "n2"});
  const auto usual = config(0);
  const auto a = start(0, usual);
  const auto b = start(1);
  ASSERT_TRUE(connect(*a, *b));
  a->node.ups.clear();
  FakeNode other("n2");
  std::vector<tcp::socket> strangers;
  for (std::uint64_t i = 0; i < 3; ++i) {
    other.me.incarnation = 5000 + i;
    strangers.push_back(stranger(0));
    asio::write(strangers.back(), asio::buffer(bytes_of(other.me) + bytes_of(numbered(7))));
    ASSERT_TRUE(until([&] { return a->node.received.size() == i + 1; }));
    EXPECT_EQ(a->node.received.back().incarnation, 5000 + i);
  }
  other.me.incarnation = 6000;
  tcp::socket one_more = stranger(0);
  asio::write(one_more, asio::buffer(bytes_of(other.me)));
  EXPECT_TRUE(is_closed(one_more)) << "even they are bounded";
  EXPECT_EQ(usual.limit_log->count(Limit::peer_copies), 1U);
  EXPECT_TRUE(a->node.ups.empty()) << "who answers at the member's address is the member";
  a->node.received.clear();
  EXPECT_TRUE(b->can_send_to(*a));
  ASSERT_TRUE(until([&] { return a->node.received.size() == 1; }));
  EXPECT_EQ(a->node.received.front().incarnation, b->node.me.incarnation);
  EXPECT_TRUE(a->node.downs.empty());
  EXPECT_TRUE(b->node.downs.empty());
}

TEST_F(PeerLinksTest, APortInUseIsNamed) {
  use({"n1"});
  const auto a = start(0);
  PeerLinks other(config(0), context_.get_executor(), context_.get_executor(), log_);
  const auto listening = other.listen();
  ASSERT_FALSE(listening);
  EXPECT_NE(listening.error().find(":" + std::to_string(ports_[0])), std::string::npos) << listening.error();
  EXPECT_NE(listening.error().find("--raft"), std::string::npos) << listening.error();
}

TEST_F(PeerLinksTest, FramesAndHandlersMayLiveOnDifferentThreads) {
  use({"n1", "n2"});
  asio::io_context io{1};
  const auto work = asio::make_work_guard(io);
  std::jthread thread([&io] { io.run(); });
  FakeNode nodes[2] = {FakeNode("n1"), FakeNode("n2")};
  PeerLinks links[2] = {{config(0), io.get_executor(), context_.get_executor(), log_},
                        {config(1), io.get_executor(), context_.get_executor(), log_}};
  for (std::size_t i = 0; i < 2; ++i) {
    ASSERT_TRUE(links[i].listen());
    links[i].start(nodes[i]);
  }
  std::uint64_t sent = 0;
  ASSERT_TRUE(until([&] {
    while (sent < 500 && links[0].send(nodes[1].id(), numbered(sent + 1, 5000)) == Sent::queued) { ++sent; }
    return nodes[1].received.size() == 500;
  }));
  for (std::uint64_t i = 0; i < 500; ++i) { ASSERT_EQ(number_of(nodes[1].received[i]), i + 1); }
  int stopped = 0;
  for (PeerLinks& end : links) {
    end.stop([&stopped] { ++stopped; });
  }
  EXPECT_TRUE(until([&] { return stopped == 2; }));
  io.stop();
}

}  // namespace
}  // namespace weir::broker
