// What /metrics says, and which topics it names.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "broker/service/metrics/busy_topics.hpp"
#include "broker/service/metrics/metrics_text.hpp"
#include "broker/service/metrics/process_metrics.hpp"
#include "tests/broker/http_fixture.hpp"

namespace weir::broker::http {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ContainsRegex;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;

TopicInfo sized_topic(const std::string& name, std::uint64_t bytes, std::uint64_t events = 0) {
  return {.name = name,
          .first_offset = {},
          .next_offset = Offset{events},
          .last_time_ms = 0,
          .settings = {},
          .bytes = bytes};
}

std::string numbered(std::size_t number) {
  return "t/" + std::string(number < 10 ? "0" : "") + std::to_string(number);
}

TEST(BusyTopics, NamesTheLargestOnesOnceAllHaveBeenSeen) {
  BusyTopics busy;
  TopicPage first;
  for (std::size_t i = 0; i < 30; ++i) { first.topics.push_back(sized_topic(numbered(i), i)); }
  first.next_after = numbered(29);
  EXPECT_FALSE(busy.look(busy.next(), first));
  EXPECT_THAT(busy.named(), IsEmpty());
  EXPECT_EQ(busy.next().after, numbered(29));
  EXPECT_TRUE(busy.look(busy.next(), {.topics = {sized_topic("z", 1000)}, .next_after = {}}));
  EXPECT_THAT(busy.named(), AllOf(SizeIs(BusyTopics::kLargestMax), Contains("z"), Contains(numbered(11)),
                                  Not(Contains(numbered(10)))));
  EXPECT_EQ(busy.next().after, "") << "it begins again";
  EXPECT_EQ(busy.shares(Position{0}, {}).other_bytes, 55U) << "0 to 10";
}

TEST(BusyTopics, IgnoresWhatAnotherScrapeHasSeenBefore) {
  BusyTopics busy;
  const TopicQuery both = busy.next();
  const TopicPage page{.topics = {sized_topic("a", 7)}, .next_after = "a"};
  EXPECT_FALSE(busy.look(both, page));
  EXPECT_FALSE(busy.look(both, page));
  EXPECT_TRUE(busy.look(busy.next(), {}));
  EXPECT_THAT(busy.named(), ElementsAre("a"));
}

TEST(BusyTopics, TopicsOfNearlyTheSameSizeDoNotTakeTurns) {
  BusyTopics busy;
  const auto see = [&](std::uint64_t bytes_of_last) {
    TopicPage all;
    for (std::size_t i = 0; i < BusyTopics::kLargestMax; ++i) { all.topics.push_back(sized_topic(numbered(i), 100)); }
    all.topics.push_back(sized_topic("z", bytes_of_last));
    EXPECT_TRUE(busy.look(busy.next(), all));
  };
  see(99);
  see(150);
  EXPECT_THAT(busy.named(), Not(Contains("z")));
  see(250);
  EXPECT_THAT(busy.named(), Contains("z"));
}

/// One pass over `small`, and over enough large and idle topics to take all places that go by size.
void pass_over(BusyTopics& busy, std::vector<TopicInfo> small) {
  TopicPage all{.topics = std::move(small), .next_after = {}};
  for (std::size_t i = 0; i < BusyTopics::kLargestMax; ++i) {
    all.topics.push_back(sized_topic(numbered(i), 1000, 1'000'000));
  }
  EXPECT_TRUE(busy.look(busy.next(), all));
}

TEST(BusyTopics, NamesSmallOnesForTheirNewEventsAndNotForTheirHistory) {
  BusyTopics busy;
  pass_over(busy, {sized_topic("clicks", 1, 5), sized_topic("old", 2, 9000), sized_topic("reborn", 4, 70)});
  EXPECT_THAT(busy.named(), SizeIs(BusyTopics::kLargestMax)) << "one pass shows no growth";
  pass_over(busy, {sized_topic("clicks", 1, 6), sized_topic("new", 8, 1), sized_topic("old", 2, 9000),
                   sized_topic("reborn", 4, 3)});
  EXPECT_THAT(busy.named(), AllOf(Contains("clicks"), Contains("new"), Contains("reborn"), Not(Contains("old"))));
  EXPECT_EQ(busy.shares(Position{0}, {}).other_bytes, 2U);
}

TEST(BusyTopics, ABusyOneStaysThroughAPauseUntilOthersAreBusier) {
  BusyTopics busy;
  const auto see = [&busy](std::uint64_t events_of_others) {
    std::vector<TopicInfo> small{sized_topic("burst", 0, 100)};
    for (std::size_t i = 0; i < BusyTopics::kBusiestMax; ++i) {
      small.push_back(sized_topic("other/" + numbered(i), 0, events_of_others));
    }
    pass_over(busy, std::move(small));
  };
  pass_over(busy, {});
  see(0);
  see(0);
  see(20);
  EXPECT_THAT(busy.named(), Contains("burst"));
  see(40);
  EXPECT_THAT(busy.named(), AllOf(Not(Contains("burst")), SizeIs(BusyTopics::kLargestMax + BusyTopics::kBusiestMax)));
}

TEST(BusyTopics, OneThatIsLargeAndBusyIsNamedOnce) {
  BusyTopics busy;
  for (const std::uint64_t events : {1U, 2U}) {
    EXPECT_TRUE(busy.look(busy.next(), {.topics = {sized_topic("a", 7, events)}, .next_after = {}}));
  }
  EXPECT_THAT(busy.named(), ElementsAre("a"));
  EXPECT_EQ(busy.shares(Position{0}, {}).other_bytes, 0U);
}

TEST(BusyTopics, EveryEventIsCountedOnceWhateverIsNamed) {
  BusyTopics busy;
  EXPECT_EQ(busy.shares(Position{100}, {sized_topic("a", 0, 60)}).other_events, 0U)
      << "it counts from the first scrape";
  EXPECT_EQ(busy.shares(Position{110}, {sized_topic("a", 0, 64)}).other_events, 6U);
  EXPECT_EQ(busy.shares(Position{120}, {sized_topic("b", 0, 20)}).other_events, 16U) << "b was not named before";
  EXPECT_EQ(busy.shares(Position{130}, {sized_topic("b", 0, 30)}).other_events, 16U);
  EXPECT_EQ(busy.shares(Position{130}, {sized_topic("b", 0, 31)}).other_events, 16U) << "a counter never falls";
  EXPECT_EQ(busy.shares(Position{132}, {sized_topic("b", 0, 31)}).other_events, 17U);
}

TEST(MetricsText, WritesHistogramsAsPrometheusReadsThem) {
  CoarseHistogram times;
  times.add(std::chrono::microseconds(1'000));
  times.add(std::chrono::milliseconds(30));
  times.add(std::chrono::seconds(9));
  MetricsText out;
  out.begin("x_seconds", "histogram", "Help.");
  out.sample(label("route", "read"), times.read());
  EXPECT_EQ(out.take(),
            "# HELP x_seconds Help.\n# TYPE x_seconds histogram\n"
            "x_seconds_bucket{route=\"read\",le=\"0.001000\"} 1\n"
            "x_seconds_bucket{route=\"read\",le=\"0.005000\"} 1\n"
            "x_seconds_bucket{route=\"read\",le=\"0.025000\"} 1\n"
            "x_seconds_bucket{route=\"read\",le=\"0.100000\"} 2\n"
            "x_seconds_bucket{route=\"read\",le=\"0.500000\"} 2\n"
            "x_seconds_bucket{route=\"read\",le=\"2.500000\"} 2\n"
            "x_seconds_bucket{route=\"read\",le=\"+Inf\"} 3\n"
            "x_seconds_sum{route=\"read\"} 9.031000\n"
            "x_seconds_count{route=\"read\"} 3\n");
  out.begin("y_seconds", "histogram", "Help.");
  out.sample("", times.read());
  EXPECT_THAT(out.take(), HasSubstr("\ny_seconds_bucket{le=\"0.001000\"} 1\n"));
}

TEST(Metrics, ADescriptorMoreIsSeen) {
  const std::uint64_t before = open_descriptors();
  const int another = ::dup(STDOUT_FILENO);
  EXPECT_EQ(open_descriptors(), before + 1);
  ::close(another);
}

TEST(Metrics, NameTopicsMembersAndTheMachine) {
  const FineHistogram flush_times;
  const TestBroker broker({}, Start::leading, {}, nullptr, [&](TestConfig& config) {
    config.data = ::testing::TempDir();
    config.flush_times = &flush_times;
  });
  for (const char* topic : {"large", "large", "small"}) {
    ask(broker, "POST /v1/events/" + std::string(topic), "Content-Type: text/plain\r\n",
        topic == std::string("large") ? "0123456789" : "0");
  }
  const std::string text = ask(broker, "GET /metrics").body;
  for (const char* line : {"weir_topic_bytes{topic=\"large\"} 20\n", "weir_topic_bytes{topic=\"small\"} 1\n",
                           "weir_topic_bytes{topic=\"(others)\"} 0\n", "weir_topic_events_total{topic=\"large\"} 2\n",
                           "weir_member_up{member=\"n1\"} 1\n", "weir_member_lag_entries{member=\"n1\"} 0\n",
                           "weir_http_request_seconds_count{route=\"publish\"} 3\n",
                           "weir_disk_flush_seconds_count 0\n", "weir_build_info{version=\""}) {
    EXPECT_THAT(text, HasSubstr(line));
  }
  for (const char* name : {"weir_disk_free_bytes", "weir_disk_size_bytes", "process_open_fds", "process_max_fds",
                           "process_resident_memory_bytes", "process_start_time_seconds", "weir_clock_seconds"}) {
    EXPECT_THAT(text, ContainsRegex("\n" + std::string(name) + " [1-9]"));
  }
}

TEST(Metrics, ANodeThatHasNotCaughtUpCountsNoTopics) {
  const TestBroker broker({}, Start::forming);
  EXPECT_THAT(ask(broker, "GET /metrics").body, Not(HasSubstr("weir_topic_bytes")));
}

TEST(Metrics, ChangedSettingsApplyToTheNextRequest) {
  TestBroker broker;
  const std::string page = "Origin: http://other.example\r\n";
  EXPECT_EQ(ask(broker, "POST /v1/events/a", page, "123").status, 403U);
  HttpLimits limits;
  limits.event_bytes_max = 2;
  broker.change_settings(limits, {"http://other.example"});
  EXPECT_EQ(ask(broker, "POST /v1/events/a", page, "12").status, 201U);
  EXPECT_EQ(ask(broker, "POST /v1/events/a", page, "123").status, 413U);
}

}  // namespace
}  // namespace weir::broker::http
