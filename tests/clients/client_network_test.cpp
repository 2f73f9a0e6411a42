// The library behind proxies, on connections that go silent, with a sign-in that fails, and under a rate limit.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <stdexcept>
#include <thread>

#include "clients/cpp/batch_publisher.hpp"
#include "clients/cpp/sign_in.hpp"
#include "clients/cpp/subscription.hpp"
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

std::string jwt_lasting(seconds life) {
  const auto exp = std::chrono::system_clock::to_time_t(std::chrono::system_clock::now() + life);
  std::string claims;
  values::append_base64(claims, R"({"exp":)" + std::to_string(exp) + "}");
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

TEST(SignIn, HappensOnceForAllCopiesOfTheOptions) {
  FakeBroker broker(accept_event);
  broker.require_authorization("Bearer weir_2");
  std::atomic<int> calls = 0;
  ClientOptions options = patient({broker.endpoint()});
  options.token_callback = [&calls] { return "weir_" + std::to_string(++calls); };
  const Client keeps_the_token(options);
  std::vector<std::jthread> threads(20);
  for (std::jthread& thread : threads) {
    thread = std::jthread([options] { EXPECT_TRUE(Client(options).publish("t", {})); });
  }
  threads.clear();
  EXPECT_EQ(calls, 2);
  options.token_callback = [] { return "weir_of_another_user"; };
  EXPECT_TRUE(Client(options).publish("t", {}).error().needs_token());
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
