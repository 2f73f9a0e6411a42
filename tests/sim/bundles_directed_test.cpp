// Bundles of single events (docs/design/publishing.md#merging-single-events) while leaders change. The checkers compare
// the outcome of each event with the model, as they do for a request of its own.
#include <gmock/gmock.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "tests/sim/script.hpp"
#include "wire/framer.hpp"

namespace weir::sim {
namespace {

/// Sends bundles, and keeps what became of each event.
class Bundler {
 public:
  enum class Kind : std::uint8_t { fresh = 1, without_id, duplicate, conflict };
  struct Sent {
    Kind kind = Kind::fresh;
    std::shared_ptr<Request> request;
    SimNode* node = nullptr;
    std::uint64_t boot = 0;
    std::vector<wire::Outcome> outcomes = {};
  };

  Bundler(Script& script, std::uint64_t seed) : script_(script), dice_(seed) {}

  void send(SimNode& node, std::size_t count) {
    const std::size_t first = sent.size();
    wire::PublishBuilder builder;
    for (std::size_t i = 0; i < count; ++i) {
      const RequestEvent& event = draw(node).request->events.front();
      builder.add({.topic = event.topic, .id = event.id, .body = event.body});
    }
    builder.separate_events();
    const wire::PublishView plain = builder.finish_view().value();
    node.later(0, [this, &node, first, events = dice_.chance(1, 2) ? wire::Framer(1).framed(plain) : plain] {
      write(node, first, events);
    });
  }

  std::vector<Sent> sent;

 private:
  const Sent& draw(SimNode& node) {
    const std::string name = std::to_string(sent.size());
    RequestEvent event{.topic = "t", .id = name, .body = "event " + name};
    const std::uint32_t roll = dice_.between(0, stored_.empty() ? 15 : 19);
    const Kind kind = roll < 13   ? Kind::fresh
                      : roll < 16 ? Kind::without_id
                      : roll < 19 ? Kind::duplicate
                                  : Kind::conflict;
    if (kind == Kind::without_id) { event.id.clear(); }
    if (kind == Kind::duplicate) { event = stored_[dice_.below(stored_.size())]; }
    if (kind == Kind::conflict) { event.id = stored_[dice_.below(stored_.size())].id; }
    auto request = std::make_shared<Request>();
    request->number = sent.size();
    request->repeatable = !event.id.empty();
    request->is_copy = kind == Kind::duplicate;
    request->events = {std::move(event)};
    return sent.emplace_back(kind, std::move(request), &node, node.boot());
  }

  void write(SimNode& node, std::size_t first, const wire::PublishView& events) {
    Checkers& checkers = *script_.world.checkers;
    std::vector<Attempt> attempts;
    attempts.reserve(events.event_count());
    for (std::size_t i = 0; i < events.event_count(); ++i) {
      attempts.push_back(checkers.clients.begin(sent[first + i].request));
    }
    auto done = [this, &checkers, &node, first, attempts, term = checkers.raft.term_led_by(node)](
                    std::uint32_t ordinal, const wire::Outcome& outcome) {
      Attempt attempt = attempts[ordinal];
      if (checkers.raft.term_led_by(node) == term) { attempt.leaders_term = term; }
      const bool is_published = std::holds_alternative<wire::Published>(outcome);
      attempt.request->refused += is_published || is_unknown(outcome) ? 0 : 1;
      checkers.clients.answered(attempt, outcome);
      Sent& event = sent[first + ordinal];
      event.outcomes.push_back(outcome);
      if (is_published && event.kind == Kind::fresh) { stored_.push_back(attempt.request->events.front()); }
    };
    node.node().write_bundle(events, 3'000, std::move(done));
  }

  Script& script_;
  Dice dice_;
  std::vector<RequestEvent> stored_;
};

void disturb_leader(Script& script, SimNode& leader, Dice& dice) {
  switch (dice.below(3)) {
    case 0:
      return script.crash_and_start(leader);
    case 1:
      return leader.pause(dice.between(400, 900) * kMillisecond);
    default:
      script.isolate(leader);
      script.world.timeline.after(dice.between(400, 900) * kMillisecond,
                                  [&script] { script.world.network->heal_all(); });
  }
}

/// Whether an event of this kind can get this outcome on its own.
bool is_possible(Bundler::Kind kind, const wire::Outcome& outcome) {
  if (const auto* published = std::get_if<wire::Published>(&outcome)) {
    return kind != Bundler::Kind::conflict &&
           published->results.front().is_duplicate() == (kind == Bundler::Kind::duplicate);
  }
  const wire::RefusalKind refusal = std::get<wire::Refused>(outcome).kind;
  return refusal == wire::RefusalKind::id_reuse ? kind == Bundler::Kind::conflict
                                                : is_unknown(outcome) || refusal == wire::RefusalKind::no_leader ||
                                                      refusal == wire::RefusalKind::overloaded;
}

void allow_bundles(broker::NodeConfig& config) {
  config.pending.requests_max = 10'000;
  config.packs.after_ms = 500;
}

class BundleSeeds : public testing::TestWithParam<std::uint64_t> {};

TEST_P(BundleSeeds, EachEventGetsOneTrueOutcomeWhileLeadersChange) {
  Script script({.seed = GetParam()}, 3, allow_bundles);
  Dice dice(GetParam());
  Bundler bundler(script, GetParam());
  const auto send_some = [&](int count) {
    for (int i = 0; i < count; ++i) {
      SimNode& node = script.node(dice.below(3));
      if (node.ready()) { bundler.send(node, dice.between(2, 12)); }
      script.run_for(dice.between(0, 1'500));
    }
  };
  for (int round = 0; round < 4; ++round) {
    ASSERT_EQ(script.converge(), "even");
    const std::size_t leader = script.leader().place();
    send_some(12);
    disturb_leader(script, script.node(leader), dice);
    send_some(6);
    script.run_for(4 * kSecond);
  }
  ASSERT_EQ(script.converge(), "even");
  script.world.checkers->clients.finish();
  EXPECT_EQ(script.world.checkers->verdict.violation(), "");

  std::set<Bundler::Kind> acknowledged;
  for (const Bundler::Sent& event : bundler.sent) {
    if (event.outcomes.empty() && event.node->boot() != event.boot) { continue; }
    ASSERT_EQ(event.outcomes.size(), 1U) << "event " << event.request->number;
    EXPECT_TRUE(is_possible(event.kind, event.outcomes.front())) << "event " << event.request->number;
    if (event.request->acked) { acknowledged.insert(event.kind); }
  }
  EXPECT_EQ(acknowledged.size(), 3U);
  std::vector<std::string> bodies = script.read(script.follower());
  std::ranges::sort(bodies);
  EXPECT_EQ(std::ranges::adjacent_find(bodies), bodies.end()) << "an event is stored twice";
  EXPECT_FALSE(script.leader().node().state().shelf()->packs.empty());
}

INSTANTIATE_TEST_SUITE_P(Bundles, BundleSeeds, testing::Range<std::uint64_t>(1, 13));

TEST(BundleLevels, AFollowerForwardsEachEventAloneWhileAMemberKnowsNoBundles) {
  for (const auto& [level, forwards] :
       std::map<wire::Level, std::uint64_t>{{wire::kLevelServed, 8}, {wire::kLevelKnown, 1}}) {
    Script script({.seed = 1}, 3, allow_bundles);
    script.node(2).set_level(level);
    script.crash_and_start(script.node(2));
    SimNode& follower = script.follower();
    ASSERT_TRUE(script.run_until([&] { return follower.node().state().level() == level; }));
    ASSERT_EQ(script.converge(), "even");
    const std::uint64_t before = follower.node().counters().forwarded;
    Bundler bundler(script, 1);
    bundler.send(follower, 8);
    script.run_for(kSecond);
    EXPECT_TRUE(std::ranges::all_of(bundler.sent, [](const Bundler::Sent& event) { return event.request->acked; }));
    EXPECT_EQ(follower.node().counters().forwarded - before, forwards);
    EXPECT_EQ(script.converge(), "even");
  }
}

}  // namespace
}  // namespace weir::sim
