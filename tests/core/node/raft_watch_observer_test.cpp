// What a node shows to those who watch its consensus: always what is rare, and the rest only if they look closely.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "broker/core/ports/observer.hpp"
#include "raft/describe.hpp"
#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

using testing::Contains;
using testing::IsEmpty;
using testing::Not;
using testing::StartsWith;

/// Writes down the calls.
class CallLog final : public Observer {
 public:
  void look_closely() { looks_closely_ = true; }

  void tick() override { ++ticks; }
  void happened(const raft::Event& event) override { calls.push_back(raft::describe(event)); }
  void quorum_lost(raft::Term term) override { calls.push_back("quorum lost " + std::to_string(term.value)); }
  void disk_is(raft::DiskHealth /*health*/) override { calls.emplace_back("disk"); }
  void peer_is(const std::string& name, PeerLink link) override {
    calls.push_back(name + (link == PeerLink::up ? " up" : " down"));
  }
  void written(raft::Index /*last*/, std::uint64_t /*took_us*/) override { calls.emplace_back("written"); }
  void committed(raft::Index /*index*/) override { calls.emplace_back("committed"); }
  void applied(raft::Index /*index*/, Position /*position*/) override { calls.emplace_back("applied"); }
  TraceId take_over(raft::NodeId /*from*/, const WriteRequest& /*request*/) override { return 7; }
  void forwarded(TraceId trace) override { calls.push_back("forwarded " + std::to_string(trace)); }
  void appended(TraceId trace, raft::Index /*index*/) override { calls.push_back("appended " + std::to_string(trace)); }
  void answered(TraceId trace, const wire::Outcome& outcome) override {
    calls.push_back("answered " + std::to_string(trace) + " " + text_of(outcome));
  }
  ReadDone follow(ReadDone done) override { return done; }

  int ticks = 0;
  std::vector<std::string> calls;

 private:
  void sent(const raft::Message& message) override { calls.push_back("sent " + raft::describe(message)); }
  void received(const raft::Message& /*message*/) override { calls.emplace_back("received"); }
};

class RaftWatchObserver : public testing::Test {
 protected:
  RaftWatchObserver() { three.node->observe(seen); }
  std::shared_ptr<CallLog> seen = std::make_shared<CallLog>();
  NodeFixture three;
};

TEST_F(RaftWatchObserver, SeesElectionsAndPeersButNoReplicationUnlessItLooksClosely) {
  three.join();
  EXPECT_THAT(seen->calls, Contains("n2 up"));
  three.lead();
  EXPECT_GT(seen->ticks, 0);
  EXPECT_THAT(seen->calls, Contains(StartsWith("became leader")));
  EXPECT_THAT(seen->calls, Contains("received")) << "votes";
  for (const char* frequent : {"written", "committed", "applied"}) {
    EXPECT_THAT(seen->calls, Not(Contains(frequent)));
  }
  seen->calls.clear();
  three.publish({.events = {{.id = "a"}}});
  three.settle();
  EXPECT_THAT(seen->calls, IsEmpty());
  seen->look_closely();
  three.publish({.events = {{.id = "b"}}});
  three.settle();
  for (const char* frequent : {"written", "committed", "applied", "received"}) {
    EXPECT_THAT(seen->calls, Contains(frequent));
  }
}

TEST_F(RaftWatchObserver, IsToldWhenALeaderHearsNoMajority) {
  three.join();
  three.lead();
  const std::string lost = "quorum lost " + std::to_string(three.node->status().term.value);
  EXPECT_THAT(seen->calls, Not(Contains(lost)));
  three.obedient.clear();
  three.tick(100);
  EXPECT_THAT(seen->calls, Contains(lost));
}

TEST_F(RaftWatchObserver, FollowsAWriteToItsAnswer) {
  three.join();
  three.lead();
  seen->look_closely();
  std::string outcome;
  three.node->write(
      *to_write_request(bytes_of({.events = {{.id = "a"}}})), 1'000,
      [&outcome](const wire::Outcome& answer) { outcome = text_of(answer); }, 5);
  three.settle();
  EXPECT_EQ(outcome, "0@1");
  EXPECT_THAT(seen->calls, Contains("appended 5"));
  EXPECT_THAT(seen->calls, Contains("answered 5 0@1"));
}

TEST_F(RaftWatchObserver, AsksTheLeaderToFollowAWriteThatIsFollowedHere) {
  three.join();
  three.follow(raft::Term{2}, 1, 1);
  three.settle();
  seen->look_closely();
  three.network.sent.clear();
  three.node->write(*to_write_request(bytes_of({.events = {{.id = "a"}}})), 1'000, [](const wire::Outcome&) {}, 5);
  three.node->write(*to_write_request(bytes_of({.events = {{.id = "b"}}})), 1'000, [](const wire::Outcome&) {});
  const auto forwards = three.network.take<wire::Forward>();
  ASSERT_EQ(forwards.size(), 2U);
  EXPECT_NE(forwards[0].second.number & kFollowedNumber, 0U);
  EXPECT_EQ(forwards[1].second.number & kFollowedNumber, 0U);
  EXPECT_THAT(seen->calls, Contains("forwarded 5"));
}

TEST_F(RaftWatchObserver, FollowsWhatAnotherNodeHandsOverAndFollows) {
  three.join();
  three.lead();
  seen->look_closely();
  for (const std::uint64_t number : {std::uint64_t{1}, 2 | kFollowedNumber}) {
    const wire::Forward forward{.number = number,
                                .boot_nonce = 77,
                                .command = raft::Command::publish,
                                .timeout_ms = 1'000,
                                .request = bytes_of({.events = {{.id = std::to_string(number)}}})};
    three.node->peer_message(id_of("n2"), {.incarnation = 2, .boot_nonce = 77}, forward);
  }
  three.settle();
  EXPECT_THAT(seen->calls, Contains("appended 7").Times(1));
  EXPECT_THAT(seen->calls, Contains("answered 7 1@2"));
}

}  // namespace
}  // namespace weir::broker::test
