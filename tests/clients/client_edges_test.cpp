// The library after fork(), with crossed responses, with tokens that change, and at the limits of size.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <fstream>
#include <set>

#include "clients/cpp/batch_publisher.hpp"
#include "clients/cpp/event_json.hpp"
#include "clients/cpp/groups.hpp"
#include "clients/cpp/limits.hpp"
#include "clients/cpp/subscription.hpp"
#include "tests/clients/fake_broker.hpp"
#include "tests/clients/run_cli.hpp"

namespace weir::client {
namespace {

using test::FakeAnswer;
using test::FakeBroker;
using test::FakeRequest;
using test::FakeSocket;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr std::chrono::seconds kLongEnough{30};

ClientOptions options_for(const FakeBroker& broker) {
  return {.servers = {broker.endpoint()},
          .deadline = kLongEnough,
          .connect_timeout = kLongEnough,
          .learning = Learning::off};
}

FakeAnswer stored_in(const std::string& topic, const std::string& id = "null") {
  return {.status = 201, .body = R"({"topic":")" + topic + R"(","offset":0,"id":)" + id + R"(,"duplicate":false})"};
}

FakeAnswer store(const FakeRequest&) {
  return stored_in("t");
}

std::string event_at(int position) {
  const std::string number = std::to_string(position);
  return R"({"op":"event","topic":"t","offset":)" + number + R"(,"cursor":"e7.)" + number + R"(","data":1})";
}

/// The cursor of the next event; else the error.
std::string next_event(Subscription& subscription) {
  while (true) {
    const auto notice = subscription.next(kLongEnough);
    if (!notice || !*notice) { return notice ? "nothing" : notice.error().text; }
    if (const auto* event = std::get_if<ReceivedEvent>(&**notice)) { return event->cursor; }
  }
}

/// Whether `work` returns true in a child of this process.
bool holds_in_child(const std::function<bool()>& work) {
  const pid_t child = ::fork();
  if (child == 0) { ::_exit(work() ? 0 : 1); }
  int status = -1;
  return ::waitpid(child, &status, 0) == child && status == 0;
}

TEST(Fork, AChildHasItsOwnConnectionAndRequestIds) {
  const FakeBroker broker(store);
  std::optional<Client> client(options_for(broker));
  ASSERT_TRUE(client->publish("t", {}));
  EXPECT_TRUE(holds_in_child([&] { return client->publish("t", {}).has_value(); }));
  EXPECT_TRUE(holds_in_child([&] {
    client.reset();
    return true;
  }));
  ASSERT_TRUE(client->publish("t", {}));
  EXPECT_EQ(broker.connection_count(), 2U) << "the parent has kept its own";
  std::set<std::string> ids;
  for (const auto& request : broker.requests()) { ids.insert(request.request_id); }
  EXPECT_THAT(ids, SizeIs(3));
}

TEST(Fork, AChildTakesNoEventFromItsParentsSubscription) {
  const FakeBroker broker(store, [](FakeSocket& socket) {
    const bool resumes = socket.read().contains("after:");
    socket.send(R"({"op":"subscribed","cursor":"e7.0"})");
    if (!resumes) { socket.send(event_at(1)); }
    socket.send(event_at(2));
    if (resumes) { socket.send(event_at(3)); }
    while (!socket.read().empty()) {}
  });
  Subscription subscription(options_for(broker), {.pattern = "t", .from = "earliest"});
  ASSERT_EQ(next_event(subscription), "e7.1");
  EXPECT_TRUE(holds_in_child([&] { return next_event(subscription) == "e7.2" && next_event(subscription) == "e7.3"; }));
  EXPECT_EQ(next_event(subscription), "e7.2");
  EXPECT_EQ(broker.connection_count(), 2U);
}

TEST(Fork, AChildDoesNotSendItsParentsBatches) {
  const FakeBroker broker(store);
  BatchPublisher publisher(options_for(broker));
  const std::vector<OutgoingEvent> events{{.data = "1"}};
  ASSERT_TRUE(publisher.publish("t", events));
  EXPECT_TRUE(holds_in_child([&] { return publisher.under_way() == 0 && !publisher.next(kLongEnough); }));
  EXPECT_EQ(publisher.under_way(), 1U);
  EXPECT_EQ(broker.connection_count(), 0U);
}

TEST(CrossedResponse, IsAnUnknownOutcomeAndEndsTheConnection) {
  FakeAnswer of_another_id = stored_in("t");
  of_another_id.headers = {{"Weir-Request-Id", "other"}};
  for (const FakeAnswer& crossed : {of_another_id, stored_in("other")}) {
    const FakeBroker broker([&](const FakeRequest&) { return crossed; });
    Client client(options_for(broker));
    for (int i = 0; i < 2; ++i) {
      const auto published = client.publish("t", {});
      ASSERT_FALSE(published);
      EXPECT_EQ(published.error().code, errc::outcome_unknown);
    }
    EXPECT_EQ(broker.connection_count(), 2U);
  }
}

TEST(CrossedResponse, IsRetriedIfTheEventHasAnId) {
  std::atomic<int> asked = 0;
  const FakeBroker broker([&](const FakeRequest&) { return stored_in("t", ++asked == 1 ? R"("b")" : R"("a /&")"); });
  EXPECT_EQ(Client(options_for(broker)).publish("t", {.id = "a /&"}).value().id, "a /&");
  EXPECT_EQ(asked, 2);
}

TEST(TokenRotation, AFileIsRereadAndAHalfWrittenOneIsIgnored) {
  const FakeBroker broker(store);
  const test::InputFile file("weir_one\n");
  ClientOptions options = options_for(broker);
  options.token_file = file.name();
  Client client(options);
  for (const char* text : {"weir_one", "", "weir_second\n"}) {
    std::ofstream(file.name()) << text;
    ASSERT_TRUE(client.publish("t", {}));
  }
  EXPECT_THAT(broker.authorizations(), ElementsAre("Bearer weir_one", "Bearer weir_one", "Bearer weir_second"));
  options.token_file += ".absent";
  EXPECT_EQ(Client(options).publish("t", {}).error().code, errc::bad_argument);
  EXPECT_THAT(broker.requests(), SizeIs(3));
}

TEST(TokenRotation, ACallbackIsAskedAgainAfterA401ButOnlyOnce) {
  FakeBroker broker(store);
  int calls = 0;
  ClientOptions options = options_for(broker);
  options.token_callback = [&calls] { return "weir_" + std::to_string(++calls); };
  Client client(options);
  broker.require_authorization("Bearer weir_2");
  EXPECT_TRUE(client.publish("t", {}));
  EXPECT_TRUE(client.publish("t", {}));
  EXPECT_EQ(calls, 2);
  broker.require_authorization("Bearer weir_never");
  EXPECT_TRUE(client.publish("t", {}).error().needs_token());
  EXPECT_EQ(calls, 3);
}

TEST(TokenRotation, ASubscriptionResumesWithTheNewTokenBehindItsGap) {
  const FakeBroker broker(store, [](FakeSocket& socket) {
    const bool resumes = socket.read().contains("after:e7.1~5");
    socket.send(R"({"op":"subscribed","cursor":"e7.0"})");
    socket.send(event_at(resumes ? 6 : 1));
    socket.send(R"({"op":"gap","missing":{"from_position":2,"to_position":5},"detail":"why","resume":"e7.1~5"})");
    socket.send(R"({"op":"error","problem":{"status":401}})");
    while (!socket.read().empty()) {}
  });
  int calls = 0;
  ClientOptions options = options_for(broker);
  options.token_callback = [&calls] { return ++calls == 1 ? "weir_old" : "weir_new"; };
  Subscription subscription(options, {.pattern = "t", .from = "earliest"});
  EXPECT_EQ(next_event(subscription), "e7.1");
  EXPECT_EQ(std::get<Gap>(subscription.next(kLongEnough).value().value()).detail, "why");
  EXPECT_EQ(next_event(subscription), "e7.6");
  EXPECT_THAT(next_event(subscription), HasSubstr("401")) << "there is no third token";
  EXPECT_THAT(broker.authorizations(), ElementsAre("Bearer weir_old", "Bearer weir_new"));
}

TEST(TokenRotation, ABatchPublisherTriesOneOtherToken) {
  FakeBroker broker(store);
  broker.require_authorization("Bearer weir_never");
  int calls = 0;
  ClientOptions options = options_for(broker);
  options.token_callback = [&calls] { return "weir_" + std::to_string(++calls); };
  BatchPublisher publisher(options);
  ASSERT_TRUE(publisher.publish("t", std::vector<OutgoingEvent>(1)));
  EXPECT_TRUE(publisher.next(kLongEnough).value().published.error().needs_token());
  EXPECT_THAT(broker.authorizations(), ElementsAre("Bearer weir_1", "Bearer weir_2"));
}

TEST(OlderBroker, GetsNoBatchBelowLevel9) {
  std::atomic<std::size_t> received_bytes = 0;
  FakeBroker broker(store, [&received_bytes](FakeSocket& socket) { received_bytes += socket.read().size(); });
  broker.set_cluster(R"({"members":[],"level":8})");
  BatchPublisher publisher(options_for(broker));
  ASSERT_TRUE(publisher.publish("t", std::vector{OutgoingEvent{.last = true}}));
  constexpr std::chrono::milliseconds kStep{10};
  // A try has two connections: the WebSocket, and one for the level.
  while (broker.connection_count() < 4) { ASSERT_FALSE(publisher.next(kStep)); }
  EXPECT_EQ(received_bytes, 0U);
  broker.set_cluster(R"({"members":[],"level":9})");
  while (received_bytes == 0 && !publisher.next(kStep)) {}
  EXPECT_GT(received_bytes, 0U);
}

TEST(Sizes, WhatIsTooLargeOrEmptyIsNotSent) {
  const FakeBroker broker(store);
  Client client(options_for(broker));
  BatchPublisher publisher(options_for(broker));
  const OutgoingEvent full{.data = std::string(kPayloadBytesMax, 'x'), .content_type = "text/plain"};
  const OutgoingEvent over{.data = full.data + 'x'};
  EXPECT_EQ(client.publish("t", over).error().problem->name(), "too-large");
  EXPECT_EQ(publish_batch(client, {.publish = {{"t", over}}}).error().problem->name(), "too-large");
  for (const auto& events : {std::vector{over}, std::vector(9, full), std::vector<OutgoingEvent>(kBatchCountMax + 1)}) {
    EXPECT_EQ(client.publish_batch("t", events).error().problem->name(), "too-large");
    EXPECT_EQ(publisher.publish("t", events).error().problem->name(), "too-large");
  }
  EXPECT_TRUE(check_sizes(std::vector(8, full)));
  EXPECT_THAT(client.publish_batch("t", {}).value().results, IsEmpty());
  EXPECT_THAT(publish_batch(client, {}).value().results, IsEmpty());
  const auto number = publisher.publish("t", {});
  const auto outcome = publisher.next(kLongEnough);
  EXPECT_EQ(outcome.value().number, number.value());
  EXPECT_THAT(outcome->published.value().results, IsEmpty());
  EXPECT_EQ(broker.connection_count(), 0U);
}

TEST(Payloads, KeepTheirBytesInALine) {
  const std::string deep = std::string(60, '[') + std::string(60, ']');
  const std::vector<OutgoingEvent> events{{.data = R"("text")", .content_type = "application/json"},
                                          {.data = " {} ", .content_type = "application/json"},
                                          {.data = deep},
                                          {.data = std::string(300, '\x01'), .content_type = "text/plain"}};
  for (const OutgoingEvent& event : events) {
    const std::string line = encode_line(event).value();
    EXPECT_EQ(decode_event(R"({"topic":"t","offset":0,)" + line.substr(1)).value().data, event.data);
    EXPECT_LT(line.size(), event.data.size() * 4 / 3 + 64) << "no longer than base64";
  }
  EXPECT_THAT(encode_line(events[0]).value(), HasSubstr(R"("data":"text")")) << "JSON text is not encoded again";
  EXPECT_THAT(encode_line(events[2]).value(), HasSubstr("application/json")) << "as a broker would type it";
}

}  // namespace
}  // namespace weir::client
