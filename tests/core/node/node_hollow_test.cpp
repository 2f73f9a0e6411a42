// A Node whose log has hollow entries, as an earlier release left them (FAULTS 44, 56): what followers are still sent,
// and what becomes of a hole where there should be none.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/features/backups/backups.hpp"
#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

using raft::Index;
using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

/// A leader with one topic that keeps everything and one that keeps its last event; a checkpoint follows each entry.
class NodeHollow : public testing::Test {
 protected:
  NodeHollow() {
    three.adapt = [](NodeConfig& config) {
      config.checkpoints.applied_bytes = 1;
      config.entry_cache_bytes = 1;
    };
    three.restart();
    three.join();
    three.obedient = {"n2"};
    three.lead();
    wire::TopicChange change{.topic = "short", .action = wire::TopicAction::create, .settings = {}};
    change.settings.count = {.kind = wire::Setting::Kind::value, .value = 1};
    three.node->write(change, 1'000, [](const wire::Outcome&) {});
    go_on();
    store("long", "stays");
    for (int i = 0; i < 20; ++i) { store("short", "s" + std::to_string(i)); }
  }
  void go_on() {
    three.settle();
    while (!three.disk.saves.empty()) { three.disk.finish_save(); }
  }
  std::string store(const std::string& topic, const std::string& id) {
    const auto place = three.publish({.events = {{.topic = topic, .id = id, .body = std::string(1'000, 'x')}}});
    go_on();
    return three.outcomes[place];
  }
  /// Waits for retention, and leaves no more of entries 1 to 16 than it has kept.
  void rewrite() {
    for (int i = 0; i < 250 && three.node->topic("short")->first_offset == Offset{}; ++i) {
      three.tick();
      go_on();
    }
    for (int i = 0; index_of("s" + std::to_string(i)) < Index{17}; ++i) {
      make_hollow(index_of("s" + std::to_string(i)));
    }
    three.disk.hollow = Index{16};
    three.restart();
    three.join();
    three.lead();
  }
  /// n3 is there and needs the entries from 2 on.
  void ask_for_the_beginning() {
    for (int i = 0; i < 20 && three.disk.snapshot_reads.empty(); ++i) {
      three.tick();
      three.receive("n3", three.node->status().term,
                    raft::AppendEntriesReply{.answer = raft::AppendAnswer::conflict,
                                             .match_index = {},
                                             .conflict_term = {},
                                             .conflict_index = Index{2},
                                             .read_context = {}});
      go_on();
    }
  }
  [[nodiscard]] Index index_of(const std::string& id) const {
    for (const raft::Entry& entry : three.disk.log) {
      const auto subject = decoded(entry);
      if (subject->publish() != nullptr && subject->publish()->id(0) == id) { return entry.index; }
    }
    return {};
  }
  void make_hollow(Index index) {
    raft::Entry& entry = three.disk.log[index.value - 1];
    entry = {.index = index, .term = entry.term, .command = raft::Command::hollow, .checksum = 0, .data = {}};
  }

  NodeFixture three;
};

TEST_F(NodeHollow, IdsAreThoseOfWhatIsRetained) {
  rewrite();
  EXPECT_EQ(three.disk.log[15].command, raft::Command::hollow);
  EXPECT_EQ(store("long", "stays"), "0@1d");
  EXPECT_EQ(store("short", "s0"), "20@22") << "stored anew";
  EXPECT_THAT(three.damages, IsEmpty());
}

TEST_F(NodeHollow, WhatWasReadForAFollowerIsNotSentIfItIsHollow) {
  three.restart();  // so that they are in no memory
  three.join();
  three.lead();
  raft::AppendEntriesReply reply{.answer = raft::AppendAnswer::conflict,
                                 .match_index = {},
                                 .conflict_term = {},
                                 .conflict_index = Index{2},
                                 .read_context = {}};
  three.receive("n3", three.node->status().term, reply);
  reply.answer = raft::AppendAnswer::matched;
  reply.match_index = Index{1};
  reply.conflict_index = {};
  three.receive("n3", three.node->status().term, reply);
  ASSERT_THAT(three.disk.reads, SizeIs(1)) << "of the entries that n3 needs";
  make_hollow(index_of("s0"));
  three.network.sent.clear();
  three.disk.finish_read();
  for (const auto& [to, message] : three.network.take<raft::Message>()) {
    const auto* append = std::get_if<raft::AppendEntries>(&message.body);
    EXPECT_TRUE(append == nullptr || append->entries.empty()) << "to " << to.value;
  }
  EXPECT_EQ(three.node->status().phase, Phase::running);
}

TEST_F(NodeHollow, ABackupEndsAtAHollowEntry) {
  std::optional<storage::Errc> error;
  three.node->feature<Backups>().read_entries(Index{2}, Index{16}, SIZE_MAX, [&error](const auto& read) {
    if (!read) { error = read.error().code; }
  });
  make_hollow(index_of("s0"));
  three.disk.finish_all();
  EXPECT_EQ(error, storage::Errc::gone);
  EXPECT_THAT(three.notices, Contains(HasSubstr("a backup was cut off, and cannot be used")));
  EXPECT_EQ(three.node->status().phase, Phase::running);
}

TEST_F(NodeHollow, AStartOffersNoEntryThatMayBeHollow) {
  rewrite();
  ask_for_the_beginning();
  EXPECT_THAT(three.disk.snapshot_reads, SizeIs(1));
  EXPECT_EQ(store("long", "stays"), "0@1d");
}

TEST_F(NodeHollow, FAULTS44_AHoleWhereSomethingIsRetainedIsDamage) {
  make_hollow(index_of("stays"));
  EXPECT_EQ(store("long", "stays"), "outcome_unknown(0)");
  EXPECT_EQ(three.node->status().phase, Phase::failed);
  EXPECT_THAT(three.damages, Contains(HasSubstr("is hollow, although something of it is retained")));
}

TEST_F(NodeHollow, FAULTS44_AHoleThatAReaderMeetsIsDamageToo) {
  make_hollow(index_of("stays"));
  std::optional<ReadError> error;
  three.node->read(selector_of({"long"}), {}, {}, [&error](const std::expected<ReadBatch, ReadError>& batch) {
    if (!batch) { error = batch.error(); }
  });
  three.disk.finish_all();
  EXPECT_EQ(error, ReadError::damaged);
  EXPECT_EQ(three.node->status().phase, Phase::failed);
}

TEST_F(NodeHollow, FAULTS44_AHollowEntryIsNeverApplied) {
  three.disk.kept.erase(three.disk.kept.begin() + 3, three.disk.kept.end());
  make_hollow(Index{three.disk.log.size()});
  three.restart();
  three.join();
  three.obedient = {"n2", "n3"};
  three.lead();
  EXPECT_EQ(three.node->status().phase, Phase::failed);
}

}  // namespace
}  // namespace weir::broker::test
