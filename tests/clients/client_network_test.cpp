// The library behind proxies, on connections that go silent, with a sign-in that fails, and under a rate limit.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <future>
#include <set>
#include <stdexcept>
#include <thread>

#include "clients/cpp/batch_publisher.hpp"
#include "clients/cpp/sign_in.hpp"
#include "clients/cpp/subscription.hpp"
#include "clients/cpp/worker.hpp"
#include "tests/clients/fake_broker.hpp"
#include "tests/clients/run_cli.hpp"
#include "values/base64.hpp"

namespace weir::client::network_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using test::FakeAnswer;
using test::FakeBroker;
using test::FakeRequest;
using test::FakeSocket;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr seconds kAmple{30};
constexpr auto kConfirmed = R"({"op":"subscribed","sid":1,"cursor":"e7.0"})";
constexpr auto kOneEvent = R"({"op":"event","sid":1,"topic":"t","offset":0,"cursor":"e7.1","data":1})";

ClientOptions patient(std::vector<Endpoint> servers) {
  return {.servers = std::move(servers), .deadline = kAmple, .connect_timeout = kAmple, .learning = Learning::off};
}

FakeAnswer accept_event(const FakeRequest&) {
  return {.status = 201, .body = R"({"topic":"t","offset":0,"id":null,"duplicate":false})"};
}

void send_one_event(FakeSocket& socket) {
  socket.read();
  socket.send(kConfirmed);
  socket.send(kOneEvent);
  while (!socket.read().empty()) {}
}

/// Calls `next` with this timeout until it has an event. Returns "event", or why there is none.
std::string await_event(Subscription& subscription, milliseconds timeout = kAmple) {
  for (const auto end = Clock::now() + kAmple; Clock::now() < end;) {
    const auto notice = subscription.next(timeout);
    if (!notice) { return notice.error().text; }
    if (*notice && std::holds_alternative<ReceivedEvent>(**notice)) { return "event"; }
  }
  return "nothing";
}

std::string jwt_lasting(seconds life, const std::string& subject = "ann") {
  const auto exp = std::chrono::system_clock::to_time_t(std::chrono::system_clock::now() + life);
  std::string claims;
  values::append_base64(claims, R"({"sub":")" + subject + R"(","exp":)" + std::to_string(exp) + "}");
  std::erase(claims, '=');
  return "e30." + claims + ".c2ln";
}

/// A server that needs this long for each request, as when a proxy has buffered the upload.
FakeBroker::OnRequest taking(milliseconds time) {
  return [time](const FakeRequest& request) {
    std::promise<void> never;
    never.get_future().wait_for(time);
    return accept_event(request);
  };
}

TEST(Tries, GetLongerUntilOneOutlastsAHiddenUpload) {
  const FakeBroker broker(taking(milliseconds(150)));
  ClientOptions options = patient({broker.endpoint()});
  options.answer_timeout = milliseconds(50);
  const auto published = Client(options).publish("t", {.id = "1"});
  EXPECT_TRUE(published) << published.error().text;
}

TEST(Tries, ALargeOneThatCannotBeRetriedHasTheWholeDeadline) {
  const FakeBroker broker(taking(milliseconds(150)));
  ClientOptions options = patient({broker.endpoint()});
  options.answer_timeout = milliseconds(10);
  EXPECT_TRUE(Client(options).publish("t", {.data = std::string(100'000, 'x')}));
  EXPECT_THAT(broker.requests(), SizeIs(1));
}

TEST(Tries, TheCallAfterALostResponseGoesToAnotherMember) {
  const FakeBroker mute([](const FakeRequest&) { return FakeAnswer{.then = FakeAnswer::Then::say_nothing_and_close}; });
  const FakeBroker other(accept_event);
  Client client(patient({mute.endpoint(), other.endpoint()}));
  EXPECT_EQ(client.publish("t", {}).error().code, errc::outcome_unknown);
  EXPECT_TRUE(client.publish("t", {}));
}

/// Lets each user of the retry rule try until it gives up, and returns its error.
using Try = Error (*)(const ClientOptions&);
constexpr std::array<Try, 3> kUsersOfTries = {
    [](const ClientOptions& options) { return Client(options).publish("t", {.id = "1"}).error(); },
    [](const ClientOptions& options) {
      return Subscription(options, {.pattern = "t", .from = {}, .connect_for = kAmple}).next(kAmple).error();
    },
    [](const ClientOptions& options) {
      BatchPublisher publisher(options);
      EXPECT_TRUE(publisher.publish("t", std::vector{OutgoingEvent{.id = "1"}}));
      return publisher.next(kAmple).value().published.error();
    }};

FakeAnswer problem_of(unsigned status, const std::string& name, const std::string& more = {}) {
  return {.status = status, .body = R"({"type":"urn:weir:problem:)" + name + '"' + more + "}"};
}

TEST(Tries, AreTheSameForClientsSubscriptionsAndBatchPublishers) {
  struct Row {
    FakeAnswer first;
    std::size_t of_same_member;  // requests, until one is forbidden
    std::size_t of_other_member;
  };
  const std::string soon = R"(,"retry_after_ms":1)";
  const std::vector<Row> rows = {{problem_of(503, "no-leader", soon), 1, 1},
                                 {problem_of(503, "overloaded", soon), 1, 1},
                                 {problem_of(503, "draining", R"(,"retry_after_ms":5000)"), 1, 1},
                                 {problem_of(504, "outcome-unknown"), 1, 1},
                                 {problem_of(408, "timeout"), 1, 1},
                                 {problem_of(429, "quota", soon), 1, 1},
                                 {problem_of(429, "rate-limited", soon), 2, 0},
                                 {problem_of(429, "quota-exceeded"), 1, 0},
                                 {problem_of(400, "bad-request"), 1, 0},
                                 {{.status = 429}, 1, 1},
                                 {{.status = 502}, 1, 1},
                                 {{.then = FakeAnswer::Then::say_nothing_and_close}, 1, 1}};
  for (const Row& row : rows) {
    for (std::size_t user = 0; user < kUsersOfTries.size(); ++user) {
      SCOPED_TRACE(std::to_string(user) + ": " + std::to_string(row.first.status) + row.first.body);
      std::atomic<int> asked = 0;
      const auto respond = [&](const FakeRequest&) { return ++asked == 1 ? row.first : problem_of(403, "forbidden"); };
      const FakeBroker same(respond);
      const FakeBroker other(respond);
      EXPECT_EQ(kUsersOfTries.at(user)(patient({same.endpoint(), other.endpoint()})).code, errc::refused);
      EXPECT_THAT(same.requests(), SizeIs(row.of_same_member));
      EXPECT_THAT(other.requests(), SizeIs(row.of_other_member));
    }
  }
}

TEST(Tries, NeedAServer) {
  for (const Try user : kUsersOfTries) { EXPECT_EQ(user(patient({})).code, errc::bad_argument); }
}

TEST(Tries, PauseAfterEachRoundWithJitterAndABound) {
  std::set<milliseconds> pauses;
  for (int i = 0; i < 100; ++i) { pauses.insert(backoff(2, seconds(1))); }
  EXPECT_GT(pauses.size(), 10U);
  EXPECT_GE(*pauses.begin(), milliseconds(100));
  EXPECT_LE(*pauses.rbegin(), milliseconds(200));
  EXPECT_LE(backoff(1'000'000, seconds(1)), seconds(1));

  Members members({{.host = "a", .port = 1}, {.host = "b", .port = 1}});
  Tries tries(kAmple, kAmple);
  for (const int least_ms : {25, 50, 100, 200, 400, 500, 500}) {
    const Deadline at_once = tries.next(members).at;
    EXPECT_LE(at_once, Clock::now());
    EXPECT_GE(tries.next(members).at, at_once + milliseconds(least_ms));
  }
}

TEST(BadGateway, IsALostResponse) {
  std::atomic<int> asked = 0;
  const FakeBroker proxy(
      [&](const FakeRequest& request) { return ++asked < 3 ? FakeAnswer{.status = 502} : accept_event(request); });
  Client client(patient({proxy.endpoint()}));
  EXPECT_EQ(client.publish("t", {}).error().code, errc::outcome_unknown);
  EXPECT_TRUE(client.publish("t", {.id = "1"}));
}

TEST(BadGateway, DoesNotEndASubscriptionThatIsPolledBriefly) {
  for (const unsigned status : {408U, 429U, 502U}) {
    const FakeBroker proxy([status](const FakeRequest&) { return FakeAnswer{.status = status}; });
    Subscription subscription(patient({proxy.endpoint()}), {.pattern = "t", .from = {}, .connect_for = kAmple});
    while (proxy.requests().size() < 2) { ASSERT_TRUE(subscription.next(milliseconds(10))) << status; }
    EXPECT_FALSE(subscription.is_subscribed());
  }
}

TEST(Stall, ASubscriptionLeavesAConnectionThatIgnoresItsPing) {
  std::atomic<int> connections = 0;
  std::promise<void> resumed;
  const FakeBroker broker(accept_event, [&](FakeSocket& socket) {
    if (++connections > 1) { return send_one_event(socket); }
    socket.read();
    socket.send(kConfirmed);
    resumed.get_future().wait();
  });
  Subscription subscription(patient({broker.endpoint()}),
                            {.pattern = "t", .from = {}, .idle_timeout = milliseconds(500)});
  EXPECT_EQ(await_event(subscription), "event");
  resumed.set_value();
}

TEST(Subscribed, CanBeAwaitedWithoutLosingAnEvent) {
  const FakeBroker broker(accept_event, send_one_event);
  Subscription subscription(patient({broker.endpoint()}), {.pattern = "t", .from = {}});
  EXPECT_FALSE(subscription.is_subscribed());
  EXPECT_TRUE(subscription.wait_subscribed(kAmple).value());
  EXPECT_EQ(subscription.cursor(), "e7.0");
  EXPECT_EQ(await_event(subscription), "event");
  EXPECT_EQ(test::run_cli_at(broker.endpoint(), "sub", {"t", "--announce", "--count", "1"}).err, "subscribed\n");
}

TEST(ServerPath, IsParsedAndShown) {
  EXPECT_EQ(parse_endpoint("https://a.example/api/weir/")->text(), "https://a.example:443/api/weir");
  EXPECT_EQ(parse_endpoint("http://a.example/weir")->text(), "a.example:80/weir");
  EXPECT_EQ(parse_endpoint("[::1]:7400/a:b")->path, "/a:b");
  for (const char* text : {"a.example/weir", "a.example:1/weir?x", "a.example:1/a b", "a.example:1/#", "a:1//b"}) {
    EXPECT_FALSE(parse_endpoint(text)) << text;
  }
}

TEST(ServerPath, StaysThroughRedirectsAndTheMembersThatBrokersName) {
  for (const std::string shown : {"", "/api/v1"}) {
    const FakeBroker leader(accept_event);
    const FakeBroker follower([&](const FakeRequest&) {
      return FakeAnswer{.status = 307,
                        .headers = {{"Location", "http://" + leader.endpoint().address() + shown + "/v1/events/t"}}};
    });
    ClientOptions options =
        patient(parse_endpoints(follower.endpoint().text() + "/weir," + leader.endpoint().text() + "/api/v1").value());
    options.token = "weir_a";
    Client client(options);
    client.members().learn({follower.endpoint(), leader.endpoint()});
    EXPECT_EQ(client.members().all(), options.servers);
    ASSERT_TRUE(client.publish("t", {}));
    EXPECT_EQ(follower.requests().at(0).target, "/weir/v1/events/t");
    EXPECT_EQ(leader.requests().at(0).target, "/api/v1/v1/events/t");
    EXPECT_FALSE(Subscription(options, {.pattern = "t", .from = {}}).next(kAmple)) << "this one has no WebSocket";
    EXPECT_EQ(follower.requests().back().target, "/weir/v1/ws?prefer=full-cursors");
  }
}

TEST(SignIn, EachObjectHasTheTokenOfItsOwnUser) {
  const FakeBroker broker([](const FakeRequest& request) {
    EXPECT_EQ("Bearer " + request.body, request.authorization);
    return accept_event(request);
  });
  static thread_local std::size_t user = 0;
  std::atomic<int> running = 0;
  ClientOptions options = patient({broker.endpoint()});
  options.token_callback = [&running] {
    EXPECT_EQ(++running, 1) << "calls overlap";
    std::this_thread::yield();
    --running;
    return "weir_" + std::to_string(user);
  };
  const Client outlives_all(options);
  std::vector<std::jthread> threads(20);
  for (std::size_t n = 0; n < threads.size(); ++n) {
    threads[n] = std::jthread([&options, n] {
      user = n;
      EXPECT_TRUE(Client(options).publish("t", {.data = "weir_" + std::to_string(n)}));
    });
  }
  threads.clear();
  EXPECT_THAT(broker.requests(), SizeIs(20));
}

TEST(SignIn, OnlyTheHoldersOfATokenShareItsRenewal) {
  std::string next = jwt_lasting(seconds(1'000));
  int calls = 0;
  const TokenCallback callback = [&] {
    ++calls;
    return next;
  };
  std::vector<TokenSource> sources;
  const auto sign_in = [&] { return sources.emplace_back("", "", callback).current().value(); };
  const std::string first = sign_in();
  ASSERT_EQ(sign_in(), first);
  const std::string of_another_session = next = jwt_lasting(seconds(2'000));
  ASSERT_EQ(sign_in(), of_another_session);

  const std::string renewed = next = jwt_lasting(seconds(3'000));
  EXPECT_TRUE(sources[0].replace(first));
  EXPECT_TRUE(sources[1].replace(first));
  EXPECT_EQ(calls, 4);
  EXPECT_EQ(sources[1].current().value(), renewed);
  EXPECT_EQ(sources[2].current().value(), of_another_session);

  next = jwt_lasting(seconds(3'000), "bob");
  EXPECT_TRUE(sources[0].replace(renewed));
  EXPECT_EQ(sources[0].current().value(), next);
  const std::string own = next = jwt_lasting(seconds(4'000));
  EXPECT_EQ(sources[1].current().value(), own) << "a token of another user is no renewal";
}

TEST(SignIn, HappensOnceForAllObjectsOfOneUser) {
  FakeBroker broker(accept_event);
  broker.require_authorization("Bearer weir_2");
  std::atomic<int> calls = 0;
  ClientOptions options = patient({broker.endpoint()});
  options.token_callback = TokenCallback([&calls] { return "weir_" + std::to_string(++calls); }).for_one_user();
  std::vector<std::jthread> threads(20);
  for (std::jthread& thread : threads) {
    thread = std::jthread([options] { EXPECT_TRUE(Client(options).publish("t", {})); });
  }
  threads.clear();
  EXPECT_EQ(calls, 2);
  options.token_callback = [] { return "weir_of_another_user"; };
  EXPECT_TRUE(Client(options).publish("t", {}).error().needs_token());
}

TEST(SignIn, HappensOnceForAllThreadsOfAWorker) {
  const FakeBroker broker([](const FakeRequest&) { return problem_of(404, "not-found"); });
  int calls = 0;
  ClientOptions options = patient({broker.endpoint()});
  options.token_callback = [&calls] { return "weir_" + std::to_string(++calls); };
  Worker worker(options, "g", {.concurrency = 8});
  EXPECT_FALSE(worker.run([](const ReceivedEvent&) { return Result<void>(); }));
  EXPECT_EQ(calls, 1);
}

TEST(SignIn, CopiesOfACallbackAreOneFunction) {
  const auto token_of = [](const TokenCallback& callback) { return TokenSource("", "", callback).current().value(); };
  const TokenCallback one = [calls = 0]() mutable { return "weir_" + std::to_string(++calls); };
  EXPECT_EQ(token_of(one), "weir_1");
  EXPECT_EQ(token_of(TokenCallback(one)), "weir_2");
  EXPECT_FALSE(TokenCallback(TokenCallback::Function()));
}

TEST(SignIn, IsRetriedAfterAnErrorAndAnException) {
  FakeBroker broker(accept_event, send_one_event);
  broker.require_authorization("Bearer weir_4");
  ClientOptions options = patient({broker.endpoint()});
  options.token_callback = [calls = 0]() mutable -> Result<std::string> {
    if (++calls == 2) { throw std::runtime_error("no network"); }
    if (calls == 3) { return failure(errc::unreachable, "503"); }
    return "weir_" + std::to_string(calls);
  };
  Subscription subscription(options, {.pattern = "t", .from = {}, .connect_for = kAmple});
  EXPECT_EQ(await_event(subscription, milliseconds(10)), "event");
  EXPECT_THAT(broker.authorizations(), ElementsAre("Bearer weir_1", "Bearer weir_4"));
}

TEST(SignIn, EndsAtItsBoundOrTheDeadline) {
  FakeBroker broker(accept_event);
  broker.require_authorization("Bearer weir_never");
  ClientOptions options = patient({broker.endpoint()});
  options.token_retry_for = milliseconds(150);
  options.token_callback = [calls = 0]() mutable -> Result<std::string> {
    if (++calls == 1) { return "weir_1"; }
    return failure(errc::bad_answer, "it is down");
  };
  EXPECT_TRUE(Client(options).publish("t", {}).error().needs_token());
  EXPECT_EQ(Client(options).publish("t", {}).error().text, "it is down");
  options.token_callback = []() -> std::string { throw std::runtime_error("it is down"); };
  EXPECT_THROW(EXPECT_FALSE(Client(options).publish("t", {})), std::runtime_error);
  options.token_retry_for = std::chrono::hours(1);
  options.deadline = milliseconds(150);
  const Error late = Client(options).publish("t", {}).error();
  EXPECT_EQ(late.code, errc::unreachable);
  EXPECT_THAT(late.text, HasSubstr("it is down"));
}

TEST(SignIn, ARefusalOrNoTokenIsFinal) {
  const FakeBroker broker(accept_event);
  for (const auto& result : {Result<std::string>(""), Result<std::string>(failure(errc::refused, "signed out"))}) {
    int calls = 0;
    ClientOptions options = patient({broker.endpoint()});
    options.token_callback = [&] {
      ++calls;
      return result;
    };
    EXPECT_FALSE(Client(options).publish("t", {}));
    EXPECT_EQ(calls, 1);
  }
  EXPECT_THAT(broker.requests(), IsEmpty());
}

TEST(SignIn, AJwtIsRenewedEarlyOnTheOpenConnection) {
  const std::string second = jwt_lasting(seconds(3'600));
  const FakeBroker broker(accept_event, [&](FakeSocket& socket) {
    socket.read();
    socket.send(kConfirmed);
    EXPECT_EQ(socket.read(), R"({"op":"auth","rid":1,"token":")" + second + "\"}");
    socket.send(R"({"op":"ack","rid":1})");
    socket.send(kOneEvent);
    EXPECT_EQ(socket.read(), "");
  });
  ClientOptions options = patient({broker.endpoint()});
  options.token_callback = [&second, calls = 0]() mutable { return ++calls == 1 ? jwt_lasting(seconds(3)) : second; };
  Subscription subscription(options, {.pattern = "t", .from = {}});
  EXPECT_EQ(await_event(subscription), "event");
  EXPECT_EQ(broker.connection_count(), 1U);
}

TEST(SignIn, OnlyAJwtHasAnExpiry) {
  EXPECT_GT(time_to_expiry(jwt_lasting(seconds(3'600))).value(), seconds(3'000));
  EXPECT_EQ(time_to_expiry(jwt_lasting(seconds(-5))), milliseconds(0));
  for (const char* token : {"", "weir_a_b", "..", "e30.e30.x", "e30.!.x"}) {
    EXPECT_FALSE(time_to_expiry(token)) << token;
  }
}

TEST(RateLimit, IsWaitedOutWithTheSameMember) {
  std::atomic<int> asked = 0;
  const FakeBroker limiting([&](const FakeRequest& request) {
    const FakeAnswer limited{.status = 429, .body = R"({"type":"urn:weir:problem:rate-limited","retry_after_ms":5})"};
    return ++asked < 3 ? limited : accept_event(request);
  });
  const FakeBroker other(accept_event);
  EXPECT_TRUE(Client(patient({limiting.endpoint(), other.endpoint()})).publish("t", {}));
  EXPECT_THAT(other.authorizations(), IsEmpty());
}

TEST(RateLimit, ThatOutlastsTheDeadlineEndsTheCallAtOnce) {
  const FakeBroker broker([](const FakeRequest&) {
    return FakeAnswer{.status = 429, .body = R"({"type":"urn:weir:problem:rate-limited","retry_after_ms":900000})"};
  });
  const Error error = Client(patient({broker.endpoint()})).publish("t", {}).error();
  EXPECT_EQ(error.code, errc::unreachable);
  EXPECT_TRUE(error.is_rate_limited());
  EXPECT_THAT(broker.requests(), SizeIs(1));
}

TEST(RequestSize, FollowsTheTokenAndTheLink) {
  RequestSize size;
  const std::size_t first = size.bytes_max();
  size.note_transfer(100, milliseconds(1));
  EXPECT_EQ(size.bytes_max(), first) << "a small request shows nothing";
  size.note_transfer(first, seconds(5));
  EXPECT_EQ(size.bytes_max(), first / 2);
  for (int i = 0; i < 10; ++i) { size.note_transfer(size.bytes_max(), milliseconds(1)); }
  EXPECT_EQ(size.bytes_max(), std::size_t{1} << 20U);
  size.follow_session(R"({"rate":"50/s","byte_rate":"2KiB/s"})");
  EXPECT_THAT((std::vector{size.events_max(), size.bytes_max()}), ElementsAre(25U, 1'024U));
  size.follow_session(R"({"rate":"50/s","burst":7})");
  EXPECT_EQ(size.events_max(), 7U);
  size.follow_session(R"({"rate":"1/s"})");
  EXPECT_EQ(size.events_max(), 1U);
}

}  // namespace
}  // namespace weir::client::network_test
