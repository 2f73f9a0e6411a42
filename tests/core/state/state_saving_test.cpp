// A checkpoint saves the tables of the state in steps, and others change them in between.
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "raft/random.hpp"
#include "tests/support/core/samples.hpp"

namespace weir::broker::test {
namespace {

/// Changes every table, row by row: rows are added, change, go and come back.
class ChangingState {
 public:
  explicit ChangingState(std::uint64_t seed) : random_(seed) {
    log.apply(level_entry(wire::kLevelKnown));
    log.change(new_admin("admin"));
  }

  void change() {
    now_ms_ += random_.between(0, 10);
    const std::string name = "n" + std::to_string(random_.between(0, 9));
    switch (random_.between(0, 5)) {
      case 0:
        log.publish({{.events = {{.topic = name}}}}, now_ms_);
        return;
      case 1:
        log.change(change_of_group(name), now_ms_);
        return;
      case 2:
        log.change(draw(2) ? new_reader(name) : wire::TokenChange{.name = name, .action = wire::TokenAction::remove},
                   now_ms_);
        return;
      case 3:
        log.claim({claim_of_id(name)}, now_ms_);
        return;
      case 4:
        log.publish({{.events = {delayed_event(name)}}}, now_ms_);
        return;
      default:
        log.change(change_of_topic(name), now_ms_);
    }
  }

  /// How many rows the saved state has. Groups have a second one for their deliveries, which is not counted.
  [[nodiscard]] std::size_t row_count() const {
    const LocalState& state = log.state;
    return state.topics().size() + state.groups().all().size() + state.tokens().table()->size() +
           state.leased_ids().size() + state.senders().table()->topics.size() + state.schedule().rows().size();
  }

  Applying log;

 private:
  /// One time in `times`.
  bool draw(std::uint32_t times) { return random_.between(1, times) == 1; }

  wire::GroupChange change_of_group(const std::string& name) {
    const Group* group = log.state.groups().find(name);
    if (group == nullptr || draw(8)) {
      return {.group = name,
              .action = wire::GroupAction::put,
              .patterns = {"t"},
              .dead_letters = draw(2) ? wire::DeadLetters{} : wire::DeadLetters{.max_deliveries = 2, .topic = "dead"}};
    }
    if (draw(6)) { return {.group = name, .action = wire::GroupAction::remove}; }
    if (!group->ranges.empty() && draw(2)) {
      const std::uint64_t lease = group->ranges.next(0)->lease;
      if (draw(2)) { return {.group = name, .action = wire::GroupAction::nack, .lease = lease}; }
      return {.group = name, .action = wire::GroupAction::renew, .lease_ms = 50, .lease = lease};
    }
    const NextClaim next = next_claim(*group, now_ms_);
    return {.group = name,
            .action = wire::GroupAction::claim,
            .from = next.from,
            .to = next.to.value_or(next.from + 1),
            .lease_ms = 50,
            .kind = wire::ClaimKind::single};
  }

  /// Schedules one, delivers the first, or moves its envelope.
  Event delayed_event(const std::string& name) {
    const Schedule::Rows& rows = log.state.schedule().rows();
    if (rows.empty() || draw(2)) { return {.topic = name, .id = std::to_string(now_ms_), .due = "+5"}; }
    return {.topic = name, .due = draw(3) ? "+5" : "", .takes = rows.begin()->first.value};
  }

  wire::IdClaim claim_of_id(const std::string& name) {
    wire::IdClaim claim{.topic = name, .source = {}, .id = std::to_string(random_.between(0, 3)), .owner = "w"};
    if (draw(3)) {
      claim.action = wire::ClaimAction::release;
    } else {
      claim.lease_ms = random_.between(1, 500);
    }
    return claim;
  }

  wire::TopicChange change_of_topic(const std::string& name) {
    wire::TopicChange change{.topic = name, .action = wire::TopicAction::put, .settings = {}};
    if (draw(4)) {
      change.action = wire::TopicAction::remove;
    } else if (draw(2)) {
      change.senders.keep = {"x-" + std::to_string(random_.between(0, 9))};
    }
    return change;
  }

  raft::Random random_;
  std::uint64_t now_ms_ = 1'000;
};

TEST(StateSaving, WritesTheVersionThatEveryMemberOfItsLevelReads) {
  Applying log;
  const auto saved = [&log](wire::Level level) {
    log.apply(level_entry(level));
    return log.state.save();
  };
  const std::string before = saved(wire::Level::saved_state_13);
  EXPECT_EQ(ImageReader::open(before, kStateMagic)->version(), 13);
  EXPECT_TRUE(before.ends_with(std::string_view("\x24\0\0\0\0\0", 6))) << "the last section of level 9 is empty";
  const std::string after = saved(wire::Level::saved_state_14);
  EXPECT_EQ(ImageReader::open(after, kStateMagic)->version(), 14);
  for (const std::string& each : {before, after}) {
    LocalState restored;
    ASSERT_TRUE(restored.restore(each));
    EXPECT_EQ(restored.save(), each);
  }
}

/// No leader trims this state, and each look changes it. So it grows by a factor in each round, and they must be few.
void check_saving_in_steps(std::uint64_t seed) {
  SCOPED_TRACE("WEIR_SEED=" + std::to_string(seed));
  ChangingState changing(seed);
  LocalState& state = changing.log.state;
  for (int round = 0; round < 50; ++round) {
    for (int i = 0; i < 20; ++i) { changing.change(); }
    const std::string whole = state.save();
    const std::size_t row_count = changing.row_count();
    state.begin_saving("before");
    std::size_t steps = 0;
    std::optional<std::string> saved;
    for (; !saved; ++steps) {
      changing.change();
      saved = state.go_on_saving(1);
    }
    ASSERT_EQ(*saved, "before" + whole) << round;
    ASSERT_GE(steps, row_count) << round;
  }
  LocalState restored;
  EXPECT_TRUE(restored.restore(state.save())) << "the state is one that can be read";
}

TEST(StateSaving, WritesARowPerLookAndAllAsOfTheBeginning) {
  const std::uint64_t first = seed_or(28);
  for (std::uint64_t seed = first; seed < first + 8; ++seed) { check_saving_in_steps(seed); }
}

/// A group may have a thousand ranges, so it counts for more than one row.
TEST(StateSaving, TakesALookForEachRangeOfAGroup) {
  Applying log;
  log.publish({{.events = std::vector<Event>(40)}});
  for (const char* name : {"a", "b", "c"}) {
    log.change(wire::GroupChange{.group = name, .action = wire::GroupAction::put, .patterns = {"t"}});
    for (std::uint64_t n = 0; n < 40; ++n) {
      log.change(wire::GroupChange{.group = name,
                                   .action = wire::GroupAction::claim,
                                   .from = Position{n},
                                   .to = Position{n + 1},
                                   .lease_ms = 100});
    }
    ASSERT_EQ(log.state.groups().find(name)->ranges.size(), 40U);
  }
  log.state.begin_saving({});
  int steps = 1;
  while (!log.state.go_on_saving(30)) { ++steps; }
  EXPECT_EQ(steps, 5) << "3 groups and 120 ranges";
}

}  // namespace
}  // namespace weir::broker::test
