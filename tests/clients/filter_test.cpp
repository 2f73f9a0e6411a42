// clients/cpp/filter.hpp in pages, subscriptions and commands, against a broker of a few lines.
#include "clients/cpp/filter.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <mutex>

#include "clients/cpp/pages.hpp"
#include "clients/cpp/subscription.hpp"
#include "tests/clients/fake_broker.hpp"
#include "tests/clients/run_cli.hpp"

namespace weir::client {
namespace {

test::FakeAnswer last_empty_page(const test::FakeRequest&) {
  return {.body = R"({"events":[],"cursor":"e1.9","up_to_date":true})"};
}

TEST(EventFilter, TheKeyOfAPageIsOneOfItsKeys) {
  const test::FakeBroker broker(last_empty_page);
  Client client({.servers = {broker.endpoint()}});
  ASSERT_TRUE(read(client, "t", {.key = "a", .filter = {.keys = {"b"}, .headers = {{"s", ""}}}}));
  EXPECT_THAT(broker.requests().at(0).target, ::testing::EndsWith("&key=a&key=b&header=s%3A&consistency=linear"));
}

TEST(EventFilter, AKeyThatIsNotUtf8IsBase64InAFrame) {
  EXPECT_EQ(filter_members({.keys = {"a", "\xFF"}, .sources = {"s"}}).value(),
            R"(,"key":"a","key_base64":"/w==","source":"s")");
}

TEST(EventFilter, ASourceThatIsNotUtf8IsRefusedBeforeASubscriptionConnects) {
  Subscription subscription({.servers = {test::nobody()}},
                            {.pattern = "t", .from = "", .filter = {.sources = {"\xFF"}}});
  EXPECT_EQ(subscription.next(std::chrono::seconds(5)).error().code, errc::bad_argument);
}

TEST(CliFilter, SubRepeatsItWhenItResumesAndStopsAtARefusal) {
  std::mutex mutex;
  std::vector<std::string> frames;
  test::FakeBroker broker(last_empty_page, [&](test::FakeSocket& socket) {
    const std::string frame = socket.read();
    {
      const std::lock_guard lock(mutex);
      frames.push_back(frame);
    }
    if (!frame.contains("after:")) { return socket.send(R"({"op":"subscribed","sid":1,"cursor":"e1.4"})"); }
    socket.send(R"({"op":"error","sid":1,"problem":{"status":400,"detail":"unknown member 'header'"}})");
    while (!socket.read().empty()) {}
  });
  const test::Ran ran =
      test::run_cli_at(broker.endpoint(), "sub", {"--key", "[a,b]", "--key", "c", "--header", "status:a:\"b\"", "t/*"});
  broker.stop();
  EXPECT_EQ(ran.code, 1);
  EXPECT_THAT(ran.err, ::testing::HasSubstr("unknown member 'header'"));
  ASSERT_THAT(frames, ::testing::SizeIs(::testing::Ge(2U)));
  EXPECT_THAT(frames, ::testing::Each(::testing::HasSubstr(R"("key":["[a,b]","c"],"header":"status:a:\"b\"")")));
}

TEST(CliFilter, EveryPageHasItInBothDirections) {
  const test::FakeBroker broker([](const test::FakeRequest& request) {
    return request.target.contains("from=") ? last_empty_page(request)
                                            : test::FakeAnswer{.body = R"({"events":[],"cursor":"e1.4"})"};
  });
  EXPECT_EQ(test::run_cli_at(broker.endpoint(), "get", {"t", "--header", "s:1"}).code, 0);
  EXPECT_EQ(test::run_cli_at(broker.endpoint(), "sub", {"t", "--order", "desc", "--header", "s:1"}).code, 0);
  ASSERT_THAT(broker.requests(), ::testing::SizeIs(4));
  for (const auto& request : broker.requests()) { EXPECT_THAT(request.target, ::testing::HasSubstr("&header=s%3A1")); }
}

TEST(CliFilter, IsRefusedIfItIsMalformedOrForAGroup) {
  const test::FakeBroker broker(last_empty_page);
  const std::vector<std::vector<std::string>> misused = {{"t", "--header", "status"},
                                                         {"t", "--header", ":x"},
                                                         {"t", "--header", ""},
                                                         {"t", "--key", "a", "--key", ""},
                                                         {"t", "--group", "g", "--key", "a"},
                                                         {"t", "--group", "g", "--header", "s:1"}};
  for (const auto& words : misused) {
    EXPECT_EQ(test::run_cli_at(broker.endpoint(), "sub", words).code, 2) << ::testing::PrintToString(words);
  }
  EXPECT_EQ(broker.connection_count(), 0U);
}

}  // namespace
}  // namespace weir::client
