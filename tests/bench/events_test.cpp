#include "bench/events.hpp"

#include <gtest/gtest.h>

#include <map>
#include <set>

namespace weir::bench {
namespace {

TEST(BenchEvents, CarryWhenTheyWereMeantToBeSent) {
  EXPECT_EQ(stamp_of("000000000000001fabc"), 0x1fU);
  EXPECT_EQ(stamp_of("000000000000001"), std::nullopt);
  EXPECT_EQ(stamp_of("00000000000000x0"), std::nullopt);
  EventMaker maker("r", 128, Ids::every_event, 0);
  for (const BenchEvent& event : maker.make(3, 77)) {
    EXPECT_EQ(event.body.size(), 128U);
    EXPECT_EQ(stamp_of(event.body), 77U);
  }
}

TEST(BenchEvents, IdsAreDifferentUnlessNone) {
  EventMaker maker("r", 16, Ids::every_event, 0);
  std::set<std::string> ids;
  for (int i = 0; i < 10; ++i) {
    for (const BenchEvent& event : maker.make(100, 1)) { ids.insert(event.id); }
  }
  EXPECT_EQ(ids.size(), 1000U);
  EventMaker without("r", 16, Ids::none, 0);
  EXPECT_EQ(without.make(1, 1).front().id, "");
}

// The same id with other bytes would be refused as id-reuse.
TEST(BenchEvents, RepeatsAreTheShareAskedForAndTheSameBytes) {
  EventMaker maker("r", 32, Ids::every_event, 0.1);
  std::map<std::string, std::string> bodies;
  std::size_t again = 0;
  for (std::uint64_t turn = 0; turn < 100; ++turn) {
    for (const BenchEvent& event : maker.make(1000, turn)) {
      const auto [found, is_new] = bodies.emplace(event.id, event.body);
      ASSERT_EQ(found->second, event.body) << event.id;
      again += is_new ? 0 : 1;
    }
  }
  EXPECT_EQ(again, maker.repeated());
  EXPECT_NEAR(static_cast<double>(again), 10'000, 2);
}

TEST(BenchEvents, OfAnySizeAreKnownAsFiller) {
  for (const std::size_t size : {16U, 17U, 24U, 25U, 5000U}) {
    EventMaker maker("r", size, Ids::none, 0);
    for (const BenchEvent& event : maker.make(500, 1)) {
      ASSERT_EQ(event.body.size(), size);
      ASSERT_TRUE(is_bench_payload(event.body)) << event.body;
    }
  }
  EXPECT_FALSE(is_bench_payload(std::string(64, 'e')));
}

TEST(BenchFile, GivesTheSameLinesHoweverItWasSaved) {
  for (const char* saved :
       {"{\"a\":1}\n{no json\n", "\xef\xbb\xbf{\"a\":1}\r\n\r\n{no json", "{\"a\":1}\r{no json\r"}) {
    const std::vector<PayloadLine> lines = payload_lines(saved).value();
    ASSERT_EQ(lines.size(), 2U) << saved;
    EXPECT_EQ(lines[0].body, R"({"a":1})");
    EXPECT_EQ(lines[0].form, BodyForm::json);
    EXPECT_EQ(lines[1].body, "{no json");
    EXPECT_EQ(lines[1].form, BodyForm::text);
  }
}

TEST(BenchFile, ThatCannotBeSentIsRefusedWithTheCause) {
  EXPECT_TRUE(payload_lines("\n\r\n").error().contains("no line"));
  EXPECT_TRUE(payload_lines(std::string_view("\xff\xfe{\0}\0", 6)).error().contains("UTF-16"));
  EXPECT_TRUE(payload_lines("1\n\n" + std::string((1U << 20U) + 1, 'x')).error().contains("line 3"));
}

}  // namespace
}  // namespace weir::bench
