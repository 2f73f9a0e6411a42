// The delivery loop between a node and transports without sockets: pushing, falling behind and joining again. One
// thread plays the core and the net thread, each of which runs only when the test says so.
#include <gmock/gmock.h>
#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <list>
#include <memory>
#include <random>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/http/connection/feeds.hpp"
#include "tests/sim/mutants/mutants.hpp"
#include "tests/sim/mutants/woven.hpp"
#include "tests/support/core/node_fixture.hpp"
#include "values/event_marks.hpp"
#include "values/partition_name.hpp"

namespace {
/// The mistake of delivery_mistakes.diff that is being made, if any.
std::string_view delivery_mistake;
}  // namespace

bool weir::sim::is_switched_on(std::string_view mistake) {
  return mistake == delivery_mistake;
}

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
    for (const RetractionNotice& notice : step.notices) {
      removal_count += notice.what.positions.empty() ? 1 : 0;
      for (const std::uint64_t position : notice.what.positions) { EXPECT_TRUE(retracted.emplace(position).second); }
    }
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
  std::set<Position> gone_at_start;     ///< behind `start`
  std::optional<std::uint64_t> credit;  ///< all that it has given
  std::vector<Position> got;
  std::set<std::uint64_t> retracted;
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

/// A node, a net thread and its subscribers.
class LiveNode {
 protected:
  enum class Marks : std::uint8_t { none = 1, batch = 2 };
  struct Stored {
    std::string topic;
    std::string key;
    std::vector<std::pair<std::string, std::string>> headers;
    Offset offset;
    Position position;
    std::size_t request = 0;
    bool leaves_batch_open = false;  ///< its index is not the last of its batch
    bool is_removed = false;
    bool is_retracted = false;  ///< its removal has found it
  };

  LiveNode() {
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

  /// After many ticks in a row, the node holds writes back for a while.
  std::string await_outcome(std::size_t place) {
    run_core();
    for (int ticks = 0; ticks < 100 && alone.outcomes.at(place).empty(); ++ticks) {
      alone.tick();
      run_core();
    }
    return alone.outcomes.at(place);
  }

  /// Leaves the net thread alone.
  void publish(const std::vector<test::Event>& events, Marks marks = Marks::none) {
    const std::size_t place = marks == Marks::batch ? alone.write(*to_write_request(atomic_batch_of(events)))
                                                    : alone.publish({.events = events});
    const std::string outcome = await_outcome(place);
    // Nothing is stored if a topic is closed, or has just lost its partitions.
    if (outcome.starts_with("topic_closed") || outcome.starts_with("moved_on")) { return; }
    std::istringstream results(outcome);
    std::string result;
    for (const test::Event& event : events) {
      ASSERT_TRUE(results >> result && result.contains('@')) << outcome;
      if (result.ends_with('d')) { continue; }
      log.push_back({event.topic, event.key, event.headers, Offset{std::stoull(result)},
                     Position{std::stoull(result.substr(result.find('@') + 1))}, place,
                     marks == Marks::batch && &event != &events.back()});
    }
  }
  void remove(const std::string& topic) {
    alone.write(wire::TopicChange{.topic = topic, .action = wire::TopicAction::remove, .settings = {}});
    run_core();
  }
  /// Does nothing if the event is gone already.
  void remove_event(Stored& event) {
    const ReadBatch page = read_page(event.position.prev());
    if (page.events.empty() || page.events.front().position != event.position) { return; }
    const ReadEvent& found = page.events.front();
    wire::TopicChange change{.topic = event.topic, .action = wire::TopicAction::remove_events, .settings = {}};
    change.removal.events.push_back({found.position, found.offset, values::split_partition(found.view().topic).number});
    // Its topic may expire meanwhile.
    const std::string outcome = await_outcome(alone.write(change));
    ASSERT_THAT(outcome, testing::AnyOf(testing::StartsWith("unchanged"), testing::StartsWith("no_topic")));
    event.is_removed = true;
    event.is_retracted = alone.node->state().tables().removed_events.contains(event.position);
  }

  ReadBatch read_page(Position after) {
    run_core();  // applies what ticks have proposed, such as an expiry
    std::optional<ReadBatch> page;
    alone.node->read(test::selector_of({"**"}), {.after = after, .known_losses = wire::kAllLosses}, {.events_max = 100},
                     [&page](auto batch) { page = std::move(batch).value(); });
    run_core();
    return std::move(page).value();
  }

  /// The events of all topics that pages return now, without a filter.
  std::set<Position> read_pages() {
    std::set<Position> read;
    for (ReadBatch page; !page.up_to_date;) {
      page = read_page(page.next.after);
      for (const ReadEvent& event : page.events) { read.insert(event.position); }
    }
    return read;
  }

  Subscriber& subscribe(const std::vector<std::string>& patterns, From from = FromLatest{},
                        std::optional<std::uint64_t> credit = {}, EventFilter filter = {},
                        Removals removals = Removals::ignored) {
    OpenedRead opened{.thread = thread, .plan = {}, .start = {}, .epoch = "e1"};
    opened.plan.selector = std::make_shared<const Selector>(test::selector_of(patterns));
    opened.plan.from = std::move(from);
    opened.plan.mode = Mode::stream;
    opened.plan.limit = kNoLimit;
    opened.plan.removals = removals;
    if (filter != EventFilter{}) { opened.plan.filter = std::make_shared<const EventFilter>(std::move(filter)); }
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

  /// One that has ended wants nothing behind its place.
  [[nodiscard]] static bool wants(const Subscriber& subscriber, const Stored& event) {
    const ReadScope& plan = subscriber.delivery().plan();
    if (event.position <= subscriber.start || subscriber.gone_at_start.contains(event.position)) { return false; }
    if (subscriber.feed->is_removed() && event.position > subscriber.delivery().state().after) { return false; }
    if (!plan.selector->matches(event.topic)) { return false; }
    if (!plan.filter) { return true; }
    const auto is_named = [&plan](const auto& header) {
      const auto wanted = plan.filter->headers.find(header.first);
      return wanted != plan.filter->headers.end() && wanted->second.contains(header.second);
    };
    return (plan.filter->keys.empty() || plan.filter->keys.contains(event.key)) &&
           std::cmp_equal(std::ranges::count_if(event.headers, is_named), plan.filter->headers.size());
  }

  /// It has got the matching events in order, each once, or else a gap that names it. It may lack removed ones.
  void check_complete(const Subscriber& subscriber) {
    const ReadScope& plan = subscriber.delivery().plan();
    auto got = subscriber.got.begin();
    for (const Stored& event : log) {
      if (!wants(subscriber, event)) { continue; }
      if (got != subscriber.got.end() && *got == event.position) {
        ++got;
        continue;
      }
      if (event.is_removed) { continue; }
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

class LiveDelivery : public testing::Test, protected LiveNode {};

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

TEST_F(LiveDelivery, ARemovalCostsOnlyThoseWhoFollowItAStep) {
  const Subscriber& plain = subscribe({"a/*"});
  const Subscriber& elsewhere = subscribe({"b/*"}, FromLatest{}, {}, {}, Removals::followed);
  const Subscriber& pattern = subscribe({"a/*"}, FromLatest{}, {}, {.keys = {"other"}}, Removals::followed);
  const Subscriber& single = subscribe({"a/1"}, FromLatest{}, {}, {}, Removals::followed);
  publish({{.topic = "a/1"}});
  run();
  const int steps = plain.step_count + elsewhere.step_count;
  remove_event(log.back());
  remove("a/1");
  run();
  EXPECT_EQ(plain.step_count + elsewhere.step_count, steps);
  for (const Subscriber* const follower : {&pattern, &single}) {
    EXPECT_THAT(follower->retracted, testing::ElementsAre(1U));
    EXPECT_EQ(follower->removal_count, 1);
    EXPECT_TRUE(follower->feed->is_live());
  }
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
  Subscriber& subscriber = subscribe({"t"}, FromLatest{}, {}, {.keys = {"quiet"}});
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
  const Subscriber& of_key = subscribe({"t"}, FromLatest{}, {}, {.keys = {"a"}});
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

TEST_F(LiveDelivery, CaughtUpFollowsABatchWhoseLastEventIsRemovedBeforeItIsRead) {
  Subscriber& subscriber = subscribe({"t"});
  run();
  subscriber.stall();
  publish({{.key = "a"}, {.key = "b"}}, Marks::batch);
  run();
  remove_event(log.back());
  subscriber.drain();
  run();
  EXPECT_THAT(subscriber.got, testing::ElementsAre(Position{1}));
  EXPECT_THAT(subscriber.caught_up_after, testing::ElementsAre(0, 1));
}

TEST_F(LiveDelivery, TheEndOfABatchNeedsNoCredit) {
  publish({{.topic = "t"}, {.topic = "t"}, {.topic = "audit"}}, Marks::batch);
  const Subscriber& subscriber = subscribe({"t"}, FromEarliest{}, 2);
  run();
  EXPECT_THAT(subscriber.caught_up_after, testing::ElementsAre(2));
}

TEST_F(LiveDelivery, AnEventVisitsOnlyTheSubscribersOfItsKey) {
  for (int user = 0; user < 100; ++user) { subscribe({"orders"}, FromLatest{}, {}, {.keys = {std::to_string(user)}}); }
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
  Subscriber& subscriber = subscribe({"t"}, FromLatest{}, {}, {.keys = {"a"}});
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
  const Subscriber& subscriber = subscribe({"t"}, FromLatest{}, {}, {.keys = {"a"}});
  run();
  publish({{.key = "a"}, {.key = "b", .closes = true}});
  run();
  EXPECT_THAT(subscriber.got, testing::ElementsAre(Position{1}));
  EXPECT_TRUE(subscriber.feed->is_removed());
}

TEST_F(LiveDelivery, AnEventVisitsOnlyTheFiltersThatHaveItsKeyAmongSeveral) {
  for (int user = 0; user < 100; ++user) {
    subscribe({"t"}, FromLatest{}, {}, {.keys = {std::to_string(user), std::to_string(user + 1)}});
  }
  run();
  publish({{.key = "8"}, {.key = "nobody's"}, {.key = "7"}});
  run();
  EXPECT_EQ(thread->live().router().filters().counts().visits, 4U);
  subscribers.erase(std::next(subscribers.begin(), 6));
  publish({{.key = "7"}});
  run();
  EXPECT_EQ(thread->live().router().filters().counts().visits, 5U);
  for (const Subscriber& subscriber : subscribers) { check_complete(subscriber); }
}

TEST_F(LiveDelivery, EqualHeaderFiltersAreEvaluatedOnceForAnEvent) {
  const EventFilter::Headers failed{{"status", {"failed"}}};
  for (int user = 0; user < 100; ++user) {
    subscribe({"t"}, FromLatest{}, {}, {.headers = failed});
    subscribe({"t", "users/" + std::to_string(user)}, FromLatest{}, {}, {.headers = failed});
    subscribe({"t"}, FromLatest{}, {}, {.keys = {"a", std::to_string(user)}, .headers = failed});
  }
  run();
  publish({{.key = "a", .headers = {{"status", "paid"}}}, {.key = "a", .headers = {{"status", "failed"}}}});
  run();
  EXPECT_EQ(thread->live().router().filters().counts().evaluations, 1U) << "the first event finds no filter";
  for (const Subscriber& subscriber : subscribers) { ASSERT_THAT(subscriber.got, testing::ElementsAre(Position{2})); }
}

TEST_F(LiveDelivery, AnEventDoesNotVisitTheFiltersOfOtherValuesOfAHeader) {
  for (int user = 0; user < 100; ++user) {
    subscribe({"t"}, FromLatest{}, {}, {.headers = {{"status", {"failed"}}, {"user", {std::to_string(user)}}}});
  }
  run();
  publish({{.headers = {{"status", "failed"}, {"user", "7"}}}});
  run();
  EXPECT_LE(thread->live().router().filters().counts().visits, 2U);
  for (const Subscriber& subscriber : subscribers) { check_complete(subscriber); }
}

TEST_F(LiveDelivery, ARepeatedHeaderDeliversItsEventOnce) {
  const Subscriber& subscriber = subscribe({"t"}, FromLatest{}, {}, {.headers = {{"status", {"failed", "lost"}}}});
  run();
  publish({{.headers = {{"status", "lost"}, {"Status", "lost"}, {"status", "failed"}}},
           {.headers = {{"status", "failed"}, {"status", "paid"}}},
           {.headers = {{"Status", "failed"}}}});
  run();
  EXPECT_THAT(subscriber.got, testing::ElementsAre(Position{1}, Position{3}));
}

TEST_F(LiveDelivery, FiltersThatRejectALargeEntryReadItByCursorInsteadOfHoldingTheThread) {
  limit_channels(10);
  for (int user = 0; user < 20; ++user) {
    subscribe({"t"}, FromLatest{}, {}, {.keys = {"a"}, .headers = {{"user", {std::to_string(user)}}}});
  }
  run();
  std::vector<test::Event> events(100, {.key = "a"});
  events.back().headers = {{"user", "7"}};
  publish(events);
  run();
  const FilterIndex::Counts counts = thread->live().router().filters().counts();
  EXPECT_LT(counts.lookups + counts.visits, events.size());
  for (const Subscriber& subscriber : subscribers) {
    check_complete(subscriber);
    EXPECT_TRUE(subscriber.feed->is_live());
  }
}

TEST_F(LiveDelivery, CreditDoesNotLimitHowManyEventsOfOtherKeysAReadPasses) {
  publish(std::vector<test::Event>(400, {.key = "other"}));
  publish({{.key = "a"}, {.key = "a"}});
  const Subscriber& unlimited = subscribe({"t"}, FromEarliest{}, {}, {.keys = {"a"}});
  const Subscriber& limited = subscribe({"t"}, FromEarliest{}, 1, {.keys = {"a"}});
  run();
  EXPECT_THAT(limited.got, testing::ElementsAre(Position{401}));
  EXPECT_LE(limited.step_count, unlimited.step_count + 3);
}

/// Random publishes, removals and subscribers, with checks of what each one gets.
class LiveHistory : LiveNode {
 public:
  explicit LiveHistory(std::uint64_t seed) : dice(seed) {
    if (seed % 2 == 0) { limit_channels(10 + below(60)); }
    configure();
  }

  void play() {
    for (int step = 0; step < 600; ++step) { take_step(); }
    let_all_catch_up();
    const std::set<Position> paged = read_pages();
    for (const Subscriber& subscriber : subscribers) {
      check_complete(subscriber);
      check_against(paged, subscriber);
      check_batches(subscriber);
      EXPECT_NE(subscriber.feed->is_live(), subscriber.feed->is_removed());
    }
    EXPECT_EQ(thread->live().router().held_events(), 0U);
    subscribers.clear();
    EXPECT_EQ(thread->live().router().route_count(), 0U);
    EXPECT_TRUE(thread->live().router().filters().is_empty());
  }

 private:
  void take_step() {
    const std::size_t what = below(100);
    if (what < 33) {
      publish_some();
    } else if (what < 41 || subscribers.empty()) {
      subscribe_one();
    } else if (what < 43) {
      remove(kTopics.at(below(kTopics.size() - 1)));
    } else if (what < 46) {
      alone.tick(150);
    } else if (what < 51 && !log.empty()) {
      // Often the last one of a batch.
      remove_event(below(2) == 0 ? log.back() : log.at(below(log.size())));
    } else if (what < 69) {
      disturb(*std::next(subscribers.begin(), static_cast<std::ptrdiff_t>(below(subscribers.size()))));
    } else if (what < 76) {
      run();
      for (const Subscriber& subscriber : subscribers) { check_batches(subscriber); }
    } else {
      for (std::size_t count = below(6); count > 0; --count) { below(3) == 0 ? run_core() : step_net(); }
    }
  }

  void let_all_catch_up() {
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
  }

  /// Of the events that pages return, it has exactly those that it wants. No gap excuses any of them.
  void check_against(const std::set<Position>& paged, const Subscriber& subscriber) const {
    for (const Position position : paged) {
      const Stored& event = stored_at(position);
      ASSERT_FALSE(event.is_removed) << position.value;
      ASSERT_EQ(std::ranges::binary_search(subscriber.got, position), wants(subscriber, event)) << position.value;
    }
    const bool follows = subscriber.delivery().plan().removals == Removals::followed;
    for (const Position position : subscriber.feed->is_removed() ? std::vector<Position>() : subscriber.got) {
      ASSERT_EQ(subscriber.retracted.contains(position.value), follows && stored_at(position).is_retracted);
    }
    for (const Gap& gap : subscriber.gaps) { ASSERT_NE(gap.topic, kTopics.back()) << "it loses nothing"; }
  }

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
      for (const char* const name : {"shop", "status"}) {
        if (below(3) > 0) { event.headers.emplace_back(name, std::to_string(below(3))); }
      }
      event.closes = event.topic == "c" && id % 17 == 0;
    }
    publish(events, events.size() > 1 && below(4) > 0 ? Marks::batch : Marks::none);
  }

  EventFilter any_filter() {
    EventFilter filter;
    const std::size_t kind = below(6);
    for (std::size_t count = kind == 0 || kind == 1 ? 1 + below(2) : 0; count > 0; --count) {
      filter.keys.insert("k" + std::to_string(below(4)));
    }
    for (std::size_t count = kind == 1 || kind == 2 ? 1 + below(3) : 0; count > 0; --count) {
      EventFilter::Values& wanted = filter.headers[below(2) == 0 ? "shop" : "status"];
      wanted.insert(std::to_string(below(3)));
    }
    return filter;
  }

  void subscribe_one() {
    const std::vector<std::vector<std::string>> selectors{{any_topic()}, {"d"},  {"a/*"},
                                                          {"*/1"},       {"**"}, {"a/1", "a/**"}};
    const auto& patterns = selectors.at(below(selectors.size()));
    const auto credit = below(3) == 0 ? std::optional<std::uint64_t>(below(5)) : std::nullopt;
    const Removals removals = subscribers.size() % 3 == 1 ? Removals::followed : Removals::ignored;
    if (below(4) > 0) {
      subscribe(patterns, FromLatest{}, credit, any_filter(), removals);
      return;
    }
    const std::set<Position> paged = read_pages();
    Subscriber& subscriber = subscribe(patterns, FromEarliest{}, credit, any_filter(), removals);
    for (const Stored& event : log) {
      if (!paged.contains(event.position)) { subscriber.gone_at_start.insert(event.position); }
    }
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

  /// a/1 has partitions, a/2 keeps few events, b/1 expires, and c is closed now and then. Only d is never deleted.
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

  const std::vector<std::string> kTopics{"a/1", "a/2", "b/1", "c", "d"};
  std::mt19937_64 dice;
  std::size_t id_count = 0;
};

class LiveProperty : public testing::TestWithParam<std::uint64_t> {};

TEST_P(LiveProperty, EachSubscriberGetsWhatItsFilterSelectsOnceAndInOrderOrAGapAndEachBatchWhole) {
  LiveHistory(test::seed_or(0) + GetParam()).play();
}
INSTANTIATE_TEST_SUITE_P(Seeds, LiveProperty, testing::Range<std::uint64_t>(1, 13));

TEST(LiveMistakes, ThePropertyNoticesEach) {
  // Most are noticed with the first seed.
  constexpr std::uint64_t kSeedsMax = 40;
  for (const sim::MutantRow& mistake : sim::woven_mistakes()) {
    testing::TestPartResultArray failures;
    for (std::uint64_t seed = 1; seed <= kSeedsMax && failures.size() == 0; ++seed) {
      const testing::ScopedFakeTestPartResultReporter reporter(&failures);
      delivery_mistake = mistake.name;
      LiveHistory(seed).play();
      delivery_mistake = {};
    }
    ASSERT_GT(failures.size(), 0) << mistake.name << " survives: " << mistake.what;
    RecordProperty(std::string(mistake.name), failures.GetTestPartResult(0).summary());
  }
}

}  // namespace
}  // namespace weir::broker::http
