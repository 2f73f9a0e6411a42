// Single events that travel together (docs/design/publishing.md#merging-single-events).
#include "broker/core/writing/bundle.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "tests/support/core/node_fixture.hpp"
#include "wire/framer.hpp"

namespace weir::broker::test {
namespace {

using testing::ElementsAre;
using testing::Pair;

wire::PublishView bundle_of(const std::vector<Event>& events) {
  std::vector<Request> requests;
  requests.reserve(events.size());
  for (const Event& event : events) { requests.push_back({.events = {event}}); }
  return wire::PublishView::verify(merged(requests, 0)).value();
}

/// All that a client can tell from it, but for the time.
std::string whole_text_of(const wire::Outcome& outcome) {
  if (const auto* refused = std::get_if<wire::Refused>(&outcome)) { return text_of(outcome) + " " + refused->detail; }
  return text_of(outcome) + " in " + std::to_string(std::get<wire::Published>(outcome).results.front().partition);
}

/// A node that leads alone, with a topic for each thing that can become of an event.
class BundleTwin {
 public:
  explicit BundleTwin(std::uint32_t seed) {
    alone_.adapt = [seed](NodeConfig& config) {
      config.topics_auto_create = seed % 2 == 0;
      if (seed % 5 == 0) { config.pending.requests_max = 20; }
    };
    alone_.restart();
    alone_.join();
    alone_.lead();
    for (const char* topic : {"plain", "closing", "limited/a"}) { change({.topic = topic, .settings = {}}); }
    change({.topic = "limited/*", .settings = {}, .quota = wire::Quota{.bytes = 150}});
    wire::TopicChange forgetful{.topic = "forgetful", .settings = {}};
    forgetful.settings.dedup_ms.kind = wire::Setting::Kind::off;
    change(forgetful);
    wire::TopicChange split{.topic = "split", .settings = {}};
    split.partitions = 3;
    change(split);
    alone_.write(wire::IdClaim{.topic = "plain", .source = {}, .id = "7"});
    alone_.settle();
  }

  std::vector<std::string> one_by_one(const std::vector<Event>& events) {
    std::vector<std::string> outcomes(events.size());
    for (std::size_t i = 0; i < events.size(); ++i) {
      alone_.node->write(view_of({.events = {events[i]}}), 1'000,
                         [&outcomes, i](const wire::Outcome& outcome) { outcomes[i] += whole_text_of(outcome); });
    }
    settle();
    return outcomes;
  }

  std::vector<std::string> together(const wire::PublishView& bundle) {
    std::vector<std::string> outcomes(bundle.event_count());
    alone_.node->write_bundle(bundle, 1'000, [&outcomes](std::uint32_t ordinal, const wire::Outcome& outcome) {
      outcomes[ordinal] += whole_text_of(outcome);
    });
    settle();
    return outcomes;
  }

 private:
  void change(wire::TopicChange change) {
    const std::size_t asked = alone_.write(std::move(change));
    alone_.settle();
    EXPECT_THAT(alone_.outcomes[asked], testing::StartsWith("created"));
  }
  void settle() {
    alone_.take_turns();
    alone_.settle();
    EXPECT_EQ(alone_.node->counters().pending_requests, 0U);
    EXPECT_EQ(alone_.node->counters().pending_bytes, 0U);
  }

  NodeFixture alone_{{"n1"}};
};

/// Half of the bundles have nothing that the leader refuses before the log, so that they are not split.
std::vector<Event> draw_single_events(std::mt19937& random) {
  const std::vector<std::string> topics{"plain", "closing", "forgetful", "split", "limited/a", "unknown"};
  const bool may_be_split = random() % 2 == 0;
  std::vector<Event> events(2 + (random() % 30));
  for (Event& event : events) {
    event.topic = topics[random() % (may_be_split ? topics.size() : 4)];
    if (random() % 5 != 0) { event.id = std::to_string(random() % 40); }
    // Without a key or an id, the partition is the leader's choice.
    if (event.topic == "split" && event.id.empty()) { event.key = std::to_string(random() % 5); }
    event.body = random() % 8 == 0 ? "another body" : "the usual body";
    if (event.topic == "plain" && random() % 10 == 0) { event.due = "+60000"; }
    event.closes = event.topic == "closing" && random() % 30 == 0;
  }
  return events;
}

TEST(Bundles, EachEventGetsWhatItGetsAlone) {
  std::string seen;
  for (std::uint32_t seed = 1; seed <= 20; ++seed) {
    std::mt19937 random(seed);
    BundleTwin bundled(seed);
    BundleTwin single(seed);
    for (int round = 0; round < 15; ++round) {
      const std::vector<Event> events = draw_single_events(random);
      const wire::PublishView plain = bundle_of(events);
      const auto outcomes = bundled.together(round % 3 == 0 ? wire::Framer(1).framed(plain) : plain);
      const auto expected = single.one_by_one(events);
      // One text counts the bytes that wait. The other says less if only a framed event's digest is known.
      const auto is_alike = [](const std::string& one, const std::string& other) {
        const auto are_both = [&](const char* kind) { return one.starts_with(kind) && other.starts_with(kind); };
        return one == other || are_both("overloaded") ||
               (are_both("id_reuse") && other.ends_with(one.substr(one.rfind(" at offset "))));
      };
      ASSERT_TRUE(std::ranges::equal(outcomes, expected, is_alike)) << "seed " << seed << ", round " << round << "\n"
                                                                    << testing::PrintToString(outcomes) << "\n"
                                                                    << testing::PrintToString(expected);
      for (const std::string& outcome : outcomes) { seen += outcome + "\n"; }
    }
  }
  for (const char* kind : {"d in 0", " in 2", "due ", "id_reuse(0)", "id_claimed(0)", "topic_closed(0)",
                           "quota_exceeded(0)", "no_topic(0)", "overloaded(0)"}) {
    EXPECT_TRUE(seen.contains(kind)) << kind;
  }
}

TEST(Bundles, EventsWithoutKeyAndIdTakeThePartitionsInTurn) {
  const std::vector<Event> events(5, {.topic = "split"});
  EXPECT_EQ(BundleTwin(1).together(bundle_of(events)), BundleTwin(1).one_by_one(events));
}

TEST(Bundles, HaveNothingButSingleEvents) {
  const auto holds = [](const std::vector<Request>& requests) {
    return is_bundle(wire::PublishView::verify(merged(requests, 0)).value());
  };
  const Request single{.events = {{}}};
  EXPECT_TRUE(holds({single, single}));
  EXPECT_FALSE(holds({single}));
  EXPECT_FALSE(holds({single, {.events = {{}, {}}}}));
  EXPECT_FALSE(holds({single, {.events = {{}}, .expectations = {{"t", 0}}}}));
  EXPECT_FALSE(holds({single, {.events = {{}}, .key = "k"}}));
  EXPECT_FALSE(holds(std::vector(kBundleEventsMax + 1, single)));
}

class ForwardedBundles : public testing::Test {
 protected:
  ForwardedBundles() {
    three.join();
    three.lead();
  }
  /// Returns the replies, by their numbers. A lone event is the retry of one that was in a bundle.
  std::map<std::uint64_t, std::string> forward(std::uint64_t number, const std::vector<Event>& events) {
    const wire::Forward message{
        .number = number,
        .boot_nonce = 77,
        .command = raft::Command::publish,
        .timeout_ms = 1'000,
        .request = events.size() == 1 ? bytes_of({.events = events}) : bundle_of(events).bytes(),
        .again = events.size() == 1};
    three.node->peer_message(id_of("n2"), {.incarnation = 2, .boot_nonce = 77}, message);
    // Not by settle(), which drops the replies.
    three.take_turns();
    three.disk.finish_all();
    raft::AppendEntriesReply matched;
    matched.answer = raft::AppendAnswer::matched;
    matched.match_index = three.node->status().last_index;
    three.receive("n2", three.node->status().term, matched);
    three.disk.finish_all();
    three.take_turns();
    std::map<std::uint64_t, std::string> replies;
    for (const auto& [to, reply] : three.network.take<wire::ForwardReply>()) {
      replies[reply.number] += text_of(reply.outcome);
    }
    return replies;
  }

  NodeFixture three;
};

TEST_F(ForwardedBundles, GetOneReplyUnlessAnEventIsRefused) {
  EXPECT_THAT(forward(10, {{.id = "a"}, {}, {.id = "a"}}), ElementsAre(Pair(10, "0@1 1@2 0@1d")));
  EXPECT_THAT(forward(20, {{.id = "b"}, {.id = "a", .body = "other"}, {}}),
              ElementsAre(Pair(21, "2@3"), Pair(22, "id_reuse(0)"), Pair(23, "3@4")));
  EXPECT_EQ(three.node->counters().requests_refused, 1U);
}

TEST_F(ForwardedBundles, AnEventThatIsRetriedAloneIsNoDuplicateOfItself) {
  EXPECT_THAT(forward(10, {{.id = "a"}, {.id = "b"}, {.id = "a"}}), ElementsAre(Pair(10, "0@1 1@2 0@1d")));
  EXPECT_THAT(forward(12, {{.id = "b"}}), ElementsAre(Pair(12, "1@2")));
  EXPECT_THAT(forward(13, {{.id = "a"}}), ElementsAre(Pair(13, "0@1d")));
}

}  // namespace
}  // namespace weir::broker::test
