// FAULTS 42. A Node whose disk has no room for more events: what it refuses, and how it comes to have room again.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

using raft::Index;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

class NodeSpace : public testing::Test {
 protected:
  NodeSpace() {
    alone.join();
    alone.lead();
    for (const char* id : {"a", "b", "c"}) { store(id); }
    alone.disk.room = storage::DiskSpace::nearly_full;
    alone.disk.sendable = Index{};
  }
  std::string store(const std::string& id, std::size_t bytes = 10) {
    const auto place = alone.publish({.events = {{.topic = "t", .id = id, .body = std::string(bytes, 'x')}}});
    alone.settle();
    return alone.outcomes[place];
  }
  std::string remove(const std::string& topic) {
    std::string outcome;
    alone.node->write(wire::TopicChange{.topic = topic, .action = wire::TopicAction::remove, .settings = {}}, 1'000,
                      [&outcome](const wire::Outcome& came) {
                        outcome = std::holds_alternative<wire::Refused>(came) ? "refused" : "done";
                      });
    alone.settle();
    return outcome;
  }
  void live(int ticks) {
    for (int i = 0; i < ticks; ++i) {
      alone.tick();
      alone.settle();
    }
  }

  NodeFixture alone{{"n1"}};
};

TEST_F(NodeSpace, Fault042EventsAreRefusedAndWhatGivesSpaceBackIsNot) {
  EXPECT_THAT(store("d"), HasSubstr("disk_full"));
  EXPECT_THAT(alone.node->status().disk, HasSubstr("full"));
  EXPECT_EQ(remove("t"), "done");
  alone.disk.room = storage::DiskSpace::enough;
  EXPECT_THAT(alone.node->status().disk, IsEmpty());
  EXPECT_EQ(store("d"), "3@4");
}

TEST_F(NodeSpace, Fault042ARequestThatDoesNotFitIsRefusedBeforeItIsInTheLog) {
  alone.disk.room = storage::DiskSpace::enough;
  alone.disk.room_bytes = 5'000;
  const Index last = alone.node->status().last_index;
  EXPECT_THAT(store("large", 6'000), HasSubstr("disk_full"));
  EXPECT_EQ(alone.node->status().last_index, last);
  EXPECT_EQ(store("small"), "3@4");
}

TEST_F(NodeSpace, Fault042WritesWithoutEventsHaveABoundAndRemovalsHaveNone) {
  const auto is_taken = [this](wire::TopicAction action, const std::string& topic) {
    const auto place = alone.write(wire::TopicChange{.topic = topic, .action = action, .settings = {}});
    alone.settle();
    return !alone.outcomes[place].contains("disk_full");
  };
  const std::uint64_t step = PackLimits{}.idle_log_bytes();
  live(20);
  alone.disk.log_size = step;
  EXPECT_TRUE(is_taken(wire::TopicAction::create, "first"));
  alone.disk.log_size = 2 * step;
  EXPECT_FALSE(is_taken(wire::TopicAction::create, "second"));
  EXPECT_TRUE(is_taken(wire::TopicAction::change, "t")) << "it may lower the retention";
  alone.disk.log_size = 3 * step;
  EXPECT_FALSE(is_taken(wire::TopicAction::change, "t"));
  EXPECT_TRUE(is_taken(wire::TopicAction::remove, "t"));
  EXPECT_FALSE(is_taken(wire::TopicAction::remove, "t")) << "it is gone";
  alone.disk.log_size = step;
  EXPECT_TRUE(is_taken(wire::TopicAction::create, "second"));
}

// No events come, so nothing else would take a checkpoint or begin a file.
TEST_F(NodeSpace, Fault042WhatWasRemovedIsGivenBackByACheckpointAndANewFile) {
  ASSERT_EQ(remove("t"), "done");
  const Index removed = alone.node->status().last_index;
  live(100);
  ASSERT_THAT(alone.disk.saves, SizeIs(1)) << "long before so many bytes were applied";
  EXPECT_GE(alone.disk.saves.front().checkpoint.index, removed);
  alone.disk.finish_save();
  live(100);
  ASSERT_THAT(alone.disk.rolls, SizeIs(1)) << "asked for once";
  EXPECT_THAT(alone.disk.drops, IsEmpty());
  alone.disk.finish_roll();
  ASSERT_THAT(alone.disk.drops, SizeIs(1));
  EXPECT_GT(alone.disk.drops.front().first, Index{4}) << "the entries that held the topic";
  live(500);
  EXPECT_THAT(alone.disk.saves, IsEmpty()) << "nothing more was removed";
  EXPECT_THAT(alone.disk.rolls, IsEmpty());
}

TEST_F(NodeSpace, Fault042ACheckpointThatFoundNoRoomIsTriedAgainThoughNothingElseIsApplied) {
  ASSERT_EQ(remove("t"), "done");
  live(100);
  ASSERT_THAT(alone.disk.saves, SizeIs(1));
  const Index removed = alone.disk.saves.front().checkpoint.index;
  alone.disk.fail_save();
  live(500);
  ASSERT_THAT(alone.disk.saves, SizeIs(1));
  EXPECT_EQ(alone.disk.saves.front().checkpoint.index, removed);
  alone.disk.finish_save();
  live(100);
  EXPECT_THAT(alone.disk.rolls, SizeIs(1));
}

TEST_F(NodeSpace, Fault042WhatIsRemovedWhileTheLogsFrontIsDroppedGoesRightAfterIt) {
  alone.disk.room = storage::DiskSpace::enough;
  alone.publish({.events = {{.topic = "u", .id = "d", .body = "x"}}});
  alone.settle();
  alone.disk.room = storage::DiskSpace::nearly_full;
  const auto give_back = [this](const std::string& topic) {
    ASSERT_EQ(remove(topic), "done");
    live(300);
    ASSERT_THAT(alone.disk.saves, SizeIs(1));
    alone.disk.sendable = Index{};  // the file in use has the last entry
    alone.disk.finish_save();
    live(100);
    ASSERT_THAT(alone.disk.rolls, SizeIs(1));
    alone.disk.finish_roll();
  };
  ASSERT_NO_FATAL_FAILURE(give_back("t"));
  ASSERT_THAT(alone.disk.drops, SizeIs(1));
  const Index first = alone.disk.drops.front().first;
  ASSERT_NO_FATAL_FAILURE(give_back("u"));
  ASSERT_THAT(alone.disk.drops, SizeIs(1)) << "one at a time";
  alone.disk.finish_drop();
  ASSERT_THAT(alone.disk.drops, SizeIs(1));
  EXPECT_GT(alone.disk.drops.front().first, first);
  alone.disk.finish_drop();
  EXPECT_THAT(alone.disk.drops, IsEmpty());
}

// As long as the disk is full, no events come that would make the log longer.
TEST(NodeSpaceOfThree, Fault042ALeaderThatLostItsProposalToRemoveEventsMakesAnother) {
  NodeFixture three;
  three.adapt = [](NodeConfig& config) { config.retention.count = 1; };
  three.restart();
  three.join();
  three.lead();
  for (const char* id : {"a", "b"}) {
    three.publish({.events = {{.topic = "t", .id = id}}});
    three.settle();
  }
  // Another node led for a moment, so all topics are looked at with the next tick.
  const auto depose = [&three](Index last) {
    three.follow(raft::Term{three.node->status().term.value + 1}, last.value,
                 three.disk.log[last.value - 1].term.value);
    three.settle();
    ASSERT_EQ(three.node->status().role, raft::Role::follower);
  };
  ASSERT_NO_FATAL_FAILURE(depose(three.node->status().last_index));
  three.lead();
  const Index committed = three.node->status().last_index;
  three.obedient.clear();
  for (const char* id : {"c", "d", "e", "f", "g"}) {
    three.publish({.events = {{.topic = "t", .id = id}}});
    three.settle();
  }
  three.tick();
  three.settle();
  ASSERT_EQ(three.disk.log.back().command, raft::Command::retain);
  const Index proposed = three.disk.log.back().index;
  ASSERT_NO_FATAL_FAILURE(depose(committed));
  three.tick(150);  // the events' time is over
  three.obedient = {"n2", "n3"};
  three.lead();
  ASSERT_LT(three.node->status().last_index, proposed);
  for (int i = 0; i < 200; ++i) {
    three.tick();
    three.settle();
  }
  EXPECT_EQ(three.node->topic("t")->first_offset, Offset{1});
}

TEST_F(NodeSpace, Fault042WithRoomNothingIsHastened) {
  alone.disk.room = storage::DiskSpace::enough;
  ASSERT_EQ(remove("t"), "done");
  live(500);
  EXPECT_THAT(alone.disk.saves, IsEmpty());
  EXPECT_THAT(alone.disk.rolls, IsEmpty());
}

/// Three members at the newest level.
class MembersSpace : public testing::Test {
 protected:
  MembersSpace() {
    three.join();
    three.lead();
    live(50);
  }
  void hear(std::uint64_t n, bool lacks_room) {
    three.node->peer_message(id_of("n" + std::to_string(n)), {.incarnation = n, .boot_nonce = 77},
                             wire::PackReport{.lacks_room = lacks_room});
  }
  std::string outcome_of(std::size_t place) {
    three.settle();
    return three.outcomes[place];
  }
  std::string store() { return outcome_of(three.publish({.events = {{.topic = "t"}}})); }
  void live(int ticks) {
    for (int i = 0; i < ticks; ++i) {
      three.tick();
      three.settle();
    }
  }

  NodeFixture three;
};

TEST_F(MembersSpace, Fault042TheLeaderRefusesEventsThatNoMajorityHasRoomFor) {
  hear(2, true);
  EXPECT_EQ(store(), "0@1");
  hear(3, true);
  EXPECT_THAT(store(), HasSubstr("disk_full"));
  const auto removal =
      three.write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_THAT(outcome_of(removal), testing::Not(testing::AnyOf("", HasSubstr("disk_full"))));
  hear(2, false);
  EXPECT_EQ(store(), "1@2");
}

TEST_F(MembersSpace, Fault042AFollowerThatIsDownHasNoRoomToOffer) {
  three.obedient = {"n2"};
  live(100);
  hear(2, true);
  EXPECT_THAT(store(), HasSubstr("disk_full"));
  live(400);
  EXPECT_EQ(store(), "0@1") << "a member that no longer says so has room";
}

TEST_F(MembersSpace, Fault042AFullLeaderHandsOverWheneverTheOthersCanGoOnWithoutIt) {
  const auto hand_overs = [this](bool is_n2_full) {
    std::size_t count = 0;
    for (int i = 0; i < 700; ++i) {
      hear(2, is_n2_full);
      three.tick();
      count += static_cast<std::size_t>(std::ranges::count_if(three.network.sent, [](const auto& sent) {
        const auto* message = std::get_if<raft::Message>(&sent.second);
        return message != nullptr && std::holds_alternative<raft::TimeoutNow>(message->body);
      }));
      three.settle();
    }
    return count;
  };
  three.disk.room = storage::DiskSpace::nearly_full;
  EXPECT_GT(hand_overs(true), 0U) << "as it fills; nobody takes over";
  EXPECT_EQ(hand_overs(true), 0U);
  EXPECT_GT(hand_overs(false), 0U);
}

TEST_F(MembersSpace, Fault042AFollowerReportsItsFullDiskAtOnceAndLaterThatItHasRoom) {
  const NodeStatus before = three.node->status();
  ASSERT_GE(before.level.in_force, wire::Level::packs);
  three.follow(before.term.next(), before.last_index.value, before.term.value);
  three.disk.room = storage::DiskSpace::nearly_full;
  three.disk.finish_all();
  const auto full = three.network.take<wire::PackReport>();
  ASSERT_THAT(full, SizeIs(1));
  EXPECT_TRUE(full.front().second.lacks_room);
  three.disk.room = storage::DiskSpace::enough;
  three.tick(20);
  const auto freed = three.network.take<wire::PackReport>();
  ASSERT_THAT(freed, SizeIs(1));
  EXPECT_FALSE(freed.front().second.lacks_room);
}

}  // namespace
}  // namespace weir::broker::test
