// An entry that is applied in many steps: others look at the state in between.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "raft/random.hpp"
#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

TEST(ApplySteps, ShowTheStateBeforeTheEntryUntilItIsApplied) {
  Applying log;
  log.publish({{.events = {{.topic = "old", .id = "a"}}}});
  log.change({.group = "g", .action = wire::GroupAction::put, .patterns = {"old"}});
  log.change({.topic = "ever",
              .action = wire::TopicAction::create,
              .settings = {.age_ms = {}, .bytes = {}, .count = {}, .dedup_ms = {wire::Setting::Kind::forever, 0}},
              .senders = {}});
  Request request = to_topics_of_their_own(5, "new");
  request.events.push_back({.topic = "ever", .id = "b"});
  request.events.push_back({.topic = "old", .id = "b"});
  request.commits = {{.group = "g", .lease = 0, .position = Position{1}}};
  request.key = "k";
  const raft::Index before = log.state.applied_index();
  const wire::IdClaim id{.topic = "old", .source = {}, .id = "b"};
  const wire::IdClaim forever{.topic = "ever", .source = {}, .id = "b"};
  int steps = 1;
  log.looks = 1;
  log.between = [&] {
    ++steps;
    EXPECT_TRUE(log.state.is_applying());
    EXPECT_EQ(log.state.applied_index(), before);
    EXPECT_EQ(log.state.time_ms(), 1'000U);
    EXPECT_EQ(log.state.last_position(), Position{1});
    EXPECT_EQ(log.state.events().next_offset(TopicId{0}), Offset{1});
    EXPECT_EQ(log.state.groups().find("g")->committed(), Position{});
    EXPECT_EQ(test::find_id(log.state, {}, id), std::nullopt);
    EXPECT_EQ(IdSearch(log.state).last_entry_of(id), std::nullopt);
    EXPECT_EQ(IdSearch(log.state).last_entry_of(forever), std::nullopt);
    for (const auto& [name, topic] : log.state.topics().by_name()) {
      if (name != "old") { EXPECT_EQ(log.state.events().next_offset(topic), Offset{}) << name; }
    }
  };
  EXPECT_EQ(text_of(log.publish({request}, 2'000).outcomes.at(0)), "0@2 0@3 0@4 0@5 0@6 0@7 1@8");
  EXPECT_GE(steps, 14) << "each event is looked at twice";
  EXPECT_FALSE(log.state.is_applying());
  EXPECT_EQ(log.state.time_ms(), 2'000U);
  EXPECT_EQ(log.state.groups().find("g")->committed(), Position{1});
  EXPECT_EQ(IdSearch(log.state).last_entry_of(id), before.next());
  EXPECT_EQ(IdSearch(log.state).last_entry_of(forever), before.next());
}

/// Requests that meet each other: few topics, ids and keys.
class SomeRequests {
 public:
  explicit SomeRequests(raft::Random& random) : random_(random) {}

  [[nodiscard]] Request next() {
    if (!batches_.empty() && random_.between(0, 7) == 0) {
      return batches_[random_.between(0, static_cast<std::uint32_t>(batches_.size() - 1))];
    }
    Request request;
    for (std::uint64_t count = random_.between(1, 12); count > 0; --count) {
      request.events.push_back({.topic = topic(),
                                .id = random_.between(0, 2) == 0 ? "" : "i" + std::to_string(random_.between(0, 39)),
                                .body = random_.between(0, 29) == 0 ? "other" : "body"});
    }
    if (random_.between(0, 5) == 0) { request.expectations = {{topic(), random_.between(0, 5)}}; }
    if (random_.between(0, 3) == 0) {
      request.commits = {{.group = "g", .lease = 0, .position = Position{random_.between(0, 8)}}};
    }
    if (random_.between(0, 2) == 0) {
      request.key = "k" + std::to_string(batches_.size());
      batches_.push_back(request);
    }
    return request;
  }

 private:
  [[nodiscard]] std::string topic() { return "t" + std::to_string(random_.between(0, 5)); }

  raft::Random& random_;
  std::vector<Request> batches_;
};

TEST(ApplySteps, DecideAndSaveTheSameHoweverSmallTheyAre) {
  const std::uint64_t seed = seed_or(std::random_device{}());
  SCOPED_TRACE("WEIR_SEED=" + std::to_string(seed));
  raft::Random random(seed);
  SomeRequests requests(random);
  Applying at_once;
  Applying in_steps;
  at_once.looks = SIZE_MAX;
  for (Applying* log : {&at_once, &in_steps}) {
    log->change({.group = "g", .action = wire::GroupAction::put, .patterns = {"**"}});
    wire::TopicChange change;
    change.topic = "t0";
    change.settings.dedup_ms.kind = wire::Setting::Kind::forever;
    log->change(change);
    change.topic = "t1";
    change.settings.dedup_ms.kind = wire::Setting::Kind::off;
    log->change(change);
  }
  for (std::uint64_t i = 0; i < 400; ++i) {
    const Request request = requests.next();
    in_steps.looks = random.between(1, 5);
    at_once.publish({request}, 1'000 + i);
    in_steps.publish({request}, 1'000 + i);
    ASSERT_EQ(in_steps.digest.value(), at_once.digest.value()) << "entry " << at_once.log.size();
  }
  EXPECT_GT(at_once.state.last_position(), Position{400});
  EXPECT_EQ(in_steps.state.save(), at_once.state.save());
  EXPECT_EQ(in_steps.state.take_delta(), at_once.state.take_delta());
}

// Heartbeats and votes come in between.
TEST(ApplySteps, AreTurnsOfTheNode) {
  NodeFixture alone({"n1"});
  int told = 0;
  alone.unsettled = [&told] { ++told; };
  alone.restart();
  alone.join();
  alone.lead();
  const auto before = alone.node->status();
  constexpr int kTopics = 10'000;
  const auto place = alone.publish(to_topics_of_their_own(kTopics, "new"), 60'000);
  int turns = 0;
  for (; alone.outcomes[place].empty(); ++turns) {
    ASSERT_LT(turns, 100);
    ASSERT_EQ(alone.node->status().position, before.position);
    ASSERT_GT(told, 0) << "it asks for its next turn";
    told = 0;
    alone.node->settle();
    alone.disk.finish_all();
  }
  EXPECT_GE(turns, 2 * kTopics / static_cast<int>(kLooksPerTurn)) << "each event is looked at twice";
  EXPECT_EQ(alone.node->status().position.value, before.position.value + kTopics);
}

// A full disk wants a checkpoint at once, because it is only emptied after one.
TEST(ApplySteps, LetACheckpointWaitUntilTheEntryIsWhole) {
  NodeFixture alone({"n1"});
  alone.unsettled = [] {};
  alone.restart();
  alone.join();
  alone.lead();
  const auto before = alone.node->status();
  constexpr int kTopics = 60'000;
  const auto place = alone.publish(to_topics_of_their_own(kTopics, "new"), 60'000);
  alone.disk.room = storage::DiskSpace::nearly_full;
  int ticks = 0;
  for (; alone.outcomes[place].empty(); ++ticks) {
    ASSERT_LT(ticks, 1'000);
    ASSERT_THAT(alone.disk.saves, testing::IsEmpty());
    alone.tick();
    alone.disk.finish_all();
  }
  EXPECT_GT(ticks, 40) << "long enough for a checkpoint to be asked for";
  for (int i = 0; i < 40; ++i) {
    alone.tick();
    alone.node->settle();
  }
  ASSERT_EQ(alone.disk.saves.size(), 1U);
  EXPECT_GT(alone.disk.saves.front().checkpoint.index, before.applied_index);
}

}  // namespace
}  // namespace weir::broker::test
