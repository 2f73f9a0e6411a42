// The delivery loop between a node and transports without sockets: pushing, falling behind and joining again. One
// thread plays the core and the net thread, each of which runs only when the test says so.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <list>
#include <memory>
#include <random>
#include <sstream>
#include <string>
#include <vector>

#include "broker/http/connection/feeds.hpp"
#include "tests/support/core/node_fixture.hpp"
#include "values/event_marks.hpp"

namespace weir::broker::http {
namespace {

/// A client with one subscription, which notes what it gets.
class Subscriber final : public FeedTransport {
 public:
  explicit Subscriber(NetThread& thread)
      : queue(thread.server().budget, kQueueBytes), feeds(thread, *this, {.size = {.events = 8, .bytes = 100'000}}) {}

  QueueShare& queued() override { return queue; }
  void send(const Feed& /*feed*/, const Step& step) override {
    ++step_count;
    if (step.removal) { ++removal_count; }
    if (step.gap) { gaps.push_back(*step.gap); }
    for (const ReadEvent& event : step.events) { got.push_back(event.position); }
    if (step.renews_cursor) { caught_up_after.push_back(got.size()); }
    if (step.finished) { EXPECT_TRUE(delivery().is_closed() || removal_count > 0); }
    on_step();
  }
  void fail(const Feed& /*feed*/, const Failure& failure) override { ADD_FAILURE() << failure.detail; }

  void stall() { queue.add(kQueueBytes - queue.bytes()); }
  void drain() {
    queue.remove(queue.bytes());
    feeds.resume();
  }
  [[nodiscard]] const Delivery& delivery() const { return feed->subscription()->delivery(); }

  static constexpr std::size_t kQueueBytes = 16'384;
  QueueShare queue;
  Feeds feeds;
  std::shared_ptr<Feed> feed;
  Position start;
  std::optional<std::uint64_t> credit;  ///< all that it has given
  std::vector<Position> got;
  std::vector<Gap> gaps;
  std::vector<std::size_t> caught_up_after;  ///< for each `caught-up`, how many events it had by then
  int step_count = 0;
  int removal_count = 0;
  std::function<void()> on_step = [] {};
};

/// A request whose events are marked as those of `POST /v1/batch` are.
raft::Bytes atomic_batch_of(const std::vector<test::Event>& events) {
  const wire::PublishView request = test::view_of({.events = events});
  wire::PublishBuilder builder;
  for (std::uint32_t index = 0; index < request.event_count(); ++index) {
    const std::string mark = "0123456789abcdef " + std::to_string(index) + ' ' + std::to_string(events.size());
    wire::EventView event = request.event(index);
    event.headers.push_back({values::kBatchMark, mark});
    builder.add(event);
  }
  return builder.finish().value();
}

class LiveDelivery : public testing::Test {
 protected:
  enum class Marks : std::uint8_t { none = 1, batch = 2 };
  struct Stored {
    std::string topic;
    std::string key;
    Offset offset;
    Position position;
    std::size_t request = 0;
    bool leaves_batch_open = false;  ///< its index is not the last of its batch
  };

  LiveDelivery() {
    alone.unsettled = [this] { boost::asio::post(core, [this] { alone.node->settle(); }); };
    alone.restart();
    gateway = std::make_unique<Gateway>(core.get_executor(), *alone.node);
    ServiceConfig config;
    config.limits.bodies_bytes_max = std::size_t{1} << 20U;  // the thread may fall behind by 128 KiB
    thread = std::make_shared<NetThread>(0, net, std::make_shared<ServiceState>(config, *gateway));
    alone.join();
    alone.lead();
    run();
  }

  /// Each returns how many tasks have run.
  std::size_t run_core() {
    std::size_t count = 0;
    for (std::size_t ran = 1; ran > 0; count += ran) {
      alone.settle();
      core.restart();
      ran = core.poll();
    }
    return count;
  }
  std::size_t step_net() {
    net.restart();
    return net.poll_one();
  }
  void run() {
    while (run_core() + step_net() > 0) {}
  }

  /// Leaves the net thread alone.
  void publish(const std::vector<test::Event>& events, Marks marks = Marks::none) {
    const std::size_t place = marks == Marks::batch ? alone.write(*to_write_request(atomic_batch_of(events)))
                                                    : alone.publish({.events = events});
    run_core();
    for (int ticks = 0; ticks < 100 && alone.outcomes.at(place).empty(); ++ticks) {
      alone.tick();
      run_core();
    }
    // Nothing is stored if a topic is closed, or has just lost its partitions.
    const std::string& outcome = alone.outcomes.at(place);
    if (outcome.starts_with("topic_closed") || outcome.starts_with("moved_on")) { return; }
    std::istringstream results(outcome);
    std::string result;
    for (const test::Event& event : events) {
      ASSERT_TRUE(results >> result && result.contains('@')) << outcome;
      if (result.ends_with('d')) { continue; }
      log.push_back({event.topic, event.key, Offset{std::stoull(result)},
                     Position{std::stoull(result.substr(result.find('@') + 1))}, place,
                     marks == Marks::batch && &event != &events.back()});
    }
  }
  void remove(const std::string& topic) {
    alone.write(wire::TopicChange{.topic = topic, .action = wire::TopicAction::remove, .settings = {}});
    run_core();
  }

  Subscriber& subscribe(const std::vector<std::string>& patterns, From from = FromLatest{},
                        std::optional<std::uint64_t> credit = {}, std::optional<std::string> key = {}) {
    OpenedRead opened{.thread = thread, .plan = {}, .start = {}, .epoch = "e1"};
    opened.plan.selector = std::make_shared<const Selector>(test::selector_of(patterns));
    opened.plan.from = std::move(from);
    opened.plan.mode = Mode::stream;
    opened.plan.limit = kNoLimit;
    if (key) { opened.plan.filter = std::make_shared<const EventFilter>(EventFilter{.keys = {*key}}); }
    opened.plan.implies_until_last = opened.plan.single_topic().has_value();
    alone.node->start_read(*opened.plan.selector, opened.plan.from, [&](auto start) { opened.start = start.value(); });
    run_core();
    Subscriber& subscriber = subscribers.emplace_back(*thread);
    subscriber.start = opened.start.state.after;
    subscriber.credit = credit;
    subscriber.feed = subscriber.feeds.add(1, credit);
    subscriber.feeds.open(*subscriber.feed, std::make_shared<HttpSubscription>(std::move(opened), Rendering{}));
    return subscriber;
  }

  /// It has got the matching events in order, each once, or else a gap that names it. One that has ended has them up to
  /// its place.
  void check_complete(const Subscriber& subscriber) {
    const ReadScope& plan = subscriber.delivery().plan();
    auto got = subscriber.got.begin();
    for (const Stored& event : log) {
      const bool is_wanted =
          plan.selector->matches(event.topic) && (!plan.filter || plan.filter->keys.contains(event.key));
      if (event.position <= subscriber.start || !is_wanted) { continue; }
      if (subscriber.feed->is_removed() && event.position > subscriber.delivery().state().after) { break; }
      if (got != subscriber.got.end() && *got == event.position) {
        ++got;
        continue;
      }
      ASSERT_TRUE(std::ranges::any_of(subscriber.gaps,
                                      [&](const Gap& gap) {
                                        return gap.positions ? gap.positions->from <= event.position &&
                                                                   event.position <= gap.positions->to
                                                             : gap.from <= event.offset && event.offset <= gap.to;
                                      }))
          << plan.selector->text() << "has missed " << event.position.value;
    }
    ASSERT_TRUE(got == subscriber.got.end()) << plan.selector->text() << "has also got " << got->value;
  }

  [[nodiscard]] const Stored& stored_at(Position position) const {
    return *std::ranges::lower_bound(log, position, {}, &Stored::position);
  }
  /// By the rule of docs/api/publishing.md, it has applied no part of a batch, and holds none back while it is idle.
  void check_batches(const Subscriber& subscriber) const {
    const std::vector<Position>& got = subscriber.got;
    for (const std::size_t count : subscriber.caught_up_after) {
      if (count == 0 || count == got.size()) { continue; }
      ASSERT_NE(stored_at(got[count - 1]).request, stored_at(got[count]).request) << "before " << got[count].value;
    }
    if (subscriber.feed->is_live() && !got.empty() && stored_at(got.back()).leaves_batch_open) {
      ASSERT_EQ(subscriber.caught_up_after.back(), got.size()) << "nothing ends the batch of " << got.back().value;
    }
  }
  /// Requires that nobody has subscribed.
  void limit_channels(std::size_t events_max) { thread->live().router() = LiveRouter(events_max); }

  boost::asio::io_context net{1};
  boost::asio::io_context core{1};
  test::NodeFixture alone{{"n1"}};
  std::unique_ptr<Gateway> gateway;
  std::shared_ptr<NetThread> thread;
  std::list<Subscriber> subscribers;
  std::vector<Stored> log;
};

TEST_F(LiveDelivery, TheCoreDoesTheSameForAThousandSubscribersAsForOne) {
  const auto core_tasks = [this] {
    run();
    alone.publish({.events = {{.topic = "orders/new/7"}}});
    std::size_t count = 0;
    for (std::size_t ran = 1; ran > 0;) {
      ran = run_core();
      count += ran;
      ran += step_net();
    }
    return count;
  };
  subscribe({"orders/**"});
  const std::size_t for_one = core_tasks();
  for (int user = 0; user < 1000; ++user) { subscribe({"orders/*/7", "users/" + std::to_string(user)}); }
  EXPECT_EQ(core_tasks(), for_one);
  for (const Subscriber& subscriber : subscribers) { ASSERT_EQ(subscriber.got.back(), Position{2}); }
}

TEST_F(LiveDelivery, InARoundNobodyIsServedTwiceAndLateOnesGetAllThatHasCome) {
  for (int i = 0; i < 200; ++i) { subscribe({"scores"}); }
  run();
  std::vector<const Subscriber*> served;
  for (Subscriber& subscriber : subscribers) {
    subscriber.on_step = [&served, &subscriber] { served.push_back(&subscriber); };
  }
  for (int event = 0; event < 50; ++event) {
    publish({{.topic = "scores"}});
    step_net();
  }
  run();
  for (const Subscriber& subscriber : subscribers) { check_complete(subscriber); }
  for (const Subscriber* const waiting : {&subscribers.front(), &subscribers.back()}) {
    std::vector<const Subscriber*> since;
    const auto last = std::ranges::find(served.rbegin(), served.rend(), waiting).base();
    for (auto one = served.begin(); one != last; ++one) {
      if (*one == waiting) { since.clear(); }
      since.push_back(*one);
      ASSERT_LE(std::ranges::count(since, *one), 2);
    }
  }
}

TEST_F(LiveDelivery, ARemovalComesAfterTheEventsBeforeItAndCostsNoGap) {
  const Subscriber& subscriber = subscribe({"t"});
  run();
  publish({{.topic = "t"}});
  remove("t");
  run();
  EXPECT_EQ(subscriber.got.size(), 1U);
  EXPECT_EQ(subscriber.removal_count, 1);
  EXPECT_THAT(subscriber.gaps, testing::IsEmpty());
  publish({{.topic = "t"}});
  run();
  EXPECT_EQ(subscriber.got.size(), 2U);
  EXPECT_TRUE(subscriber.feed->is_live());
}

TEST_F(LiveDelivery, AThreadThatFallsBehindReadsByCursorAndJoinsAgain) {
  const Subscriber& subscriber = subscribe({"t"});
  run();
  for (int i = 0; i < 100; ++i) { publish({{.topic = "t", .body = std::string(4000, 'x')}}); }
  net.restart();
  net.poll();
  EXPECT_LT(subscriber.got.size(), 40U) << "the hand-over is bounded";
  EXPECT_FALSE(subscriber.feed->is_live());
  run();
  check_complete(subscriber);
  EXPECT_TRUE(subscriber.feed->is_live());
}

TEST_F(LiveDelivery, ASubscriberThatWaitsForAnOffsetGetsNothingBeforeIt) {
  const Subscriber& subscriber = subscribe({"t"}, FromOffset{Offset{2}});
  for (int i = 0; i < 4; ++i) {
    run();
    publish({{.topic = "t"}});
  }
  run();
  EXPECT_THAT(subscriber.got, testing::ElementsAre(Position{3}, Position{4}));
}

TEST_F(LiveDelivery, TheCursorOfAQuietKeyIsRenewedOnlyIfItHasPassedOtherKeys) {
  Subscriber& subscriber = subscribe({"t"}, FromLatest{}, {}, "quiet");
  run();
  publish({{.topic = "other"}, {.topic = "t", .key = "quiet"}});
  run();
  subscriber.feeds.renew_cursors();
  EXPECT_EQ(subscriber.caught_up_after.size(), 1U);
  publish({{.topic = "t", .key = "busy"}});
  run();
  subscriber.feeds.renew_cursors();
  subscriber.feeds.renew_cursors();
  EXPECT_EQ(subscriber.caught_up_after.size(), 2U);
  EXPECT_EQ(subscriber.delivery().position(), Position{3});
}

TEST_F(LiveDelivery, CaughtUpWaitsForTheEndOfABatchThatOverflowsTheChannels) {
  limit_channels(12);
  const Subscriber& subscriber = subscribe({"prices"});
  run();
  publish(std::vector<test::Event>(20, {.topic = "prices"}), Marks::batch);
  run();
  EXPECT_THAT(subscriber.caught_up_after, testing::ElementsAre(0, 20));
}

TEST_F(LiveDelivery, CaughtUpFollowsABatchWhoseLastEventIsNotForTheSubscriber) {
  const Subscriber& of_topic = subscribe({"t"});
  const Subscriber& of_key = subscribe({"t"}, FromLatest{}, {}, "a");
  const auto caught_up_counts = [&](const std::vector<test::Event>& events) {
    run();
    publish(events, Marks::batch);
    run();
    return std::pair(of_topic.caught_up_after.size() - 1, of_key.caught_up_after.size() - 1);
  };
  using Counts = std::pair<std::size_t, std::size_t>;
  EXPECT_EQ(caught_up_counts({{.topic = "audit"}, {.id = "fee", .key = "a"}}), Counts(0, 0)) << "the index shows it";
  EXPECT_EQ(caught_up_counts({{.key = "a"}, {.topic = "audit"}}), Counts(1, 1)) << "another topic";
  EXPECT_EQ(caught_up_counts({{.key = "a"}, {.id = "fee", .key = "a"}}), Counts(2, 2)) << "a duplicate";
  EXPECT_EQ(caught_up_counts({{.key = "a"}, {.key = "b"}}), Counts(2, 3)) << "another key";
}

TEST_F(LiveDelivery, TheEndOfABatchNeedsNoCredit) {
  publish({{.topic = "t"}, {.topic = "t"}, {.topic = "audit"}}, Marks::batch);
  const Subscriber& subscriber = subscribe({"t"}, FromEarliest{}, 2);
  run();
  EXPECT_THAT(subscriber.caught_up_after, testing::ElementsAre(2));
}

TEST_F(LiveDelivery, AnEventVisitsOnlyTheSubscribersOfItsKey) {
  for (int user = 0; user < 100; ++user) { subscribe({"orders"}, FromLatest{}, {}, std::to_string(user)); }
  run();
  publish({{.topic = "orders", .key = "7"}, {.topic = "orders", .key = "nobody's"}, {.topic = "orders", .key = "7"}});
  run();
  for (const Subscriber& subscriber : subscribers) {
    check_complete(subscriber);
    EXPECT_THAT(subscriber.gaps, testing::IsEmpty());
    EXPECT_EQ(subscriber.step_count, subscriber.delivery().plan().filter->single_key() == "7" ? 2 : 1);
  }
}

TEST_F(LiveDelivery, OffsetsOfOtherKeysAreNoGapAfterASubscriberHasFallenBehind) {
  Subscriber& subscriber = subscribe({"t"}, FromLatest{}, {}, "a");
  run();
  subscriber.stall();
  publish({{.key = "b"}, {.key = "a"}});
  run();
  subscriber.drain();
  run();
  EXPECT_THAT(subscriber.got, testing::ElementsAre(Position{2}));
  EXPECT_THAT(subscriber.gaps, testing::IsEmpty());
}

TEST_F(LiveDelivery, AnEventOfAnotherKeyThatClosesTheTopicFinishesTheSubscription) {
  const Subscriber& subscriber = subscribe({"t"}, FromLatest{}, {}, "a");
  run();
  publish({{.key = "a"}, {.key = "b", .closes = true}});
  run();
  EXPECT_THAT(subscriber.got, testing::ElementsAre(Position{1}));
  EXPECT_TRUE(subscriber.feed->is_removed());
}

TEST_F(LiveDelivery, AMemberWithSeveralKeysGetsEachOfTheirEventsOnce) {
  struct KeyedMember final : LiveRouter::Member {
    Position push(const Pushed& pushed) override {
      for (const ReadEvent& event : pushed.events) { got.push_back(event.position.value); }
      return pushed.to;
    }
    std::vector<std::uint64_t> got;
  };
  const Subscriber& other = subscribe({"t"}, FromLatest{}, {}, "b");
  run();
  LiveRouter& router = thread->live().router();
  KeyedMember keyed;
  ASSERT_TRUE(router.join(keyed, other.delivery().plan().selector, {}, raft::Index{1000},
                          std::make_shared<const EventFilter>(EventFilter{.keys = {"a", "b"}})));
  publish({{.key = "b"}, {.key = "c"}, {.key = "a"}});
  run();
  router.leave(keyed);
  publish({{.key = "a"}, {.key = "b"}});
  run();
  EXPECT_THAT(keyed.got, testing::ElementsAre(1, 3));
  check_complete(other);
}

TEST_F(LiveDelivery, CreditDoesNotLimitHowManyEventsOfOtherKeysAReadPasses) {
  publish(std::vector<test::Event>(400, {.key = "other"}));
  publish({{.key = "a"}, {.key = "a"}});
  const Subscriber& unlimited = subscribe({"t"}, FromEarliest{}, {}, "a");
  const Subscriber& limited = subscribe({"t"}, FromEarliest{}, 1, "a");
  run();
  EXPECT_THAT(limited.got, testing::ElementsAre(Position{401}));
  EXPECT_LE(limited.step_count, unlimited.step_count + 3);
}

class LiveProperty : public LiveDelivery, public testing::WithParamInterface<std::uint64_t> {
 protected:
  std::size_t below(std::size_t end) { return dice() % end; }
  std::string any_topic() { return kTopics.at(below(kTopics.size())); }

  void publish_some() {
    std::vector<test::Event> events(1 + below(below(4) == 0 ? 20 : 2));
    for (test::Event& event : events) {
      const std::size_t id = below(8) == 0 ? below(log.size() + 1) : 1'000'000 + ++id_count;
      event = {.topic = any_topic(),
               .id = std::to_string(id),
               .body = std::string(id % 5 == 0 ? 6000 : 5, 'x'),
               .key = "k" + std::to_string(id % 3)};
      event.closes = event.topic == "c" && id % 17 == 0;
    }
    publish(events, events.size() > 1 && below(4) > 0 ? Marks::batch : Marks::none);
  }

  void subscribe_one() {
    const std::vector<std::vector<std::string>> selectors{{any_topic()}, {"a/*"}, {"*/1"}, {"**"}, {"a/1", "a/**"}};
    const auto& patterns = selectors.at(below(selectors.size()));
    const auto credit = below(3) == 0 ? std::optional<std::uint64_t>(below(5)) : std::nullopt;
    const auto key = below(3) == 0 ? std::optional("k" + std::to_string(below(3))) : std::nullopt;
    subscribe(patterns, FromLatest{}, credit, key);
  }

  void disturb(Subscriber& subscriber) {
    const std::size_t what = below(12);
    if (what == 0) {
      // As when its caller loses the right to the topic.
      subscriber.feeds.remove(*subscriber.feed);
      subscriber.on_step = [] { ADD_FAILURE() << "it has been removed"; };
      check_credit(subscriber);
      if (below(2) == 0) {
        subscribers.remove_if([&](const Subscriber& one) { return &one == &subscriber; });
      }
    } else if (what < 3) {
      subscriber.stall();
    } else if (what < 7) {
      subscriber.drain();
    } else if (what < 8) {
      subscriber.feeds.renew_cursors();
    } else {
      give_credit(subscriber, below(30));
    }
  }
  static void give_credit(Subscriber& subscriber, std::uint64_t count) {
    if (!subscriber.credit || subscriber.feed->is_removed()) { return; }
    check_credit(subscriber);
    *subscriber.credit += count;
    subscriber.feeds.add_credit(*subscriber.feed, count);
  }
  static void check_credit(const Subscriber& subscriber) {
    EXPECT_LE(subscriber.got.size(), subscriber.credit.value_or(kNoLimit));
  }

  /// a/1 has partitions, a/2 keeps few events, b/1 expires, and c is closed now and then.
  void configure() {
    alone.write(wire::TopicChange{.topic = "a/1", .settings = {}, .partitions = 3});
    wire::TopicChange retention{.topic = "a/2", .settings = {}};
    retention.settings.count = {.kind = wire::Setting::Kind::value, .value = 5};
    alone.write(retention);
    wire::TopicChange expiry{.topic = "b/*", .settings = {}};
    expiry.settings.expire_ms = 1'000;
    alone.write(expiry);
    run_core();
  }

  const std::vector<std::string> kTopics{"a/1", "a/2", "b/1", "c"};
  std::mt19937_64 dice{test::seed_or(0) + GetParam()};
  std::size_t id_count = 0;
};

TEST_P(LiveProperty, EachSubscriberGetsEveryEventOnceAndInOrderOrAGapAndEachBatchWhole) {
  if (GetParam() % 2 == 0) { limit_channels(10 + below(60)); }
  configure();
  for (int step = 0; step < 600; ++step) {
    const std::size_t what = below(100);
    if (what < 35) {
      publish_some();
    } else if (what < 41 || subscribers.empty()) {
      subscribe_one();
    } else if (what < 43) {
      remove(any_topic());
    } else if (what < 46) {
      alone.tick(150);
    } else if (what < 65) {
      disturb(*std::next(subscribers.begin(), static_cast<std::ptrdiff_t>(below(subscribers.size()))));
    } else if (what < 70) {
      run();
      for (const Subscriber& subscriber : subscribers) { check_batches(subscriber); }
    } else {
      for (std::size_t count = below(6); count > 0; --count) { below(3) == 0 ? run_core() : step_net(); }
    }
  }
  for (Subscriber& subscriber : subscribers) {
    give_credit(subscriber, 1'000'000);
    subscriber.drain();
  }
  run();
  // A reader whose last read found no room continues after a pause.
  while (thread->turns()->waiting() > 0) {
    net.restart();
    ASSERT_EQ(net.run_one(), 1U);
    run();
  }
  for (const Subscriber& subscriber : subscribers) {
    check_complete(subscriber);
    check_batches(subscriber);
    EXPECT_NE(subscriber.feed->is_live(), subscriber.feed->is_removed());
  }
  EXPECT_EQ(thread->live().router().held_events(), 0U);
  subscribers.clear();
  EXPECT_EQ(thread->live().router().route_count(), 0U);
}
INSTANTIATE_TEST_SUITE_P(Seeds, LiveProperty, testing::Range<std::uint64_t>(1, 13));

}  // namespace
}  // namespace weir::broker::http
