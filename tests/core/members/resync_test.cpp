// A member without room to follow gives up its data, and only on evidence
// (docs/design/limits.md#a-member-that-cannot-follow).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/memory_bucket.hpp"
#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

/// n1 of three.
class ResyncTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kOwnBytes = 5'000;

  explicit ResyncTest(std::shared_ptr<storage::ObjectStore> bucket = nullptr) {
    if (bucket != nullptr) {
      three_.disk.objects = std::move(bucket);
      three_.adapt = [](NodeConfig& config) { config.packs.bucket.is_read_only = true; };
      three_.restart();
    }
    three_.join();
    three_.lead();
    three_.disk.log_size = kOwnBytes;
    term_ = three_.node->status().term;
    last_ = three_.node->status().last_index;
  }

  [[nodiscard]] std::vector<wire::Resync> sent_to(const std::string& member) {
    std::vector<wire::Resync> messages;
    for (const auto& [to, message] : three_.network.take<wire::Resync>()) {
      if (to == id_of(member)) { messages.push_back(message); }
    }
    return messages;
  }
  void hear(const std::string& member, const wire::Resync& message) {
    three_.node->peer_message(id_of(member), {}, message);
  }

  NodeFixture three_;
  raft::Term term_;
  raft::Index last_;
};

// --- the member

class StuckMember : public ResyncTest {
 protected:
  StuckMember() {
    pass_s(1);
    three_.disk.finish_all();
  }

  /// n2 leads the next term. No write is finished.
  void pass_s(int seconds) {
    for (int i = 0; i < 20 * seconds; ++i) {
      three_.receive("n2", term_.next(),
                     raft::AppendEntries{.prev_log_index = last_,
                                         .prev_log_term = term_,
                                         .leader_commit = last_,
                                         .entries = {},
                                         .read_context = {}});
      three_.tick(5);
    }
  }
  void begin_write(storage::DiskSpace room) {
    three_.disk.room = room;
    three_.follow(term_.next(), last_.value, term_.value);
  }
  [[nodiscard]] wire::Resync grant() const {
    return {.last_index = last_, .room_bytes = kOwnBytes, .is_granted = true};
  }
};

TEST_F(StuckMember, AsksOnceAWriteHasWaitedForRoomForLongAndStopsWhenTheLeaderAgrees) {
  begin_write(storage::DiskSpace::nearly_full);
  pass_s(30);
  EXPECT_THAT(sent_to("n2"), testing::IsEmpty());
  hear("n2", grant());
  pass_s(10);
  EXPECT_THAT(sent_to("n2"), testing::Contains(wire::Resync{.last_index = last_, .room_bytes = kOwnBytes}));
  hear("n3", grant());
  hear("n2", {.last_index = last_.prev(), .room_bytes = kOwnBytes, .is_granted = true});
  EXPECT_THAT(three_.resyncs, testing::IsEmpty()) << "too early, not the leader, and for another request";

  hear("n2", grant());
  EXPECT_THAT(three_.resyncs, testing::ElementsAre(testing::HasSubstr("no room to follow")));
  EXPECT_EQ(three_.node->status().phase, Phase::failed);
  EXPECT_THAT(three_.damages, testing::IsEmpty());
}

TEST_F(StuckMember, AsksIfASnapshotDoesNotFitThoughItsDiskHasRoomForEvents) {
  const raft::Snapshot snapshot{
      .index = last_ + 50, .term = term_.next(), .number = 7, .size = 20, .config = three_.disk.log.front()};
  three_.receive("n2", term_.next(),
                 raft::InstallSnapshot{.snapshot = snapshot, .offset = 0, .data = raft::Bytes::own("0123456789")});
  ASSERT_THAT(three_.disk.pieces, testing::SizeIs(1));
  three_.disk.pieces.front().second(std::unexpected(storage::Error{storage::Errc::disk_full, "no room"}));
  three_.disk.pieces.clear();
  pass_s(40);
  EXPECT_THAT(sent_to("n2"), testing::Not(testing::IsEmpty()));
}

TEST_F(StuckMember, KeepsItsDataIfItsDiskHangsWithRoom) {
  begin_write(storage::DiskSpace::enough);
  pass_s(40);
  EXPECT_THAT(sent_to("n2"), testing::IsEmpty());
}

TEST_F(StuckMember, KeepsItsDataIfTheWriteEndsBeforeTheGrantArrives) {
  begin_write(storage::DiskSpace::nearly_full);
  pass_s(40);
  three_.disk.finish_all();
  hear("n2", grant());
  EXPECT_THAT(three_.resyncs, testing::IsEmpty());
}

// --- the leader

class LeaderOfStuckMember : public ResyncTest {
 protected:
  using ResyncTest::ResyncTest;

  /// n3 has nothing behind last_.
  void commit_without_n3() {
    three_.obedient.erase("n3");
    three_.publish({.events = {{.id = "a"}}});
    three_.settle();
  }
  [[nodiscard]] bool grants(const std::string& member, std::uint64_t room_bytes = kOwnBytes) {
    hear(member, {.last_index = last_, .room_bytes = room_bytes});
    return sent_to(member) ==
           std::vector{wire::Resync{.last_index = last_, .room_bytes = room_bytes, .is_granted = true}};
  }
};

TEST_F(LeaderOfStuckMember, AgreesOnlyWhenAMajorityHasGoneOnWithoutIt) {
  EXPECT_FALSE(grants("n3")) << "its copy may be one of two";
  commit_without_n3();
  EXPECT_TRUE(grants("n3"));
  EXPECT_FALSE(grants("n2")) << "n3 cannot stand in for it";
  EXPECT_FALSE(grants("n9"));
}

TEST_F(LeaderOfStuckMember, RefusesIfItsOwnDataWouldNotFitEither) {
  commit_without_n3();
  EXPECT_FALSE(grants("n3", kOwnBytes - 1));
}

TEST_F(LeaderOfStuckMember, RefusesWhileTheThirdMemberIsSilent) {
  commit_without_n3();
  three_.obedient = {"n3"};
  for (int i = 0; i < 100; ++i) {
    three_.tick();
    three_.settle();
  }
  ASSERT_EQ(three_.node->status().role, raft::Role::leader);
  EXPECT_FALSE(grants("n3"));
}

class LeaderWithBucket : public LeaderOfStuckMember {
 protected:
  explicit LeaderWithBucket(const std::shared_ptr<sim::MemoryBucket>& bucket = std::make_shared<sim::MemoryBucket>())
      : LeaderOfStuckMember(bucket) {
    bucket->on_request = [this](const sim::BucketRequest& /*request*/) { return fault_; };
  }

  /// Returns when the node has noticed it.
  void set_fault(sim::BucketFault fault) {
    fault_ = fault;
    const auto is_noticed = [&] {
      return three_.node->status().bucket.trouble.empty() == (fault == sim::BucketFault::none);
    };
    for (int i = 0; i < 10'000 && !is_noticed(); ++i) {
      three_.tick();
      three_.settle();
    }
    ASSERT_TRUE(is_noticed());
  }

 private:
  sim::BucketFault fault_ = sim::BucketFault::none;
};

TEST_F(LeaderWithBucket, RefusesWhileEvictedEventsMayBeOnlyOnThatMember) {
  commit_without_n3();
  for (const sim::BucketFault fault : {sim::BucketFault::fails, sim::BucketFault::no_bucket}) {
    set_fault(fault);
    EXPECT_FALSE(grants("n3"));
    set_fault(sim::BucketFault::none);
    EXPECT_TRUE(grants("n3"));
  }
}

}  // namespace
}  // namespace weir::broker::test
