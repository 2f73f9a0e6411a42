// clients/cpp/keys.hpp and tombstones, against a broker of a few lines.
#include "clients/cpp/keys.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>

#include "clients/cpp/event_json.hpp"
#include "tests/clients/fake_broker.hpp"

namespace weir::client {
namespace {

using test::FakeAnswer;
using test::FakeBroker;
using test::FakeRequest;

constexpr const char* kStoredTombstone = R"({"topic":"t","offset":3,"cursor":"e1.4","duplicate":false})";

TEST(Keys, GetEncodesTheTopicAndTheKey) {
  const FakeBroker broker([](const FakeRequest&) {
    return FakeAnswer{.body = R"({"topic":"ü/a|b","offset":2,"cursor":"e1.3","key":"k&1","data":{"n":1.0}})"
                              "\n"};
  });
  Client client({.servers = {broker.endpoint()}});
  const auto event = get_key(client, "ü/a|b", "k&1", {.linearizable = true});
  ASSERT_TRUE(event) << event.error().text;
  EXPECT_EQ(event->key + " " + event->data, R"(k&1 {"n":1.0})");
  EXPECT_FALSE(event->tombstone);
  EXPECT_EQ(broker.requests().at(0).target, "/v1/keys/%C3%BC/a%7Cb?key=k%261&consistency=linear");
}

TEST(Keys, DeleteIsRetriedAfterALostResponseOnlyWithAnId) {
  std::atomic<int> seen = 0;
  const FakeBroker broker([&seen](const FakeRequest&) {
    return ++seen <= 2 ? FakeAnswer{.then = FakeAnswer::Then::say_nothing_and_close}
                       : FakeAnswer{.status = 201, .body = kStoredTombstone};
  });
  Client client({.servers = {broker.endpoint()}});
  const auto unknown = delete_key(client, "t", "k");
  ASSERT_FALSE(unknown);
  EXPECT_EQ(unknown.error().code, errc::outcome_unknown);
  const auto stored = delete_key(client, "t", "k", "d-1");
  ASSERT_TRUE(stored) << stored.error().text;
  EXPECT_EQ(stored->offset, 3U);
  EXPECT_EQ(seen, 3);
}

TEST(Tombstones, ArePublishedAsTheirContentTypeAndNeverWithData) {
  const FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.status = 201, .body = kStoredTombstone}; });
  Client client({.servers = {broker.endpoint()}});
  ASSERT_TRUE(client.publish("t", {.key = "k", .tombstone = true}));
  EXPECT_EQ(broker.requests().at(0).content_type, kTombstoneType);
  EXPECT_EQ(encode_line({.key = "k", .tombstone = true}).value(),
            R"({"key":"k","content_type":"application/vnd.weir.tombstone","data":""})"
            "\n");
  EXPECT_FALSE(client.publish("t", {.data = "x", .key = "k", .tombstone = true}));
  EXPECT_FALSE(encode_line({.key = "k", .content_type = "text/plain", .tombstone = true}));
  EXPECT_THAT(broker.requests(), ::testing::SizeIs(1));
}

}  // namespace
}  // namespace weir::client
